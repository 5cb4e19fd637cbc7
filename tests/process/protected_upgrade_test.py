"""A protected cluster of the previous release upgrades node by node, with unchanged settings."""

import contextlib
import unittest

from accounts_test import ask
from cluster import Cluster
from ctl import ctl
from levels import HELD, NEWEST_LEVEL, OLDEST_LIVE_LEVEL
from native_link import NativeLink
from programs import PREVIOUS_RELEASE, released_program
from protected_cluster import AUTH, ProtectedClusterCase
from tls_files import secure
from waiting import PATIENCE_S, wait_until


class ProtectedUpgradeTest(ProtectedClusterCase):
    def begin_old(self, cluster):
        self.old = released_program(self, PREVIOUS_RELEASE)
        self.settings = {node: list(node.flags) for node in cluster.nodes}
        for node in cluster.nodes:
            node.program = self.old
        nodes = self.begin(cluster)
        self.wait_for_level(OLDEST_LIVE_LEVEL)
        return nodes

    def install(self, server, *flags, nodes=None):
        for node in nodes or self.cluster.nodes:
            node.program = server
            self.roll([*self.settings[node], *flags], [node])
            self.assert_protected()

    def wait_for_level(self, level):
        def has_level(node):
            shown = ask(node, "GET", "/admin/v1/groups", accessToken=self.token).json()
            return {group["level"] for group in shown["groups"]} == {level}

        wait_until(lambda: all(map(has_level, self.cluster.nodes)), f"level {level}")

    def test_a_cluster_with_auth_upgrades_rolls_back_and_then_requires_proofs(self):
        first, _, third = nodes = self.begin_old(self.enterContext(Cluster(3, AUTH)))
        self.install(None, *HELD)
        self.assert_exits(third, HELD, "--auth: ")
        self.install(self.old, nodes=nodes[::-1])
        self.wait_for_level(OLDEST_LIVE_LEVEL)

        self.install(None, *HELD)
        done = ctl(first.http_address, "--token", self.token, "finish-upgrade")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.wait_for_level(NEWEST_LEVEL)
        self.assert_protected()
        with contextlib.closing(NativeLink(first, node_id=third.id)) as without_proof:
            self.assertIn(b"must prove the identity secret", without_proof.rejection.message)

    def test_a_cluster_with_auth_and_tls_upgrades_and_keeps_both(self):
        cluster = self.enterContext(Cluster(3, AUTH))
        secure(cluster)
        *_, third = self.begin_old(cluster)
        self.install(None)
        self.wait_for_level(NEWEST_LEVEL)
        self.assert_exits(third, AUTH, "--tls-certificate: ")

    def test_a_node_that_loses_auth_with_its_upgrade_is_rejected_and_exits(self):
        *others, third = self.begin_old(self.enterContext(Cluster(3, AUTH)))
        self.install(None, nodes=others)
        third.program = None
        self.restart(third, [])
        self.assertEqual(third.process.wait(PATIENCE_S), 3)
        self.assertIn("--auth ", third.log_tail(3))
        self.install(None, nodes=[third])

    def test_an_empty_node_of_this_release_joins_nodes_that_cannot_prove(self):
        first, *_ = self.begin_old(self.enterContext(Cluster(3, AUTH)))
        added = self.cluster.add_node(*AUTH)
        added.start()
        # Only with placement can this troupectl add a node through the previous release.
        wait_until(lambda: ctl(first.http_address, "--token", self.token, "placement",
                               "enable").returncode == 0, "placement")
        done = ctl(first.http_address, "--token", self.token, "member", "add", "4",
                   added.peer_address, "--promote")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assert_protected()


if __name__ == "__main__":
    unittest.main()
