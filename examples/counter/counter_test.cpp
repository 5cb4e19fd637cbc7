// Tests the counter without a cluster, with its state in memory.
#include "counter.hpp"

#include <iostream>
#include <troupe/test_replica.hpp>

namespace {

int failures = 0;

void expect(const char* claim, bool holds) {
  std::cout << (holds ? "ok      " : "failed  ") << claim << "\n";
  failures += holds ? 0 : 1;
}

}  // namespace

int main() {
  counter processor;
  troupe::test_replica replica(processor);

  expect("a command returns the sum", replica.apply("5").data == "5");
  expect("commands add up", replica.apply("-2").data == "3");
  expect("a command that is not a number is rejected", !replica.apply("banana").success);
  expect("a query returns the sum", replica.query("").data == "3");
  return failures;
}
