// The rule `stop`, undo steps, and the commands with which an operator ends or retries a run.
#include <catch2/catch.hpp>
#include <map>
#include <string>
#include <vector>

#include "durable/shard/driving/driver.hpp"
#include "tests/durable/shard/test_shard.hpp"
#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {

using durable::actor_action;

namespace {

struct stopping_cluster : scripted_cluster {
  explicit stopping_cluster(script body)
      : scripted_cluster(std::move(body), scripted_app<stopping>(), at_level(GENERATE(4, 5))) {}
};

step<std::string> undoable(workflow& w, const std::string& text) {
  return w.effect(echo{text}).undo(echo{"-" + text});
}

}  // namespace

TEST_CASE("a cancellation ends retries, starts no later step, and undoes in reverse order") {
  stopping_cluster c([](workflow& w, const job&) {
    w.call<tally>("t", add{5}).undo<tally>("t", add{100}).get();
    for (const char* text : {"a", "declined", "down", "later"}) {
      try {
        undoable(w, text).get();
      } catch (const step_failed&) {
      }
    }
    return "";
  });
  c.down = {"down", "-a"};
  c.send(job{});
  c.sim.run_for(1s);
  c.send(workflow::cancel{});
  c.sim.kill(c.sim.leader());
  c.sim.run_for(6s);  // the retries of an undo step go on
  c.down.erase("-a");
  CHECK(c.end() == "failed: the run was cancelled");
  CHECK(c.echoes() == "a declined down -down -a ");
  CHECK(c.total() == 105);
  CHECK_THAT(c.steps().steps.at(3).error, Contains("its run has ended its retries"));
  REQUIRE(c.sim.drain());
  CHECK(c.sim.pending().effects == 0);
  CHECK(c.sim.pending().dead_letters == 0);
}

TEST_CASE("a cancellation does not wait for the pause before a retry") {
  const auto patient = app("jobs").workflows<stopping>().effect<echo>(
      [](const echo&, const attempt&) { return std::string(); },
      {.retry_delay_min = 1h, .retry_delay_max = 1h});
  scripted_cluster c([](workflow& w, const job&) { return w.effect(echo{"down"}).get(); }, patient,
                     at_level(4));
  c.down = {"down"};
  c.send(job{});
  c.sim.run_for(1s);
  c.send(workflow::cancel{});
  CHECK(c.end() == "failed: the run was cancelled");
}

TEST_CASE("an attempt learns of a cancellation or termination, and is not retried") {
  using namespace durable;
  scripted::body = [](workflow& w, const job&) { return w.effect(echo{}).get(); };
  const auto defined = scripted_app<stopping>().definition().value();
  shard_test::test_shard s({}, defined);
  driver leader(defined, {.origin = 7});
  std::vector<effect_attempt> attempts;
  const auto drive = [&] {
    for (int round = 0; round < 20; ++round) {
      leader.observe(s.summary.status);
      const auto out = leader.take_output(s.stamp.time_ms += 500);
      attempts.insert(attempts.end(), out.attempts.begin(), out.attempts.end());
      for (const auto& one : out.requests) {
        auto r = one.is_query ? s.processor->query(one.bytes, *s.state.view())
                              : s.apply_bytes(one.bytes);
        leader.completed(one.id, response{raft::bytes(std::move(r.data)), {}, {}});
      }
    }
  };
  const auto call = [&](const char* name) {
    auto command = shard_test::test_shard::call_of("r", {});
    command.actor.type = "scripted";
    command.name = name;
    command.message = encoded_defaults;
    s.call(command);
    drive();
  };
  call("start");
  REQUIRE(attempts.size() == 1);
  CHECK_FALSE(*attempts[0].stop_flag);
  if (GENERATE(false, true)) {
    s.apply_bytes(encode(control_command{actor_action::terminate_run, {"scripted", "r"}}));
    drive();
    CHECK(*attempts[0].stop_flag);
    leader.attempt_finished(attempts[0].id, {});
    drive();
    CHECK(s.effects().empty());
    return;
  }
  call("cancel");
  CHECK(*attempts[0].stop_flag);
  CHECK(s.effects().size() == 2);
  const bool succeeds = GENERATE(true, false);
  leader.attempt_finished(attempts[0].id,
                          succeeds ? attempt_result{.value = encode_value(std::string("late"))}
                                   : attempt_result{true, {error_code::refused, "down", {}}});
  drive();
  CHECK(attempts.size() == 1);
  CHECK(s.effects().empty());
  const auto stored =
      s.read<call_reply>(actor_query{{"scripted", "r"}, "status", std::string(encoded_defaults)});
  const auto status = decode_value<workflow::status_of<scripted>>(stored.value).value();
  CHECK(status.result.value_or(status.error) == (succeeds ? "late" : "the run was cancelled"));
}

