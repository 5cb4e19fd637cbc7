"""A processor is removed from the program: its group is reported, backed up and removable."""

import contextlib
import json
import os
import pathlib
import shutil
import unittest
from unittest import mock

from backup_schedule_test import AUTH
from cluster import KV, TAKES_NO_SHARE, Cluster
from ctl import ctl, ctl_json
from metrics_test import scraped
from port_forward import port_forward
from programs import program
from sharded_cluster import ShardedCluster
from waiting import wait_until

GROUP = "orders"


def restart(cluster, nodes, has_processor):
    """One after the other, as in a rolling upgrade."""
    for node in nodes:
        if node.is_running():
            node.terminate()
        node.program = program("orders_server") if has_processor else None
        node.start()
        wait_until(lambda n=node: n.get_json("/health/live"), f"node {node.id} live")
    cluster.wait_ready(nodes)


def call(cluster, method, what, body=None):
    client = cluster.leader_of(GROUP).client()
    reply = client.request(method, f"/admin/v1/groups/{GROUP}/{what}", body)
    client.close()
    assert reply.status == 200, reply.body
    return reply.body


def total(cluster):
    return int(call(cluster, "GET", "query?text="))


def unregistered(node):
    return [group["name"] for group in node.get_json("/admin/v1/groups").get("unregistered", [])]


