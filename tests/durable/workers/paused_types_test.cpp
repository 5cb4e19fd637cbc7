// What the shard of a worker app does while an operator has paused the app or a type.
#include <array>
#include <catch2/catch.hpp>
#include <set>

#include "durable/reshard/reshard.hpp"
#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

bool pause_type(live_shard& s, const std::string& type) {
  return s.apply(control_command{actor_action::pause_type, {type}}).success;
}

/// Returns the keys of the actors and runs of which the dispatcher learns.
std::set<std::string> resume_type(live_shard& s, const std::string& type) {
  REQUIRE(s.apply(control_command{actor_action::resume_type, {type}}).success);
  std::set<std::string> keys;
  for (int entries = 0; entries < 100 && s.status().has_deliveries(); ++entries) {
    s.apply(deliver_command{});
    for (const auto& actor : s.summary.turns.woken) keys.insert(actor.key);
    for (const auto& change : s.summary.turns.runs) {
      if (change.queue != no_queue) keys.insert(change.run.key);
    }
  }
  return keys;
}

}  // namespace

TEST_CASE("a paused app accepts work, and hands all of it out once it is resumed") {
  live_shard s(registered(live_app()), 0, {.entry_handlers_max = 2});
  for (const auto* const key : {"a", "b", "c"}) s.send(key, "start");
  s.call(s.call_of("x", "before"));
  REQUIRE(pause_type(s, ""));
  s.send("d", "start");
  s.call(s.call_of("y", "during"));
  if (GENERATE(false, true)) s.advance(0);  // otherwise the resume overtakes the review
  s.restart();
  for (const auto* const key : {"a", "d"}) CHECK(s.turn(key).is_null());
  for (const auto* const key : {"x", "y"}) CHECK(s.turn_of(key).is_null());
  CHECK(s.status_of("d")["phase"] == "running");
  CHECK(resume_type(s, "") == std::set<std::string>{"a", "b", "c", "d", "x", "y"});
  CHECK(s.news("d") == "start");
  CHECK_FALSE(s.turn_of("y").is_null());
  CHECK(count_rows(s, row_kind::paused_run) == 0);
}

TEST_CASE("the pauses of an app, a type and an actor end separately") {
  live_shard s;
  for (const auto* const key : {"a", "b"}) s.send(key, "start");
  s.call(s.call_of("x", "line"));
  REQUIRE(s.apply(control_command{actor_action::pause, {"Flow", "b"}}).success);
  for (const auto* const type : {"", "Flow"}) REQUIRE(pause_type(s, type));
  s.advance(0);
  CHECK(resume_type(s, "") == std::set<std::string>{"x"});
  CHECK(resume_type(s, "Flow") == std::set<std::string>{"a"});
  CHECK(s.turn("b").is_null());
}

TEST_CASE("resuming an app reports whether it was paused") {
  live_shard s;
  for (const auto* const type : {"", "Flow"}) REQUIRE(pause_type(s, type));
  for (const auto count : {1U, 0U}) {
    const auto replied = s.apply(control_command{actor_action::resume});
    CHECK(decode_reply<control_reply>(replied.data).value().count == count);
  }
}

TEST_CASE("only a type of the app can be paused, and only from level 5") {
  live_shard s(codec::group_level::level_4);
  CHECK_FALSE(pause_type(s, "Flow"));
  s.level = codec::group_level::level_5;
  for (const auto* const type : {"flow", "troupe_limit"}) CHECK_FALSE(pause_type(s, type));
}

TEST_CASE("the runs of a paused type report their attempts, and hold no other permit") {
  live_shard s;
  for (const auto* const key : {"a", "b", "c"}) {
    s.start(key, step_record(1, "effect", R"(,"limit":{"name":"db","max":2})"));
  }
  s.append("a", attempt_record(1));
  REQUIRE(pause_type(s, "Flow"));
  s.advance(0);
  CHECK(s.news("a") == "resume");
  s.append("a", result_record(1));
  s.advance(0);
  CHECK_FALSE(s.read<inspect_reply>(inspect_query{{"troupe_limit", "db"}}).exists);
  resume_type(s, "Flow");
  for (const auto* const key : {"b", "c"}) CHECK(s.news(key).ends_with("ready"));
}

TEST_CASE("a type's pause also reaches the owner of a run that is paused by itself") {
  live_shard s;
  s.start("a", step_record(1, "effect"));
  s.append("a", attempt_record(1));
  REQUIRE(s.apply(control_command{actor_action::pause, {"Flow", "a"}}).success);
  REQUIRE(pause_type(s, "Flow"));
  s.advance(0);
  REQUIRE(s.apply(control_command{actor_action::resume, {"Flow", "a"}}).success);
  CHECK(s.news("a") == "resume");
}

TEST_CASE("a pause and the waits for permits survive another shard count") {
  live_shard old;
  for (const auto* const key : {"a", "b"}) {
    old.start(key, step_record(1, "effect", R"(,"limit":{"name":"db","max":1})"));
  }
  REQUIRE(pause_type(old, "Flow"));
  old.send("c", "start");
  const auto view = old.state.view();
  std::array<persistence::memory_space, 2> moved;
  persistence::memory_batch first(moved[0]);
  persistence::memory_batch second(moved[1]);
  REQUIRE(reshard(std::array<const state_view*, 1>{view.get()},
                  std::array<state_batch*, 2>{&first, &second}, true, 1)
              .message.empty());
  std::uint64_t waits = 0;
  for (const auto* const rows : {&first, &second}) {
    const auto status = load_shard(*rows).status;
    CHECK(status.type_pauses.at(0).is_active());
    waits += status.permit_waits.count;
  }
  CHECK(waits == 1);
  const auto& home = shard_of("Flow", "c", 2) == 0 ? first : second;
  CHECK(home.get(row_key(row_kind::paused_run, actor_address{"Flow", "c"})).has_value());
}

}  // namespace troupe::durable::worker_test
