"""The tables of docs/reference/metrics.md show the metrics that running nodes serve.

metrics_page_test.py --write updates the tables instead, and leaves the text between them.
"""

import difflib
import re
import sys
import unittest

from cluster import Cluster
from levels import wait_for_level
from metrics_test import FAMILY, scraped
from programs import ROOT, program
from tls_files import secure
from waiting import wait_until
from worker_operations_test import register

PAGE = ROOT / "docs" / "reference" / "metrics.md"
SOURCES = ("http/**/*metrics*.cpp", "nacos/**/*metrics*.cpp", "http/health/health_extension.cpp")
TABLE = re.compile(r"(<!-- (\w+): written by \S+ -->\n).*?(<!-- \2 end -->)", re.S)
# A metric belongs to the first table whose pattern matches the start of its name.
TABLES = {
    "health": "troupe_health_findings",
    "groups": "troupe_(group|kind)_",
    "node": "process_|troupe_(build|time|backup|disk|leaderships|certificate|http|client)_",
    "placement": "troupe_(directory|placement)_",
    "requests": "troupe_request",
    "queues": "troupe_queue_",
    "stages": "troupe_write_stage_",
    "workers": "troupe_app_((longest_|type_)?worker|(waiting|retrying)_actors|longest_retry"
               "|running_turns|turn)",
    "apps": "troupe_app_",
    "nacos": "nacos_|troupe_(grpc|health|push|ephemeral|clock)",
}
# A healthy single node has no series that shows these labels.
UNSEEN_LABELS = {"troupe_group_problem": ["group", "kind"], "troupe_placement_moves": ["reason"],
                 **{f"troupe_group_quota_{figure}_bytes": ["group"] for figure in
                    ("size", "size_max", "write_rate", "write_rate_max")},
                 "troupe_app_runs": ["app", "phase", "version"],
                 "troupe_app_runs_ended_total": ["app", "type", "phase"],
                 **{f"troupe_kind_{figure}": ["kind"] for figure in
                    ("replicas", "leaders", "leaderless", "problems", "pending_proposals")}}


def labels_of(name: str, text: str) -> list[str] | None:
    """None if the metric has no series. A histogram's count has all its labels except `le`."""
    series = re.findall(rf"^{name}(?:_count)?(?:{{(.*)}})? ", text, re.M)
    if not series:
        return UNSEEN_LABELS.get(name)
    return list(dict.fromkeys(re.findall(r'(\w+)="(?:\\.|[^"\\])*"', ",".join(series))))


def without_series(text: str) -> list[str]:
    return [name for name, _ in FAMILY.findall(text) if labels_of(name, text) is None]


def scrape_all() -> str:
    """The metrics of a node with a C++ app, of one with a kind, and of trouped with TLS, Nacos and
    a worker app."""
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.program = program("unruly_app")
        cluster.start()
        with_app = scraped(node)
    with Cluster(1) as cluster:
        cluster.nodes[0].program = program("tenants")
        cluster.start()
        with_app += scraped(cluster.nodes[0])
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        secure(cluster)
        cluster.start()
        wait_for_level(cluster.nodes)
        register(node, "counters")
        try:
            wait_until(lambda: not without_series(with_app + scraped(node)), "series", poll_s=0.2)
        except AssertionError as failure:
            failure.add_note(f"No series of {without_series(with_app + scraped(node))}")
            raise
        return with_app + scraped(node)


def generated(page: str, text: str) -> str:
    types = dict(FAMILY.findall(text))
    code = "".join(path.read_text(encoding="utf-8") for each in SOURCES for path in ROOT.glob(each))
    unserved = set(re.findall(r'"((?:troupe|process)_[a-z_]*[a-z])"', code)) - set(types)
    assert not unserved, f"{unserved} are not served: rebuild, or extend scrape_all()"
    helps = dict(re.findall(r"^# HELP (\S+) (.*?)\.?$", text, re.M))
    rows = {table: "" for _, table, _ in TABLE.findall(page)}
    for name, kind in types.items():
        table = next((table for table in TABLES if re.match(TABLES[table], name)), None)
        assert table in rows, f"{name} has no table: add it to TABLES, or mark its table"
        labels = ", ".join(f"`{label}`" for label in labels_of(name, text) or [])
        rows[table] += f"| `{name}` | {kind} | {labels} | {helps[name]} |\n"
    head = "\n| metric | type | labels | description |\n|---|---|---|---|\n"
    return TABLE.sub(lambda old: f"{old[1]}{head}{rows[old[2]]}\n{old[3]}", page)


class MetricsPageTest(unittest.TestCase):
    def test_the_page_shows_the_metrics_that_nodes_serve(self) -> None:
        shown = PAGE.read_text(encoding="utf-8")
        served = generated(shown, scrape_all())
        difference = "".join(difflib.unified_diff(
            shown.splitlines(True), served.splitlines(True), PAGE.name, "/metrics"))
        if difference:
            self.fail(f"\n{difference}The page and the metrics differ. To regenerate the page, run "
                      "in the project's root:\n"
                      "  python3 tests/process/metrics_page_test.py --write")


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        PAGE.write_text(generated(PAGE.read_text(encoding="utf-8"), scrape_all()), encoding="utf-8")
    else:
        unittest.main()
