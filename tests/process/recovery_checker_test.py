"""The checker of recovery_walks.py accepts correct histories, and finds each planted fault."""

import unittest

from recovery_checker import violations
from recovery_history import (ACKNOWLEDGED, NOT_APPLIED, UNKNOWN, Discard, NewGroups, Number, Read,
                              Restore, Write)

# Each record takes the second that begins at its time.


def write(time, token, outcome=ACKNOWLEDGED, reply=""):
    return Write("t", token, time, time + 1, outcome, reply)


def read(time, tokens):
    return Read("t", time, time + 1, tuple(tokens))


def backup(time, tokens):
    return Read("t", time, time + 1, tuple(tokens), "backup 1", is_ordered=False)


def restore(time, tokens, replaces=True, is_complete=True, target="t"):
    return Restore(time, time + 1, {target: frozenset(tokens)}, replaces, is_complete)


def discard(time, target="t", **limits):
    return Discard((target,), time, time + 1, **limits)


def number(time, value, group="t", kind="version", **more):
    return Number(group, kind, value, time, time + 1, **more)


class RecoveryCheckerTest(unittest.TestCase):
    def finds(self, rule, *history):
        self.assertEqual({violation.rule for violation in violations(history)}, {rule})

    def accepts(self, *history):
        self.assertEqual(violations(history), [])

    def test_a_read_has_every_write_that_was_acknowledged_before_it_began(self):
        self.accepts(write(0, "a"), read(2, "a"))
        self.accepts(write(0, "a"), read(0.5, ""))
        self.finds("lost write", write(0, "a"), read(2, ""), read(4, "a"))

    def test_a_write_with_an_unknown_outcome_must_stay_once_it_was_read(self):
        self.accepts(write(0, "a", UNKNOWN), read(2, ""), read(4, "a"))
        self.finds("lost write", write(0, "a", UNKNOWN), read(2, "a"), read(4, ""))

    def test_a_backup_has_every_write_that_was_acknowledged_before_it_began(self):
        self.accepts(write(0, "a"), write(2, "b"), backup(2.5, "a"))
        self.finds("incomplete backup", write(0, "a"), write(2, "b"), backup(4, "a"))

    def test_only_a_restore_with_replace_discards_writes(self):
        for time in 2, 4:
            before = write(0, "a"), write(time, "b")
            self.accepts(*before, restore(4, "a"), read(6, "a"))
            self.accepts(*before, restore(4, "a", is_complete=False), read(6, "a"))
            self.finds("lost write", *before, restore(4, "a", replaces=False), read(6, "a"))
            self.finds("lost write", *before, restore(4, "", target="other"), read(6, "a"))

    def test_a_restore_discards_neither_later_writes_nor_those_in_its_backup(self):
        self.finds("lost write", restore(0, ""), write(2, "a"), read(4, ""))
        self.finds("lost write", write(0, "a"), restore(2, "a", is_complete=False), read(4, ""))

    def test_a_later_restore_does_not_excuse_a_loss(self):
        self.finds("lost write", write(0, "a"), read(2, ""), restore(4, ""))

    def test_a_restore_that_succeeds_brings_back_its_backup_and_nothing_else(self):
        lost = write(0, "a"), discard(2)
        self.accepts(*lost, restore(4, "a"), read(6, "a"))
        self.accepts(*lost, restore(4, "a", is_complete=False), read(6, ""))
        self.finds("incomplete restore", *lost, restore(4, "a", replaces=False), read(6, ""))
        self.finds("incomplete restore", write(0, "a"), restore(2, ""), read(4, "a"))
        self.accepts(write(0, "a"), restore(2, ""), restore(4, "a"), read(6, "a"))

    def test_a_rescue_discards_only_what_no_survivor_had(self):
        before = write(0, "a"), write(2, "b"), discard(4, since=1.5)
        self.accepts(*before, read(6, "a"))
        self.finds("lost write", *before, read(6, ""))
        self.finds("lost write", *before, write(6, "c"), read(8, "a"))
        self.finds("lost write", *before, read(6, "ab"), read(8, "a"))
        self.finds("lost write", write(0, "a"), discard(2, target="other"), read(4, ""))

    def test_a_forced_skip_discards_only_its_command(self):
        before = write(0, "a"), write(2, "b"), discard(4, only="a")
        self.accepts(*before, read(6, "b"))
        self.finds("lost write", *before, read(6, ""))

    def test_a_command_is_applied_once_at_most(self):
        self.finds("applied twice", write(0, "a", UNKNOWN), write(2, "a"), read(4, "aa"))

    def test_a_command_is_not_applied_if_every_attempt_was_rejected(self):
        self.accepts(write(0, "a", UNKNOWN), write(2, "a", NOT_APPLIED), read(4, "a"))
        self.finds("applied although rejected", write(0, "a", NOT_APPLIED), read(2, "a"))
        self.finds("applied although rejected", read(0, "a"), write(2, "a"))

    def test_a_retry_gets_the_first_reply_unless_the_command_was_discarded(self):
        first = write(0, "a", reply="17")
        self.accepts(first, write(4, "a", reply="17"))
        self.accepts(first, discard(2), write(4, "a", reply="18"))
        self.finds("retry got another reply", first, write(4, "a", reply="18"))

    def test_a_reply_names_its_own_command_and_position(self):
        first = write(0, "a", reply="a 0")
        self.accepts(first, write(2, "b", reply="b 1"), read(4, "ab"))
        self.finds("wrong reply", first, write(2, "b", reply="b 2"), read(4, "ab"))
        self.finds("another command's reply", first, write(2, "b", reply="a 0"))

    def test_no_rescue_or_restore_excuses_a_reused_number(self):
        between = discard(2), restore(2, "")
        self.accepts(number(0, 7), *between, number(4, 8))
        self.finds("reused version", number(0, 7), *between, number(4, 7))
        self.finds("reused version", number(0, 7), *between, number(4, 6))

    def test_concurrent_numbers_and_session_ids_need_only_differ(self):
        self.accepts(number(0, 7), number(0.5, 6))
        self.finds("reused version", number(0, 7), number(0.5, 7))
        ids = {"kind": "session ID", "rises": False}
        self.accepts(number(0, 7, **ids), number(2, 6, **ids))
        self.finds("reused session ID", number(0, 7, **ids), number(2, 7, **ids))

    def test_each_group_and_kind_has_its_own_numbers(self):
        self.accepts(number(0, 7), number(2, 7, group="other"), number(4, 7, kind="fencing token"))

    def test_a_new_group_counts_from_1_only_until_it_is_restored(self):
        before = number(0, 7), NewGroups(("t",), 2, 5), number(3, 7)
        self.accepts(*before, number(6, 8))
        self.finds("reused version", *before, number(6, 7))


if __name__ == "__main__":
    unittest.main()
