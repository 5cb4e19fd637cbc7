// The runs that 0.6.0 has begun under its rules `strict` and `stop`.
#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {
namespace {

constexpr std::string_view strictly_undone = "failed: the run was cancelled";

/// It starts the run "r" again, as a nightly timer would.
struct night_watch {
  TROUPE_FIELDS(night_watch)
  using api = list<launch>;
  static void on(context& c, launch /*m*/) { c.start_again<scripted>("r", job{}); }
};

/// With the default limits on retries, unless `options` has others.
app ruled_app(bool is_strict = true, const effect_options& options = {}) {
  app made("jobs", {.workflow_retention = 24h});
  made.actors<tally, night_watch, step_limits>();
  is_strict ? made.workflows<scripted>() : made.workflows<stopping>();
  return made.effect<echo>([](const echo&, const attempt&) { return std::string(); }, options);
}

std::string take_payment(workflow& w) {
  return w.effect(echo{"charge"}).undo(echo{"refund"}).get();
}

std::string ship_in_two_days(workflow& w) {
  w.sleep(48h).get();
  return w.effect(echo{"ship"}).get();
}

TEST_CASE("a strict run that is undone fails, although its function catches the cancellation") {
  const bool is_strict = GENERATE(true, false);
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.text.empty()) {
      return w.child<scripted>("payment", job{"pay"}).undo(echo{"second refund"}).get();
    }
    take_payment(w);
    try {
      w.signal<go>().get();
    } catch (const std::exception&) {
      return "paid anyway";
    }
    return "paid";
  };
  scripted_cluster c(body, ruled_app(is_strict), at_level(7));
  c.send(job{});
  c.sim.run_for(1min);
  c.send(workflow::cancel{});
  CHECK(c.end("payment") == (is_strict ? strictly_undone : "completed: paid anyway"));
  CHECK(c.end() == strictly_undone);
  CHECK(c.status("payment").undone);
  CHECK(c.echoes() == "charge refund ");
}

TEST_CASE("a cancellation reaches a finished child's children, but no detached one") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.text == "parcel") return ship_in_two_days(w);
    if (input.text == "dispatch") {
      static_cast<void>(w.child<scripted>("parcel", job{"parcel"}));
      w.detached_child<scripted>("gift", job{"parcel"}).get();
      return "dispatched";
    }
    take_payment(w);
    w.child<scripted>("dispatch", job{"dispatch"}).get();
    w.signal<go>().get();
    return "done";
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  c.sim.run_for(1min);
  CHECK(c.end("dispatch") == "completed: dispatched");
  c.send(workflow::cancel{});
  CHECK(c.end() == strictly_undone);
  CHECK(c.end("dispatch") == strictly_undone);
  CHECK(c.end("parcel") == strictly_undone);
  c.sim.run_for(49h);
  CHECK(c.end("gift") == "completed: ship");
  CHECK(c.echoes() == "charge refund ship ");
}

