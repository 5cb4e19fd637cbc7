// The rules by which a run is stuck, stopped and undone: docs/concepts/workflows.md.
#include <exception>
#include <stdexcept>
#include <string>

#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test::rules {

using action = durable::actor_action;

constexpr std::string_view cancelled = "failed: the run was cancelled";

/// The echoes in `declined` are rejected.
struct shop : scripted_cluster {
  explicit shop(script body, int level = 8)
      : scripted_cluster(std::move(body), scripted_app<scripted>().actors<step_limits>(),
                         at_level(level, 1)) {
    sim.stub<echo>([this](const echo& e, const attempt&) -> outcome<std::string> {
      if (down.contains(e.text)) throw std::runtime_error("the service is down");
      if (declined.contains(e.text)) return reject("declined");
      return e.text;
    });
  }

  void start() {
    send(job{});
    sim.run_for(2s);
  }
  std::string cancel() {
    send(workflow::cancel{});
    return end();
  }
  std::string resume() {
    send(workflow::resume{});
    return end();
  }
  std::uint64_t dead_letters() {
    sim.run_for(1s);
    return sim.pending().dead_letters;
  }

  std::set<std::string> declined;
};

step<std::string> charge(workflow& w) {
  return w.effect(echo{"charge"}).undo(echo{"refund"});
}

std::string act(workflow& w, const std::string& text) {
  return w.effect(echo{text}).get();
}

step<std::string> child(workflow& w, const std::string& name) {
  return w.child<scripted>(name, job{name});
}

std::string wait_for_note(workflow& w) {
  return w.signal<note>().get().text;
}

// ---- only a rejection or a cancellation starts an undo -----------------------------------------

TEST_CASE("a handler's exception makes the run stuck at once, and no code can catch it") {
  const std::string way = GENERATE("caught", "raced", "unawaited");
  CAPTURE(way);
  shop c([way](workflow& w, const job&) -> std::string {
    charge(w).get();
    const auto taken = w.call<tally>("t", add{13});
    try {
      if (way == "raced") w.race(taken, w.sleep(1h));
      if (way == "unawaited") w.sleep(1min).get();
      if (way == "caught") taken.get();
    } catch (const run_cancelled&) {
      throw;
    } catch (const std::exception&) {
      throw step_failed("sold out");
    }
    return act(w, "ship");
  });
  CHECK_THAT(c.start_and_end(), Contains("stuck: step 2 (call add to tally/t) has not succeeded"));
  CHECK(c.status().waiting_for.size() == 1);
  CHECK_THAT(c.resume(), Contains("stuck"));
  CHECK(c.echoes() == "charge ");
  if (GENERATE(true, false)) {
    CHECK(c.cancel() == cancelled);
    CHECK(c.echoes() == "charge refund ");
    return;
  }
  c.sim.rolling_upgrade(scripted_app<scripted>({.version = 2}).actors<step_limits>());
  c.sim.run_for(5s);
  CHECK(c.resume() == "completed: ship");
  CHECK(c.total() == 13);
}

TEST_CASE("a cancellation does not undo a run that is stuck in a shield") {
  const bool is_call_shielded = GENERATE(true, false);
  shop c([is_call_shielded](workflow& w, const job&) {
    const auto take = [&] { static_cast<void>(w.call<tally>("t", add{13})); };
    charge(w).get();
    is_call_shielded ? w.shielded(take) : take();
    return w.shielded([&] {
      w.sleep(3s).get();
      return act(w, "ship");
    });
  });
  CHECK_THAT(c.start_and_end(), Contains("stuck"));
  CHECK_THAT(c.cancel(), Catch::StartsWith("stuck") && Contains("its cancellation waits"));
  c.sim.rolling_upgrade(scripted_app<scripted>({.version = 2}).actors<step_limits>());
  c.sim.run_for(5s);
  CHECK(c.resume() == "completed: ship");
  CHECK(c.echoes() == "charge ship ");
  CHECK(c.total() == (is_call_shielded ? 13 : 0));
}

