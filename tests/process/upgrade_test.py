"""Nodes of a released version and of this one in one cluster: upgraded one by one, under load."""

import re
import subprocess
import unittest

import bank
from cluster import Cluster
from ctl import ctl, ctl_json
from load import Puts
from programs import released_servers
from sharded_cluster import ShardedCluster
from snapshot_test import contents_agree
from waiting import wait_until

NEWEST_LEVEL = 8
DIRECTORY = "cluster:directory"


def newest_level_of(server):
    """The first release has no levels, which counts as level 0."""
    usage = subprocess.run([server, "--help"], capture_output=True, text=True, check=True).stdout
    found = re.search(r"--level-max.*?\(0\s+to\s+(\d+)", usage, re.S)
    return int(found.group(1)) if found else 0


def levels_on(node):
    return {group.get("level", 0) for group in node.get_json("/admin/v1/groups")["groups"]}


def has_adopted(node):
    listed = [group["name"] for group in node.get_json("/admin/v1/groups")["groups"]]
    assert DIRECTORY not in listed
    shown = node.get_json("/admin/v1/placement") or {"groups": []}
    recorded = {group["name"]: group["voters"] for group in shown["groups"]}
    return all(recorded.get(name) == [1, 2, 3] for name in listed)


class FinishUpgradeTest(unittest.TestCase):
    def begin(self, level, size=3):
        cluster = self.enterContext(Cluster(size, ["--level-max", str(level)]))
        cluster.start()
        self.await_level(cluster.nodes, level)
        return cluster

    def await_level(self, nodes, level):
        for node in nodes:
            wait_until(lambda at=node: levels_on(at) == {level}, f"level {level} in all groups")

    def test_the_level_rises_without_a_restart_and_outlasts_the_old_setting(self):
        for level in range(NEWEST_LEVEL):
            with self.subTest(level=level):
                cluster = self.begin(level)
                first = cluster.nodes[0]
                for _ in range(2):
                    self.assertEqual(ctl_json(first.http_address, "finish-upgrade"),
                                     {"level": NEWEST_LEVEL})
                self.await_level(cluster.nodes, NEWEST_LEVEL)
                wait_until(lambda: has_adopted(first), "the directory has all nodes and groups")
                first.kill()
                first.start()
                cluster.wait_ready()
                self.assertIn(f"level-max = {level} has no effect", first.log.read_text())
                cluster.kill_all()

    def test_nothing_changes_while_a_node_is_down_or_a_level_is_named(self):
        cluster = self.begin(2)
        first, second, third = cluster.nodes
        client = first.client()
        self.addCleanup(client.close)
        for query, body in (("?level=2", ""), ("", '{"level":2}')):
            self.assertEqual(client.request("POST", "/admin/v1/level" + query, body).status, 400)
        third.kill()
        done = ctl(first.http_address, "finish-upgrade", timeout="3")
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertIn(b"no response from node 3", done.stderr)
        third.start()
        cluster.wait_ready()
        for node in (first, second, third):
            self.assertEqual(levels_on(node), {2})

    def test_a_node_with_a_new_disk_and_the_old_setting_joins(self):
        cluster = self.begin(1)
        ctl_json(cluster.endpoints(), "finish-upgrade")
        replaced = cluster.nodes[2]
        replaced.kill()
        replaced.lose_data()
        ctl(cluster.endpoints(), "member", "remove", "3")
        replaced.start("--join")
        ctl_json(cluster.endpoints(), "member", "add", "3", replaced.peer_address, "--promote")
        self.await_level([replaced], NEWEST_LEVEL)
        wait_until(lambda: has_adopted(replaced), "node 3 has the directory")

    def test_a_node_of_another_cluster_does_not_raise_the_level(self):
        cluster = self.begin(1)
        other = cluster.add_node()
        other.members, other.flags = f"4={other.peer_address}", []
        other.start()
        cluster.wait_ready([other])
        self.await_level([other], NEWEST_LEVEL)
        ctl_json(cluster.endpoints(), "member", "add", "4", other.peer_address)
        self.assert_level_outlasts_rejections(cluster.nodes[:3], 1)

    def test_a_node_of_a_former_cluster_at_the_same_addresses_does_not_raise_the_level(self):
        """It dials the new nodes, which record its storage ID. An old one names its level."""
        for program in (None, *released_servers(self, "642b8d90")):
            cluster = self.enterContext(Cluster(4))
            *reinstalled, leftover = cluster.nodes
            for node in cluster.nodes:
                node.program = program
            cluster.start()
            self.await_level([leftover], 2 if program else NEWEST_LEVEL)
            cluster.kill_all()
            for node in reinstalled:
                node.lose_data()
                node.log.unlink()
                node.members = node.members.rpartition(",")[0]
                node.program, node.flags = None, ["--level-max", "1"]
                node.start()
            cluster.wait_ready(reinstalled)
            self.await_level(reinstalled, 1)
            leftover.start()
            ctl_json(reinstalled[0].http_address, "member", "add", "4", leftover.peer_address)
            self.assert_level_outlasts_rejections(reinstalled, 1)
            cluster.kill_all()

    def assert_level_outlasts_rejections(self, nodes, level):
        for node in nodes:
            wait_until(lambda at=node: "node 4 rejects this node" in str(
                at.get_json("/admin/v1/conflicts")), "a rejection by node 4")
        ctl_json(nodes[0].http_address, "member", "remove", "4")
        for node in nodes:
            self.assertNotIn("moves to feature level", node.log.read_text())
            self.assertEqual(levels_on(node), {level})

    def test_an_app_that_waited_for_level_2_works_right_after_the_command(self):
        cluster = self.enterContext(ShardedCluster(3, flags=["--level-max", "1"]))
        Cluster.start(cluster)
        self.await_level(cluster.nodes, 1)
        self.assertIn("troupectl finish-upgrade", bank.status(cluster.nodes[0])["problem"])
        cluster.ctl("finish-upgrade")
        for count, node in enumerate(cluster.nodes, 1):
            bank.call(node, "a", "deposit", amount=1)
            self.assertEqual(bank.call(node, "a", "audit")["balance"], count)

    def test_a_single_node_raises_its_level(self):
        cluster = self.begin(2, size=1)
        ctl_json(cluster.endpoints(), "finish-upgrade")
        self.assertEqual(levels_on(cluster.nodes[0]), {NEWEST_LEVEL})
        events = cluster.nodes[0].get_json("/admin/v1/activity")["nodes"][0]["events"]
        self.assertIn(("level", str(NEWEST_LEVEL)), [(e["kind"], e["value"]) for e in events])


