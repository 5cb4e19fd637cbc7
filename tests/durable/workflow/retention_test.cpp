// What a change of the retention does to finished runs, and the times that it reads from them.
#include <catch2/catch.hpp>

#include "durable/shard/types/stored_run.hpp"
#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {
namespace {

struct state_of_sdk_run {
  std::string phase;
  std::string journal;
  TROUPE_FIELDS(state_of_sdk_run, phase, journal)
};

}  // namespace

TEST_CASE("a shorter retention applies to finished runs, and counts from their end") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.count == 1) w.sleep(10h).get();
    return "done";
  };
  scripted_cluster c(body, scripted_app({.workflow_retention = 24h}), at_level(4));
  const auto phase_of = [&](const char* key) { return c.status(key).phase; };
  REQUIRE(c.sim.call(c.sim.ref<scripted>("old"), job{}));
  REQUIRE(c.sim.call(c.sim.ref<scripted>("asleep"), job{"", 1}));
  c.sim.run_for(2h);
  REQUIRE(c.sim.call(c.sim.ref<scripted>("recent"), job{}));
  c.sim.run_for(30min);

  c.sim.rolling_upgrade(scripted_app({.version = 2, .workflow_retention = 1h}));
  c.sim.run_for(1min);
  CHECK(phase_of("old").empty());
  CHECK(phase_of("recent") == "completed");
  c.sim.run_for(30min);
  CHECK(phase_of("recent").empty());
  CHECK(phase_of("asleep") == "running");
}

TEST_CASE("the times of an SDK's own run are those of its journal's outermost object") {
  const auto facts_of = [](const char* phase, const std::string& journal) {
    return durable::read_stored_run(durable::encode_value(state_of_sdk_run{phase, journal}));
  };
  const std::string journal =
      GENERATE(R"({"started":5,"ended": 7,"input":{"started":1,"x":NaN},"id":"\",\"ended\":2"})",
               R"({"id":"{\\","startedMs":5,"endedMs":7,"steps":[{"startedMs":1,"endedMs":2}]})");
  CHECK(facts_of("failed", journal).started_ms == 5U);
  CHECK(facts_of("failed", journal).ended_ms == 7U);
  CHECK_FALSE(facts_of("running", journal).ended_ms);
  for (std::size_t size = 0; size < journal.size(); ++size) {
    CHECK(facts_of("failed", journal.substr(0, size)).started_ms.value_or(5) == 5U);
  }
}

}  // namespace troupe::workflow_test
