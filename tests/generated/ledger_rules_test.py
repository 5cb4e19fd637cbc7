#!/usr/bin/env python3
"""Tests the enumerator without a cluster. Its checker must find each fault planted in a ledger."""

import unittest

import enumerator
import ledger_rules
import small_programs
from ledger import ROUND_MS, Case, Command, Entry, Ledger, Look, Order


def ledger_of(program, history, outcomes=(), order=None):
    """Each item of the history takes a second, and a `look` ends the round."""
    ledger, now = Ledger(Case(small_programs.parse(program), outcomes, order)), 0
    for item in history.replace("do 1", "wait 1; 1 ok; see 1 ok").replace(
            "do 2", "wait 2; 2 ok; see 2 ok").split(";"):
        now += 1000
        match item.split():
            case ["start" | "wait" as how, step]:
                for what in ["started", *["waits"] * (how == "wait")]:
                    ledger.seen[int(step), what] = now
            case ["see", step, what]:
                ledger.seen[int(step), what] = now
            case ["run", run, *event]:
                ledger.events[int(run), " ".join(event)] = now
            case ["cancel" | "terminate" | "delete" | "resume" as name, run, *rejected]:
                ledger.commands.append(Command(name, int(run), now, not rejected))
            case ["look", *words]:
                phases = [each for each in words if each[0] != "+"]
                statuses = {run: {"phase": phase.replace("absent", ""), "error": "",
                                  "undone": "+undone" in words,
                                  "cancel_requested": "+ignored" not in words}
                            for run, phase in zip(ledger.runs, phases, strict=True)}
                ledger.looks.append(Look(now, statuses, {0} if "+letter" in words else set()))
                now = len(ledger.looks) * ROUND_MS
            case [step, reply, *how]:
                ledger.entries.append(Entry(
                    int(step), reply, now, now + (5500 if "slowly" in how else 500),
                    f"key {step}" + "b" * ("anew" in how),
                    "wrong" if "misdirected" in how else ""))
    return ledger


REJECTED = "do 1; wait 2; 2 reject; see 2 failed; run 0 throws failed"
CANCELS = Order("cancel", 0, 500)


