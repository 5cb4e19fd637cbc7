"""target_loads: the loads of bench/targets. Each checks every response."""

import argparse
import concurrent.futures
import contextlib
import http.client
import json
import statistics
import sys
import time
import uuid
from collections.abc import Callable, Iterator
from typing import Any

from comparison import (chain_load, cluster_pool, clusters, databases, dbos, peer_loads, restate,
                        sdks, speed_scenarios)
from comparison.actor_scenarios import BUSY, Results, output_of
from comparison.contest import Load
from comparison.worker_scenarios import KEYS

STEPS = 3
FAILOVER_SECONDS = 2.5
KILL_AFTER_SECONDS = 1


def cpu_by_process(cluster: Any) -> dict[tuple[str, int], float]:
    found = {}
    for name, process in cluster.processes.items():
        kind = "node_cpu_us" if name in cluster.nodes else "worker_cpu_us"
        for pid in databases.family_of(process.pid):
            with contextlib.suppress(OSError):  # a child has exited
                found[kind, pid] = 1e6 * cluster_pool.cpu_seconds([pid])
    return found


def with_cpu(load: Load) -> Load:
    """Adds the CPU time per operation."""
    def measure(cluster: Any) -> Results:
        before = cpu_by_process(cluster)
        results = load(cluster)
        for (kind, pid), used in cpu_by_process(cluster).items():
            each = (used - before.get((kind, pid), 0)) / results["requests"]
            results[kind] = results.get(kind, 0) + each
        settle(cluster)
        return results
    return measure


def settle(cluster: Any) -> None:
    """Waits up to a second for deferred work, which would slow the next system."""
    for _ in range(10):
        if speed_scenarios.cores_used(cluster, 0.1) < cluster_pool.QUIET_CORES:
            return


class SingleClient:
    """Sends one HTTP request at a time, to `host`. Operations return their milliseconds."""

    def __init__(self, cluster: Any, host: str) -> None:
        self.is_restate = isinstance(cluster, restate.Restate)
        self.connection = http.client.HTTPConnection(host, int(cluster.address.split(":")[1]),
                                                     timeout=2 * chain_load.RUN_SECONDS_MAX)
        self.key, self.calls = uuid.uuid4().hex, 0

    def post(self, path: str, message: object, **headers: str) -> Any:
        self.connection.request("POST", ("/" if self.is_restate else "/actors/v1/bench/") + path,
                                json.dumps(message), {"Content-Type": "application/json"} | headers)
        response = self.connection.getresponse()
        if response.status != 200:
            raise SystemExit(f"{path}: status {response.status}: {response.read()!r}")
        return json.loads(response.read())

    def call_ms(self, actor: str) -> float:
        began = time.monotonic()
        self.calls += 1
        if (total := self.post(f"{actor}/{self.key}/increment", {"by": 1})) != self.calls:
            raise SystemExit(f"call {self.calls} to a {actor} returned {total}")
        return 1e3 * (time.monotonic() - began)

    def run_ms(self, steps: int, workflow: str = "chain") -> float:
        began = time.monotonic()
        run, given = f"{workflow}/{uuid.uuid4().hex}", {"value": 1, "steps": steps}
        if self.is_restate:
            status = {"result": self.post(f"{run}/run", given)}
        else:
            self.post(f"{run}/start", given)
            status = self.post(f"{run}/status", {}, Prefer=f"wait={chain_load.RUN_SECONDS_MAX}")
        if status.get("result") != 1 + steps:
            raise SystemExit(f"{steps} steps of {workflow} from 1 ended with {status}")
        return 1e3 * (time.monotonic() - began)


@contextlib.contextmanager
def single_client(cluster: Any, host: str) -> Iterator[Any]:
    """DBOS has no remote client, so one of its processes acts as the client."""
    if isinstance(cluster, dbos.Dbos):
        yield cluster.apps[0]
        return
    client = SingleClient(cluster, host)
    with contextlib.closing(client.connection):
        yield client


class Loads:
    def __init__(self, args: argparse.Namespace) -> None:
        self.args = args

    def generate(self, *arguments: object) -> Results:
        return dict(json.loads(output_of(self.args.apps / "troupe-bench-actors", "calls",
                                         "--seconds", self.args.seconds, *arguments)))

    def calls(self, operation: str = "call", keys: int = KEYS) -> Load:
        """The first load on a cluster, which is a warm-up, creates the counters."""
        filled: set[clusters.Cluster] = set()

        def measure(cluster: Any) -> Results:
            address = cluster.endpoints[0] if operation == "valkey" else cluster.address
            target = ["--http", "--endpoints", address, "--operation", operation, "--keys", keys]
            if keys > 1 and cluster not in filled:
                self.generate(*target, "--fill")
                filled.add(cluster)
            # With a warm-up, calls in flight at the end do not count. Valkey needs that.
            return self.generate(*target, "--warmup", self.args.warmup * (operation == "valkey"))
        return with_cpu(measure)

    def worker_runs(self) -> Load:
        return with_cpu(lambda cluster: json.loads(output_of(
            sys.executable, sdks.APPS / "chain_http.py", "Troupe", cluster.address, BUSY,
            self.args.seconds, STEPS)))

    def cpp_runs(self) -> Load:
        return with_cpu(lambda cluster: self.generate(
            "--operation", "run", "--endpoints", ",".join(cluster.peer_endpoints)))

    def restate_runs(self) -> Load:
        return with_cpu(lambda cluster: self.generate(
            "--operation", "restate-run", "--http", "--endpoints", cluster.address))

    def dbos_runs(self, clients_each: int) -> Load:
        return with_cpu(lambda cluster: cluster.runs(clients_each, self.args.seconds, STEPS))

    def latency(self, operation: Callable[[Any], float], host: str = clusters.LOOPBACK) -> Load:
        """`operation` gets a single_client()."""
        def measure(cluster: Any) -> Results:
            with single_client(cluster, host) as client:
                end = time.monotonic() + self.args.seconds
                took = [operation(client)]
                while time.monotonic() < end:
                    took.append(operation(client))
            return {"requests": len(took), "p50_ms": statistics.median(took)}
        return with_cpu(measure)

    def of_peers(self, load: peer_loads.Load) -> Load:
        """A load of bench/peers."""
        def measure(cluster: Any) -> Results:
            sample = load(peer_loads.Turn(self.args, cluster.directory, None, cluster, False))
            if sample["failures"]:
                raise SystemExit(f"requests failed: {sample}")
            settle(cluster)
            return {"per_second": sample["rate"], "p50_ms": sample["p50_ms"],
                    "p99_ms": sample["p99_ms"], "node_cpu_us": sample["cpu_us"]}
        return measure

    def failover(self) -> Load:
        """Kills the leader while 16 clients write."""
        def measure(cluster: Any) -> Results:
            turn = peer_loads.Turn(self.args, cluster.directory, None, cluster, False)
            with concurrent.futures.ThreadPoolExecutor(1) as thread:
                load = thread.submit(turn.output_of, self.args.apps / "troupe-bench", "--target",
                                     "native", "--endpoints", ",".join(cluster.peer_endpoints),
                                     "--clients", 16, "--seconds", FAILOVER_SECONDS,
                                     "--warmup", KILL_AFTER_SECONDS / 2, "--output", "json")
                time.sleep(KILL_AFTER_SECONDS)
                cluster.kill(leader := cluster.leader())
            cluster.start(leader)
            cluster.wait_ready()
            return {"gap ms": load.result()["longest_gap_ms"]}
        return measure
