"""troupectl erase leaves deleted data in no file of any node: docs/how-to/erase.md."""

import contextlib
import os
import pathlib
import re
import shutil
import unittest

from backup_stream_test import UNBUFFERED_MIB, put_mib, stalled_backup
from cluster import Cluster
from ctl import ctl, ctl_json
from full_disk_test import IN_OWN_NAMESPACE, MOUNT, ballast_of, may_mount
from levels import wait_for_level
from programs import ROOT
from waiting import wait_until
from worker_operations_test import ManualWorker, call, final

MARKER = "Zq8xK3vN7wRb5TgY"  # Nothing in it repeats, so compression cannot hide it.


def files_with_marker(folder: pathlib.Path) -> list[pathlib.Path]:
    found = []
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            if MARKER.encode() in path.read_bytes():
                found.append(path)
    return found


def listed_files() -> set[str]:
    """The names in a data directory that have been examined for users' values."""
    return set(re.findall(r"`([\w.-]+)/?`", (ROOT / "backup/node_erasure.hpp").read_text()))


class EraseTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(3))
        self.cluster.start()
        self.first, _, self.last = self.cluster.nodes
        self.at = self.first.http_address
        wait_for_level([self.first])

    def assert_incomplete(self, code: int, why: str) -> None:
        done = ctl(self.at, "erase", "--wait", "5s")
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(why, done.stderr.decode())

    def assert_erased(self) -> None:
        self.assertEqual(ctl_json(self.at, "erase"), {"erased": True, "nodes": [1, 2, 3]})
        for node in self.cluster.nodes:
            self.assertEqual(files_with_marker(node.data), [])
            self.assertLessEqual({path.name.removesuffix(".new") for path in node.data.iterdir()},
                                 listed_files())

    def test_a_deleted_actor_and_key_are_erased_also_on_a_node_that_was_down(self) -> None:
        worker = ManualWorker(self.first, "crm", shards=2)
        wait_for_level([self.first])
        queued = {"Prefer": "respond-async", "Idempotency-Key": "1"}
        self.assertEqual(call(self.first, "crm", f"{MARKER}/add", {"by": 1}, queued).status, 202)
        worker.finish(worker.take(), {"do": "publish", "event": 1})
        self.assertEqual(final(self.first, "GET", "/kv/v1?watch=true&wait_ms=0").status, 200)
        ctl_json(self.at, "kv", "put", MARKER, MARKER)
        ctl_json(self.at, "kv", "put", "kept", "value")
        wait_until(lambda: all(files_with_marker(node.data / "state")
                               for node in self.cluster.nodes), "the marker in every state")
        self.last.terminate()
        self.cluster.wait_ready(self.cluster.running())
        ctl_json(self.at, "actor", "delete", "crm", "Counter", MARKER)
        ctl_json(self.at, "kv", "delete", MARKER)
        self.assert_incomplete(3, "node 3")
        self.last.start()
        self.cluster.wait_ready()
        self.assert_erased()
        self.cluster.kill_all()
        self.cluster.start()
        self.assertEqual(ctl(self.at, "kv", "get", "kept").stdout.strip(), b"value")

    def test_the_shards_of_a_resharded_or_removed_app_are_erased(self) -> None:
        queued = {"Prefer": "respond-async", "Idempotency-Key": "1"}
        for app in "crm", "mail":
            worker = ManualWorker(self.first, app, shards=1)
            wait_for_level([self.first])
            self.assertEqual(call(self.first, app, f"{MARKER}/add", {"by": 1}, queued).status, 202)
            worker.finish(worker.take(), {"do": "publish", "event": 1})
        ctl_json(self.at, "app", "reshard", "crm", "2")
        ctl_json(self.at, "actor", "delete", "crm", "Counter", MARKER)
        ctl_json(self.at, "app", "remove", "mail", "--yes")
        self.assert_erased()

    def test_an_old_copy_of_the_data_fails_the_command_until_it_is_gone(self) -> None:
        ctl_json(self.at, "kv", "put", "key", MARKER)
        put_mib(self.first, UNBUFFERED_MIB)
        with stalled_backup(self.first):
            ctl_json(self.at, "kv", "delete", "key")
            self.assert_incomplete(1, "a backup")
        for folder in "state.damaged", "snapshots/left":
            path = self.last.data / folder / "table"
            path.parent.mkdir(parents=True)
            path.write_text(MARKER)
            self.assert_incomplete(1, folder)
            path.unlink()
            path.parent.rmdir()
        build_record = self.last.data / "new-shards"
        build_record.touch()
        self.assert_incomplete(1, "resharding")
        build_record.unlink()
        self.assert_erased()


class SmallDiskTest(unittest.TestCase):
    @unittest.skipUnless(may_mount(), "needs the right to mount")
    def test_an_erasure_does_not_begin_if_it_could_use_the_reserve(self) -> None:
        cluster = self.enterContext(Cluster(1))
        node, = cluster.nodes
        node.prefix = [*IN_OWN_NAMESPACE, "sh", "-c", MOUNT, str(node.data), *node.prefix]
        cluster.start()
        wait_for_level([node])
        for number in range(32):
            put = ctl(node.http_address, "kv", "put", str(number), "-", stdin=os.urandom(500_000))
            self.assertEqual(put.returncode, 0, put.stderr)
        # This writes all values to disk, so that no later write-back changes the free space.
        self.assertTrue(ctl_json(node.http_address, "erase")["erased"])
        ballast = ballast_of(node)
        # Writes need the reserve of 48 MiB, and an erasure also the 15 MiB of the values.
        ballast.write_bytes(bytes(shutil.disk_usage(ballast.parent).free - (58 << 20)))
        done = ctl(node.http_address, "erase")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(b"too full", done.stderr)
        ballast.unlink()
        self.assertTrue(ctl_json(node.http_address, "erase")["erased"])


if __name__ == "__main__":
    unittest.main()
