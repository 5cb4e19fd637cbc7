"""One tenant cannot take all connections or all client memory. Every client has the same address,
so the node can tell tenants apart only by their groups and accounts."""

import contextlib
import socket
import unittest

import native_link
from actor_routes_test import AUTH
from kinds_test import GROUPS, KindsCase
from native_link import NativeLink
from waiting import PATIENCE_S, wait_until

SLOTS = 20
FLOOD = 10 * SLOTS
LIMITS = ("--http-connections-max", str(SLOTS), "--client-connections-max", str(SLOTS),
          "--client-memory-mib-max", "8")
NOISY, QUIET = "tenant:noisy", "tenant:quiet"
UNREACHABLE = 6  # an error code on which a client tries its other nodes


def head(method, target, *headers):
    lines = [f"{method} {target} HTTP/1.1", "Host: 127.0.0.1", *headers, "", ""]
    return "\r\n".join(lines).encode()


class SharedPortsTest(KindsCase):
    def start_node(self, flags=()):
        self.cluster = self.start(1, LIMITS + tuple(flags))
        self.node = self.cluster.nodes[0]

    def create_tenants(self, *token):
        for name in (NOISY, QUIET):
            self.ctl(self.cluster, *token, "group", "create", name)

    def flood(self, stack, data):
        for _ in range(FLOOD):
            link = stack.enter_context(
                socket.create_connection(("127.0.0.1", self.node.http_port), PATIENCE_S))
            with contextlib.suppress(ConnectionError):
                link.sendall(data)

    def assert_served(self, client, text="note", headers=None):
        written = client.request("POST", f"{GROUPS}{QUIET}/command", text, headers)
        self.assertEqual(written.status, 200, written.body)

    def assert_new_clients_are_served(self, text="note", headers=None):
        with contextlib.closing(self.node.client()) as client:
            self.assertEqual(client.request("GET", "/health/live").status, 200)
        with contextlib.closing(self.node.client()) as client:
            self.assert_served(client, text, headers)

    def test_a_quiet_tenant_is_served_whatever_another_does_with_http_connections(self):
        self.start_node()
        self.create_tenants()
        query = f"{GROUPS}{NOISY}/query"
        floods = {
            "silent": b"",
            "half a head": head("GET", query)[:-8],
            "kept alive": head("GET", query),
            "waiting": head("GET", query + "?after=1000000&timeout_ms=50000"),
            "slow body": head("POST", f"{GROUPS}{NOISY}/command", "Content-Length: 100") + b"x",
        }
        kept = self.enterContext(contextlib.closing(self.node.client()))
        self.assert_served(kept)
        for name, data in floods.items():
            with self.subTest(name), contextlib.ExitStack() as stack:
                self.flood(stack, data)
                self.assert_new_clients_are_served()
                self.assert_served(kept)
        self.assertIn(f"limit of {SLOTS} HTTP connections is reached", self.node.log.read_text())

    def test_an_account_that_uses_many_groups_counts_as_one_tenant(self):
        self.start_node(AUTH)
        self.ctl(self.cluster, "user", "first-admin", stdin=b"secret\n")
        admin = self.ctl(self.cluster, "login", "nacos", stdin=b"secret\n")
        self.create_tenants("--token", admin)
        for arguments in (("user", "add", "ann"), ("role", "grant", "reader", "ann"),
                          ("permission", "grant", "reader", "@group:tenant:*", "query")):
            self.ctl(self.cluster, "--token", admin, *arguments, stdin=b"secret\n")
        ann = {"Authorization": "Bearer " + self.ctl(self.cluster, "login", "ann",
                                                     stdin=b"secret\n")}
        own = {"Authorization": "Bearer " + admin}
        with contextlib.ExitStack() as stack:
            kept = [stack.enter_context(contextlib.closing(self.node.client())) for _ in range(5)]
            for client in kept:
                self.assert_served(client, headers=own)
            for number in range(FLOOD):
                client = stack.enter_context(contextlib.closing(self.node.client()))
                status = client.request("GET", f"{GROUPS}tenant:{number}/query", None, ann).status
                self.assertIn(status, (404, 429))
            for client in kept:
                self.assert_served(client, headers=own)

    def test_slow_bodies_of_one_tenant_leave_memory_for_another(self):
        self.start_node()
        self.create_tenants()
        text = "x" * (900 << 10)
        announced = head("POST", f"{GROUPS}{NOISY}/command", f"Content-Length: {len(text)}")
        with contextlib.ExitStack() as stack:
            links = [stack.enter_context(
                socket.create_connection(("127.0.0.1", self.node.http_port), PATIENCE_S))
                for _ in range(SLOTS // 2)]
            for link in links:
                link.sendall(announced)
            with contextlib.closing(self.node.client()) as noisy:
                wait_until(
                    lambda: noisy.request("POST", f"{GROUPS}{NOISY}/command", text).status == 429,
                    "the slow bodies hold the client memory")
            self.assert_new_clients_are_served(text)

    def test_a_quiet_native_client_is_served_while_another_tenant_has_all_slots(self):
        self.start_node()
        self.create_tenants()

        def link():
            return self.enterContext(contextlib.closing(NativeLink(self.node)))

        codes = [link().ask(native_link.QUERY, NOISY).code for _ in range(2 * SLOTS)]
        self.assertEqual(codes, [native_link.OK] * SLOTS + [UNREACHABLE] * SLOTS)
        quiet = link()
        self.assertEqual(quiet.ask(native_link.PROPOSE, QUIET, b"note").code, native_link.OK)
        for _ in range(FLOOD):
            link()
        self.assertEqual(quiet.ask(native_link.PROPOSE, QUIET, b"note").code, native_link.OK)
        self.assertEqual(link().ask(native_link.QUERY, QUIET).code, native_link.OK)


if __name__ == "__main__":
    unittest.main()
