"""An operator's tasks while tenants sign up and leave, with and without placement."""

import os
import shutil
import signal
import unittest

from actor_routes_test import request
from cluster import free_port
from ctl import ctl
from kinds_test import GROUPS, KindsCase
from levels import HELD
from programs import program
from sign_ups import SignUps
from waiting import wait_until


class WithSignUps(KindsCase):
    placed = False
    flags = ()

    def setUp(self):
        self.cluster = self.start(flags=self.flags, placed=self.placed)
        self.tenants = self.enterContext(SignUps(self.cluster.nodes[:2]))

    def member(self, *arguments):
        return self.ctl(self.cluster, "member", *map(str, arguments))

    def check(self, *ids):
        self.tenants.nodes = [node for node in self.cluster.nodes if node.id in ids]
        count = 3 if self.placed else len(ids)
        self.tenants.check(self, lambda voters: len(voters) == count and set(voters) <= set(ids))
        endpoints = ",".join(node.http_address for node in self.tenants.nodes)
        wait_until(lambda: ctl(endpoints, "doctor").returncode == 0, "no finding")

    def add_node(self, *flags):
        added = self.cluster.add_node()
        added.program = program("tenants")
        added.start()
        self.member("add", added.id, added.peer_address, *flags)
        self.tenants.await_steps()

    def exchange_a_node(self):
        self.add_node("--promote")
        self.member("remove", 3)
        self.cluster.nodes[2].kill()
        self.check(1, 2, 4)


class WithoutPlacement(WithSignUps):
    def test_a_new_node_takes_the_place_of_an_old_one(self):
        self.exchange_a_node()

    def test_a_node_that_is_down_is_removed(self):
        self.add_node("--voter")
        self.cluster.nodes[2].kill()
        self.member("remove", 3)
        self.check(1, 2, 4)

    def test_a_node_moves_to_another_address(self):
        moved = self.cluster.nodes[2]
        moved.terminate()
        self.tenants.await_steps()
        former, moved.peer_port = moved.peer_address, free_port()
        moved.members = moved.members.replace(former, moved.peer_address)
        moved.start()
        self.check(1, 2, 3)

    def test_a_lost_disk_is_replaced(self):
        lost = self.cluster.nodes[2]
        lost.kill()
        lost.lose_data()
        self.tenants.await_steps()
        if not self.placed:
            # The cluster finishes what an interrupted command has begun.
            self.assertIn("promoted automatically",
                          self.ctl(self.cluster, "member", "replace", "3", code=3, timeout="8"))
            self.tenants.await_steps()
        lost.start("--join")
        if self.placed:
            self.member("replace", 3)
        self.check(1, 2, 3)

    def test_each_node_restarts_in_turn(self):
        self.tenants.nodes = list(self.cluster.nodes)
        for node in self.cluster.nodes:
            self.ctl(self.cluster, "node", "can-stop", str(node.id), "--wait", "1m")
            node.terminate()
            self.tenants.await_steps()
            node.start()
            self.cluster.wait_ready()
        self.check(1, 2, 3)


class WithPlacement(WithoutPlacement):
    placed = True

    def test_a_drained_node_is_removed(self):
        self.add_node()
        self.ctl(self.cluster, "node", "drain", "3")
        self.member("remove", 3)
        self.cluster.nodes[2].kill()
        self.check(1, 2, 4)

    def test_a_node_is_stopped_while_placement_is_paused(self):
        stopped = self.cluster.nodes[2]
        self.ctl(self.cluster, "node", "can-stop", "3", "--wait", "1m")
        with self.tenants.only_writing():  # no group can be created during a pause
            self.ctl(self.cluster, "placement", "pause")
            stopped.terminate()
            self.tenants.await_steps()
            stopped.start()
            self.ctl(self.cluster, "placement", "resume")
        self.check(1, 2, 3)


class EnablingPlacement(WithSignUps):
    def test_the_groups_of_a_lost_node_are_rebuilt(self):
        self.add_node("--promote")
        self.ctl(self.cluster, "placement", "enable", "--repair-after", "2s")
        self.placed = True
        self.tenants.await_steps()
        self.cluster.nodes[2].kill()
        wait_until(lambda: all(3 not in group["voters"] for group in self.cluster.nodes[0].get_json(
            "/admin/v1/placement")["groups"]), "the repair")
        self.member("remove", 3)
        self.check(1, 2, 4)


