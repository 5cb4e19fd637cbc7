"""speed_scenarios: the scenarios of bench/actors that have rows, which --rows selects."""

import contextlib
import itertools
import os
import pathlib
import signal
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from comparison import cluster_pool, clusters, databases, scale_out_scenarios
from comparison.actor_scenarios import BUSY, Results, Run, ratio
from comparison.placed_cluster import PlacedCluster

WARMUP_SECONDS = 0.5
PAYLOAD_BYTES = 16 + 256  # the key and value of a put-large


class Load(NamedTuple):
    name: str
    operation: str
    clients: int = BUSY
    over_http: bool = False
    needs_fill: bool = False
    actors: int | None = None  # by default --actors


class Row(NamedTuple):
    """The target is for `figure` of the cluster `ours`, divided by that of `theirs`."""

    load: Load
    ours: str
    theirs: str
    at_least: float | None = None
    at_most: float | None = None
    figure: str = "per_second"


CALLS = Load("calls", "call", needs_fill=True)
HTTP_CALLS = CALLS._replace(over_http=True)
LARGE = HTTP_CALLS._replace(clients=16, actors=128)
COMPARISONS = {
    "databases": {
        "valkey": Row(HTTP_CALLS, "Troupe", "Valkey", 1.5),
        "postgres": Row(HTTP_CALLS, "Troupe", "PostgreSQL", 5)},
    "shards": {
        "calls": Row(CALLS, "16 shards", "1 shard", 0.8),
        "calls-256": Row(CALLS, "256 shards", "1 shard", 0.4),
        "messages": Row(Load("messages", "messages", 4_096), "16 shards", "1 shard", 0.7),
        "chain": Row(Load("one chain", "chain", 1), "1 shard", "16 shards", 0.4, figure="p50_ms"),
        "chains": Row(Load(f"{BUSY} chains", "chain"), "16 shards", "1 shard", 0.4),
        "related-chains": Row(Load(f"{BUSY} related chains", "related-chain"),
                              "16 shards", "1 shard", 0.5)},
    "builds": {
        "calls": Row(CALLS, "now", "before", at_most=0.55, figure="cpu_us"),
        "calls-256": Row(CALLS._replace(name="calls on 256 shards"),
                         "now, 256 shards", "before, 256 shards", 1.6),
        "calls-256-deep": Row(CALLS._replace(name="4,096 calls on 256 shards", clients=4_096),
                              "now, 256 shards", "before, 256 shards", 1.5),
        "keyed": Row(HTTP_CALLS._replace(name="keyed calls", operation="keyed"), "now", "before"),
        "map": Row(LARGE._replace(name="100 KB map", operation="large_map"), "now", "before", 5),
        "string": Row(LARGE._replace(name="100 KB string", operation="large_string"),
                      "now", "before", 5),
        "effects": Row(Load("effects", "effects", 1_024), "now", "before", 2),
        "timers": Row(Load("timers", "timers", 4_096), "now", "before", 1.5)}}
ROWS = {name: list(rows) for name, rows in COMPARISONS.items()} | {
    "costs": ["watchers", "idle", "disk"]}


def send_signal(cluster: clusters.Cluster, number: int) -> None:
    for process in cluster.processes.values():
        for pid in databases.family_of(process.pid) if process.poll() is None else []:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)


@contextlib.contextmanager
def turn_of(cluster: clusters.Cluster) -> Iterator[None]:
    """Resumes the cluster, waits for the elections and work that became due, and pauses it."""
    send_signal(cluster, signal.SIGCONT)
    time.sleep(0.4)
    cluster.wait_ready()
    for _ in range(20):
        if cores_used(cluster, 0.2) < cluster_pool.QUIET_CORES:
            break
    yield
    send_signal(cluster, signal.SIGSTOP)


def cores_used(cluster: clusters.Cluster, seconds: float) -> float:
    pids = cluster_pool.pids_of(cluster)
    before = cluster_pool.cpu_seconds(pids)
    time.sleep(seconds)
    return (cluster_pool.cpu_seconds(pids) - before) / seconds


