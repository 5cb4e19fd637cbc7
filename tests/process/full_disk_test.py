"""A node with a full disk runs on without writes, transfers leadership, and catches up as soon as
there is free space. Each node has its own small tmpfs, which is removed when it exits."""

import contextlib
import errno
import os
import pathlib
import subprocess
import unittest

from cluster import KV, Cluster
from http_client import kv_target
from waiting import wait_until

DISK = "192m"
MOUNT = 'mkdir -p "$0" && mount -t tmpfs -o size=' + DISK + ' tmpfs "$0" && exec "$@"'
IN_OWN_NAMESPACE = ["unshare", "--mount", "--propagation", "private"]


def may_mount():
    tried = subprocess.run([*IN_OWN_NAMESPACE, "mount", "-t", "tmpfs", "tmpfs", "/mnt"],
                           capture_output=True, check=False)
    return tried.returncode == 0


def ballast_of(node):
    """A file on the node's disk, as a path outside its mount namespace."""
    return pathlib.Path(f"/proc/{node.process.pid}/root{node.data}/ballast")


def fill(node):
    with open(ballast_of(node), "wb", buffering=0) as ballast:
        block = bytes(1 << 20)
        with contextlib.suppress(OSError):
            while True:
                ballast.write(block)
        # Down to the last byte.
        while True:
            try:
                ballast.write(b"x")
            except OSError as full:
                if full.errno != errno.ENOSPC:
                    raise
                return


@unittest.skipUnless(may_mount(), "needs the right to mount")
class FullDiskTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        for node in self.cluster.nodes:
            node.prefix = [*IN_OWN_NAMESPACE, "sh", "-c", MOUNT, str(node.data)]
        self.cluster.start()

    def ask(self, node, method, key, body=None, how=""):
        client = node.client()
        try:
            return client.request(method, kv_target(key) + how, body)
        finally:
            client.close()

    def writes(self, node, key):
        return self.ask(node, "PUT", key, b"v").status == 200

    def test_a_node_with_a_full_disk_transfers_leadership_and_catches_up_once_it_has_space(self):
        full = self.cluster.leader_of(KV)
        others = [node for node in self.cluster.nodes if node is not full]
        self.assertTrue(self.writes(full, "before"))
        fill(full)
        # An idle group keeps its leader, and writes succeed until the node notices its full disk.
        wait_until(lambda: self.writes(others[0], "asked")
                   and self.cluster.find_leader(KV) in others, "another leader")
        for i in range(300):
            self.assertEqual(self.ask(others[i % 2], "PUT", f"k{i}", b"v" * 10_000).status, 200)
        # It is missing the later writes, so only a local read works.
        self.assertEqual(self.ask(full, "GET", "before", how="?consistency=local").status, 200)
        self.assertTrue(full.is_running())
        os.remove(ballast_of(full))
        wait_until(lambda: self.ask(full, "GET", "k299", how="?consistency=local").status == 200,
                   "the node has what it missed")

    def test_with_all_disks_full_reads_work_and_writes_fail_with_disk_full(self):
        self.assertTrue(self.writes(self.cluster.nodes[0], "before"))
        term = self.cluster.newest_term(KV)
        for node in self.cluster.nodes:
            fill(node)
        # A write before all have noticed could commit without one of them, which then cannot read.
        for node in self.cluster.nodes:
            wait_until(lambda full=node: "the disk is full" in full.log.read_text(),
                       "each node notices its full disk")
        for node in self.cluster.nodes:
            wait_until(lambda asked=node: self.ask(asked, "PUT", "k", b"v").status == 507,
                       "each node reports a full disk")
        for _ in range(20):
            for node in self.cluster.nodes:
                self.assertTrue(node.is_running())
                self.assertEqual(self.ask(node, "GET", "before").status, 200)
        # Leadership must not circle between the full nodes: every election is written to the logs.
        self.assertLess(self.cluster.newest_term(KV), term + 20)
        for node in self.cluster.nodes:
            os.remove(ballast_of(node))
        wait_until(lambda: self.writes(self.cluster.nodes[0], "after"), "writes go on")

    def test_disks_that_the_cluster_has_filled_are_emptied_by_deleting_keys(self):
        first = self.cluster.nodes[0]
        # Leaves room for about 30 MiB beside the reserve.
        for node in self.cluster.nodes:
            ballast_of(node).write_bytes(bytes(100 << 20))
        stored = []

        def stays_full():
            while self.ask(first, "PUT", f"k{len(stored)}", os.urandom(1 << 19)).status == 200:
                stored.append(f"k{len(stored)}")
            # The log first takes as much as the state, and must give that back.
            return len(stored) > 40 and not any(node.is_ready() for node in self.cluster.nodes)

        wait_until(stays_full, "the state fills the disks")
        for key in stored:
            wait_until(lambda gone=key: self.ask(first, "DELETE", gone).status in (200, 404), key)
        for key in stored[:30]:
            wait_until(lambda new=f"new-{key}": self.ask(first, "PUT", new, os.urandom(1 << 19))
                       .status == 200, "the space is used again")


if __name__ == "__main__":
    unittest.main()
