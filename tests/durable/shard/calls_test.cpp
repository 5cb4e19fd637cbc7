// Calls and queries: state, tables, bad input and limits.
#include <catch2/catch.hpp>

#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {

TEST_CASE("a shard keeps the state of each actor apart") {
  test_shard s;
  s.call("a", {{verb::note, "1"}});
  s.call("b", {{verb::note, "2"}});
  s.call("a", {{verb::note, "3"}});
  s.restart(probe_app());
  CHECK(s.notes("a") == "1 3");
  CHECK(s.notes("b") == "2");
  CHECK(s.notes("c").empty());
  CHECK(s.status().actors == 2);
}

TEST_CASE("a call that leaves the defaults stores no actor") {
  test_shard s;
  CHECK(s.call("a", {{verb::cancel_timer, "t"}, {verb::erase, "r"}}).revision == 0);
  CHECK(s.rows('a') == 0);
}

TEST_CASE("a rejection or an exception discards everything that the handler did") {
  test_shard s;
  const auto last = GENERATE(verb::reject, verb::fail);
  const auto result = s.call("a", {{verb::note, "1"},
                                   {verb::send, "b", 0, {{verb::note, "2"}}},
                                   {verb::set_timer, "t", 5},
                                   {verb::effect, "e"},
                                   {verb::publish, "p"},
                                   {verb::put, "r", 1},
                                   {last, "no"}});
  CHECK(result.failure.code == error_code::refused);
  CHECK(result.failure.message.ends_with("no"));
  CHECK(s.state.keys().size() == 3);  // the shard, its schema and its first epoch
  REQUIRE(s.summary.handlers.size() == 1);
  CHECK(s.summary.handlers[0].exception.empty() == (last == verb::reject));
}

TEST_CASE("running out of memory in a handler is not a rejection") {
  test_shard s;
  CHECK_THROWS_AS(s.call("a", {{verb::run_out}}), std::bad_alloc);
  CHECK_THROWS_AS(s.call("a", {{verb::send, "b", 0, {{verb::run_out}}}}), std::bad_alloc);
}

TEST_CASE("a long rejection is shortened at a character boundary") {
  test_shard s;
  const auto text = std::string(4095, 'x');
  CHECK(s.call("a", {{verb::reject, text + "éé"}}).failure.message == text);
}

TEST_CASE("a bad call gets an error that names the problem and changes nothing") {
  test_shard s;
  const auto before = s.state.keys();
  const auto check = [&](const call_command& call, const std::string& named) {
    const auto result = s.apply(call);
    CHECK(result.code == error_code::invalid_argument);
    CHECK_THAT(result.error, Catch::Contains(named));
  };
  const std::string empty(encoded_defaults);
  check({{"nobody", "a"}, "script", empty}, "nobody");
  check({{"probe", ""}, "script", empty}, "actor key");
  check({{"probe", std::string(257, 'k')}, "script", empty}, "actor key");
  check({{"probe", "a"}, "dance", empty}, "dance");
  check({{"probe", "a"}, "response_of<string>", empty}, "response_of<string>");
  check({{"probe", "a"}, "read_notes", empty}, "is a query");
  check({{"probe", "a"}, "script", encode_value(notice{"x"})}, "text");
  check({{"probe", "a"}, "script", empty, "", std::string(257, 'k')}, "idempotency key");
  check({{"probe", "a"}, "script", empty, "", "", {"short", 1, 1}}, "lane");
  CHECK(s.apply_bytes("nonsense").code == error_code::invalid_argument);
  CHECK(s.query(actor_query{{"probe", "a"}, "script", empty}).code == error_code::invalid_argument);
  CHECK(s.state.keys() == before);
}

TEST_CASE("a call is retriable until the shard has a schema and the leader a time") {
  test_shard undeclared({}, probe_app(), false);
  CHECK(undeclared.apply(test_shard::call_of("a", {})).code == error_code::no_leader);
  test_shard unstamped;
  unstamped.stamp.time_ms = 0;
  CHECK(unstamped.apply(test_shard::call_of("a", {})).code == error_code::no_leader);
}

TEST_CASE("the caller is known to the called handler and not to later ones") {
  test_shard s;
  auto call =
      test_shard::call_of("a", {{verb::note_caller}, {verb::send, "a", 0, {{verb::note_caller}}}});
  call.caller = "ann";
  s.call(call);
  CHECK(s.notes("a") == "<ann> <>");
}

TEST_CASE("random numbers are equal on replicas and differ between handlers") {
  test_shard s;
  test_shard replica;
  const step draw{verb::note_random};
  for (auto* each : {&s, &replica}) {
    each->call("a", {draw, {verb::send, "b", 0, {draw}}});
    each->call("c", {draw});
  }
  CHECK(s.state.keys() == replica.state.keys());
  CHECK(s.notes("a") != s.notes("b"));
  CHECK(s.notes("a") != s.notes("c"));
}