TEST_CASE("a child in flight reports its outcome before the cancellation is thrown") {
  stopping_cluster c([](workflow& w, const job& input) -> std::string {
    if (input.count == 1) {
      w.shielded([&] { w.sleep(5s).get(); });
      return "done";
    }
    const auto child = w.child<scripted>("c", job{"", 1});
    try {
      w.signal<go>().get();
    } catch (const run_cancelled&) {
      w.shielded([&] { w.send<tally>("t", add{1}); });
    }
    return child.get_for(1s).value();
  });
  c.send(job{});
  c.send(workflow::cancel{});
  c.sim.run_for(3s);
  CHECK(c.total() == 0);
  CHECK(c.end() == "completed: done");
  CHECK(c.total() == 1);
}

TEST_CASE("a cancellation does not reach a shielded child, whenever it comes") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.count == 1) return w.signal<go>().get_for(3s) ? "signalled" : "released";
    w.race(w.effect(echo{"slow"}));
    return w.shielded([&] { return w.child<scripted>("c", job{"", 1}); }).get();
  };
  const bool stops = GENERATE(true, false);
  scripted_cluster c(body, stops ? scripted_app<stopping>() : scripted_app(), at_level(4));
  if (GENERATE(true, false)) c.down = {"slow"};
  c.send(job{});
  c.sim.run_for(1s);
  c.send(workflow::cancel{});
  CHECK(c.end() == "completed: released");
}

TEST_CASE("a function cannot ignore a cancellation") {
  const std::vector<std::function<void(workflow&)>> ways{
      [](workflow& w) { w.send<tally>("t", add{1}); }, [](workflow& w) { w.restart(job{}); },
      [](workflow& w) {
        for (;;) w.send<tally>("t", add{1});
      },
      [](workflow& w) {
        for (;;) {
          try {
            w.call<tally>("t", add{1}).get();
          } catch (const std::exception&) {
          }
        }
      }};
  const auto way = GENERATE(0, 1, 2, 3);
  stopping_cluster c([&](workflow& w, const job&) {
    undoable(w, "a").get();
    try {
      w.sleep(1h).get();
    } catch (const run_cancelled&) {
    }
    ways.at(way)(w);
    return "ignored";
  });
  c.send(job{});
  c.sim.run_for(1s);
  c.send(workflow::cancel{});
  CHECK(c.end() == "failed: the run was cancelled");
  CHECK(c.echoes() == "a -a ");
  CHECK(c.total() == 0);
}

TEST_CASE("a stuck run undoes its steps once it is cancelled and resumed") {
  stopping_cluster c([](workflow& w, const job&) { return undoable(w, "down").get(); });
  c.down = {"down"};
  CHECK_THAT(c.start_and_end(), Contains("stuck"));
  c.send(workflow::cancel{});
  const auto attempts = c.sim.effects<echo>().at(0).attempts;
  CHECK(c.echoes() == "down ");
  c.send(workflow::resume{});
  CHECK(c.end() == "failed: the run was cancelled");
  CHECK(c.echoes() == "down -down ");
  CHECK(c.sim.effects<echo>().at(0).attempts == attempts);
}

