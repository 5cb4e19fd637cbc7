"""troupectl finds the other nodes from one endpoint: docs/reference/conventions.md#connecting."""

import json
import os
import select
import socket
import unittest
from unittest import mock

from backup_schedule_test import AUTH
from cluster import KV, Cluster
from ctl import ctl
from fake_node import FakeNode
from port_forward import port_forward
from tls_files import secure
from waiting import wait_until

ADDRESSES = "/nacos/v1/core/cluster/simple/nodes"


def await_announcements(cluster):
    for node in cluster.nodes:
        wait_until(lambda: node.get_json(ADDRESSES)["data"] == cluster.endpoints().split(","),
                   f"node {node.id} knows all HTTP addresses")


class DiscoveryTest(unittest.TestCase):
    """`erase` fails unless it reaches every node."""

    def begin(self, size=3):
        cluster = self.enterContext(Cluster(size))
        cluster.start()
        await_announcements(cluster)
        return cluster

    @mock.patch.dict(os.environ, TROUPE_PASSWORD="open sesame")
    def test_all_nodes_are_found_with_tls_and_accounts(self):
        cluster = self.enterContext(Cluster(3, (*AUTH, "--auth-token-key", "abcd" * 16)))
        trust = ("--tls-authority", secure(cluster).file)
        cluster.start()
        self.assertEqual(ctl(cluster.endpoints(), *trust, "user", "first-admin").returncode, 0)
        token = ctl(cluster.endpoints(), *trust, "login", "nacos").stdout.strip()
        for node in cluster.nodes:
            wait_until(lambda: ctl(node.http_address, *trust, "--token", token,
                                   "erase").returncode == 0, "an erasure")

    def test_behind_port_forwards_only_the_given_endpoints_are_used(self):
        cluster = self.begin()
        forwards = [self.enterContext(port_forward(node)) for node in cluster.nodes]
        done = ctl(forwards[0], "erase", timeout="1")
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertIn(b"incomplete: node 2", done.stderr)
        done = ctl(",".join(forwards), "erase")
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
            self.assertRegex(ctl(only_first, "rescue").stderr, rb"kv +1, 2 +3, 4, 5 ")
        done = ctl(first.http_address, "rescue", "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, rb"kv +1, 2 +3, 4, 5 ")
        self.assertIn(f"Gives up node 5 at {emptied.peer_address} (it responds at ",
                      done.stderr.decode())
        for node in lost:
            self.assertIn(f"Gives up node {node.id} at {node.peer_address} ({node.http_address}: ",
                          done.stderr.decode())


class AdvertisedAddressTest(unittest.TestCase):
    """Node 1 lists an address for node 2, and troupectl has a token."""

    LIVE = (200, b'{"status":"live"}')
    DENIED = (403, b"{}")
    anonymous_answer = DENIED

    def identity(self, node, prefix="127.0.0.1:710"):
        members = [{"id": i, "address": f"{prefix}{i}"} for i in (1, 2)]
        return 200, json.dumps({"id": node, "cluster": "troupe", "members": members}).encode()

    def list_address(self, address, states=("UP",), token="secret"):
        """Runs a backup. The last state repeats."""
        with FakeNode([]) as first:
            def listing(state):
                nodes = [{"address": at, "state": its, "extendInfo": {"nodeId": i}}
                         for i, at, its in ((1, first.address, "UP"), (2, address, state))]
                return 200, json.dumps({"data": nodes}).encode()

            listings = [listing(state) for state in states]

            def answer():
                path = first.requests[-1][1]
                if token and not first.requests[-1][-1]["Authorization"]:
                    return self.anonymous_answer
                if path == "/nacos/v1/core/cluster/nodes":
                    return listings.pop(0) if len(listings) > 1 else listings[0]
                return self.identity(1) if path == "/admin/v1/node" else (404, b"")

            first.next_answer = answer
            ctl(first.address, *(["--token", token] if token else []), "backup", "-", timeout="3")

    def tokens_at(self, answers, states=("UP",)):
        """Of each request that the listed address receives."""
        with FakeNode(answers) as other:
            self.list_address(other.address, states)
        return [headers["Authorization"] for *_, headers in other.requests]

    def test_a_member_gets_the_token_once_the_first_node_is_in_contact_with_it(self):
        tokens = self.tokens_at([self.LIVE, self.DENIED, self.identity(2)], ("STARTING", "UP"))
        self.assertEqual(tokens[:3], [None, None, "Bearer secret"])

    def test_a_guessed_or_outdated_address_is_not_contacted(self):
        for state in ("STARTING", "SUSPICIOUS", "DOWN"):
            self.assertEqual(self.tokens_at([self.LIVE, self.DENIED], [state]), [], state)

    def test_another_program_gets_no_token(self):
        for answer in ((200, b"{}"), self.DENIED, self.LIVE):
            self.assertEqual(set(self.tokens_at([answer])), {None}, answer)

    def test_a_node_of_another_cluster_with_the_same_name_gets_no_token(self):
        tokens = self.tokens_at([self.LIVE, self.identity(2, "127.0.0.1:720")])
        self.assertEqual(set(tokens), {None})

    def test_a_copy_of_the_cluster_without_accounts_gets_no_token(self):
        for answer in (self.DENIED, (503, b"{}")):
            self.anonymous_answer = answer
            self.assertEqual(set(self.tokens_at([self.LIVE, self.identity(2)])), {None}, answer)

    def test_without_tls_a_token_for_loopback_stays_there(self):
        # With a zone, ::1 counts as another machine's address, although it leads to this socket.
        try:
            other = self.enterContext(socket.create_server(("::1", 0), family=socket.AF_INET6))
        except OSError:
            self.skipTest("no IPv6 on loopback")
        address = f"[::1%{socket.if_nametoindex('lo')}]:{other.getsockname()[1]}"
        for token, is_contacted in (("secret", False), (None, True)):
            self.list_address(address, token=token)
            self.assertEqual(bool(select.select([other], [], [], 0)[0]), is_contacted)


if __name__ == "__main__":
    unittest.main()
