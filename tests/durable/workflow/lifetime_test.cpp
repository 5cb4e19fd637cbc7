// Stuck runs, versions, limits, restarts and retention.
#include <catch2/catch.hpp>
#include <variant>
#include <vector>

#include "durable/encoding/schema_builder.hpp"
#include "tests/durable/shard/test_shard.hpp"
#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {

TEST_CASE("an uncertain effect makes the run stuck, and resume retries it with the same key") {
  scripted_cluster c([](workflow& w, const job&) -> std::string {
    const auto first = w.effect(echo{"a"});
    const auto second = w.effect(echo{"b"});
    const auto winner = w.race(first, second);
    w.send<tally>("t", add{winner == first ? 1 : 2});  // the retry must not change the winner
    try {
      const auto text = first.get_for(1h).value();
      return text + second.get();
    } catch (const step_failed&) {
      return "undone";
    }
  });
  std::vector<std::string> phases;
  const auto watching = c.run.watch(
      c.sim.await(c.run.read(workflow::status{})).value().at,
      [&](const outcome<workflow::event>& e, const cursor&) { phases.push_back(e.value().phase); });
  c.down = {"a", "b"};
  CHECK_THAT(c.start_and_end(), Contains("stuck: step 1 (effect echo) has an unknown outcome") &&
                                    Contains("the service is down"));
  REQUIRE(c.sim.drain());
  CHECK(c.steps().steps.at(1).state == "uncertain");

  c.down = {"a"};
  c.send(workflow::resume{});
  c.send(workflow::resume{});  // of a running run
  c.sim.run_for(1s);
  c.down.clear();
  CHECK_THAT(c.end(), Contains("stuck: step 2"));  // which lost a race, before another step
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: ab");
  CHECK(c.sim.effects<echo>().size() == 2);  // one for each key
  c.sim.run_for(1s);
  CHECK(phases ==
        std::vector<std::string>{"running", "stuck", "running", "stuck", "running", "completed"});
}

TEST_CASE("resume does not retry an uncertain effect on which the code has acted") {
  scripted_cluster c([](workflow& w, const job&) {
    try {
      return w.effect(echo{"a"}).get();
    } catch (const step_uncertain&) {
      w.effect(echo{"undo a"}).get();
      throw;
    }
  });
  c.down = {"a"};
  CHECK_THAT(c.start_and_end(), Contains("stuck"));
  c.down.clear();
  c.send(workflow::resume{});
  CHECK(c.status().phase == "stuck");
  CHECK(c.steps().steps.at(0).state == "uncertain");
}

TEST_CASE("resume retries the effects that started last, but none that the code has given up") {
  scripted_cluster c([](workflow& w, const job&) {
    const send_at_exit guard{w};
    if (!w.effect(echo{"charge"}).get_for(1s)) w.effect(echo{"refund"}).get();
    std::string seen;
    try {
      for (const auto& one : {w.effect(echo{"a"}), w.effect(echo{"b"})}) seen += one.get();
    } catch (const step_uncertain&) {
      throw std::runtime_error("call support");
    }
    return seen;
  });
  c.down = {"charge", "a", "b"};
  CHECK(c.start_and_end() == "stuck: the workflow threw: call support");
  REQUIRE(c.sim.drain());
  CHECK(c.total() == 0);
  c.down.clear();
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: ab");
  CHECK(c.steps().steps.at(0).state == "uncertain");
  CHECK(c.total() == 1);
}

TEST_CASE("resume ends the wait for a child that was deleted, or whose result was purged") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.count == 1) return w.signal<note>().get().text;
    const auto purged = w.child<scripted>("purged", job{"", 1});
    const auto healthy = w.child<scripted>("healthy", job{"", 1});
    const auto deleted = w.child<scripted>("deleted", job{"", 1});
    const auto text = purged.get();
    w.effect(echo{text + healthy.get()}).get();
    return deleted.get();
  };
  scripted_cluster c(body, scripted_app());
  using durable::actor_action;
  const auto control = [&](const char* key, actor_action action) {
    c.sim.run_for(1s);
    REQUIRE(c.control(action, key).empty());
  };
  c.send(job{});
  control("deleted", actor_action::erase);
  control("r", actor_action::pause);
  REQUIRE(c.sim.call(c.sim.ref<scripted>("purged"), note{"a"}));
  control("r", actor_action::purge);
  control("r", actor_action::resume);
  REQUIRE(c.sim.drain());
  const bool is_kept = shard_at_level::level == feature_level::level_5;
  CHECK(c.steps().steps.at(0).state == (is_kept ? "completed" : "pending"));
  c.send(workflow::resume{});
  REQUIRE(c.sim.drain());
  REQUIRE(c.sim.call(c.sim.ref<scripted>("healthy"), note{"b"}));
  CHECK(c.end() == "failed: run scripted/deleted was deleted");
  CHECK(c.sim.effects<echo>().at(0).request.text == "ab");
  CHECK(c.sim.status_of(0).actors == 3);
}