TEST_CASE("a run that was cancelled while stuck is not undone by later trouble in a shield") {
  bool is_fixed = false;
  shop c([&](workflow& w, const job&) {
    charge(w).get();
    if (!is_fixed) throw std::logic_error("a bug");
    return w.shielded([&] { return act(w, "ship"); });
  });
  CHECK_THAT(c.start_and_end(), Contains("a bug"));
  is_fixed = true;
  c.down = {"ship"};
  CHECK_THAT(c.cancel(), Contains("stuck: step 2"));
  c.down.clear();
  CHECK(c.resume() == "completed: ship");
  CHECK(c.echoes() == "charge ship ");
}

TEST_CASE("a shield that waits for a step that the cancellation has stopped is not undone") {
  const std::string slow = GENERATE("note", "mail");
  CAPTURE(slow);
  bool awaits_mail = true;
  shop c([&](workflow& w, const job&) {
    charge(w).get();
    if (slow == "note") w.shielded([&] { return wait_for_note(w); });
    const auto mail = w.effect(echo{"mail"});
    return w.shielded([&] {
      auto tracking = act(w, "ship");
      try {
        if (awaits_mail) mail.get();
      } catch (const std::exception&) {
        return tracking + " without a mail";
      }
      return tracking;
    });
  });
  c.down = {"mail"};
  c.start();
  c.send(workflow::cancel{});
  if (slow == "note") c.send(note{});
  CHECK_THAT(c.end(), Contains("stuck: a shield waits for a step that began outside it"));
  CHECK_THAT(c.cancel(), Contains("stuck"));
  awaits_mail = false;
  CHECK(c.resume() == "completed: ship");
  CHECK_THAT(c.echoes(), !Contains("refund"));
}

TEST_CASE("a shield that has started no step does not keep its run from being undone") {
  shop c([](workflow& w, const job&) {
    charge(w).get();
    const auto mail = w.effect(echo{"mail"});
    return w.shielded([&] { return mail.get(); });
  });
  c.down = {"mail"};
  c.start();
  CHECK(c.cancel() == cancelled);
  CHECK_THAT(c.echoes(), Contains("refund"));
}

TEST_CASE("trouble whose wait has thrown run_cancelled is not reported as unread") {
  shop c([](workflow& w, const job&) { return std::to_string(w.call<tally>("t", add{13}).get()); });
  CHECK_THAT(c.start_and_end(), Contains("stuck"));
  const auto of_receiver = c.dead_letters();
  CHECK(c.cancel() == cancelled);
  CHECK(c.dead_letters() == of_receiver);
}

TEST_CASE("a child's key in use or a missing run makes the run stuck until it is resumed") {
  const bool is_child = GENERATE(true, false);
  shop c([is_child](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) return input.text;
    charge(w).get();
    return (is_child ? child(w, "other") : w.result_of<scripted>("other")).get();
  });
  const auto other = c.sim.ref<scripted>("other");
  if (is_child) REQUIRE(c.sim.call(other, job{"earlier"}));
  CHECK_THAT(c.start_and_end(), Contains("stuck") && Contains("has not succeeded"));
  if (is_child) {
    REQUIRE(c.control(action::erase, "other").empty());
  } else {
    REQUIRE(c.sim.call(other, job{"other"}));
  }
  CHECK(c.resume() == "completed: other");
  CHECK(c.echoes() == "charge ");
}

TEST_CASE("the parent of a terminated or deleted child stays stuck, and refunds nothing") {
  const auto order = GENERATE(action::terminate_run, action::erase);
  shop c([](workflow& w, const job& input) {
    if (!input.text.empty()) {
      w.effect(echo{"ship"}).undo(echo{"recall"}).get();
      return wait_for_note(w);
    }
    charge(w).get();
    return child(w, "parcel").get();
  });
  c.start();
  REQUIRE(c.control(order, "parcel").empty());
  CHECK_THAT(c.end(), Contains("stuck") && Contains("parcel"));
  CHECK_THAT(c.resume(), Contains("stuck"));
  CHECK_THAT(c.cancel(), Contains("stuck"));
  CHECK(c.control(action::terminate_run).empty());
  CHECK(c.echoes() == "charge ship ");
}

