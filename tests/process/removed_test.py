"""Removed and replaced nodes: what they and their peers report."""

import unittest

from cluster import KV, Cluster, free_port
from ctl import ctl, ctl_json
from levels import wait_for_level
from waiting import PATIENCE_S, wait_until

REPLACED_IN_TIME = str(PATIENCE_S)


class Members(unittest.TestCase):
    size = 3

    def setUp(self):
        self.cluster = self.enterContext(Cluster(self.size))
        self.cluster.start()
        shown = self.cluster.nodes[0].get_json("/admin/v1/groups")["groups"]
        self.groups = [group["name"] for group in shown]

    def member(self, endpoints, *arguments):
        done = ctl(endpoints, "member", *arguments, timeout=REPLACED_IN_TIME)
        self.assertEqual(done.returncode, 0, done.stdout.decode() + done.stderr.decode())
        return done.stdout.decode()

    def others(self, node):
        return ",".join(each.http_address for each in self.cluster.nodes if each is not node)

    def voters(self, endpoints):
        """{group: voter ids}, for the groups with no change in progress."""
        shown = ctl_json(endpoints, "member", "list")["groups"]
        return {group["group"]: {each["id"] for each in group["members"]
                                 if each["role"] == "voter"}
                for group in shown if not group["joint"] and group["committed"]}


def ask(node, target):
    client = node.client()
    try:
        return client.request("GET", target)
    finally:
        client.close()


def reports_removed(node):
    answer = ask(node, "/health/ready")
    return answer.status == 503 and f"{KV}: removed" in answer.json()["reasons"]


class RemovedTest(Members):
    CONFIGURATION = "/nacos/v1/cs/configs?dataId=d&group=g"

    def assert_removed(self, node):
        """The node keeps running, reports its removal, and makes clients try another node."""
        wait_until(lambda: reports_removed(node), f"node {node.id} reports its removal")
        answer = wait_until(lambda: self.rejection(node), "no old configuration is shown")
        self.assertTrue(answer.json()["retriable"])
        status = ctl(node.http_address, "status")
        self.assertIn(f"{KV}: removed", status.stdout.decode())
        self.assertIn(f"group {KV}: this node was removed", node.log.read_text())
        self.assertTrue(node.is_running())

    def rejection(self, node):
        answer = ask(node, self.CONFIGURATION)
        return answer if answer.status == 503 else None

    def test_a_removed_node_reports_it_and_clients_use_the_next_endpoint(self):
        first = self.cluster.leader_of(KV)
        client = first.client()
        self.assertEqual(client.request("POST", self.CONFIGURATION + "&content=old").status, 200)
        client.close()
        joins = self.cluster.add_node()
        joins.start()
        self.member(self.cluster.endpoints(), "add", "4", joins.peer_address, "--promote")
        leaves = next(node for node in self.cluster.nodes if node not in (first, joins))
        for node in (leaves, first):  # only a leader receives its own removal
            self.member(self.cluster.endpoints(), "remove", str(node.id))
            self.assert_removed(node)
            endpoints = f"{node.http_address},{self.others(node)}"
            done = ctl(endpoints, "kv", "put", "k", "v", timeout="10")
            self.assertEqual(done.returncode, 0, done.stderr.decode())
            self.member(endpoints, "remove", str(node.id))  # a repeated removal succeeds
            groups = ctl_json(endpoints, "status")["groups"]
            self.assertTrue(all(group["leader"] for group in groups), groups)
        leaves.terminate()
        leaves.start()
        self.assert_removed(leaves)
        self.member(self.others(leaves), "add", str(leaves.id), leaves.peer_address, "--promote")
        self.cluster.wait_ready([leaves])


class ReplacedTest(Members):
    size = 5

    def test_a_node_with_a_stale_peer_record_rejoins_and_does_not_stop_a_replaced_node(self):
        replaced, stale = self.cluster.nodes[1], self.cluster.nodes[4]
        stale.terminate()
        replaced.kill()
        replaced.lose_data()
        replaced.flags = ["--join"]
        replaced.start()
        endpoints = ",".join(node.http_address for node in self.cluster.nodes[:4])
        self.member(endpoints, "replace", str(replaced.id))
        for group in self.groups:  # so that only this node can update the stale one
            self.cluster.transfer(group, replaced)
        stale.start()
        self.cluster.wait_ready([stale, replaced])
        self.assertTrue(replaced.is_running())