def measure(run: Run, cluster: clusters.Cluster, load: Load, fill: bool = False) -> Results:
    keys = load.actors or run.args.actors or 100_000
    if isinstance(cluster, databases.Database):
        load = load._replace(operation=cluster.operation, over_http=False)
    results = run.load(cluster, load.operation, keys, load.clients, load.over_http, fill,
                       0 if fill else WARMUP_SECONDS)
    if isinstance(cluster, databases.Postgres) and not fill:
        # Subtracts a short load, which starts and ends as many server processes.
        short = run.load(cluster, load.operation, keys, load.clients, seconds=0.1)
        used_us = results["cpu_us"] * results["requests"] - short["cpu_us"] * short["requests"]
        results["cpu_us"] = used_us / max(results["requests"] - short["requests"], 1)
    return results


def compare(run: Run, create: Callable[[str], clusters.Cluster]) -> None:
    """Each load gets new clusters, which take turns in alternating order."""
    selected = [row for name, row in COMPARISONS[run.args.scenario].items()
                if name in run.args.rows]
    for load, group in itertools.groupby(selected, lambda row: row.load):
        rows, sides = list(group), {}
        with contextlib.ExitStack() as stack:
            for name in dict.fromkeys(name for row in rows for name in (row.ours, row.theirs)):
                cluster = sides[name] = stack.enter_context(create(name))
                stack.callback(send_signal, cluster, signal.SIGCONT)
                with turn_of(cluster):
                    if load.needs_fill:
                        measure(run, cluster, load, fill=True)
            for number in range(run.args.rounds):
                got = {}
                for name in reversed(sides) if number % 2 else sides:
                    with turn_of(sides[name]):
                        got[name] = run.record(f"{load.name}, {name}",
                                               measure(run, sides[name], load))
                for row in rows:
                    run.found.add(f"{load.name}, {row.figure}, {row.ours} / {row.theirs}",
                                  ratio(got[row.ours], got[row.theirs], row.figure),
                                  row.at_least, row.at_most)


def beside_databases(run: Run) -> None:
    peers = {"Valkey": databases.Valkey, "PostgreSQL": databases.Postgres}
    compare(run, lambda name: run.nodes(name) if name not in peers else peers[name](
        run.args.databases, run.directory / name, run.args.actors or 100_000))


def shards(run: Run) -> None:
    compare(run, lambda name: scale_out_scenarios.nodes_of(run, name, 3,
                                                           bench=int(name.split()[0])))


def builds(run: Run) -> None:
    def create(name: str) -> clusters.Cluster:
        program = run.args.before if name.startswith("before") else run.node_program
        if not name.endswith("256 shards"):
            return run.nodes(name, program)
        return PlacedCluster(program.parent, run.directory / name, 3, {"BENCH_SHARDS": 256})

    compare(run, create)


def device_bytes(directory: pathlib.Path) -> int:
    """Written to its whole device. A process's own counter grows by a folio for a changed byte."""
    device = directory.stat().st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if not counters.exists():
        raise SystemExit(f"{directory} is not on a block device; choose another --directory")
    return 512 * int(counters.read_text().split()[6])


def costs(run: Run) -> None:
    """Each round starts new nodes."""
    for _ in range(run.args.rounds if "watchers" in run.args.rows else 0):
        with run.nodes("watched") as nodes:
            events = run.record("events delivered", run.load(nodes, "watch", 1, 1_000))
        run.found.add("CPU us per event delivered", events["cpu_us"], at_most=25)
    for _ in range(run.args.rounds if {"idle", "disk"} & set(run.args.rows) else 0):
        with run.nodes("new", run.apps / "trouped") as nodes:
            time.sleep(2.5)
            if "idle" in run.args.rows:
                run.found.add("idle nodes, % of a core", 100 * cores_used(nodes, 4), at_most=2)
            if "disk" in run.args.rows:
                os.sync()
                before = device_bytes(run.directory)
                puts = run.record("kv puts", run.load(nodes, "put-large", 10_000))
                payload = puts["requests"] * PAYLOAD_BYTES * len(nodes.nodes)
                run.found.add("disk bytes per payload byte and node",
                              (device_bytes(run.directory) - before) / payload, at_most=2)


BY_NAME = {"databases": beside_databases, "shards": shards, "builds": builds, "costs": costs}
