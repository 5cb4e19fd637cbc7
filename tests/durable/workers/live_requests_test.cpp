// Progress, a start with a signal, and steps that query an actor or await another run.
#include <catch2/catch.hpp>

#include "durable/call_lookup.hpp"
#include "durable/encoding/json.hpp"
#include "durable/encoding/openapi.hpp"
#include "durable/encoding/start_signal.hpp"
#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

registration_ptr app_with_progress() {
  auto described = live_app();
  for (const auto* const name : {"Status", "Event"}) {
    described["structs"][name]["progress"]["type"]["optional"] = "string";
  }
  return registered(described);
}

std::string progress_record(const std::string& value) {
  return json{{"kind", "progress"}, {"value", value}}.dump();
}

call_command start_with_go(const live_shard& s, const std::string& plan, const std::string& text) {
  const start_signal both{raft::bytes(flow_call(*s.app, "a", "start", {{"plan", plan}}).message),
                          raft::bytes(flow_call(*s.app, "a", "go", {{"text", text}}).message)};
  return {{"Flow", "a"}, start_signal_name("go"), encode_value(both)};
}

std::string first_call_record(const char* type, const char* key, const char* name) {
  return json{{"kind", "step"}, {"step", 1},  {"do", "call"},
              {"type", type},   {"key", key}, {"name", name}}
      .dump();
}

std::string await_record(const char* key) {
  return first_call_record("Flow", key, "troupe_run_result");
}

json newest_record(live_shard& s, const std::string& key) {
  s.advance(0);
  return s.turn(key).at("run").at("records").back();
}

}  // namespace

