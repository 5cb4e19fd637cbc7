"""Bytes change on one node's disk: it makes its state again, or says what to do."""

import pathlib
import random
import shutil
import unittest

from cluster import KV, Cluster
from http_client import kv_target
from waiting import PATIENCE_S, wait_until

KEYS = 500
REMEDIES = "Replace a disk|remove it and restart|start the node again"
START_AGAIN = 5


def flip(path, at):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)
        file.seek(at)
        file.write(bytes([byte[0] ^ 0x10]))


class DamageTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        self.cluster.start()
        client = self.cluster.nodes[0].client()
        for i in range(KEYS):
            self.assertEqual(client.request("PUT", kv_target(f"k{i}"), b"v" * 300).status, 200)
        client.close()
        self.node = self.cluster.nodes[2]
        self.assertEqual(self.node.terminate()[0], 0)
        self.whole = pathlib.Path(self.cluster.directory) / "whole"
        shutil.copytree(self.node.data, self.whole)

    def start_damaged(self, file, at):
        shutil.rmtree(self.node.data)
        shutil.copytree(self.whole, self.node.data)
        flip(self.node.data / file, at)
        self.node.log.unlink(missing_ok=True)
        self.node.start()

    def has_come_to_something(self):
        return not self.node.is_running() or self.node.get_json("/health/ready") is not None

    def content(self, node):
        return node.get_json(f"/admin/v1/groups/{KV}/content")

    def test_a_state_with_one_byte_changed_is_noticed_before_anybody_asks_and_made_again(self):
        table = max((self.whole / "state").glob("*.sst"), key=lambda path: path.stat().st_size)
        self.start_damaged(table.relative_to(self.whole), table.stat().st_size // 3)
        self.assertEqual(self.node.process.wait(PATIENCE_S), START_AGAIN)
        self.assertRegex(self.node.log_tail(1), REMEDIES)
        client = self.cluster.nodes[0].client()
        self.assertEqual(client.request("GET", kv_target("k7")).status, 200)
        client.close()
        self.node.start()
        self.cluster.wait_ready()
        wait_until(lambda: self.content(self.node) == self.content(self.cluster.nodes[0]),
                   "the same state as before")

    def test_whichever_file_is_damaged_the_node_is_whole_or_says_what_to_do(self):
        for file in self.files():
            size = (self.whole / file).stat().st_size
            with self.subTest(file=str(file)):
                self.start_damaged(file, random.Random(size).randrange(size))
                wait_until(self.has_come_to_something, "an outcome")
                if not self.node.is_running():
                    self.assertIn(self.node.process.returncode, (3, 4, START_AGAIN))
                    self.assertRegex(self.node.log_tail(2), REMEDIES)
                    self.assertNotIn("empty", self.node.log_tail(2))
                self.node.kill()

    def files(self):
        """One of each kind; not the texts that RocksDB leaves for people."""
        kinds = {}
        for path in sorted(self.whole.rglob("*")):
            if path.is_file() and path.stat().st_size > 0 and path.name[:3] not in ("LOG", "OPT"):
                kinds[path.suffix or path.name.rstrip("0123456789")] = path
        return [path.relative_to(self.whole) for path in kinds.values()]


class SingleNodeDamageTest(unittest.TestCase):
    def test_a_single_node_with_a_corrupt_log_is_told_to_keep_it_and_restore_a_backup(self):
        with Cluster(1) as cluster:
            cluster.start()
            node, = cluster.nodes
            client = node.client()
            for key in "abc":
                self.assertEqual(client.request("PUT", kv_target(key), b"v" * 300).status, 200)
            client.close()
            node.terminate()
            segment = min((node.data / "log").glob("*.segment"))
            flip(segment, segment.read_bytes().index(b"v" * 300))
            node.start()
            self.assertEqual(node.process.wait(PATIENCE_S), 3)
            self.assertRegex(node.log_tail(1), "keep this directory.*restore a backup")


if __name__ == "__main__":
    unittest.main()
