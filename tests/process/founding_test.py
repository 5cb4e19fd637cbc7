"""A cluster bootstraps with all of its nodes, and never a second time beside existing data."""

import shutil
import unittest

from cluster import KV, Cluster
from ctl import ctl
from http_client import kv_target
from programs import PREVIOUS_RELEASE, released_program
from waiting import wait_until


def request(node, method, target, body=None):
    client = node.client()
    try:
        return client.request(method, target, body)
    finally:
        client.close()


def put(node, value=b"kept"):
    wait_until(lambda: request(node, "PUT", kv_target("k"), value).status == 200, "a write")


def get(node):
    def read():
        response = request(node, "GET", kv_target("k"))
        return response if response.status in (200, 404) else None

    return wait_until(read, "a read").body


def waits_to_be_added(node):
    return f"{KV}: waits to be added".encode() in request(node, "GET", "/health/ready").body


class FoundingTest(unittest.TestCase):
    def test_a_new_cluster_waits_for_all_of_its_nodes_and_logs_the_missing_ones(self):
        with Cluster() as cluster:
            first, second, third = cluster.nodes
            first.start()
            second.start()
            missing = f"missing: node 3 ({third.peer_address})"
            wait_until(lambda: missing in first.log.read_text(), "the missing node named")
            self.assertIsNone(first.get_json("/health/ready"))
            third.start()
            cluster.wait_ready()

    def test_a_skipped_node_joins_by_itself(self):
        with Cluster() as cluster:
            first, second, third = cluster.nodes
            first.start("--begin-incomplete")
            second.start()
            cluster.wait_ready([first, second])
            put(first)
            third.start()
            cluster.wait_ready()
            self.assertEqual(get(third), b"kept")

    def test_empty_nodes_beside_data_wait_to_be_added_without_join(self):
        with Cluster() as cluster:
            first, *others = cluster.nodes
            all_members = first.members
            first.members = f"1={first.peer_address}"
            first.start()
            cluster.wait_ready([first])
            put(first)
            first.terminate()
            first.members = all_members
            for node in cluster.nodes:
                node.start()
            cluster.wait_ready([first])
            for node in others:
                wait_until(lambda n=node: waits_to_be_added(n), f"node {node.id} waits")
            for node in others:
                added = ctl(first.http_address, "member", "add", str(node.id), node.peer_address,
                            "--promote")
                self.assertEqual(added.returncode, 0, added.stderr)
            cluster.wait_ready()
            self.assertEqual([get(node) for node in cluster.nodes], [b"kept"] * 3)

    def test_a_wiped_initial_member_whose_list_is_stale_waits_to_be_added(self):
        with Cluster(1) as cluster:
            cluster.start()
            first, second = cluster.nodes[0], cluster.add_node()
            second.start()
            added = ctl(first.http_address, "member", "add", "2", second.peer_address, "--promote")
            self.assertEqual(added.returncode, 0, added.stderr)
            wait_until(lambda: (second.data / "lineage").exists(), "the cluster ID")
            first.kill()
            first.lose_data()
            first.start()
            wait_until(lambda: waits_to_be_added(first), "node 1 waits")

    def test_begin_incomplete_does_not_override_a_node_that_rejects(self):
        with Cluster() as cluster:
            cluster.start()
            others = cluster.nodes[1:]
            for node in others:
                node.kill()
                node.lose_data()
                node.log.unlink()
            for node in others:
                node.start("--begin-incomplete")
            for node in others:
                wait_until(lambda n=node: waits_to_be_added(n), f"node {node.id} waits")
            cluster.kill_all()
            for node in others:
                node.start("--begin-incomplete")
            for node in others:
                wait_until(lambda n=node: waits_to_be_added(n), f"node {node.id} still waits")
                self.assertNotIn("--begin-incomplete", node.log.read_text())

    def test_nodes_that_were_founded_separately_keep_their_own_data(self):
        with Cluster(2) as cluster:
            both = cluster.nodes[0].members
            for node in cluster.nodes:
                node.members = f"{node.id}={node.peer_address}"
            cluster.start()
            for node in cluster.nodes:
                put(node, bytes([node.id]))
                node.terminate()
                node.members = both
            cluster.start()
            first, second = cluster.nodes
            wait_until(lambda: first.get_json("/admin/v1/conflicts")["conflicts"], "a conflict")
            ctl(first.http_address, "member", "add", "2", second.peer_address, "--group", KV,
                timeout="2")
            put(first, b"later")
            self.assertEqual(get(second), bytes([2]))
            self.assertEqual(second.group(KV)["leader"]["id"], 2)

    def test_a_restarted_node_accepts_the_process_that_its_peer_accepts(self):
        with Cluster() as cluster:
            cluster.start()
            first, second, original = cluster.nodes
            original.terminate()
            clone = cluster.add_node()
            shutil.copytree(original.data, clone.data)
            clone.id, clone.flags = original.id, []
            clone.members = original.members.replace(original.peer_address, clone.peer_address)
            clone.start()
            cluster.wait_ready([clone])
            first.kill()
            original.start()
            first.start()
            cluster.wait_ready([first])
            rejected = f"runs at {clone.peer_address}, and {original.peer_address} runs with a copy"
            wait_until(lambda: rejected in first.log.read_text(), "the original is rejected")
            put(first)
            self.assertEqual(get(clone), b"kept")
            self.assertFalse(original.is_ready())
            cluster.wait_ready([second])

    def test_nodes_of_the_previous_release_and_of_this_version_found_a_cluster_together(self):
        server = released_program(self, PREVIOUS_RELEASE)
        for released in (1, 2):
            with self.subTest(released=released), Cluster() as cluster:
                for node in cluster.nodes[:released]:
                    node.program = server
                cluster.start()
                put(cluster.nodes[2])
                self.assertEqual(get(cluster.nodes[0]), b"kept")


if __name__ == "__main__":
    unittest.main()
