// A shard's cached record: it saves a read, and is never stale.
#include <catch2/catch.hpp>

#include "durable/shard/storage/rows.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {

TEST_CASE("a shard reads its own row once after a restart") {
  test_shard s;
  s.call("a", {{verb::note, "1"}});
  s.restart(probe_app());
  s.call("a", {});
  CHECK(s.hot_reads == 2);
  s.call("a", {{verb::note, "2"}});
  CHECK(s.hot_reads == 1);  // the actor
  ++s.index;  // an entry without a command
  s.call("a", {{verb::note, "3"}});
  CHECK(s.hot_reads == 2);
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

}  // namespace troupe::durable::shard_test