TEST_CASE("a completed child is kept until its owner ends, and is undone in reverse order") {
  const bool fails = GENERATE(true, false);
  const auto body = [fails](workflow& w, const job& input) -> std::string {
    if (input.text == "pay") return take_payment(w);
    w.effect(echo{"reserve"}).undo(echo{"release"}).get();
    w.child<scripted>("payment", job{"pay"}).undo(echo{"second refund"}).get();
    w.effect(echo{"ship"}).undo(echo{"recall"}).get();
    w.sleep(72h).get();
    if (fails) throw step_failed("returned");
    return "done";
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  c.sim.run_for(71h);
  CHECK(c.status("payment").phase == "completed");
  c.sim.run_for(2h);
  CHECK(c.status().undone == fails);
  CHECK(c.echoes() ==
        std::string("reserve charge ship ") + (fails ? "recall refund release " : ""));
  c.sim.run_for(25h);
  CHECK(c.status("payment").phase.empty());
}

TEST_CASE("a run is not undone if a descendant has left work") {
  using action = durable::actor_action;
  const std::string fate = GENERATE("declined", "terminated", "deleted");
  const std::string first = GENERATE("pay", "await", "leave");
  CAPTURE(fate, first);
  const auto body = [fate, first](workflow& w, const job& input) -> std::string {
    if (input.text == "pay") {
      w.effect(echo{"charge"}).undo(echo{fate}).get();
      w.signal<go>().get();
    } else if (input.text.empty()) {
      w.effect(echo{"reserve"}).undo(echo{"release"}).get();
      static_cast<void>(w.child<scripted>(first, job{first}));
      w.signal<go>().get();
    } else if (const auto paid = w.child<scripted>("pay", job{"pay"}); input.text == "await") {
      paid.get();
    }
    return "done";
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  c.sim.run_for(1min);
  if (fate != "declined") {
    REQUIRE(c.control(fate == "deleted" ? action::erase : action::terminate_run, "pay").empty());
  }
  c.sim.run_for(1min);
  c.send(workflow::cancel{});
  CHECK_THAT(c.end(), Contains("failed"));
  CHECK_THAT(c.echoes(), Contains("release"));
  CHECK_FALSE(c.status().undone);
}

TEST_CASE("undoing a held child fails if it was deleted or terminated") {
  using action = durable::actor_action;
  const bool is_deleted = GENERATE(true, false);
  const std::string first = GENERATE("pay", "order");
  const auto body = [first](workflow& w, const job& input) -> std::string {
    if (input.text == "parcel") return ship_in_two_days(w);
    if (input.text == "order") return w.child<scripted>("pay", job{"pay"}).get();
    if (input.text == "pay") {
      static_cast<void>(w.child<scripted>("parcel", job{"parcel"}));
      return take_payment(w);
    }
    w.child<scripted>(first, job{first}).get();
    return ship_in_two_days(w);
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  c.sim.run_for(1min);
  REQUIRE(c.control(is_deleted ? action::erase : action::terminate_run, "pay").empty());
  c.sim.run_for(1min);
  c.send(workflow::cancel{});
  CHECK_THAT(c.end(), Contains(is_deleted ? "pay was deleted before it could be undone"
                                          : "pay was terminated before it could be undone"));
  CHECK_FALSE(c.status().undone);
}

TEST_CASE("a hold ends although the report is unread, or the release is purged") {
  using action = durable::actor_action;
  const bool is_purged = GENERATE(true, false);
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.text.empty()) {
      w.child<scripted>("pay", job{"pay"}).get();
      w.signal<go>().get();
      return "done";
    }
    w.sleep(1h).get();
    return take_payment(w);
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  c.sim.run_for(1min);
  if (!is_purged) REQUIRE(c.control(action::pause).empty());
  c.sim.run_for(2h);
  REQUIRE(c.end("pay") == "completed: charge");
  if (is_purged) {
    REQUIRE(c.control(action::pause, "pay").empty());
    c.send(go{});
    c.sim.run_for(1min);
    REQUIRE(c.control(action::purge, "pay").empty());
    REQUIRE(c.control(action::resume, "pay").empty());
  } else {
    REQUIRE(c.control(action::terminate_run).empty());
  }
  c.sim.run_for(25h);
  CHECK(c.status("pay").phase.empty());
}

TEST_CASE("the undo step of a rejected step neither holds a child nor makes a run undone") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    try {
      w.effect(echo{"declined"}).undo(echo{"refund"}).get();
    } catch (const step_failed&) {
      if (!input.text.empty()) return "unpaid";
    }
    w.child<scripted>("pay", job{"pay"}).get();
    return ship_in_two_days(w);
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  REQUIRE(c.end("pay") == "completed: unpaid");
  c.sim.run_for(25h);
  CHECK(c.status("pay").phase.empty());
  c.send(workflow::cancel{});
  CHECK(c.end() == strictly_undone);
  CHECK_FALSE(c.status().undone);
}

TEST_CASE("no undo step begins before all cancelled children have ended") {
  const std::string first = GENERATE("parcel", "dispatch");
  const auto body = [first](workflow& w, const job& input) -> std::string {
    if (input.text == "parcel") return w.shielded([&] { return ship_in_two_days(w); });
    const auto next = input.text.empty() ? first : "parcel";
    static_cast<void>(w.child<scripted>(next, job{next}));
    if (input.text == "dispatch") return "dispatched";
    take_payment(w);
    w.sleep(1min).get();
    throw step_failed("returned");
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  c.sim.run_for(49h);
  CHECK(c.echoes() == "charge ship refund ");
  CHECK_THAT(c.control(durable::actor_action::retry_run), Contains("it was undone"));
}

TEST_CASE("a child cannot restart while it has something to undo") {
  const bool has_undo = GENERATE(true, false);
  const auto body = [has_undo](workflow& w, const job& input) -> std::string {
    if (input.text.empty()) return w.child<scripted>("pay", job{"pay"}).get();
    if (input.text == "again") return "restarted";
    if (has_undo) take_payment(w);
    w.restart(job{"again"});
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  CHECK_THAT(c.end("pay"), Contains(has_undo ? "stuck: a child cannot restart" : "restarted"));
  if (!has_undo) return;
  c.send(workflow::cancel{});
  CHECK(c.end() == strictly_undone);
  CHECK(c.echoes() == "charge refund ");
}

TEST_CASE("a restart waits for all children, so a round is either final or wholly undone") {
  const bool is_direct = GENERATE(true, false);
  const auto cancelled_after = GENERATE(1h, 49h);
  const auto body = [is_direct](workflow& w, const job& input) -> std::string {
    if (input.text == "pay") return take_payment(w);
    if (input.text == "parcel") return ship_in_two_days(w);
    if (input.text == "dispatch") {
      static_cast<void>(w.child<scripted>("parcel", job{"parcel"}));
      return "dispatched";
    }
    if (input.text == "again") {
      w.effect(echo{"next round"}).get();
      return ship_in_two_days(w);
    }
    w.child<scripted>("pay", job{"pay"}).get();
    const auto late = w.child<scripted>("late", job{is_direct ? "parcel" : "dispatch"});
    if (!is_direct) late.get();
    w.restart(job{"again"});
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  c.sim.run_for(cancelled_after);
  const bool has_restarted = cancelled_after > 48h;
  CHECK(c.status().error.starts_with("the run restarts once") != has_restarted);
  c.send(workflow::cancel{});
  CHECK(c.end() == strictly_undone);
  c.sim.run_for(72h);
  CHECK(c.echoes() == (has_restarted ? "charge ship next round " : "charge refund "));
  for (const auto* key : {"r", "pay", "late", "parcel"}) CHECK(c.status(key).phase.empty());
}

TEST_CASE("a cancellation undoes a round at once although its restart awaits a shielded child") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) return ship_in_two_days(w);
    static_cast<void>(w.shielded([&] { return w.child<scripted>("parcel", job{"parcel"}); }));
    take_payment(w);
    w.restart(job{"again"});
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.send(job{});
  c.sim.run_for(1h);
  c.send(workflow::cancel{});
  c.sim.run_for(72h);
  CHECK(c.echoes() == "charge refund ");
}

TEST_CASE("a late cancellation fails a run only if its completed child has something to undo") {
  const bool has_undo = GENERATE(true, false);
  const auto body = [has_undo](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) return has_undo ? take_payment(w) : "free";
    w.child<scripted>("pay", job{"pay"}).get();
    return w.effect(echo{"lock"}).cleanup(echo{"unlock"}).get();
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.down = {"unlock"};
  c.send(job{});
  c.sim.run_for(1min);
  c.send(workflow::cancel{});
  c.down.clear();
  c.sim.run_for(1h);
  CHECK(c.end() == (has_undo ? strictly_undone : "completed: lock"));
}

TEST_CASE("after a run has lost work, retry repeats an undo step, but no other shielded step") {
  const bool is_undo_step = GENERATE(true, false);
  const auto body = [is_undo_step](workflow& w, const job& input) -> std::string {
    if (!input.text.empty()) return ship_in_two_days(w);
    static_cast<void>(w.child<scripted>("parcel", job{"parcel"}));
    if (!is_undo_step) return w.shielded([&] { return w.effect(echo{"declined"}).get(); });
    w.effect(echo{"charge"}).undo(echo{"declined"}).get();
    throw step_failed("returned");
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  REQUIRE_THAT(c.start_and_end(), Contains("no funds"));
  CHECK(c.control(durable::actor_action::retry_run).empty() == is_undo_step);
}

TEST_CASE("an unknown outcome undoes a strict run only at a retry limit of its program") {
  const bool has_limit = GENERATE(true, false);
  const auto body = [](workflow& w, const job&) {
    return w.effect(echo{"ship"}).undo(echo{"recall"}).get();
  };
  const auto options = has_limit ? effect_options{.retries = 2} : effect_options{};
  scripted_cluster c(body, ruled_app(true, options), at_level(7));
  c.down = {"ship"};
  c.send(job{});
  c.sim.run_for(13h);
  CHECK(c.status().phase == (has_limit ? "failed" : "stuck"));
  CHECK(c.echoes() == (has_limit ? "ship recall " : "ship "));
}

TEST_CASE("a strict function cannot catch an outage, and resume continues its run") {
  const auto body = [](workflow& w, const job&) {
    try {
      return w.effect(echo{"ship"}).undo(echo{"recall"}).get();
    } catch (const std::exception&) {
      throw step_failed("not shipped");
    }
  };
  scripted_cluster c(body, ruled_app(), at_level(7));
  c.down = {"ship"};
  c.send(job{});
  c.sim.run_for(13h);
  CHECK_THAT(c.end(), Contains("stuck") && Contains("unknown outcome"));
  c.down.clear();
  c.send(workflow::resume{});
  CHECK(c.end() == "completed: ship");
}

TEST_CASE("a strict workflow does not start below level 7") {
  scripted_cluster c([](workflow& w, const job&) { return take_payment(w); }, ruled_app(),
                     at_level(6));
  CHECK_THAT(c.rejection_of(job{}), Contains("feature level 7"));
}

TEST_CASE("signals that a run leaves unread start the next runs, and so does a handler") {
  const auto body = [](workflow& w, const job&) {
    const auto said = w.signal<note>().get_for(1min);
    auto text = w.effect(echo{said ? said->text : "nothing"}).get();
    w.sleep(1min).get();
    return text;
  };
  scripted_cluster c(body, ruled_app(false), at_level(7));
  for (const auto* text : {"a", "b", "c"}) {
    REQUIRE(c.sim.await(c.run.start_again_and_signal(job{}, note{text})));
  }
  c.sim.run_for(1h);
  REQUIRE(c.sim.call(c.sim.ref<night_watch>("n"), launch{}));
  c.sim.run_for(1h);
  CHECK(c.echoes() == "a b c nothing ");
}

TEST_CASE("one retry repeats all steps that a failure has dropped") {
  const bool is_strict = GENERATE(true, false);
  const auto body = [](workflow& w, const job&) {
    std::vector<step<std::string>> mails;
    for (const std::string page : {"a", "b"}) {
      w.effect(echo{page}).get();
      for (const auto* number : {"1", "2", "3"}) {
        mails.push_back(w.effect(echo{page + number}, {.name = "mail", .max = 1, .per = 1min}));
      }
    }
    std::string sent;
    for (const auto& mail : mails) sent += mail.get();
    return sent;
  };
  scripted_cluster c(body, ruled_app(is_strict), at_level(7));
  bool is_empty = true;
  c.sim.stub<echo>([&](const echo& e, const attempt&) -> outcome<std::string> {
    if (is_empty && e.text == "a1") return reject("the account is empty");
    return e.text;
  });
  CHECK(c.start_and_end() == "failed: the account is empty");
  c.sim.run_for(1h);
  is_empty = false;
  CHECK(c.control(durable::actor_action::retry_run).empty());
  c.sim.run_for(1h);
  CHECK(c.end() == "completed: a1a2a3b1b2b3");
}

TEST_CASE("waiting for the result of a deleted run ends") {
  scripted_cluster c([](workflow& w, const job&) { return ship_in_two_days(w); }, ruled_app(),
                     at_level(7));
  c.send(job{});
  auto waiting = c.run.result(1h);
  c.sim.run_for(1min);
  CHECK(c.control(durable::actor_action::erase).empty());
  const auto ended = c.sim.await(std::move(waiting));
  REQUIRE_FALSE(ended);
  CHECK(ended.error().reason == error_reason::run_not_found);
}

}  // namespace
}  // namespace troupe::workflow_test
