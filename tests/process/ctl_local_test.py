"""troupectl local: a three-node cluster from one command."""

import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import unittest
import urllib.request

from cluster import GRPC_OFFSET, LOOPBACK, free_port, is_free
from ctl import ctl
from programs import program
from waiting import PATIENCE_S, wait_until


def three_free_ports() -> int:
    """The first of three consecutive ports, whose gRPC ports are free too."""
    while True:
        first = free_port()
        if all(is_free(first + n + offset) for n in (1, 2) for offset in (0, GRPC_OFFSET)):
            return first


def cluster_ports() -> tuple[int, int]:
    """Values for --http-port and --peer-port."""
    http = peer = three_free_ports()
    while any(abs(abs(http - peer) - gap) < 3 for gap in (0, GRPC_OFFSET)):
        peer = three_free_ports()
    return http, peer


def is_running(pid: int) -> bool:
    try:
        return "State:\tZ" not in pathlib.Path(f"/proc/{pid}/status").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False


class LocalTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.choose_ports()

    def choose_ports(self) -> None:
        self.http, self.peer = cluster_ports()

    def launch(self, *wrapper: str, **variables: str) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            ["env", "--default-signal", *wrapper, program("troupectl"), "--output", "json", "local",
             "--http-port", str(self.http), "--peer-port", str(self.peer)],
            cwd=self.directory, env=os.environ | variables, text=True, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def start(self, *wrapper: str) -> subprocess.Popen[str]:
        process = self.launch(*wrapper)
        assert process.stdout and process.stderr
        line = process.stdout.readline()
        if not line:
            self.fail(process.stderr.read())
        self.console = json.loads(line)["console"]
        self.pids = [node["pid"] for node in json.loads(line)["nodes"]]
        return process

    def stop(self, process: subprocess.Popen[str], number: int = signal.SIGTERM) -> None:
        process.send_signal(number)
        self.assertEqual(process.wait(PATIENCE_S), 0)
        self.assertFalse(any(map(is_running, self.pids)))

    def command(self, *arguments: str) -> str:
        done = ctl(",".join(f"{LOOPBACK}:{self.http + n}" for n in range(3)), *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().strip()

    def assert_fails(self, process: subprocess.Popen[str], *causes: str) -> None:
        output, errors = process.communicate(timeout=PATIENCE_S)
        self.assertEqual((process.returncode, output), (1, ""))
        for cause in causes:
            self.assertIn(cause, errors)

    def test_data_survives_each_stop_signal_and_a_change_of_ports(self) -> None:
        process = self.start()
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(self.console, timeout=PATIENCE_S) as page:
            self.assertEqual(page.headers.get_content_type(), "text/html")
        self.command("kv", "put", "hello", "world")
        for number in (signal.SIGINT, signal.SIGHUP):
            self.stop(process, number)
            self.choose_ports()
            process = self.start()
            self.assertEqual(self.command("kv", "get", "hello"), "world")
        self.stop(process)
        self.assertTrue((self.directory / "troupe-data/node-3/identity").is_file())

    def test_it_runs_until_its_last_node_is_killed(self) -> None:
        process = self.start()
        self.command("kv", "put", "hello", "world")
        os.kill(self.pids[0], signal.SIGKILL)
        assert process.stderr
        self.assertIn("node 1 was killed", process.stderr.readline())
        self.assertEqual(self.command("kv", "get", "hello"), "world")
        for pid in self.pids[1:]:
            os.kill(pid, signal.SIGKILL)
        self.assert_fails(process, "all nodes have exited")

    def test_a_worker_may_change_its_schema(self) -> None:
        self.start()
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for name in ("Old", "New"):
            body = json.dumps({"actors": {name: {}}}).encode()
            request = urllib.request.Request(self.console + "workers/v1/a", body, method="PUT")
            with direct.open(request, timeout=PATIENCE_S) as response:
                warning = json.load(response).get("warning")
        self.assertIn("has discarded all data of app a", warning)

    def test_the_nodes_end_when_it_is_killed(self) -> None:
        self.start().kill()
        wait_until(lambda: not any(map(is_running, self.pids)), "the end of the nodes")

    def test_under_nohup_it_ignores_sighup(self) -> None:
        process = self.start("nohup")
        process.send_signal(signal.SIGHUP)
        os.kill(self.pids[0], signal.SIGKILL)
        assert process.stderr
        self.assertIn("node 1 was killed", process.stderr.readline())
        self.stop(process)

    def test_it_starts_after_a_node_was_removed(self) -> None:
        process = self.start()
        self.command("member", "remove", "3")
        self.stop(process)
        self.stop(self.start())

    def test_a_busy_port_is_reported_with_its_option(self) -> None:
        for port, cause in ((self.http + 2, "--http-port"), (self.peer, "--peer-port")):
            with self.subTest(cause), socket.create_server((LOOPBACK, port)):
                self.assert_fails(self.launch(), f":{port}", cause)

    def test_a_second_cluster_cannot_take_the_ports_or_the_directory(self) -> None:
        first = self.start()
        self.assert_fails(self.launch(), "--http-port")
        self.choose_ports()
        self.assert_fails(self.launch(), "another trouped uses")
        self.stop(first)

    def test_a_failure_to_start_is_reported_with_its_cause(self) -> None:
        self.assert_fails(self.launch(TROUPED="./missing"), "cannot run ./missing")
        self.assert_fails(self.launch(TROUPE_LOG_LEVEL="loud"), "TROUPE_LOG_LEVEL")
        self.command("certificates", str(self.directory), f"1={LOOPBACK}")
        self.assert_fails(self.launch(TROUPE_TLS_AUTHORITY="authority.pem"), "does not use TLS")


if __name__ == "__main__":
    unittest.main()
