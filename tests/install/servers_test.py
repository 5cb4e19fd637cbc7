"""Servers built against the installed package. TROUPED names the program for the chosen class."""

import unittest

from cluster import Cluster
from ctl import ctl


class ServerCase(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.cluster.start()

    def group(self, *arguments):
        done = ctl(self.cluster.endpoints(), "group", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().split()


class TagsTest(ServerCase):
    def test_the_reference_example_scans_and_erases_stored_keys(self):
        for command in ("+red", "+rose", "+blue", "+green", "-r"):
            self.group("call", "tags", "--", command)
        self.assertEqual(self.group("query", "tags"), ["blue", "green"])


class ReleasedTest(ServerCase):
    def test_own_cluster_serves_its_groups_and_the_nacos_routes(self):
        self.assertEqual(self.group("call", "counter", "5"), ["5"])
        self.assertEqual(self.group("call", "words", "a b a"), ["2"])
        node = self.cluster.nodes[0]
        services = node.get_json("/nacos/v1/ns/service/list?pageNo=1&pageSize=10")
        self.assertEqual(services["count"], 0)
        self.assertEqual(node.terminate()[0], 0)


if __name__ == "__main__":
    unittest.main()
