"""A durable actor's command that crashes every node."""

import json
import unittest

from cluster import TAKES_NO_SHARE, Cluster
from ctl import ctl
from faulty_cluster import problem
from programs import program
from waiting import wait_until


def post_add(node, app, key, crashes=False):
    client = node.client()
    try:
        return client.request("POST", f"/actors/v1/{app}/counter/c/add",
                              json.dumps({"crashes": crashes}),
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
    def setUp(self):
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
            return post_add(leader, "first", "crash", crashes=True).status != 503

        def is_suspended_everywhere():
            for node in self.nodes:
                if not node.is_running():
                    node.start()
            return all(problem(node, "suspended", "first") for node in self.nodes)

        wait_until(is_accepted, "the leader to accept the command")
        wait_until(is_suspended_everywhere, "the app to be suspended")

    def test_only_that_app_is_down_and_a_fixed_program_applies_the_command(self):
        self.assertEqual(add(self.nodes[1], "second", "meanwhile"), 1)
        for node in self.nodes:
            node.kill()
            node.prefix = ["env", "APP_IS_FIXED=1"]
            node.start()
        self.assertEqual(add(self.nodes[2], "first", "after"), 3)

    def test_skipping_the_command_recovers_the_app(self):
        at = problem(self.nodes[0], "suspended", "first")
        wait_until(lambda: self.cluster.find_leader("first"), "a leader")
        skipped = ctl(self.nodes[0].http_address, "group", "skip", "first",
                      "--index", str(at["index"]), "--term", str(at["term"]))
        self.assertEqual(skipped.returncode, 0, skipped.stderr)
        self.assertEqual(add(self.nodes[2], "first", "after"), 2)


if __name__ == "__main__":
    unittest.main()
