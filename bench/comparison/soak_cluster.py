"""soak_cluster: the nodes, workers and clients of bench/soak, their faults and their resources."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import time
import types
import urllib.request
from collections.abc import Iterator

from comparison import clusters, sdks

MIB = 1 << 20
BLOCK_CACHE_BYTES = 64 * MIB
FAULT_SECONDS = 3
# A restart hides a leak, so node 1, the clients and one worker of each SDK are never restarted.
FAULTS: list[tuple[str, int | str]] = [
    ("kill", 2), ("kill", "Python spare"), ("pause", 1), ("kill", "TypeScript spare"), ("stop", 3),
    ("pause", "Python worker"), ("pause", "TypeScript worker")]
MEASURED = [1, *(f"{sdk} {role}" for sdk in sdks.SOAK_APPS for role in ("worker", "client"))]


def label(name: object) -> str:
    return f"node {name}" if name in clusters.NODES else str(name)


class SoakCluster(clusters.Troupe):
    ready_seconds = 120

    def __init__(self, apps: pathlib.Path, directory: pathlib.Path, load: list[float]) -> None:
        """`load` has the arguments of the clients."""
        super().__init__(types.SimpleNamespace(trouped=apps / "trouped"), directory,
                         ["--log-entries-max", "1000"])
        self.troupectl = apps / "troupectl"
        self.load = load
        self.environment = ["env", *(f"-u{key}" for key in os.environ if key.startswith("TROUPE_")),
                            "TROUPE_ENDPOINTS=" + ",".join(self.endpoints)]

    def command(self, node: int | str) -> list[object]:
        if isinstance(node, int):
            return list(super().command(node))
        sdk, role = node.split()
        return [*self.environment, f"TROUPE_READY_FILE={self.directory / node}.ready",
                *sdks.SOAK_APPS[sdk], *(self.load if role == "client" else [])]

    def wait_ready(self) -> None:
        super().wait_ready()
        self.fill_block_cache()
        for sdk in sdks.SOAK_APPS:
            self.start(f"{sdk} worker")
            self.start(f"{sdk} spare")
        for sdk in sdks.SOAK_APPS:
            self.wait_until((self.directory / f"{sdk} worker.ready").exists, f"{sdk} is serving")
            self.start(f"{sdk} client")

    def fill_block_cache(self) -> None:
        """Orders alone would take over an hour to fill RocksDB's cache, which looks like a leak."""
        value = os.urandom(MIB // 4)
        for method, body in ("PUT", value), ("GET", None), ("DELETE", None):
            for key in range(2 * BLOCK_CACHE_BYTES // len(value)):
                url = f"http://{self.client_address(1)}/kv/v1/filler-{key}"
                request = urllib.request.Request(url, body, method=method)
                with urllib.request.urlopen(request, timeout=60) as response:
                    response.read()

    def stop(self) -> None:
        """The data is thrown away."""
        for name in self.processes:
            self.kill(name)

    def orders(self) -> dict[str, int]:
        return {sdk: self.log(f"{sdk} client").read_text().count("checked\n")
                for sdk in sdks.SOAK_APPS}

    def wait_for_orders(self) -> None:
        """Fails if a process has exited, as a client does after a wrong result."""
        before = self.orders()
        self.wait_until(lambda: all(now > before[sdk] for sdk, now in self.orders().items()),
                        "both clients complete an order")

    def inject(self, fault: str, name: int | str) -> None:
        if fault == "pause":
            self.processes[name].send_signal(signal.SIGSTOP)
            time.sleep(FAULT_SECONDS)
            self.processes[name].send_signal(signal.SIGCONT)
        else:
            (self.kill if fault == "kill" else self.end)(name)
            time.sleep(FAULT_SECONDS)
            self.start(name)
        super().wait_ready()

    def rows(self) -> int:
        """Only a backup counts rows of every kind."""
        saved = subprocess.run([*self.environment, str(self.troupectl), "--output", "json",
                                "--timeout", "60", "backup", str(self.directory / "rows.backup")],
                               stdout=subprocess.PIPE, check=True)
        return sum(group["records"] for group in json.loads(saved.stdout)["groups"])

    def resources(self) -> Iterator[tuple[str, str, float]]:
        """The owner, the measure and its value."""
        for name in MEASURED:
            process = pathlib.Path(f"/proc/{self.pid(name)}")
            pages = int((process / "statm").read_text().split()[1])
            yield label(name), "memory MiB", pages * os.sysconf("SC_PAGE_SIZE") / MIB
            yield label(name), "descriptors", len(os.listdir(process / "fd"))
            yield label(name), "threads", len(os.listdir(process / "task"))
        for node in self.nodes:
            size = 0
            for segment in self.data(node).glob("log/*.segment"):
                with contextlib.suppress(FileNotFoundError):
                    size += segment.stat().st_size
            yield label(node), "log MiB", size / MIB
            if body := clusters.answers(f"http://{self.client_address(node)}/admin/v1/groups"):
                yield label(node), "log entries", max(group["last"] + 1 - group["first"]
                                                      for group in json.loads(body)["groups"])
