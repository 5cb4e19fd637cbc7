"""Nodes are reachable at IPv6 addresses, and at host names with several addresses."""

import socket
import subprocess
import unittest

from cluster import KV, Cluster, free_port
from http_client import Client, naming_target
from programs import program
from waiting import PATIENCE_S, wait_until

V6 = "::1"


def has_v6():
    try:
        socket.create_server((V6, 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


def move_to_host(cluster, host):
    """Moves every node to `host`, written as in the settings."""
    for node in cluster.nodes:
        node.peer_host = node.http_host = host
    members = ",".join(f"{node.id}={node.peer_address}" for node in cluster.nodes)
    for node in cluster.nodes:
        node.members = members
        # Python takes the host without brackets.
        node.client = lambda timeout_s=PATIENCE_S, port=node.http_port: Client(
            port, timeout_s, host.strip("[]"))


def ctl(cluster, *arguments):
    done = subprocess.run([program("troupectl"), "--endpoints", cluster.endpoints(), *arguments],
                          capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    return done.returncode, done.stdout + done.stderr


@unittest.skipUnless(has_v6(), "this machine has no IPv6")
class AddressesTest(unittest.TestCase):
    def test_a_cluster_runs_on_ipv6(self):
        with Cluster() as cluster:
            move_to_host(cluster, f"[{V6}]")
            cluster.start()
            leader = cluster.leader_of(KV)
            code, output = ctl(cluster, "kv", "put", "k", "value")
            self.assertEqual(code, 0, output)
            newcomer = cluster.add_node()
            newcomer.peer_host = newcomer.http_host = f"[{V6}]"
            newcomer.members = f"{cluster.nodes[0].members},{newcomer.id}={newcomer.peer_address}"
            newcomer.start()
            code, output = ctl(cluster, "member", "add", "--group", KV, str(newcomer.id),
                               newcomer.peer_address, "--promote")
            self.assertEqual(code, 0, output)
            self.assertIn(newcomer.peer_address,
                          [member["address"] for member in leader.group(KV)["members"]])

    def test_a_node_listens_on_all_addresses_of_its_host_name(self):
        with Cluster(1) as cluster:
            move_to_host(cluster, "localhost")
            cluster.start()
            port = cluster.nodes[0].http_port
            hosts = {at[4][0] for at in socket.getaddrinfo("localhost", port,
                                                           type=socket.SOCK_STREAM)}
            for host in hosts:
                client = Client(port, PATIENCE_S, host)
                self.assertIsNotNone(client.get_json("/health/ready"), host)
                client.close()

    def test_ipv6_instances_pass_health_checks_with_and_without_brackets(self):
        port = free_port()
        with (Cluster(1) as cluster,
              socket.create_server((V6, port), family=socket.AF_INET6, backlog=1024)):
            cluster.start()
            node = cluster.nodes[0]
            client = node.client()
            for ip in (V6, f"[{V6}]"):
                asked = naming_target("instance", serviceName="v6", ip=ip, port=port,
                                      ephemeral="false", healthy="false")
                self.assertEqual(client.request("POST", asked).status, 200)

            def are_healthy():
                listed = client.get_json(naming_target("instance/list", serviceName="v6"))
                healthy = {host["ip"] for host in listed["hosts"] if host["healthy"]}
                return healthy == {V6, f"[{V6}]"}

            wait_until(are_healthy, "both are healthy")
            client.close()


if __name__ == "__main__":
    unittest.main()
