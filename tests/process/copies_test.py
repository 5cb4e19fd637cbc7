"""Copied data directories: restored later, started beside the original, or moved."""

import shutil
import unittest

from cluster import KV, Cluster
from ctl import ctl
from http_client import kv_target
from levels import wait_for_level
from waiting import PATIENCE_S, wait_until

WRITES = 50


def put(node, first, count):
    client = node.client()
    for i in range(first, first + count):
        target = kv_target(f"k{i}")
        wait_until(lambda at=target: client.request("PUT", at, b"v").status == 200, target)
    client.close()


def shown(node):
    """How many of the keys the node finds, linearizably."""
    page = wait_until(lambda: node.get_json("/kv/v1?prefix=k&limit=1000"), "a page of keys")
    return len(page["items"])


def wait_for_line(node, text):
    wait_until(lambda: text in node.log.read_text(), f"'{text}' in the log of node {node.id}")


def roll_back(node):
    node.lose_data()
    shutil.copytree(f"{node.data}-copy", node.data)


def start_copy(cluster, original):
    """Starts a second process on a copy of the node's data, at another address."""
    wait_for_level([original])
    original.terminate()
    copy = cluster.add_node()
    shutil.copytree(original.data, copy.data)
    original.start()
    cluster.wait_ready(cluster.nodes[:3])
    copy.id = original.id
    copy.members = original.members.replace(original.peer_address, copy.peer_address)
    copy.flags = []
    copy.start()
    return copy


class CopiesTest(unittest.TestCase):
    def test_a_rolled_back_directory_loses_nothing_that_another_node_has(self):
        with Cluster() as cluster:
            cluster.start()
            first, second, third = cluster.nodes
            wait_for_level([third])
            put(first, 0, 1)
            third.terminate()
            copy = cluster.directory + "/copy"
            shutil.copytree(third.data, copy)
            third.start()
            cluster.wait_ready()
            second.terminate()
            put(first, 1, WRITES)
            third.terminate()
            third.lose_data()
            shutil.copytree(copy, third.data)
            (third.data / "origin").unlink()  # not detected as a copy, like a disk snapshot
            second.start()
            third.start()
            cluster.wait_ready()
            for node in cluster.nodes:
                self.assertEqual(shown(node), 1 + WRITES)

    def test_a_node_rejects_a_majority_on_disk_snapshots_and_suggests_restore(self):
        with Cluster() as cluster:
            cluster.start()
            *majority, third = cluster.nodes
            put(third, 0, 1)
            cluster.kill_all()
            for node in majority:
                shutil.copytree(node.data, f"{node.data}-copy")
            cluster.start()
            put(third, 1, WRITES)
            self.assertEqual(shown(third), 1 + WRITES)
            term = third.group(KV)["term"]
            third.terminate()
            for node in majority:
                node.kill()
            for node in majority:
                roll_back(node)
                (node.data / "origin").unlink()  # not detected as a copy, like a disk snapshot
                node.start()
            cluster.wait_ready(majority)
            # Within the same term the two histories cannot be told apart by their logs.
            while majority[0].group(KV)["term"] <= term + 1:
                leader = cluster.leader_of(KV)
                leader.kill()
                leader.start()
                cluster.wait_ready(majority)
            put(majority[0], 1000, 2 * WRITES)
            third.start()
            wait_until(lambda: "troupectl restore" in third.log.read_text(), "the command's name")

    def test_a_copy_that_replaces_its_node_gets_the_acknowledged_writes(self):
        with Cluster() as cluster:
            cluster.start()
            original = next(node for node in cluster.nodes if node is not cluster.leader_of(KV))
            copy = start_copy(cluster, original)
            wait_until(lambda: f"group {KV}: no leader for" in copy.log.read_text(),
                       "the copy has been rejected for longer than an election timeout")
            put(original, 0, WRITES)
            original.kill()
            cluster.wait_ready([copy])
            self.assertEqual(shown(copy), WRITES)

    def test_a_copy_beside_its_original_is_rejected_and_reported(self):
        with Cluster() as cluster:
            cluster.start()
            original = cluster.nodes[2]
            copy = start_copy(cluster, original)
            both = f"runs at {original.peer_address}, and {copy.peer_address} runs with a copy"
            for node in (*cluster.nodes[:2], copy):
                wait_until(lambda seen=node: both in seen.log.read_text(), "both named in the log")
            asked = ",".join(node.http_address for node in cluster.nodes[:3])
            wait_until(lambda: both in ctl(asked, "status").stdout.decode(), "both in the status")
            self.assertEqual(ctl(asked, "status", "--check").returncode, 1)
            put(original, 0, WRITES)
            cluster.wait_ready([original])
            copy.kill()
            wait_until(lambda: ctl(asked, "status", "--check").returncode == 0, "a healthy status")


