"""The stream in which a node sends a backup: docs/specification/administration.md."""

import contextlib
import json
import os
import pathlib
import re
import socket
import struct
import subprocess
import unittest
from concurrent import futures

import bank
import file_gate
from backup_test import hashes, value_of
from cluster import KV, Cluster
from ctl import ctl, ctl_json, start_ctl
from http_client import kv_target
from port_forward import port_forward
from programs import PREVIOUS_RELEASE, released_program
from sharded_cluster import ShardedCluster
from waiting import PATIENCE_S, wait_until

MIB = 1 << 20
UNBUFFERED_MIB = 16  # more than a node and the kernel keep for a client that does not read


def put_mib(node, count):
    with contextlib.closing(node.client()) as client:
        for number in range(count):
            wait_until(lambda: client.request("PUT", kv_target(f"large-{number}"),
                                              os.urandom(MIB)).status == 200, "a write")


@contextlib.contextmanager
def stalled_backup(node):
    """A client that stops reading once the node has pinned the keys, after put_mib()."""
    with socket.socket() as client:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.settimeout(PATIENCE_S)
        client.connect((node.http_host, node.http_port))
        client.sendall(b"POST /admin/v1/backup HTTP/1.1\r\nHost: localhost\r\n"
                       b'Content-Length: 17\r\n\r\n{"groups":["kv"]}')
        received = b""
        while b'"group":"kv"' not in received:
            more = client.recv(4096)
            assert more, received
            received += more
        yield


def messages_in(stream):
    at = 0
    while at < len(stream):
        kind, size = struct.unpack_from(">cI", stream, at)
        yield kind, stream[at + 5:at + 5 + size]
        at += 5 + size


def memory_of(process, field):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(rf"{field}:\s*(\d+) kB", status)[1]) << 10


