"""peer_clusters: the clusters of bench/peers, with the settings that make the comparison fair.

No server probes its instances, logs each request or contacts another host.
"""

import itertools
import json
import pathlib
import re
import shutil
import socket
import sys
import time
import urllib.parse
import urllib.request
from collections.abc import Sequence
from typing import Any

from comparison import actor_scenarios, clusters, isolation

GRPC_OFFSET = 1000
# Nacos and r-nacos derive ports from 1,000 below the HTTP port to 2,000 above it.
FIRST_PORTS = itertools.cycle(range(20000, 20990, 10))
PEER_OFFSET = 3000


def grpc_address(http_address: str) -> str:
    host, _, port = http_address.rpartition(":")
    return f"{host}:{int(port) + GRPC_OFFSET}"


def nacos_call(address: str, method: str, path: str, **form: str) -> bytes | None:
    url = f"http://{address}/nacos/v1/{path}?{urllib.parse.urlencode(form)}"
    body: bytes | None = clusters.answers(urllib.request.Request(url, method=method))
    return body


def switch_off_probes(address: str) -> bool:
    return nacos_call(address, "PUT", "ns/operator/switches", entry="check", value="false") == b"ok"


def replicates(addresses: Sequence[str], address: str) -> bool:
    """Whether a configuration published at `address` can be read at all `addresses`."""
    name = {"dataId": f"ready-{address.rpartition(':')[2]}", "group": "DEFAULT_GROUP"}
    return (nacos_call(address, "POST", "cs/configs", content="yes", **name) == b"true"
            and all(nacos_call(other, "GET", "cs/configs", **name) for other in addresses))


class Running:
    """A cluster that the user runs, given by its client addresses."""

    def __init__(self, endpoints: Sequence[str]) -> None:
        self.endpoints = list(endpoints)
        self.processes: dict[int, Any] = {}

    def __enter__(self) -> "Running":
        return self

    def __exit__(self, *_: object) -> None:
        pass


class Disposable(clusters.Cluster):
    """Has predictable ports, and is killed at the end because its data is thrown away."""

    is_foreign = False

    def __init__(self, programs: Any, directory: pathlib.Path, options: Sequence[str] = (),
                 nodes: Sequence[int] = clusters.NODES) -> None:
        if self.is_foreign and not isolation.is_isolated():
            raise SystemExit("peers are started only in a network namespace with only loopback")
        super().__init__(programs, directory, options)
        self.nodes = nodes
        first = next(FIRST_PORTS)
        self.client_ports = {node: first + 2 * node for node in nodes}
        self.peer_ports = {node: port + PEER_OFFSET for node, port in self.client_ports.items()}

    def stop(self) -> None:
        for node in self.processes:
            self.kill(node)


class Troupe(Disposable, clusters.Troupe):
    def wait_ready(self) -> None:
        super().wait_ready()
        self.wait_until(lambda: switch_off_probes(self.endpoints[0]), "health checks are off")


class Actors(Disposable, actor_scenarios.Nodes):
    pass


class Etcd(Disposable, clusters.Etcd):
    is_foreign = True


class RNacos(Disposable):
    is_foreign = True

    def command(self, node: int) -> list[object]:
        settings = {"HTTP_PORT": self.client_ports[node], "SDK_HOST": clusters.LOOPBACK,
                    "DATA_DIR": self.directory / f"node-{node}", "RAFT_NODE_ID": node,
                    "RAFT_NODE_ADDR": grpc_address(self.client_address(node)),
                    "RAFT_JOIN_ADDR": "" if node == 1 else grpc_address(self.client_address(1)),
                    "NAMING_PERPETUAL_INSTANCE_PROBE_INTERVAL_SECOND": 0,
                    # Otherwise it ignores the new metadata of an instance.
                    "NAMING_INSTANCE_METADATA_PERSISTENCE_ENABLE": "false"}
        return ["env", "--chdir", self.directory, "RUST_LOG=error",
                *(f"RNACOS_{name}={value}" for name, value in settings.items()),
                self.programs.rnacos]

    def start(self, node: int) -> None:
        """A node asks to join only once, so the nodes before it must have a leader."""
        super().start(node)
        self.wait_until(lambda: self.has_joined(node), f"node {node} has joined")

    def has_joined(self, node: int) -> bool:
        raft = json.loads(nacos_call(self.client_address(1), "GET", "raft/metrics") or "{}")
        return (raft.get("state") == "Leader" and node in raft["membership_config"]["members"]
                and not raft["membership_config"]["members_after_consensus"])

    def is_ready(self, node: int) -> bool:
        return replicates(self.endpoints, self.client_address(node))


class Nacos(Disposable):
    """Embedded storage, and the heap that its start script gives a cluster node."""

    is_foreign = True
    ready_seconds = 240
    # A node deadlocks or exits if this thread's first query meets the first election.
    FAILED_START = re.compile(r"core\.common\.\d+ An exception occurred during the query")
    LOGGING = """<configuration>
      <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
        <encoder><pattern>%date %level %thread %msg%n</pattern></encoder>
      </appender>
      <root level="WARN"><appender-ref ref="out"/></root>
    </configuration>"""

    def command(self, node: int) -> list[object]:
        home = self.directory / f"node-{node}"
        shutil.copytree(self.programs.nacos / "conf", home / "conf", dirs_exist_ok=True)
        (home / "conf" / "cluster.conf").write_text("\n".join(self.endpoints) + "\n")
        (home / "conf" / "nacos-logback.xml").write_text(self.LOGGING)
        return ["env", "--chdir", home, "java", "-Xms2g", "-Xmx2g", "-Xmn1g",
                "-DembeddedStorage=true", f"-Dnacos.home={home}", f"-Duser.home={home}",
                f"-Dnacos.server.ip={clusters.LOOPBACK}",
                "-jar", self.programs.nacos / "target" / "nacos-server.jar",
                f"--spring.config.additional-location=file:{home}/conf/",
                f"--logging.config={home}/conf/nacos-logback.xml",
                f"--server.port={self.client_ports[node]}",
                "--server.tomcat.accesslog.enabled=false",
                "--nacos.core.protocol.distro.data.load.retryDelayMs=1000"]

    def wait_ready(self) -> None:
        """Restarts failed nodes one at a time, so that the others keep their leader."""
        deadline = time.monotonic() + self.ready_seconds
        while starting := [node for node in self.nodes if not self.is_listening(node)]:
            failed = [node for node in starting
                      if self.FAILED_START.search(self.log(node).read_text(errors="replace"))]
            for node in set(starting) - set(failed):
                if self.processes[node].poll() is not None or time.monotonic() > deadline:
                    raise SystemExit(f"node {node} does not start:\n{self.last_words(node)}")
            if failed == starting:
                print(f"  restarting Nacos node {failed[0]}", file=sys.stderr, flush=True)
                self.kill(failed[0])
                self.log(failed[0]).unlink()
                self.start(failed[0])
            time.sleep(0.5)
        super().wait_ready()

    def is_listening(self, node: int) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((clusters.LOOPBACK, self.client_ports[node])) == 0

    def is_ready(self, node: int) -> bool:
        address = self.client_address(node)
        return (nacos_call(address, "GET", "console/health/readiness") is not None
                and switch_off_probes(address) and replicates(self.endpoints, address))

    def version(self) -> str:
        state = json.loads(nacos_call(self.endpoints[0], "GET", "console/server/state") or "{}")
        return str(state.get("version", "?"))
