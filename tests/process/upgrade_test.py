"""Nodes of a released version and of this one in one cluster: upgraded one by one, under load."""

import pathlib
import subprocess
import tarfile
import tempfile
import unittest

from cluster import KV, Cluster
from load import Puts
from programs import released_programs
from waiting import wait_until

RELEASED = released_programs()


@unittest.skipUnless(RELEASED, "there are no programs of released versions")
class UpgradeTest(unittest.TestCase):
    def test_a_cluster_is_upgraded_node_by_node_and_can_go_back_until_all_are(self):
        for archive in RELEASED:
            with self.subTest(released=archive.parent.name), \
                    tempfile.TemporaryDirectory(prefix="troupe-released-") as folder:
                with tarfile.open(archive) as programs:
                    programs.extractall(folder)
                self.upgrade(next(pathlib.Path(folder).rglob("trouped")))

    def upgrade(self, released):
        with Cluster() as cluster:
            first, second, third = cluster.nodes
            for node in cluster.nodes:
                node.program = released
            cluster.start()
            puts = Puts(cluster.nodes, "k", threads=4)
            self.go_on(puts)
            for node in (first, second):
                self.replace(node, None, puts)
            self.replace(second, released, puts)
            self.assertEqual(first.group(KV)["level"], 0)
            for node in (second, third):
                self.replace(node, None, puts)
            for node in cluster.nodes:
                wait_until(lambda seen=node: seen.group(KV)["level"] == 2, "the next level")
            self.go_on(puts)
            puts.stop()
            for node in cluster.nodes:
                self.assertEqual(puts.missing_on(node), set())
            self.cannot_go_back(third, released)

    def replace(self, node, program, puts):
        self.assertEqual(node.terminate()[0], 0)
        node.program = program
        node.start()
        wait_until(node.is_ready, f"node {node.id} ready")
        self.go_on(puts)

    def go_on(self, puts):
        enough = len(puts.acknowledged) + 200
        wait_until(lambda: len(puts.acknowledged) > enough, "more writes")

    def cannot_go_back(self, node, released):
        """An old program would not understand what it finds: it says so, and changes nothing."""
        node.terminate()
        node.program = released
        tried = subprocess.run(node.command(), capture_output=True, text=True, timeout=60,
                               check=False)
        self.assertNotEqual(tried.returncode, 0)
        self.assertIn("format version 3", tried.stdout + tried.stderr)
        node.program = None
        node.start()
        wait_until(node.is_ready, "the node ready again with its own version")


if __name__ == "__main__":
    unittest.main()
