// What feature level 5 changes about repairing and ending a live run, and about its permits.
#include <catch2/catch.hpp>

#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

using codec::group_level;

const std::string db_step = step_record(1, "effect", R"(,"limit":{"name":"db","max":1})");
const std::string long_failure = R"({"kind":"failure","step":1,"error":"down","retry_ms":600000})";

/// Its function has read that both of its steps are uncertain.
void make_stuck(live_shard& s, const std::string& members) {
  s.start("a", step_record(1, "effect") + ',' + step_record(2, "effect"));
  s.append("a", result_record(1, "uncertain", "reset") + ',' + deliver_record(1) + ',' +
                    result_record(2, "uncertain", "reset") + ',' + deliver_record(2) +
                    R"(,{"kind":"end","phase":"stuck",)" + members + '}');
}

json repeated_steps(const live_shard& s) {
  auto steps = json::array();
  const auto next = s.turn("a");
  for (const auto& record : next.at("run").at("records")) {
    if (record.at("kind") == "repeat") steps.push_back(record.at("step"));
  }
  return steps;
}

void control_run(live_shard& s, actor_action action, const std::string& key = "a") {
  REQUIRE(s.apply(control_command{action, {"Flow", key}}).success);
  s.advance(0);
}

}  // namespace

TEST_CASE("resume repeats the steps that the end names, and the status lists them") {
  live_shard s;
  make_stuck(s, R"("error":"x","steps":[2,7])");
  const auto listed = s.status_of("a")["waiting_for"];
  REQUIRE(listed.size() == 1);
  CHECK(listed[0]["number"] == 2);
  s.send("a", "resume");
  CHECK(repeated_steps(s) == json::array({2}));
}

TEST_CASE("caught steps are repeated only if the resumed function is stuck with the same error") {
  const bool is_named = GENERATE(true, false);
  live_shard s(is_named ? group_level::level_5 : group_level::level_4);
  make_stuck(s, is_named ? R"("error":"bug","steps":[1,2],"caught":true)" : R"("error":"bug")");
  s.level = group_level::level_5;
  for (const auto* const phase : {"stuck", "running"}) {
    s.send("a", "resume");
    CHECK(repeated_steps(s).empty());
    s.append("a", end_record("stuck"));
    CHECK(s.status_of("a")["phase"] == phase);
  }
  CHECK(repeated_steps(s) == json::array({1, 2}));
}

TEST_CASE("cancel continues a stuck run only if its worker can undo it") {
  const bool can_undo = GENERATE(true, false);
  live_shard s;
  make_stuck(s, can_undo ? R"("steps":[],"can_undo":true)" : R"("steps":[])");
  s.send("a", "cancel");
  REQUIRE(s.status_of("a")["phase"] == (can_undo ? "running" : "stuck"));
  if (can_undo) CHECK(s.turn("a")["run"]["records"].back()["undoes"] == true);
}

TEST_CASE("from level 5, a finished run reports its unread signals, and stays for its effects") {
  const bool is_new = GENERATE(true, false);
  live_shard s(is_new ? group_level::level_5 : group_level::level_4);
  s.send("a", "start");
  CHECK(s.turn("a")["run"]["records"][0].contains("level") == is_new);
  s.send("a", "go", {{"text", "late"}});
  s.append("a", db_step + ',' + end_record("completed"));
  s.advance(90'000'000);
  CHECK(s.status_of("a")["phase"] == (is_new ? "completed" : ""));
  REQUIRE(s.dead_letters().size() == (is_new ? 1 : 0));
  if (!is_new) return;
  CHECK(s.dead_letters()[0].payload == flow_call(*s.app, "a", "go", {{"text", "late"}}).message);
  s.append("a", attempt_record(1) + ',' + result_record(1));
  s.advance(0);
  CHECK(s.status_of("a")["phase"] == "");
}

