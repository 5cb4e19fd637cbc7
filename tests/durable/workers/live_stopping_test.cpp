// What the engine does for runs with the rules of level 8, whatever the SDK: which failures are
// rejections, and how a tree stops before it is undone. The test plays each run's function.
#include <catch2/catch.hpp>

#include "durable/encoding/json.hpp"
#include "durable/workflow/messages.hpp"
#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

constexpr std::uint64_t an_hour_ms = 3'600'000;
constexpr auto begins_undoing = R"({"kind":"undo","error":"no","steps":[],"level":7})";
constexpr auto returns_with_undo =
    R"({"kind":"end","phase":"completed","value":"x","has_undo":true})";
constexpr auto fails_undone = R"({"kind":"end","phase":"failed","error":"no","undone":true})";

registration_ptr app_with_marker(std::uint32_t version = 1) {
  auto described = live_app(version);
  described["actors"]["Flow"]["handlers"][std::string(live_rules_8_name)]["kind"] = "internal";
  return registered(described);
}

std::string named_step(std::uint32_t number, const char* kind, const char* name,
                       json more = json::object()) {
  more.update({{"kind", "step"}, {"step", number}, {"do", kind}, {"name", name}});
  return more.dump();
}

std::string child_step(std::uint32_t number, const char* key) {
  return named_step(number, "child", "Flow", {{"type", "Flow"}, {"key", key}});
}

std::string stopping_step(std::uint32_t number) {
  return named_step(number, "sleep", "stopping", {{"after_ms", 0}, {"shielded", true}});
}

std::string undo_of_child(std::uint32_t number, std::uint32_t child, const char* key) {
  return named_step(number, "child", "troupe_run_undo",
                    {{"type", "Flow"}, {"key", key}, {"child", child}, {"shielded", true}});
}

std::string running_effect(std::uint32_t number) {
  return step_record(number, "effect") + ',' + attempt_record(number);
}

class run_tree : public live_shard {
 public:
  run_tree() : live_shard(app_with_marker()) {}

  void begin(const std::string& key, const std::vector<std::string>& records) {
    send(key, "start");
    play(key, records);
  }
  void play(const std::string& key, const std::vector<std::string>& records) {
    std::string joined;
    for (const auto& one : records) joined += (joined.empty() ? "" : ",") + one;
    append(key, joined);
    REQUIRE(problems.empty());
    advance(1);
  }
  void command(const std::string& key, const std::string& name) {
    REQUIRE(send(key, name).failure.code == error_code::ok);
    advance(1);
  }
  void operate(actor_action action, const std::string& key) {
    REQUIRE(apply(control_command{action, {"Flow", key}}).success);
    advance(1);
  }
  [[nodiscard]] std::string phase(const std::string& key) const {
    return status_of(key).at("phase");
  }
  [[nodiscard]] std::string error_of(const std::string& key) const {
    return status_of(key).at("error");
  }
  [[nodiscard]] std::string state_of(const std::string& key, std::size_t step) const {
    return flow_query(*this, key, "steps").at("steps").at(step - 1).at("state");
  }
  [[nodiscard]] json last_record(const std::string& key) const {
    return turn(key).at("run").at("records").back();
  }
};

}  // namespace

TEST_CASE("a journal gets rules 8 only at level 8, and only if its version has the marker") {
  const bool has_level = GENERATE(true, false);
  const bool has_marker = GENERATE(true, false);
  live_shard s(has_marker ? app_with_marker() : registered(live_app()), 0, {},
               has_level ? codec::group_level::level_8 : codec::group_level::level_7);
  const auto rules = [&] { return s.turn("a").at("run").at("records").at(0).value("rules", 0); };
  s.send("a", "start");
  CHECK(rules() == (has_level && has_marker ? 8 : 0));
  s.level = codec::group_level::level_8;
  s.send("a", "go");
  CHECK(rules() == (has_level && has_marker ? 8 : 0));
  s.append("a", R"({"kind":"restart"})");
  CHECK(rules() == (has_marker ? 8 : 0));
}

TEST_CASE("after going back to a version without the marker, new runs do not get rules 8") {
  live_shard s;
  const auto earlier = s.app;
  const auto later = app_with_marker(2);
  REQUIRE(s.apply(declare_command{later->encoded_schema, {}, {{"shop", "w2"}}}).success);
  const activation_request back{"ann", "", true, earlier->encoded_schema};
  REQUIRE(s.apply(declare_command{later->encoded_schema, {}, back}).success);
  s.send("a", "start");
  CHECK_FALSE(s.turn("a").at("run").at("records").at(0).contains("rules"));
}

