"""neighbour_cluster: three nodes with tenants, under a memory cap. Independent of the load."""

import json
import pathlib
import time
import types
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from comparison import clusters

MIB = 1 << 20
HTTP_CONNECTIONS = 5000  # The default is reached only with a limit of over 60,000 open files.
SETTLE_SECONDS = 20
IDLE_CORES = 0.2  # for all nodes together


class NeighbourCluster(clusters.Troupe):
    """With `disk_mib`, each node's data is on a tmpfs of that size, which ends with its process."""

    def __init__(self, program: pathlib.Path, directory: pathlib.Path, memory_mib: int,
                 disk_mib: int = 0) -> None:
        # A node derives its client memory from a container's limit, but not from an rlimit.
        super().__init__(types.SimpleNamespace(trouped=program), directory,
                         ["--client-memory-mib-max", memory_mib // 4,
                          "--http-connections-max", HTTP_CONNECTIONS])
        self.memory_mib, self.disk_mib = memory_mib, disk_mib

    def command(self, node: int) -> list[object]:
        mount = f'mkdir -p "$0" && mount -t tmpfs -o size={self.disk_mib}m none "$0" && exec "$@"'
        on_small_disk = ["unshare", "--map-root-user", "--mount", "sh", "-c", mount,
                         self.data(node)]
        return [*(on_small_disk if self.disk_mib else []),
                "prlimit", f"--data={self.memory_mib * MIB}", "--core=0", *super().command(node)]

    def ask(self, method: str, path: str, body: object = None, node: int = 1) -> Any:
        """Sends a request for a group. A text body is a command, and any other is JSON."""
        request = urllib.request.Request(
            f"http://{self.client_address(node)}/admin/v1/groups/{path}", method=method)
        if isinstance(body, str):
            request.data = body.encode()
        elif body is not None:
            request.data = json.dumps(body).encode()
            request.add_header("Content-Type", "application/json")
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                response.body = response.read()
                return response
        except urllib.error.HTTPError as failed:
            raise SystemExit(f"{method} {path}: {failed.code} {failed.read().decode()}") from None

    def create(self, groups: list[str]) -> None:
        def create_one(group: str) -> None:
            self.ask("PUT", group)
            self.ask("POST", f"{group}/command", "put name " + group)

        with ThreadPoolExecutor(32) as pool:
            list(pool.map(create_one, groups))

    def status(self, group: str, node: int) -> dict[str, Any]:
        return dict(json.loads(self.ask("GET", group, node=node).body))

    def lead(self, group: str, node: int) -> None:
        """Makes the node the group's leader."""
        def is_led() -> bool:
            if self.status(group, node)["role"] == "leader":
                return True
            self.ask("POST", f"{group}/transfer", {"to": str(node)})
            time.sleep(0.2)
            return False

        self.wait_until(is_led, f"node {node} leads {group}")

    def index(self, group: str) -> int:
        return int(self.ask("GET", f"{group}/query?text=get&after=0").headers["Troupe-Index"])

    def settle(self) -> None:
        """Waits for the end of background work, such as the compaction after a flood."""
        end = time.monotonic() + SETTLE_SECONDS
        while time.monotonic() < end:
            before = self.usage()["cpu_us"]
            time.sleep(0.25)
            if self.usage()["cpu_us"] - before < IDLE_CORES * 0.25e6:
                return

    def exited(self) -> list[int]:
        return [node for node, process in self.processes.items() if process.poll() is not None]

    def peak_mib(self) -> float:
        """The most resident memory that a running node has had since the last call."""
        peaks = [0.0]
        for node in set(self.nodes) - set(self.exited()):
            process = pathlib.Path(f"/proc/{self.pid(node)}")
            peaks += [int(line.split()[1]) / 1024
                      for line in (process / "status").read_text().splitlines()
                      if line.startswith("VmHWM:")]
            (process / "clear_refs").write_text("5")
        return max(peaks)
