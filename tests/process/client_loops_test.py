"""A node with several threads serves each HTTP and gRPC connection on one of its client loops."""

import contextlib
import pathlib
import unittest

from cluster import Cluster
from grpc_connections_test import connect

LOOPS = 3


class ClientLoopsTest(unittest.TestCase):
    def test_each_loop_reads_what_another_wrote_and_the_node_stops_cleanly(self) -> None:
        cluster = self.enterContext(Cluster(1, ("--threads", str(LOOPS))))
        cluster.start()
        node = cluster.nodes[0]
        links = [self.enterContext(contextlib.closing(connect(node))) for _ in range(LOOPS)]
        clients = [self.enterContext(contextlib.closing(node.client())) for _ in range(LOOPS)]
        key = {"dataId": "d", "group": "g"}
        for version, writer in enumerate(links):
            content = f"version {version}"
            _, published = writer.ask("ConfigPublishRequest", {**key, "content": content})
            self.assertEqual(published["resultCode"], 200)
            for link, client in zip(links, clients):
                self.assertEqual(link.ask("ConfigQueryRequest", key)[1]["content"], content)
                read = client.request("GET", "/nacos/v1/cs/configs?dataId=d&group=g")
                self.assertEqual(read.body.decode(), content)

        threads = pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")
        self.assertEqual([name.read_text() for name in threads].count("clients\n"), LOOPS)
        self.assertEqual(node.terminate()[0], 0)


if __name__ == "__main__":
    unittest.main()