TEST_CASE("a full journal makes the run stuck, and leaves room to resume or to undo it") {
  shop c([](workflow& w, const job&) {
    charge(w).get();
    for (int i = 1; i < 5000; ++i) static_cast<void>(w.signal<go>());
    return act(w, "ship");
  });
  CHECK_THAT(c.start_and_end(), Contains("stuck: step 5001") && Contains("has reached its limit"));
  const bool resumes = GENERATE(true, false);
  CHECK((resumes ? c.resume() : c.cancel()) == (resumes ? "completed: ship" : cancelled));
  CHECK(c.echoes() == (resumes ? "charge ship " : "charge refund "));
}

TEST_CASE("an uncaught step_uncertain makes the run stuck, although its step has an undo step") {
  shop c([](workflow& w, const job&) { return charge(w).get(); });
  c.down = {"charge"};
  CHECK_THAT(c.start_and_end(), Contains("stuck") && Contains("unknown outcome"));
  c.down.clear();
  const bool resumes = GENERATE(true, false);
  CHECK((resumes ? c.resume() : c.cancel()) == (resumes ? "completed: charge" : cancelled));
  CHECK(c.echoes() == (resumes ? "charge " : "charge refund "));
}

TEST_CASE("the status of a stuck run names the later trouble that resume repeats too") {
  shop c([](workflow& w, const job&) {
    const auto first = w.call<tally>("t", add{13});
    const auto second = w.call<tally>("t", add{13});
    first.get();
    return std::to_string(second.get());
  });
  c.start();
  CHECK(c.status().phase == "stuck");
  CHECK(c.status().waiting_for.size() == 2);
  c.sim.rolling_upgrade(scripted_app<scripted>({.version = 2}).actors<step_limits>());
  c.sim.run_for(5s);
  CHECK(c.resume() == "completed: 26");
}

TEST_CASE("an effect that passes on a client's transient error is retried, and undoes nothing") {
  const auto code = GENERATE(error_code::outcome_unknown, error_code::unreachable);
  shop c([](workflow& w, const job&) {
    charge(w).get();
    return act(w, "ship");
  });
  c.sim.stub<echo>([code](const echo& e, const attempt& current) -> outcome<std::string> {
    if (e.text == "ship" && current.number == 1) return raft::unexpected(error{code, "lost", {}});
    return e.text;
  });
  CHECK(c.start_and_end() == "completed: ship");
  CHECK(c.echoes() == "charge ship ");
}

// ---- an undo step runs until it succeeds -------------------------------------------------------

TEST_CASE("a rejected undo step stops the undoing until resume repeats it") {
  shop c([](workflow& w, const job&) {
    charge(w).get();
    w.effect(echo{"ship"}).undo(echo{"recall"}).get();
    return wait_for_note(w);
  });
  c.declined = {"recall"};
  c.start();
  CHECK(c.cancel() == "stuck: step 5 (effect echo) has not succeeded: declined");
  CHECK_THAT(c.cancel(), Contains("stuck"));
  CHECK(c.echoes() == "charge ship recall ");
  c.declined.clear();
  CHECK(c.resume() == cancelled);
  CHECK(c.status().undone);
  CHECK(c.echoes() == "charge ship recall recall refund ");
}

TEST_CASE("a stuck run that is cancelled goes on undoing, although its bug is fixed meanwhile") {
  const std::string then = GENERATE("returns", "restarts", "ships");
  CAPTURE(then);
  bool is_fixed = false;
  shop c([&](workflow& w, const job&) -> std::string {
    charge(w).get();
    if (!is_fixed) throw std::logic_error("a bug");
    if (then == "restarts") w.shielded([&] { w.restart(job{}); });
    return then == "ships" ? w.shielded([&] { return act(w, "ship"); }) : "done";
  });
  c.declined = {"refund"};
  CHECK_THAT(c.start_and_end(), Contains("a bug"));
  CHECK_THAT(c.cancel(), Contains("stuck: step 3"));
  is_fixed = true;
  c.declined.clear();
  CHECK(c.resume() == cancelled);
  CHECK(c.echoes() == "charge refund refund ");
}

