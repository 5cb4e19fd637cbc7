"""The benchmarks page shows medians and ratios of the stored rounds, even if some are missing."""

import pathlib
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "bench"))

from comparison import growth_cases, neighbour_phases  # noqa: E402
from report import loads, page, parts  # noqa: E402  (found through the path above)

MACHINE = {"cores": 2, "processor": "one", "memory_gib": 4, "file_system": "ext4", "sync_ms": 0.2}
ROWS = [row for rows in loads.TABLES.values() for row in rows]


def part(figures, **more):
    return {"commit": "abc", "date": "2026-01-02", "machine": MACHINE, "is_quick": False,
            "peers": {"etcd": "3"}, "figures": figures} | more


def failover(ours, theirs, **more):
    return part({"Troupe, gap ms": ours, "etcd, gap ms": theirs}, **more)


def words_of(results):
    return " ".join(page.of(results).split())


class ReportTest(unittest.TestCase):
    def test_a_rate_has_its_cpu_time_and_the_median_of_the_ratios_of_its_rounds(self):
        text = page.of({"overview": part({
            "calls, C++, per second": [10, 12_345, 30_000],
            "calls, C++, server CPU us each": [40, 48.26, 90],
            "calls, Restate, per second": [5, 12_345, 10_000]})})
        self.assertIn("| calls to C++ actors | 12,300/s (48.3 µs) | Restate | 10,000/s | 2 × |",
                      text)
        self.assertIn("| Valkey | not measured |  |", text)

    def test_a_longer_time_than_a_peers_is_listed_as_a_loss(self):
        loss = "- etcd: longest time without a write"
        self.assertIn(loss, page.of({"failover": failover([200], [100])}))
        self.assertNotIn(loss, page.of({"failover": failover([100], [200])}))

    def test_see_above_refers_only_to_a_figure_of_the_same_rounds(self):
        text = page.of({"kv": part({})})
        self.assertIn("| calls to Python actors | not measured | Restate | see above |", text)
        self.assertIn("| puts from the native client | not measured | etcd | left out |", text)

    def test_idle_groups_have_a_column_for_each_count_and_a_timeout_is_no_figure(self):
        figures, _ = parts.read("lost_node", {"runs": {"1000": {"first writes, s": 0.25},
                                                       "9999": {"first writes, s": None}}})
        self.assertIn("accepted a write | 0.25 s | not measured |",
                      page.of({"idle": part(figures)}))

    def test_an_interface_has_its_target_and_a_column_for_each_input(self):
        text = page.of({"interfaces": part({"a command in a session, small, ratio": [1, 3, 9],
                                            "a command in a session, large, ratio": [1.5]})})
        self.assertIn("against an embedded command (small: 2) | 3 | 1.5 |", text)

    def test_each_comparison_has_at_least_three_rounds(self):
        commands = parts.commands(is_quick=False)
        for name in {row.part for row in ROWS if row.versus}:
            rounds = commands[name][commands[name].index("--rounds") + 1]
            self.assertGreaterEqual(int(rounds), 3, name)

    def test_no_series_is_shown_twice_and_each_part_has_a_row(self):
        shown = [(row.part, series, row.unit) for row in ROWS
                 for series in (row.series, *(one.series for one in row.versus if one.shown))]
        self.assertEqual(len(shown), len(set(shown)))
        self.assertEqual({row.part for row in ROWS} | {"neighbour"},
                         set(parts.commands(is_quick=False)))

    def test_the_page_names_failed_parts_and_parts_from_another_commit(self):
        text = words_of({"keyed": part({}, error="exit code 1"), "costs": part({}),
                         "failover": failover([100], [200], commit="new", is_quick=True)})
        self.assertIn("Measured at commit abc on 2026-01-02, on 2 cores", text)
        self.assertIn("--only failover` ran at commit new on 2026-01-02, in a quick", text)
        self.assertIn("`keyed` failed: exit code 1", text)
        self.assertIn("| 100 ms | etcd | 200 ms | 2 × |", text)

    def test_a_peers_failed_requests_are_shown_and_its_error_messages_are_not_stored(self):
        figures = parts.figures_of("peers", {"read": {"samples": {
            "Troupe": [{"rate": 9, "failures": 0}, {"rate": 9, "failures": 0}],
            "r-nacos": [{"rate": 3, "failures": 1}, {"error": "/some/path is missing"}]}}})
        self.assertNotIn("/some/path", str(figures))
        self.assertIn("| 9/s | r-nacos | 3/s, with failed requests |  |",
                      page.of({"nacos": part(figures)}))


class NeighbourTest(unittest.TestCase):
    def page_with(self, changed):
        """Each latency is 1, 2 and 4 ms in the three rounds, unless `changed` has it."""
        figures = {}
        for phase in ("alone", "waits"):
            figures |= {f"Troupe, {phase}, {group}, {request}, {key} ms": [1, 2, 4]
                        for group in neighbour_phases.QUIET
                        for request in neighbour_phases.REQUESTS for key in ("p50", "p99")}
            figures |= {f"Troupe, {phase}, {name}": [0, 0, 0]
                        for name in ("errors", "exited nodes", "neighbour")}
        figures |= {f"Troupe, waits, {name}": values for name, values in changed.items()}
        return page.of({"neighbour": part(figures)})

    def test_a_cell_has_the_worst_request_and_is_bold_above_its_target(self):
        text = self.page_with({"tenant:same-node, read, p50 ms": [4, 8, 4],
                               "tenant:other-node, wait, p99 ms": [4, 8, 4]})
        self.assertIn("| 0 | **4 ms (4 ×)** | 2 ms (1 ×) | 2 ms (1 ×) | 4 ms (4 ×) |", text)

    def test_one_rounds_errors_and_a_request_that_never_succeeds_are_misses(self):
        text = self.page_with({"errors": [0, 7, 0], "tenant:same-node, wait, p50 ms": [0, 0, 0]})
        self.assertIn("| **7** | **all failed** |", text)


class GrowthTest(unittest.TestCase):
    def test_each_documented_route_is_timed_or_has_a_reason(self):
        _, left_out = growth_cases.plan()
        self.assertEqual([name for name in left_out if not growth_cases.reason_not_to_time(name)],
                         [])


if __name__ == "__main__":
    unittest.main()
