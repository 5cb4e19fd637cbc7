"""gRPC client connections when nodes stop, or behind a proxy that spreads calls."""

import contextlib
import pathlib
import signal
import sys
import time
import unittest

from cluster import GRPC_OFFSET, Cluster
from waiting import wait_until

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "clients" / "plain"))
from link import Link  # noqa: E402

INSTANCE = {"ip": "127.0.0.1", "port": 80}


def connect(node, is_set_up=True):
    link = Link(node.http_host, node.http_port + GRPC_OFFSET)
    if is_set_up:
        link.set_up({"clientVersion": "test"})
    return link


def hosts_at(node, service):
    found = node.get_json(f"/nacos/v1/ns/instance/list?serviceName={service}")
    return len(found["hosts"]) if found else 0


class GrpcConnectionsTest(unittest.TestCase):
    def setUp(self):
        self.links = self.enterContext(contextlib.ExitStack())

    def cluster_of(self, size):
        cluster = self.enterContext(Cluster(size))
        cluster.start()
        return cluster

    def link_to(self, node, is_set_up=True):
        return self.links.enter_context(contextlib.closing(connect(node, is_set_up)))

    def test_a_call_without_a_stream_is_refused_and_the_log_says_why(self):
        node = self.cluster_of(1).nodes[0]
        stray = self.link_to(node, is_set_up=False)
        for _ in range(3):
            kind, body = stray.ask("ServiceQueryRequest", {"serviceName": "a"})
            self.assertEqual((kind, body["errorCode"]), ("ErrorResponse", 301))
        self.assertEqual(node.log.read_text().count("a proxy spreads requests"), 1)

    def test_requests_directly_after_the_setup_are_answered(self):
        node = self.cluster_of(1).nodes[0]
        for _ in range(1000):
            with contextlib.closing(connect(node)) as link:
                self.assertEqual(link.ask("ServiceListRequest", {})[0], "ServiceListResponse")

    def test_grpc_gets_the_open_files_that_the_other_ports_may_not_use(self):
        cluster = self.enterContext(
            Cluster(1, ("--http-connections-max", "50", "--client-connections-max", "10")))
        node = cluster.nodes[0]
        node.prefix = ["prlimit", "--nofile=512"]
        cluster.start()
        self.assertIn("212 gRPC connections", node.log.read_text())
        for _ in range(212):
            self.assertEqual(self.link_to(node).ask("ServiceListRequest", {})[1]["resultCode"], 200)
        # Behind one address, another namespace is another tenant.
        extra = self.link_to(node).ask("ServiceListRequest", {})
        self.assertIn("limit of gRPC connections", extra[1]["message"])
        other = self.link_to(node).ask("ServiceListRequest", {"namespace": "other"})
        self.assertEqual(other[1]["resultCode"], 200)
        self.assertTrue(node.is_ready())

    def test_a_single_node_that_stops_closes_its_streams_at_once(self):
        node = self.cluster_of(1).nodes[0]
        client = self.link_to(node)
        client.ask("HealthCheckRequest", {})
        begin = time.monotonic()
        node.process.send_signal(signal.SIGTERM)
        with self.assertRaises(ConnectionError):
            client.hear()
        self.assertLess(time.monotonic() - begin, 2)
        self.assertEqual(node.process.wait(30), 0)

    def test_clients_of_a_stopping_node_are_first_redirected_to_the_others(self):
        cluster = self.cluster_of(3)
        first, second, _ = cluster.nodes
        wait_until(lambda: all(m["state"] == "UP" for m in first.get_json(
            "/nacos/v1/core/cluster/nodes")["data"]), "the nodes reach each other")
        client = self.link_to(first)
        client.ask("InstanceRequest", {"serviceName": "a", "type": "registerInstance",
                                       "instance": INSTANCE})
        self.assertEqual(hosts_at(first, "a"), 1)
        first.process.send_signal(signal.SIGTERM)
        kind, body = client.hear()
        self.assertEqual(kind, "ConnectResetRequest")
        self.assertNotIn("serverIp", body)
        self.assertEqual(client.ask("ServiceQueryRequest", {"serviceName": "a"})[1]["success"],
                         True)
        self.assertEqual(client.ask("HealthCheckRequest", {})[1]["errorCode"], 500)
        moved = self.link_to(second)
        moved.ask("InstanceRequest", {"serviceName": "a", "type": "registerInstance",
                                      "instance": INSTANCE})
        with self.assertRaises(ConnectionError):
            client.hear()
        self.assertEqual(first.process.wait(30), 0)
        self.assertEqual(hosts_at(second, "a"), 1)


if __name__ == "__main__":
    unittest.main()
