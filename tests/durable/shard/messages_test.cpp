// Messages between actors, timers and dead letters.
#include <catch2/catch.hpp>

#include "tests/durable/shard/ticket_app.hpp"

namespace troupe::durable::shard_test {
namespace {

step send_note(const std::string& to, const std::string& text) {
  return {verb::send, to, 0, {{verb::note, text}}};
}

step timer_note(const std::string& name, std::int64_t delay_ms, const std::string& text) {
  return {verb::set_timer, name, delay_ms, {{verb::note, text}}};
}

}  // namespace

TEST_CASE("messages that the same entry delivers are never written") {
  test_shard s;
  s.call("a", {{verb::send, "b", 0, {send_note("c", "1")}}});
  CHECK(s.writes == 2);  // the shard and the last actor
  CHECK(s.notes("c") == "1");
}

TEST_CASE("messages are handled once and in order across entries and duplicate delivers") {
  test_shard s({.entry_handlers_max = 2});
  s.call("a", {send_note("b", "1"), send_note("b", "2"), send_note("b", "3"), send_note("b", "4")});
  s.stamp.time_ms += 5;
  s.call("a", {send_note("b", "5")});
  CHECK(s.notes("b") == "1");
  CHECK(s.status().oldest_message_ms == start_ms);
  s.apply(deliver_command{});
  CHECK(s.summary.handlers.at(0).delay_ms == 5);
  s.restart(probe_app());
  for (int i = 0; i < 3; ++i) s.apply(deliver_command{});
  CHECK(s.notes("b") == "1 2 3 4 5");
  CHECK(s.rows('b') + s.rows('j') + s.rows('k') == 0);
  CHECK(s.status().messages.bytes == 0);
  CHECK(s.status().oldest_message_ms == 0);
}

TEST_CASE("an entry stops delivering at its byte budgets") {
  test_shard s(GENERATE(shard_limits{.entry_message_bytes_max = 500},
                        shard_limits{.entry_written_bytes_max = 500}));
  const auto large = send_note("b", std::string(600, 'x'));
  s.call("a", {large, large, large});
  CHECK(s.drain() >= 2);
}

TEST_CASE("a request gets exactly one response with its value or rejection or exception") {
  test_shard s;
  CHECK(s.response("a", {{verb::request, "b", 0, {{verb::respond, "", 2}}},
                         {verb::request, "b", 0, {{verb::reject, "no"}}},
                         {verb::request, "b", 0, {{verb::fail, "bug"}}}}) == "1 2 3");
  CHECK(s.notes("a") == "1=xx 2!no 3!the handler threw: bug");
  const auto letters = s.dead_letters();
  REQUIRE(letters.size() == 1);
  CHECK(letters[0].id == 3);
  const auto id = letters[0].dead_letter_id;
  CHECK(s.apply(resolve_command{id, true}).code == error_code::invalid_argument);
  CHECK(s.apply(resolve_command{id, false}).success);
  CHECK(s.status().dead_letters.bytes == 0);
}

TEST_CASE("a rejected message or timer blocks nothing and can be retried once") {
  test_shard s;
  const std::vector<step> later{{verb::reject_before, "", start_ms + 1}, {verb::note, "1"}};
  s.call("a", {{GENERATE(verb::send, verb::set_timer), "a", 0, later}, send_note("a", "2")});
  s.drain();
  const auto letters = s.dead_letters();
  REQUIRE(letters.size() == 1);
  CHECK(letters[0].reason.message.ends_with("too early"));
  s.stamp.time_ms += 1;
  CHECK(s.apply(resolve_command{letters[0].dead_letter_id, true}).success);
  CHECK_FALSE(s.apply(resolve_command{letters[0].dead_letter_id, true}).success);
  s.drain();
  CHECK(s.notes("a") == "2 1");
  CHECK(s.dead_letters().empty());
}

TEST_CASE("above the limit of dead letters, calls that add work are rejected and none is dropped") {
  test_shard s({.dead_letter_bytes_max = 250});
  const auto sending =
      test_shard::call_of("a", {{verb::send, "b", 0, {{verb::reject_before, "", start_ms + 1}}}});
  std::size_t accepted = 0;
  while (accepted < 10 && s.apply(sending).success) ++accepted;
  CHECK(s.apply(sending).code == error_code::overloaded);
  CHECK(s.dead_letters().size() == accepted);
  CHECK(s.status().dead_letters_dropped == 0);
  CHECK(s.apply(test_shard::call_of("a", {{verb::note, "adds no work"}})).success);
  CHECK(s.apply(test_shard::call_of("b", {{verb::send, "c"}})).success);  // it may be the repair

  s.stamp.time_ms += 1;
  REQUIRE(s.apply(resolve_all_command{.retry = true}).success);
  s.drain();
  CHECK(s.rows('l') + s.rows('N') == 0);
  CHECK(s.apply(sending).success);
}

TEST_CASE("calls that send to one actor cannot use up the shard's space for dead letters") {
  test_shard s({.dead_letter_bytes_max = 1000, .actor_dead_letter_bytes_max = 250});
  const auto sending = test_shard::call_of(GENERATE(as<std::string>{}, "a", "b"),
                                           {{verb::send, "b", 0, {{verb::reject, "no"}}}});
  for (int i = 0; i < 50; ++i) s.apply(sending);
  CHECK(s.apply(sending).code == error_code::overloaded);
  CHECK(s.status().dead_letters.bytes < 500);
  CHECK(s.apply(test_shard::call_of("c", {send_note("d", "1")})).success);
  CHECK(s.apply(test_shard::call_of("b", {{verb::note, "a repair"}})).success);
}

TEST_CASE("the calls of an actor with dead letters cannot add them without end") {
  test_shard s({.dead_letter_bytes_max = 250});
  for (int i = 0; i < 50; ++i) {
    const auto receiver = i == 0 ? "a" : std::to_string(i);
    s.apply(test_shard::call_of("a", {{verb::send, receiver, 0, {{verb::reject, "no"}}}}));
  }
  CHECK(s.status().dead_letters.bytes > 1000);
  CHECK(s.status().dead_letters.bytes < 1250);
  CHECK(s.apply(test_shard::call_of("a", {{verb::note, "a repair"}})).success);
}

TEST_CASE("dead letters can be retried although the work that they have paused fills the shard") {
  test_shard s({.work_bytes_soft = 1, .dead_letter_bytes_max = 250});
  const std::string large(1000, 'x');
  const std::vector<step> early{{verb::reject_before, large, start_ms + 1}, {verb::note, "1"}};
  s.call("a", {{verb::send, "b", 0, early}, {verb::set_timer, "t", 1, {send_note("c", "2")}}});
  s.tick(1);
  s.drain();
  REQUIRE(s.status().backlogs.paused(pause_reason::shard_full).count == 1);
  REQUIRE(s.apply(resolve_all_command{.retry = true}).success);
  s.drain();
  CHECK(s.notes("b") + s.notes("c") == "12");
}

TEST_CASE("a repeating timer pauses its actor before its dead letters fill the disk") {
  ticket_shard s({}, {.dead_letter_bytes_max = 250});
  const auto sends = GENERATE(true, false);
  const auto failing = doing(
      [](context& c, ticket&) { c.set_repeating_timer("t", std::chrono::seconds{0}, perform{}); });
  const auto sending = doing([=](context& c, ticket&) { c.send<ticket>("b", failing); });
  s.run("a", [&](context& c, ticket&) {
    c.set_repeating_timer("t", std::chrono::seconds{1}, sends ? sending : failing);
  });
  for (int i = 0; i < 50; ++i) s.pass(1000);
  CHECK(s.status().dead_letters.bytes < 1500);
  CHECK(s.inspect("a").backlog.value().pause == pause_reason::shard_full);
  REQUIRE(s.apply(resolve_all_command{}).success);
  s.drain();
  CHECK(s.status().dead_letters.count == 1);
  CHECK_FALSE(s.inspect("a").backlog);
}

TEST_CASE("below level 8 the oldest dead letters are dropped and counted above their limit") {
  test_shard s({.dead_letter_bytes_max = 250}, probe_app(), true, 0, codec::group_level::level_7);
  for (const auto* why : {"1", "2", "3", "4"}) {
    s.call("a", {{verb::send, "b", 0, {{verb::reject, why}}}});
  }
  CHECK(s.summary.dead_letters_dropped == 1);
  CHECK(s.status().dead_letters_dropped == 2);
  const auto first = s.read<work_reply>(dead_letters_query{0, 1});
  CHECK(first.items.at(0).reason.message == "3");
  CHECK(first.has_more);
  const auto second = s.read<work_reply>(dead_letters_query{first.next, 1});
  CHECK(second.items.at(0).reason.message == "4");
  CHECK_FALSE(second.has_more);
}

TEST_CASE("at level 2 actors that multiply messages stay within the limits and block no call") {
  shard_at_level_2 s({.entry_handlers_max = 8,
                      .message_bytes_soft = 1000,
                      .message_bytes_hard = 4000,
                      .dead_letter_bytes_max = 2000});
  s.call("a", {{verb::bounce, "a"}, {verb::bounce, "b"}});
  for (int i = 0; i < 20; ++i) s.apply(deliver_command{});
  CHECK(s.summary.handlers.size() == 8);
  CHECK(s.status().messages.bytes > 3000);
  CHECK(s.status().messages.bytes < 4500);
  CHECK(s.status().dead_letters_dropped > 0);
  CHECK(s.apply(test_shard::call_of("c", {{verb::send, "d"}})).code == error_code::overloaded);
  s.call("c", {{verb::note, "served"}});
  CHECK(s.notes("c") == "served");
}

TEST_CASE("at level 2 a large response above the hard limit fails and a small one is delivered") {
  shard_at_level_2 s({.message_bytes_hard = 1000});
  const step large{verb::request, "b", 0, {{verb::respond, "", 2000}}};
  s.call("a", {large, large, {verb::request, "b", 0, {{verb::respond, "", 1}}}});
  CHECK_THAT(s.notes("a"), Catch::StartsWith("1=xx") && Catch::Contains(" 2!the app has more") &&
                               Catch::EndsWith(" 3=x"));
}

TEST_CASE("timers fire once and not early and in the order of their times") {
  test_shard s;
  s.call("a", {timer_note("x", 20, "3"), timer_note("z", 10, "1")});
  s.call("a", {timer_note("y", 10, "2")});
  CHECK(s.status().next_tick_ms == start_ms + 10);
  s.tick(9);
  CHECK(s.notes("a").empty());
  s.tick(1);
  s.tick(0);
  CHECK(s.notes("a") == "1 2");
  CHECK(s.status().next_tick_ms == start_ms + 20);
  s.tick(86'400'000);
  CHECK(s.notes("a") == "1 2 3");
  CHECK(s.status().next_tick_ms == never_ms);
  CHECK(s.rows('w') + s.rows('d') == 0);
}

TEST_CASE("a timer that is cancelled or replaced does not fire even within the same tick") {
  test_shard s;
  s.call("a", {timer_note("cancelled", 1, "no"),
               {verb::set_timer,
                "first",
                2,
                {{verb::cancel_timer, "second"}, timer_note("third", 9, "new")}},
               timer_note("second", 3, "no"),
               timer_note("third", 4, "no")});
  s.call("a", {{verb::cancel_timer, "cancelled"}});
  s.tick(5);
  CHECK(s.notes("a").empty());
  s.tick(9);
  CHECK(s.notes("a") == "new");
  CHECK(s.status().timers == 0);
}

TEST_CASE("a tick leaves the timers beyond its budget for the next") {
  test_shard s({.entry_handlers_max = 2});
  for (const auto* name : {"1", "2", "3", "4", "5"}) s.call("a", {timer_note(name, -7, name)});
  CHECK(s.drain() == 3);
  CHECK(s.notes("a") == "1 2 3 4 5");
}

TEST_CASE("an actor cannot exceed its limit of timers") {
  test_shard s({.actor_timers_max = 2});
  s.call("a", {{verb::set_timer, "1", 1, {{verb::reject, "no"}}}, {verb::set_timer, "2", 9}});
  const auto code = [&](std::vector<step> steps) {
    return s.call("a", std::move(steps)).failure.code;
  };
  CHECK(code({{verb::set_timer, "3", 9}}) == error_code::too_large);
  CHECK(code({{verb::set_timer, "2", 8}}) == error_code::ok);
  CHECK(code({{verb::cancel_timer, "2"}, {verb::set_timer, "3", 9}}) == error_code::ok);
  s.tick(1);
  CHECK(code({{verb::set_timer, "4", 9}}) == error_code::ok);
}

TEST_CASE("a shard's time goes back only when an operator resets it") {
  test_shard s;
  s.stamp.time_ms = 9'000'000;
  s.call("a", {{verb::note_time}});
  s.stamp.time_ms = 2'000'000;
  s.call("a", {{verb::note_time}});
  s.apply(reset_time_command{});
  s.call("a", {{verb::note_time}});
  CHECK(s.notes("a") == "9000000 9000000 2000000");
}

}  // namespace troupe::durable::shard_test
