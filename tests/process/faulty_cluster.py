"""Three nodes of faulty_server.cpp, whose processors make mistakes on request."""

import unittest

from cluster import KV, TAKES_NO_SHARE, Cluster
from ctl import ctl
from http_client import kv_target
from levels import wait_for_level
from programs import program
from waiting import wait_until

GROUP = "faulty"


def configure(node, **settings):
    """For the node's next start: HEALTHY=1 sets FAULTY_HEALTHY."""
    node.program = program("faulty_server")
    node.prefix = ["env", *(f"FAULTY_{name}={value}" for name, value in settings.items())]


def request(node, method, target, body=None):
    client = node.client()
    try:
        return client.request(method, target, body)
    finally:
        client.close()


def call(node, text, group=GROUP, timeout_ms=20000):
    return request(node, "POST", f"/admin/v1/groups/{group}/command?timeout_ms={timeout_ms}", text)


def read(node, group=GROUP):
    """The result of a linearizable query, or None."""
    answer = request(node, "GET", f"/admin/v1/groups/{group}/query?text=")
    return answer.body.decode() if answer.status == 200 else None


def problem(node, kind, group=GROUP):
    """The node's problem of this kind, or None."""
    problems = (node.group(group) or {}).get("problems", [])
    return next((each for each in problems if each["kind"] == kind), None)


class FaultyCase(unittest.TestCase):
    def start(self, *flags, faulty=(1, 2, 3), **settings):
        """Nodes that are not in `faulty` treat every mistake as an ordinary command."""
        self.cluster = self.enterContext(Cluster(3, [*TAKES_NO_SHARE, "--threads", "1", *flags]))
        for node in self.cluster.nodes:
            configure(node, **settings, **({} if node.id in faulty else {"HEALTHY": 1}))
        self.cluster.start()
        wait_for_level(self.cluster.nodes)
        return self.cluster.nodes

    def wait_all(self, holds, what):
        for node in self.cluster.nodes:
            wait_until(lambda seen=node: holds(seen), f"{what} on node {node.id}")

    def wait_healthy(self, value):
        self.wait_all(lambda node: read(node) == value and not node.group(GROUP)["problems"]
                      and node.is_ready(), f"a healthy replica with {value}")

    def restart(self, node, **settings):
        node.kill()
        configure(node, **settings)
        node.start()

    def succeed(self, node, *arguments):
        done = ctl(node.http_address, *map(str, arguments))
        self.assertEqual(done.returncode, 0, done.stderr)

    def reject(self, node, *arguments):
        self.assertEqual(ctl(node.http_address, *map(str, arguments)).returncode, 1)

    def assert_kv_serves(self):
        for node in self.cluster.nodes:
            wait_until(lambda asked=node: request(asked, "PUT", kv_target("k"), "v").status == 200,
                       f"a write to {KV} through node {node.id}")
