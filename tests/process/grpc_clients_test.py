"""The messages that Nacos gRPC clients need, sent one by one to three nodes."""

import pathlib
import subprocess
import sys
import unittest

from cluster import Cluster

PROGRAM = (pathlib.Path(__file__).resolve().parent.parent / "clients" / "plain" /
           "try_messages.py")
TRY_TIMEOUT_S = 120


class GrpcClientsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.start()

    def test_the_messages_that_clients_need_are_answered(self):
        tried = subprocess.run([sys.executable, PROGRAM, *self.cluster.endpoints().split(",")],
                               capture_output=True, text=True, timeout=TRY_TIMEOUT_S, check=False)
        self.assertEqual(tried.returncode, 0, tried.stdout + tried.stderr)


if __name__ == "__main__":
    unittest.main()
