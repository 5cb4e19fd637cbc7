"""Which Host headers a node on loopback accepts."""

import contextlib
import socket
import unittest

from cluster import Cluster

AUTH = ("--auth", "--auth-token-key", "a2tr" * 11, "--auth-identity-key", "Troupe-Server",
        "--auth-identity-value", "swordfish")


def status_for(node, name, port=None):
    with contextlib.closing(node.client()) as client:
        host = f"{name}:{port or node.http_port}"
        return client.request("GET", "/health/live", None, {"Host": host}).status


class HostNamesTest(unittest.TestCase):
    def test_without_authentication_only_known_names_and_proxies_pass(self):
        with Cluster(1, ("--http-hosts", "alias.example")) as cluster:
            cluster.start()
            node = cluster.nodes[0]
            self.assertEqual(status_for(node, "site.example"), 403)
            self.assertEqual(status_for(node, "proxy.example", 443), 200)
            for name in ("alias.example", "localhost", "nacos", socket.gethostname()):
                self.assertEqual(status_for(node, name), 200, name)

    def test_with_authentication_every_name_passes(self):
        with Cluster(1, AUTH) as cluster:
            cluster.start()
            self.assertEqual(status_for(cluster.nodes[0], "site.example"), 200)


if __name__ == "__main__":
    unittest.main()
