"""Two loads of bench/interfaces alternate, pay for their own work, and may lose no request."""

import pathlib
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "bench"))

from comparison import interface_callers, interface_paths, turns  # noqa: E402


class TurnsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.taken: list[tuple[str, int]] = []

    def requests(self, name: str) -> int:
        return sum(count for taker, count in self.taken if taker == name)

    def load(self, name: str, seconds_each: float = 0, lost: int = 0) -> turns.Load:
        def run(count: int) -> int:
            self.taken.append((name, count))
            return count - lost

        return turns.Load(run, lambda: turns.Usage(self.requests(name) * seconds_each, 0), 4)

    def test_neither_load_always_goes_first(self) -> None:
        turns.run_round(self.load("a"), self.load("b"), 4)
        self.assertEqual("".join(name for name, _ in self.taken), "abbaabba")

    def test_a_round_has_only_its_own_cost_per_request(self) -> None:
        loads = self.load("a", 3e-6), self.load("b", 1e-6)
        for _ in range(2):
            costs = turns.run_round(*loads, 2)
            self.assertEqual([round(cost.nodes_us, 6) for cost in costs], [3, 1])

    def test_a_load_pays_for_what_its_nodes_do_in_the_others_turn(self) -> None:
        late = self.load("a")
        late.usage = lambda: turns.Usage(self.requests("b") * 1e-6, 0)
        own, other = turns.run_round(late, self.load("b"), 1)
        self.assertEqual((round(own.nodes_us, 6), other.nodes_us), (1, 0))

    def test_a_lost_request_fails_the_round(self) -> None:
        with self.assertRaises(SystemExit):
            turns.run_round(self.load("a"), self.load("b", lost=1), 1)

    def test_each_path_has_its_own_name_and_known_setups(self) -> None:
        paths = interface_paths.PATHS
        self.assertEqual(len({path.own.title for path in paths}), len(paths))
        self.assertEqual({side.setup for path in paths for side in (path.own, path.baseline)},
                         set(interface_callers.SETUPS))


if __name__ == "__main__":
    unittest.main()
