"""Watchers and large responses under load, within the client memory budget, and after their user
has lost a permission. ./test asan also runs these tests with sanitizers."""

import contextlib
import json
import resource
import unittest

from cluster import Cluster
from ctl_accounts_test import AUTH
from limits_case import ITEM, KIB, MIB, STREAM, LimitsCase, next_block, put
from programs import program
from waiting import wait_until

EVENTS = f"{ITEM}/a/events"
MEMORY_MIB = 32


class WatchersTest(LimitsCase):
    def memory(self):
        return self.metric("troupe_client_memory_bytes")

    @contextlib.contextmanager
    def memory_for_small_responses_only(self, target):
        """The tenant of `target` holds the rest, since another would have to give way to it."""
        size = MEMORY_MIB * MIB * 7 // 8 - 48 * KIB
        with contextlib.closing(self.send("POST", target, {"Content-Length": str(size)})):
            wait_until(lambda: self.memory() >= size, "a claim on the memory")
            yield
        wait_until(lambda: self.memory() < MIB, "free memory")

    def test_a_large_event_reaches_more_watchers_than_the_workers_can_queue(self):
        self.start()
        watch = f"{EVENTS}?wait_ms=60000&cursor={self.cursor(EVENTS)}"
        streams = [self.open_stream(watch) for _ in range(100)]
        polls = [self.send("GET", watch) for _ in range(100)]
        self.wait_for_polls(200)
        texts = ["t" * (70 * KIB), "next"]
        for text in texts:
            self.call("a/say", {"text": text})
        for stream in streams:
            for text in texts:
                self.assertTrue(json.loads(next_block(stream)["data"])["text"] == text)
        for poll in polls:
            self.assertTrue(json.load(poll.getresponse())["events"][0]["value"]["text"] == texts[0])

    def test_a_write_reaches_more_key_watchers_than_queries_can_wait(self):
        _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
        self.start()
        watch = "/kv/v1?watch=true&key=a&wait_ms=60000"
        cursor = self.cursor(watch)
        polls = [self.send("GET", f"{watch}&cursor={cursor}") for _ in range(2000)]
        wait_until(lambda: self.memory() >= len(polls) * 2 * KIB, "the polls")
        self.transact({"then": [put("a", 1), put("b", 64 * KIB)]})
        self.assertEqual({len(json.load(poll.getresponse()).get("events", ())) for poll in polls},
                         {1})

    def test_watchers_wait_for_memory_and_may_leave_meanwhile(self):
        self.start("--client-memory-mib-max", str(MEMORY_MIB))
        watch = f"{EVENTS}?wait_ms=60000&cursor={self.cursor(EVENTS)}"
        other = self.open_stream(f"{ITEM}/b/events")
        with self.memory_for_small_responses_only(f"{ITEM}/a/say"):
            streams = [self.open_stream(watch) for _ in range(10)]
            polls = [self.send("GET", watch) for _ in range(20)]
            self.wait_for_polls(31)
            self.call("a/say", {"verses": [{}] * 10})
            self.wait_for_polls(1)
            self.call("b/say", {"text": "small"})
            self.assertIn("small", next_block(other)["data"])
            for poll in polls[:10]:
                poll.close()
        for stream in streams:
            self.assertEqual(len(json.loads(next_block(stream)["data"])["verses"]), 10)
        for poll in polls[10:]:
            self.assertEqual(len(json.load(poll.getresponse())["events"]), 1)

    def test_a_large_response_to_a_post_needs_memory(self):
        self.start("--client-memory-mib-max", str(MEMORY_MIB))
        self.ask("PUT", "/kv/v1/a", b"v" * (100 * KIB))
        get = {"op": "get", "key": "a"}
        with self.memory_for_small_responses_only("/kv/v1"):
            self.transact({"then": [get]}, 429)
            # Not 429, which would mean that nothing was written.
            self.transact({"then": [get, put("b", 1)]}, 504)
        with self.memory_for_small_responses_only(f"{ITEM}/a/say"):
            self.call("a/fetch", {"verses": 10}, status=429)
            self.call("a/bump", {"verses": 10}, {"Idempotency-Key": "k"}, 504)
            self.call("b/bump", {"verses": 1})
        repeated = self.call("a/bump", {"verses": 10}, {"Idempotency-Key": "k"})
        self.assertEqual(len(repeated.json()), 10)
        self.assertEqual(self.ask("GET", f"{ITEM}/a").json()["state"]["bumps"], 1)

    def sign_in(self, user):
        def token():
            answer = self.ask("POST", f"/nacos/v1/auth/login?username={user}&password=secret-words",
                              status=None)
            return answer.status == 200 and answer.json()["accessToken"]
        return {"accessToken": wait_until(token, f"a token for {user}")}

    def start_with_accounts(self):
        self.start(*AUTH, "--auth-clients")
        self.ask("POST", "/nacos/v1/auth/users/admin?password=secret-words")
        return self.sign_in("nacos")

    def test_no_event_reaches_a_watch_that_has_lost_its_user_or_permission(self):
        admin = self.start_with_accounts()
        permission = "permissions?role=reader&resource=@actor:limits:item/a&action=r"
        for grant in ("users?username=ann&password=secret-words", "roles?role=reader&username=ann"):
            self.ask("POST", "/nacos/v1/auth/" + grant, None, admin)
        ann = self.sign_in("ann")
        for revocation in permission, "users?username=ann":
            self.ask("POST", "/nacos/v1/auth/" + permission, None, admin)
            cursor = self.cursor(EVENTS, ann)
            watch = f"{EVENTS}?wait_ms=60000&cursor={cursor}"
            stream, poll = self.open_stream(watch, ann), self.send("GET", watch, ann)
            native = self.watch_natively("actor", "a", cursor, "ann", "secret-words")
            self.wait_for_polls(3)
            self.ask("DELETE", "/nacos/v1/auth/" + revocation, None, admin)
            self.call("a/say", {"text": "private"}, admin)
            self.assertEqual((next_block(stream), poll.getresponse().status, native()),
                             ({}, 403, "refused"))

    def test_a_stream_gets_a_temporary_error_as_a_comment_so_that_a_browser_reconnects(self):
        self.cluster = self.enterContext(Cluster(3))
        self.node = self.cluster.nodes[0]
        self.node.program = program("limits_app")
        self.node.start()
        self.addCleanup(self.stop)
        wait_until(lambda: self.node.get_json("/health/live"), "a node without a quorum")
        for watch in "/kv/v1?watch=true&timeout_ms=1", EVENTS + "?timeout_ms=1":
            self.assertRegex(self.open_stream(watch).read(), rb'^: \{.*"retriable":true.*\}\n\n$')
        self.assertTrue(self.ask("GET", "/kv/v1/a?timeout_ms=1", None, STREAM, None).status > 500)


if __name__ == "__main__":
    unittest.main()
