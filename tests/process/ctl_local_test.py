"""troupectl local: a three-node cluster from one command."""

import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import typing
import unittest
import urllib.request

from cluster import GRPC_OFFSET, LOOPBACK, free_port, is_free
from ctl import ctl, start_ctl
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

    def start(self, *wrapper: str, **variables: str) -> subprocess.Popen[str]:
        process = self.launch(*wrapper, **variables)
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

    def command(self, *arguments: str, code: int = 0) -> str:
        done = ctl(",".join(f"{LOOPBACK}:{self.http + n}" for n in range(3)), *arguments)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout.decode().strip()

    def disturb(self, *arguments: str) -> typing.Any:
        return json.loads(self.command("--output", "json", "local", *arguments))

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

    def test_each_fault_moves_the_leader_of_a_server_behind_a_script(self) -> None:
        script = self.directory / "wrapper"
        script.write_text(f'#!/bin/sh\n"{program("trouped")}" "$@"\nexit\n')
        script.chmod(0o755)
        process = self.start(TROUPED=str(script))
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        for fault, remedy in (("kill", "restart {}"), ("pause", "resume {}"), ("isolate", "heal")):
            seen = self.disturb(fault, "leader:kv")
            self.assertIn(seen["groups"]["kv"]["leader"], {1, 2, 3} - {seen["node"]})
            from_victim = ",".join(f"{LOOPBACK}:{self.http + (seen['node'] - 1 + n) % 3}"
                                   for n in range(3))
            self.command("--endpoints", from_victim, "kv", "put", "fault", fault)
            advice = ctl(from_victim, "doctor", timeout="6").stdout.decode()
            remedy = f"local {remedy.format(seen['node'])} --http-port {self.http}"
            self.assertIn(remedy, advice)
            self.assertNotIn("systemctl", advice)
            self.command(*remedy.split())
            self.assertEqual(self.command("--endpoints", from_victim, "kv", "get", "fault"), fault)
        self.disturb("pause", "1")
        self.stop(process)
        socket.create_server((LOOPBACK, self.http)).close()

    def test_heal_brings_back_a_cluster_whose_nodes_were_all_killed(self) -> None:
        self.start()
        self.command("kv", "put", "hello", "world")
        self.disturb("kill", "1")
        socket.create_server((LOOPBACK, self.peer)).close()
        self.assertFalse(self.disturb("kill", "2")["groups"]["kv"]["quorum"])
        self.disturb("kill", "3")
        self.command("local", "pause", "3", code=1)
        healed = self.disturb("heal", "--data-dir", str(self.directory / "troupe-data"))
        self.assertIn(healed["groups"]["kv"]["leader"], (1, 2, 3))
        self.assertEqual(self.command("kv", "get", "hello"), "world")

    def test_restart_and_resume_report_that_a_node_is_still_isolated(self) -> None:
        self.start()
        self.disturb("isolate", "1")
        for action in ("restart", "resume"):
            self.assertIn("still isolated", self.command("local", action, "1"))
        self.assertNotIn("still isolated", self.command("local", "resume", "2"))

    def test_a_command_for_another_node_or_cluster_changes_nothing(self) -> None:
        self.start()
        for arguments, code in (("0", 1), ("4", 1), ("leader:none", 1), ("leader:", 2), ("1x", 2),
                                (f"1 --data-dir {self.directory}", 3)):
            self.command("local", "kill", *arguments.split(), code=code)
        self.assertTrue(all(map(is_running, self.pids)))

    def test_chaos_follows_its_seed_and_heals_the_cluster_when_interrupted(self) -> None:
        self.start()
        chaos = self.enterContext(start_ctl(f"{LOOPBACK}:{self.http}", "--output", "json", "local",
                                            "chaos", "--seconds", "600", "--seed", "3"))
        self.addCleanup(chaos.kill)
        _, fault = (json.loads(chaos.stdout.readline()) for _ in range(2))
        self.assertEqual((fault["action"], fault["node"]), ("isolate", 3))
        chaos.terminate()
        result = json.loads(chaos.stdout.readlines()[-1])
        self.assertEqual((chaos.wait(), result["problems"]), (0, []))
        self.assertGreater(result["equal_groups"], 0)

    def test_chaos_fails_if_a_node_exits_by_itself(self) -> None:
        self.start()
        chaos = self.enterContext(start_ctl(f"{LOOPBACK}:{self.http}", "local", "chaos",
                                            "--seconds", "5", "--seed", "3"))
        chaos.stdout.readline()
        os.kill(self.pids[0], signal.SIGKILL)
        self.assertIn(b"node 1 exited by itself", chaos.stdout.read())
        self.assertEqual(chaos.wait(), 1)

    def test_chaos_fails_if_replicas_differ(self) -> None:
        self.start(TROUPED=program("faulty_server"))
        self.command("group", "call", "faulty", "clock")
        printed = self.command("local", "chaos", "--seconds", "0", code=1)
        self.assertIn("have different data", printed)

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
