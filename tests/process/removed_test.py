"""Nodes that were removed, and nodes that were replaced: what is said of them, and by whom."""

import unittest

from cluster import KV, Cluster, free_port
from ctl import ctl, ctl_json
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
        """{group: ids}, once nothing is under way."""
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


def says_removed(node):
    answer = ask(node, "/health/ready")
    return answer.status == 503 and f"{KV}: removed" in answer.json()["reasons"]


class RemovedTest(Members):
    CONFIGURATION = "/nacos/v1/cs/configs?dataId=d&group=g"

    def assert_out(self, node):
        """It lives, says that it was removed, and sends clients elsewhere."""
        wait_until(lambda: says_removed(node), f"node {node.id} says that it was removed")
        answer = wait_until(lambda: self.refusal(node), "no old configuration is shown")
        self.assertTrue(answer.json()["retriable"])
        status = ctl(node.http_address, "status")
        self.assertIn(f"{KV}: removed", status.stdout.decode())
        self.assertIn(f"group {KV}: this node was removed", node.log.read_text())
        self.assertTrue(node.is_running())

    def refusal(self, node):
        answer = ask(node, self.CONFIGURATION)
        return answer if answer.status == 503 else None

    def test_a_removed_node_says_so_and_clients_go_on_to_the_next_endpoint(self):
        first = self.cluster.leader_of(KV)
        client = first.client()
        self.assertEqual(client.request("POST", self.CONFIGURATION + "&content=old").status, 200)
        client.close()
        joins = self.cluster.add_node()
        joins.start()
        self.member(self.cluster.endpoints(), "add", "4", joins.peer_address, "--promote")
        leaves = next(node for node in self.cluster.nodes if node not in (first, joins))
        for node in (leaves, first):  # a follower hears nothing of its removal, a leader does
            self.member(self.cluster.endpoints(), "remove", str(node.id))
            self.assert_out(node)
            endpoints = f"{node.http_address},{self.others(node)}"
            done = ctl(endpoints, "kv", "put", "k", "v", timeout="10")
            self.assertEqual(done.returncode, 0, done.stderr.decode())
            self.member(endpoints, "remove", str(node.id))  # nothing to do, and that is found out
            groups = ctl_json(endpoints, "status")["groups"]
            self.assertTrue(all(group["leader"] for group in groups), groups)
        leaves.terminate()
        leaves.start()
        self.assert_out(leaves)
        self.member(self.others(leaves), "add", str(leaves.id), leaves.peer_address, "--promote")
        self.cluster.wait_ready([leaves])


class ReplacedTest(Members):
    size = 5

    def test_a_node_with_an_old_record_neither_ends_a_replaced_one_nor_stays_away(self):
        replaced, away = self.cluster.nodes[1], self.cluster.nodes[4]
        away.terminate()
        replaced.kill()
        replaced.lose_data()
        replaced.flags = ["--join"]
        replaced.start()
        endpoints = ",".join(node.http_address for node in self.cluster.nodes[:4])
        self.member(endpoints, "replace", str(replaced.id))
        for group in self.groups:  # nobody else could tell the one that was away
            self.cluster.transfer(group, replaced)
        away.start()
        self.cluster.wait_ready([away, replaced])
        self.assertTrue(replaced.is_running())


class ReplaceTest(Members):
    def lose(self, node):
        node.kill()
        node.lose_data()

    def test_a_lost_disk_is_replaced_whichever_is_there_first(self):
        node = self.cluster.nodes[1]
        everybody = {group: {1, 2, 3} for group in self.groups}
        others = self.others(node)
        self.assertIn("nothing to do", self.member(others, "replace", "2"))

        self.lose(node)
        node.flags = ["--join"]
        node.start()
        self.member(others, "replace", "2")
        self.assertEqual(self.voters(others), everybody)

        self.lose(node)
        unfinished = ctl(others, "member", "replace", "2", timeout="4")
        self.assertEqual(unfinished.returncode, 3)
        self.assertIn("waits for node 2", unfinished.stdout.decode())
        node.start()
        self.cluster.wait_ready([node])
        wait_until(lambda: self.voters(others) == everybody, "node 2 votes by itself")

    def test_a_lost_disk_decides_nothing_with_a_node_that_never_knew_it(self):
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
        """Node 2 without its data, not started, and a node 4 that never met them."""
        for group in self.groups:
            wait_until(lambda: all(node.group(group)["level"] >= 1 for node in self.cluster.nodes),
                       "the level at which members are known by their data")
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
                   or "node 2 was a member with other data" in joined.log.read_text(),
                   "node 4 takes or refuses node 2")
        self.assertEqual(ctl(joined.http_address, "kv", "put", "k", "v").returncode, 0)
        self.assertEqual(node.group(KV)["last"], 0)
        others = self.others(node)
        self.member(others, "replace", "2")
        self.assertEqual(self.voters(others), {group: {1, 2, 3, 4} for group in self.groups})

    def test_a_leader_that_never_met_a_lost_disk_refuses_the_empty_one(self):
        node, joined = self.lose_and_join()
        self.member(self.others(node), "add", "4", joined.peer_address, "--promote")
        self.cluster.transfer(KV, joined)
        node.start()
        self.assert_counts_only_once_replaced(node, joined)

    def test_a_node_that_met_the_empty_disk_first_refuses_it_once_it_votes(self):
        node, joined = self.lose_and_join()
        node.start()
        wait_until(lambda: "link to node 2 is up" in joined.log.read_text(), "the two meet")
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

    def test_a_disk_is_replaced_though_the_lost_one_had_seen_more_starts(self):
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

    def test_a_voter_that_is_not_there_holds_up_nobody_and_can_be_removed(self):
        away = self.cluster.nodes[2]
        away.terminate()
        others = self.others(away)
        nobody = self.cluster.add_node().peer_address
        self.cluster.nodes.pop()
        self.member(others, "add", "4", nobody, "--voter")
        self.assertEqual(ctl(others, "kv", "put", "k", "v").returncode, 0)
        self.member(others, "remove", "4")
        self.assertEqual(ctl(others, "kv", "put", "k", "v").returncode, 0)
        self.assertEqual(self.voters(others), {group: {1, 2, 3} for group in self.groups})


if __name__ == "__main__":
    unittest.main()
