// What a shard does with the commands and appends of live runs.
#include <array>
#include <catch2/catch.hpp>

#include "durable/reshard/reshard.hpp"
#include "durable/trace_link.hpp"
#include "durable/workers/engine_choice.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/run_record.hpp"
#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

const std::string one_permit = R"(,"limit":{"name":"db","max":1})";

std::string started_effect(std::uint32_t number) {
  return step_record(number, "effect") + ',' + attempt_record(number);
}

std::string delivered_result(std::uint32_t step, const std::string& state = "completed",
                             const std::string& text = "1") {
  return result_record(step, state, text) + ',' + deliver_record(step);
}

bool order(live_shard& s, actor_action action, const std::string& key) {
  return s.apply(control_command{action, {"Flow", key}}).success;
}

void upgrade(live_shard& s, const json& described) {
  s.app = registered(described);
  REQUIRE(s.apply(declare_command{s.app->encoded_schema, {}, {{"shop", "w2"}}}).success);
}

/// As an operator does, to go back or forward again.
void activate(live_shard& s, const registration& newest, const registration_ptr& wanted) {
  const bool is_newest = wanted->schema_hash == newest.schema_hash;
  const activation_request by{"ann", "", true, is_newest ? "" : wanted->encoded_schema};
  REQUIRE(s.apply(declare_command{newest.encoded_schema, {}, by}).success);
  s.app = wanted;
}

/// Appends a thousand records as if a worker had sent them, which is faster than JSON.
void append_many(live_shard& s, const std::function<run_record(std::uint32_t)>& record) {
  const auto read = s.search({.runs = {{{"Flow", "a"}}}}).turns.at(0);
  run_append sent{"w", decode_turns<run_page>(read.items.at(0).payload).value().position, true};
  for (std::uint32_t i = 0; i < 1000; ++i) sent.records += encode_record(record(i));
  auto basis = read.basis;
  basis.version = 1;
  REQUIRE(s.apply(command_of({{{basis, 1, {{.value = encode_turns(sent)}}}}})).success);
}

}  // namespace

TEST_CASE("a turn confirms an append, and has only the records that its owner lacks") {
  live_shard s;
  s.send("a", "start");
  CHECK(s.news("a") == "start");
  s.append("a", started_effect(1));
  CHECK(s.turn("a")["run"]["appends"] == 1);
  CHECK(s.news("a").empty());
  s.send("a", "go");
  CHECK(s.news("a") == "signal");
  s.append("a", delivered_result(1) + ',' + step_record(2, "sleep", R"(,"after_ms":100)"));
  CHECK(s.news("a") == "(no turn)");
  s.advance(100);
  CHECK(s.news("a") == "result");
  s.advance(ownership_ms);
  s.send("b", "start");
  CHECK(s.news("a") == "start step attempt signal result deliver step result");
  s.append("a", deliver_record(2) + ',' + end_record("completed"));
  CHECK(s.status_of("a")["result"] == "x");
  CHECK(count_rows(s, row_kind::queued_run) == 1);
}

TEST_CASE("only the owner's first append to a turn commits") {
  live_shard s;
  s.start("a", started_effect(1));
  const auto of_owner = s.turn("a");
  const auto of_other = flow_turn(s, "a", "w");
  const auto sent = [](const json& turn) {
    return json{{"position", turn["run"]["position"]},
                {"records", json::array({json::parse(result_record(1))})}};
  };
  const auto is_owner_first = GENERATE(true, false);
  const auto& first = is_owner_first ? of_owner : of_other;
  const auto& second = is_owner_first ? of_other : of_owner;
  const auto terminates = GENERATE(true, false);
  if (terminates) REQUIRE(order(s, actor_action::terminate_run, "a"));
  CHECK(s.finish_run(first, sent(first)) == !terminates);
  CHECK_FALSE(s.finish_run(first, sent(first)));
  CHECK_FALSE(s.finish_run(second, sent(second), "other"));
}