TEST_CASE("a table scan merges stored rows with the handler's own writes") {
  test_shard s;
  s.call("a", {{verb::put, "b", 1}, {verb::put, "d", 2}, {verb::put, "f", 3}});
  s.call("other", {{verb::put, "c", 1}});
  CHECK(s.response("a", {{verb::get, "d"}, {verb::get, "c"}}) == "2 none");
  CHECK(s.response("a", {{verb::put, "a"},
                         {verb::put, "d", 5},
                         {verb::put, "e"},
                         {verb::erase, "f"},
                         {verb::put, "g"},
                         {verb::get, "d"},
                         {verb::get, "f"},
                         {verb::scan}}) == "5 none a b d e g");
  CHECK(s.response("a", {{verb::scan, "c"}}) == "d e g");
  CHECK(s.response("a", {{verb::scan, "", 0, {{verb::erase, "b"}, {verb::put, "c"}}}}) ==
        "a c d e g");
  s.call("a", {{verb::put, "z"}});
  CHECK(s.response("a", {{verb::put, "last"}, {verb::put, "m"}, {verb::scan, "g"}}) == "g last");
}

TEST_CASE("a handler that writes above its limit fails with too_large") {
  test_shard s({.handler_bytes_max = 1000});
  const auto result = s.call("a", {{verb::put, "r", 600}, {verb::put, "s", 600}});
  CHECK(result.failure.code == error_code::too_large);
  CHECK(s.rows('t') == 0);
  CHECK(s.response("a", {{verb::put, "r", 600}, {verb::put, "r", 601}, {verb::get, "r"}}) == "601");
}

TEST_CASE("destroying an actor hides its rows at once and deletes them in bounded steps") {
  test_shard s({.tick_rows_max = 4});
  std::vector<step> fill{{verb::note, "1"}, {verb::set_timer, "t", 5, {{verb::note, "late"}}}};
  for (int i = 0; i < 10; ++i) fill.push_back({verb::put, std::to_string(i)});
  s.call("a", fill);
  s.call("b", {{verb::put, "kept"}});
  s.call("a",
         {{verb::set_timer, "u", 5}, {verb::destroy}, {verb::send, "b", 0, {{verb::note, "bye"}}}});
  CHECK(s.notes("a").empty());
  CHECK(s.notes("b") == "bye");
  CHECK(s.status().actors == 1);
  CHECK(s.rows('w') + s.rows('d') == 0);
  CHECK(s.response("a", {{verb::put, "new"}, {verb::scan}}) == "new");
  CHECK(s.drain() == 3);
  CHECK(s.rows('t') == 2);
  CHECK(s.rows('g') == 0);
}

TEST_CASE("actors are listed by key in pages") {
  test_shard s;
  for (const auto* key : {"c", "a", "bb", "b"}) s.call(key, {{verb::note, "1"}});
  const auto first = s.read<actors_reply>(actors_query{"probe", "", 3});
  CHECK(first.keys == std::vector<std::string>{"a", "b", "bb"});
  const auto second = s.read<actors_reply>(actors_query{"probe", first.next, 3});
  CHECK(second.keys == std::vector<std::string>{"c"});
  CHECK(second.next.empty());
}

TEST_CASE("an inspection shows an actor's state and only its own pending work") {
  test_shard s({.entry_handlers_max = 1});
  for (const auto* key : {"a", "ab"}) {
    s.call(key, {{verb::note, key}, {verb::set_timer, "t", 5}, {verb::send, "c"}, {verb::effect}});
  }
  const auto found = s.read<inspect_reply>(inspect_query{{"probe", "a"}});
  CHECK(found.state == encode_value(probe{"a"}));
  REQUIRE(found.pending.size() == 3);
  CHECK(found.pending[0].timer_name == "t");
  CHECK(found.pending[1].actor.key == "c");
  CHECK(found.pending[2].name == "charge");
  CHECK_FALSE(s.read<inspect_reply>(inspect_query{{"probe", "c"}}).exists);
}

TEST_CASE("a restored shard serves queries but applies nothing until it is started") {
  test_shard s;
  s.call("a", {{verb::note, "1"}, {verb::set_timer, "t", 5, {{verb::note, "timer"}}}});
  s.stamp.origin = 8;
  CHECK(s.status().is_stopped(8));
  CHECK(s.apply(test_shard::call_of("a", {{verb::note, "2"}})).code == error_code::refused);
  s.tick(10);
  CHECK(s.notes("a") == "1");
  s.apply(start_command{});
  s.drain();
  CHECK(s.notes("a") == "1 timer");
}

TEST_CASE("a stopped shard does not refuse a call that it has stored") {
  test_shard s;
  auto call = test_shard::call_of("a", {{verb::note, "1"}});
  call.id = {.lane = std::string(16, 'l'), .sequence = 1, .position = s.status().position};
  call.idempotency_key = GENERATE(as<std::string>(), "", "key");
  s.call(call);
  s.stamp.origin = 8;
  CHECK(s.apply(call).code == error_code::outcome_unknown);
  ++call.id.sequence;
  call.actor.key = "b";
  CHECK(s.apply(call).code == error_code::refused);
  CHECK(s.apply(call).reason == error_reason::app_stopped);
}

TEST_CASE("from level 5, the reason of a failed call is stored for its repeats") {
  const bool is_new = GENERATE(false, true);
  test_shard s({}, probe_app(), true, 0,
               is_new ? codec::group_level::level_5 : codec::group_level::level_4);
  const auto last = GENERATE(verb::reject, verb::fail);
  auto call = test_shard::call_of("a", {{last, "no"}});
  call.idempotency_key = "key";
  const auto* const expected = last == verb::reject ? "rejected" : "handler_failed";
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto result = s.call(call);
    CHECK(name_of(result.failure.reason) == (is_new ? expected : ""));
    CHECK(result.value.empty());
  }
}

}  // namespace troupe::durable::shard_test
