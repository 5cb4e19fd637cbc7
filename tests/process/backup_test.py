"""troupectl backup and restore, on real clusters: docs/how-to/backup.md."""

import contextlib
import json
import os
import pathlib
import subprocess
import unittest

from bulk import put_many
from cluster import KV, Cluster
from ctl import ctl, ctl_json
from http_client import kv_target, naming_target
from load import Puts
from programs import program
from waiting import PATIENCE_S, wait_until

FORM = {"Content-Type": "application/x-www-form-urlencoded"}
LARGE_VALUES = 48
LARGE_BYTES = 100_000
SMALL_VALUES = 5_000
PIPE_BYTES = 1 << 16
APP_CONFIG = "/nacos/v1/cs/configs?dataId=app.yaml&group=DEFAULT_GROUP"


def fill(cluster):
    """Some megabytes of keys, a configuration and a service."""
    node = cluster.nodes[0]
    put_many(node.http_port, "small-", SMALL_VALUES)
    client = node.client()
    for number in range(LARGE_VALUES):
        answer = client.request("PUT", kv_target(f"large-{number}"), os.urandom(LARGE_BYTES))
        assert answer.status == 200, answer.body
    answer = client.request("POST", "/nacos/v1/cs/configs",
                            "dataId=app.yaml&group=DEFAULT_GROUP&content=a%3A+1", FORM)
    assert answer.body == b"true", answer.body
    # A health check would change the instance, and the hash with it, after some seconds.
    answer = client.request("PUT", naming_target("operator/switches", entry="check", value="false"))
    assert answer.body == b"ok", answer.body
    answer = client.request("POST", naming_target("instance", serviceName="orders", ip="127.0.0.9",
                                                  port=node.http_port, ephemeral="false"))
    assert answer.body == b"ok", answer.body
    client.close()


def hashes(node, groups):
    return {group: (node.get_json(f"/admin/v1/groups/{group}/content") or {}).get("hash")
            for group in groups}


def value_of(node, key):
    client = node.client()
    answer = client.request("GET", kv_target(key))
    client.close()
    return answer.status, answer.body


def app_config(node):
    with contextlib.closing(node.client()) as client:
        return client.request("GET", APP_CONFIG).body


def voters(node, group):
    shown = node.get_json(f"/admin/v1/groups/{group}/members") or {"members": []}
    return [member["id"] for member in shown["members"] if member["role"] == "voter"]


def restored(node):
    return (node.get_json("/health/restore") or {}).get("state")