TEST_CASE("a rejected undo step is reported, and an uncertain one makes the run stuck") {
  const auto body = [](workflow& w, const job&) -> std::string {
    undoable(w, "a").get();
    w.effect(echo{"b"}).undo(echo{"declined"}).get();
    static_cast<void>(undoable(w, "down"));
    w.sleep(1s).get();
    throw step_failed("no");
  };
  scripted_cluster c(body, scripted_app());
  c.down = {"down", "-a"};
  CHECK_THAT(c.start_and_end(), Contains("stuck: step 7 (effect echo) has an unknown outcome"));
  c.down.clear();
  c.send(workflow::resume{});
  CHECK(c.end() == "failed: no; step 6 (effect echo) failed: no funds");
  CHECK(c.echoes() == "a b down -down declined -a ");
}

TEST_CASE("a run keeps the rule with which it has started, and `stop` needs level 4") {
  const auto body = [](workflow& w, const job&) {
    try {
      w.sleep(1h).get();
    } catch (const run_cancelled&) {
    }
    return w.effect(echo{"went on"}).get();
  };
  scripted_cluster c(body, scripted_app(), at_level(3));
  c.send(job{});
  c.sim.rolling_upgrade(scripted_app<stopping>({.version = 2}));
  c.sim.run_for(5s);
  const auto later = c.sim.ref<scripted>("later");
  CHECK_THAT(c.sim.call(later, job{}).error().message,
             Contains("cancellation_rule::stop needs feature level 4"));
  c.sim.run_for(1s);  // all replicas must apply each entry at the same level
  shard_at_level::level = feature_level::level_4;
  REQUIRE(c.sim.call(later, job{}));
  for (const auto& run : {c.run, later}) REQUIRE(c.sim.call(run, workflow::cancel{}));
  CHECK(c.end() == "completed: went on");
  CHECK(c.end("later") == "failed: the run was cancelled");
}

TEST_CASE("a failure that the function has not read becomes a dead letter") {
  const auto body = [](workflow& w, const job& input) {
    static_cast<void>(w.call<tally>("t", add{-1}));
    if (input.count == 1) w.sleep(1s).get();
    return "";
  };
  const auto level = GENERATE(3, 4);
  scripted_cluster c(body, scripted_app(), at_level(level));
  CHECK(c.start_and_end({"", GENERATE(0, 1)}) == "completed: ");
  REQUIRE(c.sim.drain());
  CHECK(c.sim.pending().dead_letters == (level == 4 ? 1U : 0U));
}

TEST_CASE("a call whose handler threw makes the run stuck, and resume repeats it") {
  const auto body = [](workflow& w, const job& input) {
    try {
      return std::to_string(w.call<tally>("t", add{13}).get());
    } catch (const step_failed&) {
      if (input.count == 1) w.effect(echo{"compensation"}).get();
      throw;
    }
  };
  scripted_cluster c(body, scripted_app(), at_level(4));
  CHECK(c.start_and_end() ==
        "stuck: step 1 (call add to tally/t) failed: the handler threw: unlucky");
  REQUIRE(c.sim.call(c.sim.ref<scripted>("acts"), job{"", 1}));
  CHECK(c.end("acts") == "failed: the handler threw: unlucky");
  c.sim.rolling_upgrade(scripted_app({.version = 2}));
  c.sim.run_for(5s);
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: 13");
}

TEST_CASE("from level 5, a handler's exception fails a run without the rule `stop`") {
  const int first_level = GENERATE(4, 5);
  const bool stops = GENERATE(true, false);
  const bool is_cleanup = GENERATE(true, false);
  const auto body = [&](workflow& w, const job&) {
    if (is_cleanup) return w.effect(echo{"13"}).cleanup<tally>("t", add{13}).get();
    return std::to_string(w.call<tally>("t", add{13}).get());
  };
  const auto app_at = [&](const app_options& options) {
    return stops ? scripted_app<stopping>(options) : scripted_app(options);
  };
  scripted_cluster c(body, app_at({}), at_level(first_level));
  const bool fails = first_level == 5 && !stops && !is_cleanup;
  CHECK_THAT(c.start_and_end(), Catch::StartsWith(fails ? "failed" : "stuck"));
  c.sim.rolling_upgrade(app_at({.version = 2}));
  c.sim.run_for(5s);
  shard_at_level::level = feature_level::level_5;
  if (fails) {
    CHECK(c.control(actor_action::retry_run).empty());
  } else {
    c.send(workflow::resume{});
  }
  CHECK(c.end() == "completed: 13");
}

