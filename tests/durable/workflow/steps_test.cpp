// Calls, effects, sleeps, signals, races, children and cancellation.
#include <catch2/catch.hpp>
#include <vector>

#include "durable/shard/shard.hpp"
#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {

TEST_CASE("each step runs once, however often the function is replayed") {
  scripted_cluster c([](workflow& w, const job& input) {
    w.send<tally>("t", add{1});
    const int total = w.call<tally>("t", add{10}).get();
    w.sleep(1s).get();
    return w.effect(echo{input.text + w.key()}).get() + std::to_string(total);
  });
  REQUIRE(c.sim.await(c.run.start({"run "})));
  CHECK(c.sim.await(c.run.result(1min)).value() == "run r11");
  CHECK(c.total() == 11);
  CHECK(c.sim.effects<echo>().size() == 1);
}

TEST_CASE("a repeated start changes nothing, and another input is rejected") {
  scripted_cluster c([](workflow& w, const job&) {
    w.send<tally>("t", add{1});
    return w.signal<note>().get().text;
  });
  for (int i = 0; i < 2; ++i) c.send(job{"a"});
  CHECK_THAT(c.rejection_of(job{"b"}), Contains("run scripted/r was started with another input"));
  REQUIRE(c.sim.await(c.run.signal(note{"done"})));
  c.send(job{"a"});
  CHECK(c.end() == "completed: done");
  CHECK(c.total() == 1);
}

TEST_CASE("signals, cancel and resume are rejected before the start and after the end") {
  scripted_cluster c([](workflow&, const job&) { return ""; });
  for (const char* why : {"has not been started", "has already completed"}) {
    CHECK_THAT(c.rejection_of(go{}), Contains(why));
    CHECK_THAT(c.sim.await(c.run.cancel()).error().message, Contains(why));
    CHECK_THAT(c.sim.await(c.run.resume()).error().message, Contains(why));
    c.send(job{});
  }
  CHECK(c.status("other").phase.empty());
}

TEST_CASE("steps that start before the first wait run in parallel") {
  scripted_cluster c([](workflow& w, const job&) {
    const auto began = w.now();
    for (const auto& one : {w.sleep(3s), w.sleep(2s), w.sleep(3s)}) one.get();
    return std::to_string((w.now() - began) / 1s);
  });
  CHECK(c.start_and_end() == "completed: 3");
}

TEST_CASE("a rejection or a permanent error throws step_failed, which fails the run") {
  scripted_cluster c([](workflow& w, const job&) {
    std::string seen;
    for (const char* text : {"declined", "permanent"}) {
      try {
        w.effect(echo{text}).get();
      } catch (const step_failed& e) {
        seen += w.effect(echo{e.what()}).get() + ", ";
      }
    }
    w.effect(echo{seen}).get();
    return std::to_string(w.call<tally>("t", add{-1}).get());
  });
  CHECK(c.start_and_end() == "failed: negative");
  CHECK(c.sim.effects<echo>().back().request.text == "no funds, no such card, ");
  CHECK(c.sim.await(c.run.result(1s)).error().message == "negative");
  CHECK(c.sim.pending().dead_letters == 0);
}

TEST_CASE("race returns the step that ended first, also in a replay in which all have ended") {
  scripted_cluster c([](workflow& w, const job&) {
    std::vector open{w.sleep(3s), w.sleep(1s), w.sleep(2s)};
    const auto all = open;
    std::string order;
    while (!open.empty()) {
      const auto first = w.race(open);
      order += std::to_string(std::ranges::find(all, first) - all.begin());
      std::erase(open, first);
    }
    const auto declined = w.effect(echo{"declined"});
    if (w.race(w.signal<go>(), declined) == declined) order += " declined";
    return w.race(w.effect(echo{"slow"}), w.effect(echo{order})).get();
  });
  c.down = {"slow"};
  CHECK(c.start_and_end() == "completed: 120 declined");
}

TEST_CASE("signals are queued in order, and only a wait that returns one consumes it") {
  scripted_cluster c([](workflow& w, const job&) {
    std::string seen = w.signal<note>().get_for(1s) ? "early " : "none ";
    const auto loser = w.signal<note>();
    w.race(loser, w.signal<go>());
    w.signal<go>().get();
    seen += w.signal<note>().get().text;
    seen += loser.get().text;
    return seen + loser.get().text + w.signal<note>().get_for(1h).value().text;
  });
  c.send(job{});
  c.sim.run_for(2s);
  c.send(go{});
  for (const char* text : {"a", "b", "c", "d"}) c.send(note{text});
  CHECK(c.status().queued_signals == 4);
  c.send(go{});
  CHECK(c.end() == "completed: none abbc");
  CHECK(c.status().queued_signals == 1);
}

TEST_CASE("a step goes on after its deadline, and a deadline that is not needed leaves no timer") {
  scripted_cluster c([](workflow& w, const job&) {
    const auto slow = w.effect(echo{"slow"});
    if (slow.get_for(1s)) return std::string("in time");
    w.send<tally>("t", add{1});
    const auto late = slow.get_for(std::chrono::hours::max());
    w.signal<go>().get();
    return late.value();
  });
  c.down = {"slow"};
  c.send(job{});
  c.sim.run_for(2s);
  CHECK(c.total() == 1);
  c.down.clear();
  c.sim.run_for(2s);
  CHECK(c.sim.pending().timers == 0);
  c.send(go{});
  CHECK(c.end() == "completed: slow");
}

