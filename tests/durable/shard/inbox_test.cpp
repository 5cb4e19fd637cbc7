// Inboxes, pauses, and the commands with which an operator removes work.
#include <catch2/catch.hpp>

#include "durable/shard/handlers/admission.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {
namespace {

step noting(verb how, const std::string& to, const std::string& text) {
  return {how, to, 0, {{verb::note, text}}};
}

std::uint64_t control(test_shard& s, actor_action action, const std::string& key,
                      const std::string& timer = {}) {
  const auto replied = s.apply(control_command{action, {"probe", key}, timer});
  REQUIRE(replied.error.empty());
  return decode_reply<control_reply>(replied.data).value().count;
}

std::size_t backlog_rows(const test_shard& s) {
  return s.rows('b') + s.rows('j') + s.rows('k') + s.rows('v') + s.rows('z');
}

bool is_stored(const test_shard& s, const std::string& key) {
  return s.read<inspect_reply>(inspect_query{{"probe", key}}).exists;
}

effect_done_command result_of(const work_item& effect, const std::string& value) {
  return {effect.id, effect.effect_key, {}, value};
}

const std::string encoded_ok = "\xa2ok";

/// Each message sends two more, until the actor has a note.
void start_loop(test_shard& s, const std::string& key) {
  s.call(key, {{verb::unless_noted, "", 0, {{verb::bounce, key}, {verb::bounce, key}}}});
}

constexpr shard_limits small_actors{
    .entry_handlers_max = 4, .message_bytes_soft = 500, .message_bytes_hard = 2000};

}  // namespace

TEST_CASE("messages and responses and due timers wait in order for a paused actor") {
  test_shard s;
  s.call("a", {{verb::set_timer, "t", 5, {{verb::note, "timer"}}}, {verb::effect}});
  control(s, actor_action::pause, "a");
  CHECK(s.apply(test_shard::call_of("a", {})).code == error_code::overloaded);
  s.call("b", {noting(verb::send, "a", "first")});
  s.tick(5);
  s.apply(result_of(s.effects().at(0), encoded_ok));
  s.call("b", {noting(verb::send, "a", "last"), noting(verb::send, "c", "other")});
  CHECK(s.drain() == 0);
  CHECK(s.notes("a").empty());
  CHECK(s.notes("c") == "other");
  CHECK(s.read<paused_reply>(paused_query{}).actors.at(0).inbox.count == 4);
  s.restart(probe_app());
  control(s, actor_action::resume, "a");
  s.call("b", {noting(verb::send, "a", "later")});
  s.drain();
  CHECK(s.notes("a") == "first timer 2=ok last later");
  CHECK(backlog_rows(s) == 0);
}

TEST_CASE("a pause and the limit of one actor are not mistaken for limits that callers share") {
  test_shard s({.effect_bytes_soft = 1});
  s.call("full", {{verb::effect}});
  control(s, actor_action::pause, "paused");
  for (const auto* const key : {"full", "paused"}) {
    const auto replied = s.apply(test_shard::call_of(key, {{verb::effect}}));
    CHECK(replied.reason == error_reason::app_busy);
  }
}

TEST_CASE("a due timer in an inbox can be cancelled by an earlier item or by an operator") {
  test_shard s;
  s.call("a", {noting(verb::set_timer, "1", "no"), noting(verb::set_timer, "2", "no")});
  control(s, actor_action::pause, "a");
  s.call("b", {{verb::send, "a", 0, {{verb::cancel_timer, "1"}}}});
  s.tick(1);
  control(s, actor_action::cancel_timer, "a", "2");
  control(s, actor_action::resume, "a");
  s.drain();
  CHECK(s.notes("a").empty());
  CHECK(s.status().timers + s.status().messages.count == 0);
  CHECK_FALSE(s.apply(control_command{actor_action::cancel_timer, {"probe", "a"}, "2"}).success);
}

