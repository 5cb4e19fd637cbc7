// A shard's cache: it saves reads, stays within its budget, and is never stale.
#include <catch2/catch.hpp>
#include <map>
#include <random>

#include "codec/applied_level.hpp"
#include "durable/shard/storage/row_cache.hpp"
#include "durable/shard/storage/rows.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {

TEST_CASE("a shard reads an actor's row once after a restart") {
  test_shard s;
  s.call("a", {{verb::note, "1"}});
  s.restart(probe_app());
  s.call("a", {});
  CHECK(s.reads == 3);
  s.call("a", {{verb::note, "2"}});
  CHECK(s.reads == 0);
  ++s.index;  // an entry without a command
  s.call("a", {{verb::note, "3"}});
  CHECK(s.reads == 2);  // the shard row and the restore mark
}

TEST_CASE("a shard forgets the lane of a call that was not committed") {
  test_shard s;
  auto call = test_shard::call_of("a", {{verb::note, "1"}});
  call.id = {std::string(lane_bytes, 'l'), 1, s.status().position};
  s.call(call);
  call.id.sequence = 2;
  auto bytes = encode(call);
  set_stamp(bytes, s.stamp);
  persistence::memory_batch lost(s.state);
  const command entry{raft::log_index{s.index}, raft::term{s.term}, raft::bytes(bytes)};
  REQUIRE(s.processor->apply(entry, lost).success);
  SECTION("the same index is applied again") {}
  SECTION("a snapshot with a later index is installed") {
    s.index += 10;
  }
  s.call(call);
  s.call(call);
  CHECK(s.notes("a") == "1 1");
}

TEST_CASE("a shard forgets the writes of an entry that ran out of memory") {
  test_shard s;
  s.call("a", {{verb::note, "1"}});
  CHECK_THROWS_AS(s.call("a", {{verb::note, "undone"}, {verb::send, "b", 0, {{verb::run_out}}}}),
                  std::bad_alloc);
  s.call("a", {{verb::note, "2"}});
  CHECK(s.notes("a") == "1 2");
}

TEST_CASE("a shard forgets the writes of a batch that was not committed") {
  test_shard s;
  s.call("a", {{verb::note, "1"}});
  const auto position = s.status().position;
  auto bytes = encode(test_shard::call_of("a", {{verb::note, "undone"}}));
  set_stamp(bytes, s.stamp);
  persistence::memory_batch lost(s.state);
  const command entry{raft::log_index{s.index}, raft::term{s.term}, raft::bytes(bytes)};
  REQUIRE(s.processor->apply(entry, lost).success);
  s.call("a", {{verb::note, "2"}});
  CHECK(s.notes("a") == "1 2");
  CHECK(s.status().position == position + 1);
}

TEST_CASE("a repaired replica forgets its actors even if the shard row is the same") {
  test_shard wrong;
  test_shard right;
  wrong.call("a", {{verb::note, "wrong"}});
  right.call("a", {{verb::note, "right"}});
  const auto shard_key = row_key(row_kind::shard);
  REQUIRE(wrong.state.keys().at(shard_key) == right.state.keys().at(shard_key));
  copy_state(right, wrong);
  wrong.call("a", {{verb::note, "2"}});
  CHECK(wrong.notes("a") == "right 2");
}

TEST_CASE("a shard writes the same rows with any size of cache") {
  test_shard uncached({.cache_bytes_max = 0});
  test_shard cached({.cache_bytes_max = GENERATE(2'000U, 1'000'000U)});
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed)
  const auto key = [&] { return std::to_string(random() % 20); };
  for (int i = 0; i < 500; ++i) {
    const std::vector<step> choices{{verb::note, "n"},
                                    {verb::note, std::string(row_cache::row_bytes_max, 'n')},
                                    {verb::destroy},
                                    {verb::reject, "no"},
                                    {verb::send, key(), 0, {{verb::note, "m"}}},
                                    {verb::set_timer, "t", 5, {{verb::note, "t"}}}};
    auto call = test_shard::call_of(key(), {choices[random() % choices.size()]});
    // Every second call on a lane has the sequence of the one before.
    call.id = {std::string(lane_bytes, static_cast<char>(i % 3)), static_cast<std::uint64_t>(i / 6),
               cached.status().position};
    for (auto* s : {&uncached, &cached}) {
      s->call(call);
      s->tick(1);
    }
    REQUIRE((cached.state.keys() == uncached.state.keys()));
  }
}

TEST_CASE("a row cache returns the last value or nothing, and stays within its budget") {
  constexpr std::size_t budget = 16'384;
  row_cache cache(budget);
  std::map<std::string, std::string> rows;
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed)
  int hits = 0;
  for (int i = 0; i < 10'000; ++i) {
    const auto key = std::to_string(random() % 400);
    if (const auto found = cache.find(key)) {
      REQUIRE(*found == rows.at(key));
      ++hits;
    }
    if (random() % 8 == 0) {
      rows.erase(key);
      cache.erase(key);
    } else {
      cache.store(key, rows[key] = std::to_string(i) + std::string(random() % 100, 'v'));
    }
    REQUIRE(cache.bytes() <= budget);
  }
  CHECK(hits > 2'000);
}

TEST_CASE("a row cache that is half full has lost almost no row") {
  constexpr int rows = 100'000;
  row_cache cache(shard_limits{}.cache_bytes_max);
  for (int i = 0; i < rows; ++i) cache.store(actor_key("counter", std::to_string(i)), "state");
  int lost = 0;
  for (int i = 0; i < rows; ++i) {
    const auto key = actor_key("counter", std::to_string(i));
    cache.prefetch_row(cache.prefetch_set(key));
    if (!cache.find(key)) ++lost;
  }
  CHECK(lost < 40);
}

TEST_CASE("a commit reports the status and handlers of only the entries that succeeded") {
  test_shard s;
  const auto position = s.status().position;
  const codec::applying_at applying(s.level);
  const auto apply = [&](const call_command& call) {
    auto bytes = encode(call);
    set_stamp(bytes, s.stamp);
    persistence::memory_batch batch(s.state);
    const command entry{raft::log_index{s.index++}, raft::term{s.term}, raft::bytes(bytes)};
    REQUIRE(s.processor->apply(entry, batch).success);
    s.state.apply(batch.take_changes());
  };
  // Its first handler has returned when the second one undoes the entry.
  const auto undone = test_shard::call_of("undone", {{verb::send, "c", 0, {{verb::run_out}}}});
  for (const auto* key : {"a", "b"}) {
    apply(test_shard::call_of(key, {{verb::note, "1"}}));
    auto bytes = encode(undone);
    set_stamp(bytes, s.stamp);
    persistence::memory_batch lost(s.state);
    const command entry{raft::log_index{s.index++}, raft::term{s.term}, raft::bytes(bytes)};
    CHECK_THROWS_AS(s.processor->apply(entry, lost), std::bad_alloc);
  }
  s.processor->committed();
  CHECK(s.summary.status.position == position + 2);
  REQUIRE(s.summary.handlers.size() == 2);
  CHECK(s.summary.handlers[0].actor.key == "a");
  CHECK(s.summary.handlers[1].actor.key == "b");
  s.call("d", {});
  CHECK(s.summary.handlers.size() == 1);
}

}  // namespace troupe::durable::shard_test
