#!/usr/bin/env python3
"""Each test builds a correct history, changes one thing, and expects exactly that violation."""

import contextlib
import copy
import unittest

import rules
from history import Attempt, Command, History, Note

ONCE = {"do": "effect", "options": {"at_most_once": True}}
PROGRAM = {"lifetimes_ms": [5000, 10**9], "limit": 1, "flows": {"a": [
    {"id": "book", "do": "effect", "undo": {}},
    {"id": "hold", "do": "effect", "undo": {"handler": "ok"}},
    {"id": "text", "do": "effect", "limited": True, "limit_key": "x"},
    {"id": "mail", "do": "effect", "limited": True, "options": {"retry_period": 5000}},
    {"id": "pay", **ONCE},
    {"id": "post", "do": "effect", "options": {"retry_period": 5000}},
    {"id": "ping", "do": "effect", "options": {"retries": 1, "timeout": 1000}},
    {"id": "poll", "do": "effect", "options": {"retries": 1}},
    {"id": "lock", "do": "effect", "undo": {"cleanup": True}},
    {"id": "bid", "do": "effect", "give_up": "leave", "undo": {}},
    {"id": "ask", "do": "effect", "give_up": "leave"},
    {"id": "tell", "do": "send", "handler": "flaky"},
    {"id": "peek", "do": "query"},
    {"id": "join", "do": "await run", "run": "b1"},
    {"id": "half", "do": "progress"},
    {"id": "try", "do": "try", "rethrow": False, "body": [{"id": "tip", **ONCE}]},
    {"id": "nap", "do": "sleep"},
    {"id": "part", "do": "child", "undo": {}},
    {"id": "junk", "do": "effect", "unstorable": True},
    {"id": "safe", "do": "shielded", "body": [{"id": "wire", "do": "sleep"}]},
    {"id": "quit", "do": "fail"},
    {"id": "again", "do": "restart"}], "again": [{"id": "rest", "do": "sleep"}],
    "part": [{"id": "seat", "do": "effect", "undo": {}}]}}


