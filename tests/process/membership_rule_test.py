"""A membership change that would leave no responding majority is rejected before it does harm."""

import json
import unittest

from cluster import KV, Cluster
from ctl import ctl, ctl_json
from faulty_cluster import configure
from operator_cluster import has_identity
from waiting import wait_until


def post(node, target, body):
    client = node.client()
    try:
        reply = client.request("POST", target, json.dumps(body),
                               {"Content-Type": "application/json"})
    finally:
        client.close()
    return reply.status, json.loads(reply.body)


def voters(cluster):
    """The voter ids of each group."""
    listed = ctl_json(cluster.endpoints(), "member", "list")["groups"]
    return [[each["id"] for each in group["members"] if each["role"] == "voter"]
            for group in listed]


class MembershipRuleTest(unittest.TestCase):
    def test_a_responding_node_is_not_removed_while_another_is_down(self):
        cluster = self.enterContext(Cluster(3))
        cluster.start()
        one, two, three = cluster.nodes
        cluster.transfer(KV, one)

        # Its connections stay open, so only a fresh request shows that it does not respond.
        two.pause()
        status, body = post(one, f"/admin/v1/groups/{KV}/members",
                            {"changes": [{"op": "demote", "id": 3}]})
        self.assertEqual((status, body["code"]), (422, "refused"))
        self.assertIn("node 2", body["message"])
        two.kill()

        done = ctl(one.http_address, "member", "remove", "3")
        self.assertEqual((done.returncode, done.stdout), (1, b""), done.stderr)
        self.assertIn(b"node 2", done.stderr)
        _, body = post(one, "/nacos/v2/core/ops/raft",
                       {"command": "removePeer", "value": three.peer_address})
        self.assertIn("node 2", body["message"])
        ctl_json(one.http_address, "member", "add", "3", three.peer_address, "--promote")
        self.assertEqual(ctl(one.http_address, "kv", "put", "k", "v").returncode, 0)
        self.assertEqual({tuple(each) for each in voters(cluster)}, {(1, 2, 3)})

        # The unresponsive node can be removed, and a partly applied removal is resumed.
        ctl_json(one.http_address, "member", "remove", "2", "--group", KV)
        ctl_json(three.http_address, "member", "remove", "2")
        self.assertEqual({tuple(each) for each in voters(cluster)}, {(1, 3)})

    def test_one_unsafe_group_keeps_all_groups_unchanged(self):
        cluster = self.enterContext(Cluster(3))
        cluster.start()
        one, two, _ = cluster.nodes
        last = ctl_json(one.http_address, "member", "list")["groups"][-1]["group"]
        ctl_json(cluster.endpoints(), "member", "demote", "2")
        ctl_json(cluster.endpoints(), "member", "promote", "2", "--group", last)
        cluster.transfer(last, one)
        two.kill()
        self.assertEqual(ctl(one.http_address, "member", "remove", "3").returncode, 1)
        self.assertTrue(all(3 in each for each in voters(cluster)))

    def test_a_node_that_runs_without_a_processor_does_not_count_in_its_group(self):
        cluster = self.enterContext(Cluster(3))
        for node in cluster.nodes:
            configure(node, GROUPS="orders")
        cluster.start()
        one, two, _ = cluster.nodes
        two.kill()
        two.program = None
        two.start()
        cluster.wait_ready()
        done = ctl(one.http_address, "member", "remove", "3")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(b"orders", done.stderr)
        self.assertTrue(all(3 in each for each in voters(cluster)))

    def test_replacing_a_learner_that_responds_makes_it_a_voter(self):
        cluster = self.enterContext(Cluster(3))
        cluster.start()
        ctl_json(cluster.endpoints(), "member", "demote", "3")
        ctl_json(cluster.endpoints(), "member", "replace", "3")
        self.assertEqual({tuple(each) for each in voters(cluster)}, {(1, 2, 3)})

    def test_adding_a_node_of_another_cluster_names_the_rejection(self):
        cluster = self.enterContext(Cluster(2))
        for node in cluster.nodes:
            node.members = f"{node.id}={node.peer_address}"
        cluster.start()
        one, two = cluster.nodes
        wait_until(lambda: has_identity(one) and has_identity(two), "two cluster IDs")
        done = ctl(one.http_address, "member", "add", "2", two.peer_address, "--promote",
                   timeout="2")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(done.stderr.decode(), "node 2 (is rejected|rejects)")


if __name__ == "__main__":
    unittest.main()
