"""How troupectl reads credentials, what ends a token, and what a node without the accounts says."""

import json
import os
import pathlib
import tempfile
import unittest
import urllib.parse
from unittest import mock

from cluster import Cluster
from ctl import ctl, ctl_json
from ctl_accounts_test import AUTH
from fake_node import FakeNode
from programs import ROOT
from waiting import wait_until

TABLE = json.loads((ROOT / "tests/sdk/access_cases.json").read_text())


class ReadingTest(unittest.TestCase):
    def setUp(self):
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "secret"
        self.node = self.enterContext(FakeNode([(403, b"")]))

    def test_credentials_are_read_as_the_table_shared_with_the_sdks_says(self):
        for row in TABLE["credentials"]:
            self.node.requests.clear()
            self.file.unlink(missing_ok=True)
            if "file" in row or "hex" in row:
                self.file.write_bytes(row.get("file", "").encode()
                                      or bytes.fromhex(row.get("hex", "")))
            variables = {name: value.replace("FILE", str(self.file))
                         for name, value in row["variables"].items()}
            options = [f"--{name.replace('_', '-')}={value.replace('FILE', str(self.file))}"
                       for name, value in row.get("options", {}).items()]
            command = ("login", "ann") if "PASSWORD" in str(variables) else ("kv", "get", "a")
            with self.subTest(row), mock.patch.dict(os.environ, variables):
                done = ctl(self.node.address, *options, *command)
                self.assertEqual(done.returncode, 2 if "error" in row else 1, done.stderr)
                seen = [urllib.parse.parse_qs(body.decode())["password"][0] if body
                        else headers.get("Authorization", "").removeprefix("Bearer ")
                        for *_, body, headers in self.node.requests]
                self.assertEqual(seen, [row["token"]] if "token" in row
                                 else row.get("passwords", []))

    def test_a_token_file_is_read_again_and_its_last_token_outlasts_a_gap(self):
        self.file.write_text("t1")
        steps = [("", 503), ("t2", 503), ("", 403)]

        def next_answer():
            text, status = steps.pop(0)
            self.file.write_text(text)
            return status, b""

        self.node.next_answer = next_answer
        ctl(self.node.address, "--token-file", self.file, "kv", "get", "a")
        self.assertEqual([headers["Authorization"] for *_, headers in self.node.requests],
                         ["Bearer t1", "Bearer t1", "Bearer t2"])


def status_with(node, token):
    client = node.client()
    try:
        return client.request("GET", "/admin/v1/me", None, {"accessToken": token}).status
    finally:
        client.close()


class TokensTest(unittest.TestCase):
    def start(self, size=1, flags=()):
        self.cluster = self.enterContext(Cluster(size, (*AUTH, *flags)))
        self.cluster.start()
        self.assertEqual(ctl(self.cluster.endpoints(), "user", "first-admin",
                             stdin=b"secret").returncode, 0)
        self.admin = self.log_in("nacos", b"secret")

    def log_in(self, user, password):
        done = ctl(self.cluster.endpoints(), "login", user, stdin=password)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().strip()

    def administer(self, *arguments, stdin=b"", code=0):
        done = ctl(self.cluster.endpoints(), "--token", self.admin, *arguments, stdin=stdin)
        self.assertEqual(done.returncode, code, done.stderr)
        return (done.stdout + done.stderr).decode().strip()

    def assert_working(self, tokens, *names):
        for node in self.cluster.nodes:
            self.assertEqual({name: status_with(node, token) for name, token in tokens.items()},
                             {name: 200 if name in names else 403 for name in tokens})

    def test_no_restore_brings_back_a_token_that_has_ended(self):
        self.start()
        first, second = (os.path.join(self.cluster.directory, name) for name in ("first", "second"))
        self.administer("user", "add", "ann", stdin=b"one")
        self.administer("user", "add", "bob", stdin=b"one")
        tokens = {"admin": self.admin, "ann 1": self.log_in("ann", b"one"),
                  "bob": self.log_in("bob", b"one"),
                  "bob's": self.administer("token", "create", "bob", "a"),
                  "revoked": self.administer("token", "create", "nacos", "revoked"),
                  "kept": self.administer("token", "create", "nacos", "kept")}
        self.administer("backup", first)
        self.administer("token", "revoke", "nacos", "revoked")
        self.administer("user", "delete", "bob")
        self.administer("user", "password", "ann", stdin=b"two")
        tokens["ann 2"] = self.log_in("ann", b"two")
        tokens["later"] = self.administer("token", "create", "nacos", "later")
        self.administer("backup", second)

        restore = ("restore", "--replace", "--accounts")
        self.assertIn("troupectl token list", self.administer(*restore, first))
        tokens["ann 3"] = self.log_in("ann", b"one")
        self.assert_working(tokens, "admin", "kept", "later", "ann 3")
        self.administer(*restore, second)
        self.cluster.nodes[0].terminate()
        self.cluster.start()
        self.assert_working(tokens, "admin", "kept", "later")
        listed = ctl_json(self.cluster.endpoints(), "--token", tokens["kept"], "token", "list")
        self.assertEqual([row["name"] for row in listed["tokens"]], ["kept", "later"])

        self.start(3)
        self.assert_working(tokens)
        self.administer("restore", "--replace", "--user", "nacos", first, stdin=b"secret")
        tokens["new"] = self.log_in("ann", b"one")
        self.assert_working(tokens, "new")

    def test_a_node_that_waits_to_be_added_sends_clients_to_another(self):
        self.start()
        token = self.administer("token", "create", "nacos", "a")
        empty = self.cluster.add_node(*AUTH)
        empty.start()
        wait_until(lambda: empty.get_json("/health/live"), "the node listens")
        self.assertEqual(status_with(empty, token), 503)
        self.assertEqual(status_with(empty, self.admin), 503)
        both = f"{empty.http_address},{self.cluster.nodes[0].http_address}"
        self.assertEqual(ctl(both, "login", "nacos", stdin=b"secret").returncode, 0)
        done = ctl(both, "--token", token, "member", "add", "2", empty.peer_address)
        self.assertEqual(done.returncode, 0, done.stderr)
        wait_until(lambda: status_with(empty, token) == 200, "the node has the accounts")
        self.assertEqual(status_with(empty, token + "0"), 403)


if __name__ == "__main__":
    unittest.main()
