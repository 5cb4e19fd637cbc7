#include "groups/time/voter_clocks.hpp"

#include <catch2/catch.hpp>

namespace voter_clocks_test {

using namespace troupe::groups;
using troupe::raft::node_id;

constexpr std::uint64_t noon_ms = 1'700'000'000'000;
constexpr std::uint64_t hour_ms = 3'600'000;
const std::vector<node_id> three{node_id{1}, node_id{2}, node_id{3}};

/// Node 1, with a replica of a group.
struct sampling_node {
  std::shared_ptr<clock_samples> samples = std::make_shared<clock_samples>();
  voter_clocks clocks{node_id{1}, samples};

  explicit sampling_node(std::vector<node_id> voters = three) {
    clocks.set_voters(std::move(voters));
  }
  void sample_both(std::uint64_t wall_ms, std::uint64_t sent_ms, std::uint64_t received_ms) const {
    for (const auto peer : {2U, 3U}) samples->add(node_id{peer}, wall_ms, sent_ms, received_ms);
  }
};

TEST_CASE("a node whose own clock is wrong takes the time from its peers' samples") {
  sampling_node n;
  n.sample_both(noon_ms, 80, 100);
  const auto now = n.clocks.read({noon_ms + hour_ms, 600}, 0);
  CHECK(now.state == clock_state::agreed);
  CHECK(now.time_ms == noon_ms + 10 + 500);  // half of the round trip, and the sample's age
}

TEST_CASE("samples that are slow, old or not from a voter do not count") {
  sampling_node n({});
  CHECK(n.clocks.read({noon_ms - 2'000, 0}, 0).time_ms == 0);
  n.clocks.set_voters(three);
  n.samples->add(node_id{2}, noon_ms, 0, 1'001);
  n.samples->add(node_id{4}, noon_ms, 1'000, 1'001);
  CHECK(n.clocks.read({noon_ms - 999, 1'001}, 0).state == clock_state::unknown);
  n.samples->add(node_id{2}, noon_ms, 2'000, 2'000);
  CHECK(n.clocks.read({noon_ms + 3'000, 5'000}, 0).state == clock_state::agreed);
  CHECK(n.clocks.read({noon_ms + 3'001, 5'001}, 0).state == clock_state::alone);
}

TEST_CASE("the only voter follows its own clock, whatever the other nodes' clocks show") {
  sampling_node n({node_id{1}});
  CHECK(n.clocks.read({noon_ms, 100}, 0).time_ms == noon_ms);
  n.sample_both(noon_ms + hour_ms, 100, 100);
  CHECK(n.clocks.read({noon_ms, 100}, 0).time_ms == noon_ms);
  const auto resumed = n.clocks.read({noon_ms + 2 * hour_ms, 100}, 0);
  CHECK(resumed.time_ms == noon_ms + 2 * hour_ms);
  CHECK(resumed.has_jumped);
}

TEST_CASE("a restarted node takes cluster time from its peer, and passes it to its other groups") {
  sampling_node n;
  n.samples->add(node_id{2}, noon_ms + hour_ms, 100, 100);
  CHECK(n.clocks.read({noon_ms, 100}, 0).time_ms == 0);
  CHECK(n.samples->cluster_time_ms({noon_ms, 100}) == 0);
  n.samples->add(node_id{2}, noon_ms + hour_ms, 100, 100, noon_ms);
  CHECK(n.clocks.read({noon_ms + 5, 105}, 0).time_ms == noon_ms + 5);
  voter_clocks later(node_id{1}, n.samples);
  later.set_voters(three);
  n.samples->add(node_id{2}, noon_ms + hour_ms + 60'000, 60'100, 60'100);
  CHECK(later.read({noon_ms + 60'000, 60'100}, 0).time_ms == noon_ms + 60'000);
}

TEST_CASE("after a suspend there is no time until a sample is requested again") {
  sampling_node n;
  n.sample_both(noon_ms, 100, 100);
  REQUIRE(n.clocks.read({noon_ms, 100}, 0).time_ms == noon_ms);
  const auto woken_ms = noon_ms + hour_ms;
  if (GENERATE(false, true)) CHECK(n.samples->cluster_time_ms({woken_ms, 110}) == 0);
  CHECK(n.clocks.read({woken_ms, 110}, 0).time_ms == 0);
  n.sample_both(noon_ms, 105, 115);  // it was in flight
  CHECK(n.clocks.read({woken_ms + 5, 115}, 0).time_ms == 0);
  n.sample_both(woken_ms + 10, 120, 120);
  CHECK(n.clocks.read({woken_ms + 10, 120}, 0).time_ms == woken_ms + 10);
}

TEST_CASE("a node whose own clock jumps continues from the time of the only other voter") {
  sampling_node n;
  n.sample_both(noon_ms, 100, 100);
  REQUIRE(n.clocks.read({noon_ms, 100}, 0).time_ms == noon_ms);
  CHECK(n.clocks.read({noon_ms + hour_ms, 110}, 0).time_ms == 0);
  n.samples->add(node_id{2}, noon_ms + 20, 120, 120, noon_ms + 20);
  CHECK(n.clocks.read({noon_ms + hour_ms + 10, 120}, 0).time_ms == noon_ms + 20);
}

TEST_CASE("short suspends add up, and a clock that is set back hides no later one") {
  suspend_watch watch(5);
  CHECK_FALSE(watch.has_jumped({noon_ms, 0}));
  CHECK_FALSE(watch.has_jumped({noon_ms + 103, 100}));
  CHECK(watch.has_jumped({noon_ms + 206, 200}));
  CHECK_FALSE(watch.has_jumped({noon_ms + 306, 300}));
  CHECK_FALSE(watch.has_jumped({noon_ms - hour_ms, 400}));
  CHECK(watch.has_jumped({noon_ms - hour_ms + 6, 400}));
}

}  // namespace voter_clocks_test
