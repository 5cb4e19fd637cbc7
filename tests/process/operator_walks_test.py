"""A few short sequences of operator steps; operator_walks.py runs many long ones on demand."""

import random
import time
import unittest

from operator_cluster import ForeignData
from operator_steps import OWN, VOTER, Plan
from operator_walks import Sequence, drawn, walk

STEPS = 4
ENOUGH_S = 15  # no further sequence starts after this time


class OperatorWalksTest(unittest.TestCase):
    def test_no_drawn_step_leaves_a_cluster_without_a_majority(self):
        for seed in range(50):
            plan = Plan(3 + seed % 3)
            for step in plan.draw(random.Random(seed), 12):
                self.assertTrue(step)
                voters = [known for known in plan.nodes.values() if known.role == VOTER]
                there = [known for known in voters if known.runs and known.data == OWN]
                self.assertGreater(2 * len(there), len(voters), f"seed {seed}")

    def test_data_of_another_cluster_with_the_same_name_is_rejected_and_stops_no_node(self):
        with ForeignData() as foreign:
            steps = ["intrude 4 three", "swap 2 three", "own 2", "remove 3"]
            self.assertEqual(walk(Sequence(3, steps), foreign), "")

    def test_forgotten_flags_a_clone_and_a_change_without_a_majority_lose_no_write(self):
        with ForeignData() as foreign:
            steps = ["strand 3 remove", "clone 3", "crash 1", "pair 4 incomplete", "reflag 2 alone"]
            self.assertEqual(walk(Sequence(3, steps), foreign), "")

    def test_after_random_steps_members_agree_and_keep_every_acknowledged_write(self):
        begin = time.monotonic()
        seed = 0
        with ForeignData() as foreign:
            while time.monotonic() < begin + ENOUGH_S:
                seed += 1
                sequence = drawn(seed, STEPS)
                failure = walk(sequence, foreign)
                self.assertEqual(failure, "", f"seed {seed}; again: {sequence.again()}")


if __name__ == "__main__":
    unittest.main()