class BackupTest(unittest.TestCase):
    def setUp(self):
        self.old = self.enterContext(Cluster())
        self.old.start()
        fill(self.old)
        self.file = pathlib.Path(self.old.directory) / "backup"

    def fresh_cluster(self):
        cluster = self.enterContext(Cluster())
        cluster.start()
        return cluster

    def save(self):
        """Returns {group: hash} for the groups in the file."""
        saved = ctl_json(self.old.endpoints(), "backup", str(self.file))
        self.assertEqual(saved["bytes"], self.file.stat().st_size)
        return {group["group"]: group["hash"] for group in saved["groups"]}

    def assert_same(self, cluster, wanted):
        for node in cluster.nodes:
            wait_until(lambda n=node: hashes(n, wanted) == wanted,
                       f"node {node.id} has what was saved")
            for group in wanted:
                self.assertEqual(voters(node, group), [1, 2, 3], group)

    def assert_empty(self, cluster):
        for node in cluster.nodes:
            self.assertEqual(value_of(node, "small-1")[0], 404)

    def test_a_backup_under_load_is_restored_on_fresh_nodes(self):
        puts = Puts(self.old.nodes, "load-", threads=2)
        wanted = self.save()
        puts.stop()
        self.assertGreater(self.file.stat().st_size, LARGE_VALUES * LARGE_BYTES)
        new = self.fresh_cluster()
        done = ctl(new.endpoints(), "restore", str(self.file))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assert_same(new, wanted)
        for node in new.nodes:
            self.assertEqual(value_of(node, "small-77"), (200, b"value of 77"))
            self.assertEqual(value_of(node, "large-7"), value_of(self.old.nodes[0], "large-7"))
        # The restored cluster accepts writes, also after a node is killed.
        new.leader_of(KV).kill()
        left = new.running()[0]
        client = left.client()
        answer = wait_until(lambda: client.request("PUT", kv_target("new"), b"1").status == 200,
                            "a write with two nodes")
        self.assertTrue(answer)
        client.close()

    def test_a_killed_restore_can_be_repeated(self):
        wanted = self.save()
        new = self.fresh_cluster()
        whole = self.file.read_bytes()
        with subprocess.Popen([program("troupectl"), "--endpoints", new.endpoints(), "restore",
                               "-"], stdin=subprocess.PIPE) as cut_short:
            cut_short.stdin.write(whole[:len(whole) // 2])
            cut_short.stdin.flush()
            wait_until(lambda: any(restored(node) == "receiving" for node in new.nodes),
                       "half of the backup is there")
            cut_short.kill()
        self.assert_empty(new)
        # Second attempt: the node that runs the restore is killed midway.
        with subprocess.Popen([program("troupectl"), "--endpoints", new.endpoints(), "restore",
                               str(self.file)], stdout=subprocess.DEVNULL) as second:
            busy = wait_until(lambda: next((node for node in new.nodes
                                            if restored(node) == "restoring"), None), "a restore")
            busy.kill()
            second.kill()
        busy.start()
        done = ctl(new.endpoints(), "restore", str(self.file))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assert_same(new, wanted)
        done = ctl(new.endpoints(), "restore", str(self.file))
        self.assertIn(b"nothing to do", done.stdout)
        self.assertIn(b"every endpoint has these hashes", done.stdout)

    def test_corrupt_and_truncated_files_are_rejected_and_change_nothing(self):
        self.save()
        whole = self.file.read_bytes()
        new = self.fresh_cluster()
        middle = len(whole) // 2
        changed = whole[:middle] + bytes([whole[middle] ^ 1]) + whole[middle + 1:]
        for content, cause in ((whole[:middle], b"is truncated at byte"),
                               (whole[:-1], b"is truncated at byte"),
                               (changed, b"is corrupt at byte"),
                               (whole + b"x", b"has trailing data"),
                               (b"", b"not a troupectl backup"),
                               (b"{}" * 100, b"not a troupectl backup"),
                               (whole[:8] + b"\0\0\0\x09" + whole[12:], b"has format 9")):
            self.file.write_bytes(content)
            done = ctl(new.endpoints(), "restore", str(self.file))
            self.assertEqual(done.returncode, 1, cause)
            self.assertIn(cause, done.stderr)
            self.assertIn(str(self.file).encode(), done.stderr)
        done = ctl(new.endpoints(), "restore", str(self.old.nodes[0].data))
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"data directory is not a backup", done.stderr)
        self.assert_empty(new)

    def test_existing_data_is_overwritten_only_with_replace(self):
        wanted = self.save()
        client = self.old.nodes[1].client()
        self.assertEqual(client.request("PUT", kv_target("later"), b"1").status, 200)
        answer = client.request("POST", APP_CONFIG + "&content=later")
        self.assertEqual(answer.body, b"true")
        client.close()
        # These reads fill each node's configuration cache.
        self.assertEqual([app_config(node) for node in self.old.nodes], [b"later"] * 3)
        done = ctl(self.old.endpoints(), "restore", str(self.file))
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"has data already", done.stderr)
        self.assertEqual(value_of(self.old.nodes[0], "later")[0], 200)
        done = ctl(self.old.endpoints(), "restore", "--replace", str(self.file))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assert_same(self.old, wanted)
        self.assertEqual(value_of(self.old.nodes[0], "later")[0], 404)
        self.assertEqual([app_config(node) for node in self.old.nodes], [b"a: 1"] * 3)

    def test_a_backup_interrupted_by_killed_nodes_is_not_valid(self):
        with subprocess.Popen([program("troupectl"), "--endpoints", self.old.endpoints(),
                               "--timeout", "3", "backup", "--group", KV, "-"],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as saving:
            begun = saving.stdout.read(PIPE_BYTES)
            self.old.kill_all()
            begun += saving.stdout.read()
            self.assertNotEqual(saving.wait(PATIENCE_S), 0)
        self.file.write_bytes(begun)
        new = self.fresh_cluster()
        done = ctl(new.endpoints(), "restore", str(self.file))
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"is truncated", done.stderr)
        failed = ctl(self.old.endpoints(), "backup", str(self.file) + "-2", timeout="1")
        self.assertEqual(failed.returncode, 3)
        self.assertEqual([path.name for path in self.file.parent.glob("backup-*")], [])

    def test_a_single_group_is_saved_and_restored_through_a_pipe(self):
        saved = ctl(self.old.endpoints(), "--output", "json", "backup", "--group", KV, "-")
        self.assertEqual(saved.returncode, 0, saved.stderr)
        wanted = {group["group"]: group["hash"] for group in json.loads(saved.stderr)["groups"]}
        self.assertEqual(list(wanted), [KV])
        new = self.fresh_cluster()
        done = ctl(new.endpoints(), "restore", "-", stdin=saved.stdout)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assert_same(new, wanted)


if __name__ == "__main__":
    unittest.main()
