"""A node notifies systemd when it has started and when it stops."""

import socket
import unittest

from cluster import Cluster
from waiting import PATIENCE_S


class SupervisorTest(unittest.TestCase):
    def test_the_first_of_three_nodes_reports_its_start_without_the_others(self):
        for mark, prefix in (("", ""), ("@", "\0")):
            with Cluster(3) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
                systemd.bind(f"{prefix}{cluster.directory}/notify")
                systemd.settimeout(PATIENCE_S)
                node = cluster.nodes[0]
                node.prefix = ["env", f"NOTIFY_SOCKET={mark}{cluster.directory}/notify"]
                node.start()
                self.assertEqual(systemd.recv(100), b"READY=1")
                self.assertEqual(node.get_json("/health/live"), {"status": "live"})
                self.assertEqual(node.terminate()[0], 0)
                self.assertEqual(systemd.recv(100), b"STOPPING=1")


if __name__ == "__main__":
    unittest.main()
