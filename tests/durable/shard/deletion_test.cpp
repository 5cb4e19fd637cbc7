// An operator's deletion leaves no row with the actor's key or data.
#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <random>

#include "codec/feature.hpp"
#include "durable/shard/storage/garbage.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test::deletion {
namespace {

void order(test_shard& s, actor_action action, const std::string& key) {
  REQUIRE(s.apply(control_command{action, {"probe", key}}).success);
}

void leave_traces(test_shard& s, const std::string& key) {
  s.call(key,
         {{verb::publish, key}, {verb::put, key}, {verb::send, key, 0, {{verb::reject, key}}}});
}

bool mentions(const test_shard& s, const std::string& text) {
  return std::ranges::any_of(s.state.keys(), [&](const auto& row) {
    return (row.first + row.second).find(text) != std::string::npos;
  });
}

poll_reply events_after(const test_shard& s, const std::string& key, const event_cursor& cursor) {
  return s.read<poll_reply>(poll_query{{"probe", key}, cursor, std::nullopt, page_items_max});
}

}  // namespace

TEST_CASE("from level 5, a deletion also removes the events and dead letters of level 4") {
  test_shard s({}, probe_app(), true, 0, codec::group_level::level_4);
  leave_traces(s, "alice");
  leave_traces(s, "bob");
  order(s, actor_action::erase, "alice");
  CHECK(events_after(s, "alice", {}).events.size() == 1);
  CHECK(s.dead_letters().size() == 2);
  CHECK(s.rows('L') == 0);

  s.level = codec::group_level::level_5;
  order(s, actor_action::erase, "alice");
  s.drain();
  CHECK_FALSE(mentions(s, "alice"));
  CHECK(events_after(s, "bob", {}).events.size() == 1);
  CHECK(s.status().dead_letters.count == 1);
}

TEST_CASE("a deletion that is repeated with its idempotency key spares the next actor") {
  test_shard s;
  const control_command erase{actor_action::erase, {"probe", "a"}, "", "once"};
  s.call("a", {{verb::note, "first"}});
  const auto replied = s.apply(erase);
  REQUIRE(replied.success);
  s.call("a", {{verb::note, "second"}});
  const auto notes = s.notes("a");
  CHECK(s.apply(erase).data == replied.data);
  CHECK(s.notes("a") == notes);
  CHECK(s.apply(control_command{actor_action::purge, erase.actor, "", "once"}).code ==
        error_code::invalid_argument);
  CHECK(level_of(shard_command(erase)) == codec::level_of(codec::feature::control_keys));
  CHECK(encode(shard_command(erase)).ends_with("\xa0\xa4once"));  // in the log: do not change
}

TEST_CASE("a deletion expires only the cursors that have missed one of its events") {
  test_shard s;
  const auto behind = s.call("a", {{verb::publish, "1"}}).cursor;
  const auto current = s.call("a", {{verb::publish, "2"}}).cursor;
  s.call("b", {{verb::publish, "3"}});
  order(s, actor_action::erase, "a");
  order(s, actor_action::erase, "b");
  CHECK(events_after(s, "a", behind).is_expired);
  CHECK_FALSE(events_after(s, "never stored", behind).is_expired);
  s.call("a", {{verb::publish, "4"}});
  CHECK(events_after(s, "a", behind).is_expired);
  CHECK(events_after(s, "a", current).events.size() == 1);
}

TEST_CASE("a deletion does not index the same dead letters again") {
  test_shard s;
  for (int i = 0; i < 50; ++i) leave_traces(s, "bob");
  order(s, actor_action::erase, "a");
  order(s, actor_action::erase, "b");
  CHECK(s.writes < 10);
}

TEST_CASE("a deletion is pending until its table rows and inbox items are gone") {
  test_shard s;
  const auto is_pending = [&](std::uint64_t id) {
    return has_pending_deletions(*s.state.view(), "", id);
  };
  s.call("a", {{verb::put, "row"}});
  const auto earlier = s.status().next_id;
  order(s, actor_action::erase, "a");
  CHECK_FALSE(is_pending(earlier));
  CHECK(is_pending(s.status().next_id));
  s.drain();
  order(s, actor_action::pause, "b");
  s.call("c", {{verb::send, "b"}});
  CHECK_FALSE(is_pending(s.status().next_id));
  order(s, actor_action::erase, "b");
  CHECK(is_pending(0));
  s.drain();
  CHECK_FALSE(is_pending(s.status().next_id));
}

TEST_CASE("under random deletions and full queues, no watcher misses an event unnoticed") {
  test_shard s({.event_bytes_max = 1'000});
  std::mt19937 random(GENERATE(1U, 2U, 3U));
  std::map<std::string, std::pair<event_cursor, std::size_t>> unread;
  const auto start = s.call("other", {{verb::note, "n"}}).cursor;
  for (int i = 0; i < 500; ++i) {
    const auto key = "person-" + std::to_string(random() % 4);
    auto& [cursor, count] = unread.try_emplace(key, start, 0).first->second;
    if (const auto choice = random() % 4; choice == 0) {
      order(s, actor_action::erase, key);
      s.drain();
      REQUIRE_FALSE(mentions(s, key));
    } else if (choice == 1) {
      const auto page = events_after(s, key, cursor);
      REQUIRE((page.is_expired || page.events.size() == count));
      unread[key] = {page.cursor, 0};
    } else {
      leave_traces(s, key);
      ++count;
    }
    REQUIRE(s.rows('n') == s.status().events.count);
    REQUIRE(s.rows('e') <= s.rows('n'));
    REQUIRE(s.rows('l') == s.status().dead_letters.count);
    REQUIRE(s.rows('N') <= s.rows('l'));
    REQUIRE(s.rows('L') <= s.rows('l') + 1);
  }
}

}  // namespace troupe::durable::shard_test::deletion