TEST_CASE("progress is published once for each value, and outlasts a restart and the end") {
  live_shard s(app_with_progress());
  const auto cursor = s.send("a", "start").cursor;
  CHECK(s.status_of("a").at("progress").is_null());
  s.append("a", progress_record("half") + ',' + progress_record("half") + R"(,{"kind":"restart"})");
  const auto events =
      s.read<poll_reply>(poll_query{.actor = {"Flow", "a"}, .after = cursor}).events;
  REQUIRE(events.size() == 1);
  const auto& active = s.app->schema;
  const auto event = value_to_json(active, active.actors.at("Flow").event, events[0].value).value();
  CHECK(json::parse(event).at("progress") == "half");
  s.restart();
  s.append("a", end_record("completed") + ',' + progress_record("late"));
  CHECK(s.status_of("a").at("progress") == "half");
  CHECK(s.status_of("a").at("result") == "x");
  s.start("b", progress_record(std::string(20'000, 'x')));
  CHECK(s.status_of("b").at("phase") == "stuck");
}

TEST_CASE("progress, queries, awaiting and a result of 990,000 bytes need level 5") {
  const bool is_new = GENERATE(true, false);
  live_shard s(app_with_progress(), 0, {},
               is_new ? codec::group_level::level_5 : codec::group_level::level_4);
  const json large{{"kind", "end"}, {"phase", "completed"}, {"value", std::string(990'000, 'x')}};
  std::string key;
  for (const auto& record : {progress_record("half"), await_record("b"),
                             first_call_record("Log", "l", "count"), large.dump()}) {
    key += 'k';
    s.start(key, record);
    CHECK((s.status_of(key).at("phase") != "stuck") == is_new);
  }
  CHECK(s.apply(start_with_go(s, "p", "1")).success == is_new);
}

TEST_CASE("from level 5, a step that is delivered with an error becomes a dead letter") {
  const bool is_new = GENERATE(true, false);
  live_shard s(is_new ? codec::group_level::level_5 : codec::group_level::level_4);
  s.start("a", step_record(1, "effect") + ',' + attempt_record(1));
  const auto reported =
      result_record(1) + ',' + deliver_record(1, R"(,"peek":true,"error":"it was cancelled")");
  SECTION("before a restart") {
    s.append("a", reported + R"(,{"kind":"restart"})");
    CHECK(s.status_of("a").at("phase") == "running");
  }
  SECTION("after the end") {
    s.append("a", end_record("completed"));
    s.append("a", reported);
    CHECK(s.status_of("a").at("phase") == "completed");
  }
  const auto letters = s.dead_letters();
  REQUIRE(letters.size() == (is_new ? 1U : 0U));
  if (is_new) CHECK(letters.front().reason.message == "it was cancelled");
}

TEST_CASE("a start with a signal does both or neither, and only signals a run that exists") {
  live_shard s;
  CHECK(s.call(start_with_go(s, "p", std::string(600'000, 'x'))).failure.code ==
        error_code::too_large);
  CHECK(s.status_of("a").at("phase") == "");
  s.call(start_with_go(s, "p", "1"));
  s.call(start_with_go(s, "p", "2"));
  CHECK(s.news("a") == "start signal signal");
  CHECK(s.send("a", "start", {{"plan", "p"}}).failure.code == error_code::ok);
  s.append("a", end_record("completed"));
  CHECK(s.call(start_with_go(s, "p", "3")).failure.reason == error_reason::run_finished);
  for (const auto* const name : {"start.go", "start.cancel", "start.status", "start."}) {
    CHECK(s.apply(call_command{{"Flow", "b"}, name, "junk"}).code == error_code::invalid_argument);
  }
}

TEST_CASE("from level 8, a start says whether it has begun a run, and rejects another input") {
  const bool is_new = GENERATE(true, false);
  live_shard s(is_new ? codec::group_level::level_8 : codec::group_level::level_7);
  const auto response = [&](bool has_begun) {
    return is_new ? encode_value(has_begun) : std::string(encoded_nothing);
  };
  CHECK(s.call(start_with_go(s, "p", "1")).value == response(true));
  CHECK(s.call(start_with_go(s, "p", "2")).value == response(false));
  CHECK(s.send("a", "start", {{"plan", "p"}}).value == response(false));
  CHECK(s.send("b", "start").value == response(true));
  const auto other = s.call(start_with_go(s, "another", "3"));
  CHECK((other.failure.reason == error_reason::run_exists) == is_new);
  CHECK(s.status_of("a").at("queued_signals") == (is_new ? 2 : 3));
}

TEST_CASE("a step that awaits another run ends as that run does") {
  live_shard s;
  s.send("b", "start");
  s.start("a", await_record("b"));
  s.append("b", R"({"kind":"restart"})");
  s.advance(0);
  s.restart();
  CHECK(s.news("a") == "(no turn)");
  SECTION("completed, with more than one batch of responses") {
    const std::string value(300'000, 'x');
    s.start("second", await_record("b"));
    s.append("b", json{{"kind", "end"}, {"phase", "completed"}, {"value", value}}.dump());
    s.start("late", await_record("b"));
    for (const auto* const key : {"a", "second", "late"}) {
      CHECK((newest_record(s, key).at("value") == value));
    }
  }
  SECTION("failed, which is no dead letter if it is unread") {
    s.append("b", end_record("failed"));
    CHECK(newest_record(s, "a").at("error") == "x");
    s.append("a", end_record("completed"));
    CHECK(s.dead_letters().empty());
  }
  SECTION("deleted") {
    REQUIRE(s.apply(control_command{actor_action::erase, {"Flow", "b"}}).success);
    CHECK(newest_record(s, "a").at("state") == "failed");
    CHECK(s.status_of("b").at("phase") == "");
  }
}

TEST_CASE("a run cannot await itself or a run that does not exist") {
  for (const auto* const key : {"a", "missing"}) {
    live_shard s;
    s.start("a", await_record(key));
    CHECK(newest_record(s, "a").at("state") == "failed");
  }
}

TEST_CASE("a run's query waits in the actor's inbox, and is alone in its turn") {
  live_shard s;
  s.call(s.call_of("l", "before"));
  s.start("a", first_call_record("Log", "l", "count"));
  s.call(s.call_of("l", "after"));
  REQUIRE(s.turn_of("l").at("items").size() == 1);
  s.finish(s.turn_of("l"), R"([{"value":""}])");
  const auto query = s.turn_of("l");
  REQUIRE(query.at("items").size() == 1);
  CHECK(query.at("items").at(0).at("kind") == "query");
  SECTION("its value ends the step") {
    s.finish(query, R"([{"value":7}])");
    CHECK(newest_record(s, "a").at("value") == 7);
  }
  SECTION("it cannot change the actor") {
    s.finish(query, R"([{"value":7,"state":{"lines":["x"]}}])");
    CHECK(newest_record(s, "a").at("state") == "failed");
  }
}

TEST_CASE("from level 5, a lookup returns the stored response of a call, and never runs it") {
  const bool is_new = GENERATE(true, false);
  live_shard s(is_new ? codec::group_level::level_5 : codec::group_level::level_4);
  auto start = flow_call(*s.app, "a", "start");
  start.idempotency_key = "once";
  auto lookup = start;
  lookup.name.insert(0, 1, call_lookup_mark);
  CHECK(s.apply(lookup).code == error_code::invalid_argument);
  CHECK(s.status_of("a").at("phase") == "");
  s.call(start);
  CHECK(s.apply(lookup).success == is_new);
}

TEST_CASE("a worker offers checks only while its version is active") {
  const auto offers = [](std::uint32_t active_version) {
    relay workers{1};
    auto request = parse_as(registered(live_app(2)), {{"capacity", 1}, {"wait_ms", 9000}}).request;
    request.checked_types = "Flow";
    workers.exchange(1, request, 0);
    const take_reply versions{
        .newest_version = active_version, .shards = 1, .active_version = active_version};
    workers.taken(workers.take_output({1}, 0).takes.at(0).id, versions, take_wait_ms);
    return workers.take_output({1}, take_wait_ms).takes.at(0).request.checked_types == "Flow";
  };
  CHECK(offers(2));
  CHECK_FALSE(offers(1));
}

TEST_CASE("the OpenAPI document has a start with each signal") {
  auto described = live_app();
  described["actors"]["Flow"]["handlers"]["start"]["params"]["plan"]["required"] = true;
  const auto paths = json::parse(openapi_document(registered(described)->schema)).at("paths");
  const std::string prefix = "/actors/v1/logs/Flow/{key}/";
  const auto body_of = [&](const char* name) {
    const auto& content = paths.at(prefix + name).at("post").at("requestBody").at("content");
    return content.at("application/json").at("schema");
  };
  CHECK(body_of("start.go").at("properties").at("input") == body_of("start"));
  CHECK(body_of("start.go").at("properties").at("signal") == body_of("go"));
  CHECK(body_of("start.go").at("required") == json::array({"input"}));
  CHECK_FALSE(paths.contains(prefix + "start.cancel"));
}

}  // namespace troupe::durable::worker_test