TEST_CASE("changed code starts no step while the undoing of its run waits for a call") {
  const bool is_bug = GENERATE(true, false);
  CAPTURE(is_bug);
  bool is_fixed = false;
  shop c([&](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) return wait_for_note(w);
    static_cast<void>(w.call<scripted>("other", note{}).undo(echo{"refund"}));
    if (!is_fixed && is_bug) throw std::logic_error("a bug");
    try {
      if (!is_bug) act(w, "check");
    } catch (const step_failed&) {
      if (!is_fixed) throw;
    }
    return w.shielded([&] { return act(w, "ship"); });
  });
  REQUIRE(c.sim.call(c.sim.ref<scripted>("other"), job{"other"}));
  REQUIRE(c.control(action::pause, "other").empty());
  c.declined = {"check"};
  c.start();
  CHECK(c.status().phase == (is_bug ? "stuck" : "running"));
  if (is_bug) c.send(workflow::cancel{});
  is_fixed = true;
  REQUIRE(c.control(action::resume, "other").empty());
  CHECK(c.end() == cancelled);
  CHECK(c.echoes() == (is_bug ? "refund " : "check refund "));
}

TEST_CASE("a parent does not get its child's failure before the child is undone") {
  shop c([](workflow& w, const job& input) {
    if (!input.text.empty()) {
      charge(w).get();
      return act(w, "verify");
    }
    try {
      return child(w, "card").get();
    } catch (const step_failed&) {
      return act(w, "invoice");
    }
  });
  c.declined = {"verify", "refund"};
  c.start();
  CHECK_THAT(c.end("card"), Contains("stuck"));
  CHECK(c.echoes() == "charge verify refund ");
  c.declined.erase("refund");
  REQUIRE(c.sim.call(c.sim.ref<scripted>("card"), workflow::resume{}));
  CHECK(c.end() == "completed: invoice");
}

TEST_CASE("a rejected cleanup step makes a run stuck that would have completed") {
  shop c(
      [](workflow& w, const job&) { return w.effect(echo{"lock"}).cleanup(echo{"unlock"}).get(); });
  c.declined = {"unlock"};
  CHECK_THAT(c.start_and_end(), Contains("stuck"));
  c.declined.clear();
  CHECK(c.resume() == "completed: lock");
}

TEST_CASE("an undo step on a child's step makes the run stuck") {
  shop c([](workflow& w, const job& input) {
    return input.text.empty() ? child(w, "pay").undo(echo{"refund"}).get() : input.text;
  });
  CHECK_THAT(c.start_and_end(), Contains("stuck") && Contains("a child undoes itself"));
}

// ---- work that the function gives up on --------------------------------------------------------

TEST_CASE("a payment that the function has given up on is undone, although the run completes") {
  const std::string way = GENERATE("deadline", "race", "uncertain", "rejected later", "restart");
  CAPTURE(way);
  shop c([way](workflow& w, const job& input) -> std::string {
    if (input.count == 1) return "invoice";
    const auto paid = charge(w);
    try {
      if (way == "deadline" || way == "restart") static_cast<void>(paid.get_for(1s));
      if (way == "race") w.race(paid, w.sleep(1s));
      if (way == "uncertain" || way == "rejected later") paid.get();
    } catch (const std::exception& e) {
      w.log(e.what());
    }
    act(w, "invoice");
    if (way == "restart") w.restart(job{"", 1});
    return "invoice";
  });
  c.down = {"charge"};
  c.start();
  if (way == "rejected later") c.declined = std::exchange(c.down, {});
  CHECK(c.end() == "completed: invoice");
  CHECK(c.echoes() == "charge invoice refund ");
  CHECK_FALSE(c.status().undone);
  CHECK(c.dead_letters() == 0);
}

TEST_CASE("a child that the function has given up on is stopped and undone") {
  const bool has_completed = GENERATE(true, false);
  shop c([has_completed](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) {
      charge(w).get();
      w.sleep(5s).get();
      return "paid";
    }
    if (child(w, "pay").get_for(1s)) return "paid";
    if (has_completed) w.sleep(10s).get();
    return act(w, "invoice");
  });
  CHECK(c.start_and_end() == "completed: invoice");
  CHECK(c.end("pay") == cancelled);
  CHECK(c.echoes() == "charge invoice refund ");
}

