"""Handlers of durable actors that crash every node or hang, and who may call them natively."""

import json
import pathlib
import re
import subprocess
import tempfile
import unittest

from cluster import TAKES_NO_SHARE, Cluster
from ctl import ctl, ctl_json
from ctl_accounts_test import AUTH
from faulty_cluster import problem
from levels import wait_for_level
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


class SetAsideTest(unittest.TestCase):
    BAD_KEY = "bad; $(key)"
    BAD_HANDLER = "handler risky_add of actor counter/bad%3B%20%24%28key%29 of app first"

    def start(self, size, *environment):
        self.cluster = self.enterContext(Cluster(size, [*TAKES_NO_SHARE, "--threads", "1"]))
        self.nodes = self.cluster.nodes
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        for node in self.nodes:
            node.program = program("crashing_app")
            node.prefix = ["env", *environment]
        self.cluster.start()
        self.assertEqual(add(self.nodes[0], "first", "before"), 1)

    def ctl(self, *arguments, **options):
        endpoints = ",".join(node.http_address for node in self.cluster.running())
        return ctl(endpoints, *arguments, **options)

    def succeed(self, *arguments):
        done = self.ctl(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().strip()

    def provoke(self, app, actor_type, key, name, **message):
        self.ctl("actor", "call", app, actor_type, key, name, json.dumps(message), timeout="1")

    def release(self, node):
        """Lets the handlers of this process return."""
        (pathlib.Path(self.folder) / str(node.process.pid)).touch()

    def wait_problem(self, kind, nodes, group="first"):
        """Restarts the nodes that crash meanwhile."""
        def is_reported():
            for node in nodes:
                if not node.is_running():
                    node.start()
            return all(problem(node, kind, group) for node in nodes)
        wait_until(is_reported, f"the problem {kind}")

    def remedy(self, named):
        """The arguments of the only command that doctor offers for this handler."""
        findings = json.loads(self.ctl("--output", "json", "doctor").stdout)["findings"]
        found, = [each for each in findings if named in each["evidence"]]
        command, = re.findall(r"troupectl ([^;]*)", found["remedy"])
        return command.split()

    def total(self, key):
        return self.ctl("actor", "call", "first", "counter", key, "risky_read").stdout.strip()

    def assert_equal_replicas(self, group="first"):
        def are_equal():
            contents = [node.get_json(f"/admin/v1/groups/{group}/content") for node in self.nodes]
            return (contents[0] and all(each == contents[0] for each in contents)
                    and not any(node.group(group)["problems"] for node in self.nodes))
        wait_until(are_equal, "equal and healthy replicas")

    def test_a_hanging_message_waits_in_its_inbox_and_the_rest_of_its_entry_is_applied(self):
        self.start(3)
        leader = self.cluster.leader_of("first")
        follower, absent = [node for node in self.nodes if node is not leader]
        absent.kill()
        self.provoke("first", "counter", "s", "spread", fault=self.folder)
        self.wait_problem("stuck", [leader, follower])
        self.assertIn(self.BAD_HANDLER, leader.log.read_text())
        # The absent node will then get the entry in an earlier batch than the decision.
        for _ in range(4):
            self.ctl("actor", "call", "first", "counter", self.BAD_KEY, "risky_add", "-",
                     stdin=json.dumps({"fault": "x" * 500_000}).encode(), timeout="0.3")
        command = self.remedy(self.BAD_HANDLER)
        self.succeed(*command)
        self.assertEqual(add(follower, "first", "after"), 2)
        self.succeed(*command)
        paused, = ctl_json(leader.http_address, "app", "paused", "first")["items"]
        self.assertEqual((paused["actor"]["key"], paused["inbox_items"]), (self.BAD_KEY, 1))

        # The abandoned handlers return, and must change nothing.
        absent.start()
        self.assert_equal_replicas()
        for node in self.nodes:
            self.release(node)
        self.assertEqual([self.total(key) for key in ("before", self.BAD_KEY, "after")],
                         [b"1", b"0", b"1"])
        self.succeed("actor", "resume", "first", "counter", self.BAD_KEY)
        wait_until(lambda: self.total(self.BAD_KEY) == b"1", "the message to be handled")
        self.assert_equal_replicas()
        self.assertEqual(leader.terminate()[0], 0)

    def test_skipping_messages_of_another_shard_makes_dead_letters_of_them(self):
        self.start(1, "APP_IS_SHARDED=1")
        node, = self.nodes
        # The sender is in shard 0, and BAD_KEY in shard 1.
        self.provoke("second", "counter", "v", "spread", fault="overflow")
        self.wait_problem("suspended", self.nodes, "second:1")
        at = problem(node, "suspended", "second:1")
        wait_until(lambda: self.cluster.find_leader("second:1"), "a leader")
        self.succeed("group", "skip", "second:1", "--index", str(at["index"]),
                     "--term", str(at["term"]))
        letters = wait_until(lambda: node.get_json("/admin/v1/apps/second/dead-letters")["items"],
                             "a dead letter")
        self.assertIn(self.BAD_KEY, [letter["actor"]["key"] for letter in letters])
        wait_until(lambda: not any(app["outgoing"] for app in
                                   node.get_json("/admin/v1/apps")["apps"]), "the receipt")

    def test_an_erasure_removes_the_key_of_an_actor_from_the_record_of_its_crash(self):
        self.start(1)
        node, = self.nodes
        wait_for_level([node])
        self.provoke("first", "counter", "x", "risky_add", fault="overflow")
        self.wait_problem("suspended", self.nodes)
        at = problem(node, "suspended", "first")
        wait_until(lambda: self.cluster.find_leader("first"), "a leader")
        self.succeed("group", "skip", "first", "--index", str(at["index"]),
                     "--term", str(at["term"]))
        self.assertEqual(add(node, "first", "after"), 2)
        self.cluster.wait_ready()
        faults = node.data / "faults"
        self.assertIn("counter/x", faults.read_text())
        self.succeed("erase")
        self.assertFalse(faults.exists())

    def test_a_write_that_one_replica_acknowledged_is_kept_and_the_others_are_rebuilt(self):
        self.start(3)
        leader = self.cluster.leader_of("first")
        others = [node for node in self.nodes if node is not leader]
        self.release(leader)
        message = json.dumps({"fault": self.folder})
        self.assertEqual(self.succeed("actor", "call", "first", "counter", "c", "risky_add",
                                      message), "2")
        self.wait_problem("stuck", others)
        self.succeed(*self.remedy("handler risky_add of actor counter/c of app first"))
        self.assert_equal_replicas()
        self.assertEqual(add(others[0], "first", "after"), 3)

    def test_a_call_that_overflows_the_stack_is_set_aside_once_no_node_can_have_applied_it(self):
        self.start(3)
        self.provoke("first", "counter", "x", "risky_add", fault="overflow")
        self.wait_problem("suspended", self.nodes)
        named = "handler risky_add of actor counter/x of app first"
        self.assertRegex(self.nodes[0].log.read_text(), f"crashed in apply at .*, in {named}")
        command = self.remedy(named)
        self.nodes[2].kill()
        wait_until(lambda: b"node 3 does not respond" in self.ctl(*command).stderr, "a rejection")
        self.succeed(*command, "--force")
        self.assertEqual(add(self.nodes[0], "first", "after"), 2)
        self.assertIn("counter/x", self.succeed("app", "paused", "first"))
        self.nodes[2].start()
        self.assert_equal_replicas()

    def test_a_workflow_that_loops_or_terminates_costs_only_its_run(self):
        self.start(1, "APP_IS_SHARDED=1")
        node, = self.nodes
        self.assertEqual(add(node, "second", "before"), 1)
        for kind, key in ("stuck", "loops"), ("suspended", "terminates"):
            self.provoke("second", "task", key, "start", terminates=key == "terminates")

            def is_reported(wanted=kind):
                if not node.is_running():
                    node.start()
                return problem(node, wanted, "second:0") or problem(node, wanted, "second:1")
            wait_until(is_reported, kind)
            command = self.remedy(f"of actor task/{key} of app second")
            wait_until(lambda group=command[2]: self.cluster.find_leader(group), "a leader")
            self.succeed(*command)
            self.assertIn(f"task/{key}", self.succeed("app", "paused", "second"))
        self.assertEqual(add(node, "second", "after"), 2)

    def test_the_queries_of_an_actor_are_rejected_after_one_hangs_or_crashes(self):
        self.start(1)
        node, = self.nodes
        self.provoke("first", "counter", "hangs", "risky_read", fault=self.folder)
        self.wait_problem("stuck", [node])
        self.succeed(*self.remedy("handler risky_read of actor counter/hangs of app first"))
        self.assertEqual(add(node, "first", "after"), 2)
        for _ in range(2):
            self.provoke("first", "counter", "crashes", "risky_read", fault="overflow")
            wait_until(lambda: not node.is_running(), "a crash")
            node.start()
            self.cluster.wait_ready()
        self.assertIn("crashed in a query, in handler risky_read of actor counter/crashes",
                      node.log.read_text())
        self.assertIn("counter/crashes", problem(node, "faulty_query", "first")["message"])
        self.assertEqual([self.total(key) for key in ("c", "hangs", "crashes")], [b"2", b"", b""])
        for key in "hangs", "crashes":
            self.succeed("actor", "resume", "first", "counter", key)
            self.assertEqual(self.total(key), b"0")
        self.assertIsNone(problem(node, "faulty_query", "first"))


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
