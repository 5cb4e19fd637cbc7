"""A test case with one node of limits_app.cpp. The node must exit cleanly, so that a sanitizer's
report fails the test."""

import base64
import http.client
import json
import re
import socket
import subprocess
import unittest

from cluster import Cluster
from programs import program
from waiting import PATIENCE_S, wait_until

KIB = 1 << 10
MIB = 1 << 20
ITEM = "/actors/v1/limits/item"
STREAM = {"Accept": "text/event-stream"}


def put(key, size):
    return {"op": "put", "key": key, "value": base64.b64encode(b"v" * size).decode()}


def next_block(stream):
    """The fields of the next server-sent event that has data; empty at the end of the stream."""
    fields = {}
    for _ in range(20):  # An idle stream sends its cursor.
        if not (line := stream.readline()) or (line == b"\n" and "data" in fields):
            return fields if "data" in fields else {}
        name, _, value = line.decode().rstrip("\n").partition(": ")
        fields[name] = value
    raise AssertionError("the stream is idle")


class LimitsCase(unittest.TestCase):
    def start(self, *flags):
        self.cluster = self.enterContext(Cluster(1, flags))
        self.node, = self.cluster.nodes
        self.node.program = program("limits_app")
        self.cluster.start()
        self.addCleanup(self.stop)

    def stop(self):
        code = self.node.terminate()[0] if self.node.is_running() else self.node.process.returncode
        self.assertEqual(code, 0, self.node.log_tail(100))

    def ask(self, method, target, body=None, headers=None, status=200):
        """A dict or list is sent as JSON. `status` may be None."""
        client = self.node.client()
        self.addCleanup(client.close)
        answer = client.request(method, target,
                                json.dumps(body) if isinstance(body, (dict, list)) else body,
                                headers)
        if status is not None:
            self.assertEqual(answer.status, status, (target[:80], answer.body[:300]))
        return answer

    def call(self, path, body=None, headers=None, status=200):
        return self.ask("POST", f"{ITEM}/{path}?timeout_ms=60000", body, headers, status)

    def transact(self, body, status=200):
        return self.ask("POST", "/kv/v1?timeout_ms=60000", body, status=status)

    def cursor(self, watch, headers=None):
        return self.ask("GET", watch, None, headers).json()["cursor"]

    def send(self, method, target, headers=None, body=None):
        """A connection whose request has been sent. The kernel buffers little of its response."""
        connection = http.client.HTTPConnection(self.node.http_address, timeout=PATIENCE_S)
        self.addCleanup(connection.close)
        connection.sock = socket.socket()
        connection.sock.settimeout(PATIENCE_S)
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 * KIB)
        connection.sock.connect((self.node.http_host, self.node.http_port))
        connection.request(method, target, body, headers or {})
        return connection

    def open_stream(self, target, headers=None):
        stream = self.enterContext(
            self.send("GET", target, {**STREAM, **(headers or {})}).getresponse())
        self.assertEqual((stream.status, stream.headers["Content-Type"]),
                         (200, "text/event-stream"))
        return stream

    def watch_natively(self, *arguments):
        """Returns a function that waits for what the client prints."""
        client = self.enterContext(subprocess.Popen(
            [self.node.program, "watch", self.node.peer_address, *arguments],
            stdout=subprocess.PIPE, text=True))
        self.addCleanup(client.kill)
        return lambda: client.communicate(timeout=PATIENCE_S)[0]

    def metric(self, name):
        text = self.ask("GET", "/metrics").body.decode()
        return float(re.search(rf"^{name}(?:{{.*}})? (\S+)$", text, re.M).group(1))

    def wait_for_polls(self, count):
        wait_until(lambda: self.metric("troupe_app_waiting_polls") == count, f"{count} polls")
