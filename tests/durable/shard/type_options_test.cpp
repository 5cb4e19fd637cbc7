// Indexes and lists, expiry, start messages and the counts of workflow runs.
#include <catch2/catch.hpp>

#include "durable/shard/driving/driver.hpp"
#include "tests/durable/shard/ticket_app.hpp"

namespace troupe::durable::shard_test {
namespace {

using namespace std::chrono_literals;

actors_query tickets_where(const std::vector<field_equals>& conditions) {
  actors_query query{"ticket"};
  for (const auto& one : conditions) query.conditions.push_back({one.field, one.value});
  return query;
}

/// The keys of all pages.
std::string listed(const test_shard& s, actors_query query) {
  std::string keys;
  do {
    const auto page = s.read<actors_reply>(query);
    for (const auto& key : page.keys) keys += key + " ";
    query.from = page.next;
  } while (!query.from.empty());
  return keys;
}

schema_start start_of(const std::string& key, const perform& message) {
  return {"ticket", key, "perform", raft::bytes(encode_value(message))};
}

struct indexed_by_macro {
  int first = 0;
  std::optional<time_point> second;
  TROUPE_NAMED_FIELDS(indexed_by_macro, "indexed", "b", first, "a", second)
  TROUPE_INDEXED_FIELDS(first, second)
  TROUPE_EXPIRE_AFTER(2h)
};

struct with_new_type {
  float ratio = 0;
  TROUPE_FIELDS(with_new_type, ratio)
};

}  // namespace

TEST_CASE("a schema with a field type that older replicas lack is declared only at level 3") {
  const auto defined = app("x").actors<with_new_type>().definition().value();
  test_shard s({}, defined, false, 0, codec::group_level::level_2);
  const declare_command declare{encode_schema(defined->schema)};
  CHECK_THAT(s.apply(declare).error, Catch::Contains("troupectl finish-upgrade"));
  s.level = codec::group_level::level_3;
  CHECK(s.apply(declare).success);
}

TEST_CASE("an actor type's macros put its indexes and expiry in the schema") {
  const auto defined = app("x").actors<indexed_by_macro>().definition().value();
  CHECK(defined->schema.actors.at("indexed").indexes == std::vector<std::string>{"b", "a"});
  CHECK(defined->schema.actors.at("indexed").expiry_ms == 7'200'000);
}

TEST_CASE("index rows follow an actor's fields, defaults included, until it is gone") {
  ticket_shard s({.indexes = {"phase", "rank"}});
  for (const auto* key : {"a1", "a2", "b1", "b2"}) {
    s.run(key, [](context&, ticket& t) { t.notes = "n"; });
  }
  s.set_phase("a2", "done");
  s.set_phase("b2", "done");
  s.run("b2", [](context&, ticket& t) { t.rank = -3; });
  CHECK(s.writes == 4);  // the shard, the actor, and the old and new row of one index
  s.run("a1", [](context&, ticket& t) {
    t.phase = "done";
    throw std::runtime_error("no");
  });
  CHECK(listed(s, tickets_where({{"phase", "new"}})) == "a1 b1 ");
  CHECK(listed(s, tickets_where({{"phase", "done"}, {"rank", std::nullopt}})) == "a2 ");
  CHECK(listed(s, tickets_where({{"rank", -3}})) == "b2 ");
  auto query = tickets_where({{"rank", std::nullopt}});
  query.limit = 1;
  query.prefix = "a";
  query.wants_states = true;
  CHECK(listed(s, query) == "a1 a2 ");
  CHECK(s.read<actors_reply>(query).states.at(0) == s.inspect("a1").state);
  CHECK_THAT(s.query(tickets_where({{"notes", "n"}})).error, Catch::Contains("are: phase, rank"));
  CHECK(s.query(tickets_where({{"rank", "3"}})).code == error_code::invalid_argument);

  s.run("a1", [](context& c, ticket&) { c.destroy(); });
  s.control(actor_action::erase, "b2");
  CHECK(s.rows('I') == 4);
}

TEST_CASE("a long indexed value has a short row and is matched whole") {
  ticket_shard s({.indexes = {"phase"}});
  const std::string text(100'000, 'x');
  s.set_phase("a", text + "1");
  s.set_phase("b", text + "2");
  CHECK(listed(s, tickets_where({{"phase", text + "2"}})) == "b ");
  for (const auto& row : s.state.keys()) CHECK(row.first.size() < 100);
}

TEST_CASE("a new index is filled in steps while actors change, and a dropped one is deleted") {
  ticket_shard s({}, {.tick_rows_max = 16});
  for (const char key : std::string("abcdefghij")) s.set_phase({key}, "open");
  s.activate({.version = 2, .indexes = {"phase"}});
  s.tick(0);
  CHECK(s.rows('I') == 3);
  CHECK(is_retriable(s.query(tickets_where({{"phase", "open"}})).code));
  for (const auto* key : {"a", "i", "0"}) s.set_phase(key, "shut");
  s.control(actor_action::erase, "j");
  s.activate({.version = 3, .indexes = {"rank", "phase"}});
  s.drain();
  CHECK(listed(s, tickets_where({{"phase", "open"}})) == "b c d e f g h ");
  CHECK(listed(s, tickets_where({{"phase", "shut"}, {"rank", std::nullopt}})) == "0 a i ");
  s.activate({.version = 4, .indexes = {"rank"}});
  CHECK(listed(s, tickets_where({{"rank", std::nullopt}})).size() == 20);
  s.drain();
  CHECK(s.rows('I') == 10);
}

TEST_CASE("a page is bounded in work and in bytes") {
  ticket_shard s({.indexes = {"phase", "rank"}});
  s.run("seed", [](context& c, ticket&) {
    const auto odd = doing([](context&, ticket& t) { t.phase = "odd"; });
    const auto even = doing([](context&, ticket& t) { t.rank = 0; });
    for (int i = 0; i < 18'000; ++i) c.send<ticket>(std::to_string(10'000 + i), i % 2 ? odd : even);
  });
  s.drain();
  const auto never_both = tickets_where({{"phase", "odd"}, {"rank", 0}});
  CHECK_FALSE(s.read<actors_reply>(never_both).next.empty());
  CHECK(listed(s, never_both).empty());
  CHECK(s.read<actors_reply>(tickets_where({{"phase", "new"}, {"rank", 1}})).next.empty());

  for (const auto* key : {"x1", "x2", "x3"}) s.set_phase(key, std::string(600'000, 'x'));
  const actors_query large{.type = "ticket", .prefix = "x", .wants_states = true};
  CHECK(s.read<actors_reply>(large).next == "x3");
}

TEST_CASE("merged pages end where the first shard's does") {
  actors_reply total;
  merge_pages(total, {{"a", "d", "f"}, "", {"A", "D", "F"}}, 3);
  merge_pages(total, {{}, "e"}, 3);
  CHECK(total.keys == std::vector<std::string>{"a", "d"});
  merge_pages(total, {{"b", "c"}, "", {"B", "C"}}, 3);
  CHECK(total.states == std::vector<std::string>{"A", "B", "C"});
  CHECK(total.next == "d");
}

TEST_CASE("an actor expires after its last handler, unless it has work") {
  ticket_shard s({.indexes = {"phase"}, .expiry_ms = 10'000});
  for (const auto* key : {"idle", "called", "paused"}) s.set_phase(key, "open");
  s.run("timer", [](context& c, ticket&) { c.set_timer("t", 20s, noting("")); });
  s.run("asks", [](context& c, ticket& t) { t.rank = c.request<ticket>("paused", noting("")); });
  s.control(actor_action::pause, "paused");
  s.run("asks", [](context& c, ticket&) { c.request<ticket>("paused", noting("")); });
  s.pass(9000);
  s.run("called", [](context&, ticket&) {});
  CHECK(s.writes == 2);
  s.pass(1000);
  CHECK(listed(s, {"ticket"}) == "asks called paused timer ");
  s.pass(9000);
  CHECK(listed(s, {"ticket"}) == "asks paused timer ");
  s.control(actor_action::resume, "paused");
  s.pass(1000);
  s.pass(9000);
  CHECK(s.status().actors == 3);
  s.pass(1000);
  CHECK(s.rows('a') + s.rows('I') + s.rows('X') == 0);
  CHECK(s.status().next_tick_ms == never_ms);
}

TEST_CASE("the pause of a type does not count towards the expiry of its actors") {
  ticket_shard s({.expiry_ms = 100'000});
  s.set_phase("a", "open");
  s.control(actor_action::pause_type, "");
  s.pass(100'000);
  s.pass(99'000);
  s.control(actor_action::resume_type, "");
  s.pass(90'000);
  CHECK(s.status().actors == 1);
  s.pass(12'000);
  CHECK(s.status().actors == 0);
}

TEST_CASE("an actor does not expire before a message that it has sent itself for later") {
  ticket_shard s({.expiry_ms = 10'000});
  s.run("a", [](context& c, ticket& t) {
    t.notes = "first;";
    c.send_after<ticket>("a", 30s, noting("later"));
  });
  for (int i = 0; i < 3; ++i) s.pass(10'000);
  CHECK(s.notes_of("a") == "first;later");
}

TEST_CASE("an expiry reaches actors that are stored already, and can be shortened and removed") {
  ticket_shard s;
  s.set_phase("a", "open");
  s.pass(100'000);
  s.activate({.version = 2, .expiry_ms = 50'000});
  s.pass(0);
  s.pass(10'000);
  s.set_phase("b", "open");
  s.activate({.version = 3, .expiry_ms = 10'000});
  s.pass(0);
  CHECK(listed(s, {"ticket"}) == "b ");
  s.activate({.version = 4});
  s.pass(100'000);
  CHECK(listed(s, {"ticket"}) == "b ");
  CHECK(s.rows('X') == 0);
}

TEST_CASE("a start message is delivered at each version, by the shard that owns its actor") {
  const bool repeats = GENERATE(true, false);
  const auto own = ticket_in_shard(1);
  const auto first =
      start_of(own, doing([](context& c, ticket& t) { t.notes += c.sender() ? "?" : "1"; }));
  const auto other = start_of(ticket_in_shard(0), noting("x"));
  ticket_shard s({.starts = {first, other}, .shard_count = 2}, {}, codec::group_level::level_7, 1);
  s.drain();
  if (repeats) s.level = codec::newest_group_level;
  s.tick(1);
  s.activate({.starts = {first, other}, .shard_count = 2});  // as a new leader does
  s.activate({.version = 2, .shard_count = 2});
  s.activate({.version = 3, .starts = {first}, .shard_count = 2});
  s.activate({.version = 4, .starts = {start_of(own, noting("4"))}, .shard_count = 2});
  s.drain();
  CHECK(s.notes_of(own) == (repeats ? "114" : "14"));
  CHECK(s.status().actors == 1);
  CHECK(s.status().outgoing.count == 0);
}

TEST_CASE("a new version changes a schedule, and does not postpone one that stays the same") {
  const auto begin = start_of("a", doing([](context& c, ticket& /*t*/) {
                                const std::chrono::seconds every{c.version() < 3 ? 10 : 60};
                                c.set_repeating_timer("job", every, noting("x"));
                              }));
  ticket_shard s({.starts = {begin}});
  s.pass(0);
  s.pass(7000);
  s.activate({.version = 2, .starts = {begin}});
  s.pass(0);
  s.pass(3000);
  CHECK(s.notes_of("a") == "x");
  s.activate({.version = 3, .starts = {begin}});
  s.pass(0);
  CHECK(s.inspect("a").pending.at(0).time_ms == start_ms + 70'000);
}

TEST_CASE("options wait for level 3, and a driver's tick then applies them") {
  const ticket_options options{
      .indexes = {"phase"}, .expiry_ms = 1000, .starts = {start_of("a", noting("1"))}};
  ticket_shard s(options, {}, codec::group_level::level_2);
  ticket_shard plain({}, {}, codec::group_level::level_2);
  for (auto* shard : {&s, &plain}) shard->set_phase("b", "open");
  CHECK(s.state.keys().size() == plain.state.keys().size());
  CHECK(s.inspect("b").state == plain.inspect("b").state);
  CHECK_THAT(s.query(tickets_where({{"phase", "open"}})).error, Catch::Contains("finish-upgrade"));

  s.level = codec::group_level::level_3;
  driver leader(tickets(options), {.origin = s.stamp.origin});
  leader.observe(s.status());
  s.stamp.time_ms = leader.take_output(s.stamp.time_ms).wake_ms;
  REQUIRE(s.apply_bytes(leader.take_output(s.stamp.time_ms).requests.at(0).bytes).success);
  s.drain();
  CHECK(s.notes_of("a") == "1");
  CHECK(listed(s, tickets_where({{"phase", "open"}})) == "b ");
}

TEST_CASE("a replica whose program has other options writes what the stored schema says") {
  const ticket_options stored{.indexes = {"phase"}, .expiry_ms = 5000};
  ticket_shard old(stored);
  ticket_shard upgraded(stored);
  upgraded.restart(tickets({2, {"rank"}, 1000, false, {start_of("c", noting("x"))}}));
  for (auto* s : {&old, &upgraded}) {
    s->set_phase("a", "open");
    s->pass(3000);
    s->set_phase("b", "open");
    s->pass(3000);
  }
  CHECK(old.rows('a') == 1);
  CHECK(old.state.keys() == upgraded.state.keys());
}

TEST_CASE("a shard counts the running and stuck runs of each version") {
  ticket_shard s({.indexes = {"phase"}, .is_workflow = true});
  const auto counts = [&] {
    std::string text;
    for (const auto& runs : s.status().runs) {
      text += std::to_string(runs.version) + ":" + std::to_string(runs.running) + "+" +
              std::to_string(runs.stuck) + " ";
    }
    return text;
  };
  for (const auto* key : {"a", "b", "c"}) s.set_phase(key, "running");
  s.run("a", [](context&, ticket& t) { t.version = 2; });
  s.set_phase("b", "stuck");
  s.activate({.version = 2, .indexes = {"phase", "rank"}, .is_workflow = true});
  s.drain();
  CHECK(counts() == "0:1+1 2:1+0 ");
  s.control(actor_action::erase, "b");
  s.set_phase("c", "completed");
  CHECK(counts() == "2:1+0 ");
}

}  // namespace troupe::durable::shard_test
