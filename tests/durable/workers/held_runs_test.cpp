// How a shard and a relay keep a run from code that is too old for it.
#include "durable/workflow/held_runs.hpp"

#include <catch2/catch.hpp>

#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test::held_runs {
namespace {

/// Version 2 adds `extra` to the input, the signal and the result of Log.go.
registration_ptr app_of(std::uint32_t version, bool is_live = true) {
  auto described = live_app(version);
  described["live_runs"] = is_live;
  described["actors"]["Log"]["handlers"]["go"] = {{"kind", "api"},
                                                  {"result", {{"struct", "Quote"}}}};
  described["structs"]["Quote"] = json::object();
  described["actors"]["Flow"]["handlers"]["go"]["params"]["how"] = {{"type", "json"}};
  described["json_schemas"]["Flow.go/how"] = json::parse(R"({"properties":{"cents":{}}})");
  if (version == 1) return registered(described);
  auto& handlers = described["actors"]["Flow"]["handlers"];
  described["structs"]["Quote"]["extra"] = handlers["start"]["params"]["extra"] =
      handlers["go"]["params"]["extra"] = {{"type", "int64"}};
  return registered(described);
}

struct two_versions : live_shard {
  explicit two_versions(bool is_live = true)
      : live_shard(app_of(1, is_live)), second(app_of(2, is_live)) {}

  void activate(const registration_ptr& wanted) {
    const activation_request by{"ann", "", true, wanted == second ? "" : wanted->encoded_schema};
    REQUIRE(apply(declare_command{second->encoded_schema, {}, by}).success);
    app = wanted;
  }
  /// Offers the run to a worker of version 1. Returns whether it is held instead.
  bool is_held(const std::string& key) {
    auto read = search({.runs = {{{"Flow", key}}}}).turns.at(0);
    read.basis.version = 1;
    read.lease = index;
    const auto returned = write_exchange(*first, {{read}}, {}).left_out;
    if (returned.empty()) return false;
    REQUIRE(apply(command_of({{returned.front().turn}})).success);
    CHECK(summary.turns.runs.at(0).queue == (queue_of_version(2, false) | held_queue_bit));
    CHECK(status_of(key)["phase"] == "running");
    return true;
  }

  const registration_ptr first = app;
  const registration_ptr second;
};

}  // namespace

TEST_CASE("a held run gives up its permits, and asks for them again when its version returns") {
  const auto limited = step_record(1, "effect", R"(,"limit":{"name":"db","max":1})");
  two_versions s;
  s.activate(s.second);
  s.start("new", limited);
  s.activate(s.first);
  s.start("old", limited);
  CHECK(s.news("old") == "(no turn)");
  REQUIRE(s.is_held("new"));
  CHECK(s.news("old") == "ready");
  s.append("old", attempt_record(1) + ',' + result_record(1));
  s.restart();
  s.activate(s.second);
  s.append("new", "");
  CHECK(s.news("new") == "ready");
}

TEST_CASE("the shard takes no append from a new owner that is older than the run") {
  two_versions s;
  s.activate(s.second);
  s.send("a", "start");
  s.activate(s.first);
  auto read = s.search({.runs = {{{"Flow", "a"}}}}).turns.at(0);
  read.basis.version = 1;
  read.state.clear();  // as if it had been read at level 4
  const auto turn = turns_as_json(*s.first, {read}).at(0);
  s.finish_run(turn, {{"position", turn["run"]["position"]},
                      {"records", json::array({json::parse(end_record("completed"))})}});
  CHECK(s.status_of("a")["phase"] == "running");
  CHECK(is_held_queue(s.summary.turns.runs.at(0).queue));
}

TEST_CASE("an old run leaves its version only for a signal in which a later field is set") {
  two_versions s;
  s.start("a", step_record(1, "signal"));
  s.activate(s.second);
  s.send("a", "go", {{"text", "known"}});
  CHECK_FALSE(s.is_held("a"));
  s.send("a", "go", {{"extra", 1}});
  CHECK(s.is_held("a"));
  s.append("a", end_record("stuck"));
  CHECK(s.summary.turns.runs.at(0).queue == no_queue);  // version 1 cannot help
}

TEST_CASE("a signal with an unknown member in a json value holds a run only after going back") {
  two_versions s;
  s.start("a", step_record(1, "signal"));
  s.start("b", step_record(1, "signal"));
  s.activate(s.second);
  s.send("a", "go", json::parse(R"({"how":{"cents":500,"discount":400}})"));
  s.send("b", "go", json::parse(R"({"how":{"cents":500}})"));
  CHECK_FALSE(s.is_held("a"));
  s.activate(s.first);
  CHECK(s.is_held("a"));
  CHECK_FALSE(s.is_held("b"));
}

TEST_CASE("an old owner reports its attempt before such a signal takes the run away") {
  two_versions s;
  s.start("a", step_record(1, "effect") + ',' + attempt_record(1));
  s.activate(s.second);
  s.send("a", "go", {{"extra", 1}});
  s.app = s.first;
  CHECK(s.news("a") == "resume");
  const auto turn = s.turn("a");
  s.finish_run(turn, {{"position", turn["run"]["position"]},
                      {"records", json::array({json::parse(result_record(1))})},
                      {"release", true}});
  CHECK(s.is_held("a"));
  s.app = s.second;
  CHECK(s.news("a") == "start step attempt signal result");
}

TEST_CASE("a call's result with a later field holds an old run only after going back") {
  two_versions s;
  s.start("a", step_record(1, "call", R"(,"type":"Log","key":"q")"));
  s.activate(s.second);
  s.finish(s.turn_of("q"), R"([{"value":{"extra":1}}])");
  CHECK_FALSE(s.is_held("a"));
  s.activate(s.first);
  CHECK(s.is_held("a"));
}

TEST_CASE("after going back, a resume, a restart or a child does not lower a run's version") {
  two_versions s;
  s.activate(s.second);
  s.start("resumed", end_record("stuck"));
  s.send("restarted", "start");
  s.send("parent", "start");
  s.activate(s.first);
  s.send("resumed", "resume");
  s.app = s.second;
  s.append("restarted", R"({"kind":"restart","input":{}})");
  s.append("parent",
           step_record(1, "child", R"(,"type":"Flow","key":"child","params":{"extra":1})"));
  for (const auto* const key : {"resumed", "restarted", "child"}) {
    CAPTURE(key);
    CHECK(s.status_of(key)["version"] == 2);
    CHECK(s.is_held(key));
  }
}

TEST_CASE("a later version's run on an SDK's own engine waits too") {
  two_versions s(false);
  const auto found = [&s] { return s.search({{{{"Flow", "a"}}}}); };
  s.activate(s.second);
  s.send("a", "start");
  s.finish(turns_as_json(*s.app, found().turns).at(0),
           R"([{"state":{"phase":"running","version":2}}])");
  s.activate(s.first);
  s.send("a", "go");
  CHECK((found().turns.empty() && found().held.size() == 1));
  s.activate(s.second);
  CHECK(found().turns.size() == 1);
}

}  // namespace troupe::durable::worker_test::held_runs
