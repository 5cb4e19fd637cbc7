// Entries that an operator has skipped, or applied with an actor set aside, because one of their
// handlers crashed the process or hung.
#include <catch2/catch.hpp>

#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {
namespace {

/// A handler with this step would throw through apply(), as no other failure does.
const std::vector<step> crashing{{verb::run_out}};

reply apply_skipped(test_shard& s, const shard_command& command) {
  auto bytes = encode(command);
  set_stamp(bytes, s.stamp);
  return s.apply_bytes(skipped_mark + bytes);
}

reply apply_without(test_shard& s, const std::string& key, const shard_command& command) {
  auto bytes = encode(command);
  set_stamp(bytes, s.stamp);
  const auto type = test_shard::call_of(key, {}).actor.type;
  return s.apply_bytes(std::string(2, skipped_mark) + type + '/' + key + " \n" + bytes);
}

void resume_actor(test_shard& s, const std::string& key) {
  s.apply(control_command{actor_action::resume, test_shard::call_of(key, {}).actor});
  s.drain();
}

}  // namespace

TEST_CASE("a call to an actor that is set aside pauses it, and can be retried after a resume") {
  test_shard s;
  auto call = test_shard::call_of("a", {{verb::note, "once"}});
  call.idempotency_key = "k";
  REQUIRE(apply_without(s, "a", call).success);
  CHECK(s.apply(call).code == error_code::overloaded);
  CHECK(s.notes("a").empty());
  resume_actor(s, "a");
  CHECK(s.call(call).failure.code == error_code::ok);
  CHECK(s.notes("a") == "once");
}

TEST_CASE("the work of an actor that is set aside waits, and the rest of its entry runs") {
  test_shard s;
  const std::vector<step> noting{{verb::note, "x"}};
  std::string expected = "x";
  SECTION("a message") {
    const std::vector<step> sending{{verb::send, "a", 0, noting}, {verb::send, "b", 0, noting}};
    REQUIRE(apply_without(s, "a", test_shard::call_of("c", sending)).success);
    CHECK(s.notes("b") == "x");
  }
  SECTION("a timer") {
    for (const auto* key : {"a", "b"}) s.call(key, {{verb::set_timer, "t", 5, noting}});
    s.stamp.time_ms += 5;
    REQUIRE(apply_without(s, "a", tick_command{}).success);
    CHECK(s.notes("b") == "x");
  }
  SECTION("an effect's result") {
    s.call("a", {{verb::effect, "x"}});
    const auto effect = s.effects().at(0);
    const effect_done_command done{effect.id, effect.effect_key, {}, encode_value(expected)};
    REQUIRE(apply_without(s, "a", done).success);
    expected = "1=x";
  }
  s.drain();
  CHECK(s.notes("a").empty());
  CHECK(s.dead_letters().empty());
  resume_actor(s, "a");
  CHECK(s.notes("a") == expected);
}

TEST_CASE("a skipped call fails, and so do its retries") {
  test_shard s;
  auto call = test_shard::call_of("a", crashing);
  if (GENERATE(true, false)) {
    call.idempotency_key = "k";
  } else {
    call.id = {"0123456789abcdef", 1, s.status().position};
  }
  const auto first = decode_reply<call_reply>(apply_skipped(s, call).data).value();
  CHECK(first.failure.code == error_code::refused);
  CHECK_THAT(first.failure.message, Catch::Contains("skipped entry 2"));
  CHECK(s.call(call).failure.message == first.failure.message);
  CHECK(s.status().actors == 0);
}

TEST_CASE("the messages of a skipped deliver become dead letters, and requests get the error") {
  test_shard s({.entry_handlers_max = 3});
  s.call("a", {{verb::send, "x"},
               {verb::send, "x"},
               {verb::request, "b", 0, crashing},
               {verb::send, "c", 0, {{verb::note, "innocent"}}}});
  REQUIRE(apply_skipped(s, deliver_command{}).success);
  s.drain();
  CHECK_THAT(s.notes("a"), Catch::StartsWith("1!an operator skipped entry 3"));
  const auto letters = s.dead_letters();
  REQUIRE(letters.size() == 2);
  CHECK_FALSE(letters[0].can_retry);
  CHECK(s.notes("c").empty());
  s.apply(resolve_command{letters[1].dead_letter_id, true});
  s.drain();
  CHECK(s.notes("c") == "innocent");
}

TEST_CASE("a skipped tick makes dead letters of the due timers and leaves later ones") {
  test_shard s;
  s.call("a", {{verb::set_timer, "bad", 5, crashing},
               {verb::set_timer, "later", 6, {{verb::note, "fired"}}}});
  s.stamp.time_ms += 5;
  REQUIRE(apply_skipped(s, tick_command{}).success);
  s.tick(1);
  CHECK(s.notes("a") == "fired");
  REQUIRE(s.dead_letters().size() == 1);
  CHECK(s.dead_letters()[0].timer_name == "bad");
  CHECK(s.status().timers == 0);
}

TEST_CASE("a skipped effect result ends the effect and keeps the result as a dead letter") {
  test_shard s;
  s.call("a", {{verb::effect, "x"}});
  const auto effect = s.effects().at(0);
  const effect_done_command done{effect.id, effect.effect_key, {}, encode_value(std::string("v"))};
  REQUIRE(apply_skipped(s, done).success);
  CHECK(s.effects().empty());
  CHECK(s.notes("a").empty());
  s.apply(resolve_command{s.dead_letters().at(0).dead_letter_id, true});
  s.drain();
  CHECK(s.notes("a") == "1=v");
}

TEST_CASE("a skipped command without handlers changes nothing, and clients cannot send the mark") {
  test_shard s;
  CHECK(skipped_mark == '\xff');
  CHECK(marked_as_skipped("x", {}) == "\xff" + std::string("x"));
  CHECK(marked_as_skipped("x", {"t/a", "t/b"}) == "\xff\xff" + std::string("t/a t/b \nx"));
  CHECK_FALSE(apply_skipped(s, reset_time_command{}).success);
  CHECK(s.writes == 0);
  CHECK_FALSE(decode_command(skipped_mark + encode(test_shard::call_of("a", {}))));
}

}  // namespace troupe::durable::shard_test
