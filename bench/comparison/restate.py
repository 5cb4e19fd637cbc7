"""restate: three Restate nodes and the Node.js process that runs their services."""

import json
import os
import pathlib
import subprocess
import sys
import time
import urllib.request

from comparison import clusters, isolation

PACKAGES = ("@restatedev/restate-server@1.8.1", "@restatedev/restate-sdk@1.18.4")
SERVICES = pathlib.Path(__file__).resolve().parent.parent / "restate" / "services.mjs"
NO_TELEMETRY = {"DO_NOT_TRACK": "1", "SCARF_ANALYTICS": "false"}


def server_in(installation: pathlib.Path) -> pathlib.Path | None:
    return next(installation.glob("node_modules/@restatedev/*-linux-*/bin/restate-server"), None)


def require(installation: pathlib.Path, may_install: bool) -> None:
    if server_in(installation):
        return
    if not may_install:
        raise SystemExit(f"Restate is not installed in {installation}")
    subprocess.run(["npm", "install", "--ignore-scripts", "--prefix", installation, *PACKAGES],
                   env=os.environ | NO_TELEMETRY, stdout=sys.stderr, check=True)


def post(url: str, body: object) -> bytes | None:
    request = urllib.request.Request(url, headers={"Content-Type": "application/json"})
    response: bytes | None = clusters.answers(request, json.dumps(body).encode())
    return response


class Restate(clusters.Cluster):
    """Default settings, except that each log record is on two nodes before it is acknowledged."""

    advertised_host = service_host = clusters.LOOPBACK  # through which the nodes connect

    def __init__(self, installation: pathlib.Path, directory: pathlib.Path,
                 partitions: int = 24) -> None:
        if not isolation.is_isolated():
            raise SystemExit("Restate runs only in a network namespace without other interfaces")
        super().__init__(None, directory)
        self.installation = installation
        self.partitions = partitions
        taken = {*self.peer_ports.values(), *self.client_ports.values()}
        ports = [port for port in clusters.free_ports(len(taken) + 4) if port not in taken]
        self.admin_ports = dict(zip(clusters.NODES, ports))
        self.counter_port = ports[-1]

    def command(self, node: int) -> list[object]:
        peers = [f"http://{self.advertised_host}:{port}" for port in self.peer_ports.values()]
        settings = self.directory / f"node-{node}.toml"
        settings.write_text(f"""
            node-name = "n{node}"
            base-dir = {json.dumps(str(self.directory))}
            listen-mode = "tcp"
            bind-address = "{self.peer_address(node)}"
            advertised-address = "{peers[node - 1]}"
            auto-provision = {json.dumps(node == 1)}
            default-replication = 2
            default-num-partitions = {self.partitions}
            disable-telemetry = true
            log-filter = "warn"
            metadata-client.addresses = {json.dumps(peers)}
            admin.bind-address = "{clusters.LOOPBACK}:{self.admin_ports[node]}"
            ingress.bind-address = "{self.client_address(node)}"
            """, encoding="utf-8")
        return ["env", "DO_NOT_TRACK=1", server_in(self.installation), "--config-file", settings]

    def is_ready(self, node: int) -> bool:
        return clusters.answers(f"http://{self.client_address(node)}/restate/health") is not None

    def wait_ready(self) -> None:
        with open(self.log("counter"), "ab") as log:
            self.processes["counter"] = subprocess.Popen(
                ["node", SERVICES, str(self.counter_port)], cwd=self.installation, stdout=log,
                stderr=log, env=os.environ | {"RESTATE_LOGGING": "WARN", "NODE_ENV": "production"})
        super().wait_ready()
        admin = f"http://{clusters.LOOPBACK}:{self.admin_ports[1]}"
        deployment = {"uri": f"http://{self.service_host}:{self.counter_port}"}
        deadline = time.monotonic() + self.ready_seconds
        while not (post(f"{admin}/deployments", deployment)
                   and post(f"http://{self.client_address(1)}/counter/x/increment", {"by": 1})):
            if time.monotonic() > deadline:
                raise SystemExit(f"Restate does not serve the counter:\n{self.last_words(1)}\n"
                                 f"{self.last_words('counter')}")
            time.sleep(0.2)
