"""neighbour_phases: what the noisy tenant of bench/neighbour does, and how a phase is measured."""

import contextlib
import json
import os
import pathlib
import select
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from comparison.neighbour_cluster import HTTP_CONNECTIONS, MIB, NeighbourCluster

NOISY, LIMITED = "tenant:noisy", "tenant:limited"
NOISY_NODE = 1
# The quiet tenants, with the node that leads each.
QUIET = {"tenant:same-node": NOISY_NODE, "tenant:other-node": 2}
REQUESTS = ("write", "read", "wait", "new connection")
REQUESTS_PER_SECOND = 60
SCANNED_ROWS = 100_000
RATE_QUOTA, SIZE_QUOTA = 2 * MIB, 64 * MIB
ALWAYS_NEW = 10**8  # keys
LEAD_SECONDS = 1  # of the quiet tenants
WARMUP_SECONDS = 1.5
FILL_SECONDS = 90

Words = list[object]
Result = dict[str, Any]


class Phase(NamedTuple):
    """`floods` prepares the cluster, and returns the arguments of each load process. The phase
    shows `field` of their results, summed and divided by `scale`, in `unit`."""

    floods: Callable[[NeighbourCluster], list[Words]] = lambda _: []
    unit: str = ""
    field: str = ""
    scale: int = 1
    on_small_disks: bool = False
    fills: bool = False  # the phase goes on after the first disk_full
    has_quota: bool = False


def writes(in_flight: int, value_bytes: int, keys: int,
           **quota: int) -> Callable[[NeighbourCluster], list[Words]]:
    def floods(cluster: NeighbourCluster) -> list[Words]:
        group = f"{LIMITED}-{min(quota)}-{value_bytes}" if quota else NOISY
        if quota:
            cluster.create([group])
            cluster.lead(group, NOISY_NODE)
            cluster.ask("POST", f"{group}/quota", quota)
        return [["writes", group, in_flight, value_bytes, keys]]
    return floods


def scans(cluster: NeighbourCluster) -> list[Words]:
    cluster.ask("POST", f"{NOISY}/command", f"fill {SCANNED_ROWS}")
    return [["scans", NOISY, 2000]]


def http_reads(cluster: NeighbourCluster, load: str, parameters: str, connections: int) -> Words:
    return [load, cluster.client_ports[NOISY_NODE],
            f"/admin/v1/groups/{NOISY}/query?text=get%20none{parameters}", connections]


def waits(cluster: NeighbourCluster) -> list[Words]:
    """A node holds about 65,000, and 12,288 of one native connection."""
    index = cluster.index(NOISY)
    return [http_reads(cluster, "repeat", f"&after={index}&timeout_ms=50000", 4000),
            *(["waits", NOISY, 10_500, index] for _ in range(6))]


def connections(cluster: NeighbourCluster) -> list[Words]:
    return [http_reads(cluster, "idle", "", HTTP_CONNECTIONS + 2000)]


