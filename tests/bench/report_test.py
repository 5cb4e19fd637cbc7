"""What bench/all makes of results: targets judged, tables, and all that without some of them."""

import pathlib
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "bench"))

from comparison import growth_cases  # noqa: E402  (found through the path above)
from report import page, targets  # noqa: E402  (found through the path above)

MACHINE = {"cores": 2, "processor": "one", "memory_gib": 4, "kernel": "6", "file_system": "ext4"}


def overload(*rounds):
    """`rounds`: (the peak rate, the rate under overload)."""
    def load(per_second):
        return {"per_second": per_second, "latency_ms": {"p50": 1, "p99": 2}, "errors": {},
                "cpu_us_per_operation": 5}

    runs = [{"peak": load(peak), "overload": load(over)} for peak, over in rounds]
    return {"command": "bench/inprocess",
            "report": {"machine": MACHINE, "loads": {"overload": runs}}}


def restart(entries, seconds):
    one = {"seconds": seconds}
    return {"command": "bench/restart", "report": {
        "machine": MACHINE, "entries": entries, "applied": one, "not_applied": one}}


def failover(*gaps_ms):
    return {"command": "bench/failover", "report": {"machine": MACHINE, "killed": {
        "rounds": [{"longest_gap_ms": gap} for gap in gaps_ms]}}}


def page_of(results, plots=()):
    versions = {"etcd": "etcd Version: 3", "troupe": "abc", "preset": "release"}
    return page.of({name: {"versions": versions} | result for name, result in results.items()},
                   {}, plots)


def judged(claim, results):
    return next(v for v in targets.verdicts(results) if v.claim.startswith(claim))


class ReportTest(unittest.TestCase):
    def test_a_ratio_is_taken_in_each_round_and_its_median_is_judged(self):
        found = judged("four times", {"inprocess": overload((100, 70), (1000, 900), (10, 10))})
        self.assertEqual(found.measured, "0.90 x")
        self.assertEqual(found.noise, "0.70 x .. 1.00 x")
        self.assertTrue(found.met)
        self.assertFalse(judged("four times", {"inprocess": overload((100, 70), (100, 79))}).met)

    def test_without_a_peak_there_is_no_ratio_and_still_a_page(self):
        results = {"inprocess": overload((0, 700))}
        self.assertEqual(judged("four times", results).measured, "not measured")
        self.assertIn("offered | 700 |", page_of(results))

    def test_one_long_gap_misses_the_target_whatever_the_median(self):
        claim = "leader killed"
        self.assertTrue(judged(claim, {"failover": failover(100, 150, 600)}).met)
        self.assertFalse(judged(claim, {"failover": failover(100, 150, 601)}).met)
        self.assertFalse(judged(claim, {"failover": failover(201, 250, 100)}).met)

    def test_a_smaller_run_than_the_target_speaks_of_neither_meets_nor_misses_it(self):
        claim = "restart, 1,000,000 entries"
        small = judged(claim, {"restart": restart(50_000, [0.1])})
        self.assertIsNone(small.met)
        self.assertEqual(small.measured, "0.10 s, in a smaller run")
        self.assertTrue(judged(claim, {"restart": restart(1_000_000, [4.0, 9.0, 5.0])}).met)

    def test_what_was_measured_with_another_build_says_with_which(self):
        old, new = restart(1_000_000, [1.0]), failover(100)
        old["versions"] = {"troupe": "old"}
        shown = page_of({"restart": old, "failover": new})
        self.assertIn("`bench/restart`, commit old", shown)
        self.assertIn("`bench/failover`, commit abc, etcd 3", shown)

    def test_what_was_not_measured_or_failed_is_not_judged(self):
        for found in targets.verdicts({}):
            self.assertEqual((found.measured, found.met), ("not measured", None))
        failed = judged("restart", {"restart": {"command": "bench/restart", "error": "no room"}})
        self.assertEqual((failed.measured, failed.met), ("failed", None))
        # The leader was killed, but the network could not be cut.
        self.assertIsNone(judged("leader partitioned", {"failover": failover(100)}).met)

    def test_the_page_has_a_line_for_each_target_and_says_what_failed(self):
        text = page_of({"failover": failover(100), "inprocess": overload((1000, 900), (1000, 800)),
                        "restart": {"command": "bench/restart", "error": "no room"}},
                       [("bench-failover.svg", "gaps"), ("bench-memory.svg", "memory")])
        for target in targets.TARGETS:
            self.assertEqual(text.count(f"| {target.claim} | {target.wanted} |"),
                             target.source in ("failover", "inprocess"))
        self.assertLessEqual({target.source for target in targets.TARGETS}, set(page.TITLES))
        self.assertIn("offered | 850 (800 .. 900) |", text)
        self.assertIn("![gaps](../images/bench-failover.svg)", text)
        self.assertNotIn("bench-memory.svg", text)
        self.assertIn("failed: no room", text)


class GrowthTest(unittest.TestCase):
    def test_each_documented_route_and_command_is_timed_or_has_a_reason(self):
        _, left_out = growth_cases.plan()
        self.assertEqual([name for name in left_out if not growth_cases.reason_not_to_time(name)],
                         [])


if __name__ == "__main__":
    unittest.main()
