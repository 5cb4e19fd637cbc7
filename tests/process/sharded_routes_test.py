"""A sharded app over HTTP and through a native client, while its replicas move."""

import json
import subprocess
import unittest

from sharded_cluster import ShardedCluster
from waiting import PATIENCE_S, wait_until

ACCOUNT = "/actors/v1/bank/account"
KEYS = sorted(f"a{number}" for number in range(24))


class ShardedRoutesTest(unittest.TestCase):
    def send(self, node, method, target, body=None):
        client = node.client()
        try:
            answer = client.request(method, target, body and json.dumps(body))
        finally:
            client.close()
        self.assertEqual(answer.status, 200, answer.body)
        return json.loads(answer.body)

    def totals(self, node):
        statements = [self.send(node, "POST", f"{ACCOUNT}/{key}/audit") for key in KEYS]
        return {name: sum(one[name] for one in statements) for name in statements[0]}

    def test_no_call_fails_while_the_cluster_grows_and_a_node_is_drained(self):
        cluster = self.enterContext(ShardedCluster(3, shards=8))
        cluster.start()
        drained = cluster.nodes[0]
        for key in KEYS:
            self.send(drained, "POST", f"{ACCOUNT}/{key}/deposit", {"amount": 100})
        cluster.enable_placement()

        # The client knows only the node that ends up without shards.
        load = self.enterContext(subprocess.Popen(
            [cluster.server, "load", drained.peer_address, str(len(KEYS)), "2"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(load.kill)
        self.assertEqual(load.stdout.readline(), "running\n")
        added = [cluster.join().id for _ in range(3)]
        cluster.wait_settled()
        holders = {voter for shard in cluster.shard_groups().values() for voter in shard["voters"]}
        self.assertLessEqual(set(added), holders)
        cluster.ctl("node", "drain", drained.id)
        cluster.wait_converged(
            lambda shown: all(drained.id not in group["voters"]
                              for group in shown["groups"] if group["app"]))
        *failures, transfers = load.communicate(timeout=2 * PATIENCE_S)[0].splitlines()
        self.assertEqual(failures, [])

        wait_until(lambda: self.totals(drained)["received"] >= int(transfers), "all credits")
        self.assertEqual(self.totals(drained), {"balance": 100 * len(KEYS), "out_of_order": 0,
                                                "sent": int(transfers), "received": int(transfers)})
        self.check_routes_without_shards(drained)

    def check_routes_without_shards(self, node):
        listed, start = [], ""
        while start is not None:
            page = self.send(node, "GET", f"{ACCOUNT}?limit=5&from={start}")
            listed += page["keys"]
            start = page["next"]
        self.assertEqual(listed, KEYS)
        self.assertIn("totals", self.send(node, "GET", f"{ACCOUNT}/a1")["state"])
        self.assertIn("paths", self.send(node, "GET", "/actors/v1/bank/openapi.json"))

        cursor = self.send(node, "GET", f"{ACCOUNT}/a1/events")["cursor"]
        self.send(node, "POST", f"{ACCOUNT}/a2/transfer", {"to": "a1", "amount": 77})
        events = self.send(node, "GET", f"{ACCOUNT}/a1/events?cursor={cursor}")["events"]
        self.assertEqual([event["value"]["amount"] for event in events], [77])

        for operation in ("start", "reset-time"):
            self.send(node, "POST", f"/admin/v1/apps/bank/{operation}")
        self.assertEqual(self.send(node, "GET", "/admin/v1/apps/bank/dead-letters")["items"], [])

        def bank():
            (app,) = self.send(node, "GET", "/admin/v1/apps")["apps"]
            return app if app["problem"] is None and app["outgoing"] == 0 else None

        app = wait_until(bank, "a report of every shard")
        self.assertEqual((app["actors"], app["channel_gaps"]), (len(KEYS), 0))
        self.assertEqual([shard["group"] for shard in app["shards"]],
                         [f"bank:{shard}" for shard in range(8)])
        self.assertNotIn(node.id, [shard["node"] for shard in app["shards"]])