class PlantedFaults(unittest.TestCase):
    def finds(self, what, program, history, right, wrong, **case):
        """The history is right with `right` in place of its {}, and not with `wrong`."""
        self.assertEqual(ledger_rules.check(ledger_of(program, history.format(right), **case)), [])
        found = ledger_rules.check(ledger_of(program, history.format(wrong), **case))
        self.assertIn(what, [each.what for each in found])

    def test_a_second_charge(self):
        self.finds("a step is charged or refunded twice", "step",
                   "wait 1; 1 lost; {}; see 1 ok; run 0 returns; look completed",
                   "1 ok", "1 ok anew")

    def test_a_second_refund(self):
        self.finds("a step is charged or refunded twice", "step_undo, step",
                   REJECTED + "; -1 lost; {}; look failed +undone", "-1 ok", "-1 ok anew")

    def test_a_refund_of_another_charge(self):
        self.finds("an undo step gets the wrong key", "step_undo, step",
                   REJECTED + "; {}; look failed +undone", "-1 ok", "-1 ok misdirected")

    def test_a_swallowed_cancellation(self):
        self.finds("rule 1: a run completes although it has received its cancellation",
                   "catch(step)", "wait 1; 1 error; cancel 0; run 0 catches cancelled; "
                   "run 0 returns; look {}", "failed", "completed", order=CANCELS)

    def test_a_handlers_bug_that_looks_like_a_rejection(self):
        for seen, letter in [("see 1 failed; ", ""), ("", "+letter")]:
            self.finds("rule 2: other trouble passes for a rejection", "catch(call)",
                       "wait 1; 1 {}; " + seen + "run 0 catches failed; run 0 returns; "
                       "look completed " + letter, "reject", "error")

    def test_a_terminated_child_that_looks_like_a_rejection(self):
        self.finds("rule 2: other trouble passes for a rejection", "child(step)",
                   "wait 1; wait 2; 2 error; {} 1; see 1 failed; run 0 throws failed; "
                   "look failed failed", "cancel", "terminate", order=CANCELS)

    def test_an_outage_that_the_function_sees(self):
        self.finds("rule 2: a function sees an outage although it has set no limit", "step",
                   "wait 1; 1 error; {}look stuck; resume 0; do 1; run 0 returns; look completed",
                   "", "see 1 uncertain; ")

    def test_a_cancellation_from_nowhere(self):
        self.finds("rule 2: other trouble passes for a cancellation", "step",
                   "wait 1; 1 error; cancel 0 {}; run 0 throws cancelled; look failed",
                   "", "rejected", order=CANCELS)

    def test_a_refund_after_a_timeout(self):
        for what in ("rule 2: a step is undone without a rejection or cancellation",
                     "rule 2: a run fails without a rejection or cancellation"):
            self.finds(what, "deadline(step_undo)", "wait 1; 1 ok; see 1 timeout; "
                       "run 0 throws timeout; {}-1 ok; look failed +undone",
                       "look stuck; cancel 0; ", "")

    def test_a_run_that_hangs_unseen(self):
        self.finds("rule 2: a run neither ends nor is stuck", "step",
                   "wait 1; 1 error; look {}; resume 0; do 1; run 0 returns; look completed",
                   "stuck", "running")

    def test_an_engine_that_is_safe_because_it_does_nothing(self):
        stuck = "wait 1; 1 error; look stuck; resume 0; "
        repaired = "do 1; run 0 returns; look completed"
        for what, wrong in [
                ("a run is stuck without any trouble", "1 ok; look stuck; " + repaired),
                ("no command ends a run", "1 error; look stuck"),
                ("resume does not continue a run after its trouble", "cancel 0; look failed"),
                ("neither resume nor cancel ends a stuck run", "terminate 0; look failed"),
                ("a function gets an unknown exception", "run 0 catches bug; " + repaired)]:
            self.finds("rule 2: " + what, "catch(step)", stuck + "{}", repaired, wrong)

    def test_a_bug_outside_a_shield_that_only_terminate_ends(self):
        history = ("wait 1; 1 ok; see 1 timeout; run 0 throws timeout; look stuck; cancel 0; "
                   "look stuck; terminate 0; look failed")
        self.assertEqual(ledger_rules.check(ledger_of("shield(deadline(step))", history)), [])
        found = ledger_rules.check(ledger_of("deadline(step)", history))
        self.assertEqual([each.what for each in found],
                         ["rule 2: neither resume nor cancel ends a stuck run"])

    def test_a_missing_refund(self):
        self.finds("rule 3: a run fails, and a registered undo step has not run",
                   "step_undo, step", REJECTED + "; {}",
                   "-1 ok; look failed +undone", "look failed")

    def test_a_skipped_undo_step_of_a_child(self):
        self.finds("rule 3: a run fails, and a registered undo step has not run",
                   "child_undo(step_undo), step", "wait 1; do 2; run 1 returns; see 1 ok; wait 3; "
                   "3 reject; see 3 failed; run 0 throws failed; -2 ok; "
                   "{}look failed failed +undone", "-1 ok; ", "")

    def test_a_forgotten_rejection_of_a_refund(self):
        self.finds("rule 3: an undo step has not succeeded, and the run is not stuck",
                   "step_undo, step", REJECTED + "; -1 reject; look {}; resume 0; -1 ok anew; "
                   "look failed +undone", "stuck", "failed")

    def test_an_invoice_before_the_childs_refund(self):
        self.finds("rule 3: a parent goes on before its failed child is undone",
                   "child(step_undo, step)", "wait 1; do 2; wait 3; 3 reject; see 3 failed; "
                   "run 1 throws failed; {}; run 0 throws failed; look failed failed +undone",
                   "-2 ok; see 1 failed", "see 1 failed; -2 ok")

    def test_an_abandoned_payment_that_stays(self):
        self.finds("rule 4: work that was given up is not undone", "catch(deadline(step_undo))",
                   "wait 1; 1 ok; run 0 catches timeout; run 0 returns; {}look completed",
                   "-1 ok; ", "")

    def test_an_abandoned_child_that_stays(self):
        self.finds("rule 4: work that was given up is not undone",
                   "catch(deadline(child(step_undo)))", "wait 1; do 2; run 0 catches timeout; "
                   "run 0 returns; run 1 returns; {}",
                   "-2 ok; look completed failed", "look completed completed")

    def test_an_abandoned_payment_that_is_retried(self):
        self.finds("rule 4: a step begins after it was given up or cancelled",
                   "catch(deadline(step))", "wait 1; 1 error; run 0 catches timeout; {}; "
                   "look completed +letter", "1 error; run 0 returns", "run 0 returns; 1 error")

    def test_a_retry_after_the_deletion_of_an_unfinished_run(self):
        self.finds("rule 4: a step begins after it was given up or cancelled",
                   "unawaited(step), step", "start 1; 1 error; do 2; {}; 1 ok; look absent",
                   "run 0 returns; delete 0", "delete 0", order=Order("delete", 0, 500))

    def test_a_retry_in_a_completed_child_after_its_parent_has_failed(self):
        self.finds("rule 4: a step begins after it was given up or cancelled",
                   "child(unawaited(step)), step", "wait 1; start 2; 2 error; run 1 returns; "
                   "see 1 ok; wait 3; 3 error; cancel 0; {}; look failed failed",
                   "2 ok; run 0 throws cancelled", "run 0 throws cancelled; 2 ok", order=CANCELS)

    def test_a_shipment_with_a_lost_response_before_a_refund(self):
        self.finds("rule 4: work is both shipped and refunded without a trace",
                   "step_undo, step", "do 1; wait 2; 2 lost; cancel 0; run 0 throws cancelled; "
                   "-1 ok; look failed +undone {}", "+letter", "", order=CANCELS)

    def test_a_late_shipment_before_a_refund(self):
        self.finds("rule 4: work is both shipped and refunded without a trace",
                   "step_undo, deadline(step)", "do 1; wait 2; see 2 timeout; "
                   "run 0 throws timeout; 2 ok; look stuck; cancel 0; -1 ok; "
                   "look failed +undone {}", "+letter", "")

    def test_a_late_payment_without_a_refund(self):
        self.finds("rule 4: a step that was given up takes effect without a trace",
                   "catch(deadline(step))", "wait 1; 1 ok; run 0 catches timeout; run 0 returns; "
                   "look completed {}", "+letter", "")

    def test_a_late_cancellation_that_refunds_a_shipped_order(self):
        for ending in "run 0 returns", "run 0 throws cancelled":
            self.finds("rule 5: a run fails although it has lost no work", "step_undo, step",
                       "do 1; wait 2; 2 ok; cancel 0; see 2 ok; {}",
                       "run 0 returns; look completed",
                       ending + "; -1 ok; look failed +undone", order=CANCELS)

    def test_a_refund_although_a_shield_has_shipped_after_an_outage(self):
        self.finds("rule 5: a run fails although it has lost no work", "step_undo, shield(step)",
                   "do 1; wait 2; 2 lost; cancel 0; look stuck; resume 0; do 2; run 0 returns; {}",
                   "look completed", "-1 ok; look failed +undone", order=CANCELS)

    def test_a_refund_of_a_run_that_is_stuck_in_a_shield(self):
        self.finds("rule 5: a cancellation cuts a shield short", "step_undo, shield(step, step)",
                   "do 1; do 2; wait 3; 3 error; look stuck; cancel 0; {}",
                   "look stuck; resume 0; wait 3; 3 ok; see 3 ok; run 0 returns; look completed",
                   "-1 ok; look failed +undone", order=CANCELS)

    def test_a_cancellation_that_hides_a_shipment(self):
        self.finds("rule 5: a cancellation hides a step's result", "step, step",
                   "wait 1; 1 ok; cancel 0; see 1 {}; run 0 throws cancelled; look failed",
                   "ok", "cancelled", order=CANCELS)

    def test_a_refund_after_a_shipment_that_nothing_awaits(self):
        self.finds("rule 4: work is both shipped and refunded without a trace",
                   "unawaited(step), step_undo, step",
                   "start 1; 1 lost; do 2; wait 3; 3 reject; see 3 failed; run 0 throws failed; "
                   "-2 ok; look failed +undone {}", "+letter", "")

    def test_a_refund_in_a_completed_run(self):
        self.finds("rule 5: a step of a completed run is undone", "step_undo",
                   "do 1; run 0 returns; {}look completed", "", "-1 ok; ")

    def test_a_refund_of_a_declined_charge(self):
        self.finds("rule 5: a rejected step is undone", "step_undo",
                   "wait 1; 1 reject; see 1 failed; run 0 throws failed; {}",
                   "look failed", "-1 ok; look failed +undone")

    def test_a_refund_while_a_sibling_ships(self):
        self.finds("rule 5: undoing begins while a step still runs",
                   "unawaited(child(step_undo, step)), shield(step), step",
                   "start 1; do 2; wait 4; 4 ok {}; cancel 0; run 1 throws cancelled; -2 ok; "
                   "see 4 ok; run 0 throws cancelled; look failed failed +undone",
                   "", "slowly", order=CANCELS)

    def test_a_refund_before_the_recall(self):
        self.finds("rule 5: undo steps do not run in reverse order", "step_undo, step_undo, step",
                   "do 1; do 2; wait 3; 3 reject; see 3 failed; run 0 throws failed; {}; "
                   "look failed +undone", "-2 ok; -1 ok", "-1 ok; -2 ok")

    def test_a_refund_although_a_terminated_child_has_shipped(self):
        self.finds("rule 5: a parent refunds although a terminated child's work stays",
                   "step_undo, child(step_undo)", "do 1; wait 2; wait 3; 3 ok; terminate 2; "
                   "look stuck failed; cancel 0; run 0 throws cancelled; {}; look failed failed",
                   "look stuck failed; terminate 0", "-1 ok", order=Order("terminate", 2, 500))

    def test_lost_work(self):
        self.finds("rule 6: a step that was never awaited is dropped", "unawaited(step)",
                   "start 1; run 0 returns; 1 reject; look completed {}", "+letter", "")
        self.finds("rule 6: a function gets a result that the step has not given", "step",
                   "wait 1; 1 {}; see 1 ok; run 0 returns; look completed", "ok", "error")
        self.finds("rule 6: a run disappears", "step", "do 1; run 0 returns; look {}",
                   "completed", "absent")
        self.finds("rule 6: a dead letter appears although every outcome was received", "step",
                   "do 1; run 0 returns; look completed {}", "", "+letter")

    def test_wrong_responses(self):
        self.finds("rule 7: a cancellation is accepted, and changes nothing", "step",
                   "do 1; run 0 returns; cancel 0 {}; look completed +ignored", "rejected", "",
                   order=CANCELS)
        self.finds("rule 7: an unfinished run rejects its cancellation", "step",
                   "wait 1; 1 error; {}look stuck; resume 0; do 1; run 0 returns; look completed",
                   "", "cancel 0 rejected; ")
        self.finds("rule 7: the status is wrong about `undone`", "step_undo, step",
                   REJECTED + "; -1 ok; look failed {}", "+undone", "")

    def test_languages_that_differ(self):
        ledgers = {language: ledger_of("step", f"do 1; run 0 returns; look completed {letter}")
                   for language, letter in [("a", ""), ("b", ""), ("c", "+letter")]}
        self.assertEqual([each.what for each in ledger_rules.compare(ledgers)],
                         ["the languages differ in the dead letters"])
        del ledgers["c"]
        self.assertEqual(list(ledger_rules.compare(ledgers)), [])

    def test_retries_in_a_stuck_run_excuse_no_other_ending(self):
        def differences(ending):
            history = "wait 1; 1 lost; see 1 timeout; run 0 throws timeout; cancel 0; look "
            return [each.what for each in ledger_rules.compare({
                language: ledger_of("deadline(step)", history + end, ((1, "exception"),))
                for language, end in [("python", "failed"), ("cpp", ending)]})]

        self.assertEqual(differences("failed +letter"), [])
        self.assertEqual(differences("completed"), ["the languages differ in the last phases"])


