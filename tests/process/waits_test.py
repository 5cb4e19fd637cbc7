"""How waits end over HTTP: without a change, with their connection, and without a leader."""

import contextlib
import http.client
import json
import re
import socket
import unittest

from actor_routes_test import request
from kinds_test import GROUPS
from leases_test import ACME, LeasesCase
from waiting import PATIENCE_S, wait_until

QUERY = f"{GROUPS}{ACME}/query"
HOLDER = QUERY + "?text=holder+door"


def metric(node, name, label):
    text = request(node, "GET", "/metrics").body.decode()
    return sum(float(value) for value in re.findall(rf"^{name}{{.*{label}.*}} (\S+)$", text, re.M))


def wait_bytes(node):
    return metric(node, "troupe_queue_used", '"wait_bytes"')


class WaitsTest(LeasesCase):
    def begin(self, zones="a", flags=()):
        """Returns the cluster, its first node, and the index of the group."""
        cluster = self.make(zones, flags)
        cluster.start()
        self.ctl(cluster, "group", "create", ACME)
        node = cluster.nodes[0]
        written = request(node, "POST", f"{GROUPS}{ACME}/command", "acquire door ann 3600000")
        return cluster, node, int(written.headers["Troupe-Index"])

    def send(self, node, target):
        connection = http.client.HTTPConnection(node.http_address, timeout=PATIENCE_S)
        self.enterContext(contextlib.closing(connection)).request("GET", target)
        return connection

    def test_a_wait_without_a_change_has_no_content_and_is_no_failure(self):
        cluster, node, index = self.begin()
        failed = metric(node, "troupe_requests_total", '"failed"')
        for after in index, index + 5:
            idle = request(node, "GET", f"{HOLDER}&after={after}&timeout_ms=300")
            self.assertEqual((idle.status, idle.headers["Troupe-Index"]), (204, str(after)))
            self.assertNotIn("Content-Length", idle.headers)
        said = self.ctl(cluster, "group", "query", ACME, "holder door", "--after", str(index),
                        code=3, timeout="2")
        self.assertIn("has not passed", said)
        self.assertEqual(metric(node, "troupe_requests_total", '"failed"'), failed)

    def test_a_long_query_goes_in_a_body(self):
        cluster, node, index = self.begin()
        expected = request(node, "GET", HOLDER).body
        text = "holder" + " " * 100_000 + "door"
        read = request(node, "POST", f"{QUERY}?after={index - 1}", text)
        self.assertEqual((read.status, read.body, read.headers["Troupe-Index"]),
                         (200, expected, str(index)))
        self.assertEqual(self.ctl(cluster, "group", "query", ACME, text), expected.decode().strip())
        self.assertEqual(request(node, "POST", HOLDER, text).status, 400)
        # The body is no command.
        request(node, "POST", QUERY, "release door ann")
        self.assertEqual(request(node, "GET", HOLDER).body, expected)

    def test_waits_end_with_their_connections(self):
        _, node, index = self.begin()
        failed = metric(node, "troupe_requests_total", '"failed"')
        waits = [self.send(node, f"{HOLDER}&after={index}&timeout_ms=60000") for _ in range(20)]
        wait_until(lambda: wait_bytes(node) >= len(waits) * 2048, "the waits")
        for connection in waits:
            connection.sock.shutdown(socket.SHUT_WR)
        # Not at their timeout, which would also give 204.
        for connection in waits:
            connection.sock.settimeout(30)
            self.assertEqual(connection.getresponse().status, 204)
        self.assertEqual(wait_bytes(node), 0)
        self.assertEqual(metric(node, "troupe_requests_total", '"failed"'), failed)

    def test_a_group_that_has_every_wait_gives_one_up_for_a_watch_and_for_another_group(self):
        cluster, node, index = self.begin(flags=["--client-memory-mib-max", "1"])
        self.ctl(cluster, "group", "create", "locks:quiet")
        cursor = request(node, "GET", "/kv/v1?watch=true&key=a").json()["cursor"]
        # Each counts as 4 KiB, and all of them as half of the client memory.
        target = f"{QUERY}?text=holder{'+' * 2038}door&after={index}&timeout_ms=60000"
        oldest = self.send(node, target)
        wait_until(lambda: wait_bytes(node) == 4096, "the first wait")
        for _ in range(127):
            self.send(node, target)
        wait_until(lambda: wait_bytes(node) == 128 * 4096, "the other waits")
        self.assertEqual(request(node, "GET", f"{HOLDER}&after={index}").status, 429)

        watch = self.send(node, f"/kv/v1?watch=true&key=a&cursor={cursor}")
        self.assertEqual(oldest.getresponse().status, 429)
        other = request(node, "GET", f"{GROUPS}locks:quiet/query?text=holder+door&after=0")
        self.assertEqual(other.status, 200)
        request(node, "PUT", "/kv/v1/a", "1")
        self.assertEqual(len(json.load(watch.getresponse())["events"]), 1)

    def test_every_wait_of_a_node_that_is_cut_off_fails_before_its_timeout(self):
        cluster, node, index = self.begin("aaa")
        cursor = request(node, "GET", "/kv/v1?watch=true&key=a").json()["cursor"]
        far = f"{HOLDER}&after={index + 100}&timeout_ms=60000"
        waits = [self.send(node, target) for target in (
            far, far + "&consistency=local",
            f"/kv/v1?watch=true&key=a&wait_ms=60000&cursor={cursor}")]
        wait_until(lambda: wait_bytes(node) >= len(waits) * 2048, "the waits")
        for other in cluster.nodes[1:]:
            other.pause()
        for connection in waits:
            connection.sock.settimeout(40)
            self.assertEqual(json.load(connection.getresponse())["code"], "no_leader")


if __name__ == "__main__":
    unittest.main()
