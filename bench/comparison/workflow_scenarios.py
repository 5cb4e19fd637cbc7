"""workflow_scenarios: the parts of bench/workflows. The loads check the result of every run."""

import contextlib
import http.client
import json
import statistics
import sys
import time
import urllib.parse
from typing import Any

from comparison import actor_scenarios, cluster_pool, clusters, restate, temporal
from comparison.actor_scenarios import BUSY, Nodes, Results, Run, ratio

# The first round tries each of these numbers of clients; the others use the best.
CLIENTS = {"Troupe": (64, 256, 1_024), "Restate": (64, 256, 1_024), "Temporal": (4, 16, 64)}
RUNS = "/actors/v1/flows/chain"
PAGE = 100
FILL_CLIENTS = 1_024
SETTLE_SECONDS = 15
DIFFERENCES = """\
Troupe:   three nodes and one shard; syncs on two nodes. The workflow runs on every replica, and
          effects run in the leader. The native client starts a run, then waits for its result.
Restate:  three nodes and one partition; syncs on two nodes. The workflow and its steps run in one
          Node.js process. One HTTP request starts a run and returns its result.
Temporal: one process with SQLite in memory; no replication and no syncs. The workflow, activities
          and clients share one Python process, whose CPU time is not in the server's.
Both peers are designed for more cores. The ratios show the cost of a run, not their limits."""


def progress(text: str) -> None:
    print(f"  {time.strftime('%T')} {text}", file=sys.stderr, flush=True)


def nodes_of(run: Run, name: str) -> Nodes:
    nodes = run.nodes(name, run.apps / "troupe-bench-actors-workflows")
    nodes.watched = "flows"
    return nodes


def load(run: Run, cluster: clusters.Cluster, clients: int, seconds: float, steps: int) -> Results:
    """Runs that are in flight after `seconds` finish, and count with their time."""
    options = ["--clients", clients, "--seconds", seconds, "--steps", steps]
    before = cluster.usage()["cpu_us"]
    if isinstance(cluster, temporal.Temporal):
        results = json.loads(
            actor_scenarios.output_of(*cluster.load_command, clients, seconds, steps))
    elif isinstance(cluster, restate.Restate):
        results = run.measure("calls", "--operation", "restate-run", "--http", "--endpoints",
                              cluster.client_address(1), *options)
    else:
        results = run.measure("calls", "--operation", "run", "--endpoints",
                              ",".join(cluster.peer_endpoints), *options)
    progress(f"{cluster.directory.name}, {steps} steps, {clients} in flight: "
             f"{results['per_second']:,.1f} per second, p50 {results['p50_ms']:,.2f} ms")
    return dict(results, cpu_us=(cluster.usage()["cpu_us"] - before) / results["requests"])


def system_of(run: Run, name: str) -> clusters.Cluster:
    peers, directory = run.args.peers, run.directory / name
    if name == "Restate":
        return restate.Restate(peers / "restate", directory, partitions=1)
    if name == "Temporal":
        return temporal.Temporal(run.args.temporal, peers / "temporal", directory)
    return nodes_of(run, name)


def beside_peers(run: Run) -> None:
    """Each turn starts a new cluster, because an idle peer takes CPU time from its neighbour."""
    print(DIFFERENCES, file=sys.stderr)
    seconds, order = run.args.seconds, list(CLIENTS)
    best: dict[str, int] = {}
    for _ in range(run.args.rounds):
        busy, alone = {}, {}
        for name in order:
            with system_of(run, name) as cluster:
                warm_up = 2 * seconds if name == "Restate" else seconds  # Node.js compiles first
                load(run, cluster, CLIENTS[name][1], warm_up, 3)
                if name not in best:
                    rates = {clients: load(run, cluster, clients, seconds / 2, 3)["per_second"]
                             for clients in CLIENTS[name]}
                    best[name] = max(rates, key=rates.__getitem__)
                alone[name] = run.record(f"{name}, 1 in flight",
                                         load(run, cluster, 1, seconds / 2, 3))
                busy[name] = run.record(f"{name}, {best[name]} in flight",
                                        load(run, cluster, best[name], seconds, 3))
        ours, ours_alone = busy.pop("Troupe"), alone.pop("Troupe")
        run.found.add("rate / the faster peer's", min(ratio(ours, peer) for peer in busy.values()),
                      at_least=10)
        run.found.add("1 in flight: the faster peer's p50 / Troupe's",
                      min(ratio(peer, ours_alone, "p50_ms") for peer in alone.values()),
                      at_least=10)
        order.reverse()


def long_runs(run: Run) -> None:
    lengths = [10, 100]
    with nodes_of(run, "Troupe") as nodes:
        load(run, nodes, BUSY, run.args.seconds / 3, 10)  # warms up
        for _ in range(run.args.rounds):
            cpu_us, rate = {}, {}
            for steps in lengths:
                results = load(run, nodes, BUSY, run.args.seconds, steps)
                cpu_us[steps] = results["cpu_us"] / steps
                rate[steps] = results["per_second"] * steps
                run.found.add(f"{steps} steps: server CPU us per step", cpu_us[steps])
                run.found.add(f"{steps} steps: steps per second", rate[steps])
            run.found.add("CPU per step, 100 steps / 10", cpu_us[100] / cpu_us[10], at_most=2)
            run.found.add("time per step, 100 steps / 10", rate[10] / rate[100], at_most=2)
            lengths.reverse()


