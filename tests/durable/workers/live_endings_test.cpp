// What the engine itself does for the end of a worker's run from level 6, whatever the SDK.
#include <catch2/catch.hpp>

#include "durable/encoding/start_signal.hpp"
#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

using codec::group_level;

std::string stop_rule_record() {
  return json{{"kind", "options"}, {"text", R"({"cancellation":"stop"})"}}.dump();
}

/// The first records of a strict run with the child "b".
std::string strict_parent() {
  const json options{{"kind", "options"}, {"text", R"({"cancellation":"strict"})"}};
  return options.dump() + ',' + step_record(1, "child", R"(,"type":"Flow","key":"b")");
}

void start_owner(live_shard& s) {
  s.start("a", strict_parent());
  s.advance(1);
}

json last_news(live_shard& s, const std::string& key) {
  s.advance(1);
  return s.turn(key).at("run").at("records").back();
}

void operate(live_shard& s, actor_action action, const std::string& key) {
  REQUIRE(s.apply(control_command{action, {"Flow", key}}).success);
  s.advance(1);
}

constexpr auto end_with_undo = R"({"kind":"end","phase":"completed","value":"x","has_undo":true})";

}  // namespace

TEST_CASE("a cancellation under the rule stop overtakes a completion that has not seen it") {
  const bool is_new = GENERATE(true, false);
  const bool stops = GENERATE(true, false);
  live_shard s(is_new ? group_level::level_6 : group_level::level_5);
  s.start("a", (stops ? stop_rule_record() + ',' : "") + step_record(1, "effect") + ',' +
                   attempt_record(1));
  const auto turn = s.turn("a");
  s.send("a", "cancel");
  const auto records = result_record(1) + ',' + deliver_record(1) + ',' + end_record("completed");
  REQUIRE(s.finish_run(turn, {{"position", turn.at("run").at("position")},
                              {"records", json::parse('[' + records + ']')}}));
  if (is_new && stops) {
    CHECK(s.status_of("a").at("phase") == "running");
    CHECK(s.news("a") == "start options step attempt cancel result deliver");
    s.append("a", end_record("completed"));  // as after a shield
  }
  CHECK(s.status_of("a").at("phase") == "completed");
}

TEST_CASE("a restart keeps a delivered cancellation only under the rule stop") {
  const bool is_new = GENERATE(true, false);
  const bool stops = GENERATE(true, false);
  live_shard s(is_new ? group_level::level_6 : group_level::level_5);
  s.start("a", (stops ? stop_rule_record() + ',' : "") + step_record(1, "signal"));
  s.send("a", "cancel");
  const auto number = s.turn("a").at("run").at("records").back().at("number");
  s.append("a", json{{"kind", "deliver"}, {"record", number}}.dump() + R"(,{"kind":"restart"})");
  CHECK(s.status_of("a").at("cancel_requested") == (is_new && stops));
}

TEST_CASE("an undo record shows the error from level 6") {
  const bool is_new = GENERATE(true, false);
  live_shard s(is_new ? group_level::level_6 : group_level::level_5);
  s.start("a", R"({"kind":"undo","error":"sold out","steps":[]})");
  CHECK(s.status_of("a").at("phase") == (is_new ? "running" : "stuck"));
  CHECK((s.status_of("a").at("error") == "sold out") == is_new);
}

TEST_CASE("terminating a completed run ends its effects, of which only a begun one is uncertain") {
  live_shard s;
  s.start("a", step_record(1, "effect") + ',' + step_record(2, "effect") + ',' + attempt_record(1) +
                   ',' + end_record("completed"));
  CHECK(flow_turn(s, "a", "w").at("run").at("records").front().at("has_ended") == true);
  REQUIRE(s.apply(control_command{actor_action::terminate_run, {"Flow", "a"}}).success);
  const auto steps = flow_query(s, "a", "steps").at("steps");
  CHECK(steps.at(0).at("state") == "uncertain");
  CHECK(steps.at(1).at("state") == "abandoned");
  CHECK(s.status_of("a").at("phase") == "completed");
  CHECK(s.turn("a").is_null());
}