TEST_CASE("cancellation lets an effect report, and then interrupts one wait") {
  const auto body = [](workflow& w, const job&) {
    auto seen = w.effect(echo{"slow"}).get_for(1h).value();
    seen += std::to_string(w.call<tally>("t", add{1}).get());
    try {
      w.signal<go>().get();
    } catch (const run_cancelled&) {
      w.sleep(2s).get();
      seen += " cancelled";
    }
    return seen;
  };
  scripted_cluster c(body, scripted_app());
  c.down = {"slow"};
  c.send(job{});
  c.send(go{});  // a pending cancellation goes before a queued signal
  c.send(workflow::cancel{});
  CHECK(c.status().cancel_requested);
  c.down.clear();
  c.sim.run_for(1s);
  c.send(workflow::cancel{});
  CHECK(c.end() == "completed: slow1 cancelled");
}

TEST_CASE("a cancellation does not change the waits before it, and fails the run if uncaught") {
  scripted_cluster c([](workflow& w, const job&) {
    w.sleep(1ms).get();
    w.send<tally>("t", add{1});
    return w.signal<note>().get_for(1h).value().text;
  });
  c.send(job{});
  c.sim.run_for(1s);
  c.send(workflow::cancel{});
  CHECK(c.end() == "failed: the run was cancelled");
  CHECK(c.total() == 1);
}

TEST_CASE("a child returns its result or its error, and needs a free key") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.text == "fail") throw step_failed("the child gave up");
    if (input.count == 1) w.restart(job{input.text, 2});
    if (input.count == 2) return w.effect(echo{input.text}).get();
    auto seen = w.child<scripted>("a", job{"first", 1}).get();
    for (const auto& failing :
         {w.child<scripted>("b", job{"fail"}), w.child<scripted>("a", job{"first", 1})}) {
      try {
        failing.get();
      } catch (const step_failed& e) {
        seen += std::string("; ") + e.what();
      }
    }
    return seen;
  };
  scripted_cluster c(body, scripted_app().shards(GENERATE(1, 4)));
  CHECK_THAT(c.start_and_end(),
             Contains("completed: first; the child gave up; run scripted/a already exists"));
  CHECK(c.steps().steps.at(0).result == "\"first\"");
}

TEST_CASE("cancellation passes to children, except to those that compensate") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.count == 1) return w.signal<go>().get_for(5s) ? "signalled" : "slept";
    const auto before = w.child<scripted>("before", job{"", 1});
    static_cast<void>(w.child<scripted>("stranger", job{"", 1}));  // fails, so it is no child
    w.effect(echo{"slow"}).get();
    static_cast<void>(w.child<scripted>("pending", job{"", 1}));
    try {
      return before.get();
    } catch (const run_cancelled&) {
      return w.child<scripted>("after", job{"", 1}).get();
    }
  };
  scripted_cluster c(body, scripted_app());
  c.down = {"slow"};
  REQUIRE(c.sim.call(c.sim.ref<scripted>("stranger"), job{"", 1}));
  c.send(job{});
  c.send(workflow::cancel{});
  CHECK(c.end("before") == "failed: the run was cancelled");
  c.down.clear();
  CHECK(c.end() == "completed: slept");
  CHECK(c.end("pending") == "failed: the run was cancelled");
  CHECK(c.end("stranger") == "completed: slept");
}

TEST_CASE("catching everything, and a destructor that sends, do no harm when a pass ends") {
  scripted_cluster c([](workflow& w, const job&) -> std::string {
    const send_at_exit guard{w};
    try {
      try {
        return w.signal<note>().get().text;
      } catch (...) {
        w.call<tally>("t", add{100}).get();
      }
    } catch (...) {
      throw step_failed("too early");
    }
    return "too early";
  });
  c.send(job{});
  CHECK(c.status().phase == "running");
  c.send(note{"done"});
  CHECK(c.end() == "completed: done");
  CHECK(c.total() == 1);
}

TEST_CASE("a destructor may send after the pass has ended, and with a bad argument") {
  scripted_cluster c([](workflow& w, const job& input) -> std::string {
    const send_at_exit guard{w, input.text};
    try {
      return w.signal<note>().get().text;
    } catch (...) {
      return "undone";
    }
  });
  const bool is_valid = GENERATE(true, false);
  c.send(job{is_valid ? "t" : ""});
  c.send(note{"done"});
  CHECK_THAT(c.end(), Contains(is_valid ? "completed: done" : "stuck: the receiver's key has 0"));
  CHECK(c.total() == (is_valid ? 1 : 0));
}

