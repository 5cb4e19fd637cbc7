"""troupectl exports the unfinished runs of sample_app.cpp."""

import json
import unittest
from urllib.parse import quote

from ctl_workflow_test import APP, RUNS, ask
from levels import wait_for_level
from sharded_cluster import ShardedCluster
from waiting import wait_until

JOURNAL = f"/admin/v1/apps/{APP}/journal"


class ExportTest(unittest.TestCase):
    def test_each_unfinished_run_is_one_line_with_all_its_pages(self):
        cluster = self.enterContext(ShardedCluster(1, server="sample_app"))
        cluster.start()
        wait_for_level(cluster.nodes)
        node = cluster.nodes[0]

        def send(key, name, **body):
            sent = ask(node, "POST", f"{RUNS}/{quote(key)}/{name}", json.dumps(body))
            self.assertEqual(sent.status, 200, sent.body)
            return sent.json()

        def export(*more):
            text = cluster.ctl("workflow", "export", APP, *more)
            return {run["key"]: run for run in map(json.loads, text.splitlines())}

        self.assertEqual(export(), {})
        odd = 'é"杭😀 &'
        for key in (odd, "done"):
            send(key, "start", item="lamp")
        send("done", "approve", by="ann")
        send("large", "start", item="x" * 700_000, fault="bug")
        for key, phase in (("done", "completed"), ("large", "stuck")):
            wait_until(lambda: send(key, "status")["phase"] == phase, phase)
        send("large", "approve", by="y" * 5000)

        runs = export()
        self.assertEqual({key: run["phase"] for key, run in runs.items()},
                         {odd: "running", "large": "stuck"})
        target = f"{JOURNAL}?type=shipment&key=large"
        first = node.get_json(target)
        last = node.get_json(f"{target}&from={quote(first.pop('next'), safe='')}")
        self.assertTrue(runs["large"] == {**first, "rows": first["rows"] + last["rows"]})
        self.assertEqual(list(export("shipment", "--prefix", "é")), [odd])
        self.assertEqual(len(export("--limit", "1")), 1)

        for query, status in (("type=shipment&key=none", 404), ("type=depot&key=main", 400),
                              ("type=shipment", 400), ("type=shipment&key=large&from=AAAA", 400),
                              ("type=shipment&key=large&phase=stuck", 400)):
            self.assertEqual(ask(node, "GET", f"{JOURNAL}?{query}").status, status, query)
