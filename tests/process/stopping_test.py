"""Graceful shutdown, and SIGHUP from a terminal or from log rotation."""

import contextlib
import signal
import socket
import unittest

from cluster import Cluster
from waiting import PATIENCE_S, wait_until

POLL = ("POST /nacos/v1/cs/configs/listener HTTP/1.1\r\nHost: x\r\nContent-Length: 35\r\n"
        "Content-Type: application/x-www-form-urlencoded\r\nLong-Pulling-Timeout: 30000\r\n\r\n"
        "Listening-Configs=nothing%02g%02%01")
LISTENERS = "/nacos/v1/cs/configs/listener?dataId=nothing&group=g"


def connect(node):
    return socket.create_connection((node.http_host, node.http_port), PATIENCE_S)


def is_closed(node):
    try:
        connect(node).close()
    # The kernel resets a connection that is still in the backlog when the port closes.
    except (ConnectionRefusedError, ConnectionResetError):
        return True
    return False


def read_to_end(connection):
    """Everything that the node sent before it closed the connection."""
    with connection.makefile("rb") as stream:
        return stream.read().decode()


class StoppingTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.node = self.cluster.nodes[0]
        # The test runner may have been started with SIGHUP ignored.
        self.node.prefix = ["env", "--default-signal=HUP"]

    def start(self, *flags):
        self.node.flags = list(flags)
        self.cluster.start()

    def assert_exits_cleanly(self):
        self.assertEqual(self.node.process.wait(PATIENCE_S), 0)

    def test_accepted_requests_are_answered_before_the_node_exits(self):
        self.start()
        with contextlib.ExitStack() as open_ones:
            idle, write, poll = (open_ones.enter_context(connect(self.node)) for _ in range(3))
            poll.sendall(POLL.encode())
            wait_until(lambda: self.node.get_json(LISTENERS)["lisentersGroupkeyStatus"],
                       "the long poll is waiting")
            write.sendall(b"PUT /kv/v1/k HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nva")
            # Once a later request is answered, the first half of this one has been read.
            self.assertTrue(self.node.is_ready())
            self.node.process.send_signal(signal.SIGTERM)
            wait_until(lambda: is_closed(self.node), "new connections are refused")
            write.sendall(b"lue")
            answer = read_to_end(write)
            self.assertTrue(answer.startswith("HTTP/1.1 200 "), answer)
            self.assertIn("connection: close", answer.lower())
            answer = read_to_end(poll)
            self.assertTrue(answer.startswith("HTTP/1.1 200 "), answer)
            self.assertTrue(answer.endswith("\r\n\r\n"), answer)
            self.assertEqual(read_to_end(idle), "")
        self.assert_exits_cleanly()
        self.cluster.start()
        client = self.node.client()
        self.assertEqual(client.request("GET", "/kv/v1/k").body, b"value")
        client.close()

    def test_sighup_reopens_the_log_file(self):
        log = self.node.directory / "trouped.log"
        moved = self.node.directory / "trouped.log.1"
        self.start("--log-file", str(log))
        log.rename(moved)
        self.node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: log.exists() and "reopened" in log.read_text(), "a new file")
        self.assertIn("peers and clients at", moved.read_text())
        self.assertEqual(self.node.terminate()[0], 0)
        self.assertIn("signal 15", log.read_text())

    def test_sighup_without_a_log_file_leaves_the_node_running(self):
        self.start()
        self.node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "ignored SIGHUP" in self.node.log.read_text(), "the signal arrives")
        self.assertEqual(self.node.terminate()[0], 0)
        self.assertIn("signal 15", self.node.log.read_text())


if __name__ == "__main__":
    unittest.main()
