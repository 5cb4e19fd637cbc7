// A timed processor and a waiting query in the simulation, with the example's lock service.
#include <catch2/catch.hpp>

#include "examples/leases/lock_table.hpp"
#include "troupe/test_replica.hpp"
#include "troupe/testing.hpp"

namespace troupe::durable::timed_scenarios {
namespace {

using namespace std::chrono_literals;
using troupe::testing::simulation;

std::string holder_in(simulation& cluster, const std::string& lock) {
  return std::string(cluster.query("holder " + lock, {.timeout = 1min}).value().data.view());
}

/// Always has work left, or throws.
struct insatiable : lock_table {
  [[nodiscard]] std::optional<time_point> next_due(const state_view& /*view*/) const override {
    return time_point{};
  }
  void expire(const command& /*entry*/, state_batch& /*batch*/) override {
    ++calls;
    if (throws) throw std::runtime_error("a bug");
  }
  int calls = 0;
  bool throws = false;
};

}  // namespace

TEST_CASE("deadlines outlast faults, a node that is down for days, and a restore") {
  const int seed = GENERATE(1, 2, 3, 4);
  const bool is_in_place = seed % 2 == 0;
  simulation cluster(locks_kind(), "locks:a", {.seed = seed});
  const auto day = cluster.propose("acquire day ann 86400000").value().index;
  const auto week = cluster.propose("acquire week ann 604800000").value().index;
  const auto saved = cluster.backup();
  cluster.random_faults(1min);
  cluster.heal();
  CHECK(holder_in(cluster, "day") == "ann " + to_string(day));

  cluster.kill(cluster.leader());
  for (int node = 1; node <= cluster.nodes(); ++node) cluster.set_clock_offset(node, 72h);
  cluster.run_for(10s);
  CHECK(holder_in(cluster, "day").empty());
  cluster.heal();

  is_in_place ? cluster.restore_in_place(saved) : cluster.restore(saved);
  for (int node = 1; node <= cluster.nodes(); ++node) cluster.set_clock_offset(node, 72h);
  query_options wait{.timeout = 1min, .after = raft::log_index{}};
  const auto changes = "changes 2." + to_string(week);
  for (auto read = cluster.query(changes, wait); read.value().data.view().empty();) {
    wait.after = read->index;
    read = cluster.query(changes, wait);
  }
  CHECK_THAT(std::string(cluster.query(changes).value().data.view()),
             Catch::Matches("3[.][0-9]+ expired day ann\n"));
  CHECK(holder_in(cluster, "week") == "ann " + to_string(week));
}

TEST_CASE("expiries that leave work behind come 10 ms apart") {
  insatiable tested;
  test_replica replica(tested);
  replica.advance(1s);
  CHECK(tested.calls == 101);
  tested.throws = true;
  CHECK_THROWS_WITH(replica.advance(1s), Catch::Contains("a bug"));
}

}  // namespace troupe::durable::timed_scenarios