TEST_CASE("a new version cannot change the variant that names a response") {
  const auto either = durable::schema_type_of(durable::type_of<std::variant<int, bool>>());
  const auto more = durable::schema_type_of(durable::type_of<std::variant<int, bool, double>>());
  const bool is_effect = GENERATE(true, false);
  const auto schema_with = [&](std::uint32_t version, const durable::schema_type& type) {
    auto described = scripted_app({.version = version}).definition().value()->schema;
    auto& handler = described.actors.at("tally").handlers.at("add");
    (is_effect ? described.effects.at("echo").result : handler.result) = type;
    return described;
  };
  CHECK(check_compatible(schema_with(1, either), schema_with(2, either)).code == error_code::ok);
  CHECK_THAT(check_compatible(schema_with(1, either), schema_with(2, more)).message,
             Contains("the result of") && Contains("is variant<int32,bool> in the stored"));
}

TEST_CASE("a stuck run keeps recording, and resume brings it the fix of a new version") {
  const auto body = [](workflow& w, const job&) {
    const auto slow = w.effect(echo{"slow"});
    const auto nap = w.sleep(1s);
    const send_at_exit guard{w};
    if (w.version() < 2) throw std::out_of_range("a bug");
    nap.get();
    const auto text = slow.get();
    return text + w.signal<note>().get().text;
  };
  scripted_cluster c(body, scripted_app());
  CHECK(c.start_and_end() == "stuck: the workflow threw: a bug");
  c.send(note{" and signalled"});
  c.sim.rolling_upgrade(scripted_app({.version = 2}));
  c.sim.run_for(5s);
  CHECK(c.status().version == 1);
  c.send(workflow::resume{});
  CHECK(c.status().result == "slow and signalled");
  CHECK(c.status().version == 2);
}

TEST_CASE("a run keeps its version if the active one takes another path through its journal") {
  const auto body = [](workflow& w, const job&) {
    if (w.version() >= 2) w.sleep(1ms).get();
    return w.effect(echo{"a"}).get() + std::to_string(w.version());
  };
  scripted_cluster c(body, scripted_app());
  c.down = {"a"};
  CHECK_THAT(c.start_and_end(), Contains("stuck"));
  c.sim.rolling_upgrade(scripted_app({.version = 2}));
  c.sim.run_for(5s);
  c.down.clear();
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: a1");
  REQUIRE(c.sim.call(c.sim.ref<scripted>("new"), job{}));
  CHECK(c.end("new") == "completed: a2");
}

TEST_CASE("code that differs from the journal makes the run stuck until it is corrected") {
  const script original = [](workflow& w, const job&) {
    w.send<tally>("t", add{1});
    return w.signal<note>().get().text;
  };
  const std::vector<std::pair<script, std::string>> changes{
      {[](workflow& w, const job&) { return w.send<tally>("t", add{2}), ""; },
       "step 1 (send add to tally/t) now has other arguments"},
      {[](workflow& w, const job&) { return w.send<tally>("u", add{1}), ""; },
       "is now send add to tally/u"},
      {[](workflow& w, const job&) { return w.effect(echo{}).get(); }, "is now effect echo"},
      {[](workflow&, const job&) { return ""; }, "it did not reach step 1"}};
  scripted_cluster c(original);
  c.send(job{});
  c.sim.run_for(1s);  // all replicas must apply each entry with the same code
  for (const auto& [changed, problem] : changes) {
    scripted::body = changed;
    c.send(note{"done"});
    c.send(workflow::resume{});
    CHECK_THAT(c.end(), Contains("stuck: the code differs from the journal") && Contains(problem));
    c.sim.run_for(1s);
  }
  scripted::body = original;
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: done");
  CHECK(c.total() == 1);
}

TEST_CASE("code that differs from the journal consumes no signal") {
  const script original = [](workflow& w, const job&) {
    static_cast<void>(w.signal<note>());
    w.signal<go>().get();
    return w.signal<note>().get().text;
  };
  scripted_cluster c(original);
  c.send(job{});
  c.send(note{"kept"});
  c.sim.run_for(1s);  // all replicas must apply each entry with the same code
  scripted::body = [](workflow& w, const job&) { return w.signal<note>().get().text; };
  c.send(go{});
  CHECK_THAT(c.end(), Contains("it did not reach step 2"));
  c.sim.run_for(1s);
  scripted::body = original;
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: kept");
}

