"""A group's text command in a session."""

import unittest

from actor_routes_test import AUTH, request
from cluster import Cluster
from kinds_test import KindsCase
from levels import NEWEST_LEVEL, wait_for_level
from minimal_worker import described
from programs import program
from scripted_worker import ScriptedWorker
from waiting import wait_until

TENANT = "/admin/v1/groups/tenant:acme"


class CommandSessionsTest(unittest.TestCase):
    def setUp(self) -> None:
        cluster = self.enterContext(Cluster(1))
        [self.node] = cluster.nodes
        self.node.program = program("unruly_kind")
        cluster.start()
        self.assertEqual(request(self.node, "PUT", TENANT).status, 200)
        wait_for_level(cluster.nodes)

    def open_session(self) -> str:
        """The target of the session's command."""
        opened = request(self.node, "POST", TENANT + "/sessions", "")
        self.assertEqual(opened.status, 200, opened.body)
        return f"{TENANT}/command?session={opened.json()['session']}"

    def test_a_repeat_gets_the_processors_own_rejection(self) -> None:
        target = self.open_session()
        for text in ("invalid", "invalid", "note"):
            failure = request(self.node, "POST", target, text).json()
            self.assertEqual((failure["code"], failure["message"]),
                             ("invalid_argument", "that is no command"))

    def test_a_stored_rejection_is_not_retriable(self) -> None:
        target = self.open_session()
        request(self.node, "POST", target, "overloaded")
        self.assertEqual(request(self.node, "POST", target, "overloaded").json(),
                         {"code": "overloaded", "message": "it is too busy", "retriable": False,
                          "stored": True})

    def test_a_session_is_no_event_for_operators(self) -> None:
        self.assertEqual(request(self.node, "POST", self.open_session(), "note").status, 200)
        self.assertNotIn("/sessions", str(self.node.get_json("/admin/v1/activity")))

    def test_the_removal_of_an_app_named_sessions_is_an_event(self) -> None:
        ScriptedWorker(self.node, "sessions", "w", described())
        self.assertEqual(request(self.node, "DELETE", "/admin/v1/apps/sessions").status, 200)
        self.assertIn("DELETE /admin/v1/apps/sessions",
                      str(self.node.get_json("/admin/v1/activity")))


class OwnerTest(KindsCase):
    def test_a_user_can_neither_preempt_nor_read_the_session_of_another(self) -> None:
        cluster = self.enterContext(Cluster(1, AUTH))
        [node] = cluster.nodes
        node.program = program("unruly_kind")
        cluster.start()

        def sign_in(user: str) -> str:
            return str(self.ctl(cluster, "login", user, stdin=b"secret\n"))

        def bearer(token: str) -> dict[str, str]:
            return {"Authorization": "Bearer " + token}

        self.ctl(cluster, "user", "first-admin", stdin=b"secret\n")
        token = sign_in("nacos")
        admin = ("--token", token)
        self.ctl(cluster, *admin, "group", "create", "tenant:acme")
        for user in ("ann", "bob"):
            self.ctl(cluster, *admin, "user", "add", user, stdin=b"secret\n")
            self.ctl(cluster, *admin, "role", "grant", "service", user)
        self.ctl(cluster, *admin, "permission", "grant", "service", "@group:tenant:acme", "command")
        ann, bob = bearer(sign_in("ann")), bearer(sign_in("bob"))

        def levels() -> set[int]:
            listed = request(node, "GET", "/admin/v1/groups", None, bearer(token)).json()
            return {group["level"] for group in listed["groups"]}

        wait_until(lambda: levels() == {NEWEST_LEVEL}, "the newest level in all groups")
        session = request(node, "POST", TENANT + "/sessions", "", ann).json()["session"]
        target = f"{TENANT}/command?session={session}"
        for text in ("invalid", "note"):  # before the owner's command, and after it
            failure = request(node, "POST", target, "note", bob).json()
            self.assertEqual((failure["code"], failure["reason"]),
                             ("session_expired", "unknown_session"))
            self.assertEqual(request(node, "POST", target, text, ann).json()["message"],
                             "that is no command")


if __name__ == "__main__":
    unittest.main()
