"""An earlier release's examples/own_cluster, named by TROUPED, keeps its groups and Nacos."""

import unittest

from cluster import Cluster
from ctl import ctl


class ReleasedServerTest(unittest.TestCase):
    def test_it_serves_its_own_groups_and_the_nacos_routes(self):
        with Cluster(1) as cluster:
            cluster.start()
            for group, command, reply in (("counter", "5", b"5\n"), ("words", "a b a", b"2\n")):
                done = ctl(cluster.endpoints(), "group", "call", group, command)
                self.assertEqual(done.stdout, reply, done.stderr)
            node = cluster.nodes[0]
            services = node.get_json("/nacos/v1/ns/service/list?pageNo=1&pageSize=10")
            self.assertEqual(services["count"], 0)
            self.assertEqual(node.terminate()[0], 0)


if __name__ == "__main__":
    unittest.main()
