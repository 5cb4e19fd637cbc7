"""cluster_pool: starts the clusters that a row of bench/peers needs, and reuses them."""

import argparse
import contextlib
import itertools
import pathlib
import time
import types
from collections.abc import Iterable
from typing import Any

from comparison import build, peer_clusters, peer_programs

QUIET_CORES = 0.25
QUIET_WAIT_S = 3
SLOW_START_S = 60
TROUPE_FLAGS = {"lease": ["--lease-reads"], "1 thread": ["--threads", "1"],
                "2 threads": ["--threads", "2"]}


def cpu_seconds(pids: Iterable[int]) -> float:
    """Reads the clocks of clock_getcpuclockid(3), since /proc counts in steps of 10 ms."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def pids_of(cluster: Any) -> list[int]:
    return [process.pid for process in cluster.processes.values()] if cluster else []


class Pool:
    def __init__(self, args: argparse.Namespace, directory: pathlib.Path) -> None:
        self.args = args
        self.directory = directory
        self.running: dict[str, Any] = {}
        self.numbers = itertools.count()
        self.slow_failures: dict[str, SystemExit] = {}
        self.addresses = {"r-nacos": args.rnacos_at, "Nacos": args.nacos_at, "etcd": args.etcd_at}

    def __enter__(self) -> "Pool":
        return self

    def __exit__(self, *_: object) -> None:
        self.keep_only(())

    def create(self, system: str) -> Any:
        args, directory = self.args, self.directory / f"cluster-{next(self.numbers)}"
        if addresses := self.addresses.get(system):
            return peer_clusters.Running(addresses.split(","))
        programs = types.SimpleNamespace(trouped=args.apps / "trouped", nacos=args.nacos,
                                         etcd=build.etcd_program(args),
                                         rnacos=args.peers / "rnacos" / "bin" / "rnacos")
        peers = {"r-nacos": peer_clusters.RNacos, "Nacos": peer_clusters.Nacos,
                 "etcd": peer_clusters.Etcd}
        if system in peers:
            return peers[system](programs, directory)
        if system == "actors":
            programs.trouped = args.apps / "troupe-bench-actors-node"
            return peer_clusters.Actors(programs, directory)
        if system == "baseline":
            programs.trouped = args.baseline / "trouped"
        return peer_clusters.Troupe(programs, directory, TROUPE_FLAGS.get(system, []),
                                    (1,) if "thread" in system else (1, 2, 3))

    def is_given(self, system: str) -> bool:
        """False for an optional system that the user did not name."""
        return bool({"Nacos": self.args.nacos or self.args.nacos_at,
                     "baseline": self.args.baseline}.get(system, True))

    def get(self, system: str | None) -> Any:
        """Starts the cluster unless it runs. A start that took long to fail is not repeated."""
        if system is None or system in self.running:
            return self.running.get(system or "")
        if system in self.slow_failures:
            raise self.slow_failures[system]
        began = time.monotonic()
        try:
            self.running[system] = self.create(system).__enter__()
        except SystemExit as failure:
            if time.monotonic() - began > SLOW_START_S:
                self.slow_failures[system] = failure
            raise
        return self.running[system]

    def keep_only(self, systems: Iterable[str | None]) -> None:
        """Also removes a cluster that has lost a node."""
        wanted = set(systems)
        for system, cluster in list(self.running.items()):
            has_lost = any(process.poll() is not None for process in cluster.processes.values())
            if has_lost or system not in wanted:
                self.running.pop(system).__exit__()

    def cpu_seconds_beside(self, system: str | None) -> float:
        return cpu_seconds(pid for name, cluster in self.running.items() if name != system
                           for pid in pids_of(cluster))

    def wait_until_quiet(self, beside: str | None) -> None:
        """Work that another cluster has put off must not slow the measured one."""
        step_s = 0.05
        for _ in range(int(QUIET_WAIT_S / step_s)):
            with contextlib.suppress(OSError):  # a node has exited
                before = self.cpu_seconds_beside(beside)
                time.sleep(step_s)
                if self.cpu_seconds_beside(beside) - before > QUIET_CORES * step_s:
                    continue
            return

    def version(self, system: str) -> str:
        if addresses := self.addresses.get(system):
            return f"the user's cluster of {len(addresses.split(','))} nodes"
        if system == "Nacos":
            return str(self.running[system].version())
        if system == "etcd":
            return str(build.first_line([build.etcd_program(self.args), "--version"]).split()[-1])
        if system.startswith("dragonboat"):
            return f"v4, commit {peer_programs.DRAGONBOAT[-12:-5]}"
        return {"r-nacos": peer_programs.RNACOS, "Aeron Cluster": peer_programs.AERON,
                "SOFAJRaft": peer_programs.JRAFT, "baseline": str(self.args.baseline_name)}[system]
