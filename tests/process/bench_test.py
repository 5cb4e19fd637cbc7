"""The load generators print valid JSON, and the Nacos one notices a server's wrong responses."""

import contextlib
import json
import re
import socket
import subprocess
import tempfile
import threading
import unittest

from catalogue import switch_off_probes
from cluster import GRPC_OFFSET, LOOPBACK, Cluster
from programs import program

STAMP = rb"(stamp-\d{8})\d{16}"


def run(name: str, *arguments: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run([program(name), *map(str, arguments), "--seconds=0.1", "--warmup=0"],
                          capture_output=True, text=True, timeout=120, check=False)


class Corrupter:
    """Relays one connection to a port, and replaces `pattern` in the responses, except the first
    `skipped` times and after `count` replacements. The length must stay the same."""

    def __init__(self, port: int, pattern: bytes, replacement: bytes, skipped: int = 0,
                 count: int = 1) -> None:
        self.pattern, self.replacement = pattern, replacement
        self.corrupted, self.seen = range(skipped, skipped + count), 0
        listener = socket.create_server((LOOPBACK, 0))
        self.address = f"{LOOPBACK}:{listener.getsockname()[1]}"
        threading.Thread(target=self.serve, args=(listener, port), daemon=True).start()

    def serve(self, listener: socket.socket, port: int) -> None:
        with listener, listener.accept()[0] as client, \
                socket.create_connection((LOOPBACK, port)) as server:
            threading.Thread(target=self.relay, args=(server, client, self.pattern),
                             daemon=True).start()
            self.relay(client, server, None)
            server.shutdown(socket.SHUT_RDWR)

    def relay(self, source: socket.socket, target: socket.socket, pattern: bytes | None) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                target.sendall(re.sub(pattern, self.replace, data) if pattern else data)

    def replace(self, found: re.Match[bytes]) -> bytes:
        self.seen += 1
        return found.expand(self.replacement) if self.seen - 1 in self.corrupted else found[0]


class TroupeBenchTest(unittest.TestCase):
    def test_log_lines_stay_out_of_the_json_output(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            done = run("troupe-bench", "--target=inprocess", "--directory", directory,
                       "--log-level=info", "--output=json")
        self.assertEqual(json.loads(done.stdout)["target"], "inprocess")
        self.assertIn("[info]", done.stderr)


class NacosLoadTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cluster = cls.enterClassContext(Cluster(1))
        cluster.start()
        switch_off_probes(cluster.nodes[0])
        cls.http_port = cluster.nodes[0].http_port
        cls.grpc_port = cls.http_port + GRPC_OFFSET
        cls.runs = 0

    def load(self, *arguments: str, through: Corrupter | None = None,
             connections: int = 1) -> subprocess.CompletedProcess[str]:
        type(self).runs += 1
        return run("troupe-bench-nacos", "--tag", self.runs, "--connections", connections,
                   "--endpoints", through.address if through else f"{LOOPBACK}:{self.grpc_port}",
                   *arguments)

    def assert_fails(self, done: subprocess.CompletedProcess[str], reason: str) -> None:
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn(reason, done.stderr)

    def test_every_load_accepts_the_responses_of_a_correct_server(self) -> None:
        http = f"--http={LOOPBACK}:{self.http_port}"
        for load, *more in (["query", "--write-every=3"], ["query", http],
                            ["read", "--write-every=3", "--linearizable", "--depth=2"],
                            ["read", http, "--bytes=100000"], ["publish"], ["ephemeral"],
                            ["persistent"], ["push"]):
            with self.subTest(load=load, more=more):
                done = self.load(f"--load={load}", *more, connections=3)
                self.assertTrue(done.stdout, done.stderr)
                found = json.loads(done.stdout)
                self.assertEqual(found["failures"], 0, found)
                self.assertEqual(done.returncode, 0 if found["rate"] else 1, done.stderr)

    def test_one_wrong_configuration_fails_the_run(self) -> None:
        # The first response belongs to the preparation, which would ask again.
        for pattern, replacement in ((rb"setting3=", b"setting9="), (rb"stamp-0", b"stamp-1")):
            with self.subTest(pattern):
                wrong = Corrupter(self.grpc_port, pattern, replacement, skipped=1)
                self.assert_fails(self.load("--load=read", through=wrong), "wrong response")

    def test_one_list_with_a_missing_host_fails_the_run(self) -> None:
        wrong = Corrupter(self.http_port, rb'"ip":', b'"iq":')
        self.assert_fails(self.load("--load=query", f"--http={wrong.address}"), "wrong response")

    def test_a_stale_response_is_counted_and_fails_only_a_linearizable_run(self) -> None:
        def read_stale(*more: str) -> subprocess.CompletedProcess[str]:
            stale = Corrupter(self.grpc_port, STAMP, rb"\g<1>" + b"0" * 16, skipped=1)
            return self.load("--load=read", *more, through=stale)

        found = json.loads(read_stale().stdout)
        self.assertEqual((found["stale"], found["failures"]), (1, 0))
        self.assert_fails(read_stale("--linearizable"), "stale response")

    def test_an_acknowledged_write_that_never_appears_fails_the_run(self) -> None:
        losing = Corrupter(self.grpc_port, STAMP, rb"\g<1>" + b"0" * 16, count=1_000_000)
        self.assert_fails(self.load("--load=publish", "--timeout=5", through=losing),
                          "reading the last writes")