PHASES = {
    "alone": Phase(),
    "small-writes": Phase(writes(4096, 256, 10_000), "writes/s", "per_second"),
    "large-writes": Phase(writes(32, MIB, 64), "MiB/s", "bytes_per_second", MIB),
    "slow-queries": Phase(scans, "scans/s", "per_second"),
    "waits": Phase(waits, "waits", "held"),
    "connections": Phase(connections, "connections", "held"),
    "rate-quota": Phase(writes(4096, 256, 10_000, write_rate_max=RATE_QUOTA), "MiB/s",
                        "bytes_per_second", MIB, has_quota=True),
    "rate-quota-large": Phase(writes(64, MIB // 16, 64, write_rate_max=RATE_QUOTA), "MiB/s",
                              "bytes_per_second", MIB, has_quota=True),
    "size-quota": Phase(writes(64, MIB // 16, ALWAYS_NEW, size_max=SIZE_QUOTA), "MiB", "bytes",
                        MIB, fills=True, has_quota=True),
    "alone-on-small-disks": Phase(on_small_disks=True),
    "full-disk": Phase(writes(64, MIB // 16, ALWAYS_NEW), "MiB", "bytes", MIB,
                       on_small_disks=True, fills=True)}


def reference_of(name: str) -> str:
    """The phase without the neighbour, on the same cluster."""
    return "alone-on-small-disks" if PHASES[name].on_small_disks else "alone"


def run_first() -> None:
    """The quiet load then never waits for a core. Without the privilege, `late` shows the cost."""
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))


class Load:
    """A process of troupe-bench-neighbour."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        assert process.stdin and process.stdout
        self.process, self.input, self.output = process, process.stdin, process.stdout

    def start_measuring(self) -> None:
        self.input.write(b"\n")
        self.input.flush()

    def gets_disk_full(self) -> bool:
        return bool(select.select([self.output], [], [], FILL_SECONDS)[0])

    def result(self) -> Result:
        printed, _ = self.process.communicate(timeout=60)
        if self.process.returncode != 0:
            raise SystemExit(f"a load has exited with {self.process.returncode}")
        return dict(json.loads(printed.splitlines()[-1]))


@contextlib.contextmanager
def running(program: pathlib.Path, cluster: NeighbourCluster, words: Words) -> Iterator[Load]:
    command = [str(word) for word in (program, cluster.peer_address(NOISY_NODE), *words)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          preexec_fn=run_first if words[0] == "quiet" else None) as process:
        try:
            yield Load(process)
        finally:
            process.kill()


def run_loads(phase: Phase, cluster: NeighbourCluster, program: pathlib.Path,
              seconds: float) -> tuple[Result, list[Result]]:
    """The results of the quiet tenants, and of the floods."""
    cluster.settle()
    for group, node in (QUIET | {NOISY: NOISY_NODE}).items():
        cluster.lead(group, node)
    cluster.ask("POST", f"{NOISY}/command", "put wakes abandoned waits")
    floods = phase.floods(cluster)
    os.sync()  # Otherwise the kernel may write earlier files during this phase.
    cluster.settle()
    cluster.peak_mib()
    tenants = [word for group, node in QUIET.items()
               for word in (group, cluster.client_ports[node])]
    with contextlib.ExitStack() as stack:
        quiet = stack.enter_context(
            running(program, cluster, ["quiet", REQUESTS_PER_SECOND, *tenants]))
        time.sleep(LEAD_SECONDS)
        noisy = [stack.enter_context(running(program, cluster, words)) for words in floods]
        time.sleep(0 if phase.fills else WARMUP_SECONDS)
        for load in (quiet, *noisy):
            load.start_measuring()
        if phase.fills and not noisy[0].gets_disk_full():
            print(f"the neighbour got no disk_full in {FILL_SECONDS} s", file=sys.stderr)
        # A node first makes space by compacting its log, so the first rejections are not final.
        time.sleep(2 * seconds if phase.fills and phase.on_small_disks else seconds)
        return quiet.result(), [load.result() for load in noisy]


def measure(phase: Phase, cluster: NeighbourCluster, program: pathlib.Path,
            seconds: float) -> tuple[dict[str, float], dict[str, int]]:
    """The figures of one round, and all failures by series and reason. A latency is 0 if no such
    request has succeeded."""
    quiet, noisy = run_loads(phase, cluster, program, seconds)
    series = quiet["series"]
    figures = {"late p99 ms": series.pop("late")["p99_ms"], "peak MiB": cluster.peak_mib(),
               "exited nodes": len(cluster.exited()),
               "errors": quiet["unanswered"] + sum(sum(one["failures"].values())
                                                   for one in series.values())}
    for name in (f"{group}, {request}" for group in QUIET for request in REQUESTS):
        for key in ("p50", "p99"):
            figures[f"{name}, {key} ms"] = series.get(name, {}).get(f"{key}_ms", 0)
    if noisy:
        figures["neighbour"] = sum((one | one["series"].get("flood", {})).get(phase.field, 0)
                                   for one in noisy) / phase.scale
    failures: dict[str, int] = {}
    for result in (quiet, *noisy):
        for name, one in result["series"].items():
            for reason, count in one["failures"].items():
                failures[f"{name}: {reason}"] = failures.get(f"{name}: {reason}", 0) + count
    return figures, failures
