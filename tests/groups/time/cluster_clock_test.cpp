// Cluster time from the voters' clocks.
#include "groups/time/cluster_clock.hpp"

#include <catch2/catch.hpp>

namespace troupe::groups::shard_test {
namespace {

constexpr std::uint64_t true_ms = 1'000'000'000;
constexpr std::uint64_t hour_ms = 3'600'000;

}  // namespace

TEST_CASE("one wrong clock changes nothing before or after a third node fails") {
  const auto wrong_ms = GENERATE(true_ms + hour_ms, true_ms - hour_ms);
  cluster_clock clock;
  CHECK(clock.read({{wrong_ms, true_ms, true_ms}, 3, 50}).time_ms == true_ms);
  const auto two = clock.read({{wrong_ms + 60'000, true_ms + 60'000}, 3, 60'050});
  CHECK(two.time_ms == true_ms + 60'000);
  CHECK(two.state == clock_state::disagreeing);
  const auto one = clock.read({{wrong_ms + 61'000}, 3, 61'050});
  CHECK(one.time_ms == true_ms + 61'000);
  CHECK(one.state == clock_state::alone);
}

TEST_CASE("two clocks within 2 s give the lower one") {
  const auto reading = cluster_clock().read({{true_ms + 2000, true_ms}, 3});
  CHECK(reading.time_ms == true_ms);
  CHECK(reading.state == clock_state::agreed);
}

TEST_CASE("after a restart one clock of three gives no time") {
  const auto reading = cluster_clock().read({{true_ms}, 3, 50, true_ms - hour_ms});
  CHECK(reading.time_ms == 0);
  CHECK(reading.state == clock_state::unknown);
}

TEST_CASE("after a restart two clocks that disagree give no time until the third is known") {
  const auto wrong_ms = GENERATE(true_ms + hour_ms, true_ms - hour_ms);
  cluster_clock clock;
  const auto two = clock.read({{true_ms, wrong_ms}, 3, 0, 5});
  CHECK(two.time_ms == 0);
  CHECK(two.state == clock_state::disagreeing);
  CHECK(clock.read({{true_ms, wrong_ms}, 3, hour_ms, 5}).time_ms == 0);
  CHECK(clock.read({{true_ms, wrong_ms, true_ms}, 3, hour_ms, 5}).time_ms == true_ms);
}

TEST_CASE("after a restart a clock that is behind the shard's time is the wrong one") {
  const auto reading = cluster_clock().read({{true_ms, true_ms - hour_ms}, 3, 0, true_ms - 60'000});
  CHECK(reading.time_ms == true_ms);
}

TEST_CASE("after a restart a replica continues from the time that another has") {
  const auto wrong_ms = GENERATE(true_ms + hour_ms, true_ms - hour_ms);
  const clock_inputs inputs{.wall_ms = {true_ms, wrong_ms}, .voters = 3, .known_ms = true_ms};
  CHECK(cluster_clock().read(inputs).time_ms == true_ms);
}

TEST_CASE("another group's time counts only between the clocks of two voters") {
  const auto known_ms = true_ms + hour_ms;
  CHECK(cluster_clock().read({{true_ms}, 3, 0, 0, known_ms}).time_ms == 0);
  CHECK(cluster_clock().read({{true_ms, true_ms + 3'000}, 3, 0, 0, known_ms}).time_ms ==
        true_ms + 3'000);
}

TEST_CASE("two voters whose clocks disagree have no third to wait for") {
  CHECK(cluster_clock().read({{true_ms, true_ms + hour_ms}, 2, 0, 5}).time_ms == true_ms);
}

TEST_CASE("a single voter follows its clock and reports a jump of over an hour") {
  cluster_clock clock;
  CHECK_FALSE(clock.read({{true_ms}, 1, 0}).has_jumped);
  CHECK_FALSE(clock.read({{true_ms + 2 * hour_ms}, 1, 2 * hour_ms}).has_jumped);
  const auto jumped = clock.read({{true_ms + 4 * hour_ms}, 1, 2 * hour_ms});
  CHECK(jumped.has_jumped);
  CHECK(jumped.time_ms == true_ms + 4 * hour_ms);
}

}  // namespace troupe::groups::shard_test
