// Calls that take effect once: lanes and idempotency keys.
#include <catch2/catch.hpp>
#include <random>

#include "durable/call_lanes.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {
namespace {

constexpr std::uint64_t lane_ttl_ms = shard_limits{}.lane_ttl_ms;

call_command lane_call(const test_shard& s, char lane, std::uint64_t sequence,
                       std::vector<step> steps) {
  auto call = test_shard::call_of("a", std::move(steps));
  call.id = {std::string(lane_bytes, lane), sequence, s.status().position};
  return call;
}

call_command keyed_call(const std::string& key, std::vector<step> steps) {
  auto call = test_shard::call_of("a", std::move(steps));
  call.idempotency_key = key;
  return call;
}

}  // namespace

TEST_CASE("a repeated call gets the first response and cursor and writes nothing") {
  test_shard s;
  const std::vector<step> steps{{verb::note, "1"}, {verb::respond, "", GENERATE(1, 1'000'000)}};
  const auto call = GENERATE(true, false) ? lane_call(s, 'l', 1, steps) : keyed_call("k", steps);
  const auto first = s.call(call);
  s.call("a", {{verb::publish, "later"}});
  ++s.term;
  const auto again = s.call(call);
  CHECK(s.writes == 0);
  CHECK((again.value == first.value));
  CHECK(again.cursor == first.cursor);
  CHECK(again.position == s.status().position);
  CHECK(s.notes("a") == "1");
}

TEST_CASE("a repeat of a failed call fails although it would now succeed") {
  test_shard s;
  const std::vector<step> steps{{verb::fail_before, "", start_ms + 1}, {verb::note, "1"}};
  const auto call = GENERATE(true, false) ? lane_call(s, 'l', 1, steps) : keyed_call("k", steps);
  CHECK(s.call(call).failure.code == error_code::refused);
  s.tick(1);
  CHECK(s.call(call).failure.code == error_code::refused);
  CHECK(s.notes("a").empty());
}

TEST_CASE("a call on a known lane reads no row and writes three and does not scan") {
  test_shard s;
  s.call(lane_call(s, 'l', 1, {{verb::note, "1"}}));
  s.call(lane_call(s, 'l', 2, {{verb::note, "2"}}));
  CHECK(s.reads == 0);
  CHECK(s.writes == 3);
  CHECK(s.scans == 0);
}

TEST_CASE("a call that arrives after the next one of its lane does not run") {
  test_shard s;
  const auto late = lane_call(s, 'l', 1, {{verb::note, "1"}});
  s.call(lane_call(s, 'l', 2, {{verb::note, "2"}}));
  CHECK_FALSE(s.apply(late).success);
  CHECK(s.notes("a") == "2");
}

TEST_CASE("a repeat that arrives after its lane was forgotten is stale") {
  test_shard s;
  const auto call = lane_call(s, 'l', 1, {{verb::note, "1"}, {verb::respond, "", 1000}});
  s.call(call);
  s.tick(lane_ttl_ms);
  CHECK(s.status().lanes == 0);
  CHECK(s.rows('c') + s.rows('x') + s.rows('r') + s.rows('q') == 0);
  CHECK(s.status().next_tick_ms == never_ms);
  CHECK(s.call(call).is_stale);
  CHECK_FALSE(s.call(lane_call(s, 'l', 2, {{verb::note, "2"}})).is_stale);
  CHECK(s.notes("a") == "1 2");
}

TEST_CASE("a lane is kept for its time to live after its last use") {
  test_shard s;
  s.call(lane_call(s, 'l', 1, {}));
  s.tick(lane_ttl_ms - 1);
  s.call(lane_call(s, 'l', 2, {}));
  s.tick(lane_ttl_ms - 1);
  CHECK(s.status().lanes == 1);
  s.tick(1);
  CHECK(s.status().lanes == 0);
}

TEST_CASE("a call with no position or one that the shard has not reached is stale") {
  test_shard s;
  auto call = lane_call(s, 'l', 1, {{verb::note, "1"}});
  call.id.position = GENERATE(true, false) ? 0 : s.status().position + 1;
  const auto stale = s.call(call);
  CHECK(stale.is_stale);
  CHECK(s.writes == 0);
  REQUIRE(call_lanes::renew(call.id, stale, false));
  s.call(call);
  CHECK(s.notes("a") == "1");
}

TEST_CASE("dropping a large response does not let its call run again") {
  test_shard s({.large_response_bytes_max = 2500});
  std::vector<call_command> calls;
  for (const char lane : {'1', '2', '3'}) {
    calls.push_back(lane_call(s, lane, 1, {{verb::note, {lane}}, {verb::respond, "", 1000}}));
    s.call(calls.back());
  }
  CHECK(s.rows('r') == 2);
  CHECK(s.call(calls[0]).failure.code == error_code::outcome_unknown);
  CHECK(s.call(calls[1]).value.size() > 1000);
  CHECK(s.notes("a") == "1 2 3");

  // The next call of a lane frees its response, if that is still stored.
  s.call(lane_call(s, '1', 2, {}));
  s.call(lane_call(s, '3', 2, {{verb::respond, "", 1000}}));
  CHECK(s.call(calls[1]).value.size() > 1000);
  s.call(lane_call(s, '4', 1, {{verb::respond, "", 1000}}));
  CHECK(s.rows('r') == 2);
}

TEST_CASE("a full lane table rejects only new lanes") {
  test_shard s({.lanes_max = 1});
  s.call(lane_call(s, '1', 1, {}));
  CHECK(s.apply(lane_call(s, '2', 1, {})).code == error_code::overloaded);
  CHECK(s.apply(lane_call(s, '1', 2, {})).success);
}

