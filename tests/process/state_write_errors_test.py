"""Operations on the state's files fail (failing_files.c). The node never aborts: it recovers, or
exits with a message, and loses no acknowledged write.

TROUPE_ALL_FAULTS=1 tries every combination of error, operation and file instead of a selection.
"""

import errno
import itertools
import json
import os
import pathlib
import unittest

from cluster import KV, Cluster
from file_gate import library_of
from http_client import kv_target
from load import all_keys
from waiting import wait_until

CANNOT_START, CANNOT_GO_ON = 3, 4
DISK_FULL = 507
ALL_FAULTS = list(itertools.product((errno.ENOSPC, errno.EDQUOT, errno.EIO),
                                    ("write", "sync", "create"),
                                    ("*", "*.log", "*.sst", "MANIFEST-*", "OPTIONS-*", "LOG")))
SOME_FAULTS = [(errno.ENOSPC, "write", "*"), (errno.EDQUOT, "write", "*.sst"),
               (errno.ENOSPC, "write", "*.log"), (errno.EIO, "write", "MANIFEST-*")]
FAULTS = ALL_FAULTS if os.environ.get("TROUPE_ALL_FAULTS") else SOME_FAULTS


class StateWriteErrorsTest(unittest.TestCase):
    def begin(self, cluster):
        self.node, = cluster.nodes
        directory = self.node.directory.resolve()
        self.rule = directory / "rule"
        self.node.prefix = ["env", f"LD_PRELOAD={library_of('failing_files', directory)}",
                            f"FAILING_RULE={self.rule}"]
        self.acknowledged = set()
        self.count = itertools.count()
        cluster.start()
        self.assertEqual(self.put(), 200)

    def inject(self, error, operation, files):
        pending = pathlib.Path(f"{self.rule}.new")
        pending.write_text(f"{error} {operation} {self.node.data.resolve()}/state/{files}")
        pending.rename(self.rule)

    def ask(self, *request):
        client = self.node.client()
        try:
            return client.request(*request).status
        finally:
            client.close()

    def put(self):
        key = f"k{next(self.count)}"
        status = self.ask("PUT", kv_target(key) + "?timeout_ms=1000", b"v")
        if status == 200:
            self.acknowledged.add(key)
        return status

    def flush(self):
        """Writes a table, a new write-ahead log and the MANIFEST."""
        self.ask("POST", "/nacos/v1/core/ops/raft",
                 json.dumps({"groupId": KV, "command": "doSnapshot"}),
                 {"Content-Type": "application/json"})

    def stop_and_check(self, *codes):
        code = self.node.terminate()[0]
        self.assertIn(code, (0, *codes), self.node.log_tail(3))
        if code != 0:
            self.assertIn("/state", self.node.log_tail(3))
        self.rule.unlink(missing_ok=True)
        self.node.start()
        wait_until(self.node.is_ready, "a restart without the fault")
        self.assertEqual(self.acknowledged - all_keys(self.node, "k"), set())

    def test_errors_at_start_while_running_and_at_shutdown_do_not_abort_the_node(self):
        with Cluster(1) as cluster:
            self.begin(cluster)
            for fault in FAULTS:
                with self.subTest(fault=fault, when="running"):
                    self.inject(*fault)
                    for _ in range(2):
                        self.put()
                        self.flush()
                    self.stop_and_check(CANNOT_GO_ON)
                with self.subTest(fault=fault, when="shutdown"):
                    self.put()
                    self.inject(*fault)
                    self.stop_and_check(CANNOT_GO_ON)
                with self.subTest(fault=fault, when="start"):
                    self.put()
                    self.node.kill()
                    self.inject(*fault)
                    self.node.start()
                    wait_until(lambda: self.node.get_json("/health/live")
                               or not self.node.is_running(), "a start or an exit")
                    self.stop_and_check(CANNOT_START, CANNOT_GO_ON)

    def test_writes_fail_with_disk_full_until_the_state_can_be_written_again(self):
        with Cluster(1) as cluster:
            self.begin(cluster)
            self.inject(errno.ENOSPC, "write", "*.sst")
            self.flush()
            wait_until(lambda: self.put() == DISK_FULL, "disk_full")
            self.assertEqual(self.ask("GET", kv_target("k0")), 200)
            self.rule.unlink()
            wait_until(lambda: self.put() == 200, "writes succeed again")
            self.stop_and_check()

    def test_a_node_exits_if_the_write_ahead_log_of_its_database_cannot_be_written(self):
        with Cluster(1) as cluster:
            self.begin(cluster)
            self.inject(errno.ENOSPC, "write", "*.log")
            wait_until(lambda: self.put() == 0, "the node exits")
            self.assertEqual(self.node.process.wait(), CANNOT_GO_ON)
            self.stop_and_check(CANNOT_GO_ON)


if __name__ == "__main__":
    unittest.main()
