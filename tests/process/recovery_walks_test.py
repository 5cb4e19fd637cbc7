"""A few seeds of recovery_walks.py, which together take every step. TROUPE_RECOVERY_SEEDS selects
others, as in 1..50, and TROUPE_RECOVERY_JOBS how many run at a time."""

import os
import unittest

import network
from recovery_operator import Operator
from recovery_walks import drawn, reports


class RecoveryWalksTest(unittest.TestCase):
    def test_any_three_seeds_in_a_row_take_every_step(self):
        for first in range(1, 50):
            taken = {step for seed in range(first, first + 3) for step in drawn(seed)}
            self.assertEqual(taken, set(Operator.STEPS))

    def test_no_recovery_command_loses_a_write_or_repeats_a_number_without_consent(self):
        if reason := network.why_not():
            self.skipTest(reason)
        done = reports(os.environ.get("TROUPE_RECOVERY_SEEDS", "1..3"),
                       int(os.environ.get("TROUPE_RECOVERY_JOBS", "2")))
        if failures := [text for text, passed in done if not passed]:
            self.fail("\n\n".join(failures))


if __name__ == "__main__":
    unittest.main()