def start_runs(run: Run, nodes: Nodes, operation: str, count: int) -> None:
    run.measure("calls", "--operation", operation, "--endpoints", ",".join(nodes.peer_endpoints),
                "--fill", "--keys", count, "--clients", min(count, FILL_CLIENTS), "--steps", 0)


def fill(run: Run, nodes: Nodes, tenths: int) -> int:
    """Adds sleeping runs until --fill-seconds have passed, and one page of completed runs. Returns
    how many sleep."""
    count, started = 0, time.monotonic()
    for _ in range(tenths):
        start_runs(run, nodes, "sleep", run.args.runs // 10)
        count += run.args.runs // 10
        progress(f"{count:,} runs sleep after {time.monotonic() - started:.0f} s")
        if time.monotonic() > started + run.args.fill_seconds:
            break
    start_runs(run, nodes, "run", PAGE)
    return count


def percent_of_a_core(seconds: float, *watched: Nodes) -> list[float]:
    """Of the mean node of each cluster, during the same time."""
    pids = [cluster_pool.pids_of(nodes) for nodes in watched]
    before = [cluster_pool.cpu_seconds(own) for own in pids]
    time.sleep(seconds)
    return [100 * (cluster_pool.cpu_seconds(own) - used) / seconds / len(own)
            for own, used in zip(pids, before)]


def settle(nodes: Nodes) -> None:
    """Lets RocksDB finish the compactions that a fill has caused."""
    for _ in range(SETTLE_SECONDS):
        if percent_of_a_core(1, nodes)[0] < 5:
            return
    progress(f"the nodes are still busy after {SETTLE_SECONDS} s")


def ask(leader: http.client.HTTPConnection, method: str, path: str) -> Any:
    leader.request(method, RUNS + path)
    response = leader.getresponse()
    body = response.read()
    if response.status != 200:
        raise SystemExit(f"{path}: status {response.status}: {body!r}")
    return json.loads(body)


def read_pages(nodes: Nodes, phase: str, seconds: float) -> Results:
    """Follows `next`, and starts again after the last page."""
    took: list[float] = []
    start, pids = "", cluster_pool.pids_of(nodes)
    address = nodes.client_address(nodes.leader())
    with contextlib.closing(http.client.HTTPConnection(address, timeout=30)) as leader:
        before, end = cluster_pool.cpu_seconds(pids), time.monotonic() + seconds
        while (sent := time.monotonic()) < end:
            page = ask(leader, "GET", f"?phase={phase}&states=true&limit={PAGE}"
                       + (f"&from={urllib.parse.quote(start, safe='')}" if start else ""))
            took.append(time.monotonic() - sent)
            if [state["phase"] for state in page["states"]] != [phase] * PAGE:
                raise SystemExit(f"a page does not have {PAGE} {phase} runs: {page}")
            start = page["next"] or ""
        cpu_us = (cluster_pool.cpu_seconds(pids) - before) * 1e6 / len(took)
        status = ask(leader, "POST", f"/{page['keys'][-1]}/status")
    if phase == "running" and [step["kind"] for step in status["waiting_for"]] != ["sleep"]:
        raise SystemExit(f"a run does not sleep: {status}")
    return {"p50_ms": statistics.median(took) * 1e3, "cpu_us": cpu_us}


def record_sleep(run: Run, count: int, many: Nodes, empty: Nodes) -> None:
    most = 250 if count >= 1_000_000 else None
    for _ in range(run.args.rounds):
        asleep, idle = percent_of_a_core(2 * run.args.seconds, many, empty)
        run.found.add(f"{count:,} runs: CPU of a node, % of a core", asleep)
        run.found.add("no runs: CPU of a node, % of a core", idle)
    for name, nodes, field, limit in ((f"{count:,} runs: resident", many, "VmRSS", most),
                                      (f"{count:,} runs: peak", many, "VmHWM", None),
                                      ("no runs: resident", empty, "VmRSS", None)):
        run.found.add(f"{name} MiB of the largest node", actor_scenarios.memory_mib(nodes, field),
                      at_most=limit)


def record_pages(run: Run, sizes: list[tuple[int, Nodes]]) -> None:
    """The completed runs are so rare that only an index finds them in constant time."""
    (few, _), (many, _) = sizes
    for phase in ("running", "completed"):
        for _ in range(run.args.rounds):
            pages = {count: read_pages(nodes, phase, run.args.seconds / 3)
                     for count, nodes in sizes}
            for unit, key in (("p50 ms", "p50_ms"), ("server CPU us", "cpu_us")):
                name = f"a page of {phase} runs, {unit}"
                for count in (few, many):
                    run.found.add(f"{name}, among {count:,}", pages[count][key])
                run.found.add(f"{name}, {many:,} / {few:,}", ratio(pages[many], pages[few], key),
                              at_most=2 if many == 10 * few else None)
            sizes.reverse()
