// Lists the runs in an export that this version of the booking would make stuck.
#include <iostream>
#include <troupe/check_runs.hpp>

#include "agency.hpp"

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): it fails the check
  const auto trips = with_agency(troupe::app("trips").workflows<booking>(), "unused");
  const auto stuck = troupe::testing::check_runs(trips, argc > 1 ? argv[1] : "runs.jsonl");
  for (const auto& run : stuck) {
    std::cout << run.type << '/' << run.key << ": " << run.reason << '\n';
  }
  return stuck.empty() ? 0 : 1;
}
