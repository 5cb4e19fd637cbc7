"""Handlers of durable actors that crash every node or hang, and who may call them natively."""

import json
import subprocess
import unittest

from cluster import TAKES_NO_SHARE, Cluster
from ctl import ctl
from ctl_accounts_test import AUTH
from faulty_cluster import problem
from programs import program
from waiting import PATIENCE_S, wait_until


def post_add(node, app, key, crashes=False, in_timer=False):
    client = node.client()
    try:
        return client.request("POST", f"/actors/v1/{app}/counter/c/add",
                              json.dumps({"crashes": crashes, "in_timer": in_timer}),
                              {"Content-Type": "application/json", "Idempotency-Key": key})
    finally:
        client.close()


def add(node, app, key):
    """The new total. The key makes it safe to repeat the request until it succeeds."""
    def total():
        answer = post_add(node, app, key)
        return answer.json() if answer.status == 200 else None
    return wait_until(total, f"a response from the app {app}")


class ActorCrashTest(unittest.TestCase):
    def crash(self, in_timer=False):
        """Leaves the app `first` suspended on all nodes, at a total of 1."""
        self.cluster = self.enterContext(Cluster(3, [*TAKES_NO_SHARE, "--threads", "1"]))
        self.nodes = self.cluster.nodes
        for node in self.nodes:
            node.program = program("crashing_app")
        self.cluster.start()
        self.assertEqual(add(self.nodes[0], "first", "before"), 1)

        def is_accepted():
            """Only a request that was not applied is repeated, so the log has one such entry."""
            leader = self.cluster.leader_of("first")
            return post_add(leader, "first", "crash", True, in_timer).status != 503

        def is_suspended_everywhere():
            for node in self.nodes:
                if not node.is_running():
                    node.start()
            return all(problem(node, "suspended", "first") for node in self.nodes)

        wait_until(is_accepted, "the leader to accept the command")
        wait_until(is_suspended_everywhere, "the app to be suspended")

    def test_only_that_app_is_down_and_a_fixed_program_applies_the_command(self):
        self.crash()
        self.assertEqual(add(self.nodes[1], "second", "meanwhile"), 1)
        for node in self.nodes:
            node.kill()
            node.prefix = ["env", "APP_IS_FIXED=1"]
            node.start()
        self.assertEqual(add(self.nodes[2], "first", "after"), 3)

    def test_skipping_a_timer_recovers_the_app_and_makes_a_dead_letter(self):
        self.crash(in_timer=True)
        at = problem(self.nodes[0], "suspended", "first")
        wait_until(lambda: self.cluster.find_leader("first"), "a leader")
        skipped = ctl(self.nodes[0].http_address, "group", "skip", "first",
                      "--index", str(at["index"]), "--term", str(at["term"]))
        self.assertEqual(skipped.returncode, 0, skipped.stderr)
        self.assertEqual(add(self.nodes[2], "first", "after"), 2)
        letter, = self.nodes[2].get_json("/admin/v1/apps/first/dead-letters")["items"]
        self.assertEqual((letter["kind"], letter["can_retry"]), ("timer", True))
        self.assertIn(f"skipped entry {at['index']}", letter["reason"]["message"])

        # Each replica has stored the skip, and none counts as different.
        for node in self.nodes:
            node.kill()
            node.start()
        self.cluster.wait_ready()
        self.assertEqual(add(self.nodes[1], "first", "restarted"), 3)
        found = json.loads(ctl(self.cluster.endpoints(), "--output", "json", "doctor").stdout)
        topics = {finding["topic"] for finding in found["findings"]}
        self.assertIn("dead letters", topics)
        self.assertFalse(topics & {"suspended", "diverged", "no_majority", "replies_differ"})


class OneNodeTest(unittest.TestCase):
    def start(self, *flags):
        self.cluster = self.enterContext(Cluster(1, flags))
        self.node, = self.cluster.nodes
        self.node.program = program("crashing_app")
        self.cluster.start()

    def test_an_effect_gets_the_trace_and_cannot_keep_the_node_from_stopping(self):
        self.start()
        trace = "0af7651916cd43dd8448eb211c80319c"
        client = self.node.client()
        called = client.request("POST", "/actors/v1/first/counter/c/hang", "{}",
                                {"traceparent": f"00-{trace}-b7ad6b7169203331-01"})
        client.close()
        self.assertEqual(called.status, 200)
        wait_until(lambda: f"hanging with traceparent 00-{trace}-" in self.node.log.read_text(),
                   "the effect")
        self.assertIn(b"counter/c", ctl(self.node.http_address, "app", "effects", "first").stdout)
        self.assertEqual(self.node.terminate()[0], 0)
        self.assertIn("an effect of app first does not return", self.node.log.read_text())

    def test_an_effect_gets_a_trace_that_the_node_does_not_log(self):
        self.start()
        trace = "00-0af7651916cd43dd8448eb211c80319c-"
        client = self.node.client()
        # The node logs 10 traces a second.
        for flags in ["00"] + ["01"] * 15:
            called = client.request("POST", "/actors/v1/first/counter/c/hang", "{}",
                                    {"traceparent": f"{trace}b7ad6b7169203331-{flags}"})
            self.assertEqual(called.status, 200)
        client.close()
        wait_until(lambda: self.node.log.read_text().count(f"with traceparent {trace}") == 16,
                   "all effects")
        self.assertIn(f"with traceparent {trace}b7ad6b7169203331-00", self.node.log.read_text())

    def test_a_native_user_calls_only_permitted_actors_under_their_own_name(self):
        self.start(*AUTH, "--auth-clients")

        def administer(*arguments, stdin=b""):
            done = ctl(self.node.http_address, *arguments, stdin=stdin)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout.decode().strip()

        def whoami(key):
            return subprocess.run(
                [self.node.program, "whoami", self.node.peer_address, "ann", "her-secret", key],
                capture_output=True, text=True, timeout=PATIENCE_S, check=True).stdout

        administer("user", "first-admin", stdin=b"open-sesame\n")
        admin = ("--token", administer("login", "nacos", stdin=b"open-sesame\n"))
        administer(*admin, "user", "add", "ann", stdin=b"her-secret\n")
        administer(*admin, "role", "grant", "clerk", "ann")
        administer(*admin, "permission", "grant", "clerk", "@actor:first:counter/a*", "w")
        self.assertEqual(whoami("a1"), "ann")
        self.assertIn("permission w on @actor:first:counter/b1", whoami("b1"))


if __name__ == "__main__":
    unittest.main()
