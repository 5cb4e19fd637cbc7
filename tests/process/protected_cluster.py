"""A cluster with authentication, for tests that change the protection of its nodes."""

import unittest

from accounts_test import ask, log_in
from cluster import Cluster
from waiting import PATIENCE_S, wait_until

SECRET = "swordfish"
HEADER = "Troupe-Server"
ALL_PROVED = "all running nodes have proved the identity secret"


def secrets(identity=SECRET, token_key="QUJD" * 16):
    return ["--auth-token-key", token_key, "--auth-identity-key", HEADER,
            "--auth-identity-value", identity]


AUTH = ["--auth", "--auth-clients", *secrets()]


class ProtectedClusterCase(unittest.TestCase):
    def begin(self, cluster=None):
        """Starts the nodes, creates the administrator, and stores the key `hidden`."""
        self.cluster = cluster or self.enterContext(Cluster(3, AUTH))
        self.cluster.start()
        first = self.cluster.nodes[0]
        self.assertEqual(ask(first, "POST", "/nacos/v1/auth/users/admin", "password=pw").status,
                         200)
        self.token = wait_until(lambda: log_in(first, "nacos", "pw"), "a token")
        self.put("hidden")
        return list(self.cluster.nodes)

    def status_of(self, node, method, key):
        return ask(node, method, "/kv/v1/" + key, accessToken=self.token).status

    def put(self, key, nodes=None):
        """Writes through each node, so each has a link to the leader."""
        for node in nodes or self.cluster.nodes:
            wait_until(lambda: self.status_of(node, "PUT", key) == 200, f"a put on node {node.id}")

    def restart(self, node, flags):
        if node.is_running():
            self.assertEqual(node.terminate()[0], 0)
        node.flags = list(flags)
        node.start()

    def roll(self, flags, nodes=None):
        """After each restart, all nodes must work together."""
        for node in nodes or self.cluster.nodes:
            self.restart(node, flags(node) if callable(flags) else flags)
            self.cluster.wait_ready()
            self.put(f"after-{node.id}")

    def wait_logged(self, node, text):
        wait_until(lambda: text in node.log.read_text(), f"'{text}' in the log of node {node.id}")

    def assert_exits(self, node, flags, *settings):
        """Until the node exits, no request without credentials succeeds."""
        self.restart(node, flags)
        tls, node.tls = node.tls, None

        def has_exited():
            for method, target in (("GET", "/kv/v1/hidden?consistency=local"), ("PUT", "/kv/v1/a"),
                                   ("GET", "/health/ready")):
                self.assertNotEqual(ask(node, method, target).status, 200, target)
            return not node.is_running()

        wait_until(has_exited, f"node {node.id} exits")
        node.tls = tls
        self.assertEqual(node.process.wait(PATIENCE_S), 3)
        for setting in settings:
            self.assertIn(setting, node.log_tail(3))

    def assert_protected(self):
        for node in self.cluster.nodes:
            self.assertEqual(ask(node, "GET", "/kv/v1/hidden").status, 403)
            wait_until(lambda: self.status_of(node, "GET", "hidden") == 200, "the key")
