// A group's time advances by elapsed time, not by wall-clock readings.
#include "persistence/log_time.hpp"

#include <catch2/catch.hpp>

namespace troupe::persistence::log_time_test {
namespace {

using raft::term;

constexpr std::uint64_t year = 365ULL * 24 * 3'600'000;

log_time measured(log_time t, std::uint64_t in, std::uint64_t stamp_ms) {
  return advanced(t, time_rule::measured, term{in}, stamp_ms);
}

TEST_CASE("log time: only the time between two stamps of one leader counts") {
  log_time t;
  t = measured(t, 1, 5'000);
  CHECK(t.now_ms == 0);  // the time since the previous stamp is unknown
  t = measured(t, 1, 5'300);
  CHECK(t.now_ms == 300);
  t = measured(t, 2, 5'300 + year);
  CHECK(t.now_ms == 300);
  t = measured(t, 2, 5'350 + year);
  CHECK(t.now_ms == 350);
  t = measured(t, 5, 10);
  CHECK(t.now_ms == 350);
  t = measured(t, 5, 20);
  CHECK(t.now_ms == 360);
}

TEST_CASE("log time: it never decreases, and saturates at its maximum") {
  log_time t;
  t = measured(measured(t, 1, 100), 1, 200);
  t = measured(t, 1, 150);
  CHECK(t.now_ms == 100);
  t = measured(t, 1, 210);
  CHECK(t.now_ms == 110);
  t = measured(t, 1, UINT64_MAX);
  t = measured(measured(t, 2, 0), 2, UINT64_MAX);
  CHECK(t.now_ms == UINT64_MAX);
}

TEST_CASE("log time: switching to measured time continues from the current value") {
  auto t = advanced({}, time_rule::greatest_stamp, term{4}, year);
  CHECK(t == log_time{year, {}, 0});
  t = measured(t, 4, 1'000);
  t = measured(t, 4, 1'001);
  CHECK(t.now_ms == year + 1);
}

TEST_CASE("log time: setting the wall clock does not affect a leader's stamps") {
  leader_clock c;
  CHECK(c.stamp(term{1}, 50, 1'000) == 1'000);
  CHECK(c.stamp(term{1}, 60, 1'000 + year) == 1'010);
  CHECK(c.stamp(term{1}, 70, 3) == 1'020);
  CHECK(c.stamp(term{2}, 80, 1'030) == 1'030);
}

}  // namespace
}  // namespace troupe::persistence::log_time_test
