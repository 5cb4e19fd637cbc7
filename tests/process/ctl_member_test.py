"""troupectl member against nodes that fail on demand: what is tried again, and what is said."""

import json
import unittest

from ctl import ctl
from fake_node import FakeNode

COMMITTED = (200, b'{"committed":true}')


def shown(*roles, joint=False, committed=True, role="leader"):
    """GET …/members: `roles` are those of the members 1, 2, …; None is nobody."""
    members = [{"id": i, "address": f"h:{i}", "role": each, "match": 7, "next": 8,
                "state": "replicate", "active": True}
               for i, each in enumerate(roles, 1) if each is not None]
    return (200, json.dumps({"group": "kv", "leader": None, "role": role, "joint": joint,
                             "committed": committed, "members": members}).encode())


def error(status, code, retriable=False):
    return (status, json.dumps({"code": code, "message": "so it is",
                                "retriable": retriable}).encode())


def knows(*ids):
    """GET /admin/v1/node"""
    members = [{"id": i, "address": f"h:{i}"} for i in ids]
    return (200, json.dumps({"id": 1, "members": members}).encode())


GROUPS = (200, b'{"node":1,"groups":[{"name":"kv"},{"name":"strings"}]}')
# A removal from all groups also looks for unregistered ones, on every node.
SURVEY = [GROUPS, knows(), GROUPS]
# Before a node is added or removed, troupectl asks each endpoint whether it is that node.
SELF = knows()
PENDING = error(409, "change_pending")
BEHIND = error(409, "not_caught_up")


