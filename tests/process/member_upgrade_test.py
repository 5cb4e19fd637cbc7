"""Changes of members before, during and after an upgrade from the previous release, under load."""

import subprocess
import unittest

from cluster import KV, Cluster
from ctl import ctl, ctl_json
from levels import HELD, OLDEST_LIVE_LEVEL, wait_for_level
from load import Puts
from programs import PREVIOUS_RELEASE, program, released_program
from sign_ups import SignUps
from upgrade_test import DIRECTORY, NOTES_SERVER, has_adopted
from waiting import PATIENCE_S, wait_until


class MemberUpgradeTest(unittest.TestCase):
    def begin(self):
        self.old = released_program(self, PREVIOUS_RELEASE, *NOTES_SERVER)
        self.new = program("notes_server")
        self.cluster = self.enterContext(Cluster(3))
        for node in self.cluster.nodes:
            node.program = self.old
        self.cluster.start()
        wait_for_level(self.cluster.nodes, OLDEST_LIVE_LEVEL)
        wait_until(lambda: has_adopted(self.cluster.nodes[0]), "the directory's records")
        self.puts = Puts(self.cluster.nodes[:2], "k", threads=2)
        self.addCleanup(self.puts.stop)
        self.tenants = self.enterContext(SignUps(self.cluster.nodes[:2]))
        self.await_load()
        return list(self.cluster.nodes)

    def await_load(self):
        enough = len(self.puts.acknowledged) + 20
        wait_until(lambda: len(self.puts.acknowledged) > enough, "more writes")
        self.tenants.await_steps()

    def install(self, nodes, server, *flags):
        for node in nodes:
            self.assertEqual(node.terminate()[0], 0)
            node.program, node.flags = server, list(flags)
            node.start()
            self.cluster.wait_ready(self.cluster.running())
            self.await_load()

    def start_another(self, server, *flags):
        node = self.cluster.add_node(*flags)
        node.program = server
        node.start()
        return node

    def old_member(self, *arguments):
        tool = released_program(self, PREVIOUS_RELEASE, "troupectl")
        endpoints = ",".join(node.http_address for node in self.cluster.running())
        subprocess.run([tool, "--endpoints", endpoints, "--timeout", str(PATIENCE_S), "member",
                        *arguments], check=True, capture_output=True, timeout=2 * PATIENCE_S)

    def roles(self, group):
        """(voters, learners), according to node 1."""
        shown = self.cluster.nodes[0].get_json(f"/admin/v1/groups/{group}/members")["members"]
        return tuple([each["id"] for each in shown if each["role"] == role]
                     for role in ("voter", "learner"))

    def await_voters(self, *ids):
        for group in (KV, DIRECTORY):
            wait_until(lambda at=group: self.roles(at) == (list(ids), []), f"{group} on {ids}")

    def check_load(self, *ids):
        self.tenants.nodes = self.cluster.running()
        self.tenants.check(self, lambda voters: voters == list(ids))
        self.puts.stop()
        for node in self.cluster.nodes[:2]:
            self.assertEqual(self.puts.missing_on(node), set())

    def test_a_mixed_cluster_refuses_a_change_and_makes_it_after_a_rollback(self):
        first, second, third = nodes = self.begin()
        self.install([first], self.new, *HELD)
        added = self.cluster.add_node()
        for via in (first, second):
            for command in (("add", "4", added.peer_address), ("remove", "3"), ("replace", "3"),
                            ("demote", "3", "--group", KV)):
                done = ctl(via.http_address, "member", *command)
                self.assertEqual(done.returncode, 1, (command, done.stderr))
                self.assertIn(b"finish-upgrade", done.stderr)
        self.install([second, third], self.new, *HELD)
        self.assertEqual(ctl(first.http_address, "member", "demote", "3").returncode, 1)
        self.await_voters(1, 2, 3)

        self.install(nodes, self.old)
        added.program = self.old
        added.start()
        self.old_member("add", "4", added.peer_address, "--promote")
        self.await_voters(1, 2, 3, 4)
        self.check_load(1, 2, 3, 4)

    def test_a_node_that_is_lost_in_a_mixed_cluster_is_removed_and_replaced_afterwards(self):
        first, second, third = self.begin()
        self.install([first], self.new)
        # The directory and the oldest group follow the rules of different releases.
        for group in first.get_json("/admin/v1/groups")["groups"]:
            if "app" not in group:
                self.cluster.transfer(group["name"], second)
        ctl_json(first.http_address, "leader", "transfer", DIRECTORY, "--to", "1")
        third.kill()
        third.lose_data()
        self.await_load()
        ctl_json(first.http_address, "member", "remove", "3")
        self.await_voters(1, 2)

        self.install([second], self.new)
        wait_for_level([first, second])
        third.program = self.new
        third.start("--join")
        ctl_json(first.http_address, "member", "replace", "3", third.peer_address)
        self.await_voters(1, 2, 3)
        self.check_load(1, 2, 3)

    def test_an_upgrade_keeps_the_learners_and_the_differences_between_groups(self):
        first, *_ = self.begin()
        learner = self.start_another(self.old)
        self.old_member("add", "4", learner.peer_address)
        self.old_member("demote", "3", "--group", "nacos_config")
        before = {group: self.roles(group) for group in (KV, "nacos_config")}
        self.install(self.cluster.nodes, self.new)
        wait_for_level(self.cluster.nodes)
        self.await_load()
        self.assertEqual({group: self.roles(group) for group in before}, before)

        ctl_json(first.http_address, "member", "promote", "4")
        self.await_voters(1, 2, 3, 4)
        wait_until(lambda: self.roles("nacos_config") == ([1, 2, 4], [3]), "only node 4 changes")
        self.check_load(1, 2, 3, 4)

    def test_with_placement_a_mixed_cluster_exchanges_a_node_and_rolls_back(self):
        first, second, third = self.begin()
        ctl_json(first.http_address, "placement", "enable")
        self.install([first], self.new, *HELD)
        added = self.start_another(self.new, *HELD)
        ctl_json(first.http_address, "member", "add", "4", added.peer_address, "--promote")
        ctl_json(second.http_address, "member", "remove", "3")
        third.kill()
        self.install([first, added], self.old)
        self.await_voters(1, 2, 4)
        self.check_load(1, 2, 4)


if __name__ == "__main__":
    unittest.main()