TEST_CASE("only a run's own failure reaches its parent or a waiter as a rejection") {
  const bool is_child = GENERATE(true, false);
  const std::string fate = GENERATE("fails", "terminated", "deleted", "wrong key");
  CAPTURE(is_child, fate);
  run_tree s;
  // A child's key must be free, and an awaited run must exist.
  if (is_child == (fate == "wrong key")) s.command("b", "start");
  s.begin("a", {is_child ? child_step(1, "b")
                         : named_step(1, "call", "troupe_run_result",
                                      {{"type", "Flow"}, {"key", "b"}})});
  if (fate == "fails") s.play("b", {end_record("failed")});
  if (fate == "terminated") s.operate(actor_action::terminate_run, "b");
  if (fate == "deleted") s.operate(actor_action::erase, "b");
  const auto result = s.last_record("a");
  CHECK(result.at("state") == "failed");
  CHECK(result.contains("threw") == (fate != "fails"));
}

TEST_CASE("a call that an operator purges is no rejection") {
  run_tree s;
  s.begin("a", {named_step(1, "call", "count", {{"type", "Log"}, {"key", "l"}})});
  REQUIRE(s.apply(control_command{actor_action::purge, {"Log", "l"}}).success);
  s.advance(1);
  CHECK(s.last_record("a").at("threw") == true);
}

TEST_CASE("resume starts a child whose key has become free") {
  run_tree s;
  s.command("b", "start");
  s.begin("a", {child_step(1, "b")});
  s.play("a", {R"({"kind":"end","phase":"stuck","error":"in use","steps":[1]})"});
  s.operate(actor_action::erase, "b");
  s.command("a", "resume");
  CHECK(s.phase("b") == "running");
  CHECK(s.state_of("a", 1) == "pending");
}

TEST_CASE("resume repeats a rejected undo step, but no other rejected step") {
  const bool is_undo_step = GENERATE(true, false);
  run_tree s;
  s.begin("a", {named_step(1, "effect", "refund", {{"shielded", is_undo_step}}), attempt_record(1),
                result_record(1, "failed"), deliver_record(1),
                R"({"kind":"end","phase":"stuck","error":"declined","steps":[1]})"});
  CHECK(s.status_of("a").at("waiting_for").size() == (is_undo_step ? 1U : 0U));
  s.command("a", "resume");
  CHECK(s.state_of("a", 1) == (is_undo_step ? "pending" : "failed"));
}

TEST_CASE("the sleep before the undo steps lasts until no attempt or call is in flight") {
  run_tree s;
  s.begin("a", {running_effect(1), named_step(2, "call", "count", {{"type", "Log"}, {"key", "l"}}),
                begins_undoing, stopping_step(3)});
  s.play("a", {result_record(1)});
  CHECK(s.state_of("a", 3) == "pending");
  s.finish(s.turn_of("l"), R"([{"value":7}])");
  s.advance(1);
  CHECK(s.state_of("a", 3) == "completed");
}

TEST_CASE("a stopped child undoes itself only when its parent decides") {
  run_tree s;
  s.begin("a", {child_step(1, "b")});
  s.command("a", "cancel");
  REQUIRE(s.status_of("b").at("cancel_requested") == true);
  s.play("b", {running_effect(1), begins_undoing, stopping_step(2)});
  CHECK(s.state_of("a", 1) == "pending");
  s.play("b", {result_record(1)});
  CHECK(s.last_record("a").at("state") == "abandoned");
  CHECK(s.last_record("a").at("held") == true);
  s.restart();
  s.advance(an_hour_ms);
  REQUIRE(s.state_of("b", 2) == "pending");

  SECTION("the parent asks") {
    s.play("a", {begins_undoing, stopping_step(2)});
    s.play("a", {undo_of_child(3, 1, "b")});
    REQUIRE(s.state_of("b", 2) == "completed");
    s.play("b", {fails_undone});
    CHECK(s.state_of("a", 3) == "completed");
  }
  SECTION("the parent completes without it") {
    s.play("a", {end_record("completed")});
    REQUIRE(s.state_of("b", 2) == "completed");
    s.play("b", {fails_undone});
    CHECK(s.phase("a") == "completed");
    REQUIRE(s.dead_letters().size() == 1);
    CHECK_THAT(s.dead_letters().front().reason.message, Catch::Contains("child Flow/b"));
  }
  SECTION("the parent is terminated") {
    s.operate(actor_action::terminate_run, "a");
    CHECK(s.error_of("b") == terminated_with_parent);
    CHECK(s.state_of("b", 2) == "abandoned");
  }
}