class Rules(unittest.TestCase):
    def setUp(self):
        self.status = {"phase": "completed", "result": [], "error": "", "waiting_for": [],
                       "cancel_requested": False}
        self.items = []
        self.h = History(PROGRAM, statuses={"a1": [self.status]},
                         actors={"a": {"items": self.items, "removed": []}},
                         notes=[Note(run, "", "throws", "failed")  # So that they may fail.
                                for run in ("a1", "a1.part", "b1")])

    def attempt(self, step, reply="ok", run="a1"):
        self.h.now += 2000
        self.h.attempts.append(Attempt(run, step, run + step, reply, self.h.now, self.h.now + 200))
        return self.h.attempts[-1]

    def command(self, name, key="a1", error=None, **body):
        self.h.commands.append(Command(name, key, body, self.h.now, self.h.now, error))
        return self.h.commands[-1]

    def note(self, step, what, value=None):
        self.h.notes.append(Note("a1", step, what, value, self.h.now))
        return self.h.notes[-1]

    def add(self, error=None):
        self.items.append({"id": "m1", "version": 1, "extra": ""})
        return self.command("add", "a", error, id="m1")

    def signal(self):
        self.command("signal", id="m1", extra="m1")
        return self.note("first", "receives", {"id": "m1", "extra": "m1"})

    def store_in_ledger(self, *messages):
        self.h.actors["ledger"] = {"items": [], "removed": list(messages)}

    def resolve(self, name):
        letter = {"id": 1, "actor": {"key": "ledger"}, "can_retry": True, "value": {"id": "a1 s1"}}
        self.h.listed_letters.append(letter)
        self.command(name).subject = letter
        return letter

    def cancel_permit_holder(self):
        self.attempt("mail", "slow").ended += 9000
        cancel = self.command("cancel effect")
        cancel.subject = {"value": {"run": "a1", "step": "mail"}}
        self.attempt("mail", "slow", run="a2").ended += 9000
        return cancel

    @contextlib.contextmanager
    def breaks(self, what):
        self.assertEqual(rules.check(self.h), [])
        yield
        found = rules.check(self.h)
        self.assertEqual({each.what for each in found}, {what})

    def test_a_trial_must_finish(self):
        with self.breaks("the trial does not finish"):
            self.h.errors.append("a replay differs")

    def test_a_call_applies_once(self):
        self.add()
        with self.breaks("a call is applied twice"):
            self.items *= 2

    def test_a_handler_reads_the_rows_of_its_state(self):
        with self.breaks("a handler reads the rows of another state"):
            self.h.wrong_rows.append(("a", "[['m1'], None, None] beside []"))

    def test_only_an_unknown_outcome_may_hide_an_applied_call(self):
        call = self.add({"code": "outcome_unknown"})
        with self.breaks("a rejected call is applied"):
            call.error = {"code": "no_leader"}

    def test_a_bug_and_a_rejection_have_different_reasons(self):
        error = {"code": "refused", "reason": "handler_failed"}
        self.command("add", "a", error, id="m1", handler="throw")
        with self.breaks("an error has the wrong reason"):
            error["reason"] = "rejected"

    def test_only_an_overloaded_app_is_busy(self):
        error = {"code": "overloaded", "reason": "app_busy"}
        self.command("add", "a", error, id="m1")
        with self.breaks("an error has the wrong reason"):
            error["code"] = "refused"

    def test_a_finished_run_is_not_reported_as_missing(self):
        self.command("start", id="m1")
        cancel = self.command("cancel", error={"code": "refused", "reason": "run_finished"})
        with self.breaks("an error has the wrong reason"):
            cancel.error["reason"] = "run_not_found"

    def test_a_start_with_another_input_fails(self):
        start = self.command("start again", error={"code": "refused", "reason": "run_exists"})
        with self.breaks("a call succeeds although it must fail"):
            start.error = None

    def test_a_repair_repeats_only_the_named_steps(self):
        self.command("resume").subject = {"read": 0, "unnamed": ["mail"]}
        self.attempt("book")
        with self.breaks("a repair repeats a step that it has not named"):
            self.attempt("mail")

    def test_a_cancelled_effect_gets_no_further_attempt(self):
        self.attempt("book", "error")
        self.command("cancel effect").subject = {"value": {"run": "a1", "step": "book"}}
        with self.breaks("a cancelled effect begins again"):
            self.attempt("book")

    def test_a_timer_waits_for_its_time(self):
        self.add().body["handler"] = "later"
        with self.breaks("a timer fires early"):
            self.h.handled.append(("m1", 1000))

    def test_a_cancelled_timer_does_not_fire(self):
        self.add().body["handler"] = "later"
        with self.breaks("a cancelled timer fires"):
            self.command("cancel timer").subject = {"id": "m1"}

    def test_a_purge_removes_only_the_timers_that_it_counts(self):
        self.command("add", "a", id="m1", handler="later")
        self.command("purge", "a").value = {"count": 1}
        with self.breaks("a timer is dropped"):
            self.command("add", "a", id="m2", handler="later")

    def test_a_dead_letter_stays_until_it_is_resolved(self):
        self.resolve("drop letter")
        with self.breaks("a dead letter disappears"):
            self.h.commands.clear()

    def test_a_dead_letter_goes_with_its_deleted_run(self):
        self.h.listed_letters.append({"id": 1, "actor": {"key": "a1"}, "can_retry": False})
        self.command("delete", "a1")
        with self.breaks("a dead letter disappears"):
            self.h.commands.clear()

    def test_a_dropped_letter_is_not_listed(self):
        letter = self.resolve("drop letter")
        with self.breaks("a resolved dead letter remains"):
            self.h.dead_letters.append(letter)

    def test_a_dropped_letter_is_not_applied(self):
        self.resolve("drop letter")
        with self.breaks("a dropped message is applied"):
            self.store_in_ledger("a1 s1")

    def test_a_retried_letter_is_applied_or_fails_again(self):
        self.h.dead_letters.append(self.resolve("retry letter") | {"id": 2})
        with self.breaks("a retried message is dropped"):
            self.h.dead_letters.clear()

    def test_a_letter_whose_sender_has_the_error_is_not_retried(self):
        letter = self.resolve("retry letter")
        self.store_in_ledger("a1 s1")
        with self.breaks("a dead letter is retried although it cannot be"):
            letter["can_retry"] = False

    def test_a_pin_keeps_the_next_version_from_running(self):
        self.add()
        with self.breaks("a version runs before it is activated"):
            self.items[0].update(version=2, extra="m1")

    def test_an_undo_call_is_committed(self):
        self.status["phase"] = "failed"
        self.attempt("hold")
        self.attempt("undo hold")
        self.store_in_ledger("a1 undo hold")
        with self.breaks("a failed run leaves a step applied"):
            self.store_in_ledger()

    def test_each_key_has_its_own_limit(self):
        self.attempt("text", "slow").ended += 4000
        self.attempt("mail")
        with self.breaks("a limit is exceeded"):
            self.attempt("text", run="a2")

    def test_a_rate_counts_attempts_that_have_ended(self):
        self.h.program = PROGRAM | {"period_ms": 4000}
        self.attempt("mail")
        self.h.now += 2000
        self.attempt("mail", run="a2")
        with self.breaks("a limit is exceeded"):
            self.attempt("mail", run="a3")

    def test_a_retry_counts_towards_a_rate(self):
        self.h.program = PROGRAM | {"period_ms": 4000}
        self.attempt("mail", "error")
        with self.breaks("a limit is exceeded"):
            self.attempt("mail")

    def test_resuming_the_app_does_not_end_the_pause_of_a_type(self):
        pause, _ = self.command("pause all", ""), self.command("resume all", "")
        self.attempt("post")
        with self.breaks("a step begins during a pause"):
            pause.subject = {"type": "job"}

    def test_a_step_keeps_its_key(self):
        self.attempt("book", "lost")
        with self.breaks("a step changes its key"):
            self.attempt("book").key = "another"

    def test_resume_changes_only_the_key_of_a_rejected_undo_step(self):
        self.status["phase"] = "failed"
        first = self.attempt("undo book", "reject")
        self.command("resume")
        self.attempt("undo book").key = "another"
        with self.breaks("a step changes its key"):
            first.reply = "lost"

    def test_a_rejected_undo_step_has_not_undone_its_step(self):
        self.status["phase"] = "failed"
        _, undo = self.attempt("book"), self.attempt("undo book")
        with self.breaks("a failed run leaves a step applied"):
            undo.reply = "reject"

    def test_steps_have_different_keys(self):
        book, mail = self.attempt("book"), self.attempt("mail")
        with self.breaks("two steps share a key"):
            mail.key = book.key

    def test_an_undo_step_gets_the_key_of_its_step(self):
        self.status["phase"] = "failed"
        book, undo = self.attempt("book"), self.attempt("undo book")
        undo.undone_key = book.key
        with self.breaks("an undo step gets the wrong key"):
            undo.undone_key = undo.key

    def test_at_most_once_needs_a_repair_for_each_repeat(self):
        self.attempt("pay", "lost")
        self.command("resume")
        self.attempt("pay", "lost")
        with self.breaks("a step with at_most_once begins again"):
            self.attempt("pay")

    def test_a_repair_does_not_repeat_a_handled_step(self):
        self.attempt("tip", "lost")
        self.command("resume")
        with self.breaks("a step with at_most_once begins again"):
            self.attempt("tip")

    def test_the_retry_period_counts_from_the_first_attempt(self):
        first = self.attempt("mail", "error")
        self.h.now += 5000
        given_up = self.note("mail", "uncertain")
        with self.breaks("a step is given up early"):
            given_up.time = first.ended

    def test_an_effect_ages_from_its_first_attempt(self):
        self.note("post", "started")
        first = self.attempt("post", "error")
        self.h.now += 5000
        self.attempt("post", "error"), self.note("post", "uncertain")
        with self.breaks("a step is given up early"):
            self.h.attempts.remove(first)

    def test_in_cpp_a_timeout_uses_up_a_retry_but_is_not_final(self):
        self.h.language = "cpp"
        late, thrown = self.attempt("ping", "slow"), self.attempt("ping", "error")
        late.ended += 1000
        self.note("ping", "uncertain")
        with self.breaks("a step is given up early"):
            self.h.attempts[:] = [thrown, late]

    def test_only_a_discarded_replay_may_read_an_old_time(self):
        self.status["error"], self.h.fixed = "planted bug", 9000
        self.note("nap", "reads the time", 0)
        self.note("nap", "reads the time", 9000)
        with self.breaks("a resumed run's time stays behind"):
            self.h.notes.reverse()

    def test_a_run_does_not_stay_stuck(self):
        with self.breaks("no command repairs a stuck run"):
            self.status["phase"] = "stuck"

    def test_a_run_does_not_wait_for_a_child_that_has_ended(self):
        self.h.statuses["a1.s1"] = [dict(self.status)]
        with self.breaks("a run does not end"):
            self.status.update(phase="running", waiting_for=[{"kind": "child"}])

    def test_only_its_own_pause_holds_up_a_run(self):
        self.h.waiting.append(("a1", 20_000))
        self.command("pause")
        with self.breaks("a step waits although the service is idle"):
            self.h.commands.clear()

    def test_a_completed_run_undoes_nothing(self):
        self.attempt("book")
        with self.breaks("a completed run is undone"):
            self.attempt("undo book")

    def test_a_failed_run_undoes_a_lost_attempt(self):
        self.status["phase"] = "failed"
        book = self.attempt("book", "reject")
        with self.breaks("a failed run leaves a step applied"):
            book.reply = "lost"

    def test_no_step_follows_an_undo_step(self):
        self.status["phase"] = "failed"
        self.attempt("undo book")
        with self.breaks("a step begins after undoing has"):
            self.attempt("pay").ended = 0

    def test_a_signal_is_received_once(self):
        first = self.signal()
        with self.breaks("a signal is received twice"):
            self.note("second", "receives", first.value)

    def test_an_unread_signal_is_a_dead_letter(self):
        self.command("signal", id="m1")
        self.h.dead_letters.append({"actor": {"key": "a1"}, "value": {"id": "m1"}})
        with self.breaks("a signal is dropped"):
            self.h.dead_letters.clear()

    def test_a_cancellation_shows_in_the_status(self):
        self.status["phase"] = "failed"
        with self.breaks("a cancellation is dropped"):
            self.command("cancel")

    def test_a_cancellation_stops_later_steps(self):
        self.status.update(phase="failed", cancel_requested=True)
        self.command("cancel")
        with self.breaks("a step begins after a cancellation"):
            self.attempt("pay")

    def test_a_step_that_succeeds_has_reached_the_service(self):
        self.status["result"] = ["book started", "book ok"]
        book = self.attempt("book")
        with self.breaks("a step reports the wrong outcome"):
            book.reply = "error"

    def test_a_step_without_a_wait_runs_or_is_a_dead_letter(self):
        self.h.statements["mail"]["no_wait"] = True
        self.status["result"] = ["mail started"]
        self.h.dead_letters.append({"actor": {"key": "a1"}})
        with self.breaks("a step is dropped"):
            self.h.dead_letters.clear()

    def test_a_value_lasts_for_the_lifetime_of_the_newest_version(self):
        self.command("add", "a", id="m1")
        self.h.now += 6000
        with self.breaks("a stored value disappears"):
            self.command("upgrade").replied = 0

    def test_an_item_does_not_inherit_a_field(self):
        self.add()
        with self.breaks("a stored field changes"):
            self.items[0]["extra"] = "m0"

    def test_a_signal_keeps_its_fields(self):
        received = self.signal()
        with self.breaks("an input or signal loses a field"):
            received.value["extra"] = ""

    def test_time_advances_while_a_run_is_stuck(self):
        self.h.statuses["a1"].insert(0, self.status | {"phase": "stuck", "error": "a planted bug"})
        self.h.fixed = 9000
        clock = self.note("bug", "reads the time", 9000)
        with self.breaks("a resumed run's time stays behind"):
            clock.value = 0

    def test_only_a_crash_excuses_an_exceeded_limit(self):
        self.attempt("mail", "slow").ended += 4000
        self.attempt("mail", run="a2")
        self.h.crashes.append(self.h.now)
        with self.breaks("a limit is exceeded"):
            self.h.crashes.clear()

    def test_a_cancelled_effect_returns_only_its_own_permit(self):
        self.cancel_permit_holder()
        with self.breaks("a limit is exceeded"):
            self.attempt("mail", run="a3")

    def test_an_effect_holds_its_permit_until_it_is_cancelled(self):
        cancel = self.cancel_permit_holder()
        with self.breaks("a limit is exceeded"):
            cancel.sent = cancel.replied = self.h.now + 1

    def test_a_rejected_cancel_effect_returns_no_permit(self):
        cancel = self.cancel_permit_holder()
        with self.breaks("a limit is exceeded"):
            cancel.error = {"code": "invalid_argument"}

    def test_retries_count_every_attempt_of_a_step(self):
        self.attempt("poll", "slow")
        self.attempt("poll", "slow")
        self.note("poll", "uncertain")
        with self.breaks("a step has too many attempts"):
            self.attempt("poll")

    def test_a_completed_run_cleans_up(self):
        self.attempt("lock")
        self.attempt("undo lock")
        with self.breaks("a cleanup step does not run"):
            self.h.attempts.pop()

    def test_a_cancelled_step_gets_no_further_attempt(self):
        self.note("bid", "withdrawn")
        with self.breaks("a cancelled step begins again"):
            self.attempt("bid", "error")

    def test_a_cancelled_step_is_undone_unless_it_is_read(self):
        self.attempt("bid")
        self.note("bid", "waits"), self.note("bid", "withdrawn")
        self.attempt("undo bid")
        with self.breaks("a completed run is undone"):
            self.note("bid", "ok")
        self.h.notes.pop()
        with self.breaks("a cancelled step is neither undone nor reported"):
            self.h.attempts.pop()

    def test_a_cancelled_step_without_an_undo_step_is_a_dead_letter(self):
        self.attempt("ask")
        self.note("ask", "withdrawn")
        self.h.dead_letters.append({"actor": {"key": "a1"}})
        with self.breaks("a cancelled step is neither undone nor reported"):
            self.h.dead_letters.clear()

    def test_a_flaky_handler_succeeds_in_the_end(self):
        with self.breaks("a handler's exception is not retried"):
            self.h.handled.append(("a1 tell", 0))

    def test_a_run_has_the_signal_that_started_it(self):
        signal = self.command("signal", error={"code": "outcome_unknown"}, id="m1")
        with self.breaks("a signal is dropped"):
            signal.subject = {"starts": True}

    def test_a_query_succeeds(self):
        with self.breaks("a run's query fails"):
            self.note("peek", "failed")

    def test_an_await_gives_the_outcome_of_its_run(self):
        self.h.statuses["b1"] = [dict(self.status)]
        self.h.notes.append(Note("b1", "nap", "started", time=-1))
        self.note("join", "started")
        outcome = self.note("join", "ok")
        with self.breaks("an awaited run has another outcome"):
            outcome.what = "failed"
        self.h.statuses["b1"][0]["phase"] = "failed"
        with self.breaks("an awaited run has another outcome"):
            outcome.what = "ok"

    def test_the_status_has_the_last_progress(self):
        self.status.update(result=["half progress"], progress="half")
        with self.breaks("a run's last progress is lost"):
            self.status["progress"] = None

    def child(self, **status):
        self.h.statuses["a1.part"] = [self.status | {"phase": "failed", "ended_ms": 1} | status]
        return self.h.statuses["a1.part"][0]

    def reuse(self, unique, has_begun, phase):
        self.h.now += 100_000
        command = self.command("reuse key", "session-a", id=unique)
        command.value, command.subject = has_begun, {"read": self.h.now, "phase": phase}
        if has_begun:
            self.h.notes.append(Note("session-a", "input", "receives", {"id": unique, "extra": ""}))
        return command

    def test_a_cancellation_reaches_a_child(self):
        self.command("cancel")
        self.status.update(phase="failed", cancel_requested=True)
        child = self.child(ended_ms=10**7)
        with self.breaks("a cancellation misses a child"):
            child["cancel_requested"] = False

    def test_only_a_step_that_has_begun_is_uncertain(self):
        self.note("pay", "started"), self.attempt("pay", "error")
        self.h.uncertain.append(("a1", "pay"))
        with self.breaks("a step that never began is uncertain"):
            self.h.attempts.clear()

    def test_a_bug_in_a_step_is_not_retried(self):
        self.attempt("junk", "unstorable")
        self.h.fixed = self.attempt("junk").began
        with self.breaks("a bug is retried"):
            self.h.fixed += 1

    def test_a_function_does_not_see_a_bug_as_uncertain(self):
        self.attempt("junk", "unstorable")
        self.assertEqual(rules.check(self.h), [])
        self.note("junk", "uncertain")
        self.assertIn("a bug passes for an outage", {each.what for each in rules.check(self.h)})

    def test_a_failing_run_shows_its_error_and_cancels_its_child(self):
        self.note("quit", "fails")
        first = self.status | {"phase": "running", "error": "the program fails"}
        self.status["phase"] = "failed"
        self.h.statuses["a1"].insert(0, first)
        with self.breaks("a failing run shows no error"):
            first["error"] = ""
        first["error"] = "the program fails"
        child = self.child() | {"phase": "running", "cancel_requested": True}
        self.h.statuses["a1.part"].insert(0, child)
        with self.breaks("undoing waits for a child that it has not cancelled"):
            child["cancel_requested"] = False

    def test_a_run_fails_only_after_a_rejection_or_cancellation(self):
        self.status["phase"] = "failed"
        with self.breaks("a run fails without a rejection or cancellation"):
            self.h.notes[0].value = "timeout"

    def test_a_handler_s_exception_is_no_rejection(self):
        with self.breaks("a handler's exception passes for a rejection"):
            self.note("tell", "failed")

    def test_a_failed_run_undoes_its_child(self):
        self.status["phase"] = "failed"
        self.child(phase="completed")
        self.attempt("undo part")
        with self.breaks("a failed run leaves a child's step applied"):
            self.attempt("seat", run="a1.part").ended = 0

    def test_a_step_that_was_given_up_is_undone(self):
        self.attempt("book")
        self.status["result"] = ["book started", "book ok"]
        with self.breaks("a step that was given up is not undone"):
            self.status["result"].pop()

    def test_a_step_that_was_given_up_is_reported_if_nothing_undoes_it(self):
        self.status["result"] = ["post started"]
        with self.breaks("a step that was given up takes effect without a trace"):
            self.attempt("post")

    def test_a_child_that_was_given_up_is_undone(self):
        self.child()
        self.status["result"] = ["part started"]
        self.attempt("seat", run="a1.part")
        self.assertIn("a step that was given up is not undone",
                      [each.what for each in rules.check(self.h)])

    def test_undoing_waits_for_a_child_s_step(self):
        self.status["phase"] = "failed"
        self.child()
        self.attempt("book")
        shipment = self.attempt("post", run="a1.part")
        self.attempt("undo book")
        with self.breaks("undoing begins while a step still runs"):
            shipment.ended += 4000

    def test_a_finished_run_s_effects_can_be_stopped(self):
        self.status["ended_ms"] = 1
        self.attempt("post", "error")
        self.command("terminate", error={"code": "refused"})
        with self.breaks("a finished run cannot be stopped"):
            self.attempt("post")

    def test_a_failed_run_begins_no_queued_effect(self):
        started = self.note("mail", "started")
        self.h.now = started.time = 5000
        self.status.update(phase="failed", ended_ms=5000)
        self.attempt("mail")
        with self.breaks("a failed run begins a queued effect"):
            started.time = 0

    def test_a_retry_comes_before_a_first_attempt(self):
        self.h.program = PROGRAM | {"period_ms": 60_000}
        for run, reply in [("a1", "error"), ("a1", "ok"), ("a2", "ok")]:
            self.h.statuses[run] = [self.status]
            self.attempt("mail", reply, run)
            self.h.now += 60_000
        with self.breaks("a first attempt overtakes a retry"):
            _, retry, first = self.h.attempts
            retry.run, retry.key, first.run, first.key = first.run, first.key, retry.run, retry.key

    def test_a_late_retry_names_its_option(self):
        self.h.program = PROGRAM | {"period_ms": 86_400_000}
        self.attempt("text", "error")
        self.h.now += 86_400_000
        self.note("text", "uncertain")
        self.status["error"] = "step 1 (effect text) has an unknown outcome: raise retryPeriodMs"
        with self.breaks("a late retry does not name its option"):
            self.status["error"] = "step 1 (effect text) has an unknown outcome: no worker"

    def test_a_start_that_reuses_a_key_replaces_only_a_finished_run(self):
        self.reuse("m1", True, "")
        second = self.reuse("m2", None, "running")
        second.error = {"code": "refused", "reason": "run_exists"}
        with self.breaks("a key cannot be reused"):
            second.subject["phase"] = "completed"
        second.subject["phase"] = "running"
        with self.breaks("a start is wrong about its run"):
            second.value, second.error = True, None

    def test_a_start_with_a_field_of_version_2_is_rejected_only_while_going_back(self):
        start = self.reuse("m1", None, "")
        start.body["extra"], start.error = "m1", {"code": "invalid_argument"}
        back = self.command("go back")
        back.sent, back.replied = start.sent - 10, start.sent + 10
        with self.breaks("a key cannot be reused"):
            back.replied = start.sent - 1

    def test_a_repeated_start_begins_no_run(self):
        first = self.reuse("m1", True, "")
        self.h.now += 1500
        again = self.command("repeat reuse", "session-a", id="m1")
        again.value, again.subject = True, {"value": True, "status": {"started_ms": first.sent}}
        with self.breaks("a repeated start begins another run"):
            again.subject["status"]["started_ms"] = again.sent

    def test_a_session_gets_only_signals_that_came_with_a_start(self):
        self.reuse("m1", True, ""), self.command("signal", "session-a", id="m2")
        self.h.commands[-1].error = {"code": "outcome_unknown"}
        with self.breaks("an earlier run reaches the next one"):
            self.h.notes.append(Note("session-a", "nap", "receives", {"id": "m2", "extra": ""}))

    def test_languages_make_the_same_attempts(self):
        other = copy.deepcopy(self.h)
        self.assertEqual(list(rules.compare(self.h, other)), [])
        self.attempt("book")
        self.assertEqual([each.part for each in rules.compare(self.h, other)], ["attempts"])


if __name__ == "__main__":
    unittest.main()
