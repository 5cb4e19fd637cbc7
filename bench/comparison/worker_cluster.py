"""worker_cluster: three nodes with the app "bench", in a worker or in C++, and calls to it."""

import asyncio
import json
import os
import pathlib
import re
import subprocess
import types
from collections.abc import Mapping
from typing import Any

from comparison import actor_scenarios, clusters, restate, sdks
from comparison.workflow_scenarios import progress

# Nodes with this priority do not take over groups to balance the leaders.
FLAGS = [*actor_scenarios.QUIET, "--election-priority", "3"]
CALL_SECONDS_MAX = 30


class WorkerCluster(actor_scenarios.Nodes):
    """Workers connect to node 1, and `leader` leads the app. In C++ there are no workers."""

    def __init__(self, apps: pathlib.Path, directory: pathlib.Path, language: str,
                 leader: int, workers: Mapping[str, list[object]] = sdks.WORKERS) -> None:
        program = "troupe-bench-actors-node" if language == "C++" else "trouped"
        super().__init__(types.SimpleNamespace(trouped=apps / program), directory, FLAGS)
        self.language = language
        self.workers = workers
        self.leading_node = leader
        self.address = self.client_address(leader)

    def wait_ready(self) -> None:
        super().wait_ready()
        if self.language in sdks.WORKERS:
            self.start_worker("worker")

        def is_placed() -> bool:
            restate.post(f"http://{self.client_address(self.leader())}/admin/v1/groups/bench"
                         "/transfer", {"to": str(self.leading_node)})
            return self.leads(self.leading_node)

        self.wait_until(is_placed, f"node {self.leading_node} leads")
        pids = ", ".join(f"{name}={process.pid}" for name, process in self.processes.items())
        progress(f"{self.language}: node {self.leading_node} leads; process IDs: {pids}")

    def start_worker(self, name: str) -> None:
        """Returns once it is serving."""
        ready = self.directory / f"{name}.ready"
        ready.unlink(missing_ok=True)
        variables = {key: text for key, text in os.environ.items() if not key.startswith("TROUPE_")}
        variables |= {"TROUPE_ENDPOINTS": ",".join(self.endpoints), "TROUPE_READY_FILE": str(ready)}
        with open(self.log(name), "ab") as log:
            self.processes[name] = subprocess.Popen(
                [str(part) for part in self.workers[self.language]], env=variables,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.wait_until(ready.exists, f"the {name} is serving")

    def running_turns(self) -> int:
        body = clusters.answers(f"http://{self.address}/admin/v1/apps")
        return int(json.loads(body)["apps"][0]["running_turns"]) if body else 0

    def stop(self) -> None:
        """The data is thrown away."""
        for name in self.processes:
            self.kill(name)


async def call(address: str, path: str, message: Mapping[str, object], header: str = "") -> Any:
    """One POST on its own connection. Thousands may wait at once."""
    body = json.dumps(message)
    reader, writer = await asyncio.open_connection(*address.split(":"))
    try:
        writer.write(f"POST {path} HTTP/1.1\r\nHost: {address}\r\nContent-Length: {len(body)}\r\n"
                     f"Content-Type: application/json\r\n{header}\r\n{body}".encode())
        head = await asyncio.wait_for(reader.readuntil(b"\r\n\r\n"), CALL_SECONDS_MAX)
        response = await reader.readexactly(int(re.findall(rb"(?i)content-length: (\d+)", head)[0]))
    finally:
        writer.close()
    if head.split()[1] != b"200":
        raise RuntimeError(f"{path}: status {head.split()[1].decode()}: {response.decode()}")
    return json.loads(response)