TEST_CASE("a mistake that the compiler cannot see makes the run stuck with advice") {
  const std::vector<std::pair<std::function<void(workflow&)>, std::string>> mistakes{
      {[](workflow& w) { w.effect(add{}).get(); }, "add effect<add>(handler)"},
      {[](workflow& w) { w.signal<add>().get(); }, "add it to `using signals"},
      {[](workflow& w) { w.signal<job>().get(); }, "add it to `using signals"},
      {[](workflow& w) { w.send<tally>("", add{}); }, "the receiver's key has 0 bytes"},
      {[](workflow& w) { w.restart(go{}); }, "pass the workflow's input, a job"},
      {[](workflow& w) { w.race(std::vector<step<void>>()); }, "race() got no steps"},
      {[](workflow& w) { w.effect(echo{}).undo(add{}); }, "add effect<add>(handler)"},
      {[](workflow& w) {
         w.effect(echo{"", 2'000'000}).get();
       },
       "the limit is 1048576"},
      {[](workflow&) { throw 1; }, "the workflow threw"}};
  scripted_cluster c([&](workflow& w, const job& input) -> std::string {
    try {
      mistakes.at(input.count).first(w);
    } catch (const step_failed&) {
      return "caught";
    }
    return "";
  });
  for (int i = 0; i < std::ssize(mistakes); ++i) {
    REQUIRE(c.sim.call(c.sim.ref<scripted>(std::to_string(i)), job{"", i}));
    CHECK_THAT(c.end(std::to_string(i)), Contains("stuck") && Contains(mistakes[i].second));
  }
}

TEST_CASE("an effect's handler must return the result that its request declares") {
  const auto wrong = [](const echo&, const attempt&) { return 1; };
  scripted_cluster c([](workflow& w, const job&) { return w.effect(echo{}).get(); },
                     app("jobs").workflows<interrupting>().effect<echo>(wrong));
  CHECK_THAT(c.start_and_end(), Contains("returns int32, but the request's `result` is string"));
}

TEST_CASE("at level 3 a run has at most 1,000 steps") {
  const auto body = [](workflow& w, const job& input) {
    for (int i = 0; i < input.count; ++i) w.send<tally>("t", add{1});
    return "";
  };
  scripted_cluster c(body, scripted_app(), at_level(3));
  CHECK_THAT(c.start_and_end({"", GENERATE(1001, INT32_MAX)}),
             Contains("stuck: step 1001 (send add to tally/t) exceeds the limit of 1000 steps"));
  CHECK(c.steps(901).steps.size() == 100);
  CHECK_FALSE(c.steps(901).next);
}