TEST_CASE("a long inbox does not delay the messages of other actors") {
  test_shard s({.entry_handlers_max = 4, .turn_items_max = 2});
  s.call("a", std::vector<step>(100, noting(verb::send, "busy", "x")));
  s.call("a", {noting(verb::send, "b", "now")});
  CHECK(s.notes("b") == "now");
  s.call("a", std::vector<step>(5, noting(verb::send, "c", "x")));
  s.apply(deliver_command{});
  CHECK(s.notes("c") == "x x x x x");
}

TEST_CASE("an actor with a message loop is paused and reported until a call stops it") {
  test_shard s(small_actors);
  start_loop(s, "a");
  s.drain();
  const auto paused = s.status().backlogs.paused(pause_reason::own_sends);
  CHECK((paused.count == 1 && paused.since_ms == start_ms));
  CHECK(s.summary.paused.at(0).actor.key == "a");
  CHECK(s.status().messages.bytes < 2 * small_actors.message_bytes_hard);
  CHECK(s.apply(test_shard::call_of("a", {{verb::send, "b"}})).code == error_code::overloaded);
  CHECK(s.apply(test_shard::call_of("b", {{verb::send, "a"}})).code == error_code::overloaded);
  s.call("b", {noting(verb::send, "c", "served")});
  CHECK(s.notes("c") == "served");

  s.stamp.time_ms += 10;
  s.call("a", {});
  s.drain();
  CHECK(s.status().backlogs.paused(pause_reason::own_sends).since_ms == start_ms);
  s.call("a", {{verb::note, "stop"}});
  s.drain();
  CHECK(backlog_rows(s) + s.dead_letters().size() == 0);
}

TEST_CASE("an operator ends a message loop by a purge or a deletion") {
  test_shard s(small_actors);
  start_loop(s, "a");
  s.drain();
  const auto queued = s.status().messages.count;
  CHECK(control(s, GENERATE(actor_action::purge, actor_action::erase), "a") == queued);
  s.drain();
  CHECK(backlog_rows(s) + s.status().messages.bytes == 0);
}

TEST_CASE("resuming an actor that waits for its own sends lets it send as much again") {
  test_shard s(small_actors);
  start_loop(s, "a");
  s.drain();
  const auto before = s.status().messages.bytes;
  control(s, actor_action::resume, "a");
  s.drain();
  CHECK(s.status().messages.bytes > before + small_actors.message_bytes_hard / 2);
  CHECK(s.status().backlogs.paused(pause_reason::own_sends).count == 1);
}

TEST_CASE("resuming or deleting an actor clears only the counts that reject its calls") {
  test_shard s({.message_bytes_soft = 500, .effect_bytes_soft = 500});
  const auto is_overloaded = [&s](const step& next) {
    return s.apply(test_shard::call_of("a", {next})).code == error_code::overloaded;
  };
  const bool is_effect_large = GENERATE(false, true);
  const step effect{verb::notify, std::string(is_effect_large ? 600 : 300, 'x')};
  const auto message = noting(verb::send, "b", std::string(is_effect_large ? 300 : 600, 'x'));
  const auto large = is_effect_large ? effect : noting(verb::send, "c", "");
  control(s, actor_action::pause, "b");
  s.call("a", {message, effect});
  REQUIRE(is_overloaded(large));
  control(s, GENERATE(actor_action::resume, actor_action::erase), "a");
  CHECK_FALSE(is_overloaded(large));
  // The other count was below its limit, so it still includes the first call.
  const auto small = is_effect_large ? noting(verb::send, "d", std::string(200, 'x')) : effect;
  control(s, actor_action::pause, "d");
  CHECK_FALSE(is_overloaded(small));
  CHECK(is_overloaded(small));
}

TEST_CASE("large responses in an inbox do not pause the actor that must handle them") {
  // The responder's turn comes first, so the responses are stored behind the actor's own message.
  test_shard s({.entry_handlers_max = 1, .turn_items_max = 1, .message_bytes_hard = 900});
  std::vector<step> steps(3, {verb::request, "b", 0, {{verb::respond, "", 1000}}});
  steps.push_back({verb::send, "a", 0, {noting(verb::send, "c", "next page")}});
  s.call("a", steps);
  s.drain();
  CHECK(s.notes("c") == "next page");
  CHECK(backlog_rows(s) == 0);
}

