"""peer_loads: runs one load generator once, and returns its figures under common names.

A sample has `rate` per second, `p50_ms`, `p99_ms`, `cpu_us` of the servers per operation and
`failures`, or only `mib`. A load that cannot run raises SystemExit.
"""

import argparse
import dataclasses
import json
import pathlib
import subprocess
import time
import uuid
from collections.abc import Callable
from typing import Any

from comparison import cluster_pool, isolation, peer_clusters, peer_programs

Sample = dict[str, Any]
BUSY = 256  # clients
PIPELINED_CLIENTS = 64  # share the writes in flight if there are more than BUSY
KEYS = 10_000
ACTORS = 100_000
WARM_START_S = 0.3
JAVA_WARMUP_FACTOR = 10  # a new JVM compiles the load's code on the cores that run it


@dataclasses.dataclass(frozen=True)
class Turn:
    """One system's part of a round."""

    args: argparse.Namespace
    directory: pathlib.Path
    system: str | None
    cluster: Any
    is_first: bool
    warmup_factor: float = 1

    @property
    def pids(self) -> list[int]:
        return cluster_pool.pids_of(self.cluster)

    @property
    def warmup_s(self) -> float:
        """Clusters keep running between rounds, so only the first one starts cold."""
        if self.system == "Nacos" and self.is_first:
            return float(self.args.jvm_warmup)
        is_cold = self.is_first or self.cluster is None
        warmup_s = float(self.args.warmup if is_cold else min(self.args.warmup, WARM_START_S))
        return self.warmup_factor * warmup_s

    @property
    def times(self) -> list[object]:
        return ["--seconds", self.args.seconds, "--warmup", self.warmup_s]

    def output_of(self, *command: object) -> Any:
        """A generator that counted failures exits with 1, but still prints its figures."""
        done = subprocess.run([str(part) for part in command], capture_output=True, text=True,
                              timeout=self.args.seconds + self.warmup_s + 120, check=False)
        if not done.stdout:
            raise SystemExit(done.stderr.strip() or f"exit code {done.returncode}")
        return json.loads(done.stdout)


Load = Callable[[Turn], Sample]


def nacos(load: str, *more: object, over_http: bool = False, to_other_node: bool = False) -> Load:
    def measure(turn: Turn) -> Sample:
        endpoints = [peer_clusters.grpc_address(one) for one in turn.cluster.endpoints]
        # Stored data is written again in each round; ephemeral instances end with their clients.
        tag = "t" if load in ("read", "publish", "persistent") else uuid.uuid4().hex[:8]
        command = [turn.args.apps / "troupe-bench-nacos", "--load", load, "--tag", tag, *more,
                   "--writer", endpoints[0],
                   "--endpoints", endpoints[1] if to_other_node else ",".join(endpoints)]
        if over_http:
            command += ["--http", ",".join(turn.cluster.endpoints)]
        if turn.pids:
            command += ["--pids", ",".join(map(str, turn.pids))]
        if turn.system == "r-nacos":
            command += ["--persistent-type", "InstanceRequest"]
        if load == "read" and turn.system not in ("r-nacos", "Nacos"):
            command += ["--linearizable"]
        found = turn.output_of(*command, *turn.times)
        if not found["rate"]:
            raise SystemExit(found["first_failure"] or "no operation succeeded")
        kept = ("rate", "p50_ms", "p99_ms", "failures", "first_failure", "stale", "read_back_s")
        return {name: found[name] for name in kept} | {"cpu_us": found["server_us"]}
    return measure


def sample_of(found: Any, cpu_us: float) -> Sample:
    """From the JSON of troupe-bench, which the Go and Java generators also print."""
    return {"rate": found["per_second"], "p50_ms": found["latency_ms"]["p50"],
            "p99_ms": found["latency_ms"]["p99"], "cpu_us": cpu_us,
            "failures": sum(found["errors"].values())}


