"""The health verdict on real nodes: the route, the metric, and the commands that derive from it."""

import json
import re
import unittest

from cluster import Cluster
from ctl import ctl, start_ctl
from programs import PREVIOUS_RELEASE, released_program
from sharded_cluster import ShardedCluster
from waiting import PATIENCE_S, wait_until

# These depend on the machine that runs the tests.
MACHINE_KINDS = {"disk", "descriptors", "connections"}


def kinds(node):
    found = node.get_json("/admin/v1/health")["findings"]
    return {each["kind"] for each in found} - MACHINE_KINDS


def states(node):
    return [each["state"] for each in node.get_json("/admin/v1/health")["nodes"]]


def doctor(node):
    return json.loads(ctl(node.http_address, "--output", "json", "doctor").stdout)


class HealthTest(unittest.TestCase):
    def test_one_node_reports_on_all_until_the_quorum_is_lost(self):
        cluster = self.enterContext(ShardedCluster(3, 2, zones="aab"))
        cluster.start()
        first, second, third = cluster.nodes
        wait_until(lambda: kinds(first) == {"zone_layout"}, "only the notice")
        found = doctor(first)
        self.assertEqual(found["examined"], 3)
        self.assertIn("zone_layout", [each["kind"] for each in found["notices"]])
        self.assertLessEqual({each["kind"] for each in found["findings"]}, MACHINE_KINDS)
        self.assertIn(b'troupe_health_findings{kind="zone_layout",severity="warning"} 1',
                      wait_until(lambda: self.scrape_if_examined(first), "a verdict"))

        third.kill()
        wait_until(lambda: states(first) == ["up", "up", "down"], "a node that is down")
        status = ctl(first.http_address, "status", "--check")
        self.assertEqual(status.returncode, 1)
        self.assertIn(b"missing: node 3", status.stdout)

        second.kill()
        wait_until(lambda: {"not_ready", "not_examined"} <= kinds(first), "no quorum")
        self.assertEqual(states(first), ["up", "unknown", "unknown"])
        placed = first.get_json("/admin/v1/placement")["nodes"]
        self.assertNotIn("up", [each["state"] for each in placed[1:]])

    @staticmethod
    def scrape_if_examined(node):
        text = node.client().request("GET", "/metrics").body
        return b'"not_examined",severity="unknown"} 0' in text and text

    def test_a_rollout_without_the_app_stops_unless_the_app_is_ignored(self):
        cluster = self.enterContext(ShardedCluster(3, 2))
        cluster.start()
        first, second, _ = cluster.nodes

        def can_stop(*arguments):
            return ctl(second.http_address, "node", "can-stop", *arguments)

        self.assertEqual(can_stop("--wait", "20s").returncode, 0)
        first.terminate()
        first.prefix.append("BANK_SHARDS=0")
        waiting = start_ctl(first.http_address, "node", "can-stop", "2", "--ignore", "bank",
                            "--wait", "1min")
        self.addCleanup(waiting.kill)
        first.start()
        waiting.communicate(timeout=PATIENCE_S)
        self.assertEqual(waiting.returncode, 0)
        for arguments in (["2"], ["--wait", "1s"]):
            refused = can_stop(*arguments)
            self.assertEqual(refused.returncode, 1)
            self.assertRegex(refused.stdout, b"bank:0.*does not run on node 1.*--ignore bank")
        self.assertEqual(can_stop("1", "--wait", "20s").returncode, 0)
        self.assertEqual(can_stop("--wait", "5").returncode, 2)

    def test_a_single_node_does_not_wait_for_a_safe_stop(self):
        cluster = self.enterContext(Cluster(1))
        cluster.start()
        done = ctl(cluster.endpoints(), "node", "can-stop", "--wait", "1h")
        self.assertEqual(done.returncode, 1)

    def test_a_forgotten_drain_is_cancelled_as_advised(self):
        cluster = self.enterContext(ShardedCluster(4, 1))
        cluster.start()
        cluster.enable_placement(repair_after="1s")
        cluster.wait_settled()
        cluster.ctl("node", "drain", 1)
        cluster.node(4).kill()
        advice = re.compile(r"troupectl (node drain[^;']*)")
        command = wait_until(lambda: advice.search(str(doctor(cluster.node(2)))), "the advice")[1]
        cluster.ctl(*command.split())
        cluster.wait_converged(lambda shown: all(group["voters"] == [1, 2, 3]
                                                 for group in shown["groups"]))

    def test_nodes_of_the_previous_release_are_examined_from_one_endpoint(self):
        release = released_program(self, PREVIOUS_RELEASE)
        with Cluster(3) as cluster:
            new, *older = cluster.nodes
            for node in older:
                node.program = release
            cluster.start()
            self.assertIn("version", wait_until(lambda: kinds(new), "findings"))
            for asked in (new, older[0]):
                wait_until(lambda at=asked: doctor(at)["examined"] == 3, "all nodes")
                seen = doctor(asked)
                self.assertIn("version", [each["topic"]
                                          for each in seen["findings"] + seen["notices"]])
                done = ctl(asked.http_address, "node", "can-stop", "--wait", "20s")
                self.assertEqual(done.returncode, 0, done.stdout)
            new.kill()
            wait_until(lambda at=older[0].http_address:
                       ctl(at, "node", "can-stop", "3").returncode == 1, "the refusal")


if __name__ == "__main__":
    unittest.main()