TEST_CASE("a destructor's step starts in order if the exception is caught or fails the run") {
  scripted_cluster c([](workflow& w, const job&) -> std::string {
    const auto throw_past_guard = [&](const std::string& why) {
      const send_at_exit guard{w};
      throw step_failed(why);
    };
    const auto nap = w.sleep(1s);
    CHECK_THROWS_AS(throw_past_guard("before a wait"), step_failed);
    nap.get();
    CHECK_THROWS_AS(throw_past_guard("before a step"), step_failed);
    throw_past_guard(std::to_string(w.call<tally>("t", add{10}).get()));
    return "";
  });
  CHECK(c.start_and_end() == "failed: 12");
  CHECK(c.total() == 13);
}

TEST_CASE("now and random repeat in each replay, and differ between runs") {
  scripted_cluster c([](workflow& w, const job&) {
    std::string seen;
    for (int i = 0; i < 3; ++i) {
      // Other arguments in a replay would make the run stuck.
      w.effect(echo{std::to_string(w.now().time_since_epoch().count())}).get();
      seen += w.effect(echo{std::to_string(w.random())}).get();
    }
    return seen;
  });
  REQUIRE(c.sim.call(c.sim.ref<scripted>("other"), job{}));
  CHECK_THAT(c.start_and_end(), Contains("completed"));
  CHECK(c.end() != c.end("other"));
  std::set<std::string> keys;
  for (const auto& one : c.sim.effects<echo>()) keys.insert(one.key);
  CHECK(keys.size() == 12);
}

TEST_CASE("each line is logged once, although the function runs many times") {
  std::vector<std::string> lines;
  const auto make_shard = [&](const auto& defined, const auto& on_commit, auto index) {
    const auto collect = [&lines, on_commit](const durable::commit_summary& summary) {
      for (const auto& ran : summary.handlers) {
        lines.insert(lines.end(), ran.log.begin(), ran.log.end());
      }
      on_commit(summary);
    };
    return std::make_shared<durable::shard>(defined, collect, durable::shard_limits{}, index);
  };
  const auto body = [](workflow& w, const job&) {
    w.log("first");
    w.sleep(1s).get();
    w.log("second");
    w.effect(echo{"slow"}).get();
    w.log("third");
    return "";
  };
  scripted_cluster c(body, scripted_app(), {.nodes = 1, .make_shard = make_shard});
  c.down = {"slow"};
  c.send(job{});
  c.sim.run_for(2s);
  c.send(workflow::cancel{});  // a pass that gets no further
  CHECK_THAT(c.end(), Contains("stuck"));
  c.down.clear();
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: ");
  REQUIRE(lines.size() == 4);
  CHECK_THAT(lines[2], Contains("the run is stuck: step 2"));
  CHECK(lines[0] + lines[1] + lines[3] == "firstsecondthird");
}

TEST_CASE("an actor can start, signal and cancel a run") {
  const auto body = [](workflow& w, const job& input) {
    auto text = input.text + " " + w.signal<note>().get().text;
    try {
      w.sleep(1h).get();
    } catch (const run_cancelled&) {
      return text;
    }
    return std::string();
  };
  scripted_cluster c(body, scripted_app());
  REQUIRE(c.sim.call(c.sim.ref<tally>("r"), launch{}));
  CHECK(c.end() == "completed: launched by an actor");
}

TEST_CASE("status and steps describe what a run has done and what it waits for") {
  scripted_cluster c([](workflow& w, const job&) {
    w.call<tally>("t", add{2}).get();
    w.race(w.effect(echo{"declined"}));
    w.effect(echo{"", 5000}).get();
    static_cast<void>(w.signal<go>().get_for(1s));
    return w.signal<note>().get_for(1h).value().text;
  });
  c.send(job{"a\"b"});
  c.sim.run_for(3s);
  const auto waiting = c.status();
  CHECK(waiting.steps == 7);
  CHECK_FALSE(waiting.ended_ms);
  REQUIRE(waiting.waiting_for.size() == 2);
  CHECK(waiting.waiting_for[0].name == "note");
  CHECK(waiting.waiting_for[1].due_ms > waiting.started_ms.value() + 3'600'000);

  c.send(note{"hi"});
  const auto page = c.steps();
  CHECK(page.input == R"({"count":0,"text":"a\"b"})");
  std::string lines;
  for (const auto& s : page.steps) {
    lines += s.kind + '|' + s.name + '|' + s.target + '|' + s.state + '|' +
             s.arguments.value_or("") + '|' + s.result.value_or("") + '|' + s.error +
             (s.truncated ? "|truncated\n" : "\n");
    CHECK(s.ended_ms >= s.started_ms);
  }
  CHECK(lines == R"(call|add|tally/t|completed|{"amount":2}|2|
effect|echo||failed|{"size":0,"text":"declined"}||no funds
effect|echo||completed|{"size":5000,"text":""}|||truncated
signal|go||abandoned|||
sleep|deadline||completed|||
signal|note||completed||{"text":"hi"}|
sleep|deadline||abandoned|||
)");
  const auto part = c.sim.call(c.run, workflow::steps{.from = 2, .limit = 3}).value();
  CHECK(part.steps.at(0).number == 2);
  CHECK(part.next == 5U);
  CHECK_THAT(c.rejection_of(workflow::steps{.limit = 101}), Contains("limit is 101"));
}

}  // namespace troupe::workflow_test