class UpgradeTest(unittest.TestCase):
    def test_a_cluster_is_upgraded_rolled_back_and_upgraded_again_without_losing_a_write(self):
        for release in released_servers(self):
            with self.subTest(released=str(release)):
                self.upgrade(release)

    def upgrade(self, released):
        with Cluster() as cluster:
            first, second, third = cluster.nodes
            for node in cluster.nodes:
                node.program = released
            cluster.start()
            puts = Puts(cluster.nodes, "k", threads=4)
            self.wait_for_writes(puts)
            old_level = newest_level_of(released)
            self.wait_for_level(cluster, old_level)
            held = ["--level-max", str(old_level)]
            # Halfway, and back. While one old node runs, the level stays even without the flag.
            self.replace(first, None, held, puts)
            self.replace(second, None, [], puts)
            self.wait_for_level(cluster, old_level)
            if third.get_json("/admin/v1/activity") is None:
                self.assertIn(3, first.get_json("/admin/v1/activity")["missing"])
            if old_level < 2:
                self.assertEqual(second.group(DIRECTORY)["last"], 0)
            for node in (second, first):
                self.replace(node, released, [], puts)
            # With the flag, a rollback stays possible after the last node.
            for node in cluster.nodes:
                self.replace(node, None, held, puts)
            self.wait_for_level(cluster, old_level)
            self.replace(third, released, [], puts)
            if old_level < NEWEST_LEVEL:
                for node, why in ((first, b"on node 3"), (third, b"at the endpoint")):
                    self.assertIn(b"an older release runs " + why,
                                  ctl(node.http_address, "finish-upgrade").stderr)
            self.replace(third, None, held, puts)
            self.wait_for_level(cluster, old_level)
            ctl_json(first.http_address, "finish-upgrade")
            self.wait_for_level(cluster, NEWEST_LEVEL)
            wait_until(lambda: has_adopted(first), "the directory has all nodes and groups")
            self.wait_for_writes(puts)
            puts.stop()
            for node in cluster.nodes:
                self.assertEqual(puts.missing_on(node), set())
            wait_until(lambda: contents_agree(cluster.nodes), "equal contents")
            if old_level < NEWEST_LEVEL:
                self.assert_no_rollback(third, released)

    def wait_for_level(self, cluster, level):
        for node in cluster.nodes:
            wait_until(lambda at=node: levels_on(at) == {level}, f"level {level} in all groups")

    def replace(self, node, program, flags, puts):
        self.assertEqual(node.terminate()[0], 0)
        node.program, node.flags = program, flags
        node.start()
        wait_until(node.is_ready, f"node {node.id} ready")
        self.wait_for_writes(puts)

    def wait_for_writes(self, puts):
        enough = len(puts.acknowledged) + 200
        wait_until(lambda: len(puts.acknowledged) > enough, "more writes")

    def assert_no_rollback(self, node, released):
        """The old program reports that it cannot read the directory, and changes nothing."""
        node.terminate()
        node.program, node.flags = released, []
        tried = subprocess.run(node.command(), capture_output=True, text=True, timeout=60,
                               check=False)
        self.assertNotEqual(tried.returncode, 0)
        self.assertIn(f"format version {2 + NEWEST_LEVEL}", tried.stdout + tried.stderr)
        node.program = None
        node.start()
        wait_until(node.is_ready, "the node ready again with its own version")


if __name__ == "__main__":
    unittest.main()