TEST_CASE("at level 3 results that do not fit make the run stuck, and are not lost") {
  const auto body = [](workflow& w, const job& input) {
    if (input.count != 0) return std::to_string(input.count);
    const echo large{"", 600'000};
    std::size_t total = 0;
    for (const auto& one : {w.effect(large), w.effect(large), w.effect(large)}) {
      total += one.get().size();
    }
    w.restart(job{"", static_cast<int>(total)});
  };
  scripted_cluster c(body, scripted_app(), at_level(3));
  CHECK_THAT(c.start_and_end(), Contains("stuck: the result of step") && Contains("does not fit"));
  REQUIRE(c.sim.drain());
  CHECK(c.sim.pending().dead_letters == 0);
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: 1800000");
}

TEST_CASE("at level 3 an input, a signal or a run's result beyond the limit is not stored") {
  const auto body = [](workflow& w, const job&) {
    w.signal<go>().get();
    return std::string(500'000, 'x');
  };
  scripted_cluster c(body, scripted_app(), at_level(3));
  CHECK_THAT(c.rejection_of(job{std::string(1'000'000, 'x')}), Contains("the input does not fit"));
  c.send(job{std::string(600'000, 'x')});
  CHECK_THAT(c.rejection_of(note{std::string(600'000, 'x')}), Contains("524288 bytes together"));
  CHECK_THAT(c.rejection_of(note{std::string(400'000, 'x')}), Contains("the signal does not fit"));
  c.send(go{});
  CHECK_THAT(c.end(), Contains("stuck: the run's result does not fit"));
}

TEST_CASE("restart keeps queued signals and a pending cancellation, and ignores earlier results") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.count == 0) {
      static_cast<void>(w.effect(echo{"old"}));
      static_cast<void>(w.sleep(2s));
      w.effect(echo{"gate"}).get();
      w.restart(job{"", 1});
    }
    const auto fresh = w.effect(echo{"new"});
    try {
      w.sleep(1h).get();
    } catch (const run_cancelled&) {
      const auto text = fresh.get();
      return text + w.signal<note>().get().text;
    }
    return "woke early";
  };
  scripted_cluster c(body, scripted_app());
  c.down = {"old", "gate", "new"};
  c.send(job{});
  c.send(note{" kept"});
  c.send(workflow::cancel{});
  for (const char* next : {"gate", "old", "new"}) {
    c.down.erase(next);
    c.sim.run_for(1500ms);
  }
  CHECK(c.end() == "completed: new kept");
  CHECK(c.status().steps == 3);
  c.send(job{});  // still the input that started it
}

TEST_CASE("a finished run is deleted after the retention, and its results miss the next run") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.count == 2) return w.signal<note>().get().text;
    const auto effect = w.effect(echo{input.text});
    const auto child = w.child<scripted>(input.text, job{"", 2});
    if (input.count == 0) return "left";
    const auto text = effect.get();
    return text + child.get();
  };
  scripted_cluster c(body, scripted_app({.workflow_retention = 3s}));
  c.down = {"old", "new"};
  CHECK(c.start_and_end({"old"}) == "completed: left");
  c.sim.run_for(2s);
  CHECK(c.status().phase == "completed");
  c.sim.run_for(2s);
  if (shard_at_level::level == feature_level::level_5) {  // it stays for its effect
    CHECK(c.status().phase == "completed");
    CHECK(c.control(durable::actor_action::erase).empty());
  }
  CHECK(c.status().phase.empty());

  c.send(job{"new", 1});
  for (const char* next : {"old", "new"}) {
    c.down.erase(next);
    REQUIRE(c.sim.call(c.sim.ref<scripted>(next), note{next}));
    c.sim.run_for(500ms);
  }
  CHECK(c.end() == "completed: newnew");
  c.sim.run_for(4s);
  CHECK(c.sim.status_of(0).actors == 0);
  CHECK(c.sim.pending().timers == 0);
}

TEST_CASE("runs are listed by phase, and unfinished ones are counted") {
  scripted_cluster c([](workflow& w, const job& input) {
    if (input.text == "stuck") throw std::runtime_error("a bug");
    return input.text == "running" ? w.signal<note>().get().text : "";
  });
  for (const char* key : {"running", "stuck", "completed"}) {
    REQUIRE(c.sim.call(c.sim.ref<scripted>(key), job{key}));
  }
  const auto runs = c.sim.actors_of<scripted>();
  const auto page = c.sim.await(runs.find({.where = {{"phase", "stuck"}}, .states = true})).value();
  CHECK(page.keys == std::vector<std::string>{"stuck"});
  CHECK(page.states.at(0).error == "the workflow threw: a bug");
  const auto counts = c.sim.status_of(0).runs.at(0);
  CHECK(counts.running == 1);
  CHECK(counts.stuck == 1);
}

TEST_CASE("below feature level 3 a run does not start") {
  using durable::shard_test::test_shard;
  test_shard shard({}, scripted_app().definition().value(), true, 0, codec::group_level::level_2);
  auto start = test_shard::call_of("r", {});
  start.actor.type = "scripted";
  start.name = "start";
  start.message = durable::encode_value(job{});
  CHECK_THAT(shard.call(start).failure.message, Contains("troupectl finish-upgrade"));
}

TEST_CASE("a run can start with its app") {
  scripted::body = [](workflow&, const job& input) { return input.text; };
  scripted_cluster c(scripted::body, scripted_app().start<scripted>("r", job{"with the app"}));
  CHECK(c.end() == "completed: with the app");
}

TEST_CASE("an app names the retention or start message that is invalid") {
  const auto problem = [](const app& tested) {
    const auto defined = tested.definition();
    return defined ? std::string("valid") : defined.error().message;
  };
  CHECK_THAT(problem(scripted_app({.workflow_retention = -5ms})),
             Contains("workflow_retention is -5 ms"));
  CHECK_THAT(problem(app("a").actors<tally>().start<scripted>("k", job{})),
             Contains("scripted/k") && Contains("unknown actor type"));
  CHECK_THAT(problem(scripted_app().start<tally>("", add{})), Contains("1 to 256 bytes"));
  CHECK_THAT(problem(scripted_app().start<tally>("k", add{}).start<tally>("k", add{1})),
             Contains("tally/k") && Contains("twice"));
  CHECK_THAT(problem(scripted_app().start<scripted>("k", job{std::string(2'000'000, 'x')})),
             Contains("scripted/k") && Contains("the limit is 1048576"));
}

}  // namespace troupe::workflow_test
