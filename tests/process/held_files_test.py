"""A node keeps applying entries, however long a file operation of a snapshot or backup takes.

Each operation is held until the node has applied a write and read it back. The nodes have one I/O
thread, so an operation that runs on it, or holds a lock that it needs, blocks them."""

import contextlib
import itertools
import json
import os
import unittest
from concurrent import futures

import file_gate
from cluster import KV, TAKES_NO_SHARE, Cluster
from ctl import ctl_json
from http_client import DONE
from waiting import wait_until

FLAGS = ("--threads", "1", *TAKES_NO_SHARE)
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
WRITING = {"mkdir", "open", "write", "close"}
DELETING = {"unlinkat", "remove"}
OUTGOING = "snapshots/outgoing"
INCOMING = "snapshots/incoming"


def is_held(operation):
    """All operations except those of a write itself: appending to the log and reading the state."""
    if operation.path.startswith("log"):
        if operation.thread == "disk_keeper":  # its probe is a deleted file, but no segment
            return False
        return operation.name == "unlink" or operation.path.endswith("(deleted)")
    if not operation.path.startswith("state"):
        return operation.path.startswith("snapshots")
    if operation.thread in ("sockets", "log_writer"):
        return operation.name != "pread"
    # RocksDB 9 opens its directory under its mutex before a compaction, to find the device's
    # readahead limit. It has that directory open already, so this needs no disk access.
    if (operation.thread, operation.path) == ("rocksdb:low", "state"):
        return operation.name not in ("open", "close")
    # RocksDB reads the size of an open table under its mutex, which needs no disk access.
    return (operation.thread, operation.name) != ("rocksdb:high", "stat")


def is_held_while_installing(operation):
    """If a table spans the snapshot's keys, RocksDB reads it under its mutex to choose a level.
    Other groups do wait for that read; see "Snapshots" in docs/internals/architecture.md."""
    is_table_read = operation.name == "pread" and operation.path.startswith("state")
    return is_held(operation) and not (operation.thread == "snapshotter" and is_table_read)


def ask(node, *request):
    with contextlib.closing(node.client()) as client:
        return client.request(*request)


def compact_log(node):
    body = json.dumps({"groupId": KV, "command": "doSnapshot"})
    answer = ask(node, "POST", "/nacos/v1/core/ops/raft", body,
                 {"Content-Type": "application/json"})
    assert answer.json()["code"] == 200, answer.body


def write_key(node, value):
    """True if the node has applied the write: a node serves reads from its own state."""
    return (ask(node, "PUT", "/kv/v1/k", value).outcome() == DONE
            and ask(node, "GET", "/kv/v1/k").body == value)


def write_config(node, value):
    target = "/nacos/v1/cs/configs?dataId=d&group=g"
    return (ask(node, "POST", target, b"content=" + value, FORM).outcome() == DONE
            and wait_until(lambda: ask(node, "GET", target).body == value, "the new content"))


def has_deleted(gate, folder):
    return DELETING <= gate.names(folder) and not os.listdir(gate.node.data / folder)


