"""Group problems in troupectl status and group show."""

import json
import unittest

from ctl import ctl, ctl_json
from fake_node import FakeNode

OLD_GROUP = {"name": "orders", "available": True, "leader": {"id": 1, "address": "a:1"},
             "role": "leader", "transferring_to": None, "members": [], "pending": 0,
             **dict.fromkeys(["term", "first", "commit", "applied", "stable", "last"], 1)}


def new_group(kind, **more):
    return {**OLD_GROUP, "role": "follower", "processor_exceptions": 0,
            "version": {"active": 2, "lowest": 1, "highest": 3, "pinned": 2},
            "problems": [{"kind": kind, "index": 7, "term": 2, "message": "why\x1b[2J"}], **more}


class NodeWithGroup(FakeNode):
    def __init__(self, node_id, group):
        super().__init__([])
        self.bodies = {"/admin/v1/node": {"id": node_id}, "/health/ready": {"status": "ready"},
                       "/admin/v1/groups": {"node": node_id, "groups": [group]},
                       "/admin/v1/groups/orders": group}

    def next_answer(self):
        return 200, json.dumps(self.bodies.get(self.requests[-1][1], {})).encode()


class ProblemsTest(unittest.TestCase):
    def endpoints(self, *groups):
        return ",".join(self.enterContext(NodeWithGroup(node_id, group)).address
                        for node_id, group in enumerate(groups, 1))

    def test_a_followers_problem_is_shown_although_the_leader_has_none(self):
        endpoints = self.endpoints(OLD_GROUP, new_group("suspended"), new_group("suspended"))
        for command, code in ((("status", "--check"), 1), (("group", "show", "orders"), 0)):
            done = ctl(endpoints, *command)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(b"suspended: group orders on nodes 2, 3: why", done.stdout)
            self.assertNotIn(b"\x1b", done.stdout)

    def test_warnings_do_not_fail_the_check(self):
        endpoints = self.endpoints(new_group("not_founded", leader=None, processor_exceptions=4))
        status = ctl_json(endpoints, "status", "--check")
        self.assertEqual([line.split(":")[0] for line in status["warnings"]],
                         ["not_founded", "exceptions"])
        self.assertIn(b"2 (supports 1 to 3, pinned to 2)",
                      ctl(endpoints, "group", "show", "orders").stdout)


if __name__ == "__main__":
    unittest.main()
