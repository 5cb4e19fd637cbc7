"""interface_callers: the clusters of bench/interfaces, each with a caller that runs its loads."""

import base64
import contextlib
import functools
import json
import os
import pathlib
import resource
import secrets
import select
import subprocess
import time
import types
import urllib.request
from collections.abc import Callable, Iterable
from typing import NamedTuple

from comparison import actor_scenarios, clusters, sdks
from comparison.interface_paths import Input
from comparison.turns import Usage
from comparison.worker_cluster import WorkerCluster

PROGRAM = "troupe-bench-interfaces"
TURN_SECONDS_MAX = 120
FIRST_KEY = "bench-0000000000"  # see bench/operation.hpp


class Place(NamedTuple):
    apps: pathlib.Path  # the folder of Troupe's programs
    directory: pathlib.Path  # does not exist yet
    stack: contextlib.ExitStack  # ends the processes


def cpu_seconds(pids: Iterable[int]) -> float:
    """Reads the processes' CPU clocks, because /proc counts only in steps of 10 ms."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def environment(**variables: str) -> dict[str, str]:
    return {name: text for name, text in os.environ.items()
            if not name.startswith("TROUPE_")} | variables


class Servers(clusters.Troupe):
    """With `first_leads`, the other nodes have a lower election priority."""

    def __init__(self, program: list[object], directory: pathlib.Path, flags: list[object],
                 first_leads: bool) -> None:
        super().__init__(types.SimpleNamespace(trouped=None), directory,
                         [*actor_scenarios.QUIET, "--disk-stall-max-ms", 0, *flags])
        self.program, self.first_leads = program, first_leads

    def command(self, node: int) -> list[object]:
        return [*self.program, *super().command(node)[1:],
                "--election-priority", 3 if self.first_leads and node > 1 else 4]

    def lead_store(self, token: str = "") -> None:
        """Makes node 1 the leader of the key-value store, which HTTP callers do not look for."""
        def ask(path: str, body: bytes | None = None) -> bytes | None:
            return clusters.answers(urllib.request.Request(
                f"http://{self.client_address(1)}/admin/v1/groups/kv{path}", body,
                {"Content-Type": "application/json"}
                | ({"Authorization": f"Bearer {token}"} if token else {})))

        def is_leader() -> bool:
            if json.loads(ask("") or "{}").get("role") == "leader":
                return True
            ask("/transfer", b'{"to":"1"}')
            return False

        self.wait_until(is_leader, "node 1 leads the key-value store")

    def stop(self) -> None:
        """The data is thrown away."""
        for node in self.processes:
            self.kill(node)


class Caller:
    """A process that reads and prints the lines of troupe-bench-interfaces. Without a `cluster`,
    the nodes are in that process."""

    def __init__(self, place: Place, command: list[object], cluster: clusters.Cluster | None = None,
                 **variables: str) -> None:
        self.process = place.stack.enter_context(subprocess.Popen(
            [str(word) for word in command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, env=environment(**variables)))
        place.stack.callback(self.process.kill)
        pids = {self.process.pid}
        self.nodes = set(map(cluster.pid, cluster.nodes)) if cluster else pids
        others = {process.pid for process in cluster.processes.values()} if cluster else set()
        self.callers = (pids | others) - self.nodes  # workers too

    def run(self, load: str, given: Input, count: int) -> int:
        assert self.process.stdout
        print(load, given.bytes, given.keys, given.in_flight, count, file=self.process.stdin,
              flush=True)
        if not select.select([self.process.stdout], [], [], TURN_SECONDS_MAX)[0]:
            raise SystemExit(f"the load {load} has not completed within {TURN_SECONDS_MAX} s")
        if not (line := self.process.stdout.readline()):
            raise SystemExit(f"the load {load} has failed with exit code {self.process.wait()}")
        return int(line)

    def usage(self) -> Usage:
        return Usage(cpu_seconds(self.nodes), cpu_seconds(self.callers))


class Tool(Caller):
    """The load "get" starts `reader` for each request."""

    def __init__(self, place: Place, cluster: Servers, reader: list[object]) -> None:
        super().__init__(place, connecting(place, cluster), cluster)
        self.reader = [str(word) for word in reader]
        self.used_seconds = 0.0

    def run(self, load: str, given: Input, count: int) -> int:
        if load != "get":
            return super().run(load, given, count)
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        values = [subprocess.check_output(self.reader, env=environment(), timeout=TURN_SECONDS_MAX)
                  for _ in range(count)]
        self.used_seconds += sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before
        return sum(len(value.rstrip()) == given.bytes for value in values)

    def usage(self) -> Usage:
        return Usage(cpu_seconds(self.nodes), self.used_seconds)


def connecting(place: Place, cluster: Servers) -> list[object]:
    return [place.apps / PROGRAM, "connect", cluster.peer_address(1), cluster.client_address(1)]


def control(place: Place, cluster: Servers) -> list[object]:
    return [place.apps / "troupectl", "--endpoints", cluster.client_address(1)]


def trouped(place: Place, *flags: object) -> Servers:
    return place.stack.enter_context(
        Servers([place.apps / "trouped"], place.directory, list(flags), first_leads=True))


def open_store(place: Place) -> Servers:
    cluster = trouped(place)
    cluster.lead_store()
    return cluster


def embedded(place: Place) -> Caller:
    return Caller(place, [place.apps / PROGRAM, "embed", place.directory])


def own_server(place: Place) -> Caller:
    cluster = place.stack.enter_context(
        Servers([place.apps / PROGRAM, "serve"], place.directory, [], first_leads=False))
    return Caller(place, connecting(place, cluster), cluster)


def without_auth(place: Place) -> Caller:
    cluster = open_store(place)
    return Caller(place, connecting(place, cluster), cluster)


def with_auth(place: Place) -> Caller:
    """The caller has an administrator's token."""
    settings = place.directory.with_suffix(".toml")
    settings.write_text(f'auth = true\nauth-identity-key = "Troupe-Server"\n'
                        f'auth-identity-value = "{secrets.token_hex()}"\n'
                        f'auth-token-key = "{base64.b64encode(os.urandom(48)).decode()}"\n')
    cluster = trouped(place, "--config", settings)
    variables = environment(TROUPE_PASSWORD=secrets.token_hex(8))
    _, token = (subprocess.check_output([str(word) for word in [*control(place, cluster), *words]],
                                        env=variables, text=True).strip()
                for words in (["user", "first-admin"], ["login", "nacos"]))
    cluster.lead_store(token)
    return Caller(place, connecting(place, cluster), cluster, TROUPE_TOKEN=token)


def with_worker(language: str, place: Place) -> Caller:
    cluster = place.stack.enter_context(
        WorkerCluster(place.apps, place.directory, language, 1, sdks.PAYLOAD_APPS))
    return Caller(place, [*sdks.PAYLOAD_APPS[language], cluster.address], cluster)


def troupectl(place: Place) -> Caller:
    cluster = open_store(place)
    return Tool(place, cluster, [*control(place, cluster), "kv", "get", FIRST_KEY])


def curl(place: Place) -> Caller:
    cluster = open_store(place)
    return Tool(place, cluster, ["curl", "-q", "-fsS", "--noproxy", "*",
                                 f"http://{cluster.client_address(1)}/kv/v1/{FIRST_KEY}"])


SETUPS: dict[str, Callable[[Place], Caller]] = {
    "embedded": embedded, "server": own_server, "trouped": without_auth, "auth": with_auth,
    "troupectl": troupectl, "curl": curl,
    **{language: functools.partial(with_worker, language) for language in sdks.PAYLOAD_APPS}}
