// Limits across an app, and effects that run at most once.
#include <catch2/catch.hpp>
#include <map>
#include <string>
#include <vector>

#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {

namespace {

app limited_app() {
  return scripted_app<stopping>().actors<step_limits>().shards(4);
}

/// The job's text is that of its effect, and its count is the limit's key.
std::string limited_echo(workflow& w, const job& input) {
  return w.effect(echo{input.text}, {"mail", 2, std::to_string(input.count)}).get();
}

struct limited_cluster : scripted_cluster {
  explicit limited_cluster(script body = limited_echo)
      : scripted_cluster(std::move(body), limited_app(), at_level(4)) {}

  void start(const std::string& text, int tenant = 0) {
    REQUIRE(sim.call(sim.ref<scripted>(text), job{text, tenant}));
    sim.run_for(200ms);
  }
  void order(durable::actor_action action, const std::string& key) {
    const durable::shard_command command = durable::control_command{action, {"scripted", key}};
    const auto shard = static_cast<int>(durable::shard_of("scripted", key, 4));
    REQUIRE(sim.await(sim.shard_group(shard).propose(durable::encode(command))));
    sim.run_for(500ms);
  }
};

}  // namespace

TEST_CASE("a limit holds across runs, shards and failovers, and separately for each key") {
  limited_cluster c;
  c.down = {"a", "b", "c"};
  for (const char* text : {"a", "b", "c", "d"}) c.start(text);
  c.start("other", 1);
  c.sim.kill(c.sim.leader());
  c.sim.run_for(3s);
  CHECK(c.echoes() == "a b other ");
  c.down.erase("b");
  c.sim.run_for(2s);
  CHECK(c.echoes() == "a b other c ");
  c.down.clear();
  CHECK(c.end("d") == "completed: d");
}

TEST_CASE("a permit returns however its step ends, and a step that gives up waiting takes none") {
  limited_cluster c;
  c.down = {"a", "b", "e", "f"};
  for (const char* text : {"a", "b", "c", "d", "e", "f", "g"}) c.start(text);
  REQUIRE(c.sim.call(c.sim.ref<scripted>("c"), workflow::cancel{}));
  CHECK(c.end("c") == "failed: the run was cancelled");
  c.order(durable::actor_action::erase, "d");
  c.order(durable::actor_action::terminate_run, "a");
  c.order(durable::actor_action::erase, "b");
  CHECK(c.echoes() == "a b e f ");
  // The retries of e end, and then g gets its permit.
  CHECK_THAT(c.end("e"), Contains("stuck"));
  CHECK(c.end("g") == "completed: g");
  c.down.clear();
  REQUIRE(c.sim.call(c.sim.ref<scripted>("e"), workflow::resume{}));
  CHECK(c.end("e") == "completed: e");
  CHECK(c.echoes() == "a b e f g ");  // with the same key
}

TEST_CASE("limited steps outlive the end or the restart of their run") {
  const bool restarts = GENERATE(false, true);
  limited_cluster c([&](workflow& w, const job& input) -> std::string {
    if (input.count == 1) return "again";
    for (const char* text : {"x", "y", "z"}) static_cast<void>(w.effect(echo{text}, {"one", 1}));
    if (restarts) w.restart(job{"", 1});
    return "once";
  });
  CHECK(c.start_and_end() == (restarts ? "completed: again" : "completed: once"));
  c.sim.run_for(2s);
  CHECK(c.echoes() == "x y z ");
}

TEST_CASE("a limit may change during a run, and resume keeps one request for its permit") {
  bool is_limited = true;
  limited_cluster c([&](workflow& w, const job& input) {
    return is_limited ? limited_echo(w, input) : w.effect(echo{input.text}).get();
  });
  c.down = {"a", "b"};
  for (const char* text : {"a", "b", "c"}) c.start(text);
  REQUIRE(c.sim.call(c.sim.ref<scripted>("c"), workflow::resume{}));
  c.sim.run_for(1s);
  is_limited = false;
  c.down.clear();
  CHECK(c.end("c") == "completed: c");
  CHECK(c.echoes() == "a b c ");
}

TEST_CASE("a limit that cannot work makes the run stuck, and says why") {
  const auto end_of = [](const app& tested, const step_limit& limit, int level = 4) {
    scripted_cluster c([&](workflow& w, const job&) { return w.effect(echo{}, limit).get(); },
                       tested, at_level(level));
    return c.start_and_end();
  };
  const auto with_limits = scripted_app().actors<step_limits>();
  CHECK_THAT(end_of(scripted_app(), {"a", 1}), Contains("add actors<troupe::step_limits>()"));
  CHECK_THAT(end_of(with_limits, {"a", 0}), Contains("from 1 to 1,000,000, not 0"));
  CHECK_THAT(end_of(with_limits, {"a/b", 1}), Contains("a name without /"));
  CHECK_THAT(end_of(with_limits, {"a", 1, std::string(256, 'k')}), Contains("name with its key"));
  CHECK_THAT(end_of(with_limits, {"a", 1}, 3), Contains("feature level 4"));
}

TEST_CASE("an effect with at_most_once is never repeated, whenever its leader fails") {
  const auto once = app("jobs").workflows<scripted>().effect<echo>(
      [](const echo&, const attempt&) { return std::string(); }, {.at_most_once = true});
  std::map<std::string, int> ends;
  for (int delay_ms = 0; delay_ms < 60; delay_ms += 2) {
    scripted_cluster c([](workflow& w, const job&) { return w.effect(echo{"pay"}).get(); }, once,
                       at_level(4));
    int attempts = 0;
    c.sim.stub<echo>([&](const echo&, const attempt&) { return std::to_string(++attempts); });
    c.send(job{});
    c.sim.run_for(std::chrono::milliseconds{delay_ms});
    c.sim.kill(c.sim.leader());
    const auto end = c.end();
    CHECK(attempts <= 1);
    ++ends[end.find("an earlier leader may have run it") != std::string::npos ? "unknown" : end];
  }
  CHECK(ends.size() == 2);
  CHECK(ends["unknown"] > 0);
  CHECK(ends["completed: 1"] > 0);
}

TEST_CASE("an effect with at_most_once is not retried, and does not run below level 4") {
  const auto once = app("jobs").workflows<scripted>().effect<echo>(
      [](const echo&, const attempt&) { return std::string(); }, {.at_most_once = true});
  const int level = GENERATE(3, 4);
  scripted_cluster c([](workflow& w, const job&) { return w.effect(echo{}).get(); }, once,
                     at_level(level));
  int attempts = 0;
  c.sim.stub<echo>([&](const echo&, const attempt&) -> std::string {
    throw std::runtime_error("down " + std::to_string(++attempts));
  });
  CHECK_THAT(c.start_and_end(), Contains(level == 3 ? "needs feature level 4" : "down 1"));
  CHECK(attempts == level - 3);
}

}  // namespace troupe::workflow_test