TEST_CASE("an actor with too many pending effects waits until one ends") {
  test_shard s({.effect_bytes_soft = 0, .effect_bytes_hard = 150});
  const step indirect{verb::send, "a", 0, {{verb::notify}}};
  s.call("a", {{verb::notify}});
  CHECK(s.apply(test_shard::call_of("a", {{verb::notify}})).code == error_code::overloaded);
  s.call("b", {indirect, indirect, {verb::notify}});
  s.drain();
  CHECK(s.effects().size() == 3);
  s.apply(result_of(s.effects().at(0), {}));
  s.drain();
  CHECK(s.effects().size() == 3);
  CHECK(s.status().messages.count + s.dead_letters().size() == 0);
}

TEST_CASE("in a full shard only handlers that add no work run until there is space") {
  test_shard s({.work_bytes_soft = 10'000, .work_bytes_hard = 1000});
  s.call("a", {{verb::set_timer, "t", 1, {{verb::note, "timer"}, {verb::send, "c"}}}});
  s.call("b", {{verb::notify, std::string(2000, 'x')}, noting(verb::send, "c", "served")});
  s.tick(1);
  s.drain();
  CHECK(s.notes("c") == "served");
  CHECK(s.notes("a").empty());
  CHECK(s.status().backlogs.paused(pause_reason::shard_full).count == 1);
  CHECK(s.apply(control_command{actor_action::resume}).success);
  CHECK(s.drain() > 0);
  CHECK(s.notes("a").empty());
  s.apply(result_of(s.effects().at(0), {}));
  s.drain();
  CHECK(s.notes("a") == "timer");
  CHECK(backlog_rows(s) + s.status().timers == 0);
}

TEST_CASE("a requester gets one error for a request or response that an operator removes") {
  test_shard s;
  control(s, actor_action::pause, "b");
  s.call("a", {noting(verb::request, "b", "no")});
  SECTION("the request") {
    control(s, GENERATE(actor_action::purge, actor_action::erase), "b");
    control(s, actor_action::purge, "b");
    s.call("c", {noting(verb::send, "b", "kept")});
    control(s, actor_action::resume, "b");
    s.drain();
    CHECK_THAT(s.notes("a"), Catch::Matches("1!an operator [a-z ]+"));
    CHECK(s.notes("b") == "kept");
  }
  SECTION("the response") {
    control(s, actor_action::pause, "a");
    control(s, actor_action::resume, "b");
    s.drain();
    CHECK(control(s, actor_action::purge, "a") == 1);
    control(s, actor_action::resume, "a");
    s.drain();
    CHECK(s.notes("a") == "1!an operator purged the response");
  }
  CHECK(backlog_rows(s) == 0);
}

TEST_CASE("messages that were queued at level 2 keep their order at level 3") {
  shard_at_level_2 s({.entry_handlers_max = 2, .tick_rows_max = 1});
  s.call("a", {noting(verb::send, "b", "1"), noting(verb::send, "b", "2"),
               noting(verb::send, "b", "3"), noting(verb::send, "b", "4")});
  const control_command pause{actor_action::pause, {"probe", "b"}};
  CHECK(s.apply(pause).code == error_code::no_leader);
  s.level = codec::group_level::level_3;
  s.apply(deliver_command{});
  s.call("a", {noting(verb::send, "b", "5")});
  s.drain();
  CHECK(s.notes("b") == "1 2 3 4 5");
  CHECK(backlog_rows(s) + s.rows('o') == 0);
}

TEST_CASE("a cancelled effect gets one error and is no dead letter") {
  test_shard s;
  s.call("a", {{verb::effect}});
  const auto effect = s.effects().at(0);
  const step cancel{verb::cancel_effect, "", static_cast<std::int64_t>(effect.id)};
  s.call("b", {cancel});
  REQUIRE(s.effects().size() == 1);
  if (GENERATE(true, false)) {
    s.call("a", {cancel, cancel});
  } else {
    CHECK(s.apply(cancel_effect_command{effect.id}).success);
  }
  s.apply(result_of(effect, encoded_ok));
  s.drain();
  CHECK(s.notes("a") == "1!the effect was cancelled, and may or may not have run");
  CHECK(s.effects().size() + s.dead_letters().size() + backlog_rows(s) == 0);
  CHECK(s.apply(cancel_effect_command{effect.id}).code == error_code::invalid_argument);
}

TEST_CASE("an effect's rejection is a dead letter only if its actor does not handle it") {
  test_shard s;
  s.call("a", {{verb::effect}, {verb::notify}});
  for (const auto& effect : s.effects()) {
    s.apply(effect_done_command{
        effect.id, effect.effect_key, {error_code::refused, "no", {}}, {}, true});
  }
  CHECK(s.notes("a") == "1!no");
  REQUIRE(s.dead_letters().size() == 1);
  CHECK(s.dead_letters()[0].name == "notice");
}

TEST_CASE("a result does not recreate a destroyed actor but creates one with default fields") {
  test_shard s;
  s.call("default", {{verb::effect}});
  s.call("destroyed", {{verb::note, "x"}, {verb::effect}});
  if (GENERATE(true, false)) {
    s.call("destroyed", {{verb::destroy}});
  } else {
    control(s, actor_action::erase, "destroyed");
  }
  for (const auto& effect : s.effects()) s.apply(result_of(effect, encoded_ok));
  CHECK(s.summary.handlers.at(0).actor.key == "destroyed");
  CHECK(s.notes("default") == "1=ok");
  CHECK_FALSE(is_stored(s, "destroyed"));
  s.call("last", {{verb::request, "b"}, {verb::destroy}});
  CHECK_FALSE(is_stored(s, "last"));
  CHECK(backlog_rows(s) == 0);
}

TEST_CASE("an effect's result waits while the stored schema is older and lacks its handler") {
  auto older = std::make_shared<app_definition>(*probe_app());
  older->schema.actors.at("probe").handlers.erase("response_of<string>");
  REQUIRE(older->schema.actors.at("probe").handlers.size() == 2);
  auto newer = std::make_shared<app_definition>(*probe_app());
  newer->version = newer->schema.version = 2;
  test_shard s({}, older);
  s.restart(newer);
  s.version = 2;
  s.call("a", {{verb::effect}});
  s.apply(result_of(s.effects().at(0), encoded_ok));
  CHECK(s.drain() == 0);
  CHECK(s.status().backlogs.undeclared_results == 1);
  REQUIRE(s.apply(declare_command{encode_schema(newer->schema)}).success);
  s.drain();
  CHECK(s.notes("a") == "1=ok");
  CHECK(backlog_rows(s) + s.status().messages.bytes == 0);
}

TEST_CASE("dead letters are retried or dropped in pages by a filter and each only once") {
  test_shard s({.tick_rows_max = 2});
  for (const auto* why : {"disk", "disk", "other", "disk"}) {
    s.call("a", {{verb::send, "b", 0, {{verb::reject, why}}}});
  }
  s.call("a", {{verb::request, "b", 0, {{verb::fail, "disk"}}}});
  const auto resolve_all = [&](resolve_all_command next) {
    control_reply total{.has_more = true};
    for (int page = 0; page < 10 && total.has_more; ++page) {
      const auto done = decode_reply<control_reply>(s.apply(next).data).value();
      total = {total.count + done.count, total.skipped + done.skipped, 0, 0, done.has_more};
      next.from = done.next;
      next.until = done.until;
      s.drain();
    }
    return std::pair(total.count, total.skipped);
  };
  using counts = std::pair<std::uint64_t, std::uint64_t>;
  CHECK(resolve_all({true, {.reason = "disk"}}) == counts{3, 1});
  CHECK(resolve_all({false, {.actor = {"probe", "c"}}}) == counts{0, 0});
  CHECK(resolve_all({false, {.name = "script", .reason = "disk"}}) == counts{4, 0});
  CHECK(s.dead_letters().at(0).reason.message.ends_with("other"));
}

}  // namespace troupe::durable::shard_test