TEST_CASE("a completed child in which something runs is reopened only if it will be undone") {
  const bool is_given_up = GENERATE(true, false);
  run_tree s;
  s.begin("a", {child_step(1, "b"), child_step(2, "c")});
  s.play("b", {running_effect(1), returns_with_undo});
  s.play("c", {end_record("completed")});
  s.command("a", "cancel");
  REQUIRE(s.phase("b") == "completed");
  s.play("a",
         {is_given_up ? R"({"kind":"give_up","steps":[1]})" : begins_undoing, stopping_step(3)});
  REQUIRE(s.phase("b") == "running");
  CHECK(s.last_record("b").at("demanded") == true);
  s.play("b", {begins_undoing, stopping_step(2)});
  CHECK(s.state_of("a", 3) == "pending");
  s.play("b", {result_record(1)});
  CHECK(s.state_of("a", 3) == "completed");
  CHECK(s.state_of("b", 2) == "pending");
  s.play("a", {undo_of_child(4, 1, "b")});
  CHECK(s.state_of("b", 2) == "completed");
}

TEST_CASE("giving up a child stops no other, also if it completes with a step in flight") {
  run_tree s;
  s.begin("a", {child_step(1, "b"), child_step(2, "c"), R"({"kind":"give_up","steps":[1]})"});
  CHECK(s.status_of("b").at("cancel_requested") == true);
  CHECK(s.status_of("c").at("cancel_requested") == false);
  s.play("b",
         {step_record(1, "effect", R"(,"shielded":true)"), attempt_record(1), returns_with_undo});
  CHECK(s.state_of("a", 1) == "completed");
  CHECK(s.phase("b") == "running");
  s.play("a", {stopping_step(3)});
  s.play("b", {result_record(1), begins_undoing, stopping_step(2)});
  CHECK(s.state_of("a", 3) == "completed");
  CHECK(s.dead_letters().empty());
}

TEST_CASE("a failed child tells its parent only when its last attempt has ended") {
  run_tree s;
  s.begin("a", {child_step(1, "b")});
  s.play("b", {running_effect(1), end_record("failed")});
  CHECK(s.state_of("a", 1) == "pending");
  const bool is_deleted = GENERATE(true, false);
  is_deleted ? s.operate(actor_action::erase, "b") : s.play("b", {result_record(1)});
  CHECK(s.last_record("a").at("state") == "failed");
  CHECK(s.last_record("a").contains("threw") == is_deleted);
}

TEST_CASE("a stopped child that undoes nothing reports an effect that may have run") {
  const std::string outcome = GENERATE("uncertain", "failed");
  run_tree s;
  s.begin("a", {child_step(1, "b")});
  s.play("b", {running_effect(1)});
  s.command("a", "cancel");
  s.play("b", {result_record(1, outcome), deliver_record(1), end_record("failed")});
  CHECK(s.state_of("a", 1) == "abandoned");
  REQUIRE(s.dead_letters().size() == (outcome == "uncertain" ? 1U : 0U));
  if (outcome == "uncertain") {
    CHECK_THAT(s.dead_letters().front().reason.message, Catch::Contains("may have taken effect"));
  }
}

TEST_CASE("no cancellation undoes a run that is stuck in a shield") {
  // The first step has trouble, the second is pending, and the third is the last. 0 is none.
  const auto shielded = GENERATE(0U, 1U, 2U, 3U);
  const std::string cancelled = GENERATE("a", "b");
  CAPTURE(shielded, cancelled);
  const auto effect = [&](std::uint32_t number) {
    return named_step(number, "effect", "ship", {{"shielded", number == shielded}});
  };
  run_tree s;
  s.begin("a", {child_step(1, "b")});
  s.play("b", {effect(1), attempt_record(1), effect(2), effect(3), attempt_record(3),
               result_record(3), result_record(1, "uncertain"),
               R"({"kind":"end","phase":"stuck","error":"outage\nat ship","steps":[1],
                   "can_undo":true})"});
  s.command(cancelled, "cancel");
  s.command("b", "cancel");
  CHECK(s.status_of("b").at("cancel_requested") == true);
  if (shielded == 0) {
    CHECK(s.last_record("b").at("undoes") == true);
    return;
  }
  CHECK(s.phase("b") == "stuck");
  CHECK(s.error_of("b") ==
        "outage\nthe run is stuck in a shield, so its cancellation waits; resume or terminate it\n"
        "at ship");
  s.command("b", "resume");
  CHECK(s.state_of("b", 1) == "pending");
  CHECK_FALSE(s.last_record("b").contains("undoes"));
}

TEST_CASE("a stopped child that gets stuck stays so until it is cancelled itself") {
  run_tree s;
  s.begin("a", {child_step(1, "b")});
  s.command("a", "cancel");
  s.play("b", {R"({"kind":"end","phase":"stuck","error":"outage","steps":[],"can_undo":true})"});
  s.command("a", "resume");
  s.play("a", {begins_undoing});
  CHECK(s.phase("b") == "stuck");
  s.command("b", "cancel");
  CHECK(s.phase("b") == "running");
}