class HeldFilesTest(unittest.TestCase):
    def start(self, size):
        self.pool = self.enterContext(futures.ThreadPoolExecutor())
        self.cluster = self.enterContext(Cluster(size, FLAGS))
        self.values = (b"%d" % number for number in itertools.count())
        for node in self.cluster.nodes:
            file_gate.prepare(node)
        self.cluster.start()
        return self.cluster.nodes

    def start_with_one_behind(self):
        """The leader, a follower, and a node that is down and will need a snapshot."""
        leader, follower, behind = self.start(3)
        self.cluster.transfer(KV, leader)
        self.write(behind, write_key)
        behind.terminate()
        last = leader.group(KV)["commit"]
        self.write(leader, write_key)
        wait_until(lambda: compact_log(leader) or leader.group(KV)["first"] > last + 1,
                   "a compacted log", poll_s=0.2)
        return leader, follower, behind

    def write(self, node, how, beside="nothing"):
        wait_until(lambda: how(node, next(self.values)), f"a write while {beside} is held")

    def applies(self, node, how=write_key):
        def check(operation):
            self.assertNotEqual(operation.thread, "sockets", operation)
            self.write(node, how, operation)
        return check

    def test_a_backup_writes_no_file_on_the_node(self):
        node, = self.start(1)
        self.write(node, write_key)
        with file_gate.Gate(node, is_held) as gate:
            backup = self.pool.submit(ctl_json, node.http_address, "backup", node.directory / "b")
            gate.step_until(lambda: backup.done() and backup.result(), self.applies(node))
        self.assertEqual(set(), gate.names("snapshots"))

    def write_and_compact(self, gate, mib):
        for _ in range(mib):
            self.assertEqual(ask(gate.node, "PUT", "/kv/v1/big", bytes(1 << 20)).outcome(), DONE)
        cut = self.pool.submit(compact_log, gate.node)
        gate.step_until(cut.done, self.applies(gate.node))
        cut.result()

    def test_the_state_is_flushed_for_a_log_compaction(self):
        node, = self.start(1)
        with file_gate.Gate(node, is_held) as gate:
            self.write_and_compact(gate, 1)
        self.assertIn("link", gate.names("state", "write_back"))
        self.assertIn("fdatasync", gate.names("state", "rocksdb:high"))

    def test_segments_are_deleted_after_a_log_compaction(self):
        node, = self.start(1)
        with file_gate.Gate(node, lambda one: one.path.startswith("log") and is_held(one)) as gate:
            wait_until(lambda: self.write_and_compact(gate, 16) or gate.passed, "a deleted segment")
        self.assertEqual({"unlink", "close"}, gate.names("log", "snapshotter"))

    def test_a_snapshot_is_exported_sent_and_deleted(self):
        leader, _, behind = self.start_with_one_behind()
        with file_gate.Gate(leader, is_held) as gate:
            behind.start()
            gate.step_until(lambda: has_deleted(gate, OUTGOING) and behind.is_ready(),
                            self.applies(leader))
        self.assertLessEqual(WRITING | {"fdatasync", "rename"},
                             gate.names("snapshots", "snapshotter"))
        self.assertIn("pread", gate.names(OUTGOING, "snapshot_sender"))

    def test_an_unsent_snapshot_is_deleted_after_a_leader_change(self):
        leader, follower, behind = self.start_with_one_behind()

        def meanwhile(operation):
            self.applies(leader)(operation)
            if operation.name == "rename":
                self.cluster.transfer(KV, follower)

        with file_gate.Gate(leader, is_held) as gate:
            behind.start()
            gate.step_until(lambda: has_deleted(gate, OUTGOING), meanwhile)
        self.assertEqual(set(), gate.names(OUTGOING, "snapshot_sender"))

    def receive_snapshot(self, mib):
        leader, _, behind = self.start_with_one_behind()
        for key in range(mib):
            self.assertEqual(ask(leader, "PUT", f"/kv/v1/{key}", bytes(1 << 20)).outcome(), DONE)
        # The export waits until the node has opened its stores.
        with contextlib.ExitStack() as export:
            export.enter_context(file_gate.Gate(leader, lambda one: one.path.startswith(OUTGOING)))
            behind.start()
            self.write(behind, write_config)
            with file_gate.Gate(behind, is_held_while_installing) as gate:
                export.close()
                gate.step_until(lambda: has_deleted(gate, INCOMING) and behind.is_ready(),
                                self.applies(behind, write_config))
        self.assertLessEqual(WRITING | {"fsync"}, gate.names("snapshots", "snapshot_intake"))
        self.assertIn("fdatasync", gate.names("state", "snapshotter"))
        return gate

    def test_other_groups_apply_while_a_snapshot_is_received_and_installed(self):
        self.assertIn("link", self.receive_snapshot(mib=1).names(INCOMING, "snapshotter"))

    def test_other_groups_apply_while_a_small_snapshot_is_installed_as_a_batch(self):
        self.assertNotIn("link", self.receive_snapshot(mib=0).names(INCOMING, "snapshotter"))


if __name__ == "__main__":
    unittest.main()