TEST_CASE("signals that wait behind a full queue are reported too") {
  live_shard s;
  s.start("a", step_record(1, "sleep", R"(,"after_ms":5)"));
  s.send("b", "start");
  const auto send = R"(,"type":"Flow","key":"a","params":{"text":")" + std::string(300'000, 'x');
  s.append("b", step_record(1, "send", send + "\"}") + ',' + step_record(2, "send", send + "\"}"));
  s.advance(5);
  s.append("a", end_record("completed"));
  s.advance(0);
  CHECK(s.status().dead_letters.count == 2);
}

TEST_CASE("a run that is ended by force keeps a permit until its code returns or is lost") {
  const auto action = GENERATE(actor_action::terminate_run, actor_action::erase);
  const std::string how = GENERATE("returns", "taken over", "no worker");
  CAPTURE(action, how);
  live_shard s;
  for (const auto* const key : {"a", "b"}) s.start(key, db_step);
  s.append("a", R"({"kind":"attempt","step":1,"timeout_ms":60000,"holds_permit":true})");
  control_run(s, action);
  CHECK(s.news("a") == "terminate");
  s.append("a", "");
  CHECK(s.news("b") == "(no turn)");
  if (action == actor_action::erase) CHECK(s.send("a", "start").failure.code != error_code::ok);
  if (how == "returns") s.append("a", result_record(1));
  if (how == "taken over") s.finish_run(flow_turn(s, "a", "w"), {{"release", true}}, "w2");
  s.advance(how == "no worker" ? 66'000 : 0);
  CHECK(s.news("b").ends_with("ready"));
  CHECK(s.news("a") == "(no turn)");
  CHECK(s.status_of("a")["phase"] == (action == actor_action::erase ? "" : "failed"));
}

TEST_CASE("a paused run gives up its permit or its place, and asks again afterwards") {
  const bool is_running = GENERATE(true, false);
  live_shard s;
  for (const auto* const key : {"a", "b", "c"}) s.start(key, db_step);
  if (is_running) s.append("a", attempt_record(1));
  for (const auto* const key : {"b", "a"}) control_run(s, actor_action::pause, key);
  if (is_running) s.append("a", result_record(1));
  CHECK(s.news("a") == "(no turn)");
  CHECK(s.news("c") == "ready");
  control_run(s, actor_action::resume, "b");
  s.append("c", attempt_record(1) + ',' + result_record(1));
  CHECK(s.news("b") == "ready");
}

TEST_CASE("retry-now ends the pause of a failing step from level 5, but no sleep") {
  const bool has_ended = GENERATE(false, true);
  live_shard s(group_level::level_4);
  s.start("a", step_record(1, "effect") + ',' + attempt_record(1) + ',' +
                   step_record(2, "sleep", R"(,"after_ms":600000)"));
  s.append("a", long_failure + (has_ended ? ',' + end_record("completed") : ""));
  CHECK_FALSE(s.apply(control_command{actor_action::retry_steps_now, {"Flow", "a"}}).success);
  s.level = group_level::level_5;
  s.advance(1000);
  CHECK(s.news("a") == "(no turn)");
  for (int i = 0; i < 2; ++i) control_run(s, actor_action::retry_steps_now);
  s.advance(0);
  CHECK_THAT(s.news("a"), Catch::Matchers::EndsWith("ready") &&
                              !Catch::Matchers::EndsWith("ready ready"));
  CHECK(flow_query(s, "a", "steps").at("steps").at(1).at("state") != "completed");
}

TEST_CASE("after retry-now, a step still waits for a permit and for the end of a pause") {
  const bool is_paused = GENERATE(false, true);
  live_shard s;
  s.start("a", db_step);
  s.append("a", attempt_record(1) + ',' + long_failure);
  if (is_paused) control_run(s, actor_action::pause);
  if (!is_paused) s.start("b", db_step);
  control_run(s, actor_action::retry_steps_now);
  CHECK(s.news("a") == "(no turn)");
  if (is_paused) control_run(s, actor_action::resume);
  if (!is_paused) s.append("b", attempt_record(1) + ',' + result_record(1));
  s.advance(0);
  CHECK(s.news("a").ends_with("ready"));
}

TEST_CASE("a failing step names its attempt once, even if the worker has named it") {
  const std::string sent = GENERATE("down", "attempt 1 failed: down");
  live_shard s;
  s.start("a", step_record(1, "effect") + ',' + attempt_record(1));
  s.append("a", R"({"kind":"failure","step":1,"retry_ms":9,"error":")" + sent + "\"}");
  const auto reported = s.summary.turns.runs.at(0).failure;
  CHECK(reported.ends_with(sent == "down" ? "), attempt 1: down" : "), " + sent));
  CHECK(flow_query(s, "a", "steps").at("steps").at(0).at("error") == "attempt 1 failed: down");
}

