"""run_scenarios: the parts of bench/workers for workflows. The result of every run is checked."""

import asyncio
import json
import pathlib
import re
import secrets
import sys
import time
import uuid
from collections.abc import Mapping
from typing import Any

from comparison import cluster_pool, clusters, sdks
from comparison.actor_scenarios import Results, Run, ratio
from comparison.worker_cluster import WorkerCluster, call
from comparison.worker_scenarios import measured, record, system_of, troupe_in

PEER = "Restate with one partition"
RATE_TARGETS = {"Python": 2, "TypeScript": 2.5}
CLIENTS = 256
MANY_STEPS = 10_000
AGENT_CALLS = 500
DOCUMENTS = 200
DOCUMENT_BYTES = 2_000
WAITS_MAX = 30
FILL_SECONDS_MAX = 1_800


def run_chains(cluster: clusters.Cluster, clients: int, seconds: float) -> Results:
    system, address = (("Troupe", cluster.address) if isinstance(cluster, WorkerCluster)
                       else ("Restate", cluster.endpoints[0]))
    return measured(cluster, clients, sys.executable, sdks.APPS / "chain_http.py", system, address,
                    clients, seconds, 3)


def short_runs(run: Run) -> None:
    """Each turn starts a new cluster, because an idle peer takes CPU time from its neighbour."""
    order = [*run.args.languages, *([] if run.args.no_peers else [PEER])]
    for _ in range(run.args.rounds):
        busy, alone = {}, {}
        for name in order:
            with system_of(run, name) as cluster:
                run_chains(cluster, CLIENTS, run.args.seconds)  # Node.js compiles first
                busy[name] = record(run, f"{name}, {CLIENTS} clients",
                                    run_chains(cluster, CLIENTS, run.args.seconds))
                alone[name] = record(run, f"{name}, 1 client",
                                     run_chains(cluster, 1, run.args.seconds / 2))
        for name in run.args.languages if PEER in busy else ():
            run.found.add(f"rate of {name} / Restate", ratio(busy[name], busy[PEER]),
                          at_least=RATE_TARGETS[name])
            run.found.add(f"1 client: p50 of {name} / Restate",
                          ratio(alone[name], alone[PEER], "p50_ms"),
                          at_most=0.7 if name == "Python" else None)
        order.reverse()


def ask(cluster: WorkerCluster, path: str, message: Mapping[str, object] | None = None,
        header: str = "") -> Any:
    return asyncio.run(call(cluster.address, f"/actors/v1/bench/{path}", message or {}, header))


def await_result(cluster: WorkerCluster, path: str, expected: int) -> None:
    for _ in range(WAITS_MAX):
        status = ask(cluster, f"{path}/status", header="Prefer: wait=10\r\n")
        if status["phase"] != "running":
            break
    if status["result"] != expected:
        raise SystemExit(f"{path} has not returned {expected}: {status}")


def seconds_of(cluster: WorkerCluster, workflow: str, expected: int, **given: object) -> float:
    path, started = f"{workflow}/{uuid.uuid4().hex}", time.monotonic()
    ask(cluster, f"{path}/start", given)
    await_result(cluster, path, expected)
    return time.monotonic() - started


def take_over(run: Run, cluster: WorkerCluster, short_step_s: float) -> None:
    """The long run also gives the cost of its steps."""
    name, path = cluster.language, f"held/{uuid.uuid4().hex}"
    started = time.monotonic()
    ask(cluster, f"{path}/start", {"steps": MANY_STEPS})
    for _ in range(WAITS_MAX * 100):
        if ask(cluster, f"{path}/status")["steps"] > MANY_STEPS:
            break
        time.sleep(0.1)
    step_s = (time.monotonic() - started) / MANY_STEPS
    run.found.add(f"{name}: ms per step of {MANY_STEPS:,}", step_s * 1e3)
    run.found.add(f"{name}: time per step, {MANY_STEPS:,} steps / 10", step_s / short_step_s,
                  at_most=1.5)
    cluster.start_worker("standby")
    killed = time.monotonic()
    cluster.kill("worker")
    await_result(cluster, path, MANY_STEPS)
    run.found.add(f"{name}: s to take over {MANY_STEPS:,} steps", time.monotonic() - killed,
                  at_most=3)


def long_runs(run: Run) -> None:
    for name in run.args.languages * run.args.rounds:
        with troupe_in(run, name) as cluster:
            nodes = [cluster.processes[node].pid for node in cluster.nodes]
            before = list(map(clusters.bytes_written, nodes))
            seconds_of(cluster, "documents", DOCUMENTS * DOCUMENT_BYTES,
                       texts=[secrets.token_hex(DOCUMENT_BYTES // 2) for _ in range(DOCUMENTS)])
            written = max(clusters.bytes_written(pid) - used for pid, used in zip(nodes, before))
            run.found.add(f"{name}: MB that a node writes for {DOCUMENTS} parallel steps",
                          written / 1e6, at_most=10)
            run.found.add(f"{name}: s for an agent with {AGENT_CALLS} calls",
                          seconds_of(cluster, "agent", AGENT_CALLS, calls=AGENT_CALLS))
            short = sorted(seconds_of(cluster, "chain", 10, value=0, steps=10) for _ in range(21))
            run.found.add(f"{name}: ms per step of 10", short[10] / 10 * 1e3)
            take_over(run, cluster, short[10] / 10)


def resident_mib(pid: int) -> float:
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(re.findall(r"VmRSS:\s+(\d+)", status)[0]) / 1024


def timers_in(cluster: WorkerCluster) -> int:
    body = clusters.answers(f"http://{cluster.address}/admin/v1/apps")
    return int(json.loads(body)["apps"][0]["timers"]) if body else 0


def sleeping_runs(run: Run) -> None:
    with troupe_in(run, "Python") as cluster:
        worker = cluster.processes["worker"].pid
        nodes = [cluster.processes[node].pid for node in cluster.nodes]

        def report(name: str) -> None:
            time.sleep(15)  # The worker drops its idle runs, and RocksDB finishes its compactions.
            before = [cluster_pool.cpu_seconds(pids) for pids in ([worker], nodes)]
            time.sleep(run.args.seconds)
            for what, pids, used in zip(("the worker", "a node"), ([worker], nodes), before):
                share = (cluster_pool.cpu_seconds(pids) - used) / run.args.seconds / len(pids)
                run.found.add(f"{name}: CPU of {what}, % of a core", 100 * share)
            run.found.add(f"{name}: resident MiB of the worker", resident_mib(worker))

        report("no runs")
        measured(cluster, CLIENTS, run.apps / "troupe-bench-actors", "calls", "--http",
                 "--endpoints", cluster.address, "--operation", "sleep", "--fill", "--keys",
                 run.args.runs, "--clients", CLIENTS, "--steps", 0)
        cluster.ready_seconds = FILL_SECONDS_MAX
        cluster.wait_until(lambda: timers_in(cluster) == run.args.runs, "all runs sleep")
        report(f"{run.args.runs:,} runs")


BY_NAME = {"runs": short_runs, "long": long_runs, "sleeping": sleeping_runs}
