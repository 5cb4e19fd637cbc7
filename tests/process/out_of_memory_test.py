"""A tenant's command that needs more memory than the nodes have."""

import re
import resource
import unittest

from actor_routes_test import request
from cluster import Cluster
from ctl import ctl
from kind_health_test import POLL_S, findings, write
from kinds_test import GROUPS, KindsCase
from metrics_test import metric
from programs import program
from waiting import wait_until

ADDRESS_SPACE = 2 << 30
FLOOD = "write 600 MiB"  # over 25% of that


class OutOfMemoryTest(KindsCase):
    def start_flooded(self, size):
        """Returns the cluster, and the arguments of the skip that its health advises."""
        def advice():
            found = findings(cluster.nodes[0])
            nodes = ", ".join(str(node.id) for node in cluster.nodes)
            return len(found) == 1 and f" {nodes}: " in found[0]["evidence"] and found[0]

        cluster = self.enterContext(Cluster(size))
        for node in cluster.nodes:
            node.program = program("unruly_kind")
            node.prefix = [*node.prefix, "prlimit", f"--as={ADDRESS_SPACE}:unlimited"]
        cluster.start()
        for name in ("tenant:noisy", "tenant:quiet"):
            self.ctl(cluster, "group", "create", name)
        flooded = request(cluster.nodes[0], "POST", GROUPS + "tenant:noisy/command?timeout_ms=500",
                          FLOOD)
        self.assertEqual(flooded.status, 504)
        found = wait_until(advice, "a finding on all nodes", poll_s=POLL_S)
        self.assertEqual((found["kind"], found["group"]), ("out_of_memory", "tenant:noisy"))
        skip = re.search(r"group skip tenant:noisy --index \d+ --term \d+", found["remedy"])[0]
        self.assertIn(skip, ctl(cluster.endpoints(), "doctor").stdout.decode())
        return cluster, skip.split()

    def assert_recovers(self, cluster):
        wait_until(lambda: write(cluster.nodes[0], "tenant:noisy") == 200, "a write", poll_s=POLL_S)
        wait_until(lambda: not findings(cluster.nodes[0]), "no finding", poll_s=POLL_S)

    def test_other_tenants_go_on_and_the_advised_skip_outlasts_a_restart(self):
        cluster, skip = self.start_flooded(3)
        for node in cluster.nodes:
            self.assertTrue(node.is_ready(), node.readiness_text())
            self.assertEqual(write(node, "tenant:quiet"), 200)
            self.assertEqual(metric(node, 'troupe_kind_problems{kind="tenant"}'), 1)
        self.ctl(cluster, *skip)
        self.assert_recovers(cluster)
        cluster.kill_all()
        cluster.start()
        self.assert_recovers(cluster)

    def test_the_command_is_applied_once_the_node_has_more_memory(self):
        cluster, skip = self.start_flooded(1)
        node = cluster.nodes[0]
        resource.prlimit(node.process.pid, resource.RLIMIT_AS, (resource.RLIM_INFINITY,) * 2)
        self.assert_recovers(cluster)
        self.assertIn("no replica is suspended", self.ctl(cluster, *skip, code=1))


if __name__ == "__main__":
    unittest.main()