class UpgradeWithoutPlacement(WithSignUps):
    flags = HELD

    def test_tenants_from_before_the_upgrade_follow_the_members(self):
        self.ctl(self.cluster, "finish-upgrade")
        self.exchange_a_node()


class UpgradeWithPlacement(UpgradeWithoutPlacement):
    placed = True


class ChangesOfSingleGroups(KindsCase):
    def voters(self, cluster, name):
        return [member["id"] for member in cluster.leader_of(name).group(name)["members"]
                if member["voter"]]

    def test_a_tool_adds_a_node_to_a_tenant_before_any_other_group(self):
        cluster = self.start()
        name, = self.fill(cluster, 1)
        added = cluster.add_node()
        added.program = program("tenants")
        added.start()
        self.ctl(cluster, "member", "add", "4", added.peer_address, "--promote", "--group", name)
        self.assertEqual(self.voters(cluster, name), [1, 2, 3, 4])

    def test_a_command_also_changes_a_tenant_that_was_changed_alone(self):
        cluster = self.start()
        name, = self.fill(cluster, 1)
        self.ctl(cluster, "member", "demote", "3", "--group", name)
        self.assertEqual(self.voters(cluster, name), [1, 2])
        self.ctl(cluster, "member", "promote", "3")
        self.assertEqual(self.voters(cluster, name), [1, 2, 3])


class Safeguards(KindsCase):
    def test_a_tenant_that_is_created_just_after_a_node_has_returned_has_three_voters(self):
        cluster = self.start(placed=True)
        first, _, absent = cluster.nodes
        absent.terminate()
        self.assertEqual(request(first, "PUT", GROUPS + "tenant:before").status, 200)
        absent.start()

        def has_reported():
            shown = first.get_json("/admin/v1/placement")["nodes"][2]
            return shown["state"] == "up" and shown["disk_free_bytes"] is not None

        wait_until(has_reported, "the node's report")
        self.assertEqual(request(first, "PUT", GROUPS + "tenant:after").status, 200)
        members = first.group("tenant:after")["members"]
        self.assertEqual([member["id"] for member in members if member["voter"]], [1, 2, 3])

    def test_a_node_that_is_rolled_back_does_not_empty_newer_tenants(self):
        cluster = self.start()
        keeper, rolled, absent = cluster.nodes
        self.ctl(cluster, "group", "create", "tenant:older")
        self.ctl(cluster, "group", "remove", "tenant:older")
        absent.kill()
        image = rolled.directory / "image"
        rolled.pause()
        shutil.copytree(rolled.data, image)
        rolled.process.send_signal(signal.SIGCONT)
        names = [f"tenant:{number:02}" for number in range(12)]
        for name in names:
            self.ctl(cluster, "group", "create", name)
            self.ctl(cluster, "group", "call", name, name)

        rolled.kill()
        # A snapshot of the machine keeps the creation time of this file.
        os.replace(rolled.data / "origin", image / "origin")
        rolled.lose_data()
        image.rename(rolled.data)
        wait_until(lambda: not any(keeper.group(name)["leader"] for name in names), "no leaders")
        rolled.start()
        absent.start()
        cluster.wait_ready()
        for name in names:
            self.assertEqual(self.ctl(cluster, "group", "query", name), name)

    def test_a_node_without_the_kind_neither_denies_its_groups_nor_gets_their_leaders(self):
        cluster = self.start(placed=True)
        name, *_ = self.fill(cluster, 6)
        node = cluster.nodes[0]
        node.kill()
        node.program = program("module_server")
        node.start()
        cluster.wait_ready()
        self.assertEqual(request(node, "GET", f"{GROUPS}{name}/query").status, 503)
        self.assertEqual(request(node, "GET", f"{GROUPS}tenant:none/query").status, 404)
        planned = node.get_json("/admin/v1/placement/plan")["transfers"]
        self.assertEqual([each for each in planned
                          if each["to"] == node.id and each["group"].startswith("tenant:")], [])

    def test_a_standby_that_wins_the_elections_hands_over_to_the_only_preferred_node(self):
        cluster = self.start()
        first, second, standby = cluster.nodes
        standby.kill()
        standby.start("--election-priority", "1")
        cluster.wait_ready()
        names = self.fill(cluster, 4)
        second.kill()
        for name in names:
            wait_until(lambda: request(first, "POST", f"{GROUPS}{name}/command", "x").status == 200,
                       "a write")
        first.kill()
        second.start()
        wait_until(lambda: all((second.group(name) or {}).get("role") == "leader"
                               for name in names), "the hand-over")


if __name__ == "__main__":
    unittest.main()