class DetectedCopiesTest(unittest.TestCase):
    def killed_cluster(self, size):
        """Each node has a copy of its directory from before the last WRITES keys."""
        cluster = self.enterContext(Cluster(size))
        cluster.start()
        if (cluster.nodes[0].data / "origin").read_text().startswith("\n"):
            self.skipTest("this file system keeps no creation times")
        put(cluster.nodes[0], 0, 1)
        wait_for_level(cluster.nodes)
        cluster.kill_all()
        for node in cluster.nodes:
            shutil.copytree(node.data, f"{node.data}-copy")
        cluster.start()
        put(cluster.nodes[-1], 1, WRITES)
        self.assertEqual(shown(cluster.nodes[-1]), 1 + WRITES)
        cluster.kill_all()
        return cluster

    def assert_rejected(self, nodes):
        for node in nodes:
            node.log.unlink()
            node.start()
        for node in nodes:
            wait_for_line(node, "troupectl restore")
            self.assertFalse(node.is_ready())

    def test_a_rolled_back_majority_gets_the_writes_of_the_last_node(self):
        cluster = self.killed_cluster(3)
        *majority, third = cluster.nodes
        for node in majority:
            roll_back(node)
        self.assert_rejected(majority)
        third.start()
        for node in majority:
            wait_for_line(node, "no longer marked as a copy")
        cluster.kill_all()
        for node in majority:
            node.start()
        self.assertEqual([shown(node) for node in majority], [1 + WRITES] * 2)

    def test_a_rolled_back_cluster_does_not_serve_until_the_copies_are_accepted(self):
        cluster = self.killed_cluster(3)
        for node in cluster.nodes:
            roll_back(node)
        self.assert_rejected(cluster.nodes)
        self.assertIn(b"restore a backup", ctl(cluster.endpoints(), "doctor").stdout)
        cluster.kill_all()
        for node in cluster.nodes:
            (node.data / "accept-copy").touch()
        cluster.start()
        self.assertEqual(shown(cluster.nodes[0]), 1)

    def test_a_rolled_back_node_is_rescued_only_once_the_copy_is_accepted(self):
        node = self.killed_cluster(3).nodes[0]
        roll_back(node)
        self.assert_rejected([node])
        self.assertIn(b"accept-copy", ctl(node.http_address, "rescue", "--yes").stderr)
        node.kill()
        (node.data / "accept-copy").touch()
        node.log.unlink()
        node.start()
        wait_for_line(node, "quorum lost")
        self.assertEqual(ctl(node.http_address, "rescue", "--yes").returncode, 0)
        self.assertEqual(shown(node), 1)

    def test_a_rescue_names_a_copy_among_the_survivors_before_it_changes_anything(self):
        own, moved = self.killed_cluster(4).nodes[:2]
        moved.data = shutil.copytree(f"{moved.data}-copy", moved.data.with_suffix(".moved"))

        def rescue(**how):
            for node in (own, moved):
                node.kill()
                node.log.unlink()
                node.start()
            for node in (own, moved):
                wait_for_line(node, "quorum lost")
            return ctl(f"{own.http_address},{moved.http_address}", "rescue", "--yes", **how)

        self.assertRegex(rescue(timeout="2").stderr, b"node 2 runs on a copy.*accept-copy")
        self.assertEqual(len(own.group(KV)["members"]), 4)
        (moved.data / "accept-copy").touch()
        self.assertEqual(rescue().returncode, 0)
        put(moved, 0, 1)

    def test_a_rescue_names_a_copy_that_keeps_a_majority_from_electing(self):
        own, moved, _ = self.killed_cluster(3).nodes
        moved.data = shutil.copytree(moved.data, moved.data.with_suffix(".moved"))
        own.start()
        moved.start()
        for node in (own, moved):
            wait_for_line(node, "no leader")
        done = ctl(f"{own.http_address},{moved.http_address}", "rescue", "--yes", timeout="2")
        self.assertEqual(done.returncode, 3, done.stdout)
        self.assertRegex(done.stderr, b"node 2 runs on a copy.*accept-copy")
        moved.kill()
        (moved.data / "accept-copy").touch()
        moved.start()
        self.assertEqual(shown(moved), 1 + WRITES)

    def test_a_single_node_does_not_start_on_an_old_copy(self):
        node, = self.killed_cluster(1).nodes
        roll_back(node)
        for _ in range(2):
            node.start()
            self.assertEqual(node.process.wait(PATIENCE_S), 3)
        self.assertIn("troupectl restore", node.log_tail())
        (node.data / "accept-copy").touch()
        node.start()
        self.assertEqual(shown(node), 1)

    def test_a_cluster_continues_after_all_directories_were_moved(self):
        for size in (1, 3):
            cluster = self.killed_cluster(size)
            for node in cluster.nodes:
                node.data = shutil.copytree(node.data, node.data.with_suffix(".moved"))
            cluster.start()
            for node in cluster.nodes:
                wait_for_line(node, "no longer marked as a copy")
                self.assertEqual(shown(node), 1 + WRITES)


if __name__ == "__main__":
    unittest.main()
