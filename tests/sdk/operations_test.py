#!/usr/bin/env python3
"""An operator finds and repairs the live runs of a worker. Run it with a Python that has the SDK.
"""

import json
import os
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))

from ctl_workflow_test import ask  # noqa: E402  (these need the path above)
from metrics_test import scraped  # noqa: E402
from sharded_cluster import Cluster, ShardedCluster  # noqa: E402
from waiting import wait_until  # noqa: E402

WORKER = """
import sys, troupe
from datetime import timedelta
app = troupe.App("shop", **({"version": 2, "workflow_retention": timedelta(seconds=1)}
                            if sys.argv[1] == "forgetful" else {}))

def charge() -> str:
    if sys.argv[1] == "broken":
        raise ConnectionError("the till is unplugged") from OSError("no power")
    return "paid"

def reserve(item: str) -> None:
    if sys.argv[1] == "broken" and item == "rare":
        raise troupe.Reject("sold out")

@app.workflow
async def order(w: troupe.Workflow, item: str) -> str:
    await w.step("reserve", reserve, item)
    return await w.options(retry_delay_max=timedelta(seconds=1)).step("charge", charge)

def gift() -> None:
    troupe.attempt().wait_cancelled()

@app.workflow
async def regret(w: troupe.Workflow) -> None:
    step = w.step("gift", gift)
    await w.step("beside it", int)
    step.cancel()

app.run()
"""


class LiveRunCommandsTest(unittest.TestCase):
    def start_worker(self, cluster, state):
        variables = {key: text for key, text in os.environ.items() if not key.startswith("TROUPE_")}
        worker = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", sys.executable, "-c", WORKER, state],
            env=variables | {"TROUPE_ENDPOINTS": cluster.endpoints()})
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        return worker

    def test_a_worker_moves_to_the_leader(self):
        cluster = self.enterContext(ShardedCluster(3, server="trouped"))
        Cluster.start(cluster)
        self.start_worker(cluster, "working")

        def has_worker(leader):
            cluster.transfer("shop", leader)  # The balancer may have moved it again.
            workers = leader.get_json("/admin/v1/apps")["apps"][0]["workers"]
            return [worker["node"] for worker in workers] == [leader.id]

        for leader in cluster.nodes[1:]:
            wait_until(lambda: has_worker(leader), f"the worker uses node {leader.id}")

    def test_runs_show_their_errors_and_are_repaired_without_a_worker(self):
        cluster = self.enterContext(ShardedCluster(1, server="trouped"))
        Cluster.start(cluster)  # it has no app yet
        node = cluster.nodes[0]
        worker = self.start_worker(cluster, "broken")

        def end_of(key):
            return ask(node, "POST", f"/actors/v1/shop/order/{key}/status", Prefer="wait=60").json()

        for key in ("rare", "common"):
            wait_until(lambda: ask(node, "POST", f"/actors/v1/shop/order/{key}/start",
                                   json.dumps({"item": key})).status == 200, "the start")
        self.assertIn("sold out", end_of("rare")["error"])
        for words in (("workflow", "show", "shop", "order", "common"), ("app", "workers", "shop")):
            wait_until(lambda: "the till is unplugged" in cluster.ctl(*words), "the step's error")
        self.assertIn("caused by: OSError: no power",
                      cluster.ctl("workflow", "show", "shop", "order", "common"))
        for series in ('troupe_app_runs{app="shop",phase="running",version="1"} 1',
                       'troupe_app_runs_ended_total{app="shop",type="order",phase="failed"} 1'):
            wait_until(lambda: series in scraped(node), series)

        self.assertIn("ended any pause before a retry; order/common is running",
                      cluster.ctl("workflow", "retry-now", "shop", "order", "common"))
        self.assertIn("runs asked to retry: 1",
                      cluster.ctl("workflow", "retry-now", "shop", "--phase", "running"))
        worker.terminate()
        worker.wait()
        self.assertIn("runs terminated: 1",
                      cluster.ctl("workflow", "terminate", "shop", "--phase", "running"))
        retried = cluster.try_ctl("workflow", "retry", "shop", "--all")
        self.assertEqual(retried.stdout.decode().splitlines(), [
            "runs retried: 1",
            "not retried: 1, such as order/common: the run cannot be retried: it was terminated"])
        self.start_worker(cluster, "fixed")
        self.assertEqual(end_of("rare")["result"], "paid")

        self.assertEqual(ask(node, "POST", "/actors/v1/shop/regret/a/start", "{}").status, 200)
        wait_until(lambda: "cancelled but has completed" in cluster.ctl("app", "dead-letters",
                                                                        "shop"), "a dead letter")

        self.start_worker(cluster, "forgetful")
        wait_until(lambda: cluster.ctl_json("workflow", "count", "shop")["counts"] == [],
                   "the deletion of the runs that ended under a longer retention")


if __name__ == "__main__":
    unittest.main()