TEST_CASE("an append is dropped if a restore has replaced the records that it confirms") {
  live_shard s;
  s.start("a", started_effect(1));
  const auto saved = s.state.keys();
  s.send("a", "go", {{"text", "x"}});
  const auto turn = s.turn("a");
  s.roll_back(saved);
  s.send("a", "go", {{"text", "y"}});
  s.finish_run(turn, {{"position", turn["run"]["position"]},
                      {"records", json::array({json::parse(result_record(1))})}});
  CHECK(s.news("a") == "start step attempt signal");
}

TEST_CASE("a journal comes in pages, and a page has `more` only if another follows") {
  live_shard s;
  const std::string large(std::size_t{1} << 20U, '1');
  s.start("a", started_effect(1) + ',' +
                   step_record(2, "call",
                               R"(,"type":"Log","key":"x")"
                               R"(,"name":"add")"
                               R"(,"params":{"line":""})"));
  // The owner's own record follows one that fills a page.
  const auto held = s.turn("a");
  s.finish(s.turn_of("x"), json::array({{{"value", large.substr(20)}}}).dump());
  REQUIRE(s.finish_run(held, {{"position", held["run"]["position"]},
                              {"records", json::array({json::parse(result_record(1))})}}));
  CHECK_FALSE(s.turn("a")["run"].contains("more"));

  s.finish_run(s.turn("a"), {{"release", true}});
  CHECK(s.turn("a")["run"]["more"] == true);
  CHECK(s.news("a") == "start step attempt step result");
  s.append("a", "");
  CHECK_FALSE(s.turn("a")["run"].contains("more"));
  CHECK(s.news("a") == "result");
  s.append("a", step_record(3, "effect") + ',' + result_record(3, "completed", large));
  CHECK(s.status_of("a")["phase"] == "running");
  CHECK(s.news("a") == "(no turn)");
}

TEST_CASE("what a step writes does not grow with the journal") {
  live_shard s;
  s.start("a", started_effect(1));
  std::uint32_t step = 1;
  const auto bytes_of_steps = [&] {
    std::size_t bytes = 0;
    for (int i = 0; i < 50; ++i, ++step) {
      s.append("a", delivered_result(step) + ',' + started_effect(step + 1));
      bytes += s.written_bytes;
    }
    return bytes;
  };
  const auto at_first = bytes_of_steps();
  s.append("a", delivered_result(step) + ',' + step_record(step + 1, "effect"));
  for (int i = 0; i < 4; ++i, step += 500) {
    append_many(s, [&](std::uint32_t n) {
      if (n % 2 == 1) return run_record{.step = step + n / 2 + 2, .how = as_how(step_kind::effect)};
      return run_record{.kind = record_kind::result, .step = step + n / 2 + 1, .how = 1};
    });
  }
  ++step;
  CHECK(bytes_of_steps() < at_first * 3 / 2);
  CHECK(s.status_of("a")["steps"] == 2102);
}

TEST_CASE("one step fails at a journal's limit, and a reserve is left for the next ones") {
  live_shard s;
  s.start("a", started_effect(1));
  const std::string options(1000, 'x');
  const auto fill = [&](int megabytes) {
    for (int i = 0; i < megabytes; ++i) {
      append_many(s,
                  [&](auto) { return run_record{.kind = record_kind::options, .value = options}; });
    }
  };
  const auto state_of = [&](std::uint32_t step, const std::string& record) {
    s.append("a", record);
    return flow_query(s, "a", "steps")["steps"][step - 1]["state"];
  };
  fill(53);
  CHECK(s.news("a").empty());
  fill(1);
  CHECK(s.news("a") == "near_limit");
  s.send("a", "go");
  const auto signal = s.turn("a")["run"]["records"][1]["number"].dump();
  fill(13);
  // The function has gone on with this signal, so its step must not fail.
  CHECK(state_of(2, step_record(2, "signal") + ',' + deliver_record(2, ",\"record\":" + signal)) ==
        "completed");
  CHECK(state_of(3, started_effect(3)) == "failed");
  CHECK(s.news("a") == "result");
  CHECK(state_of(4, started_effect(4)) == "pending");
  fill(9);
  CHECK(state_of(5, started_effect(5)) == "failed");
  CHECK(state_of(6, step_record(6, "effect", R"(,"shielded":true)")) == "pending");
  CHECK(s.status_of("a")["phase"] == "running");
}