/// Every 1,000th client gets a response of almost 1 MiB, and repeats its call.
static void serve_clients_for_an_hour(std::uint64_t clients) {
  test_shard s;
  std::uint64_t counter = 0;
  std::uint64_t lanes_most = 0;
  for (std::uint64_t client = 0; client < clients; ++client) {
    call_lanes lanes([&] { return ++counter; });
    const bool is_large = client % 1000 == 0;
    auto call = test_shard::call_of("a", {{verb::respond, "", is_large ? 1'048'000 : 1}});
    call.id = lanes.begin(0);
    call.id.position = s.summary.status.position;
    s.stamp.time_ms += 3'600'000 / clients;
    if (s.call(call).is_stale) FAIL("client " << client << " is stale");
    if (is_large) CHECK(s.call(call).value.size() > 1'048'000);
    if (s.summary.status.next_tick_ms <= s.stamp.time_ms) s.tick(0);
    lanes_most = std::max(lanes_most, s.summary.status.lanes);
  }
  CHECK(lanes_most >= clients / 4);
  CHECK(lanes_most <= clients / 4 + clients / 200);
  CHECK(s.rows('c') == s.status().lanes);
}

TEST_CASE("an hour of short-lived clients leaves only the lanes of the last 15 minutes") {
  serve_clients_for_an_hour(2'000);
}

TEST_CASE("a shard serves 100,000 short-lived clients in an hour", "[.long]") {
  serve_clients_for_an_hour(100'000);
}

TEST_CASE("calls run at most once when attempts are lost and delayed and lanes expire") {
  const auto seed = GENERATE(1U, 2U, 3U);
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  test_shard s({.lane_ttl_ms = 100});
  call_lanes lanes([&] { return random(); });
  std::vector<call_command> delayed;
  std::vector<bool> succeeded;
  std::size_t unknown = 0;
  for (int number = 0; number < 150; ++number) {
    auto call = test_shard::call_of(std::to_string(number), {{verb::note, "ran"}});
    call.id = lanes.begin(0);
    bool has_lost_attempt = false;
    for (;;) {
      if (random() % 3 == 0) s.tick(100);
      if (!delayed.empty()) s.apply(delayed[random() % delayed.size()]);
      if (random() % 3 == 0) {
        delayed.push_back(call);
        if (random() % 2 == 0) s.apply(call);
        has_lost_attempt = true;
        continue;
      }
      const auto result = s.call(call);
      lanes.observe(result, 0);
      if (result.is_stale && call_lanes::renew(call.id, result, has_lost_attempt)) {
        has_lost_attempt = false;
        continue;
      }
      succeeded.push_back(!result.is_stale);
      unknown += result.is_stale ? 1 : 0;
      break;
    }
    lanes.end(call.id);
  }
  for (const auto& call : delayed) s.apply(call);
  for (std::size_t number = 0; number < succeeded.size(); ++number) {
    const auto notes = s.notes(std::to_string(number));
    if (notes != "ran" && (succeeded[number] || !notes.empty())) FAIL(number << ": " << notes);
  }
  CHECK(unknown > 0);
  CHECK(unknown < 75);
}

TEST_CASE("call_lanes gives concurrent calls their own lanes and reuses idle ones") {
  std::uint64_t counter = 0;
  call_lanes lanes([&] { return ++counter; });
  const auto first = lanes.begin(0);
  CHECK(first.position == 0);
  CHECK(lanes.begin(0).lane != first.lane);
  lanes.observe({.position = 9}, 1000);
  lanes.end(first);
  CHECK(lanes.begin(2000) == call_id{first.lane, 2, 9});
  CHECK(lanes.begin(1000 + lane_ttl_ms / 2).position == 0);
}

TEST_CASE("an idempotency key belongs to one caller and actor and command") {
  test_shard s;
  auto call = keyed_call("k", {{verb::note, "1"}});
  s.call(call);
  CHECK(s.apply(keyed_call("k", {{verb::note, "2"}})).code == error_code::invalid_argument);
  call.caller = "ann";
  s.call(call);
  call.actor.key = "b";
  s.call(call);
  CHECK(s.notes("a") == "1 1");
  CHECK(s.notes("b") == "1");
}

TEST_CASE("at level 2 idempotency keys are kept for 24 hours even when new ones are rejected") {
  shard_at_level_2 s({.tick_rows_max = 2, .idempotency_bytes_max = 250});
  for (const auto* key : {"1", "2", "3"}) s.call(keyed_call(key, {{verb::note, key}}));
  s.tick(86'400'000 - 1);
  CHECK(s.apply(keyed_call("4", {})).code == error_code::overloaded);
  s.call(keyed_call("1", {{verb::note, "1"}}));
  CHECK(s.notes("a") == "1 2 3");
  s.stamp.time_ms += 1;
  CHECK(s.drain() == 2);
  CHECK(s.status().idempotency_keys.bytes == 0);
  CHECK(s.rows('i') + s.rows('x') == 0);
  CHECK(s.apply(keyed_call("4", {})).success);
}

TEST_CASE("overloaded is not stored as the response of a call") {
  test_shard s({.entry_handlers_max = 1, .message_bytes_soft = 0});
  s.call("a", {{verb::send, "b"}});
  const auto call = keyed_call("k", {{verb::send, "b", 0, {{verb::note, "1"}}}});
  CHECK(s.apply(call).code == error_code::overloaded);
  s.drain();
  s.call(call);
  s.drain();
  CHECK(s.notes("b") == "1");
}

}  // namespace troupe::durable::shard_test
