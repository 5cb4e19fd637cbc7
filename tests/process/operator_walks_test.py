"""A few short sequences of operators' steps; operator_walks.py asks many long ones on demand."""

import random
import time
import unittest

from operator_cluster import Strangers
from operator_steps import OWN, VOTER, Plan
from operator_walks import Sequence, drawn, walk

STEPS = 4
ENOUGH_S = 15  # after that no other sequence begins


class OperatorWalksTest(unittest.TestCase):
    def test_no_step_that_is_drawn_leaves_a_cluster_without_most_of_its_voters(self):
        for seed in range(50):
            plan = Plan(3 + seed % 3)
            for step in plan.draw(random.Random(seed), 12):
                self.assertTrue(step)
                voters = [known for known in plan.nodes.values() if known.role == VOTER]
                there = [known for known in voters if known.runs and known.data == OWN]
                self.assertGreater(2 * len(there), len(voters), f"seed {seed}")

    def test_data_of_another_cluster_of_the_same_name_are_refused_and_end_nobody(self):
        with Strangers() as strangers:
            steps = ["intrude 4 three", "swap 2 three", "own 2", "remove 3"]
            self.assertEqual(walk(Sequence(3, steps), strangers), "")

    def test_forgotten_flags_a_clone_and_a_change_without_a_majority_lose_no_write(self):
        with Strangers() as strangers:
            steps = ["strand 3 remove", "clone 3", "crash 1", "pair 4 incomplete", "reflag 2 alone"]
            self.assertEqual(walk(Sequence(3, steps), strangers), "")

    def test_whatever_operators_do_members_agree_and_keep_every_acknowledged_write(self):
        begin = time.monotonic()
        seed = 0
        with Strangers() as strangers:
            while time.monotonic() < begin + ENOUGH_S:
                seed += 1
                sequence = drawn(seed, STEPS)
                failure = walk(sequence, strangers)
                self.assertEqual(failure, "", f"seed {seed}; again: {sequence.again()}")


if __name__ == "__main__":
    unittest.main()
