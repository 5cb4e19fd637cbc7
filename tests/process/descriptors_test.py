"""With a low open-file limit, idle clients must not use up the descriptors for the log."""

import contextlib
import re
import resource
import socket
import unittest

from cluster import Cluster
from http_client import kv_target
from programs import ROOT
from waiting import wait_until

FILES_MAX = 400
IDLE = 500  # per port: more than the whole limit
LARGE = 4 << 20  # the largest value
SEGMENT = 64 << 20


def connect(port):
    """The kernel completes the connection, whether or not the node accepts it."""
    return socket.create_connection(("127.0.0.1", port))


class DescriptorsTest(unittest.TestCase):
    def test_idle_clients_leave_descriptors_for_the_log(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            node.prefix = ["prlimit", f"--nofile={FILES_MAX}:{FILES_MAX}"]
            cluster.start()
            client = node.client()
            self.assertEqual(client.request("PUT", kv_target("before"), b"x").status, 200)
            with contextlib.ExitStack() as idle:
                for port in [node.http_port, node.peer_port] * IDLE:
                    idle.enter_context(connect(port))
                # Each log segment is a separate file.
                for i in range(2 * SEGMENT // LARGE):
                    answer = client.request("PUT", kv_target(f"large-{i}"), b"x" * LARGE)
                    self.assertEqual(answer.status, 200, answer.body)
            wait_until(node.is_ready, "new clients are served when the idle ones are gone")
            client.close()

    def test_a_node_raises_its_soft_limit_and_warns_if_the_hard_limit_is_too_low(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            node.prefix = ["prlimit", f"--nofile={FILES_MAX}:{2 * FILES_MAX}"]
            cluster.start()
            self.assertEqual(resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE),
                             (2 * FILES_MAX, 2 * FILES_MAX))
            self.assertRegex(node.log.read_text(), r"allows only \d+ gRPC connections")

    def test_the_packaged_service_allows_the_files_that_the_manual_asks_for(self):
        allowed = re.search(r"^LimitNOFILE=(\d+)$", (ROOT / "deploy/troupe.service").read_text(),
                            re.M)
        needed = re.search(r"\| open files \| ([\d,]+)",
                           (ROOT / "docs/how-to/deploy.md").read_text())
        self.assertGreaterEqual(int(allowed[1]), int(needed[1].replace(",", "")))


if __name__ == "__main__":
    unittest.main()
