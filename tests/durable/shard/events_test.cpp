// Events and cursors: a watcher gets every event in order, or learns that its cursor has expired.
#include <catch2/catch.hpp>
#include <random>

#include "durable/shard/queues/event_log.hpp"
#include "groups/index_margin.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {
namespace {

poll_reply poll_after(const test_shard& s, const std::string& key, const event_cursor& cursor,
                      std::uint32_t limit = page_items_max) {
  return s.read<poll_reply>(poll_query{{"probe", key}, cursor, std::nullopt, limit});
}

std::string texts_of(const poll_reply& page) {
  if (page.is_expired) return "expired";
  std::string texts;
  for (const auto& event : page.events) texts += decode_value<notice>(event.value).value().text;
  return texts;
}

}  // namespace

TEST_CASE("a poll returns an actor's own events after the cursor in pages") {
  test_shard s;
  s.call("a", {{verb::publish, "1"}, {verb::publish, "2"}});
  s.call("ab", {{verb::publish, "x"}});
  s.call("a", {{verb::publish, "3"}});
  const auto first = poll_after(s, "a", {}, 2);
  CHECK(texts_of(first) == "12");
  CHECK(texts_of(poll_after(s, "a", first.events.at(0).cursor)) == "23");
  const auto second = poll_after(s, "a", first.cursor);
  CHECK(texts_of(second) == "3");
  CHECK(texts_of(poll_after(s, "a", second.cursor)).empty());
  CHECK(s.read<poll_reply>(poll_query{{"probe", "a"}}).cursor == second.cursor);
}

TEST_CASE("a call's cursor and revision precede what its messages cause in the same entry") {
  test_shard s;
  const auto result =
      s.call("a", {{verb::publish, "1"}, {verb::send, "a", 0, {{verb::publish, "2"}}}});
  const auto page = poll_after(s, "a", result.cursor);
  CHECK(texts_of(page) == "2");
  CHECK(page.revision != result.revision);
}

TEST_CASE("a poll with a revision has an update when the actor changes without an event") {
  test_shard s;
  const auto seen = s.call("a", {{verb::note, "1"}});
  const poll_query query{{"probe", "a"}, seen.cursor, seen.revision};
  s.call("b", {{verb::note, "1"}});
  s.call("a", {{verb::set_timer, "t", 5}});
  CHECK_FALSE(s.summary.handlers.at(0).has_changed);
  CHECK_FALSE(has_update(query, s.read<poll_reply>(query)));
  s.call("a", {{GENERATE(verb::note, verb::put, verb::destroy), "2"}});
  CHECK(s.summary.handlers.at(0).has_changed);
  CHECK(has_update(query, s.read<poll_reply>(query)));
}

TEST_CASE("a cursor expires only when an event of its own actor was dropped") {
  test_shard s({.event_bytes_max = 200});
  const auto before = s.call("quiet", {{verb::note, "1"}}).cursor;
  const auto after = s.call("quiet", {{verb::publish, "1"}}).cursor;
  for (int i = 0; i < 5; ++i) s.call("busy", {{verb::publish, "x"}});
  CHECK(s.rows('e') == 2);
  CHECK(texts_of(poll_after(s, "quiet", before)) == "expired");
  CHECK(texts_of(poll_after(s, "quiet", after)).empty());
  s.call("quiet", {{verb::publish, "2"}});
  CHECK(texts_of(poll_after(s, "quiet", before)) == "expired");
  CHECK(texts_of(poll_after(s, "quiet", after)) == "2");
}

