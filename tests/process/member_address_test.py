"""A node cannot be added or replaced at an address that belongs to another."""

import unittest

from cluster import Cluster, free_port
from ctl import ctl, ctl_json
from waiting import wait_until


class MemberAddressTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        self.cluster.start()

    def assert_rejected(self, why, *arguments):
        done = ctl(self.cluster.endpoints(), "member", *arguments)
        self.assertIn(done.returncode, (1, 2), done.stderr)
        self.assertIn(why, done.stderr.decode())

    def assert_mistakes_change_nothing(self):
        first, second, third = self.cluster.nodes
        for host in ("127.0.0.1", "LocalHost", "127.1"):
            self.assert_rejected("is the address of node 2", "add", "4",
                                 f"{host}:{second.peer_port}")
        self.assert_rejected("is the HTTP address of node 2", "add", "4", second.http_address)
        self.assert_rejected("not host:port", "add", "4", "127.0.0.1:0")
        third.kill()
        self.cluster.wait_ready([first, second])
        wait_until(lambda: first.get_json("/admin/v1/groups/kv/rescue")["lost"] == [3], "the loss")
        self.assert_rejected("is the address of node 2", "replace", "3", second.peer_address)
        self.assertEqual([node["id"] for node in first.get_json("/admin/v1/node")["members"]],
                         [1, 2, 3])

    def test_without_placement(self):
        address = f"127.0.0.1:{free_port()}"
        self.assert_rejected("is given for both", "change", f"add:4@{address}", f"add:5@{address}")
        self.assert_mistakes_change_nothing()

    def test_with_placement(self):
        at = self.cluster.endpoints()
        wait_until(lambda: ctl(at, "placement", "enable").returncode == 0, "placement")
        self.assert_mistakes_change_nothing()
        nodes = ctl_json(at, "placement", "show")["nodes"]
        self.assertEqual([node["id"] for node in nodes], [1, 2, 3])

    def test_one_change_may_hand_the_address_of_a_lost_node_to_a_new_one(self):
        lost, new = self.cluster.nodes[2], self.cluster.add_node()
        lost.kill()
        new.peer_port = lost.peer_port
        new.members = lost.members.replace(",3=", ",4=")
        new.start()
        ctl_json(self.cluster.endpoints(), "member", "change", f"add:4@{new.peer_address}",
                 "remove:3")
        self.cluster.wait_ready([new])


if __name__ == "__main__":
    unittest.main()