class Enumeration(unittest.TestCase):
    def test_each_program_is_listed_once_and_can_be_read_back(self):
        for size, count in [(1, 4), (2, 40), (3, 472)]:
            texts = {small_programs.text_of(each): each for each in small_programs.programs(size)}
            self.assertEqual(len(texts), count)
            for text, program in texts.items():
                self.assertEqual(small_programs.parse(text), program)

    def test_a_race_takes_only_steps(self):
        self.assertRaises(ValueError, small_programs.parse, "race(shield(step), step)")

    def test_a_case_is_followed_by_each_later_outcome_and_command(self):
        ledger = ledger_of("step_undo, step", REJECTED + "; -1 ok; look failed +undone",
                           outcomes=((2, "rejection"),))
        cases = [case for case, _ in enumerator.successors(ledger, 5000, enumerator.COMMANDS)]
        self.assertEqual([each.outcomes[0] for each in cases if not each.order],
                         [(-1, "rejection"), (-1, "exception"), (-1, "no answer")])
        self.assertEqual({each.order for each in cases if each.order},
                         {Order(name, 0, time) for name in enumerator.COMMANDS
                          for time in (5500, 6500, 8500)} | {Order("repair", 0, ROUND_MS)})


if __name__ == "__main__":
    unittest.main()
