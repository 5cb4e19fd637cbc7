// The time that a worker's actor or run sees never goes back, unless an operator resets it.
#include <catch2/catch.hpp>

#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test::turn_time {
namespace {

constexpr std::uint64_t next_year_ms = std::uint64_t{365} * 86'400'000;
constexpr const char* returns = R"([{"value":""}])";

/// Queues two calls, and returns a turn that was read while the leader's clock was ahead.
json turn_ahead_by(worker_shard& s, std::uint64_t ahead_ms) {
  s.call(s.call_of("a", "first"));
  s.call(s.call_of("a", "second"));
  s.clock_ms = s.stamp.time_ms + ahead_ms;
  auto turn = s.turn_of("a");
  s.clock_ms = s.stamp.time_ms;
  return turn;
}

}  // namespace

TEST_CASE("a turn's time is stored with its result, also by a new leader") {
  worker_shard s;
  const auto first = turn_ahead_by(s, 2000);
  ++s.term;
  s.restart();
  s.finish(first,
           GENERATE(as<std::string>{}, returns, R"([{"reject":"no"}])", R"([{"retry_ms":1}])"));
  CHECK(first["now_ms"] == s.stamp.time_ms + 2000);
  CHECK(s.turn_of("a")["now_ms"] == first["now_ms"]);
}

TEST_CASE("a turn from before a reset of the time does not undo it") {
  worker_shard s;
  const auto first = turn_ahead_by(s, next_year_ms);
  REQUIRE(s.apply(reset_time_command{}).success);
  s.restart();
  s.finish(first, returns);
  CHECK(s.status().now_ms == s.stamp.time_ms);
  CHECK(s.status().messages.count == 1);

  s.clock_ms += 5;
  s.finish(s.turn_of("a"), returns);
  CHECK(s.status().now_ms == s.clock_ms);
}

TEST_CASE("below level 8 a turn has no time for the log, and a result with one is rejected") {
  worker_shard s(registered(described_app()), 0, {}, codec::group_level::level_7);
  s.call(s.call_of("a", "x"));
  auto basis = s.search({{{{"Log", "a"}}}}).turns.at(0).basis;
  CHECK(basis.time_ms == 0);
  basis.time_ms = next_year_ms;
  CHECK(s.apply(command_of({{{basis, 1, {item_result{}}}}})).code == error_code::invalid_argument);
}

TEST_CASE("a finished turn ends with its time") {
  const auto without = command_of({{{{.actor = {"T", "k"}, .items = 1}, 9}}}).turns;
  const auto with = command_of({{{{.actor = {"T", "k"}, .items = 1, .time_ms = 0x2a}, 9}}}).turns;
  CHECK(without.starts_with("\x91\x9c"));
  CHECK(with == "\x91\x9d" + without.substr(2) + '\x2a');
  CHECK(decode_turns<finished_turns>(with).value().turns.at(0).basis.time_ms == 0x2a);
}

TEST_CASE("a run continues after a restart at its last time, unless that has been reset") {
  const bool is_reset = GENERATE(false, true);
  live_shard s;
  const auto seen_ms = s.stamp.time_ms + (is_reset ? next_year_ms : 2000);
  s.start("a", step_record(1, "effect") + ',' + attempt_record(1));
  const json delivery{{"kind", "deliver"}, {"step", 1}, {"time_ms", seen_ms}};
  s.append("a", result_record(1) + ',' + delivery.dump() + ',' + step_record(2, "signal"));
  s.send("a", "go");
  s.append("a", R"({"kind":"restart","input":{}})");
  CHECK(s.turn("a")["run"]["records"][0]["time_ms"] == (is_reset ? s.stamp.time_ms : seen_ms));
}

}  // namespace troupe::durable::worker_test::turn_time
