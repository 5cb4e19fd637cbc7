"""Limits on clients: memory for request bodies, and connection slots."""

import collections
import contextlib
import re
import socket
import unittest

from cluster import Cluster
from http_client import kv_target
from load import Threads
from waiting import wait_until

MEMORY_MIB = 64
LARGE = 4 << 20  # the largest value
SENDERS = 100
CLIENTS_MAX = 40
# The hello of a native client; see docs/specification/wire-format.md.
HELLO = bytes.fromhex("547201010000000bbab41982cec6cfaf9a03a0000000a000080000")
SLOTS_FULL = re.compile(r"limit of \d+ native clients is reached")


def peak_mib(node):
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        return int(re.search(r"VmHWM:\s+(\d+) kB", status.read()).group(1)) >> 10


def announce(port, length):
    """A client that announces a body and never sends it."""
    client = socket.create_connection(("127.0.0.1", port))
    client.sendall(b"PUT /kv/v1/slow HTTP/1.1\r\nHost: t\r\nContent-Length: %d\r\n\r\n" % length)
    return client


def greet(port):
    client = socket.create_connection(("127.0.0.1", port))
    client.sendall(HELLO)
    return client


class MemoryTest(unittest.TestCase):
    def test_many_concurrent_large_bodies_stay_within_the_memory_budget(self):
        with Cluster(1, ["--client-memory-mib-max", str(MEMORY_MIB)]) as cluster:
            cluster.start()
            node = cluster.nodes[0]
            statuses = collections.Counter()

            def send(number, _):
                client = node.client()
                answer = client.request("PUT", kv_target(f"large-{number % 4}"), b"x" * LARGE)
                statuses[answer.status] += 1
                client.close()

            before = peak_mib(node)
            senders = Threads(SENDERS, send)
            senders.stop()
            print(f"peak {before} MiB, then {peak_mib(node)} MiB; {dict(statuses)}")
            self.assertEqual(set(statuses), {200, 429})
            self.assertLess(peak_mib(node) - before, SENDERS * LARGE >> 20)

    def test_slow_senders_block_only_large_requests_and_only_while_connected(self):
        with Cluster(1, ["--client-memory-mib-max", str(MEMORY_MIB)]) as cluster:
            cluster.start()
            client = cluster.nodes[0].client()

            def put_large():
                return client.request("PUT", kv_target("l"), b"x" * LARGE).status

            with contextlib.ExitStack() as slow:
                for _ in range(SENDERS):
                    slow.enter_context(announce(cluster.nodes[0].http_port, LARGE))
                wait_until(lambda: put_large() == 429,
                           "the slow senders hold the whole budget")
                self.assertEqual(client.request("PUT", kv_target("small"), b"x").status, 200)
            wait_until(lambda: put_large() == 200,
                       "the budget is free again")
            client.close()

    def test_native_clients_leave_a_connection_slot_for_a_restarted_node(self):
        with Cluster(3, ["--client-connections-max", str(CLIENTS_MAX)]) as cluster:
            cluster.start()
            first, second, third = cluster.nodes
            with contextlib.ExitStack() as idle:
                for node in cluster.nodes:
                    for _ in range(2 * CLIENTS_MAX):
                        idle.enter_context(greet(node.peer_port))
                for node in cluster.nodes:
                    wait_until(lambda log=node.log: SLOTS_FULL.search(log.read_text()),
                               "the log says that no more clients are served")
                third.kill()
                third.start()
                cluster.wait_ready([third])
                second.kill()
                client = first.client()
                wait_until(lambda: client.request("PUT", kv_target("a"), b"b").status == 200,
                           "the first and the third are a majority")
                client.close()


if __name__ == "__main__":
    unittest.main()