class UnregisteredTest(unittest.TestCase):
    def start(self, size, has_processor):
        cluster = self.enterContext(Cluster(size, TAKES_NO_SHARE))
        restart(cluster, cluster.nodes, has_processor)
        return cluster

    def start_with_writes(self, size):
        cluster = self.start(size, has_processor=True)
        for _ in range(3):
            call(cluster, "POST", "command", "add")
        self.file = pathlib.Path(cluster.directory) / "backup"
        return cluster

    def assert_not_removed(self, cluster, node):
        done = ctl(cluster.nodes[0].http_address, "group", "remove", GROUP)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(f"node {node.id}:".encode(), done.stderr)
        self.assertEqual(unregistered(cluster.nodes[0]), [GROUP])

    def assert_incomplete(self, endpoints):
        done = ctl(endpoints, "--output", "json", "backup", self.file)
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertEqual(json.loads(done.stdout)["incomplete"], [GROUP])

    def test_no_node_is_given_up_unless_the_group_is_ignored(self):
        cluster = self.start_with_writes(3)
        restart(cluster, cluster.nodes, has_processor=False)
        with mock.patch.dict(os.environ, TROUPE_IGNORE=GROUP):
            self.assertEqual(ctl(cluster.endpoints(), "member", "replace", "3").returncode, 1)
        for command in "node can-stop 3", "member replace 3", "member remove 3":
            done = ctl(cluster.endpoints(), *command.split())
            self.assertEqual(done.returncode, 1, command)
            self.assertIn(f"--ignore {GROUP}".encode(), done.stdout + done.stderr)
        ctl_json(cluster.endpoints(), "placement", "enable")
        with contextlib.closing(cluster.nodes[0].client()) as client:
            refusal = client.request("POST", "/admin/v1/nodes/3/replace")
        self.assertIn(f"no node runs {GROUP}".encode(), refusal.body)
        for command in "node can-stop 3 --wait 30s", "member replace 3":
            ctl_json(cluster.endpoints(), *command.split(), "--ignore", GROUP)

    def test_a_node_without_a_replica_knows_of_an_unregistered_app_too(self):
        cluster = self.enterContext(ShardedCluster(4, shards=1))
        cluster.start()
        cluster.enable_placement()
        cluster.wait_settled()
        voters = cluster.shard_groups()["bank"]["voters"]
        asked, = (node for node in cluster.nodes if node.id not in voters)
        cluster.kill_all()
        for node in cluster.nodes:
            node.prefix.append("BANK_SHARDS=0")
        Cluster.start(cluster)
        wait_until(lambda: (shown := asked.get_json("/admin/v1/placement")) and
                   not shown["apps"][0]["nodes"], "no node registers the app")
        with contextlib.closing(asked.client()) as client:
            refusal = client.request("POST", f"/admin/v1/nodes/{voters[0]}/replace")
        self.assertIn(b"no node runs bank", refusal.body)

    def test_a_group_is_reported_and_removed_only_once_all_nodes_agree(self):
        cluster = self.start_with_writes(3)
        first, _, last = cluster.nodes
        restart(cluster, [first], has_processor=False)
        self.assert_not_removed(cluster, cluster.nodes[1])
        restart(cluster, cluster.nodes[1:], has_processor=False)

        self.assertIn(f"troupectl group remove {GROUP}", first.log.read_text())
        problems = first.get_json("/health/ready")["problems"]
        self.assertEqual([(p["group"], p["kind"]) for p in problems], [(GROUP, "unregistered")])
        self.assertIn(f'troupe_group_problem{{group="{GROUP}",kind="unregistered"}} 1',
                      scraped(first))
        status = ctl_json(cluster.endpoints(), "status")
        self.assertIn(f"unregistered: group {GROUP} on nodes", status["warnings"][0])
        self.assertNotIn(GROUP, json.dumps([status["problems"], status["groups"]]))
        self.assertIn(b"unregistered: ", ctl(cluster.endpoints(), "group", "show", GROUP).stdout)

        last.kill()
        self.assert_not_removed(cluster, last)
        last.start()
        # Until the links to the restarted node are up, it still counts as not responding.
        wait_until(lambda: ctl(first.http_address, "group", "remove", GROUP).returncode == 0,
                   "the removal")
        self.assertEqual([unregistered(node) for node in cluster.nodes], [[]] * 3)
        for name in (GROUP, KV):
            self.assertEqual(ctl(cluster.endpoints(), "group", "remove", name).returncode, 1)
        cluster.kill_all()
        restart(cluster, cluster.nodes, has_processor=True)
        self.assertEqual(total(cluster), 0)

    def test_a_backup_has_the_newest_replica_and_restore_reports_an_unregistered_group(self):
        cluster = self.start_with_writes(3)
        restart(cluster, cluster.nodes[:1], has_processor=False)
        call(cluster, "POST", "command", "add")
        restart(cluster, cluster.nodes[1:], has_processor=False)
        saved = ctl_json(cluster.endpoints(), "backup", self.file)
        self.assertEqual(saved["unregistered"], [GROUP])
        self.assertNotIn("incomplete", saved)
        with port_forward(cluster.nodes[0]) as only_first:
            self.assertNotIn("incomplete", ctl_json(only_first, "backup", self.file))
        for node in cluster.nodes[1:]:
            node.kill()
        done = ctl(cluster.endpoints(), "backup", "--group", GROUP, self.file)
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertIn(b"too few of its replicas respond", done.stderr)

        new = self.start(1, has_processor=False)
        for _ in range(2):  # the second run only compares
            restored = ctl_json(new.endpoints(), "restore", self.file)
            self.assertEqual(restored["not_restored"], [GROUP])
            self.assertIn(KV, [group["group"] for group in restored["groups"]])
        self.assertEqual(ctl(new.endpoints(), "restore", "--group", GROUP, self.file).returncode, 1)
        restart(new, new.nodes, has_processor=True)
        new.leader_of(GROUP)
        ctl_json(new.endpoints(), "restore", "--group", GROUP, self.file)
        self.assertEqual(total(new), 4)

    def test_restore_changes_nothing_if_the_target_has_no_processor_for_a_registered_group(self):
        ctl_json(self.start_with_writes(1).endpoints(), "backup", self.file)
        new = self.start(1, has_processor=False)
        done = ctl(new.endpoints(), "restore", self.file)
        self.assertEqual(done.returncode, 1)
        self.assertIn(GROUP.encode(), done.stderr)
        self.assertEqual(new.nodes[0].get_json("/health/restore")["state"], "none")

    def test_a_group_known_only_by_its_id_is_saved_restored_and_removed(self):
        cluster = self.start_with_writes(1)
        node = cluster.nodes[0]
        node.terminate()
        (node.data / "group-names").unlink()  # older releases do not write it
        restart(cluster, [node], has_processor=False)
        [placeholder] = unregistered(node)
        self.assertRegex(placeholder, "^unnamed-[0-9a-f]{16}$")
        ctl_json(cluster.endpoints(), "backup", self.file)
        ctl_json(cluster.endpoints(), "group", "remove", placeholder)
        self.assertEqual(unregistered(node), [])

        new = self.start(1, has_processor=True)
        self.assertNotIn("not_restored", ctl_json(new.endpoints(), "restore", self.file))
        self.assertEqual(total(new), 3)

    def test_a_backup_warns_of_writes_that_are_only_in_the_log(self):
        cluster = self.start_with_writes(1)
        node = cluster.nodes[0]
        node.terminate()
        shutil.copytree(node.data / "state", node.directory / "state")
        restart(cluster, [node], has_processor=True)
        call(cluster, "POST", "command", "add")
        node.terminate()
        # As after a crash before the state was written.
        shutil.rmtree(node.data / "state")
        (node.directory / "state").rename(node.data / "state")
        restart(cluster, [node], has_processor=False)
        self.assert_incomplete(cluster.endpoints())

    def test_removal_needs_an_administrator(self):
        with Cluster(1, (*AUTH, "--auth-token-key", "keys" * 16)) as cluster:
            cluster.start()
            client = cluster.nodes[0].client()
            self.assertEqual(client.request("DELETE", f"/admin/v1/groups/{GROUP}").status, 403)
            client.close()


if __name__ == "__main__":
    unittest.main()
