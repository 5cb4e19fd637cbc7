// The idempotency keys of level 3, which are stored and deleted by period.
#include <catch2/catch.hpp>
#include <string>

#include "durable/shard/storage/rows.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test::periods {
namespace {

constexpr std::uint64_t ttl_ms = 86'400'000;

/// Whether the handler ran.
bool runs(test_shard& s, const std::string& key) {
  auto call = test_shard::call_of("a", {{verb::note, "x"}});
  call.idempotency_key = key;
  const auto before = s.notes("a");
  s.call(call);
  return s.notes("a") != before;
}

queue_size stored_keys(const test_shard& s) {
  queue_size found;
  for (const auto& [key, value] : s.state.keys()) {
    if (key.front() != 'K') continue;
    ++found.count;
    found.bytes += key.size() + value.size();
  }
  return found;
}

}  // namespace

TEST_CASE("a key expires after exactly its time to live, wherever that is in its period") {
  test_shard s;
  s.stamp.time_ms = GENERATE(ttl_ms - 1, ttl_ms, ttl_ms + 1, ttl_ms + ttl_ms / 2);
  CHECK(runs(s, "k"));
  s.tick(ttl_ms - 1);
  CHECK(runs(s, "starts the next period"));
  CHECK_FALSE(runs(s, "k"));
  s.stamp.time_ms += 1;
  CHECK(runs(s, "k"));
  CHECK_FALSE(runs(s, "k"));
  CHECK(s.status().idempotency_keys.count == stored_keys(s).count);
  CHECK(s.status().idempotency_keys.bytes == stored_keys(s).bytes);
}

TEST_CASE("a new key costs one small row and one read, and has no limit") {
  test_shard s({.idempotency_bytes_max = 1});
  auto call = test_shard::call_of("a", {{verb::note, "x"}});
  s.call(call);
  s.call(call);
  const auto [reads, writes] = std::pair(s.reads, s.writes);
  for (const char letter : {'k', 'l'}) {
    call.idempotency_key = std::string(256, letter);
    s.call(call);
  }
  CHECK(s.reads == reads + 1);
  CHECK(s.writes == writes + 1);
  CHECK(s.scans == 0);
  CHECK(stored_keys(s).count == 2);
  CHECK(stored_keys(s).bytes <= std::uint64_t{2} * 64);
}

TEST_CASE("one tick deletes a period of any size") {
  test_shard s({.tick_rows_max = 2});
  auto call = test_shard::call_of("a", {});
  for (int left = GENERATE(3, 5000); left > 0; --left) {
    call.idempotency_key = std::to_string(left);
    s.call(call);
  }
  s.stamp.time_ms += ttl_ms;
  CHECK(runs(s, "later"));
  s.stamp.time_ms = 2 * ttl_ms;
  CHECK(s.drain() == 1);
  CHECK(stored_keys(s).count == 1);
  CHECK(s.status().idempotency_keys.bytes == stored_keys(s).bytes);
  CHECK_FALSE(runs(s, "later"));
}

TEST_CASE("keys from level 2 stay valid at level 3 until they expire") {
  shard_at_level_2 s;
  CHECK(runs(s, "old"));
  s.level = codec::group_level::level_3;
  s.stamp.time_ms += ttl_ms - 1;
  CHECK(runs(s, "new"));
  CHECK_FALSE(runs(s, "old"));
  s.tick(1);
  CHECK(s.rows('i') + s.rows('x') == 0);
  CHECK(runs(s, "old"));
  CHECK_FALSE(runs(s, "new"));
}

TEST_CASE("a period that recurs after the time was reset gets another prefix") {
  test_shard s;
  CHECK(runs(s, "k"));
  const auto first = s.state.keys().lower_bound("K")->first;
  s.tick(2 * ttl_ms);
  s.stamp.time_ms = start_ms;
  REQUIRE(s.apply(reset_time_command{}).success);
  CHECK(runs(s, "k"));
  CHECK(stored_keys(s).count == 1);
  CHECK_FALSE(s.state.keys().contains(first));
}

}  // namespace troupe::durable::shard_test::periods
