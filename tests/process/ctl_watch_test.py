"""The commands that run until they are stopped outlive a restart of their nodes."""

import json
import select
import subprocess
import unittest
from urllib.parse import parse_qs, urlsplit

from cluster import Cluster
from ctl import ctl, start_ctl
from fake_node import FakeNode
from waiting import PATIENCE_S

START = (200, b'{"cursor":"1-0-0","events":[]}')
EVENT = (200, b'{"cursor":"2-0-0","events":[{"cursor":"2-0-0","value":7}]}')
WATCH = ("actor", "watch", "shop", "order", "1", "--limit", "1")


class WatchTest(unittest.TestCase):
    def start(self, *arguments):
        process = self.enterContext(start_ctl(*arguments, stderr=subprocess.PIPE, bufsize=0))
        self.addCleanup(process.kill)
        return process

    def line_of(self, stream):
        self.assertTrue(select.select([stream], [], [], PATIENCE_S)[0])
        return stream.readline()

    def test_a_key_watch_misses_no_change_across_a_crash(self):
        cluster = self.enterContext(Cluster(1))
        cluster.start()
        node, endpoints = cluster.nodes[0], cluster.endpoints()
        cursor = node.get_json("/kv/v1?watch=true&prefix=")["cursor"]
        watch = self.start(endpoints, "--output", "json", "kv", "watch", "--cursor", cursor)
        top = self.start(endpoints, "--output", "json", "top", "--interval", "0.1")
        self.line_of(top.stdout)
        for key in ("before", "after"):
            ctl(endpoints, "kv", "put", key, "1")
            changes = json.loads(self.line_of(watch.stdout))["value"]["changes"]
            self.assertEqual([change["key"] for change in changes], [key])
            node.kill()
            for process in (watch, top):
                self.assertIn(b"waiting", self.line_of(process.stderr))
            cluster.start()
            self.assertIn(b"resumed", self.line_of(top.stderr))
            if key == "before":
                self.assertIn(b"resumed", self.line_of(watch.stderr))

    def test_a_watch_resumes_at_its_cursor_after_a_lost_connection_and_a_proxy_error(self):
        with FakeNode([START, None, (502, b"Bad Gateway"), (502, b"Bad Gateway"), EVENT]) as node:
            done = ctl(node.address, *WATCH)
        self.assertEqual((done.returncode, done.stdout), (0, b"7\n"), done.stderr)
        self.assertEqual(parse_qs(urlsplit(node.requests[-1][1]).query)["cursor"], ["1-0-0"])

    def test_a_watch_ends_if_it_cannot_start_or_its_cursor_has_expired(self):
        expired = (410, b'{"code":"cursor_expired","message":"gone","retriable":false}')
        for answers, code in (([None], 3), ([START, expired], 1)):
            with FakeNode(answers) as node:
                self.assertEqual(ctl(node.address, *WATCH).returncode, code)


if __name__ == "__main__":
    unittest.main()
