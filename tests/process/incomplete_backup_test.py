"""Backups that may be missing writes: docs/how-to/backup.md#incomplete-backups."""

import json
import os
import pathlib
import unittest

import bank
import file_gate
from cluster import KV, Cluster
from ctl import ctl, ctl_json
from port_forward import port_forward
from sharded_cluster import ShardedCluster
from waiting import wait_until


class IncompleteBackupTest(unittest.TestCase):
    def test_a_stale_node_replaces_no_complete_backup(self):
        cluster = self.enterContext(Cluster(3))
        cluster.start()
        *others, stale = cluster.nodes
        folder = pathlib.Path(cluster.directory)
        file, series = folder / "nightly", folder / "series"
        ctl_json(cluster.endpoints(), "kv", "put", "early", "x")
        wait_until(lambda: ctl(stale.http_address, "kv", "get", "early", "--local").stdout,
                   "the first write on the last node")
        stale.kill()
        ctl_json(cluster.endpoints(), "kv", "put", "order", "paid")

        def back_up(code, *arguments, **how):
            done = ctl(cluster.endpoints(), "backup", "--group", KV, *arguments, **how)
            self.assertEqual(done.returncode, code, done.stderr)

        def in_series():
            return [(int(name[:6]), name.partition(".")[2]) for name in sorted(os.listdir(series))
                    if name[0] == "0"]

        back_up(0, file)
        back_up(0, series, "--keep", "2")
        complete = file.read_bytes()
        cluster.kill_all()
        stale.start()
        wait_until(lambda: (stale.group(KV) or {}).get("available"), "the replica")
        for arguments in [file], ["-"], [series, "--keep", "2"], [series, "--keep", "2"]:
            back_up(3, *arguments, timeout="5")
        self.assertEqual(file.read_bytes(), complete)
        self.assertTrue((folder / "nightly.incomplete").exists())
        self.assertEqual(in_series(), [(1, "backup"), (3, "backup.incomplete")])

        for node in others:
            node.start()
        cluster.wait_ready()
        back_up(0, series, "--keep", "2")
        self.assertEqual(in_series(), [(1, "backup"), (3, "backup.incomplete"), (4, "backup")])
        back_up(0, series, "--keep", "2")
        self.assertEqual(in_series(), [(4, "backup"), (5, "backup")])

    def test_a_node_that_has_yet_to_join_makes_no_complete_backup(self):
        cluster = self.enterContext(ShardedCluster(1, shards=2))
        cluster.start()
        joining = cluster.add_node("--join")
        joining.start()
        wait_until(lambda: joining.get_json("/admin/v1/node"), "the new node")
        file = pathlib.Path(cluster.directory) / "backup"
        with port_forward(joining) as only:
            self.assertEqual(ctl(only, "backup", file, timeout="2").returncode, 3)
        self.assertFalse(file.exists())

    def test_a_node_that_is_linked_but_knows_of_no_directory_makes_no_complete_backup(self):
        cluster = self.enterContext(ShardedCluster(1, shards=2))
        cluster.start()
        first, joining = cluster.nodes[0], cluster.add_node("--join")
        file_gate.prepare(joining)
        joining.prefix.append("BANK_SHARDS=2")
        joining.start()
        wait_until(lambda: joining.get_json("/admin/v1/node"), "the new node")
        file = pathlib.Path(cluster.directory) / "backup"
        # It can store neither a founding nor an entry.
        with file_gate.Gate(joining, lambda one: one.path.startswith(("foundings", "log"))), \
                port_forward(joining) as only:
            cluster.try_ctl("member", "add", joining.id, joining.peer_address,
                            at=first.http_address, timeout="3")
            wait_until(lambda: "link to node 1 is up" in joining.log.read_text(), "the link")
            done = ctl(only, "--output", "json", "backup", file, timeout="3")
        self.assertEqual(done.returncode, 3, done.stderr)
        saved = json.loads(done.stdout)
        self.assertIn(KV, [group["group"] for group in saved["groups"]])
        self.assertIn("cluster:directory", saved["incomplete"])

    def restore_incomplete(self, cluster, is_shard_lost=False):
        """Returns a new cluster with a backup of what is left of this one, and its warnings."""
        file = pathlib.Path(cluster.directory) / "backup"
        done = cluster.try_ctl("backup", file, timeout="5")
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertFalse(file.exists())
        cluster.kill_all()
        new = self.enterContext(ShardedCluster(1, cluster.shards))
        new.start()
        restored = new.try_ctl("restore", f"{file}.incomplete")
        self.assertEqual(restored.returncode, 3 if is_shard_lost else 0, restored.stderr)
        self.assertEqual(b"saved without data" in restored.stderr, is_shard_lost)
        new.ctl("app", "start", "bank")
        return new, done.stderr.decode()

    def test_an_app_without_a_quorum_is_saved_from_its_best_replicas(self):
        cluster = self.enterContext(ShardedCluster(3, shards=2))
        cluster.start()
        survivor, *others = cluster.nodes
        total = bank.open_accounts(survivor)
        cluster.ctl("kv", "put", "key", "value")
        for group in KV, "bank:0", "bank:1":
            commit = cluster.leader_of(group).group(group)["commit"]
            wait_until(lambda: survivor.group(group)["applied"] >= commit, f"all of {group}")
        for node in others:
            node.kill()
        new, warnings = self.restore_incomplete(cluster)
        self.assertIn("may lose or repeat their messages", warnings)
        self.assertEqual(new.ctl("kv", "get", "key"), "value")
        bank.transfer_between_all(new.nodes[0])
        self.assertEqual(bank.audit(new.nodes[0])["balance"], total)

    def test_a_shard_without_a_replica_is_saved_empty(self):
        cluster = self.enterContext(ShardedCluster(4, shards=2))
        cluster.start()
        cluster.enable_placement()
        cluster.wait_settled()
        total = bank.open_accounts(cluster.nodes[0])
        lost, kept = (set(shard["voters"]) for shard in cluster.shard_groups().values())
        survivor, = map(cluster.node, kept - lost)
        name = next(name for name in ("bank:0", "bank:1") if survivor.group(name))
        commit = cluster.leader_of(name).group(name)["commit"]
        wait_until(lambda: survivor.group(name)["applied"] >= commit, f"all of {name}")
        for node in map(cluster.node, lost):
            node.kill()
        new, warnings = self.restore_incomplete(cluster, is_shard_lost=True)
        self.assertIn("no running node has any of its data", warnings)
        left = bank.audit(new.nodes[0])["balance"]
        self.assertTrue(0 < left < total, left)
        total = left + bank.open_accounts(new.nodes[0])
        bank.transfer_between_all(new.nodes[0])
        self.assertEqual(bank.audit(new.nodes[0])["balance"], total)


if __name__ == "__main__":
    unittest.main()
