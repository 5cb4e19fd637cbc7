"""placed_cluster: Troupe nodes in zones, which can be added and placed. Independent of the load."""

import json
import pathlib
import subprocess
import time
import types
from collections.abc import Callable
from typing import Any

from comparison import clusters

Placement = dict[str, Any]
POLL_SECONDS = 0.25  # each poll makes every node report on its groups


class PlacedCluster(clusters.Troupe):
    """The nodes take the `zones` in turn. `shards` has the variables of the node program."""

    ready_seconds = 120

    def __init__(self, apps: pathlib.Path, directory: pathlib.Path, size: int,
                 shards: dict[str, int], zones: str = "") -> None:
        program = types.SimpleNamespace(trouped=apps / "troupe-bench-actors-node")
        super().__init__(program, directory, ["--log-level", "warn"])
        self.troupectl, self.shards, self.zones = apps / "troupectl", shards, zones
        self.founders = size
        self.nodes: tuple[int, ...] = tuple(range(1, size + 1))
        ports = clusters.free_ports(2 * 25)
        self.peer_ports = dict(enumerate(ports[:25], 1))
        self.client_ports = dict(enumerate(ports[25:], 1))

    def zone(self, node: int) -> str:
        return self.zones[(node - 1) % len(self.zones)] if self.zones else ""

    def command(self, node: int) -> list[object]:
        return ["env", *(f"{name}={count}" for name, count in self.shards.items()),
                *super().command(node), *(["--zone", self.zone(node)] if self.zones else []),
                *(["--join"] if node > self.founders else [])]

    def ctl(self, *arguments: object) -> str:
        command = [self.troupectl, "--endpoints", ",".join(self.endpoints), *arguments]
        done = subprocess.run([str(part) for part in command], capture_output=True, text=True,
                              check=False)
        if done.returncode != 0:
            raise SystemExit(f"troupectl {arguments[0]} failed:\n{done.stdout}{done.stderr}")
        return done.stdout

    def add_node(self) -> None:
        node = max(self.nodes) + 1
        self.nodes += (node,)
        self.start(node)
        self.ctl("member", "add", node, self.peer_address(node))

    def lose(self, nodes: list[int]) -> None:
        for node in nodes:
            self.kill(node)
            del self.processes[node]
        self.nodes = tuple(node for node in self.nodes if node not in nodes)

    def get(self, path: str, node: int | None = None) -> dict[str, Any]:
        """Empty if the request fails."""
        address = self.client_address(node or self.nodes[-1])
        return dict(json.loads(clusters.answers(f"http://{address}/admin/v1/{path}") or "{}"))

    def wait_for(self, what: str, holds: Callable[[Placement], object],
                 seconds: float = 600) -> Placement:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            shown = self.get("placement")
            if shown and shown["current"] and holds(shown):
                return shown
            time.sleep(POLL_SECONDS)
        plan = str(self.get("placement/plan"))[:2000]
        raise SystemExit(f"not {what} within {seconds:g} s; the plan is {plan}")

    def settle(self) -> Placement:
        """Waits until neither a replica nor a leader is left to move."""
        def is_settled(shown: Placement) -> bool:
            plan = self.get("placement/plan") if shown["converged"] else {}
            return bool(plan and plan["settled"] and not plan["transfers"])

        return self.wait_for("settled", is_settled)

    def place(self, repair_after_seconds: int = 300) -> Placement:
        self.ctl("placement", "enable", "--repair-after", f"{repair_after_seconds}s")
        return self.settle()
