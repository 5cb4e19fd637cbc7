"""TLS changes in a cluster under load, following the steps of docs/how-to/secure.md#tls."""

import collections
import ssl
import time
import unittest

from cluster import Cluster
from ctl import ctl, ctl_json
from load import Puts, Threads
from tls_files import Authority, flags_of, install, secure, trust, trusting
from waiting import wait_until

AUTH = ("--auth", "--auth-clients", "--auth-token-key", "c2VjcmV0" * 6,
        "--auth-identity-key", "Troupe-Server", "--auth-identity-value", "swordfish")
AUTH_OFF = ("--auth=false", *AUTH[2:])


def logged(node, text):
    return node.log.read_text().count(text)


def certificate_of(node):
    return ssl.get_server_certificate((node.http_host, node.http_port))


def restart(node, *flags):
    assert node.terminate()[0] == 0
    links = logged(node, " is up")
    node.start(*flags)
    wait_until(node.is_ready, f"node {node.id} ready")
    wait_until(lambda: logged(node, " is up") >= links + 2, "links to both others")


class TlsChangesTest(unittest.TestCase):
    def test_certificates_and_ca_are_replaced_without_a_failed_write(self):
        # A slow disk is no reason to move leaders here.
        cluster = self.enterContext(Cluster(3, ["--disk-stall-max-ms", "0"]))
        nodes, old, new = cluster.nodes, secure(cluster), Authority(cluster, "new")
        for node in nodes:
            node.tls = trusting(old, new)
        cluster.start()
        statuses = []

        def write(number, stopped):
            client = nodes[number % 3].client()
            while not stopped.is_set():
                statuses.append(client.request("PUT", f"/kv/v1/{number}", b"v" * 256).status)
                if number == 3:  # the others keep their first connection
                    client.close()
            client.close()

        def on_all(change, line="TLS: loaded"):
            before, writes = [logged(node, line) for node in nodes], len(statuses)
            for node in nodes:
                change(node)
            wait_until(lambda: all(logged(n, line) > b for n, b in zip(nodes, before)), line)
            wait_until(lambda: len(statuses) > writes + 50, "more writes")

        load = Threads(4, write)
        self.addCleanup(load.stop)
        on_all(lambda node: install(node, new.files_of(node.id)), "stays in use")
        self.assertEqual(certificate_of(nodes[0]), old.files_of(1)[0].read_text())
        old.issue(nodes[0].members)
        on_all(old.equip)
        on_all(lambda node: trust(node, old, new))
        on_all(lambda node: install(node, new.files_of(node.id)))
        on_all(lambda node: trust(node, new))
        load.stop()
        print(f"\n      {len(statuses)} writes")
        self.assertEqual(collections.Counter(statuses), {200: len(statuses)})
        for node in nodes:
            self.assertEqual(certificate_of(node), new.files_of(node.id)[0].read_text())
            self.assertEqual((logged(node, " is down"), logged(node, "stays in use")), (0, 1))

        restart(nodes[0])
        since_ms = time.time() * 1000

        def have_reported():
            members = nodes[0].get_json("/nacos/v1/core/cluster/nodes")["data"]
            return sum(m["extendInfo"].get("lastRefreshTime", 0) > since_ms for m in members) == 3

        wait_until(have_reported, "nodes reach each other's HTTP ports")

    def test_tls_is_turned_on_and_off_node_by_node(self):
        cluster = self.enterContext(Cluster())
        authority = Authority(cluster)
        for node in cluster.nodes:
            authority.equip(node)
        cluster.start()
        puts = Puts(cluster.nodes, "k", threads=2)
        self.addCleanup(puts.stop)
        for mode in ("accept", "dial", "all", "dial", "accept", "off"):
            for node in cluster.nodes:
                node.tls = trusting(authority) if mode in ("dial", "all") else None
                restart(node, *(flags_of(node, mode) if mode != "off" else ["--tls-mode=off"]))
                writes = len(puts.acknowledged)
                wait_until(lambda: len(puts.acknowledged) > writes + 20, "more writes")
        puts.stop()
        print(f"\n      18 restarts, {len(puts.acknowledged)} writes")
        for node in cluster.nodes:
            self.assertEqual(puts.missing_on(node), set())
            self.assertNotRegex(node.log.read_text(), "(must use|need) TLS")

    def test_authentication_is_turned_on_and_off_node_by_node(self):
        cluster = self.enterContext(Cluster())
        tls = ("--tls-authority", str(secure(cluster).file))
        cluster.start()
        first = cluster.nodes[0]
        restart(first, *AUTH)
        made = ctl(first.http_address, *tls, "user", "first-admin", stdin=b"secret")
        self.assertEqual(made.returncode, 0, made.stderr)
        token = ctl(first.http_address, *tls, "login", "nacos", stdin=b"secret").stdout.strip()
        for flags, nodes in ((AUTH, cluster.nodes[1:]), (AUTH_OFF, cluster.nodes)):
            for node in nodes:
                restart(node, *flags)
                anonymous = ctl(node.http_address, *tls, "kv", "put", "a", "1")
                self.assertEqual(anonymous.returncode, 1 if flags == AUTH else 0)
                for asked in cluster.nodes:
                    ctl_json(asked.http_address, *tls, "--token", token, "kv", "put", "a", "1")


if __name__ == "__main__":
    unittest.main()
