// Limits across an app, and effects that run at most once.
#include <catch2/catch.hpp>
#include <map>
#include <string>
#include <vector>

#include "tests/durable/shard/test_shard.hpp"
#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {

namespace {

/// Sends the run with its key the grant for a request that a rescue has discarded.
struct stale_limit {
  TROUPE_FIELDS(stale_limit)
  using api = list<add>;

  static void on(context& c, add id) {
    const auto& run = *c.app_definition().find_actor("scripted");
    const durable::child_message grant{static_cast<std::uint64_t>(id.amount), "troupe_limit", "x"};
    c.backend().send(run, c.key(), *run.find_handler(durable::child_ended_name),
                     durable::encode_value(grant));
  }
};

app limited_app(int shards) {
  return scripted_app<stopping>().actors<step_limits, stale_limit>().shards(shards);
}

/// The job's text is that of its effect, and its count is the limit's key.
std::string limited_echo(workflow& w, const job& input) {
  return w.effect(echo{input.text}, {"mail", 2, std::to_string(input.count)}).get();
}

struct limited_cluster : scripted_cluster {
  explicit limited_cluster(script body = limited_echo, int count = 4)
      : scripted_cluster(std::move(body), limited_app(count), at_level(GENERATE(4, 5))),
        shards(count) {}

  void start(const std::string& text, int tenant = 0) {
    REQUIRE(sim.call(sim.ref<scripted>(text), job{text, tenant}));
    sim.run_for(200ms);
  }
  void order(durable::actor_action action, const std::string& key, const char* type = "scripted") {
    const durable::shard_command command = durable::control_command{action, {type, key}};
    const auto shard = static_cast<int>(durable::shard_of(type, key, shards));
    REQUIRE(sim.await(sim.shard_group(shard).propose(durable::encode(command))));
    sim.run_for(500ms);
  }