TEST_CASE("a run whose child was terminated is stuck before its first undo step") {
  run_tree s;
  s.begin("a", {child_step(1, "b")});
  s.operate(actor_action::terminate_run, "b");
  if (GENERATE(true, false)) {
    s.play("a", {R"({"kind":"end","phase":"stuck","error":"terminated","steps":[1]})"});
    CHECK(s.status_of("a").at("waiting_for").empty());
    s.command("a", "resume");
  }
  s.play("a", {begins_undoing, stopping_step(2)});
  for (const auto* const command : {"cancel", "resume"}) {
    s.command("a", command);
    CHECK(s.phase("a") == "stuck");
    CHECK_THAT(s.error_of("a"), Catch::Contains("child Flow/b"));
    CHECK(s.state_of("a", 2) == "pending");
  }
}

TEST_CASE("a cancelled run whose function returns completes, and reports what it has lost") {
  const std::string lost = GENERATE("", "stopped step 1", "kept a step from starting");
  run_tree s;
  s.begin("a", {running_effect(1)});
  s.command("a", "cancel");
  const json end{{"kind", "end"},
                 {"phase", "completed"},
                 {"value", "x"},
                 {"refused", lost.starts_with("kept")}};
  s.play("a",
         {result_record(1, lost.starts_with("stopped") ? "abandoned" : "completed"), end.dump()});
  CHECK(s.phase("a") == "completed");
  REQUIRE(s.dead_letters().size() == (lost.empty() ? 0U : 1U));
  if (!lost.empty()) CHECK_THAT(s.dead_letters().front().reason.message, Catch::Contains(lost));
}

TEST_CASE("the status names a restart that has waited for an hour, and its child") {
  run_tree s;
  s.begin("a", {child_step(1, "b"), R"({"kind":"restart"})"});
  CHECK_THAT(s.error_of("a"), Catch::Contains("Flow/b"));
  s.advance(an_hour_ms / 2);
  CHECK(s.status().restart_waits.count == 0);
  s.advance(an_hour_ms);
  s.advance(2 * an_hour_ms);
  const auto waits = s.status().restart_waits;
  CHECK(waits.count == 1);
  CHECK(waits.run == "Flow/a");
  CHECK_THAT(waits.why, Catch::Contains("Flow/b"));
  s.play("b", {end_record("completed")});
  CHECK(s.status().restart_waits.count == 0);
  CHECK(s.status().restart_waits.run.empty());
  CHECK(s.error_of("a").empty());
}

TEST_CASE("a worker's undo step marks the step that it names") {
  run_tree s;
  const auto work = [&] {
    json_form form;
    form.explains_run = true;
    const auto found = s.search({.query = actor_query{{"Flow", "a"}, "steps", "\x80"}});
    const auto reply = decode_reply<call_reply>(found.reply).value();
    const auto& active = s.app->schema;
    const auto page = json::parse(
        value_to_json(active, active.actors.at("Flow").handlers.at("steps").result, reply.value,
                      json_output_bytes_max, form)
            .value());
    std::string all;
    for (const auto& step : page.at("steps")) all += step.value("work", "-") + ' ';
    return all;
  };
  s.begin("a", {running_effect(1), result_record(1), running_effect(2), result_record(2),
                begins_undoing, stopping_step(3)});
  SECTION("the step exists") {
    s.play("a", {named_step(4, "effect", "refund", {{"undoes", 1}, {"shielded", true}}),
                 attempt_record(4)});
    CHECK(work() == "undo_unfinished - - - ");
    s.play("a", {result_record(4), fails_undone});
    s.restart();
    CHECK(work() == "undone kept - - ");
    CHECK_FALSE(flow_query(s, "a", "steps").at("steps").at(0).contains("work"));
  }
  SECTION("it has not started") {
    s.append("a", named_step(4, "effect", "refund", {{"undoes", 4}}));
    CHECK(s.phase("a") == "stuck");
  }
}

TEST_CASE("a held child counts as unfinished until its parent has ended") {
  run_tree s;
  s.begin("a", {child_step(1, "b")});
  s.play("b", {returns_with_undo});
  CHECK(s.status().runs.at(0).running == 2);
  s.play("a", {end_record("completed")});
  CHECK(s.status().runs.empty());
}

TEST_CASE("from level 8, a start that a run or actor sends in vain is a dead letter") {
  const bool is_new = GENERATE(true, false);
  live_shard s(is_new ? codec::group_level::level_8 : codec::group_level::level_7);
  const auto starts_b = [](std::uint32_t number) {
    return named_step(number, "send", "start", {{"type", "Flow"}, {"key", "b"}});
  };
  s.start("a", starts_b(1) + ',' + starts_b(2));
  s.advance(1);
  REQUIRE(s.dead_letters().size() == (is_new ? 1U : 0U));
  if (is_new) CHECK_THAT(s.dead_letters().front().reason.message, Catch::Contains("no run"));
}

}  // namespace troupe::durable::worker_test
