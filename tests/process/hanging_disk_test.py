"""One node's disk hangs or is over its quota (failing_files.c), while the cluster is idle."""

import errno
import pathlib
import unittest

from cluster import Cluster
from ctl import ctl
from file_gate import library_of
from waiting import wait_until

HANGS = 0


class HangingDiskTest(unittest.TestCase):
    def test_a_node_that_cannot_write_is_unready_reported_and_counts_in_no_quorum(self):
        with Cluster(3) as cluster:
            first, _, third = cluster.nodes
            directory = third.directory.resolve()
            rule = directory / "rule"
            third.prefix = ["env", f"LD_PRELOAD={library_of('failing_files', directory)}",
                            f"FAILING_RULE={rule}"]
            cluster.start()

            def can_stop(node):
                return ctl(cluster.endpoints(), "node", "can-stop", node).returncode == 0

            def findings():
                verdict = first.get_json("/admin/v1/health")
                return [(each["kind"], each["node"]) for each in verdict["findings"]]

            for error, operation, files in ((HANGS, "sync", "state"),
                                            (errno.EDQUOT, "write", "log")):
                with self.subTest(error=error, operation=operation, files=files):
                    wait_until(lambda: can_stop("1"), "a healthy cluster")
                    pending = pathlib.Path(f"{rule}.new")
                    pending.write_text(f"{error} {operation} {third.data.resolve()}/{files}/*")
                    pending.rename(rule)
                    try:
                        self.assertFalse(can_stop("1"))
                        wait_until(lambda: not third.is_ready(), "the node is not ready")
                        self.assertIn(("cannot_write", 3), findings())
                        self.assertEqual(ctl(first.http_address, "status", "--check").returncode, 1)
                        wait_until(lambda: can_stop("3"), "the faulty node may stop")
                    finally:
                        rule.unlink()
                    wait_until(third.is_ready, "the node recovers")


if __name__ == "__main__":
    unittest.main()