  const std::uint32_t shards;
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

TEST_CASE("a step that is resumed while it waits for a permit keeps its place in a race") {
  limited_cluster c([](workflow& w, const job& input) {
    const auto step = w.effect(echo{input.text}, {"one", 1});
    const auto signal = w.signal<go>();
    w.send<tally>("t", add{w.race(step, signal) == step ? 1 : 100});
    return step.get();
  });
  c.down = {"r", "holder"};
  c.start("r");
  CHECK_THAT(c.end(), Contains("stuck"));
  c.start("holder");
  c.send(go{});
  for (int i = 0; i < 2; ++i) c.send(workflow::resume{});
  c.down.clear();
  CHECK(c.end() == "completed: r");
}

TEST_CASE("steps without a permit neither start nor are undone once their run has failed") {
  limited_cluster c([](workflow& w, const job&) -> std::string {
    w.effect(echo{"a"}, {"one", 1}).undo(echo{"-a"});
    w.effect(echo{"b"}, {"one", 1}).undo(echo{"-b"});
    w.effect(echo{"c"}).undo(echo{"-c"}).get();
    w.sleep(1s).get();
    throw step_failed("no");
  });
  c.down = {"a", "-c"};
  c.send(job{});
  c.sim.run_for(3s);
  c.down.erase("a");
  c.sim.run_for(3s);
  c.down.clear();
  CHECK(c.end() == "failed: no");
  CHECK(c.echoes() == "c a -c -a ");
  CHECK(c.steps().steps.at(1).state == "abandoned");
  CHECK(c.steps().steps.at(1).target.empty());
}

TEST_CASE("deleting a finished run returns a permit that is in its inbox") {
  limited_cluster c([](workflow& w, const job& input) {
    static_cast<void>(w.effect(echo{input.text}, {"one", 1}));
    return "";
  });
  c.down = {"a"};
  for (const char* text : {"a", "b", "c"}) c.start(text);
  c.order(durable::actor_action::pause, "b");
  c.down.clear();
  c.sim.run_for(1s);
  c.order(durable::actor_action::erase, "b");
  CHECK(c.echoes() == "a c ");
}

TEST_CASE("a step whose request for a permit was purged waits until its run is resumed") {
  using durable::actor_action;
  limited_cluster c;
  c.order(actor_action::pause, "mail/0", "troupe_limit");
  c.start("r");
  c.order(actor_action::erase, "mail/0", "troupe_limit");
  CHECK(c.steps().steps.at(0).error == "it waits for the limit mail/0");
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: r");
}

TEST_CASE("a grant whose ID now belongs to another step starts nothing") {
  limited_cluster c(limited_echo, 1);
  c.down = {"r"};
  c.start("r");
  for (int id = 1; id < 10; ++id) REQUIRE(c.sim.call(c.sim.ref<stale_limit>("r"), add{id}));
  c.sim.run_for(1s);
  CHECK(c.sim.pending().effects == 1);
}

TEST_CASE("a permit starts no step of a terminated run whose steps end in several batches") {
  scripted::body = [](workflow& w, const job&) {
    static_cast<void>(w.effect(echo{"first"}, {"one", 1}));
    for (int i = 0; i < 2000; ++i) static_cast<void>(w.signal<go>());
    return w.effect(echo{"last"}, {"one", 1}).get();
  };
  durable::shard_test::test_shard s({}, limited_app(1).definition().value());
  auto start = durable::shard_test::test_shard::call_of("r", {});
  start.actor.type = "scripted";
  start.name = "start";
  start.message = durable::encoded_defaults;
  s.call(start);
  s.apply(durable::tick_command{});
  REQUIRE(s.effects().size() == 1);
  const auto first = s.effects().front();
  s.apply(durable::control_command{durable::actor_action::terminate_run, start.actor});
  CHECK(s.effects().front().id == first.id);  // it keeps its permit until its attempt returns
  s.apply(durable::effect_done_command{.id = first.id, .key = first.effect_key});
  s.apply(durable::deliver_command{});
  for (const auto& effect : s.effects()) CHECK(effect.name == "troupe_stop_retries");
  CHECK(s.effects().size() == 1);
}

TEST_CASE("a claimed effect can be cancelled before the schema with its workflow is stored") {
  scripted::body = [](workflow& w, const job&) { return w.effect(echo{"pay"}).get(); };
  durable::shard_test::test_shard s({}, app("jobs").actors<tally>().definition().value());
  s.restart(scripted_app({.version = 2}).definition().value());
  s.version = 2;
  auto start = durable::shard_test::test_shard::call_of("r", {});
  start.actor.type = "tally";
  start.name = "launch";
  start.message = durable::encoded_defaults;
  s.call(start);
  const auto pay = s.effects().at(0);
  const durable::effect_done_command claim{.id = pay.id, .key = pay.effect_key, .is_claim = true};
  REQUIRE(s.apply(claim).success);
  REQUIRE(s.apply(durable::cancel_effect_command{pay.id}).success);
  CHECK(s.status().backlogs.undeclared_results == 1);
}

TEST_CASE("a child whose start has lost its response to a purge still reports its result") {
  using durable::actor_action;
  limited_cluster c([](workflow& w, const job& input) {
    return input.count == 1 ? "done" : w.child<scripted>("c", job{"", 1}).get();
  });
  c.order(actor_action::pause, "c");
  c.start("r");
  c.order(actor_action::pause, "r");
  c.order(actor_action::resume, "c");
  c.order(actor_action::purge, "r");
  c.order(actor_action::resume, "r");
  if (shard_at_level::level != feature_level::level_5) c.send(workflow::resume{});
  CHECK(c.end() == "completed: done");
}

TEST_CASE("from level 5, a paused run does not block a limit") {
  limited_cluster c;
  c.down = {"a", "b"};
  for (const char* text : {"a", "b", "paused", "next"}) c.start(text);
  c.order(durable::actor_action::pause, "paused");
  c.down.erase("a");
  c.sim.run_for(1s);
  CHECK(c.echoes() == (shard_at_level::level == feature_level::level_5 ? "a b next " : "a b "));
  c.order(durable::actor_action::resume, "paused");
  CHECK(c.end("paused") == "completed: paused");
}

TEST_CASE("retry-now gives a failing effect one further attempt with the same key") {
  const auto slow = app("jobs").workflows<interrupting>().effect<echo>(
      [](const echo&, const attempt&) { return std::string(); },
      {.retry_delay_min = 10min, .retry_delay_max = 10min});
  auto options = at_level(5);
  options.repeats = false;  // a repeated attempt would count as a further one
  scripted_cluster c([](workflow& w, const job&) { return w.effect(echo{"a"}).get(); }, slow,
                     options);
  std::vector<std::string> keys;
  c.sim.stub<echo>([&](const echo& e, const attempt& a) -> outcome<std::string> {
    keys.emplace_back(a.key);
    if (keys.size() < 3) throw std::runtime_error("the service is down");
    return e.text;
  });
  const auto retry_now = [&] { return c.control(durable::actor_action::retry_steps_now); };
  CHECK_THAT(retry_now(), Contains("has not been started"));
  c.send(job{});
  for (const std::size_t attempts : {1U, 2U}) {
    c.sim.run_for(5s);
    REQUIRE(keys.size() == attempts);
    CHECK(retry_now().empty());
  }
  CHECK(c.end() == "completed: a");
  CHECK(keys == std::vector(3, keys.front()));
  CHECK_THAT(retry_now(), Contains("has already completed"));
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
  const auto once = app("jobs").workflows<interrupting>().effect<echo>(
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

}  // namespace troupe::workflow_test
