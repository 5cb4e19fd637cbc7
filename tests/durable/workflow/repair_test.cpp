// What feature level 5 changes about repairing, undoing and ending a run.
#include <catch2/catch.hpp>
#include <string>

#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {

TEST_CASE("resume repeats a step with at_most_once only if its error has stopped the run") {
  const bool rethrows = GENERATE(true, false);
  const auto once = app("jobs").workflows<interrupting>().effect<echo>(
      [](const echo&, const attempt&) { return std::string(); }, {.at_most_once = true});
  const auto body = [&](workflow& w, const job&) {
    static_cast<void>(w.effect(echo{"unread"}));
    try {
      return w.effect(echo{"pay"}).get();
    } catch (const step_uncertain&) {
      if (rethrows) throw;
    }
    throw std::logic_error("a bug");
  };
  scripted_cluster c(body, once, at_level(5));
  c.down = {"unread", "pay"};
  c.start_and_end();
  c.sim.run_for(1s);
  CHECK(c.status().waiting_for.size() == (rethrows ? 1 : 0));
  c.down.clear();
  c.send(workflow::resume{});
  CHECK(c.end() == (rethrows ? "completed: pay" : "stuck: the workflow threw: a bug"));
  CHECK(c.steps().steps.at(0).state == "uncertain");
}

TEST_CASE("resume does not repeat an unread step with at_most_once that an operator cancelled") {
  const auto once = app("jobs").workflows<interrupting>().effect<echo>(
      [](const echo&, const attempt&) { return std::string(); },
      {.retries = 100, .at_most_once = true});
  const auto body = [&](workflow& w, const job&) {
    static_cast<void>(w.effect(echo{"unread"}));
    return w.effect(echo{"pay"}).get();
  };
  scripted_cluster c(body, once, at_level(5));
  c.down = {"unread", "pay"};
  c.send(job{});
  c.sim.run_for(1s);
  const auto shard = c.sim.shard_group(0);
  const auto listed = c.sim.await(shard.query(durable::encode(durable::effects_query{})));
  const auto effects = durable::decode_reply<durable::work_reply>(listed->data.view())->items;
  REQUIRE(effects.size() == 2);
  for (const auto& effect : effects) {
    REQUIRE(c.sim.await(shard.propose(durable::encode(durable::cancel_effect_command{effect.id}))));
  }
  REQUIRE(c.end().starts_with("stuck"));
  c.down.clear();
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: pay");
  CHECK(c.steps().steps.at(0).state == "uncertain");
}

TEST_CASE("from level 5, now() catches up where a resumed function was stuck") {
  const int level = GENERATE(4, 5);
  bool is_fixed = false;
  const auto body = [&](workflow& w, const job&) {
    const auto closes = w.now() + 100s;
    if (!is_fixed) throw std::logic_error("a bug");
    const auto left = closes - w.now();
    w.sleep(left).get();
    return std::to_string(left / 10s);
  };
  scripted_cluster c(body, scripted_app(), at_level(level, 1));
  c.start_and_end();
  c.sim.run_for(65s);
  is_fixed = true;
  c.send(workflow::resume{});
  CHECK(c.end() == (level == 5 ? "completed: 3" : "completed: 10"));
}

TEST_CASE("cancel undoes a stuck run under the rule stop, or if resume cannot repeat its step") {
  const bool stops = GENERATE(true, false);
  const bool has_bug = GENERATE(true, false);
  const auto body = [&](workflow& w, const job&) {
    try {
      return w.effect(echo{"a"}).undo(echo{"-a"}).get();
    } catch (const step_uncertain&) {
      w.effect(echo{"alert"}).get();
      if (has_bug) throw std::logic_error("a bug");
      throw;
    }
  };
  scripted_cluster c(body, stops ? scripted_app<stopping>() : scripted_app(), at_level(5, 1));
  c.down = {"a"};
  const auto stuck = c.start_and_end();
  c.send(workflow::cancel{});
  const bool is_undone = stops || !has_bug;
  CHECK(c.end() == (is_undone ? "failed: the run was cancelled" : stuck));
  CHECK(c.echoes() == (is_undone ? "a alert -a " : "a alert "));
}

TEST_CASE("from level 5, a rejected step is undone if an earlier attempt has an unknown outcome") {
  const int level = GENERATE(4, 5);
  const std::string between = GENERATE("retry", "failover", "resume");
  scripted_cluster c(
      [](workflow& w, const job&) { return w.effect(echo{"declined"}).undo(echo{"undo"}).get(); },
      scripted_app(), at_level(level));
  c.down = {"declined"};
  c.send(job{});
  c.sim.run_for(between == "resume" ? 12s : 1s);
  if (between == "failover") c.sim.kill(c.sim.leader());
  c.down.clear();
  if (between == "resume") c.send(workflow::resume{});
  CHECK(c.end() == "failed: no funds");
  CHECK(c.echoes().ends_with("undo ") == (level == 5));
}

TEST_CASE("a step that waits for a permit outlasts the retention, but not the start of undoing") {
  const bool fails = GENERATE(true, false);
  const auto body = [&](workflow& w, const job&) {
    w.effect(echo{"a"}).undo(echo{"-a"}).get();
    for (const char* text : {"b", "c"}) static_cast<void>(w.effect(echo{text}, {"mail", 1}));
    w.sleep(1s).get();
    if (fails) throw step_failed("no");
    return "";
  };
  scripted_cluster c(body, scripted_app({.workflow_retention = 1s}).actors<step_limits>(),
                     at_level(5, 1));
  c.down = {"b"};
  c.send(job{});
  c.sim.run_for(5s);
  c.down.clear();
  c.sim.run_for(2s);
  CHECK(c.echoes() == (fails ? "a b -a " : "a b c "));
  CHECK(c.status().phase.empty());
}

TEST_CASE("from level 5, restart reports an unread failure, also a later one") {
  const int level = GENERATE(4, 5);
  const bool is_late = GENERATE(true, false);
  const auto body = [&](workflow& w, const job& input) -> std::string {
    if (input.count == 0) {
      static_cast<void>(w.effect(echo{"declined"}));
      if (!is_late) w.sleep(1s).get();
      w.restart(job{"", 1});
    }
    return "done";
  };
  scripted_cluster c(body, scripted_app(), at_level(level, 1));
  CHECK(c.start_and_end() == "completed: done");
  c.sim.run_for(1s);
  CHECK(c.sim.pending().dead_letters == (level == 5 ? 1U : 0U));
}

TEST_CASE("from level 5, undoing stops an effect that waits for its type's concurrency") {
  const int level = GENERATE(4, 5);
  const auto serial = app("jobs").workflows<interrupting>().effect<echo>(
      [](const echo&, const attempt&) { return std::string(); }, {.concurrency = 1});
  const auto body = [](workflow& w, const job&) -> std::string {
    w.effect(echo{"a"}).undo(echo{"-a"}).get();
    w.sleep(1s).get();
    for (const char* text : {"b", "c"}) static_cast<void>(w.effect(echo{text}));
    throw step_failed("no");
  };
  scripted_cluster c(body, serial, at_level(level, 1));
  CHECK(c.start_and_end() == "failed: no");
  c.sim.run_for(5s);
  CHECK(c.echoes() == (level == 5 ? "a b -a " : "a b c -a "));
  CHECK(c.sim.pending().dead_letters == (level == 5 ? 1U : 0U));
}

}  // namespace troupe::workflow_test
