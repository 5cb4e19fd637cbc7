"""A sign-out ends one sign-in on all nodes, also across restarts."""

import unittest

from cluster import Cluster, Node
from http_client import Answer
from levels import HELD
from waiting import wait_until

AUTH = ("--auth", "--auth-token-key", "QUJD" * 16, "--auth-identity-key", "Troupe-Server",
        "--auth-identity-value", "swordfish")
LOGIN = "/nacos/v1/auth/login?username=nacos&password=secret"


def send(node: Node, method: str, target: str, headers: dict[str, str] | None = None) -> Answer:
    client = node.client()
    try:
        return client.request(method, target, None, headers or {})
    finally:
        client.close()


def wait_for_sign_outs(node: Node) -> None:
    """A new cluster may be ready before it has the level that records them."""
    identity = {"Troupe-Server": "swordfish"}
    level = wait_until(lambda: send(node, "POST", "/admin/v1/level", identity).json().get("level"),
                       "the program's feature level")
    wait_until(lambda: all(group["level"] == level for group in
                           send(node, "GET", "/admin/v1/groups", identity).json()["groups"]),
               "the newest level")


def sign_in(node: Node) -> dict[str, str]:
    """The headers that the console would send."""
    response = send(node, "POST", LOGIN + "&token=split")
    assert response.status == 200, response.body
    return {"accessToken": response.json()["accessToken"],
            "Cookie": response.headers["Set-Cookie"].partition(";")[0]}


class SignOutTest(unittest.TestCase):
    def begin(self, size: int, *flags: str) -> Cluster:
        cluster = self.enterContext(Cluster(size, (*AUTH, *flags)))
        cluster.start()
        made = send(cluster.nodes[0], "POST", "/nacos/v1/auth/users/admin?password=secret")
        self.assertEqual(made.status, 200, made.body)
        return cluster

    def test_only_that_sign_in_ends_on_every_node_and_stays_ended(self) -> None:
        cluster = self.begin(3)
        first, second, _ = cluster.nodes
        wait_for_sign_outs(second)
        earlier, ended, later = (sign_in(first) for _ in range(3))
        program = {"accessToken": send(first, "POST", LOGIN).json()["accessToken"]}
        self.assertEqual(send(second, "DELETE", "/admin/v1/sign-in", ended).status, 200)

        def wait_until_ended() -> None:
            for node in cluster.nodes:
                wait_until(lambda at=node: [send(at, "GET", "/admin/v1/me", each).status
                                            for each in (earlier, ended, later, program)]
                           == [200, 403, 200, 200], f"one ended sign-in on node {node.id}")

        wait_until_ended()
        self.assertNotIn(b"/admin/v1/sign-in",
                         send(second, "GET", "/admin/v1/activity", later).body)
        cluster.kill_all()
        cluster.start()
        wait_until_ended()

    def test_before_the_upgrade_is_finished_only_the_cookie_is_deleted(self) -> None:
        [node] = self.begin(1, *HELD).nodes
        signed_in = sign_in(node)
        response = send(node, "DELETE", "/admin/v1/sign-in", signed_in)
        self.assertEqual(response.json()["code"], "refused")
        name = signed_in["Cookie"].partition("=")[0]
        self.assertRegex(response.headers["Set-Cookie"], f"^{name}=;.*Max-Age=0$")
