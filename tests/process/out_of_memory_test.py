"""A tenant's command that needs more memory than the nodes have."""

import pathlib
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
    def start_flooded(self, size, command=FLOOD):
        """Returns the cluster, and the arguments of the skip that its health advises."""
        def advice():
            # The first attempt may take so long that the replica is `stuck` meanwhile.
            found = [each for each in findings(cluster.nodes[0]) if each["kind"] == "out_of_memory"]
            nodes = ", ".join(str(node.id) for node in cluster.nodes)
            return len(found) == 1 and f" {nodes}: " in found[0]["evidence"] and found[0]

        cluster = self.enterContext(Cluster(size))
        for node in cluster.nodes:
            node.program = program("unruly_kind")
            node.prefix = [*node.prefix, "env", "MALLOC_CONF=retain:false",
                           "prlimit", f"--as={ADDRESS_SPACE}:unlimited"]
        cluster.start()
        for name in ("tenant:noisy", "tenant:quiet"):
            self.ctl(cluster, "group", "create", name)
        flooded = request(cluster.nodes[0], "POST", GROUPS + "tenant:noisy/command?timeout_ms=500",
                          command)
        self.assertEqual(flooded.status, 504)
        found = wait_until(advice, "a finding on all nodes", poll_s=POLL_S)
        self.assertEqual(found["group"], "tenant:noisy")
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

    def test_a_command_that_exhausts_the_address_space_can_be_skipped_and_gives_it_back(self):
        cluster, skip = self.start_flooded(3, "allocate 4 GiB")
        wait_until(lambda: write(cluster.nodes[0], "tenant:quiet") == 200, "a write", poll_s=POLL_S)
        self.ctl(cluster, *skip)
        self.assert_recovers(cluster)
        for node in cluster.nodes:
            status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
            mapped = int(re.search(r"VmSize:\s+(\d+) kB", status)[1]) << 10
            self.assertLess(mapped, ADDRESS_SPACE * 0.75)

    def test_the_command_is_applied_once_the_node_has_more_memory(self):
        cluster, skip = self.start_flooded(1)
        node = cluster.nodes[0]
        resource.prlimit(node.process.pid, resource.RLIMIT_AS, (resource.RLIM_INFINITY,) * 2)
        self.assert_recovers(cluster)
        self.assertIn("no replica is suspended", self.ctl(cluster, *skip, code=1))


if __name__ == "__main__":
    unittest.main()