TEST_CASE("a step is kept if it wins a race, is awaited again, or is never awaited") {
  shop c([](workflow& w, const job&) {
    w.race(charge(w), w.sleep(1h));
    const auto shipped = w.effect(echo{"ship"}).undo(echo{"recall"});
    static_cast<void>(w.effect(echo{"mail"}).undo(echo{"apology"}));
    return shipped.get_for(1s) ? "early" : shipped.get();
  });
  c.down = {"ship", "mail"};
  c.start();
  c.down.erase("ship");
  CHECK(c.end() == "completed: ship");
  CHECK(c.status().steps == 5);
  c.down.clear();
  c.sim.run_for(1s);
  CHECK(c.steps().steps.at(3).state == "completed");
}

TEST_CASE("work that is given up and has no undo step is a dead letter") {
  shop c(
      [](workflow& w, const job&) { return w.effect(echo{"ship"}).get_for(1s).value_or("late"); });
  c.down = {"ship"};
  CHECK(c.start_and_end() == "completed: late");
  CHECK(c.dead_letters() == 1);
}

TEST_CASE("work that completes after its deadline is a dead letter if the run is then undone") {
  const bool is_child = GENERATE(true, false);
  const bool is_awaited = GENERATE(true, false);
  shop c([is_child, is_awaited](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) return act(w, "ship");
    charge(w).get();
    const auto shipped = is_child ? child(w, "parcel") : w.effect(echo{"ship"});
    if (is_awaited && shipped.get_for(1s)) return "shipped";
    w.sleep(5s).get();
    throw step_failed("too late");
  });
  c.down = {"ship"};
  c.start();
  c.down.clear();
  CHECK(c.end() == "failed: too late");
  CHECK(c.echoes() == "charge ship refund ");
  CHECK(c.dead_letters() == (is_awaited ? 1U : 0U));
}

TEST_CASE("a wait for a cancelled step throws step_uncertain, also after a later cancellation") {
  shop c([](workflow& w, const job&) {
    const auto paid = charge(w);
    if (!paid.get_for(1s)) paid.cancel();
    try {
      return paid.get();
    } catch (const step_uncertain&) {
      w.effect(echo{"invoice"}).undo(echo{"void"}).get();
    }
    return wait_for_note(w);
  });
  c.down = {"charge"};
  c.start();
  if (GENERATE(true, false)) {
    CHECK(c.cancel() == cancelled);
    CHECK(c.echoes() == "charge invoice void refund ");
    return;
  }
  c.send(note{"invoiced"});
  CHECK(c.end() == "completed: invoiced");
  CHECK(c.echoes() == "charge invoice refund ");
}

TEST_CASE("a run does not wait for a query that has missed its deadline") {
  shop c([](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) return wait_for_note(w);
    return w.call<scripted>("other", workflow::status{}).get_for(1s) ? "answered" : "unanswered";
  });
  REQUIRE(c.sim.call(c.sim.ref<scripted>("other"), job{"other"}));
  REQUIRE(c.control(action::pause, "other").empty());
  CHECK(c.start_and_end() == "completed: unanswered");
  REQUIRE(c.control(action::resume, "other").empty());
  CHECK(c.dead_letters() == 0);
}

// ---- undoing begins only if work was lost, and only once nothing runs --------------------------

TEST_CASE("a run completes if its last step succeeds despite a cancellation") {
  const bool is_child = GENERATE(true, false);
  shop c([is_child](workflow& w, const job& input) {
    const auto ship = [&] {
      w.sleep(5s).get();
      return act(w, "ship");
    };
    if (!input.text.empty()) return w.shielded(ship);
    charge(w).get();
    static_cast<void>(w.effect(echo{"mail"}));
    return is_child ? child(w, "parcel").get() : w.shielded(ship);
  });
  c.down = {"mail"};
  c.start();
  CHECK(c.cancel() == "completed: ship");
  CHECK(c.echoes() == "charge mail ship ");
  CHECK(c.dead_letters() == 1);  // the mail
}

