"""troupectl local: a cluster from one command."""

import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import typing
import unittest
import urllib.error
import urllib.request

from cluster import GRPC_OFFSET, LOOPBACK, free_port, is_free
from ctl import ctl, start_ctl
from fake_node import FakeNode
from programs import program
from waiting import PATIENCE_S, wait_until

NODES_MAX = 7


def consecutive_free_ports() -> int:
    """The first of enough ports for the largest cluster, whose gRPC ports are free too."""
    while True:
        first = free_port()
        if all(is_free(first + n + offset)
               for n in range(1, NODES_MAX) for offset in (0, GRPC_OFFSET)):
            return first


def cluster_ports() -> tuple[int, int]:
    """Values for --http-port and --peer-port."""
    http = peer = consecutive_free_ports()
    while any(abs(abs(http - peer) - gap) < NODES_MAX for gap in (0, GRPC_OFFSET)):
        peer = consecutive_free_ports()
    return http, peer


def is_running(pid: int) -> bool:
    try:
        return "State:\tZ" not in pathlib.Path(f"/proc/{pid}/status").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False


class LocalTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.options: tuple[str, ...] = ()
        self.pids: list[int] = []
        self.choose_ports()

    def choose_ports(self) -> None:
        self.http, self.peer = cluster_ports()

    def launch(self, *wrapper: str, **variables: str) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            ["env", "--default-signal", *wrapper, program("troupectl"), "--output", "json", "local",
             "--http-port", str(self.http), "--peer-port", str(self.peer), *self.options],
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

    def ctl(self, *arguments: str) -> subprocess.CompletedProcess[bytes]:
        ports = range(self.http, self.http + len(self.pids))
        return ctl(",".join(f"{LOOPBACK}:{port}" for port in ports), *arguments)

    def script(self, name: str, body: str) -> pathlib.Path:
        path = self.directory / name
        path.write_text(f"#!/bin/sh\n{body}\n")
        path.chmod(0o755)
        return path

    def command(self, *arguments: str, code: int = 0) -> str:
        done = self.ctl(*arguments)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout.decode().strip()

    def disturb(self, *arguments: str) -> typing.Any:
        return json.loads(self.command("--output", "json", "local", *arguments))

    def assert_fails(self, process: subprocess.Popen[str], *causes: str) -> None:
        output, errors = process.communicate(timeout=PATIENCE_S)
        self.assertEqual((process.returncode, output), (1, ""))
        for cause in causes:
            self.assertIn(cause, errors)

    def test_the_secret_for_another_clusters_first_administrator_is_not_passed_on(self) -> None:
        process = self.start(TROUPE_AUTH_IDENTITY_KEY="Troupe-Server",
                             TROUPE_AUTH_IDENTITY_VALUE="swordfish")
        self.command("kv", "put", "a", "1")
        self.stop(process)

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
        script = self.script("wrapper", f'"{program("trouped")}" "$@"\nexit')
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

    def test_a_lasting_fault_names_the_command_that_undoes_it(self) -> None:
        self.start()
        remedy = f"local heal --http-port {self.http}"
        for fault in ("kill", "pause", "isolate"):
            self.assertEqual(self.ctl("local", fault, "3").stderr.decode(),
                             f"to bring the node back: troupectl {remedy}\n")
            self.assertEqual(self.command(*remedy.split()).splitlines()[0], "healed the cluster")
        self.assertEqual(self.ctl("local", "restart", "3").stderr, b"")
        self.assertEqual(self.ctl("--output", "json", "local", "kill", "3").stderr, b"")

    def test_restart_and_resume_report_that_a_node_is_still_isolated(self) -> None:
        self.start()
        self.disturb("isolate", "1")
        for action in ("restart", "resume"):
            self.assertIn("still isolated", self.command("local", action, "1"))
        self.assertNotIn("still isolated", self.command("local", "resume", "2"))

    def test_a_node_can_be_isolated_although_one_started_by_hand_still_reaches_it(self) -> None:
        self.start()
        members = ",".join(f"{n + 1}={LOOPBACK}:{self.peer + n}" for n in range(4))
        joined = self.enterContext(subprocess.Popen(
            [program("trouped"), "--node-id", "4", "--members", members, "--join",
             "--http", f"{LOOPBACK}:{self.http + 3}", "--data-dir", str(self.directory / "joined")],
            env=os.environ | {"TROUPE_DEVELOPMENT": "true"},
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(joined.kill)
        self.command("member", "add", "4", f"{LOOPBACK}:{self.peer + 3}", "--promote")
        self.assertEqual(self.disturb("isolate", "3")["node"], 3)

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

    def test_every_fault_works_on_the_last_node_at_each_size(self) -> None:
        for nodes in (1, 2, NODES_MAX):
            with self.subTest(nodes=nodes):
                self.options = ("--nodes", str(nodes), "--data-dir", f"data-{nodes}")
                self.choose_ports()
                process = self.start()
                self.assertEqual(len(self.pids), nodes)
                for fault in ("kill", "pause", "isolate"):
                    groups = self.disturb(fault, str(nodes))["groups"]
                    has_quorum = groups.get("kv", {"quorum": True})["quorum"]
                    self.assertEqual(has_quorum, nodes > 2 or (nodes, fault) == (1, "isolate"))
                    if has_quorum:
                        self.command("kv", "put", "during", fault)
                    self.disturb("heal")
                    self.command("kv", "put", "after", fault)
                self.assertIn("is healthy", self.command("local", "chaos", "--seconds", "1"))
                self.stop(process)

    def test_a_later_call_remembers_the_options_and_rejects_other_values(self) -> None:
        server = self.script("it's my\nserver", f'exec "{program("tenants")}" "$@"')
        self.options = ("--nodes", "2", "--program", server.name)
        process = self.start()
        self.command("group", "create", "tenant:acme")
        self.command("group", "call", "tenant:acme", "note")
        self.stop(process)

        self.options = ("--nodes", "3")
        self.assert_fails(self.launch(), "--nodes 2, not 3", "omit --nodes")
        self.options = ("--program", program("trouped"))
        self.assert_fails(self.launch(), "omit --program", "troupe-data/local-program")
        self.options = ()
        self.assert_fails(self.launch(TROUPED=program("trouped")), "unset TROUPED")
        moved = server.rename(self.directory / "moved")
        self.assert_fails(self.launch(TROUPED=""), "is missing", "--program")

        for self.options in (("--nodes", "2", "--program", str(moved)), ()):
            process = self.start(TROUPED="")
            self.assertEqual(len(self.pids), 2)
            self.assertEqual(self.command("group", "query", "tenant:acme", ""), "note")
            self.stop(process)

    def test_an_edited_node_count_may_have_blanks_around_it(self) -> None:
        self.options = ("--nodes", "1")
        self.stop(self.start())
        self.options = ()
        for edited in (b"1\r\n", b"1 \n\n", b"\xef\xbb\xbf\n1"):
            (self.directory / "troupe-data/local-nodes").write_bytes(edited)
            process = self.start()
            self.assertEqual(len(self.pids), 1)
            self.stop(process)

    def test_a_failed_first_start_is_not_remembered(self) -> None:
        self.options = ("--nodes", "5", "--program", self.script("quits", "exit 0").name)
        self.assert_fails(self.launch(), "exited with code 0 and no output", "/quits")
        self.options = ()
        self.start()
        self.assertEqual(len(self.pids), 3)

    def test_a_directory_without_remembered_options_has_three_nodes_and_any_program(self) -> None:
        self.stop(self.start(TROUPED=program("tenants")))
        (self.directory / "troupe-data/local-nodes").unlink()
        self.assert_fails(self.launch(TROUPED=""), "--program or TROUPED")
        self.options = ("--nodes", "5")
        self.assert_fails(self.launch(), "--nodes 3, not 5")
        self.options = ("--program", program("tenants"))
        self.start()
        self.assertEqual(len(self.pids), 3)

    def test_the_leader_of_a_tenant_is_found_although_node_1_has_no_replica(self) -> None:
        self.options = ("--nodes", "5", "--program", program("tenants"))
        self.start()
        self.assertIn(b"tenant is a kind", self.ctl("local", "kill", "leader:tenant").stderr)
        self.command("placement", "enable")
        self.command("group", "create", "tenant:0")  # The name of an app's first shard.
        self.assertIn(b"tenant is a kind", self.ctl("local", "kill", "leader:tenant").stderr)
        self.command("group", "move", "tenant:0", "--voters", "3,4,5")
        wait_until(lambda: re.search(r"^tenant:0 +3,4,5 .* ok$", self.command("placement", "show"),
                                     re.M), "the end of the move")
        seen = self.disturb("kill", "leader:tenant:0")
        self.assertEqual(len({seen["node"], seen["groups"]["tenant:0"]["leader"]} & {3, 4, 5}), 2)
        self.assertEqual(self.command("group", "call", "tenant:0", "note"), "1")

    def test_chaos_passes_although_a_group_is_removed_before_its_comparison(self) -> None:
        self.options = ("--nodes", "5", "--program", program("tenants"))
        self.start()
        self.command("placement", "enable")
        for key in (*range(60), "removed"):  # Chaos compares them in this order.
            self.command("group", "create", f"tenant:{key}")
        chaos = self.enterContext(start_ctl(f"{LOOPBACK}:{self.http}", "local", "chaos",
                                            "--seconds", "0"))
        chaos.stdout.readline()
        self.command("group", "remove", "tenant:removed")
        self.assertIn(b"the cluster is healthy", chaos.stdout.read())

    def test_a_node_without_a_launcher_gets_no_advice_to_select_one(self) -> None:
        with FakeNode([(200, b"{}")]) as node:
            done = ctl(node.address, "local", "kill", "1")
        self.assertEqual(done.returncode, 3)
        self.assertIn(b"--program", done.stderr)
        self.assertNotIn(b"--endpoints", done.stderr)
        self.assertIn(b"--endpoints", ctl(f"{LOOPBACK}:{self.http}", "local", "kill", "1").stderr)

    def test_invalid_sizes_and_overlapping_ports_start_nothing(self) -> None:
        for self.options in (("--nodes", "0"), ("--nodes", "8"), ("--nodes", "5", "heal")):
            self.assertEqual(self.launch().wait(PATIENCE_S), 2)
        self.options, self.peer = ("--nodes", "5"), self.http + 4
        self.assert_fails(self.launch(), "at least 5 apart")
        self.assertEqual(os.listdir(self.directory), [])

    def test_a_worker_may_extend_its_schema_but_deletes_no_data(self) -> None:
        def register(*types: str) -> typing.Any:
            body = json.dumps({"actors": {name: {} for name in types}}).encode()
            request = urllib.request.Request(self.console + "workers/v1/a", body, method="PUT")
            with direct.open(request, timeout=PATIENCE_S) as response:
                return json.load(response)

        self.start()
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        register("Old")
        self.assertIn("keeps its data", register("Old", "New")["warning"])
        with self.assertRaises(urllib.error.HTTPError) as rejected:
            register("Renamed", "New")
        with rejected.exception as response:
            self.assertIn(b"troupectl app remove a", response.read())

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
