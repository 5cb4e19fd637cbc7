"""troupectl doctor against real nodes: its findings, and that its advice fixes them."""

import json
import unittest

from cluster import Cluster
from ctl import ctl
from fake_node import FakeNode
from waiting import wait_until


def findings(nodes, topic):
    """Only one topic, because the test machine's disk may be full or slow."""
    done = ctl(",".join(node.http_address for node in nodes), "--output", "json", "doctor")
    found = json.loads(done.stdout)["findings"]
    assert done.returncode == (1 if found else 0), done.stderr
    return [each for each in found if each["topic"] == topic]


class NodeWithElections(FakeNode):
    """Each readiness request finds the next of `groups` leaderless; the last one repeats."""

    def __init__(self, groups):
        super().__init__([(503, json.dumps({"reasons": [f"{name}: no leader"]}).encode())
                          for name in groups])
        self.http_address = self.address

    def next_answer(self):
        target = self.requests[-1][1]
        if target == "/admin/v1/node":
            return 200, b'{"id":1,"version":"1"}'
        return super().next_answer() if target == "/health/ready" else (404, b"")


class DoctorTest(unittest.TestCase):
    def test_a_group_is_reported_as_leaderless_only_if_it_stays_so(self):
        with NodeWithElections(["kv", "kv", "strings"]) as node:
            self.assertEqual(findings([node], "not ready"), [])
        with NodeWithElections(["kv"]) as node:
            found, = findings([node], "not ready")
            self.assertIn("kv: no leader", found["fault"])

    def test_a_dead_member_is_found_and_removed_as_advised(self):
        with Cluster(3) as cluster:
            cluster.start()
            *left, gone = cluster.nodes
            for i in range(60):
                left[0].client().request("PUT", "/kv/v1/busy", str(i))
                self.assertEqual(findings(cluster.nodes, "member"), [])
            self.assertEqual(findings(cluster.nodes, "clock"), [])
            gone.kill()
            self.assertIn(gone.http_address, findings(cluster.nodes, "endpoint")[0]["fault"])
            # The removal is offered only once the groups that it led have new leaders.
            found, = wait_until(lambda: [each for each in findings(left, "member")
                                         if "member remove" in each["remedy"]], "the advice")
            self.assertIn(f"node 3 at {gone.peer_address} does not respond", found["fault"])
            done = ctl(cluster.endpoints(), *found["commands"][-1]["command"].split()[1:])
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(findings(left, "member"), [])

    def test_few_descriptors_and_no_majority_are_found(self):
        with Cluster(3) as cluster:
            self.assertEqual(ctl(cluster.endpoints(), "doctor").returncode, 3)
            node = cluster.nodes[0]
            node.prefix = ["prlimit", "--nofile=1024:1024"]
            node.start()
            wait_until(lambda: node.get_json("/health/live"), "the node")
            self.assertIn("of 1024 ", findings([node], "descriptors")[0]["fault"])
            self.assertIn(b"not ready: node 1: ", ctl(node.http_address, "doctor").stdout)


if __name__ == "__main__":
    unittest.main()