def puts(target: str, clients: int = BUSY) -> Load:
    """`target` is native, http or etcd. All requests go to the leader."""
    def measure(turn: Turn) -> Sample:
        program = [turn.args.apps / "troupe-bench", "--target", target]
        if target == "etcd":
            program = [turn.args.peers / "etcd" / "load"]
        endpoints = turn.cluster.peer_endpoints if target == "native" else turn.cluster.endpoints
        before_s = cluster_pool.cpu_seconds(turn.pids)
        found = turn.output_of(*program, "--endpoints", ",".join(endpoints), "--clients", clients,
                               "--keys", KEYS, "--output", "json", *turn.times,
                               *([] if target == "native" else ["--leader"]))
        operations = max(found["per_second"] * (turn.args.seconds + turn.warmup_s), 1)
        return sample_of(found, 1e6 * (cluster_pool.cpu_seconds(turn.pids) - before_s) / operations)
    return measure


@dataclasses.dataclass(frozen=True)
class Writes:
    """A load whose callers share a process with three replicas, and count in its CPU time."""

    groups: int
    in_flight: int
    is_random: bool = False  # otherwise each caller visits the groups in turn

    def run(self, turn: Turn, *program: object) -> Sample:
        clients = self.in_flight if self.in_flight <= BUSY else PIPELINED_CLIENTS
        found = turn.output_of(*program, "--groups", self.groups, "--keys", KEYS // self.groups,
                               "--clients", clients, "--depth", self.in_flight // clients,
                               *(["--random-groups"] if self.is_random else []),
                               "--directory", turn.directory, *turn.times)
        return sample_of(found, found["cpu_us_per_operation"])


def in_process(writes: Writes, *flags: str, is_baseline: bool = False) -> Load:
    def measure(turn: Turn) -> Sample:
        apps = turn.args.baseline if is_baseline else turn.args.apps
        return writes.run(turn, apps / "troupe-bench", "--target", "inprocess", "--output", "json",
                          *flags)
    return measure


def dragonboat(writes: Writes, state: str = "memory") -> Load:
    """Its Pebble log store is the faster one for small batches, and Tan for large ones."""
    log = "pebble" if writes.in_flight <= BUSY else "tan"
    return lambda turn: writes.run(turn, turn.args.peers / "dragonboat" / "load", "--log", log,
                                   "--state", state)


def java(writes: Writes, *main_and_options: str) -> Load:
    """Runs a class of bench/java_loads, which explains its settings."""
    def measure(turn: Turn) -> Sample:
        if not isolation.is_isolated():  # the nodes have fixed ports
            raise SystemExit("peers are started only in a network namespace with only loopback")
        return writes.run(dataclasses.replace(turn, warmup_factor=JAVA_WARMUP_FACTOR), "java",
                          f"@{peer_programs.JAVA_LOADS / 'jvm.options'}", "-cp",
                          peer_programs.java_class_path(turn.args.peers), *main_and_options)
    return measure


def aeron(writes: Writes) -> Load:
    """A single write leaves the cores free, so idle threads need not sleep."""
    return java(writes, "AeronLoad", "--idle", "yield" if writes.in_flight == 1 else "backoff")


def jraft(writes: Writes) -> Load:
    return java(writes, "JraftLoad")


def actors(operation: str) -> Load:
    """`operation` is call or put. Creating the actors or keys is the warm-up."""
    def measure(turn: Turn) -> Sample:
        command = [turn.args.apps / "troupe-bench-actors", "calls", "--operation", operation,
                   "--endpoints", ",".join(turn.cluster.peer_endpoints), "--keys", ACTORS,
                   "--clients", BUSY, "--seconds", turn.args.seconds]
        if turn.is_first:
            turn.output_of(*command, "--fill")
        before_s = cluster_pool.cpu_seconds(turn.pids)
        found = turn.output_of(*command)
        return {"rate": found["per_second"], "p50_ms": found["p50_ms"], "p99_ms": found["p99_ms"],
                "cpu_us": 1e6 * (cluster_pool.cpu_seconds(turn.pids) - before_s)
                / found["requests"], "failures": 0}
    return measure


def idle_memory(turn: Turn) -> Sample:
    """Resident memory of all nodes. The two systems share the idle time of a round."""
    if not turn.pids:
        raise SystemExit("the memory of a cluster that is given by address is unknown")
    time.sleep(turn.args.seconds / 2)
    statuses = [pathlib.Path(f"/proc/{pid}/status").read_text() for pid in turn.pids]
    return {"mib": sum(int(text.partition("VmRSS:")[2].split()[0]) for text in statuses) / 1024}
