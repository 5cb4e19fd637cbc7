// A step's cancel() and cleanup(), and the effects that a restart leaves behind.
#include <catch2/catch.hpp>
#include <stdexcept>
#include <string>
#include <utility>

#include "tests/durable/shard/test_shard.hpp"
#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {

namespace {

struct cleanup_cluster : scripted_cluster {
  explicit cleanup_cluster(script body)
      : scripted_cluster(std::move(body), scripted_app<stopping>().actors<step_limits>(),
                         at_level(5)) {}
};

void call_and_drain(durable::shard_test::test_shard& s, const char* name) {
  s.call(durable::call_command{{"scripted", "r"}, name, std::string(durable::encoded_defaults)});
  s.drain();
}

}  // namespace

TEST_CASE("a cancelled step gets no further attempt, and is undone although its run completes") {
  cleanup_cluster c([](workflow& w, const job&) {
    w.effect(echo{"a"}).undo(echo{"-a"}).get();
    const auto slow = w.effect(echo{"slow"}).undo(echo{"-slow"});
    if (!slow.get_for(1s)) slow.cancel();
    w.signal<go>().get();
    return "done";
  });
  c.down = {"slow"};
  c.send(job{});
  c.sim.run_for(3s);
  CHECK(c.steps().steps.at(1).state == "uncertain");
  CHECK_FALSE(c.status().cancel_requested);
  c.sim.kill(c.sim.leader());
  c.send(go{});
  CHECK(c.end() == "completed: done");
  CHECK(c.echoes() == "a slow -slow ");
  CHECK(c.sim.pending().dead_letters == 0);
}

TEST_CASE("a cancelled step that has completed is undone or reported, unless its value is read") {
  const bool has_undo = GENERATE(true, false);
  const bool reads = GENERATE(true, false);
  cleanup_cluster c([&](workflow& w, const job&) -> std::string {
    const auto booked = w.effect(echo{"a"});
    if (has_undo) booked.undo(echo{"-a"});
    w.race(booked).cancel();
    return reads ? booked.get() : "unread";
  });
  CHECK(c.start_and_end() == (reads ? "completed: a" : "completed: unread"));
  CHECK(c.echoes() == (has_undo && !reads ? "a -a " : "a "));
  CHECK(c.sim.pending().dead_letters == (has_undo || reads ? 0U : 1U));
}

TEST_CASE("a step that is cancelled just before the end or a restart is reported once") {
  const bool restarts = GENERATE(true, false);
  cleanup_cluster c([&](workflow& w, const job& input) {
    if (input.count == 1) return "";
    const auto slow = w.effect(echo{"slow"});
    w.sleep(1s).get();
    slow.cancel();
    if (restarts) w.restart(job{"", 1});
    return "";
  });
  c.down = {"slow"};
  CHECK(c.start_and_end() == "completed: ");
  c.sim.run_for(3s);
  CHECK(c.sim.pending().dead_letters == 1);
}

TEST_CASE("a step that is cancelled before its first attempt fails, and is not undone") {
  const bool is_limited = GENERATE(true, false);
  cleanup_cluster c([&](workflow& w, const job&) {
    w.sleep(1s).get();
    const auto unwanted = is_limited ? w.effect(echo{"a"}, {"one", 1}) : w.effect(echo{"a"});
    unwanted.undo(echo{"-a"}).cancel();
    return unwanted.get();
  });
  CHECK(c.start_and_end() == "failed: the step was cancelled before it began");
  CHECK_THAT(c.control(durable::actor_action::retry_run), Contains("cannot be retried"));
  CHECK(c.echoes().empty());
}

TEST_CASE("a step's cancel() takes effect only once its run is no longer stuck") {
  bool is_repaired = false;
  cleanup_cluster c([&](workflow& w, const job&) {
    const auto slow = w.effect(echo{"slow"});
    w.sleep(1s).get();
    slow.cancel();
    if (!is_repaired) throw std::logic_error("a bug");
    return slow.get();
  });
  c.down = {"slow"};
  CHECK(c.start_and_end() == "stuck: the workflow threw: a bug");
  c.sim.run_for(1s);
  CHECK(c.steps().steps.at(0).state == "pending");
  is_repaired = true;
  c.send(workflow::resume{});
  c.sim.run_for(2s);
  CHECK_THAT(c.status().error, Contains("has an unknown outcome"));
  c.down.clear();
  c.send(workflow::resume{});  // which repeats no cancelled step
  CHECK_THAT(c.end(), Contains("has an unknown outcome"));
}

TEST_CASE("a step's cancel() needs an effect and level 5") {
  const int level = GENERATE(4, 5);
  const auto body = [](workflow& w, const job&) {
    w.sleep(1s).cancel();
    return "";
  };
  scripted_cluster c(body, scripted_app(), at_level(level, 1));
  CHECK_THAT(c.start_and_end(), Contains(level == 5 ? "is not an effect" : "feature level 5"));
}

