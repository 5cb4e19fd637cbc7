"""The link between two nodes is broken, and a third node reaches both. On a network of the test's
own (network.py)."""

import contextlib
import itertools
import json
import unittest

import network
from cluster import KV, Cluster
from http_client import kv_target
from programs import program
from waiting import wait_until

KEYS = "abcdef"  # some in each of the two shards


class BrokenLinkTest(unittest.TestCase):
    def send(self, node, method, target, body=None):
        with contextlib.closing(node.client()) as client:
            answer = client.request(method, target, body)
        self.assertEqual(answer.status, 200, answer.body)
        return answer.body

    def call(self, node, key, message, **fields):
        target = f"/actors/v1/bank/account/{key}/{message}"
        return json.loads(self.send(node, "POST", target, json.dumps(fields)))

    def test_calls_messages_and_writes_pass_through_the_third_node(self):
        if reason := network.why_not():
            self.skipTest(reason)
        paths = self.enterContext(network.Network(3))
        self.enterContext(paths.hub.entered())
        # With this priority, no node takes a group over to balance the leaders.
        flags = ["--insecure-listen", "--election-priority", "3"]
        cluster = self.enterContext(Cluster(3, flags, paths.homes))
        for node in cluster.nodes:
            node.program = program("sharded_bank")
            node.prefix = [*node.prefix, "env", "BANK_SHARDS=2"]
        cluster.start()
        first, second, third = cluster.nodes
        for group, leader in (("bank:0", first), ("bank:1", second), (KV, second)):
            cluster.leader_of(group)
            cluster.transfer(group, leader)

        for node, other in itertools.permutations((first, second)):
            paths.cut(node.id, other.id)
        # What a node sends before it notices has an unknown outcome.
        for node, other in itertools.permutations((first, second)):
            wait_until(lambda: f"link to node {other.id} is down" in node.log_tail(1000),
                       "the link is closed")

        for key, to in itertools.permutations(KEYS, 2):
            self.call(first, key, "transfer", to=to, amount=1)
        each = len(KEYS) - 1
        expected = {"balance": 0, "sent": each, "received": each, "out_of_order": 0}
        wait_until(lambda: all(self.call(second, key, "audit") == expected for key in KEYS),
                   "every message is handled once")
        self.send(first, "PUT", kv_target("key"), "value")
        self.assertIn(b"value", self.send(third, "GET", kv_target("key")))


if __name__ == "__main__":
    unittest.main()