TEST_CASE("a parent learns that its child has left work, or was terminated") {
  const std::string fate = GENERATE("undone", "left_work", "terminated");
  live_shard s;
  start_owner(s);
  if (fate == "terminated") {
    operate(s, actor_action::terminate_run, "b");
  } else {
    s.append("b", R"({"kind":"end","phase":"failed","error":"x",")" + fate + R"(":true})");
  }
  CHECK(last_news(s, "a").value("left_work", false) == (fate != "undone"));
}

TEST_CASE("the step that undoes a worker's deleted child is rejected") {
  live_shard s;
  start_owner(s);
  s.append("b", end_with_undo);
  operate(s, actor_action::erase, "b");
  s.append("a", deliver_record(1) + R"(,{"kind":"step","step":2,"do":"child","child":1,
                                         "name":"troupe_run_undo","type":"Flow","key":"b"})");
  const auto result = last_news(s, "a");
  CHECK(result.at("state") == "failed");
  CHECK(result.at("error") == "run Flow/b was deleted before it could be undone");
}

TEST_CASE("a purge keeps the release of a worker's held child") {
  live_shard s;
  start_owner(s);
  s.append("b", end_with_undo);
  operate(s, actor_action::pause, "b");
  s.append("a", deliver_record(1) + ',' + end_record("completed"));
  s.advance(1);
  operate(s, actor_action::purge, "b");
  operate(s, actor_action::resume, "b");
  auto again = flow_call(*s.app, "b", "start");
  again.name = start_again_name;
  again.idempotency_key = "k";
  s.apply(again);
  CHECK(s.status_of("b").at("phase") == "running");
}

TEST_CASE("a worker's child cannot restart while it has something to undo") {
  const bool has_undo = GENERATE(true, false);
  live_shard s;
  start_owner(s);
  s.append("b", json{{"kind", "restart"}, {"has_undo", has_undo}}.dump());
  CHECK(s.status_of("b").at("phase") == (has_undo ? "stuck" : "running"));
  s.send("b", "cancel");
  CHECK(s.status_of("b").at("phase") == "running");
}

TEST_CASE("after a worker's run has lost work, retry repeats only a step after the undo record") {
  const bool is_undo_step = GENERATE(true, false);
  live_shard s;
  const std::string undo = R"({"kind":"undo","error":"x","steps":[],"level":7},)";
  const auto records = strict_parent() + ',' + (is_undo_step ? undo : "") +
                       step_record(2, "effect", R"(,"shielded":true)") + ',' + attempt_record(2) +
                       ',' + result_record(2, "failed") + ',' + deliver_record(2) +
                       R"(,{"kind":"end","phase":"failed","error":"x","steps":[2]})";
  s.start("a", records);
  REQUIRE(s.status_of("a").at("phase") == "failed");
  CHECK(s.apply(control_command{actor_action::retry_run, {"Flow", "a"}}).success == is_undo_step);
}

TEST_CASE("start-again needs level 6 and an idempotency key, and leaves no timer of the old run") {
  const bool is_new = GENERATE(true, false);
  live_shard s(is_new ? group_level::level_6 : group_level::level_5);
  s.start("a", step_record(1, "sleep", R"(,"after_ms":60000)") + ',' + end_record("completed"));
  auto again = flow_call(*s.app, "a", "start");
  again.name = start_again_name;
  CHECK_FALSE(s.apply(again).success);
  again.idempotency_key = "k";
  CHECK(s.apply(again).success == is_new);
  CHECK(s.status_of("a").at("phase") == (is_new ? "running" : "completed"));
  if (is_new) CHECK(count_rows(s, row_kind::timer) == 0);
}

}  // namespace troupe::durable::worker_test