class Member(unittest.TestCase):
    def run_ctl(self, answers, *arguments, code=0, **more):
        """What was printed, and the bodies that were posted."""
        with FakeNode(answers) as node:
            done = ctl(node.address, *arguments, **more)
        self.assertEqual(done.returncode, code, done.stderr.decode())
        self.stderr = done.stderr.decode()
        posts = [(path, body) for method, path, body, _ in node.requests if method == "POST"]
        self.targets = [path for path, _ in posts]
        return done.stdout.decode(), [json.loads(body or "null") for _, body in posts]

    def test_a_node_is_added_as_a_learner(self):
        said, posted = self.run_ctl([SELF, PENDING, COMMITTED], "member", "add", "4", "h:4",
                                    "--group", "kv")
        self.assertEqual(said, "kv: added 4 as a learner\n")
        self.assertEqual(posted, [{"changes": [{"op": "add", "id": 4, "address": "h:4"}]}] * 2)
        self.assertEqual(self.targets, ["/admin/v1/members?group=kv",
                                        "/admin/v1/members?group=kv&resume=true"])

    def test_a_node_is_added_as_a_voter_when_asked(self):
        said, posted = self.run_ctl([SELF, PENDING, COMMITTED], "member", "add", "4", "h:4",
                                    "--voter", "--group", "kv")
        self.assertEqual(said, "kv: added 4, which becomes a voter once it has caught up\n")
        self.assertTrue(posted[0]["changes"][0]["voter"])

    def test_all_groups_are_changed_at_once_when_none_is_named(self):
        said, _ = self.run_ctl([*SURVEY, SELF, PENDING, COMMITTED, knows(1)],
                               "member", "remove", "3")
        self.assertEqual(said, "kv: removed 3\nstrings: removed 3\n")
        self.assertEqual(self.targets, ["/admin/v1/members", "/admin/v1/members?resume=true"])

    def test_an_endpoint_that_does_not_apply_a_removal_is_named(self):
        self.run_ctl([*SURVEY, SELF, PENDING, COMMITTED, knows(3)], "member", "remove", "3")
        self.assertRegex(self.stderr, r"127.0.0.1:\d+ has not applied the removal of node 3")

    def test_a_step_is_repeated_after_every_error_that_may_pass(self):
        answers = [PENDING, error(503, "no_leader", True), error(504, "outcome_unknown"), COMMITTED]
        said, posted = self.run_ctl(answers, "member", "demote", "2", "--group", "kv")
        self.assertEqual((said, len(posted)), ("kv: demoted 2\n", 4))

    def test_promotion_waits_until_the_learner_has_caught_up(self):
        said, posted = self.run_ctl([SELF, PENDING, COMMITTED, BEHIND, PENDING, COMMITTED],
                                    "member", "add", "2", "h:2", "--promote", "--group", "kv")
        self.assertEqual(said, "kv: added 2, which is now a voter\n")
        self.assertEqual([each["changes"][0]["op"] for each in posted],
                         ["add", "add", "promote", "promote", "promote"])

    def test_a_learner_that_does_not_catch_up_ends_with_3(self):
        self.run_ctl([BEHIND], "member", "promote", "2", "--group", "kv", code=3, timeout="0.25")
        self.assertIn("not_caught_up: so it is", self.stderr)

    def test_a_change_that_does_not_finish_ends_with_4(self):
        self.run_ctl([PENDING], "member", "demote", "3", "--group", "kv", code=4, timeout="0.35")
        self.assertIn("again to resume", self.stderr)

    def test_a_change_that_has_been_made_is_nothing_to_do(self):
        said, _ = self.run_ctl([COMMITTED], "member", "promote", "2", "--group", "kv")
        self.assertEqual(said, "kv: nothing to do\n")

    def test_a_refusal_is_final(self):
        said, posted = self.run_ctl([GROUPS, error(422, "refused")], "member", "demote", "1",
                                    code=1)
        self.assertEqual((said, len(posted)), ("", 1))

    def test_a_node_of_the_previous_release_is_named_as_the_cause(self):
        self.run_ctl([GROUPS, error(405, "method_not_allowed")], "member", "demote", "1", code=1)
        self.assertIn("older release", self.stderr)

    def test_json_has_a_result_for_each_group(self):
        for answers, code, result, why in (
                ([PENDING, COMMITTED], 0, "done", None), ([COMMITTED], 0, "already", None),
                ([error(400, "invalid_argument")], 1, "failed", "invalid_argument: so it is")):
            said, _ = self.run_ctl([GROUPS, *answers], "--output", "json", "member", "demote", "1",
                                   code=code)
            self.assertEqual(json.loads(said), {"groups": [
                {"group": group, "result": result, "error": why} for group in ("kv", "strings")]})

    def test_several_changes_go_in_one_request(self):
        said, posted = self.run_ctl([SELF, SELF, PENDING, COMMITTED], "member", "change",
                                    "add-voter:4@h:4", "remove:2", "--transition", "explicit",
                                    "--group", "kv")
        self.assertEqual(said, "kv: changed add-voter:4@h:4 remove:2; to end the joint "
                               "configuration: troupectl member leave-joint\n")
        self.assertEqual(posted[0], {"transition": "explicit", "changes": [
            {"op": "add", "id": 4, "address": "h:4", "voter": True}, {"op": "remove", "id": 2}]})

    def test_a_joint_configuration_is_left(self):
        said, posted = self.run_ctl([PENDING, COMMITTED], "member", "leave-joint", "--group", "kv")
        self.assertEqual((said, posted[0]), ("kv: left\n", {"changes": []}))

    def test_members_are_listed(self):
        listed = shown("voter", "learner", joint=True)
        said, _ = self.run_ctl([listed], "member", "list", "--group", "kv")
        self.assertEqual(said.splitlines()[1].split(),
                         ["kv", "(joint)", "1", "h:1", "voter", "replicate", "7", "8", "yes"])
        said, _ = self.run_ctl([listed], "--output", "json", "member", "list", "--group", "kv")
        self.assertEqual(json.loads(said), {"groups": [json.loads(listed[1])]})

    def test_usage_errors_end_with_2(self):
        for arguments in (["member"], ["member", "add", "4"], ["member", "add", "0", "h:4"],
                          ["member", "add", "4", "h:4", "--voter", "--promote"],
                          ["member", "change"], ["member", "change", "kill:4"],
                          ["member", "change", "remove:4", "--transition", "slow"],
                          ["member", "remove", "9223372036854775808"]):
            self.assertEqual(ctl("127.0.0.1:1", *arguments).returncode, 2, arguments)


if __name__ == "__main__":
    unittest.main()
