"""troupectl user, role and permission, starting from a cluster without an administrator."""

import contextlib
import json
import os
import subprocess
import unittest
from unittest import mock

from cluster import Cluster
from programs import program
from waiting import PATIENCE_S

KEY = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0"
AUTH = ("--auth", "--auth-token-key", KEY, "--auth-identity-key", "Troupe-Server",
        "--auth-identity-value", "swordfish")


class CtlAccountsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, AUTH))
        self.cluster.start()
        self.token = ""

    def run_ctl(self, *arguments, code=0, stdin=b""):
        environment = dict(os.environ, TROUPE_ENDPOINTS=self.cluster.endpoints(),
                           TROUPE_TOKEN=self.token)
        done = subprocess.run([program("troupectl"), *arguments], input=stdin, env=environment,
                              capture_output=True, timeout=PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout.decode() + done.stderr.decode()

    def log_in(self, user, password):
        self.token = self.run_ctl("login", user, stdin=password).strip()

    def test_the_first_administrator_is_created_and_manages_the_other_accounts(self):
        self.assertIn("see troupectl login", self.run_ctl("status", code=1))
        # As an editor on Windows saves it.
        self.assertEqual(self.run_ctl("user", "first-admin", stdin=b"\xef\xbb\xbfsecret\r\n"),
                         "administrator nacos\n")
        self.assertIn("administrator already exists",
                      self.run_ctl("user", "first-admin", stdin=b"other", code=1))
        self.log_in("nacos", b"secret\n")
        self.run_ctl("user", "add", "ann", stdin=b"better")
        self.assertIn("already exist", self.run_ctl("user", "add", "ann", stdin=b"x", code=1))
        self.run_ctl("role", "grant", "reader", "ann")
        self.run_ctl("permission", "grant", "reader", "public:*:config/*", "r")
        self.run_ctl("config", "put", "app", stdin=b"text")
        users = json.loads(self.run_ctl("--output", "json", "user", "list"))["users"]
        self.assertEqual({user["username"]: user["roles"] for user in users},
                         {"ann": ["reader"], "nacos": ["ROLE_ADMIN"]})
        self.assertIn("public:*:config/*", self.run_ctl("permission", "list"))
        self.log_in("ann", b"better")
        self.assertEqual(self.run_ctl("config", "get", "app"), "text")
        self.run_ctl("config", "put", "app", stdin=b"new", code=1)
        self.run_ctl("user", "list", code=1)
        self.log_in("nacos", b"secret")
        self.run_ctl("permission", "revoke", "reader", "public:*:config/*", "r")
        self.run_ctl("role", "revoke", "reader", "ann")
        self.assertNotIn("reader", self.run_ctl("role", "list"))
        self.run_ctl("user", "password", "ann", stdin=b"newer")
        self.log_in("ann", b"newer")
        self.run_ctl("config", "get", "app", code=1)
        self.log_in("nacos", b"secret")
        self.run_ctl("user", "delete", "ann")
        self.assertNotIn("ann", self.run_ctl("user", "list"))

    def test_a_password_loses_its_byte_order_mark_and_line_ending(self):
        self.run_ctl("user", "first-admin", stdin=b"secret")
        self.log_in("nacos", b"secret")
        password = "pw\u4e0a\U0001f3ad"
        for number, encoding in enumerate(("utf-8", "utf-8-sig")):
            self.run_ctl("user", "add", f"u{number}", stdin=f"{password}\r\nx\r\n".encode(encoding))
            self.run_ctl("login", f"u{number}", stdin=password.encode())
        self.token = f"\ufeff{self.token}\r"
        with mock.patch.dict(os.environ, TROUPE_PASSWORD="\ufeffof-bob\r"):
            self.run_ctl("user", "add", "bob")
        self.run_ctl("login", "bob", stdin=b"of-bob")

    def test_a_password_that_cannot_be_decoded_is_not_set(self):
        self.assertIn("line 1, column 4",
                      self.run_ctl("user", "first-admin", stdin=b"caf\xe9\n", code=2))
        # What a shell leaves of a UTF-16 file.
        with mock.patch.dict(os.environb, {b"TROUPE_PASSWORD": b"\xff\xfesecret"}):
            self.assertIn("TROUPE_PASSWORD: line 1, column 1",
                          self.run_ctl("user", "first-admin", code=2))

    def test_a_password_that_was_stored_with_a_line_ending_is_not_tried(self):
        with contextlib.closing(self.cluster.nodes[0].client()) as client:
            reply = client.request("POST", "/nacos/v1/auth/users/admin?password=secret%0D")
        self.assertEqual(reply.status, 200)
        with mock.patch.dict(os.environ, TROUPE_PASSWORD="secret\r"):
            self.assertIn("wrong user name or password", self.run_ctl("login", "nacos", code=1))


if __name__ == "__main__":
    unittest.main()
