"""troupectl finds the other nodes from one endpoint: docs/reference/troupectl.md."""

import json
import os
import pathlib
import tempfile
import unittest
from unittest import mock

from backup_schedule_test import AUTH
from cluster import KV, Cluster
from ctl import ctl
from fake_node import FakeNode
from port_forward import port_forward
from programs import released_programs, released_server
from tls_files import secure
from waiting import wait_until

ADDRESSES = "/nacos/v1/core/cluster/simple/nodes"


def await_announcements(cluster):
    for node in cluster.nodes:
        wait_until(lambda: node.get_json(ADDRESSES)["data"] == cluster.endpoints().split(","),
                   f"node {node.id} knows all HTTP addresses")


class DiscoveryTest(unittest.TestCase):
    def back_up(self, cluster, endpoints, *options, **how):
        """A backup with --keep fails unless it reaches every group's leader."""
        return ctl(endpoints, *options, "backup", pathlib.Path(cluster.directory) / "series",
                   "--keep", "1", "--group", KV, **how)

    def begin(self, size=3, server=None):
        cluster = self.enterContext(Cluster(size))
        for node in cluster.nodes:
            node.program = server
        cluster.start()
        await_announcements(cluster)
        return cluster

    def follower_in(self, cluster):
        leader = cluster.leader_of(KV)
        return next(node for node in cluster.nodes if node is not leader)

    def test_a_backup_finds_the_leader_also_of_the_previous_release(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        previous = [released_server(release, folder) for release in released_programs()
                    if "642b8d90" in str(release)]
        for server in (None, *previous):
            cluster = self.begin(server=server)
            done = self.back_up(cluster, self.follower_in(cluster).http_address)
            self.assertEqual(done.returncode, 0, done.stderr)
            cluster.kill_all()

    @mock.patch.dict(os.environ, TROUPE_PASSWORD="open sesame")
    def test_a_backup_finds_the_leader_with_tls_and_accounts(self):
        cluster = self.enterContext(Cluster(3, (*AUTH, "--auth-token-key", "abcd" * 16)))
        trust = ("--tls-authority", secure(cluster).file)
        cluster.start()
        self.assertEqual(ctl(cluster.endpoints(), *trust, "user", "first-admin").returncode, 0)
        token = ctl(cluster.endpoints(), *trust, "login", "nacos").stdout.strip()
        for node in cluster.nodes:
            wait_until(lambda: self.back_up(cluster, node.http_address, *trust, "--token", token,
                                            timeout="2").returncode == 0, "a backup")

    def test_behind_port_forwards_only_the_given_endpoints_are_used(self):
        cluster = self.begin()
        forwards = {node: self.enterContext(port_forward(node)) for node in cluster.nodes}
        done = self.back_up(cluster, forwards[self.follower_in(cluster)], timeout="1")
        self.assertIn(b"no endpoint is its leader", done.stderr)
        done = self.back_up(cluster, ",".join(forwards.values()))
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_rescue_finds_all_survivors_and_names_the_nodes_that_it_gives_up(self):
        cluster = self.begin(5)
        first, second, *lost = cluster.nodes
        for node in lost:
            node.kill()
        emptied = lost.pop()
        emptied.lose_data()
        emptied.start()
        wait_until(lambda: emptied.get_json("/admin/v1/node"), "node 5 responds")
        for node in (first, second):
            wait_until(lambda: node.get_json(f"/admin/v1/groups/{KV}/rescue")["quorum"] == "lost",
                       "no quorum")
        with port_forward(first) as only_first:
            done = ctl(only_first, "rescue", "--yes", timeout="2")
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertRegex(done.stderr, b"node 2: .*--endpoints")
        done = ctl(first.http_address, "rescue", "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, rb"kv +1, 2 +3, 4, 5 ")
        self.assertIn(f"Gives up node 5 at {emptied.peer_address} (it responds at ",
                      done.stderr.decode())
        for node in lost:
            self.assertIn(f"Gives up node {node.id} at {node.peer_address} ({node.http_address}: ",
                          done.stderr.decode())


class StaleAddressTest(unittest.TestCase):
    """Node 1 names an address for node 2 at which something else listens."""

    def requests_at(self, answers):
        with FakeNode(answers) as other, FakeNode([]) as first:
            first.answers = [self.identity(1, "127.0.0.1:710"),
                             (200, json.dumps({"data": [first.address, other.address]}).encode()),
                             self.identity(1, "127.0.0.1:710"), (404, b"")]
            ctl(first.address, "--token", "secret", "backup", "-")
        return [(path, headers["Authorization"]) for _, path, _, headers in other.requests]

    def identity(self, node, prefix):
        members = [{"id": i, "address": f"{prefix}{i}"} for i in (1, 2)]
        return 200, json.dumps({"id": node, "cluster": "troupe", "members": members}).encode()

    def test_another_program_gets_no_token(self):
        self.assertEqual(self.requests_at([(200, b"{}")]), [("/health/live", None)])

    def test_a_node_of_another_cluster_with_the_same_name_is_not_used(self):
        asked = self.requests_at([(200, b'{"status":"live"}'), self.identity(2, "127.0.0.1:720")])
        self.assertEqual([path for path, _ in asked], ["/health/live", "/admin/v1/node"])


if __name__ == "__main__":
    unittest.main()