TEST_CASE("an append that breaks a rule makes the run stuck") {
  const std::vector<std::string> appends{
      step_record(4, "effect"),
      step_record(3, "jump"),
      step_record(3, "call", R"(,"type":"Log","key":"x")"),
      step_record(3, "send", R"(,"type":"Log","key":"x","name":"count")"),
      step_record(3, "child", R"(,"type":"Log","key":"x")"),
      step_record(3, "child", R"(,"type":"Flow","key":"")"),
      step_record(3, "child", R"(,"type":"Flow","key":"x","params":{"plan":1})"),
      step_record(3, "effect", R"(,"limit":{"name":"a/b","max":1})"),
      step_record(3, "effect", R"(,"limit":{"name":"a","max":0})"),
      step_record(3, "effect", one_permit) + ',' + attempt_record(3),
      attempt_record(2),
      attempt_record(3),
      result_record(2),
      deliver_record(1),
      deliver_record(2, R"(,"record":1)"),
      R"({"kind":"deliver","time_ms":1})",
      R"({"kind":"deliver","time_ms":1,"record":99})",
      R"({"kind":"result","state":"completed","text":"1"})",
      R"({"kind":"event","step":1,"text":"{"})",
      R"({"kind":"end","phase":"completed","value":1})",
      R"({"kind":"restart","input":{}})",
      R"({"kind":"ready","step":1})",
      "7"};
  for (const auto& records : appends) {
    CAPTURE(records);
    live_shard s;
    s.start("a", started_effect(1) + ',' + step_record(2, "signal"));
    s.append("a", records);
    CHECK(s.status_of("a")["phase"] == "stuck");
    CHECK(count_rows(s, row_kind::queued_run) == 0);
  }
}

TEST_CASE("an append without a position makes the run stuck, unless it only releases the run") {
  for (const auto* const append :
       {"7", "{}", R"({"position":7})", R"({"position":"AAAA"})",
        R"({"release":true,"records":[{"kind":"options","text":""}]})"}) {
    CAPTURE(append);
    live_shard s;
    s.send("a", "start");
    s.finish_run(s.turn("a"), {{"release", true}});
    CHECK(s.news("a") == "start");
    s.finish_run(s.turn("a"), json::parse(append));
    CHECK(s.status_of("a")["phase"] == "stuck");
  }
}

TEST_CASE("an append that the shard cannot store makes the run stuck") {
  live_shard s(registered(live_app()), 0, {.actor_timers_max = 1});
  s.start("a", step_record(1, "sleep") + ',' + step_record(2, "sleep"));
  CHECK_THAT(s.status_of("a")["error"].get<std::string>(), Catch::Contains("at most 1 timers"));
  CHECK(s.news("a") == "(no turn)");
}

TEST_CASE("an actor's signals wait while a run's queue is full, and keep their order") {
  live_shard s;
  s.start("a", step_record(1, "signal"));
  s.call(s.call_of("x", ""));
  auto actions = json::array();
  for (const char letter : {'a', 'b', 'c'}) {
    actions.push_back({{"do", "send"}, {"type", "Flow"}, {"key", "a"}, {"name", "go"}});
    actions.back()["params"]["text"] = std::string(300'000, letter);
  }
  s.finish(s.turn_of("x"), json::array({{{"value", ""}, {"actions", actions}}}).dump());
  CHECK(s.status_of("a")["queued_signals"] == 3);
  CHECK(s.send("a", "go").failure.code == error_code::too_large);
  std::string letters;
  for (std::uint32_t step = 1; step <= 3; ++step) {
    s.advance(0);
    const auto records = s.turn("a")["run"]["records"];
    REQUIRE(records.size() == 1);
    letters += records[0]["value"]["text"].get<std::string>().front();
    s.append("a", deliver_record(step, ",\"record\":" + records[0]["number"].dump()) + ',' +
                      step_record(step + 1, "signal"));
  }
  CHECK(letters == "abc");
}

TEST_CASE("a signal that the worker drops becomes a dead letter") {
  live_shard s;
  s.start("a", step_record(1, "signal"));
  s.send("a", "go");
  s.append("a", R"({"kind":"deliver","time_ms":1,"record":3,"error":"text is empty"})");
  CHECK(s.status_of("a")["queued_signals"] == 0);
  CHECK(s.dead_letters().at(0).reason.message == "text is empty");
}

TEST_CASE("at level 4, resume repeats an uncertain effect unless the function has acted on it") {
  live_shard s(codec::group_level::level_4);
  const auto peeks = GENERATE(true, false);
  s.start("a", started_effect(1));
  s.append("a", result_record(1, "uncertain") + ',' +
                    deliver_record(1, peeks ? R"(,"peek":true)" : "") + ',' +
                    step_record(2, "signal") + ',' + deliver_record(1) + ',' + end_record("stuck"));
  CHECK(s.news("a") == "(no turn)");
  s.send("a", "resume");
  CHECK(s.news("a") == std::string("start step attempt result deliver step deliver ") +
                           (peeks ? "repeat resume" : "resume"));
  CHECK(s.turn("a")["run"]["records"][4].contains("peek") == peeks);
}

TEST_CASE("retry repeats the failed step that has ended a run, with a new key") {
  live_shard s;
  s.start("a", started_effect(1));
  CHECK_FALSE(order(s, actor_action::retry_run, "a"));
  s.append("a", delivered_result(1, "failed") + ',' + end_record("failed"));
  REQUIRE(order(s, actor_action::retry_run, "a"));
  CHECK(s.news("a") == "start step attempt result deliver repeat resume");
  CHECK(s.turn("a")["run"]["records"][5]["new_key"] == true);
  s.append("a", attempt_record(1));
  s.append("a", delivered_result(1, "failed") + ',' + step_record(2, "signal") + ',' +
                    end_record("failed"));
  CHECK_FALSE(order(s, actor_action::retry_run, "a"));
  CHECK(s.dead_letters().empty());
}

TEST_CASE("retry continues a failed child, but does not start a deleted one again") {
  live_shard s;
  const bool is_deleted = GENERATE(false, true);
  s.start("a", step_record(1, "child", R"(,"type":"Flow","key":"b")"));
  s.append("b", started_effect(1));
  s.append("b", delivered_result(1, "failed") + ',' + end_record("failed"));
  s.advance(0);
  s.append("a", deliver_record(1) + ',' + end_record("failed"));
  if (is_deleted) REQUIRE(order(s, actor_action::erase, "b"));
  REQUIRE(order(s, actor_action::retry_run, "a"));
  s.advance(0);
  CHECK(s.news("b") ==
        (is_deleted ? "(no turn)" : "start step attempt result deliver repeat resume"));
  CHECK((s.turn("a").dump().find("no longer exists") != std::string::npos) == is_deleted);
}

TEST_CASE("at level 4, resume fetches a child's result that an operator has purged") {
  live_shard s(codec::group_level::level_4);
  const std::string phase = GENERATE("completed", "failed");
  s.start("a", step_record(1, "child", R"(,"type":"Flow","key":"b")"));
  REQUIRE(order(s, actor_action::pause, "a"));
  s.append("b", end_record(phase));
  for (const auto action : {actor_action::purge, actor_action::resume}) {
    REQUIRE(order(s, action, "a"));
    s.advance(0);
  }
  CHECK(s.news("a") == "(no turn)");
  s.send("a", "resume");
  s.advance(0);
  auto result = s.turn("a").at("run").at("records").at(0);
  CHECK(result["state"] == phase);
  CHECK(result[phase == "failed" ? "error" : "value"] == "x");
  CHECK(s.status().backlogs.rows == 0);
}

TEST_CASE("a permit goes to the next run whatever ends its step") {
  const std::string how = GENERATE("result", "failure", "stuck", "terminate", "erase");
  CAPTURE(how);
  live_shard s;
  for (const auto* const key : {"a", "b"}) s.start(key, step_record(1, "effect", one_permit));
  CHECK(s.news("a") == "ready");
  if (how == "stuck") s.append("a", end_record("stuck"));
  if (how != "stuck") s.append("a", attempt_record(1));
  if (how != "stuck") CHECK(s.news("b") == "(no turn)");
  if (how == "result") s.append("a", result_record(1));
  if (how == "failure") s.append("a", R"({"kind":"failure","step":1,"error":"","retry_ms":9})");
  if (how == "terminate") REQUIRE(order(s, actor_action::terminate_run, "a"));
  if (how == "erase") REQUIRE(order(s, actor_action::erase, "a"));
  s.advance(0);
  CHECK(s.news("b") == "ready");
  CHECK(count_rows(s, row_kind::queued_run) == 1);
}

TEST_CASE("a permit for a run that no longer exists goes to the next one") {
  live_shard s;
  for (const auto* const key : {"a", "b", "c"}) s.start(key, step_record(1, "effect", one_permit));
  const actor_address limit{"troupe_limit", "db"};
  REQUIRE(s.apply(control_command{actor_action::pause, limit}).success);
  REQUIRE(order(s, actor_action::erase, "b"));
  for (const auto action : {actor_action::purge, actor_action::resume}) {
    REQUIRE(s.apply(control_command{action, limit}).success);
    s.advance(0);
  }
  s.append("a", attempt_record(1) + ',' + result_record(1));
  s.advance(0);
  CHECK(s.news("c") == "ready");
}

TEST_CASE("the new owner of a stuck run may repeat its lost attempt with the same permit") {
  live_shard s;
  s.start("a", step_record(1, "effect", one_permit));
  s.append("a", attempt_record(1) + ',' + end_record("stuck"));
  const auto turn = flow_turn(s, "a", "w");
  const auto is_stuck = GENERATE(true, false);
  const auto record = json::parse(is_stuck ? end_record("stuck") : attempt_record(1));
  s.finish_run(turn, {{"position", turn["run"]["position"]}, {"records", json::array({record})}});
  CHECK(s.status_of("a")["phase"] == (is_stuck ? "stuck" : "running"));
  CHECK(s.read<inspect_reply>(inspect_query{{"troupe_limit", "db"}}).exists == !is_stuck);
}

TEST_CASE("a terminated run is no longer reported as failing") {
  live_shard s;
  s.start("a", started_effect(1));
  s.append("a", R"({"kind":"failure","step":1,"error":"down","retry_ms":9})");
  CHECK(s.summary.turns.runs.at(0).is_failing);
  REQUIRE(order(s, actor_action::terminate_run, "a"));
  CHECK_FALSE(s.summary.turns.runs.at(0).is_failing);
}

TEST_CASE("a run that another version cannot replay continues with a worker of its own") {
  live_shard s;
  const auto first = s.app;
  s.send("a", "start");
  upgrade(s, live_app(2));
  s.append("a", end_record("stuck"));
  CHECK_THAT(s.status_of("a")["error"].get<std::string>(), Catch::Contains("worker of version 1"));
  CHECK(s.summary.turns.runs.at(0).queue == queue_of_version(1, true));
  s.app = first;
  s.append("a", step_record(1, "signal"));
  CHECK(s.status_of("a")["phase"] == "running");
}

TEST_CASE("after a resume, the earlier version is offered until a new owner has replayed") {
  live_shard s;
  s.start("a", started_effect(1) + ',' + end_record("stuck"));
  upgrade(s, live_app(2));
  s.send("a", "resume");
  s.append("a", result_record(1));
  s.send("a", "cancel");
  s.finish_run(s.turn("a"), {{"release", true}});
  const auto turn = s.turn("a");
  CHECK(turn["run"]["version"] == 2);
  CHECK(turn["run"].value("earlier_version", 0) == 1);
  s.finish_run(turn, {{"position", turn["run"]["position"]}, {"keeps_version", true}});
  CHECK(s.status_of("a")["version"] == 1);
}

TEST_CASE("at level 4, a run that does not fit the earlier code waits for its own version") {
  live_shard s(registered(live_app()), 0, {}, codec::group_level::level_4);
  const auto first = s.app;
  upgrade(s, live_app(2));
  const auto second = s.app;
  s.start("a", step_record(1, "signal"));
  activate(s, *second, first);
  s.restart();
  s.send("b", "start");
  CHECK(s.status_of("b")["version"] == 1);
  s.send("a", "go");
  s.append("a", end_record("stuck"));
  CHECK_THAT(s.status_of("a")["error"].get<std::string>(), Catch::Contains("worker of version 2"));
  CHECK(s.summary.turns.runs.at(0).queue == queue_of_version(2, true));
  activate(s, *second, second);
  s.append("a", end_record("completed"));
  CHECK((s.status_of("a")["phase"] == "completed" && s.status_of("a")["version"] == 2));
}

TEST_CASE("after going back, a run that reuses a key has the active version") {
  live_shard s(registered(live_app()), 0, {}, codec::group_level::level_6);
  const auto first = s.app;
  upgrade(s, live_app(2));
  const auto second = s.app;
  s.start("a", end_record("completed"));
  REQUIRE(s.status_of("a")["version"] == 2);
  activate(s, *second, first);
  auto again = flow_call(*s.app, "a", "start");
  again.name = "start-again";
  again.idempotency_key = "k";
  REQUIRE(s.apply(again).success);
  CHECK(s.status_of("a")["phase"] == "running");
  CHECK(s.status_of("a")["version"] == 1);
}

TEST_CASE("after going back to an SDK's own engine, only new runs start on that one") {
  auto released = live_app();
  released.erase("live_runs");
  live_shard s(registered(released));
  const auto first = s.app;
  upgrade(s, live_app(2));
  const auto second = s.app;
  s.start("live", step_record(1, "signal"));
  activate(s, *second, first);
  CHECK_FALSE(s.send("new", "start").pending_key.empty());
  CHECK(s.search({{{{"Flow", "new"}}}}).turns.size() == 1);
  CHECK(s.send("live", "go").pending_key.empty());
  CHECK(s.status_of("live")["queued_signals"] == 1);
  s.app = second;  // a worker that keeps its runs
  CHECK(s.news("new") == "(no turn)");
  s.append("live", end_record("completed"));
  CHECK(s.status_of("live")["phase"] == "completed");
}

TEST_CASE("a run ends on the engine that has started it") {
  auto released = live_app();
  released.erase("live_runs");
  live_shard s(registered(released));
  const auto ordinary_turn = [&s](const std::string& key) {
    return turns_as_json(*s.app, s.search({{{{"Flow", key}}}}).turns);
  };
  s.send("old", "start");
  s.finish(ordinary_turn("old").at(0), R"([{"state":{"phase":"running"}}])");
  s.send("waiting", "start");
  upgrade(s, live_app(2));
  s.advance(0);
  s.send("old", "go");
  CHECK(ordinary_turn("old").size() == 1);
  CHECK(s.news("old") == "(no turn)");
  CHECK_FALSE(order(s, actor_action::terminate_run, "old"));
  CHECK(ordinary_turn("waiting").empty());
  CHECK(s.news("waiting") == "start");

  released["version"] = 3;
  CHECK_FALSE(s.apply(declare_command{registered(released)->encoded_schema, {}}).success);
}

TEST_CASE("a version gets live runs unless it was first registered without them") {
  const auto live = registered(live_app(2));
  versions_reply all;
  CHECK(may_have_live_runs(1, all));
  all.schemas[1] = registered(live_app())->without_live_runs->encoded_schema;
  CHECK_FALSE(may_have_live_runs(1, all));
  CHECK(may_have_live_runs(2, all));
  all.schemas[2] = live->encoded_schema;
  CHECK_FALSE(may_have_live_runs(1, all));
  CHECK(may_have_live_runs(2, all));
  CHECK(may_have_live_runs(3, all));
}

TEST_CASE("only workflows without live runs need the earlier engine, which takes no new version") {
  const auto live = registered(live_app());
  CHECK(needs_earlier_engine(*live->without_live_runs));
  CHECK_FALSE(needs_earlier_engine(*live));
  CHECK_FALSE(needs_earlier_engine(*registered(described_app())));
  versions_reply all;
  CHECK(is_new_version(1, all));
  all.schemas[2] = live->without_live_runs->encoded_schema;
  CHECK_FALSE(is_new_version(1, all));
  CHECK_FALSE(is_new_version(2, all));
  CHECK(is_new_version(3, all));
}

TEST_CASE("another node gets the same engine from the text of a registration") {
  const auto live = registered(live_app());
  auto without_workflows = described_app();
  without_workflows["live_runs"] = true;
  for (const auto& app :
       {live, registration_ptr(live->without_live_runs), registered(without_workflows)}) {
    const auto text = json::parse(app->json);
    CHECK(text.contains("live_runs") == (app == live));
    CHECK(registered(text)->hash == app->hash);
  }
}

TEST_CASE("a workflow that the engine cannot run is rejected at its registration") {
  for (const auto* const patch :
       {R"({"event":{"map":"string","struct":null}})", R"({"event":null})", R"({"expiry_ms":5000})",
        R"({"fields":{"phase":null}})", R"({"fields":{"troupe_run":{"type":"string"}}})",
        R"({"handlers":{"resume":null}})", R"({"handlers":{"status":{"result":"string"}}})"}) {
    CAPTURE(patch);
    auto described = live_app();
    described["actors"]["Flow"].merge_patch(json::parse(patch));
    CHECK_FALSE(parse_registration("logs", described.dump()).has_value());
  }
}

TEST_CASE("a run keeps the trace of its start, and gives it to its calls") {
  live_shard s;
  const std::string trace = "00-0af7651916cd43dd8448eb211c80319c";
  auto start = flow_call(*s.app, "a", "start");
  start.trace = first_trace_link(trace + "-b7ad6b7169203331-01");
  s.call(start);
  s.append("a", step_record(1, "send", R"(,"type":"Log","key":"x","name":"copy")") +
                    R"(,{"kind":"restart","input":{}})");
  CHECK(s.turn_of("x")["items"][0].value("traceparent", "").starts_with(trace));
  CHECK(s.news("a") == "start");
  CHECK(s.turn("a")["run"].value("traceparent", "").starts_with(trace));
}

TEST_CASE("live runs and the messages on their way to the engine survive another shard count") {
  const auto two = registered(live_app(1, 2));
  const auto index = 1 - shard_of("troupe_limit", "db", 2);
  std::array old{live_shard(two, 0), live_shard(two, 1)};
  std::string key = "a";
  while (shard_of("Flow", key, 2) != index) key += 'a';
  old.at(index).start(key, step_record(1, "effect", one_permit) + ',' + started_effect(2));
  old.at(index).append(
      key, result_record(2, "completed", std::string(5000, '1')) + ',' + started_effect(3));

  const std::array views{old[0].state.view(), old[1].state.view()};
  persistence::memory_space moved;
  persistence::memory_batch batch(moved);
  REQUIRE(reshard(std::array<const state_view*, 2>{views[0].get(), views[1].get()},
                  std::array<state_batch*, 1>{&batch}, true, 1)
              .message.empty());
  moved.apply(batch.take_changes());
  live_shard next;
  next.roll_back(moved.keys());
  next.apply(start_command{});
  CHECK(next.search({.list_from = "", .queue = attempts_queue}).listed.size() == 1);
  next.advance(0);
  CHECK(next.news(key) == "ready");
  CHECK(flow_turn(next, key, "w")["run"]["records"].size() == 8);
}

}  // namespace troupe::durable::worker_test