class BackupStreamTest(unittest.TestCase):
    def begin(self, cluster):
        self.enterContext(cluster)
        cluster.start()
        self.file = pathlib.Path(cluster.directory) / "backup"
        return cluster

    @staticmethod
    def through(relay, others):
        return ",".join([relay, *(node.http_address for node in others)])

    def test_another_node_continues_when_the_first_dies_or_hangs_within_a_group(self):
        for fault in "kill", "pause":
            with self.subTest(fault), Cluster(3) as cluster:
                cluster.start()
                first, *others = cluster.nodes
                put_mib(others[0], 4)
                file, cuts = pathlib.Path(cluster.directory) / "backup", []

                def fail():
                    cuts.append(getattr(first, fault)())
                    return fault == "kill"

                with port_forward(first, cut_at=b"large-2", on_cut=fail) as relay:
                    done = ctl(self.through(relay, others), "--output", "json", "backup", file,
                               "--group", KV, timeout="8")
                self.assertEqual((done.returncode, len(cuts)), (0, 1), done.stderr)
                saved, = json.loads(done.stdout)["groups"]
                self.assertEqual({KV: saved["hash"]}, hashes(others[0], [KV]))

    def test_an_app_is_saved_again_as_a_whole_when_its_node_dies_between_two_shards(self):
        old = self.begin(ShardedCluster(3, shards=4))
        first, *others = old.nodes
        total = bank.open_accounts(others[0])

        def fail():
            first.kill()
            bank.transfer_between_all(others[0])
            return True

        with port_forward(first, cut_at=b'"group":"bank:2"', on_cut=fail) as relay:
            ctl_json(self.through(relay, others), "backup", self.file)
        self.assertFalse(first.is_running())
        sent = bank.audit(others[0])["sent"]
        old.kill_all()
        new = self.enterContext(ShardedCluster(1, shards=4))
        new.start()
        new.ctl("restore", self.file)
        new.ctl("app", "start", "bank")
        sums = bank.audit(new.nodes[0])
        self.assertEqual((sums["balance"], sums["sent"], sums["received"]), (total, sent, sent))

    def test_a_stream_without_its_last_message_gives_no_backup(self):
        node, = self.begin(Cluster(1)).nodes
        with port_forward(node, cut_at=b'z\0\0\0\x0c{"groups":1}') as relay:
            done = ctl(relay, "backup", self.file, "--group", KV)
            self.assertEqual(done.returncode, 3, done.stderr)
            self.assertEqual(list(self.file.parent.glob("backup*")), [])
            done = ctl(relay, "backup", "-", "--group", KV)
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertIn(b"is truncated", ctl(node.http_address, "restore", "-",
                                           stdin=done.stdout).stderr)

    def test_a_request_continues_after_the_groups_that_are_saved(self):
        node, = self.begin(Cluster(1)).nodes
        client = node.client()
        self.addCleanup(client.close)

        def stream(**order):
            answer = client.request("POST", "/admin/v1/backup", json.dumps(order))
            self.assertEqual(answer.status, 200, answer.body)
            return [(kind, json.loads(body)) for kind, body in messages_in(answer.body)
                    if kind not in b"wp"]

        (kind, head), *groups, end = stream()
        self.assertEqual((kind, end), (b"h", (b"z", {"groups": len(groups)})))
        self.assertEqual(stream(saved=2, **head), [*groups[2:], end])
        (kind, failure), = stream(groups=["absent"])
        self.assertEqual((kind, failure["code"]), (b"f", "refused"))
        for order in {"groups": 1}, {"head": "x", "saved": 0}, {"saved": 99, **head}:
            self.assertEqual(client.request("POST", "/admin/v1/backup", json.dumps(order)).status,
                             400, order)

    def test_a_node_that_is_cut_off_while_it_holds_an_app_leaves_the_backup_to_another(self):
        cluster = ShardedCluster(3, 2, flags=["--disk-stall-max-ms", "0"])
        saver, *others = cluster.nodes
        for node in others:
            file_gate.prepare(node)
            node.prefix.append("BANK_SHARDS=2")
        self.begin(cluster)
        bank.open_accounts(saver)
        bank.audit(saver)

        def log_end():
            return max(node.group("bank:0")["last"] for node in cluster.nodes)

        before = log_end()
        order = json.dumps({"groups": ["bank"], "needs_majority": True, "timeout_ms": 5_000})
        with contextlib.ExitStack() as held, contextlib.closing(saver.client()) as client:
            for node in others:
                held.enter_context(file_gate.Gate(node, lambda one: one.path.startswith("log")))
            pool = held.enter_context(futures.ThreadPoolExecutor())
            answer = pool.submit(client.request, "POST", "/admin/v1/backup", order)
            wait_until(lambda: log_end() > before, "the hold")
            for node in others:
                node.kill()
            sent = [each for each in messages_in(answer.result().body) if each[0] != b"w"]
        self.assertEqual([kind for kind, _ in sent], [b"f"])
        self.assertEqual(json.loads(sent[0][1])["code"], "unreachable")

    def test_a_slow_reader_holds_back_the_node_and_memory_does_not_grow(self):
        cluster = self.begin(Cluster(1))
        node, = cluster.nodes
        size_mib = 256
        put_mib(node, size_mib)
        node.terminate()  # so that it holds none of these writes in memory
        cluster.start()
        before = peak = memory_of(node.process, "RssAnon")
        with start_ctl(node.http_address, "backup", "-", "--group", KV,
                       stderr=subprocess.DEVNULL) as saving:
            for _ in range(size_mib - 1):
                self.assertEqual(len(saving.stdout.read(MIB)), MIB)
                # This makes the reader slower than the node, which must go on serving.
                self.assertEqual(ctl(node.http_address, "kv", "put", "key", "x").returncode, 0)
                peak = max(peak, memory_of(node.process, "RssAnon"))
            self.assertLess(memory_of(saving, "VmHWM"), 48 * MIB)
            saving.stdout.read()
        self.assertEqual(saving.returncode, 0)
        self.assertLess(peak - before, 64 * MIB)

    def test_clients_that_do_not_read_keep_a_node_from_neither_a_rescue_nor_a_stop(self):
        node, = self.begin(Cluster(1, ("--threads", "1"))).nodes
        put_mib(node, UNBUFFERED_MIB)
        with contextlib.ExitStack() as clients:
            for _ in range(4):
                clients.enter_context(stalled_backup(node))
            self.assertIn(b"nothing to do", ctl(node.http_address, "rescue").stdout)
        ctl_json(node.http_address, "backup", self.file)  # their threads are free again
        with stalled_backup(node):
            self.assertEqual(node.terminate()[0], 0)

    def test_one_upgraded_node_backs_up_and_rescues_those_of_the_previous_release(self):
        cluster = Cluster(5)
        for node in cluster.nodes:
            node.program = released_program(self, PREVIOUS_RELEASE)
        old, new, *lost = self.begin(cluster).nodes
        put_mib(old, 3)
        for command in ["backup", self.file], ["rescue", "--yes"]:
            done = ctl(cluster.endpoints(), *command)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertIn(b"use the troupectl of that release", done.stderr)
        new.terminate()
        new.program = None
        new.start()
        cluster.wait_ready()
        saved = {each["group"]: each["hash"]
                 for each in ctl_json(cluster.endpoints(), "backup", self.file)["groups"]}
        self.assertEqual(saved[KV], hashes(old, [KV])[KV])
        for node in lost:
            node.kill()
        ctl_json(cluster.endpoints(), "rescue", "--yes")
        ctl_json(new.http_address, "kv", "put", "after", "x")
        self.assertEqual(value_of(old, "after"), (200, b"x"))
        self.assertEqual([member["id"] for member in old.group(KV)["members"]], [1, 2])


if __name__ == "__main__":
    unittest.main()
