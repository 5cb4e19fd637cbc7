"""Ephemeral instances are on every node, however they were registered. When a node is killed,
stopped or partitioned, the instances of live clients stay."""

import json
import pathlib
import sys
import time
import unittest

import network
from cluster import GRPC_OFFSET, Cluster
from http_client import naming_target
from waiting import wait_until

CLIENTS = pathlib.Path(__file__).resolve().parent.parent / "clients" / "plain"
sys.path.insert(0, str(CLIENTS))

from link import Link  # noqa: E402

SERVICE = {"serviceName": "orders"}
INSTANCE_GROUP = "/admin/v1/groups/naming_persistent_service_v2"
GRACE_MS = 6000
FLAGS = ("--ephemeral-grace-ms", str(GRACE_MS))
LONG = {"preserved.heart.beat.timeout": "600000", "preserved.ip.delete.timeout": "600000"}


def call(node, method, path="instance", **parameters):
    client = node.client()
    answer = client.request(method, naming_target(path, **SERVICE, **parameters))
    client.close()
    if answer.status != 200:
        raise AssertionError(f"{method} {path}: {answer.status} {answer.body}")
    return answer.body


def ips(node):
    return [host["ip"] for host in json.loads(call(node, "GET", "instance/list"))["hosts"]]


def connect(node, ip):
    """A Nacos gRPC client that has registered an instance."""
    link = Link(node.http_host, node.http_port + GRPC_OFFSET)
    link.ask("ServerCheckRequest", {})
    link.set_up({"clientVersion": "test", "labels": {"module": "naming"}})
    kind, body = link.ask("InstanceRequest", {
        **SERVICE, "type": "registerInstance", "instance": {"ip": ip, "port": 80}})
    if not body["success"]:
        raise AssertionError(f"{kind}: {body}")
    return link


