"""The metrics that the manual reads from the sources are those that running nodes serve."""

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

sys.path.insert(0, str(ROOT / "scripts" / "site"))
import generated_pages  # noqa: E402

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


class MetricsPageTest(unittest.TestCase):
    maxDiff = None

    def test_the_page_shows_the_metrics_that_nodes_serve(self) -> None:
        text = scrape_all()
        helps = dict(re.findall(r"^# HELP (\S+) (.*?)\.?$", text, re.M))
        served = [generated_pages.Metric(name, kind, labels_of(name, text) or [], helps[name])
                  for name, kind in dict(FAMILY.findall(text)).items()]
        self.assertEqual(sorted(generated_pages.all_metrics()), sorted(served),
                         "change the rules in scripts/site/generated_pages.py, or scrape_all()")


if __name__ == "__main__":
    unittest.main()
