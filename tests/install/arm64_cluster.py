"""One emulated ARM64 node and two native nodes keep equal replicas. arm64.sh runs this."""

import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest
from typing import Any
from urllib.parse import quote, urlencode

from cluster import KV, NAMING, TAKES_NO_SHARE, Cluster, Node
from http_client import kv_target, naming_target
from snapshot_test import compact_logs
from waiting import wait_until

APP = "/actors/v1/meters"
TEXTS = ("plain", "größe", "温度", "🎭")
FLOATS = (-0.1, 1 / 3, 5e-324, -1e300, 2.0 ** 63)
LOG_ENTRIES_MAX = 1000


def request(node: Node, method: str, target: str, body: bytes = b"", status: int = 200) -> bytes:
    client = node.client()
    response = client.request(method, target, body, {"Prefer": "wait=50"} if
                              target.endswith("/status") else {})
    client.close()
    assert response.status == status, (target, response.status, response.body)
    return response.body


def call(node: Node, path: str, **message: object) -> Any:
    body = json.dumps(message, ensure_ascii=False).encode()
    return json.loads(request(node, "POST", f"{APP}/{quote(path)}", body))


def put_key(node: Node, text: str, number: int) -> None:
    request(node, "PUT", kv_target(f"{text}{number}") + "?ttl_ms=3600000", bytes(range(256)))


def publish_config(node: Node, text: str, number: int) -> None:
    request(node, "POST", "/nacos/v1/cs/configs?" + urlencode(
        {"dataId": f"c{number % 7}", "group": "g", "content": f"{text}={-number}", "desc": text}))


def register_instance(node: Node, text: str, number: int) -> None:
    request(node, "POST", naming_target(
        "instance", serviceName="meters", ip="127.0.0.1", port=node.http_port, ephemeral="false",
        clusterName=f"c{number % 7}", weight=number / 7, metadata=json.dumps({text: text})))


def call_actor(node: Node, text: str, number: int) -> None:
    value = FLOATS[number % len(FLOATS)]
    assert call(node, f"Meter/{text}/add", number=(-number) ** 3, value=value) == value


def run_workflow(node: Node, text: str, number: int) -> None:
    value = FLOATS[number % len(FLOATS)]
    call(node, f"measure/{text}{number}/start", meter=text, number=number - 2 ** 63, value=value)
    status = call(node, f"measure/{text}{number}/status")
    assert status["phase"] == "completed" and status["result"] == value / 3, status


WRITERS = {KV: put_key, "nacos_config": publish_config, NAMING: register_instance,
           "meters": call_actor}


class MixedClusterTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(3, [
            *TAKES_NO_SHARE, "--log-entries-max", str(LOG_ENTRIES_MAX),
            "--election-timeout-ms", "3000", "--disk-stall-max-ms", "0"]))
        self.arm, self.native, _ = self.cluster.nodes
        self.arm.program = pathlib.Path(self.cluster.directory, "emulated")
        self.arm.program.write_text('#!/bin/sh\nexec "$QEMU" "$TROUPED_ARM64" "$@"\n')
        self.arm.program.chmod(0o755)
        self.start(*self.cluster.nodes)
        worker = self.enterContext(subprocess.Popen(
            [sys.executable, pathlib.Path(__file__).with_name("arm64_worker.py")],
            env={**os.environ, "TROUPE_ENDPOINTS": self.cluster.endpoints()}))
        self.addCleanup(worker.kill)
        for node in self.cluster.nodes:
            wait_until(lambda: node.get_json(f"{APP}/openapi.json"), "the app", poll_s=0.5)
        self.groups = [each["name"] for each in self.arm.get_json("/admin/v1/groups")["groups"]]
        self.inputs = zip(itertools.cycle(TEXTS), itertools.count(1))

    def start(self, *nodes: Node) -> None:
        for node in nodes:
            node.start()
        # Frequent polls would take most of the time of an emulated node.
        wait_until(lambda: all(node.is_ready() for node in nodes), "ready nodes", 300, poll_s=2)

    def write_and_compare(self, leader: Node) -> None:
        for group in self.groups:
            self.cluster.transfer(group, leader)
        for node in (self.arm, self.native):
            for write in (*WRITERS.values(), run_workflow):
                for _ in FLOATS:
                    write(node, *next(self.inputs))
        for group in self.groups:
            self.assertIs(self.cluster.leader_of(group), leader)
            result = json.loads(request(leader, "POST", f"/admin/v1/groups/{group}/compare"))
            print(f"leader {leader.id}, {group}: {result}", flush=True)
            self.assertTrue(result["equal"], group)

    def kill_and_catch_up(self, node: Node, leader: Node) -> None:
        # A replica that diverges is rebuilt from a snapshot, which would hide the difference.
        self.assertEqual(self.snapshots_installed(node), [])
        node.kill()
        for group, write in WRITERS.items():
            self.cluster.transfer(group, leader)
            missed = leader.group(group)["last"] + 10
            for _ in range(LOG_ENTRIES_MAX // 10):
                if leader.group(group)["first"] > missed:
                    break
                for _ in range(50):
                    write(leader, *next(self.inputs))
                compact_logs([leader], group)
        self.start(node)

    def snapshots_installed(self, node: Node) -> list[str]:
        log = node.log.read_text(errors="replace")
        return sorted(re.findall(r"group (\S+): snapshot at index \d+ installed", log))

    def test_replicas_are_equal_under_either_leader_and_after_snapshots(self) -> None:
        # Which error this gets depends on whether char is signed.
        invalid = ("POST", f"{APP}/Meter/m/add", b"[" * 33 + b"\xff", 400)
        self.assertEqual(request(self.arm, *invalid), request(self.native, *invalid))

        self.write_and_compare(leader=self.native)
        self.write_and_compare(leader=self.arm)
        self.kill_and_catch_up(self.arm, leader=self.native)
        self.write_and_compare(leader=self.native)
        self.kill_and_catch_up(self.native, leader=self.arm)
        self.write_and_compare(leader=self.arm)
        self.assertEqual([self.snapshots_installed(node) for node in self.cluster.nodes],
                         [sorted(WRITERS), sorted(WRITERS), []])
        self.assertEqual(self.arm.terminate()[0], 0)


if __name__ == "__main__":
    unittest.main()