TEST_CASE("no shielded step follows a refused send, until the function has got run_cancelled") {
  shop c([](workflow& w, const job&) {
    charge(w).get();
    w.shielded([&] { w.sleep(5s).get(); });
    w.send<tally>("t", add{1});
    try {
      return w.shielded([&] { return act(w, "ship"); });
    } catch (const run_cancelled&) {
      return w.shielded([&] { return act(w, "apology"); });
    }
  });
  c.start();
  CHECK(c.cancel() == cancelled);
  CHECK(c.echoes() == "charge apology refund ");
  CHECK(c.total() == 0);
}

TEST_CASE("a child undoes itself at its own place in the order, after its cleanup step") {
  shop c([](workflow& w, const job& input) {
    if (!input.text.empty()) return charge(w).get();
    const auto paid = child(w, "pay");
    paid.get();
    w.effect(echo{"ship"}).undo(echo{"recall"}).get();
    paid.cleanup(echo{"close"});
    return wait_for_note(w);
  });
  c.start();
  CHECK(c.cancel() == cancelled);
  CHECK(c.echoes() == "charge ship close recall refund ");
}

TEST_CASE("a race does not return a step that a cancellation has stopped") {
  const bool is_child = GENERATE(true, false);
  shop c([is_child](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) return wait_for_note(w);
    charge(w).get();
    w.race(is_child ? child(w, "parcel") : w.effect(echo{"ship"}), w.sleep(1h));
    return "shipped";
  });
  c.down = {"ship"};
  c.start();
  CHECK(c.cancel() == cancelled);
  CHECK_THAT(c.echoes(), Contains("refund"));
  CHECK(c.dead_letters() == (is_child ? 0U : 1U));  // the parcel may be on its way
}

TEST_CASE("no child undoes itself while a sibling runs, and all are undone in reverse order") {
  const bool is_cancelled = GENERATE(true, false);
  shop c([is_cancelled](workflow& w, const job& input) -> std::string {
    if (input.text == "pay") {
      charge(w).get();
      return wait_for_note(w);
    }
    if (input.text == "parcel") {
      return w.shielded([&] {
        w.sleep(10s).get();
        return w.effect(echo{"ship"}).undo(echo{"recall"}).get();
      });
    }
    w.effect(echo{"reserve"}).undo(echo{"release"}).get();
    static_cast<void>(child(w, "pay"));
    static_cast<void>(child(w, "parcel"));
    w.sleep(is_cancelled ? 1h : 1s).get();
    throw step_failed("withdrawn");
  });
  c.start();
  CHECK((is_cancelled ? c.cancel() : c.end()) == (is_cancelled ? cancelled : "failed: withdrawn"));
  CHECK(c.echoes() == "reserve charge ship recall refund release ");
  CHECK(c.end("pay") == cancelled);
  CHECK(c.dead_letters() == 0);
}

TEST_CASE("undoing waits for a call that has no undo step, and drops a step without a permit") {
  shop c([](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) return w.effect(echo{"hog"}, {"one", 1}).get();
    w.effect(echo{"open"}).undo(echo{"close"}).get();
    static_cast<void>(w.call<tally>("t", add{1}));
    static_cast<void>(w.effect(echo{"queued"}, {"one", 1}).undo(echo{"unqueue"}));
    throw step_failed("withdrawn");
  });
  const auto order_tally = [&](action order) {
    const durable::shard_command command = durable::control_command{order, {"tally", "t"}};
    REQUIRE(c.sim.await(c.sim.shard_group(0).propose(durable::encode(command))));
  };
  REQUIRE(c.sim.call(c.sim.ref<tally>("t"), add{1}));
  order_tally(action::pause);
  c.down = {"hog"};
  REQUIRE(c.sim.call(c.sim.ref<scripted>("hog"), job{"hog"}));
  c.start();
  CHECK(c.echoes() == "hog open ");
  order_tally(action::resume);
  CHECK(c.end() == "failed: withdrawn");
  CHECK(c.echoes() == "hog open close ");
}

