"""How troupectl restore verifies hashes, and a restore that is killed while accounts change."""

import json
import os
import pathlib
import subprocess
import time
import unittest
from unittest import mock

from backup_schedule_test import AUTH
from backup_test import restored
from cluster import KV, Cluster
from ctl import ctl, ctl_json, start_ctl
from fake_node import FakeNode
from http_client import kv_target
from waiting import wait_until

VERIFIED = b"every endpoint has these hashes"


class RestoredNode(FakeNode):
    """Reports every restore as done. `answers` are its responses to requests for a hash."""

    hashing_s = 0
    verified_at = None

    def next_answer(self):
        if self.verified_at and self.requests[-1][:2] == ("GET", "/admin/v1/restore"):
            asked = next(body for method, _, body, _ in self.requests if method == "POST")
            return 200, json.dumps({"backup": json.loads(asked)["backup"], "verified": [
                {"group": KV, "index": self.verified_at}]}).encode()
        if not self.requests[-1][1].endswith("/content"):
            return 200, b'{"state":"done","backup":""}'
        time.sleep(self.hashing_s)
        return super().next_answer()


class HashesTest(unittest.TestCase):
    def setUp(self):
        self.old = self.enterContext(Cluster(1))
        self.old.start()
        self.file = pathlib.Path(self.old.directory) / "backup"

    def save(self):
        """Makes a backup, and returns the response with its hash."""
        saved = ctl_json(self.old.endpoints(), "backup", "--group", KV, self.file)
        return 200, json.dumps(saved["groups"][0]).encode()

    def test_one_endpoint_without_the_hash_fails_the_command(self):
        good = self.enterContext(RestoredNode([self.save()]))
        for answer, advice in (((200, b'{"hash":"0"}'), "has the hash 0 at .*with --replace"),
                               (None, "was not compared.*without --replace")):
            with RestoredNode([answer]) as bad:
                done = ctl(f"{good.address},{bad.address}", "--output", "json", "restore",
                           self.file, timeout="2")
            self.assertEqual(done.returncode, 4, done.stderr)
            self.assertRegex(done.stderr.decode(), "(?s)" + advice)
            self.assertIn(bad.address, done.stderr.decode())

    def test_a_write_right_after_the_restore_does_not_fail_the_verification(self):
        self.save()
        with Cluster(3) as new:
            new.start()
            self.assertNotIn("written_since", ctl_json(new.endpoints(), "restore", self.file))
            ctl_json(new.endpoints(), "kv", "put", "later", "1")
            # Without --replace the command only compares, so the write certainly comes first.
            self.assertEqual(ctl_json(new.endpoints(), "restore", self.file)["written_since"], [KV])

    def test_later_writes_excuse_only_replicas_that_are_past_the_restore_and_agree(self):
        self.save()
        for index, content, code in ((12, "a", 0), (12, "b", 4), (10, "b", 4), (9, "b", 4)):
            answers = [[(200, json.dumps({"index": i, "hash": h}).encode())]
                       for i, h in ((12, "a"), (index, content))]
            with RestoredNode(answers[0]) as first, RestoredNode(answers[1]) as second:
                first.verified_at = 10
                done = ctl(f"{first.address},{second.address}", "restore", self.file, timeout="1")
            self.assertEqual(done.returncode, code, (index, content, done.stderr))

    def test_a_replica_that_is_behind_is_waited_for(self):
        with RestoredNode([(200, b'{"hash":"0"}'), None, self.save()]) as node:
            self.assertIn(VERIFIED, ctl(node.address, "restore", self.file).stdout)

    def test_a_restore_in_progress_is_awaited_without_a_token(self):
        right = self.save()
        ctl_json(self.old.endpoints(), "restore", self.file)
        shown = self.old.nodes[0].get_json("/health/restore")
        states = [(200, json.dumps({**shown, "state": state}).encode())
                  for state in ("restoring", "done")]
        with FakeNode([*states, (403, b""), (200, b'{"accessToken":"new"}'), right]) as node:
            done = ctl(node.address, "restore", "--user", "nacos", self.file, stdin=b"secret")
        self.assertIn(VERIFIED, done.stdout, done.stderr)
        self.assertEqual([headers["Authorization"] for *_, headers in node.requests],
                         [None] * 4 + ["Bearer new"])

    def test_the_hash_of_a_large_group_may_take_longer_than_the_timeout(self):
        client = self.old.nodes[0].client()
        for number in range(140):
            answer = client.request("PUT", kv_target(str(number)), bytes(500_000))
            self.assertEqual(answer.status, 200)
        client.close()
        with RestoredNode([self.save()]) as node:
            node.hashing_s = 2.2
            self.assertIn(VERIFIED, ctl(node.address, "restore", self.file, timeout="2").stdout)


class KilledWithAuthTest(unittest.TestCase):
    def start(self, size, key):
        cluster = self.enterContext(Cluster(size, (*AUTH, "--auth-token-key", key * 16)))
        cluster.start()
        ctl_json(cluster.endpoints(), "user", "first-admin")
        return cluster

    def as_admin(self, cluster, *arguments):
        token = ctl_json(cluster.endpoints(), "login", "nacos")["accessToken"]
        done = ctl(cluster.endpoints(), "--token", token, *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    @mock.patch.dict(os.environ, TROUPE_PASSWORD="open sesame")
    def test_the_same_command_finishes_a_restore_whose_node_was_killed(self):
        old = self.start(1, "oldk")
        file = pathlib.Path(old.directory) / "backup"
        # So that the new cluster's tokens become invalid during the restore.
        self.as_admin(old, "user", "password", "nacos")
        self.as_admin(old, "kv", "put", "key", "value")
        self.as_admin(old, "backup", file)
        new = self.start(3, "newk")
        restore = ("restore", "--user", "nacos", file)
        busy = new.nodes[2]
        with start_ctl(busy.http_address, *restore, "--replace", stdout=subprocess.DEVNULL) as run:
            wait_until(lambda: restored(busy) == "restoring", "a restore")
            busy.kill()
            run.kill()
        busy.start()
        for more in (["--replace"], []):
            done = ctl(new.endpoints(), *restore, *more)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(VERIFIED, done.stdout)
        busy.kill()
        busy.start()
        new.wait_ready()
        self.assertIn(VERIFIED, ctl(new.endpoints(), *restore).stdout)
        self.assertEqual(self.as_admin(new, "kv", "get", "key"), b"value")


if __name__ == "__main__":
    unittest.main()
