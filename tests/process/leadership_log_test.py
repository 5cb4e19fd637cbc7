"""The log messages about leadership changes."""

import re
import unittest

from cluster import KV, Cluster
from waiting import wait_until

TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}[+-]\d\d:?\d\d"


def lines_about(node, level, text):
    """The messages of this level that start with `text`, from lines with a time and a zone."""
    begin = re.compile(rf"{TIME} \[{level}\] ({re.escape(text)}.*)")
    return [found[1] for found in map(begin.match, node.log.read_text().splitlines()) if found]


class LeadershipLogTest(unittest.TestCase):
    def test_followers_log_the_loss_of_a_killed_leader_and_its_successor(self):
        with Cluster() as cluster:
            cluster.start()
            killed = cluster.leader_of(KV)
            killed.kill()
            cluster.leader_of(KV)
            others = [node for node in cluster.nodes if node is not killed]
            for node in others:
                ended = wait_until(lambda n=node: [
                    line for line in lines_about(n, "info", f"group {KV}: ")
                    if "without a leader" in line], f"node {node.id} logs the next leader")
                self.assertEqual(len(ended), 1, ended)
                begun = lines_about(node, "warning", f"group {KV}: no leader")
                self.assertEqual(len(begun), 1, begun)
                self.assertIn(f"node {killed.id}, which led in term ", begun[0])

    def test_a_leader_without_followers_logs_that_it_lost_the_quorum(self):
        with Cluster() as cluster:
            cluster.start()
            left = cluster.leader_of(KV)
            for node in cluster.nodes:
                if node is not left:
                    node.kill()
            lost = wait_until(lambda: lines_about(left, "warning", f"group {KV}: leadership lost"),
                              "the warning")
            self.assertIn("quorum lost", lost[0])
            wait_until(lambda: lines_about(left, "warning", f"group {KV}: no leader for"),
                       "the repeated warning")


if __name__ == "__main__":
    unittest.main()
