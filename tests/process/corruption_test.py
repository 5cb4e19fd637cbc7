"""Corruption on one node's disk: the node rebuilds its state, or logs what to do."""

import pathlib
import random
import shutil
import unittest

from cluster import KV, Cluster
from http_client import kv_target
from waiting import PATIENCE_S, wait_until

KEYS = 500
REMEDIES = "Replace a disk|remove it and restart|restart the node to rebuild"
START_AGAIN = 5


def flip(path, at):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)
        file.seek(at)
        file.write(bytes([byte[0] ^ 0x10]))


class CorruptionTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        self.cluster.start()
        client = self.cluster.nodes[0].client()
        for i in range(KEYS):
            self.assertEqual(client.request("PUT", kv_target(f"k{i}"), b"v" * 300).status, 200)
        client.close()
        self.node = self.cluster.nodes[2]
        self.assertEqual(self.node.terminate()[0], 0)
        self.intact = pathlib.Path(self.cluster.directory) / "intact"
        shutil.copytree(self.node.data, self.intact)

    def start_corrupted(self, file, at):
        shutil.rmtree(self.node.data)
        shutil.copytree(self.intact, self.node.data)
        flip(self.node.data / file, at)
        self.node.log.unlink(missing_ok=True)
        self.node.start()

    def is_ready_or_exited(self):
        return not self.node.is_running() or self.node.get_json("/health/ready") is not None

    def content(self, node):
        return node.get_json(f"/admin/v1/groups/{KV}/content")

    def test_a_corrupt_state_is_detected_before_any_request_and_rebuilt(self):
        table = max((self.intact / "state").glob("*.sst"), key=lambda path: path.stat().st_size)
        self.start_corrupted(table.relative_to(self.intact), table.stat().st_size // 3)
        self.assertEqual(self.node.process.wait(PATIENCE_S), START_AGAIN)
        self.assertRegex(self.node.log_tail(1), REMEDIES)
        client = self.cluster.nodes[0].client()
        self.assertEqual(client.request("GET", kv_target("k7")).status, 200)
        client.close()
        self.node.start()
        self.cluster.wait_ready()
        wait_until(lambda: self.content(self.node) == self.content(self.cluster.nodes[0]),
                   "the same state as before")

    def test_with_any_file_corrupt_the_node_recovers_or_logs_a_remedy(self):
        for file in self.files():
            size = (self.intact / file).stat().st_size
            with self.subTest(file=str(file)):
                self.start_corrupted(file, random.Random(size).randrange(size))
                wait_until(self.is_ready_or_exited, "an outcome")
                if not self.node.is_running():
                    self.assertIn(self.node.process.returncode, (3, 4, START_AGAIN))
                    self.assertRegex(self.node.log_tail(2), REMEDIES)
                    self.assertNotIn("empty", self.node.log_tail(2))
                self.node.kill()

    def files(self):
        """One file of each kind, except RocksDB's text logs and option dumps."""
        kinds = {}
        for path in sorted(self.intact.rglob("*")):
            if path.is_file() and path.stat().st_size > 0 and path.name[:3] not in ("LOG", "OPT"):
                kinds[path.suffix or path.name.rstrip("0123456789")] = path
        return [path.relative_to(self.intact) for path in kinds.values()]


class SingleNodeCorruptionTest(unittest.TestCase):
    def test_a_single_node_with_a_corrupt_log_advises_to_keep_it_and_restore_a_backup(self):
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