TEST_CASE("terminate and delete end a run with its effects and children, and undo nothing") {
  stopping_cluster c([](workflow& w, const job& input) {
    if (input.count == 0) static_cast<void>(w.child<scripted>("c", job{"", 1}));
    return undoable(w, "down").get();
  });
  c.down = {"down"};
  c.send(job{});
  c.sim.run_for(1s);
  const bool deletes = GENERATE(true, false);
  CHECK(c.control(deletes ? actor_action::erase : actor_action::terminate_run).empty());
  CHECK(c.end("c") == "failed: its parent was terminated");
  CHECK(c.sim.pending().effects == 0);
  CHECK(c.status().error == (deletes ? "" : "an operator terminated the run"));
  CHECK_THAT(c.control(actor_action::retry_run, "c"), Contains("it was terminated"));
  CHECK(c.echoes() == "down down ");
  CHECK(c.sim.pending().dead_letters == 0);
}

TEST_CASE("retry continues a failed run through its child, with a new key and the whole request") {
  stopping_cluster c([](workflow& w, const job& input) {
    if (input.count == 0) return w.child<scripted>("c", job{"", 1}).get();
    w.call<tally>("t", add{1}).get();
    return w.effect(echo{std::string(10'000, 'x')}).get();
  });
  int rejections = 2;
  std::map<std::string, bool> is_rejected;  // by key
  c.sim.stub<echo>([&](const echo& e, const attempt& a) -> outcome<std::string> {
    if (!is_rejected.contains(a.key)) is_rejected[a.key] = rejections-- > 0;
    if (is_rejected[a.key]) return reject("not yet");
    return std::to_string(e.text.size());
  });
  CHECK(c.start_and_end() == "failed: not yet");
  CHECK_THAT(c.control(actor_action::retry_run, "c"), Contains("was told of its failure"));
  for (const char* end : {"failed: not yet", "completed: 10000"}) {
    CHECK(c.control(actor_action::retry_run).empty());
    CHECK(c.end() == end);
  }
  CHECK(c.total() == 1);
}

TEST_CASE("from level 5, retry starts a missing child only if its key was in use") {
  stopping_cluster c([](workflow& w, const job& input) {
    if (input.count == 0) return w.child<scripted>("c", job{"", 1}).get();
    if (input.count == 1) w.call<tally>("t", add{1}).get();
    return w.effect(echo{"declined"}).get();
  });
  const auto retry_without_child = [&] {
    REQUIRE(c.control(actor_action::erase, "c").empty());
    REQUIRE(c.control(actor_action::retry_run).empty());
    return c.end();
  };
  REQUIRE(c.sim.call(c.sim.ref<scripted>("c"), job{"", 2}));
  CHECK_THAT(c.start_and_end(), Contains("already exists"));
  CHECK(retry_without_child() == "failed: no funds");
  const bool is_safe = shard_at_level::level == feature_level::level_5;
  CHECK_THAT(retry_without_child(), Contains(is_safe ? "no longer exists" : "no funds"));
  CHECK(c.total() == (is_safe ? 1 : 2));
}

TEST_CASE("retry refuses a run that has undone its steps") {
  stopping_cluster c([](workflow& w, const job&) {
    undoable(w, "a").get();
    return w.effect(echo{"declined"}).get();
  });
  CHECK(c.start_and_end() == "failed: no funds");
  CHECK_THAT(c.control(actor_action::retry_run), Contains("another step has started since"));
}

}  // namespace troupe::workflow_test