class SharedInstancesTest(unittest.TestCase):
    def start(self, *flags, homes=None):
        self.cluster = self.enterContext(Cluster(3, (*FLAGS, *flags), homes))
        self.cluster.start()
        return self.cluster.nodes

    def wait_for(self, wanted, nodes, what):
        begin = time.monotonic()
        for node in nodes:
            wait_until(lambda: ips(node) == wanted, f"node {node.id} shows {wanted}: {what}")
        print(f"      {what}: {time.monotonic() - begin:.2f} s")

    def test_every_node_lists_all_instances_and_keeps_those_of_live_clients(self):
        nodes = first, second, third = self.start()
        print()
        self.assertEqual(call(first, "POST", ip="127.0.0.1", port=80, metadata=json.dumps(LONG)),
                         b"ok")
        self.wait_for(["127.0.0.1"], nodes, "registered over HTTP")
        staying = connect(second, "127.0.0.2")
        moving, dying = connect(first, "127.0.0.3"), connect(first, "127.0.0.4")
        everyone = ["127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4"]
        self.wait_for(everyone, nodes, "registered over gRPC")

        first.kill()
        moving.close()
        dying.close()
        moved = connect(third, "127.0.0.3")
        alive = everyone[:3]

        def only_live_ones_are_left():
            """An instance with heartbeats or a connection must be listed at all times."""
            beat = json.loads(call(third, "PUT", "instance/beat", ip="127.0.0.1", port=80))
            self.assertEqual(beat["code"], 10200)
            lists = [ips(second), ips(third)]
            for shown in lists:
                self.assertEqual([ip for ip in shown if ip in alive], alive)
            return lists == [alive, alive]

        wait_until(only_live_ones_are_left, "the dead client's instance is gone")
        first.start()
        self.cluster.wait_ready()
        self.wait_for(alive, nodes, "the node is back")

        self.assertEqual(call(first, "DELETE", ip="127.0.0.1", port=80), b"ok")
        self.wait_for(alive[1:], nodes, "deregistered at another node")
        moved.close()
        self.wait_for(["127.0.0.2"], nodes, "a connection ended")
        staying.close()
        self.wait_for([], nodes, "the last one ended")

    def test_the_later_of_two_requests_at_different_nodes_wins(self) -> None:
        one, two, three = nodes = self.start()
        kept = [f"127.0.1.{n}" for n in range(10, 50)]
        for ip in kept:
            for node, method, port in ((one, "POST", 80), (three, "DELETE", 80), (one, "POST", 80),
                                       (two, "POST", 81), (three, "DELETE", 81)):
                call(node, method, ip=ip, port=port, ephemeral="true", metadata=json.dumps(LONG))
        self.wait_for(kept, nodes, "the last request for each address")

    def test_a_graceful_shutdown_leaves_clients_time_to_move(self):
        first, *others = self.start()
        links = [connect(first, "127.0.0.1"), connect(first, "127.0.0.2")]
        self.wait_for(["127.0.0.1", "127.0.0.2"], others, "registered")
        first.terminate()
        for node in others:
            self.assertEqual(ips(node), ["127.0.0.1", "127.0.0.2"])
        moved = connect(others[0], "127.0.0.1")
        self.wait_for(["127.0.0.1"], others, "only the client that moved is left")
        for link in (*links, moved):
            link.close()

    def test_an_abandoned_connection_is_probed_at_once_and_dropped(self):
        nodes = first, second, _ = self.start()
        blocked = {"127.0.0.1": connect(first, "127.0.0.1"),
                   "127.0.0.2": connect(second, "127.0.0.2")}
        self.wait_for(list(blocked), nodes, "registered")
        for ip, old in blocked.items():
            moved = connect(second, ip)
            # An idle connection is pinged after 10 s, and probed after 20 s.
            old.socket.settimeout(9)
            self.assertEqual(old.next(old.stream)[0], "ClientDetectionRequest")
            moved.close()
            self.addCleanup(old.close)
        self.wait_for([], nodes, "the old connections do not answer")

    def test_instances_survive_a_power_failure_of_all_nodes_and_a_corrupt_file(self):
        self.cluster = self.enterContext(Cluster(3))
        self.cluster.start()
        nodes = first, *others = self.cluster.nodes
        self.addCleanup(connect(first, "127.0.0.1").close)
        files = [node.data / "ephemeral" for node in nodes]
        wait_until(lambda: all(file.exists() for file in files), "every node has saved it")
        self.cluster.kill_all()
        files[0].write_bytes(files[0].read_bytes().replace(b"127.0.0.1", b"127.0.0.9"))
        self.cluster.start()
        for node in others:
            self.assertEqual(ips(node), ["127.0.0.1"])
        self.wait_for(["127.0.0.1"], [first], "the node with the corrupt file has caught up")
        self.assertIn("ephemeral: wrong checksum", first.log.read_text())

    def test_a_node_that_restarts_at_once_lists_its_previous_instances(self):
        self.cluster = self.enterContext(Cluster(3))
        self.cluster.start()
        self.addCleanup(connect(self.cluster.nodes[0], "127.0.0.1").close)
        self.wait_for(["127.0.0.1"], self.cluster.nodes, "registered")
        for node in self.cluster.nodes:
            node.kill()
            (node.data / "ephemeral").unlink(missing_ok=True)
            node.start()
            self.cluster.wait_ready([node])
            self.assertEqual(ips(node), ["127.0.0.1"])

    def test_a_partitioned_node_keeps_its_lists_for_longer(self):
        reason = network.why_not()
        if reason:
            self.skipTest(reason)
        paths = self.enterContext(network.Network(3))
        self.enterContext(paths.hub.entered())
        first, *others = self.start("--insecure-listen", homes=paths.homes)
        links = [connect(first, "127.0.0.1"), connect(others[0], "127.0.0.2")]
        both = ["127.0.0.1", "127.0.0.2"]
        self.wait_for(both, self.cluster.nodes, "registered")
        paths.unplug(first.id)
        self.wait_for(["127.0.0.2"], others, "the others expire its instance")
        self.assertEqual(ips(first), both)
        links.append(connect(first, "127.0.0.3"))
        self.assertEqual(ips(first), [*both, "127.0.0.3"])
        paths.plug_in(first.id)
        self.wait_for([*both, "127.0.0.3"], self.cluster.nodes, "together again")
        for link in links:
            link.close()


if __name__ == "__main__":
    unittest.main()
