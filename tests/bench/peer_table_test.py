"""The comparison with peers judges only full, clean runs."""

import pathlib
import sys
import unittest
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "bench"))

from comparison import peer_rows  # noqa: E402  (found through the path above)
from report import loads, parts, peer_table  # noqa: E402

MACHINE = {"cores": 2, "processor": "one", "memory_gib": 4, "file_system": "ext4", "sync_ms": 0.2}


def sample(value: float, **more: object) -> dict[str, object]:
    return dict.fromkeys(("rate", "p50_ms", "p99_ms", "cpu_us", "mib"), value) | more


def row_of(samples: dict[str, list[Any]], seconds: float = 5, commit: str = "abc") -> Any:
    return {"date": "2026-01-02", "commit": commit, "rounds": 5, "seconds": seconds,
            "machine": MACHINE, "versions": {"r-nacos": "1.2"}, "samples": samples}


def against(ours: list[float], theirs: list[float], peer: str = "r-nacos", **more: Any) -> Any:
    return row_of({"Troupe": list(map(sample, ours)), peer: list(map(sample, theirs))}, **more)


def judged(name: str, row: Any) -> tuple[str, ...]:
    """The result of the row's first comparison, and whether it is met."""
    return peer_table.line_of("", row, peer_rows.ROWS[name].comparisons[0])[3:]


class PeerTableTest(unittest.TestCase):
    def test_the_median_of_the_ratios_of_the_rounds_is_judged(self) -> None:
        self.assertEqual(judged("read", against([10, 200, 30, 40, 9], [10, 100, 10, 10, 9])),
                         ("2.00 × (1.00 .. 4.00)", "yes"))
        self.assertEqual(judged("read", against([199] * 5, [100] * 5))[1], "**no**")

    def test_a_lower_latency_meets_its_target(self) -> None:
        self.assertEqual(judged("push_1000", against([9] * 5, [10] * 5, "baseline"))[1], "yes")
        self.assertEqual(judged("push_1000", against([6] * 5, [5] * 5, "baseline"))[1], "**no**")
        self.assertEqual(judged("push", against([4] * 5, [])), ("4.00 ms (4.00 .. 4.00)", "yes"))

    def test_few_or_short_rounds_are_not_judged(self) -> None:
        for row in (against([9] * 4, [1] * 4), against([9] * 5, [1] * 5, seconds=1)):
            self.assertEqual(judged("read", row), ("9.00 × (9.00 .. 9.00), in a short run", ""))

    def test_a_failed_request_misses_the_target_whatever_the_rate(self) -> None:
        row = against([9] * 5, [1] * 5)
        row["samples"]["Troupe"][2] |= {"failures": 1, "first_failure": "stale response"}
        self.assertEqual(judged("read", row)[1], "**no**")
        self.assertEqual(peer_table.problems({"read": row}), ["read, Troupe: stale response"])

    def test_a_peer_that_could_not_run_gives_no_ratio(self) -> None:
        row = row_of({"Troupe": [sample(9)] * 5, "r-nacos": [{"error": "exited"}] * 2})
        self.assertEqual(judged("read", row), ("not measured", ""))
        self.assertIn("2 without a result", peer_table.as_text({"read": row}))

    def test_a_brief_row_keeps_its_first_comparison_and_those_with_a_target(self) -> None:
        def sides(name: str) -> list[str]:
            return [side.name for side in peer_rows.ROWS[name].brief().sides]

        self.assertEqual(sides("turn_16x256"), ["Troupe", "dragonboat"])
        self.assertEqual(sides("read_single"), ["Troupe", "r-nacos", "`--lease-reads`"])

    def test_a_brief_row_has_every_side_that_the_page_shows(self) -> None:
        commands = parts.commands(is_quick=False)
        for row in (row for rows in loads.TABLES.values() for row in rows):
            if "--brief" in commands[row.part]:
                for series in (row.series, *(versus.series for versus in row.versus)):
                    name, _, side = series.partition(", ")
                    self.assertIn(side, [one.name for one in peer_rows.ROWS[name].brief().sides])

    def test_every_comparison_names_sides_of_its_row(self) -> None:
        for name, row in peer_rows.ROWS.items():
            compared = {side for one in row.comparisons for side in (one.ours, one.theirs) if side}
            self.assertLessEqual(compared, {side.name for side in row.sides}, name)


if __name__ == "__main__":
    unittest.main()