TEST_CASE("cleanup steps run in reverse order however the function ends, but not while stuck") {
  const auto how = GENERATE(as<std::string>{}, "return", "restart", "fail", "bug");
  cleanup_cluster c([&](workflow& w, const job& input) -> std::string {
    if (input.count == 1) return w.effect(echo{"again"}).get();
    w.effect(echo{"a"}).cleanup(echo{"-a"}).get();
    w.effect(echo{"b"}).undo(echo{"-b"}).cleanup<tally>("t", add{1}).get();
    w.race(w.call<tally>("t", add{-1}).cleanup(echo{"skipped"}));
    w.effect(echo{"c"}).cleanup(echo{"-c"}).get();
    if (how == "restart") w.restart(job{"", 1});
    if (how == "fail") throw step_failed("no");
    if (how == "bug") throw std::logic_error("a bug");
    return "";
  });
  c.start_and_end();
  if (how == "bug") {
    c.sim.run_for(1s);
    CHECK(c.echoes() == "a b c ");
    c.send(workflow::cancel{});
  }
  const bool is_undone = how == "fail" || how == "bug";
  CHECK(c.end().starts_with(is_undone ? "failed" : "completed"));
  const std::string expected = is_undone ? "a b c -c -b -a " : "a b c -c -a ";
  CHECK(c.echoes() == expected + (how == "restart" ? "again " : ""));
  CHECK(c.total() == 1);
}

TEST_CASE("after a return, an uncertain cleanup step is resumed, and failures are dead letters") {
  const bool is_rejected = GENERATE(true, false);
  cleanup_cluster c([&](workflow& w, const job&) {
    if (is_rejected) w.effect(echo{"b"}).cleanup(echo{"declined"}).get();
    w.effect(echo{"a"}).cleanup(echo{"-a"});
    return "kept";
  });
  c.down = {"-a"};
  if (!is_rejected) c.down.insert("a");
  CHECK_THAT(c.start_and_end(), Contains("has an unknown outcome"));
  CHECK(c.status().waiting_for.size() == 1);
  c.down.clear();
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: kept");
  CHECK(c.sim.pending().dead_letters == 1);
}

TEST_CASE("a cancellation during the cleanup before a restart stops the next function") {
  cleanup_cluster c([](workflow& w, const job& input) -> std::string {
    if (input.count == 1) return w.effect(echo{"again"}).get();
    w.effect(echo{"a"}).cleanup(echo{"-a"}).undo(echo{"undo"}).get();
    w.restart(job{"", 1});
  });
  c.down = {"-a"};
  c.send(job{});
  c.sim.run_for(1s);
  c.send(workflow::cancel{});
  c.down.clear();
  CHECK(c.end() == "failed: the run was cancelled");
  CHECK(c.echoes() == "a -a ");
}

TEST_CASE("from level 5, cancel and terminate reach the effects from before a restart") {
  const int level = GENERATE(4, 5);
  const bool terminates = GENERATE(true, false);
  const auto body = [](workflow& w, const job& input) {
    if (input.count == 0) {
      static_cast<void>(w.effect(echo{"down"}));
      w.shielded([&] { static_cast<void>(w.effect(echo{"down"})); });
    }
    if (input.count < 2) w.restart(job{"", input.count + 1});
    return w.signal<note>().get().text;
  };
  scripted_cluster c(body, scripted_app<stopping>(), at_level(level));
  c.down = {"down"};
  c.send(job{});
  c.sim.run_for(2s);
  if (terminates) {
    CHECK(c.control(durable::actor_action::terminate_run).empty());
  } else {
    c.send(workflow::cancel{});
  }
  c.sim.run_for(4s);
  const auto shielded = terminates ? 0U : 1U;
  CHECK(c.sim.pending().effects == (level == 5 ? shielded : 2U));
}

TEST_CASE("a failing run does not stop its cancelled steps again") {
  scripted::body = [](workflow& w, const job&) -> std::string {
    w.effect(echo{"a"}).undo(echo{"-a"}).cancel();
    w.call<tally>("t", add{1}).undo(echo{"-add"});
    throw step_failed("no");
  };
  durable::shard_test::test_shard s({}, scripted_app().definition().value());
  call_and_drain(s, "start");
  CHECK(s.status().effects.count == 3);  // "a", its stop, and "-add"
}

TEST_CASE("cancel and delete stop more earlier effects than one handler may") {
  const bool deletes = GENERATE(true, false);
  scripted::body = [](workflow& w, const job& input) -> std::string {
    if (input.count == 3) return w.signal<note>().get().text;
    for (int i = 0; i < 700; ++i) static_cast<void>(w.effect(echo{}));
    w.restart(job{"", input.count + 1});
  };
  durable::shard_test::test_shard s({}, scripted_app<stopping>().definition().value());
  call_and_drain(s, "start");
  if (deletes) {
    s.apply(durable::control_command{durable::actor_action::erase, {"scripted", "r"}});
    s.drain();
  } else {
    call_and_drain(s, "cancel");
  }
  CHECK(s.status().effects.count == 4200);  // each has its stop
  CHECK(s.status().actors == (deletes ? 0U : 1U));
}

}  // namespace troupe::workflow_test
