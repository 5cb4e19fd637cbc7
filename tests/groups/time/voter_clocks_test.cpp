#include "groups/time/voter_clocks.hpp"

#include <catch2/catch.hpp>

namespace voter_clocks_test {

using namespace troupe::groups;
using troupe::raft::node_id;

constexpr std::uint64_t noon_ms = 1'700'000'000'000;
constexpr std::uint64_t hour_ms = 3'600'000;
const std::vector<node_id> three{node_id{1}, node_id{2}, node_id{3}};

TEST_CASE("a node whose own clock is wrong takes the time from its peers' samples") {
  voter_clocks clocks(node_id{1});
  clocks.set_voters(three);
  clocks.add_sample(node_id{2}, noon_ms, 80, 100);
  clocks.add_sample(node_id{3}, noon_ms, 80, 100);
  const auto now = clocks.read({noon_ms + hour_ms, 600}, 0);
  CHECK(now.state == clock_state::agreed);
  CHECK(now.time_ms == noon_ms + 10 + 500);  // half of the round trip, and the sample's age
}

TEST_CASE("samples that are slow, old or not from a voter do not count") {
  voter_clocks clocks(node_id{1});
  CHECK(clocks.read({noon_ms, 0}, 0).time_ms == 0);
  clocks.set_voters(three);
  clocks.add_sample(node_id{2}, noon_ms, 0, 1'001);
  clocks.add_sample(node_id{4}, noon_ms, 1'000, 1'001);
  CHECK(clocks.read({noon_ms, 1'001}, 0).state == clock_state::unknown);
  clocks.add_sample(node_id{2}, noon_ms, 2'000, 2'000);
  CHECK(clocks.read({noon_ms + 3'000, 5'000}, 0).state == clock_state::agreed);
  CHECK(clocks.read({noon_ms + 3'001, 5'001}, 0).state == clock_state::alone);
}

TEST_CASE("the only voter of a restore takes the time from its learners, also if they then fail") {
  voter_clocks clocks(node_id{1});
  clocks.set_voters({node_id{1}}, {node_id{2}, node_id{3}});
  clocks.add_sample(node_id{2}, noon_ms, 100, 100);
  clocks.add_sample(node_id{3}, noon_ms, 100, 100);
  CHECK(clocks.read({noon_ms + hour_ms, 100}, 0).time_ms == noon_ms);
  CHECK(clocks.read({noon_ms + 2 * hour_ms, 100 + hour_ms}, 0).time_ms == noon_ms + hour_ms);
}

TEST_CASE("a restarted node takes cluster time from its peer, and passes it to its other groups") {
  const auto samples = std::make_shared<clock_samples>();
  voter_clocks clocks(node_id{1}, samples);
  clocks.set_voters(three);
  clocks.add_sample(node_id{2}, noon_ms + hour_ms, 100, 100);
  CHECK(clocks.read({noon_ms, 100}, 0).time_ms == 0);
  CHECK(samples->cluster_time_ms(100) == 0);
  clocks.add_sample(node_id{2}, noon_ms + hour_ms, 100, 100, noon_ms);
  CHECK(clocks.read({noon_ms + 5, 105}, 0).time_ms == noon_ms + 5);
  voter_clocks later(node_id{1}, samples);
  later.set_voters(three);
  CHECK(later.read({noon_ms, 60'100}, 0).time_ms == noon_ms + 60'000);
}

}  // namespace voter_clocks_test
