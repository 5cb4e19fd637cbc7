"""Backups of a cluster in which a processor is faulty."""

import json
import pathlib
import unittest

from cluster import KV, Cluster
from ctl import ctl, ctl_json
from faulty_cluster import GROUP, call, configure, read
from processor_crash_test import all_suspended, supervise
from waiting import wait_until


class BackupProblemsTest(unittest.TestCase):
    def start(self):
        cluster = self.enterContext(Cluster(1))
        configure(cluster.nodes[0])
        cluster.start()
        return cluster.nodes[0]

    def test_a_suspended_group_is_saved_as_last_applied_and_restored_without_the_fault(self):
        node = self.start()
        self.assertEqual(call(node, "add").status, 200)
        call(node, "abort")
        supervise([node], all_suspended([node]), "suspended")
        wait_until(lambda: node.group(KV)["role"] == "leader", f"a leader of {KV}")
        self.assertIn(f"suspended: group {GROUP}".encode(), ctl(node.http_address, "status").stdout)
        file = pathlib.Path(node.directory) / "backup"
        done = ctl(node.http_address, "--output", "json", "backup", file)
        self.assertEqual(done.returncode, 3, done.stderr)
        saved = json.loads(done.stdout)
        self.assertEqual(saved["incomplete"], [GROUP])
        self.assertLessEqual({GROUP, KV}, {group["group"] for group in saved["groups"]})

        series = pathlib.Path(node.directory) / "series"
        for _ in range(2):
            self.assertEqual(ctl(node.http_address, "backup", series, "--keep", "1").returncode, 3)
        self.assertEqual([path.suffix for path in series.glob("0*")], [".incomplete"])
        self.assertTrue((series / "FAILED").exists())

        new = self.start()
        ctl_json(new.http_address, "restore", saved["file"])
        self.assertEqual(read(new), "1")


if __name__ == "__main__":
    unittest.main()