TEST_CASE("no poll has a silent gap while actors are destroyed and events are dropped") {
  test_shard s({.event_bytes_max = 400});
  std::mt19937 random(GENERATE(1U, 2U));
  std::string published;  // by the actor "0"
  std::vector<std::pair<event_cursor, std::size_t>> cursors{
      {s.call("1", {{verb::note, "n"}}).cursor, 0}};
  std::size_t expired = 0;
  std::size_t complete = 0;
  for (int i = 0; i < 300; ++i) {
    const auto key = std::to_string(random() % 4);
    std::vector<step> steps{{verb::note, "n"}};
    if (random() % 3 != 0) {
      steps.push_back({verb::publish, std::to_string(i) + ","});
      if (key == "0") published += steps.back().text;
    }
    if (random() % 3 == 0) steps.push_back({verb::destroy});
    cursors.emplace_back(s.call(key, steps).cursor, published.size());
    const auto back = random() % std::min<std::size_t>(cursors.size(), 20);
    const auto& [cursor, offset] = cursors[cursors.size() - 1 - back];
    const auto texts = texts_of(poll_after(s, "0", cursor));
    ++(texts == "expired" ? expired : complete);
    if (texts != "expired" && texts != published.substr(offset)) FAIL("gap at step " << i);
  }
  CHECK(expired > 30);
  CHECK(complete > 100);
}

TEST_CASE("from level 8, a key's next actor deletes the events of its last one") {
  const bool deletes = GENERATE(false, true);
  test_shard s({}, probe_app(), true, 0,
               deletes ? codec::group_level::level_8 : codec::group_level::level_7);
  const auto behind = s.call("a", {{verb::publish, "1"}}).cursor;
  const auto current = s.call("a", {{verb::publish, "2"}, {verb::destroy}}).cursor;
  s.call("a", {});  // stores no actor
  CHECK(texts_of(poll_after(s, "a", behind)) == "2");
  CHECK(texts_of(poll_after(s, "a", {})) == "12");
  const auto early = poll_after(s, "a", start_of_living_actor, 1);
  CHECK(texts_of(early).empty());

  s.call("a", {{GENERATE(verb::note, verb::put), "x"}});
  s.call("a", {{verb::publish, "3"}});
  for (const auto& start : {event_cursor{}, start_of_living_actor}) {
    CHECK(texts_of(poll_after(s, "a", start)) == (deletes ? "3" : "123"));
  }
  CHECK(texts_of(poll_after(s, "a", behind)) == (deletes ? "expired" : "23"));
  CHECK(texts_of(poll_after(s, "a", current)) == "3");
  CHECK(texts_of(poll_after(s, "a", early.cursor)) == "3");
}

TEST_CASE("a cursor survives elections until its epoch is dropped") {
  test_shard s({.epochs_max = 2});
  const auto cursor = s.call("a", {{verb::publish, "1"}}).cursor;
  for (const auto* expected : {"x", "xx", "expired"}) {
    ++s.term;
    s.call("a", {{verb::publish, "x"}});
    CHECK(texts_of(poll_after(s, "a", cursor)) == expected);
  }
  CHECK(s.rows('h') == 2);
}

TEST_CASE("a cursor from history that a rescue or restore lost is expired") {
  test_shard s;
  const auto kept = s.call("a", {{verb::publish, "1"}}).cursor;
  test_shard survivor;
  copy_state(s, survivor);
  const auto lost = s.call("a", {{verb::publish, "lost"}}).cursor;
  ++s.term;
  s.stamp.time_ms += 1;
  const auto lost_epoch = s.call("a", {}).cursor;
  CHECK(texts_of(poll_after(survivor, "a", lost)) == "expired");

  SECTION("in a later term") {
    ++survivor.term;
  }
  SECTION("in another cluster") {
    ++survivor.stamp.origin;
  }
  SECTION("at a lower index") {
    survivor.index = 1;
  }
  survivor.apply(start_command{});
  survivor.call("a", {{verb::publish, "2"}, {verb::publish, "3"}});
  CHECK(texts_of(poll_after(survivor, "a", kept)) == "23");
  CHECK(texts_of(poll_after(survivor, "a", lost)) == "expired");
  CHECK(texts_of(poll_after(survivor, "a", lost_epoch)) == "expired");
}

TEST_CASE("a cursor expires after a restore into the same cluster and term") {
  test_shard s;
  test_shard restored;
  const auto lost = s.call("a", {{verb::publish, "lost"}}).cursor;
  restored.index = s.index + groups::index_margin;
  restored.call("a", {{verb::publish, "new"}, {verb::publish, "newer"}});
  CHECK(restored.read<poll_reply>(poll_query{{"probe", "a"}, lost}).is_expired);
}

}  // namespace troupe::durable::shard_test