TEST_CASE("a cancellation during the cleanup undoes a run that restarts, but none that returns") {
  const bool restarts = GENERATE(true, false);
  shop c([restarts](workflow& w, const job&) {
    charge(w).get();
    w.effect(echo{"lock"}).cleanup(echo{"unlock"}).get();
    if (restarts) w.restart(job{});
    return "done";
  });
  c.down = {"unlock"};
  c.start();
  c.send(workflow::cancel{});
  c.down.clear();
  CHECK(c.end() == (restarts ? cancelled : "completed: done"));
  CHECK(c.echoes() == std::string("charge lock unlock ") + (restarts ? "refund " : ""));
}

TEST_CASE("retry continues a run that has failed with nothing to undo") {
  shop c([](workflow& w, const job&) { return charge(w).get(); });
  c.declined = {"charge"};
  CHECK(c.start_and_end() == "failed: declined");
  c.declined.clear();
  CHECK(c.control(action::retry_run).empty());
  CHECK(c.end() == "completed: charge");
}

// ---- a request that changes nothing says so ----------------------------------------------------

TEST_CASE("a start says whether a run has begun, and rejects another input") {
  shop c([](workflow& w, const job&) { return wait_for_note(w); });
  CHECK(c.sim.await(c.run.start(job{"a"})).value());
  CHECK_FALSE(c.sim.await(c.run.start(job{"a"})).value());
  CHECK(c.sim.await(c.run.start_and_signal(job{"b"}, note{"wrong"})).error().reason ==
        error_reason::run_exists);
  CHECK_FALSE(c.sim.await(c.run.start_and_signal(job{"a"}, note{"right"})).value());
  CHECK(c.end() == "completed: right");
  CHECK_FALSE(c.sim.await(c.run.start(job{"a"})).value());
  CHECK(c.sim.await(c.sim.ref<scripted>("new").start_and_signal(job{}, note{})).value());
}

// ---- stored runs -------------------------------------------------------------------------------

TEST_CASE("a run from level 7 ends under its own rule, and a restart brings it the new ones") {
  const bool restarts = GENERATE(true, false);
  const auto body = [restarts](workflow& w, const job& input) -> std::string {
    if (input.count == 0) w.signal<go>().get();
    if (input.count == 0 && restarts) w.restart(job{"", 1});
    charge(w).get();
    throw step_failed("withdrawn");
  };
  shop c(body, 7);
  c.declined = {"refund"};
  c.start();
  shard_at_level::level = feature_level::level_8;
  c.send(go{});
  CHECK_THAT(c.end(), Catch::StartsWith(restarts ? "stuck" : "failed: withdrawn; step 3"));
}

TEST_CASE("a stored run of the rule `interrupt` gets an error of both classes, and a new one not") {
  const auto body = [](workflow& w, const job&) -> std::string {
    try {
      try {
        return wait_for_note(w);
      } catch (const std::exception& e) {
        w.shielded(
            [&] { act(w, dynamic_cast<const run_cancelled*>(&e) != nullptr ? e.what() : "?"); });
        throw;
      }
    } catch (const step_failed&) {
      return "compensated";
    }
  };
  scripted_cluster c(body, scripted_app(), at_level(7));
  c.send(job{});
  c.sim.rolling_upgrade(scripted_app<scripted>({.version = 2}));
  c.sim.run_for(5s);  // all replicas must apply each entry at the same level
  shard_at_level::level = feature_level::level_8;
  const auto later = c.sim.ref<scripted>("later");
  REQUIRE(c.sim.call(later, job{}));
  for (const auto& run : {c.run, later}) REQUIRE(c.sim.call(run, workflow::cancel{}));
  CHECK(c.end() == "completed: compensated");
  CHECK(c.end("later") == cancelled);
  CHECK(c.echoes() == "the run was cancelled the run was cancelled ");
}

TEST_CASE("a class that derives from step_failed keeps its text") {
  struct sold_out : step_failed {
    sold_out() : step_failed("sold out") {}
  };
  CHECK_THROWS_WITH(throw sold_out(), "sold out");
  CHECK_THROWS_WITH(std::throw_with_nested(sold_out()), "sold out");
}

}  // namespace troupe::workflow_test::rules