TEST_CASE("a purge keeps the results of a run's calls and sleeps") {
  live_shard s;
  s.start("a", step_record(1, "sleep", R"(,"after_ms":100)") + ',' +
                   step_record(2, "call",
                               R"(,"type":"Log","key":"x","name":"add","params":{"line":""})"));
  control_run(s, actor_action::pause);
  s.finish(s.turn_of("x"), R"([{"value":"1"}])");
  s.advance(200);
  for (const auto action : {actor_action::purge, actor_action::resume}) control_run(s, action);
  const auto steps = flow_query(s, "a", "steps").at("steps");
  CHECK(steps.at(0).at("state") == "completed");
  CHECK(steps.at(1).at("state") == "completed");
}

TEST_CASE("a purge keeps the permit of a run that was paused at level 4") {
  live_shard s(group_level::level_4);
  for (const auto* const key : {"a", "b"}) s.start(key, db_step);
  control_run(s, actor_action::pause, "b");
  s.append("a", attempt_record(1) + ',' + result_record(1));
  s.advance(0);
  s.level = group_level::level_5;
  control_run(s, actor_action::purge, "b");
  CHECK(s.status().backlogs.inboxes.count == 1);
  control_run(s, actor_action::resume, "b");
  CHECK(s.news("b").ends_with("ready"));
}

TEST_CASE("a paused run reports its attempt, and leaves the next one to a new owner") {
  live_shard s;
  s.start("a", step_record(1, "effect") + ',' + attempt_record(1));
  control_run(s, actor_action::pause);
  s.append("a", result_record(1) + ',' + step_record(2, "effect") + ',' + attempt_record(2));
  CHECK(s.news("a") == "(no turn)");
  control_run(s, actor_action::resume);
  CHECK(s.news("a") == "start step attempt result step ready");
}

TEST_CASE("a run that has outlasted its retention is deleted after a longer one") {
  live_shard s;
  s.start("a", step_record(1, "effect") + ',' + end_record("completed"));
  s.advance(90'000'000);
  auto longer = live_app(2);
  longer["workflow_retention_ms"] = 100'000'000;
  s.app = registered(longer);
  const activation_request by{"ann", "", true, ""};
  REQUIRE(s.apply(declare_command{s.app->encoded_schema, {}, by}).success);
  s.append("a", attempt_record(1) + ',' + result_record(1));
  s.advance(0);
  CHECK(s.status_of("a")["phase"] == "completed");
  s.advance(20'000'000);
  CHECK(s.status_of("a")["phase"] == "");
}

TEST_CASE("from level 5, a worker's restart reports an unread failure, also a later one") {
  const bool is_new = GENERATE(true, false);
  const bool is_late = GENERATE(true, false);
  live_shard s(is_new ? group_level::level_5 : group_level::level_4);
  // The call is rejected, because that run does not exist.
  const auto records =
      is_late ? step_record(1, "call", R"(,"type":"Flow","key":"none","params":{"text":""})")
              : step_record(1, "effect") + ',' + result_record(1, "uncertain", "reset");
  s.start("a", records + R"(,{"kind":"restart","input":{}})");
  s.advance(0);
  CHECK(s.dead_letters().size() == (is_new ? 1 : 0));
}

}  // namespace troupe::durable::worker_test
