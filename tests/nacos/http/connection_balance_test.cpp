// The plan for balancing clients over nodes.
#include "nacos/http/connection_balance.hpp"

#include <catch2/catch.hpp>

namespace connection_balance_test {

using namespace troupe::http;

namespace {

std::string moves(const std::vector<connection_load>& nodes, double tolerance = 0.1) {
  std::string out;
  for (const auto& m : balance(nodes, tolerance)) {
    out += m.from + " keeps " + std::to_string(m.left) + ", the rest to " + m.to + "; ";
  }
  return out;
}

}  // namespace

TEST_CASE("the fullest node redirects its excess to the emptiest") {
  CHECK(moves({{"a", 300}, {"b", 0}, {"c", 0}}) == "a keeps 110, the rest to b; ");
  CHECK(moves({{"a", 50}, {"b", 200}, {"c", 10}, {"d", 140}}) ==
        "b keeps 110, the rest to c; d keeps 110, the rest to a; ");
}

TEST_CASE("nodes within the tolerance keep their clients") {
  CHECK(moves({{"a", 105}, {"b", 95}, {"c", 100}}).empty());
  CHECK(moves({{"a", 130}, {"b", 90}, {"c", 90}}, 0.5).empty());
  CHECK(moves({{"a", 7}}).empty());
  CHECK(moves({{"a", 0}, {"b", 0}}).empty());
  CHECK(moves({}).empty());
}

}  // namespace connection_balance_test