class ReplaceTest(Members):
    def lose(self, node):
        node.kill()
        node.lose_data()

    def test_a_lost_disk_is_replaced_whether_the_node_or_the_command_starts_first(self):
        node = self.cluster.nodes[1]
        all_voters = {group: {1, 2, 3} for group in self.groups}
        others = self.others(node)
        self.assertIn("nothing to do", self.member(others, "replace", "2"))

        self.lose(node)
        node.flags = ["--join"]
        node.start()
        self.assertNotIn("nothing to do", self.member(others, "replace", "2"))
        self.assertEqual(self.voters(others), all_voters)

        self.lose(node)
        unfinished = ctl(others, "member", "replace", "2", timeout="4")
        self.assertEqual(unfinished.returncode, 3, unfinished.stderr)
        self.assertIn("waiting for node 2", unfinished.stdout.decode())
        node.start()
        self.cluster.wait_ready([node])
        wait_until(lambda: self.voters(others) == all_voters, "node 2 votes by itself")

    def test_an_emptied_node_forms_no_majority_with_a_node_that_never_knew_it(self):
        first, lost, third = self.cluster.nodes
        lost.terminate()
        joined = self.cluster.add_node()
        joined.start()
        self.member(self.others(lost), "add", "4", joined.peer_address, "--promote")
        self.member(self.others(lost), "remove", "3")
        self.cluster.wait_ready([first, joined])
        joined.terminate()
        lost.start()
        self.cluster.wait_ready([first, lost])
        self.assertEqual(ctl(first.http_address, "kv", "put", "k", "v").returncode, 0)
        first.terminate()
        self.lose(lost)
        lost.flags = ["--join"]
        lost.members = ",".join(f"{node.id}={node.peer_address}" for node in (first, lost, joined))
        lost.start()
        joined.start()
        wait_until(lambda: joined.get_json("/health/live") is not None, "the node is up")
        alone = ctl(joined.http_address, "kv", "put", "k", "other", timeout="10")
        self.assertNotEqual(alone.returncode, 0)
        first.start()
        self.cluster.wait_ready([first, joined])
        self.assertEqual(ctl(joined.http_address, "kv", "get", "k").stdout.decode().strip(), "v")

    def lose_and_join(self):
        """Returns node 2, emptied and not started, and a node 4 that never saw its old data."""
        wait_for_level(self.cluster.nodes)
        node = self.cluster.nodes[1]
        self.lose(node)
        joined = self.cluster.add_node()
        joined.start()
        node.flags, node.members = joined.flags, joined.members
        return node, joined

    def assert_counts_only_once_replaced(self, node, joined):
        self.cluster.wait_ready([joined])
        wait_until(lambda: ask(node, "/health/live").status == 200, "node 2 is up")
        wait_until(lambda: node.group(KV)["last"] > 0
                   or "node 2 was a member with different data" in joined.log.read_text(),
                   "node 4 accepts or rejects node 2")
        self.assertEqual(ctl(joined.http_address, "kv", "put", "k", "v").returncode, 0)
        self.assertEqual(node.group(KV)["last"], 0)
        others = self.others(node)
        self.member(others, "replace", "2")
        self.assertEqual(self.voters(others), {group: {1, 2, 3, 4} for group in self.groups})

    def test_a_leader_that_never_saw_the_lost_disk_rejects_the_empty_one(self):
        node, joined = self.lose_and_join()
        self.member(self.others(node), "add", "4", joined.peer_address, "--promote")
        self.cluster.transfer(KV, joined)
        node.start()
        self.assert_counts_only_once_replaced(node, joined)

    def test_a_node_that_saw_the_empty_disk_first_rejects_it_once_it_is_a_voter(self):
        node, joined = self.lose_and_join()
        node.start()
        wait_until(lambda: "link to node 2 is up" in joined.log.read_text(), "a link")
        self.member(self.others(node), "add", "4", joined.peer_address, "--promote")
        moved = ctl(self.others(node), "leader", "transfer", KV, "--to", "4")
        self.assertEqual(moved.returncode, 0, moved.stderr.decode())
        self.assert_counts_only_once_replaced(node, joined)

    def test_a_node_joins_although_every_disk_in_the_history_was_replaced(self):
        for node in self.cluster.nodes:
            self.lose(node)
            node.flags = ["--join"]
            node.start()
            self.member(self.cluster.endpoints(), "replace", str(node.id))
            self.cluster.wait_ready()
        joined = self.cluster.add_node()
        joined.start()
        self.member(self.cluster.endpoints(), "add", "4", joined.peer_address, "--promote")
        self.cluster.wait_ready()

    def test_a_replaced_node_keeps_its_own_address_whichever_the_log_has(self):
        node = self.cluster.nodes[1]
        self.lose(node)
        before, node.peer_port = node.peer_address, free_port()
        node.members = node.members.replace(before, node.peer_address)
        node.flags = ["--join"]
        node.start()
        self.member(self.others(node), "replace", "2")
        self.cluster.wait_ready([node])
        self.assertEqual(node.group(KV)["members"][1]["address"], node.peer_address)

    def test_a_disk_is_replaced_although_the_lost_one_had_a_higher_start_count(self):
        node = self.cluster.nodes[1]
        for _ in range(2):
            node.terminate()
            node.start()
            self.cluster.wait_ready([node])
        self.lose(node)
        node.flags = ["--join"]
        node.start()
        self.member(self.others(node), "replace", "2")
        self.cluster.wait_ready([node])

    def test_a_voter_that_never_starts_blocks_nothing_and_can_be_removed(self):
        stopped = self.cluster.nodes[2]
        stopped.terminate()
        others = self.others(stopped)
        unused = self.cluster.add_node().peer_address
        self.cluster.nodes.pop()
        self.member(others, "add", "4", unused, "--voter")
        self.assertEqual(ctl(others, "kv", "put", "k", "v").returncode, 0)
        self.member(others, "remove", "4")
        self.assertEqual(ctl(others, "kv", "put", "k", "v").returncode, 0)
        self.assertEqual(self.voters(others), {group: {1, 2, 3} for group in self.groups})


if __name__ == "__main__":
    unittest.main()
