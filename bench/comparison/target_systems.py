"""target_systems: the clusters of bench/targets. Each starts when its context is entered."""

import argparse
import contextlib
import itertools
import pathlib
import shutil
import signal
import time
import types
from collections.abc import Iterator
from typing import Any

from comparison import (actor_scenarios, cloud, clusters, dbos, peer_clusters, restate, sdks,
                        speed_scenarios)
from comparison.worker_cluster import WorkerCluster

NOW = "now"  # the checkout
BASELINE = "baseline"  # the build in --baseline
SUSPECT_SECONDS = 6.5  # After a pause, Restate's nodes suspect each other for 5 s.


class ShardedWorkerCluster(WorkerCluster):
    """Leaves the leaders where they are."""

    def wait_ready(self) -> None:
        actor_scenarios.Nodes.wait_ready(self)
        self.start_worker("worker")


class PausedRestate(restate.Restate):
    """Runs only during its turns, because its idle nodes take CPU time from other systems."""

    ready_seconds = 120
    is_paused = False
    address = ""  # of the node that responds fastest in this turn

    @contextlib.contextmanager
    def turn(self) -> Iterator[None]:
        try:
            if self.is_paused:
                speed_scenarios.send_signal(self, signal.SIGCONT)
                time.sleep(SUSPECT_SECONDS)
            self.address = min(self.endpoints, key=lambda address: min(
                self.call_seconds(address, key) for key in range(8)))
            yield
        finally:
            speed_scenarios.send_signal(self, signal.SIGSTOP)
            self.is_paused = True

    def call_seconds(self, address: str, key: int) -> float:
        began, url = time.monotonic(), f"http://{address}/counter/probe{key}/increment"
        self.wait_until(lambda: restate.post(url, {"by": 1}), "Restate responds")
        return time.monotonic() - began

    def stop(self) -> None:
        for name in self.processes:
            self.kill(name)


class Systems:
    """With `slow`, workers, Restate and DBOS have its delays."""

    numbers = itertools.count()

    def __init__(self, args: argparse.Namespace, directory: pathlib.Path,
                 slow: cloud.Cloud | None = None) -> None:
        self.args, self.directory, self.slow = args, directory, slow

    def new_directory(self) -> pathlib.Path:
        return self.directory / str(next(self.numbers))

    def apps(self, release: str) -> pathlib.Path:
        return pathlib.Path(self.args.apps if release == NOW else self.args.baseline)

    def prefix(self, link: str) -> list[str]:
        return self.slow.prefix(link) if self.slow else []

    @contextlib.contextmanager
    def running(self, cluster: Any, prefix: list[str], *more_ports: int) -> Iterator[Any]:
        cluster.homes = dict.fromkeys(cluster.nodes, types.SimpleNamespace(
            prefix=prefix, peer_host=clusters.LOOPBACK, http_host=clusters.LOOPBACK))
        ports = [*cluster.peer_ports.values(), *cluster.client_ports.values(), *more_ports]
        with self.slow.relaying(ports) if self.slow else contextlib.nullcontext(), cluster:
            yield cluster

    def package(self, release: str, pattern: str) -> pathlib.Path:
        for found in self.apps(release).glob(pattern):
            return found
        raise SystemExit(f"{self.apps(release)} has no SDK package {pattern}")

    def worker_command(self, language: str, release: str) -> list[object]:
        """A released SDK gets the interpreter and the dependencies of the checkout's."""
        project = self.new_directory()
        if language == "Python":
            if release == NOW:
                return [sdks.PYTHON, sdks.APPS / "portable.py"]
            shutil.unpack_archive(self.package(release, "troupe*.whl"), project, "zip")
            return [sdks.PYTHON, shutil.copy(sdks.APPS / "portable.py", project)]
        modules, current = project / "node_modules", sdks.INSTALLED / "typescript" / "node_modules"
        modules.mkdir(parents=True)
        (modules / "zod").symlink_to(current / "zod")
        if release == NOW:
            (modules / "troupe").symlink_to(current / "troupe")
        else:
            shutil.unpack_archive(self.package(release, "troupe-*.tgz"), project)
            (project / "package").rename(modules / "troupe")
        return ["node", shutil.copy(sdks.APPS / "portable.mjs", project)]

    @contextlib.contextmanager
    def worker(self, language: str, release: str = NOW, shards: int = 1) -> Iterator[Any]:
        command = [*self.prefix(cloud.WORKER), "env", f"BENCH_SHARDS={shards}",
                   f"BENCH_TABLES={release == NOW:d}", *self.worker_command(language, release)]
        kind = WorkerCluster if shards == 1 else ShardedWorkerCluster
        cluster = kind(self.apps(release), self.new_directory(), language,
                       1 if self.args.worker_at == "leader" else 2, {language: command})
        with self.running(cluster, self.prefix(cloud.NODES)):
            yield cluster

    @contextlib.contextmanager
    def cpp_actors(self, release: str = NOW) -> Iterator[Any]:
        with WorkerCluster(self.apps(release), self.new_directory(), "C++", 2) as cluster:
            yield cluster

    def cpp_workflows(self) -> Any:
        programs = types.SimpleNamespace(trouped=self.apps(NOW) / "troupe-bench-actors-workflows")
        return peer_clusters.Actors(programs, self.new_directory(), actor_scenarios.QUIET)

    def trouped(self, release: str) -> Any:
        programs = types.SimpleNamespace(trouped=self.apps(release) / "trouped")
        return peer_clusters.Troupe(programs, self.new_directory())

    @contextlib.contextmanager
    def restate(self, partitions: int) -> Iterator[Any]:
        cluster = PausedRestate(self.args.peers / "restate", self.new_directory(), partitions)
        prefix = []
        if self.slow:
            prefix = self.slow.static_prefix()
            cluster.advertised_host = cloud.host_of(cloud.NODES)
            cluster.service_host = cloud.host_of(cloud.WORKER)
        with self.running(cluster, prefix, cluster.counter_port):
            yield cluster

    def dbos(self) -> contextlib.AbstractContextManager[Any]:
        cluster = dbos.Dbos(self.args.peers / "dbos", self.args.databases, self.new_directory(),
                            self.prefix(cloud.WORKER))
        return self.running(cluster, self.prefix(cloud.NODES))
