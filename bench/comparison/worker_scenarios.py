"""worker_scenarios: the parts of bench/workers. Every response is checked."""

import asyncio
import json
import time

from comparison import cluster_pool, clusters, restate, sdks, temporal
from comparison.actor_scenarios import BUSY, Results, Run, output_of, ratio
from comparison.worker_cluster import WorkerCluster, call
from comparison.workflow_scenarios import CLIENTS, progress

KEYS = 1_000
RESTATE_PARTITIONS = {"Restate": 24, "Restate with one partition": 1}
RATE_TARGETS = {"TypeScript": 10, "Python": 7}
CPU_CLIENTS = 64
INTERRUPTED_TURNS = 100
SLOW_HANDLERS = 1_000
SLOW_MS = 5_000
SLOW_CLIENTS = 16
SLOW_KINDS = {"TypeScript": {"wait": "async"}, "Python": {"wait": "async", "block": "blocking"}}
TABLE_ROWS = (100, 100_000)
TABLE_ACTORS = 4
ROWS_PER_CALL = 5_000
UNITS = {"per_second": "per second", "p50_ms": "p50 ms", "p99_ms": "p99 ms",
         "node_cpu_us": "node CPU us each", "worker_cpu_us": "worker CPU us each",
         "load_cpu_us": "CPU us each of the clients' process"}


def system_of(run: Run, name: str) -> clusters.Cluster:
    peers, directory = run.args.peers, run.directory / name
    if name in RESTATE_PARTITIONS:
        return restate.Restate(peers / "restate", directory, RESTATE_PARTITIONS[name])
    if name == "Temporal":
        return temporal.Temporal(run.args.temporal, peers / "temporal", directory)
    return troupe_in(run, name)


def troupe_in(run: Run, language: str,
              workers: dict[str, list[object]] = sdks.WORKERS) -> WorkerCluster:
    leader = 1 if run.args.worker_at == "leader" else 2
    return WorkerCluster(run.apps, run.directory / language, language, leader, workers)


def measured(cluster: clusters.Cluster, clients: int, *command: object) -> Results:
    """Runs a load, and adds the CPU time that each operation cost the nodes and the workers."""
    pids: dict[str, list[int]] = {}
    for name, process in cluster.processes.items():
        pids.setdefault("node" if name in cluster.nodes else "worker", []).append(process.pid)
    before = {kind: cluster_pool.cpu_seconds(own) for kind, own in pids.items()}
    results = dict(json.loads(output_of(*command)))
    for kind, own in pids.items():
        used = cluster_pool.cpu_seconds(own) - before[kind]
        results[f"{kind}_cpu_us"] = used * 1e6 / results["requests"]
    progress(f"{cluster.directory.name}, {clients} in flight: {results['per_second']:,.0f} per "
             f"second, p50 {results['p50_ms']:,.2f} ms, p99 {results['p99_ms']:,.2f} ms")
    return results


def record(run: Run, name: str, results: Results) -> Results:
    for key, unit in UNITS.items():
        if key in results:
            run.found.add(f"{name}, {unit}", results[key])
    return results


class Counters:
    """Creates the counters and warms up the system. Keeps the number of acknowledged calls."""

    def __init__(self, run: Run, cluster: clusters.Cluster) -> None:
        self.program, self.cluster, self.calls = run.apps / "troupe-bench-actors", cluster, 0.0
        if isinstance(cluster, WorkerCluster):
            self.address, self.operation, self.path = cluster.address, "call", "/actors/v1/bench"
        else:
            self.address, self.operation, self.path = cluster.endpoints[0], "restate", ""
        self.load(BUSY, 1, "--fill")
        # Node.js compiles a function after a number of calls, which takes Restate longer.
        self.load(BUSY, min(run.args.seconds, 3) * (2 if self.operation == "restate" else 0.5))

    def load(self, clients: int, seconds: float, *more: str) -> Results:
        results = measured(self.cluster, clients, self.program, "calls", "--http", "--endpoints",
                           self.address, "--operation", self.operation, "--keys", KEYS,
                           "--clients", clients, "--seconds", seconds, *more)
        self.calls += results["requests"]
        return results

    async def check_sum(self) -> None:
        total = 0
        for first in range(0, KEYS, 100):
            total += sum(await asyncio.gather(*(
                call(self.address, f"{self.path}/counter/{key}/increment", {"by": 0})
                for key in range(first, first + 100))))
        if total != self.calls:
            raise SystemExit(f"the counters add up to {total:,} after {self.calls:,.0f} calls")


def counter(run: Run) -> None:
    """Each turn starts a new cluster, because an idle peer takes CPU time from its neighbour."""
    peers = [] if run.args.no_peers else list(RESTATE_PARTITIONS)
    order = [*run.args.languages, *peers]
    for _ in range(run.args.rounds):
        busy, alone = {}, {}
        for name in order:
            with system_of(run, name) as cluster:
                counters = Counters(run, cluster)
                busy[name] = record(run, f"{name}, {BUSY} clients",
                                    counters.load(BUSY, run.args.seconds))
                alone[name] = record(run, f"{name}, 1 client",
                                     counters.load(1, run.args.seconds / 2))
                asyncio.run(counters.check_sum())
        for peer in peers:
            for name in run.args.languages:
                is_judged = peer == "Restate"
                run.found.add(f"{BUSY} clients: rate of {name} / {peer}",
                              ratio(busy[name], busy[peer]),
                              at_least=RATE_TARGETS[name] if is_judged else None)
                run.found.add(f"1 client: p50 of {name} / {peer}",
                              ratio(alone[name], alone[peer], "p50_ms"),
                              at_most=0.3 if is_judged and name == "TypeScript" else None)
        order.reverse()


def node_cpu(run: Run) -> None:
    order = ["C++", *run.args.languages]
    for _ in range(run.args.rounds):
        found = {}
        for name in order:
            with troupe_in(run, name) as cluster:
                counters = Counters(run, cluster)
                found[name] = record(run, f"{name}, {CPU_CLIENTS} clients",
                                     counters.load(CPU_CLIENTS, run.args.seconds))
                asyncio.run(counters.check_sum())
        for name in run.args.languages:
            run.found.add(f"node CPU per call, {name} / C++",
                          ratio(found[name], found["C++"], "node_cpu_us"), at_most=4)
        order.reverse()


def run_chains(cluster: clusters.Cluster, clients: int, seconds: float) -> Results:
    command = ([sdks.PYTHON, sdks.APPS / "chain.py", cluster.address]
               if isinstance(cluster, WorkerCluster) else cluster.load_command)
    return measured(cluster, clients, *command, clients, seconds, 3)


def workflows(run: Run) -> None:
    """The first round tries several numbers of clients, and all rounds use the best."""
    choices = {"Python": CLIENTS["Troupe"]}
    if not run.args.no_peers:
        choices["Temporal"] = CLIENTS["Temporal"]
    seconds, order = run.args.seconds, list(choices)
    best: dict[str, int] = {}
    for _ in range(run.args.rounds):
        busy = {}
        for name in order:
            with system_of(run, name) as cluster:
                run_chains(cluster, choices[name][1], seconds / 2)  # warms up
                if name not in best:
                    rates = {clients: run_chains(cluster, clients, seconds / 2)["per_second"]
                             for clients in choices[name]}
                    best[name] = max(rates, key=rates.__getitem__)
                busy[name] = record(run, f"{name}, {best[name]} clients",
                                    run_chains(cluster, best[name], seconds))
        if "Temporal" in busy:
            run.found.add("rate of Python / Temporal", ratio(busy["Python"], busy["Temporal"]),
                          at_least=20)
        order.reverse()


async def call_sleeper(cluster: WorkerCluster, key: int, handler: str, ms: int,
                       attempt: int) -> float:
    """Returns the time of the response, which must come from this attempt."""
    path = f"/actors/v1/bench/sleeper/{key}/{handler}?timeout_ms=30000"
    if (found := await call(cluster.address, path, {"ms": ms})) != attempt:
        raise RuntimeError(f"{path}: attempt {found} responded, not attempt {attempt}")
    return time.monotonic()


async def seconds_after_kill(cluster: WorkerCluster, has_standby: bool) -> float:
    """Without a standby, the worker is restarted at once."""
    def kill() -> float:
        cluster.wait_until(lambda: cluster.running_turns() == INTERRUPTED_TURNS, "all turns run")
        if has_standby:
            cluster.start_worker("standby")
        killed = time.monotonic()
        cluster.kill("worker")
        if has_standby:
            cluster.processes["worker"] = cluster.processes.pop("standby")
        else:
            cluster.start_worker("worker")
        return killed

    killed, *responded = await asyncio.gather(
        asyncio.to_thread(kill), *(call_sleeper(cluster, key, "wait", 25_000, attempt=2)
                                   for key in range(INTERRUPTED_TURNS)))
    return float(max(responded) - killed)


def killed_worker(run: Run) -> None:
    for language in run.args.languages:
        with troupe_in(run, language) as cluster:
            for name, has_standby in (("another worker runs", True), ("restarted at once", False)):
                longest = max(asyncio.run(seconds_after_kill(cluster, has_standby))
                              for _ in range(run.args.rounds))
                run.found.add(f"{language}, {name}: longest time to respond, s", longest, at_most=2)


async def beside_slow_handlers(cluster: WorkerCluster, counters: Counters, handler: str,
                               seconds: float) -> Results:
    """Each caller repeats its call during the load. The first calls have different lengths, so
    that handlers start and end at an even rate."""
    async def load() -> Results:
        await first_calls[-1]  # It was sent last, so all handlers have started.
        await asyncio.to_thread(cluster.wait_until,
                                lambda: cluster.running_turns() >= 0.95 * SLOW_HANDLERS,
                                "the slow handlers run at once")
        return await asyncio.to_thread(counters.load, SLOW_CLIENTS, seconds)

    async def keep_waiting(key: int) -> None:
        await first_calls[key]
        while not loading.done():
            await call_sleeper(cluster, key, handler, SLOW_MS, attempt=1)

    first_calls = [asyncio.create_task(call_sleeper(
        cluster, key, handler, 500 + SLOW_MS - SLOW_MS * key // SLOW_HANDLERS, attempt=1))
        for key in range(SLOW_HANDLERS)]
    loading = asyncio.create_task(load())
    await asyncio.gather(*map(keep_waiting, range(SLOW_HANDLERS)))
    return await loading


def slow_handlers(run: Run) -> None:
    for language in run.args.languages:
        with troupe_in(run, language) as cluster:
            counters = Counters(run, cluster)
            for _ in range(run.args.rounds):
                without = record(run, f"{language}, no slow handlers",
                                 counters.load(SLOW_CLIENTS, run.args.seconds))
                for handler, kind in SLOW_KINDS[language].items():
                    name = f"{language}, beside {kind} handlers"
                    results = record(run, name, asyncio.run(
                        beside_slow_handlers(cluster, counters, handler, run.args.seconds)))
                    run.found.add(f"{name}, p99 / p99 without them",
                                  ratio(results, without, "p99_ms"), at_most=2)
            asyncio.run(counters.check_sum())


async def fill_table(address: str, key: int, rows: int) -> None:
    for filled in range(0, rows, ROWS_PER_CALL):
        count = min(ROWS_PER_CALL, rows - filled)
        path = f"/actors/v1/bench/counter/{key}/grow?timeout_ms=30000"
        if (found := await call(address, path, {"count": count})) != filled + count:
            raise SystemExit(f"a table has {found:,} rows instead of {filled + count:,}")
    await call(address, f"/actors/v1/bench/counter/{key}/increment", {"by": 1})  # as --fill does


def call_tables(run: Run, language: str, rows: int) -> Results:
    """With one client, so that no read is served by an earlier write of its turn."""
    with troupe_in(run, language, sdks.TABLE_WORKERS) as cluster:
        for key in range(TABLE_ACTORS):
            asyncio.run(fill_table(cluster.address, key, rows))
        load = [run.apps / "troupe-bench-actors", "calls", "--http", "--endpoints", cluster.address,
                "--keys", TABLE_ACTORS, "--clients", 1, "--seconds", run.args.seconds]
        measured(cluster, 1, *load)  # warms up
        results = record(run, f"{language}, {rows:,} rows", measured(cluster, 1, *load))
    return results | {"cpu_us": results["node_cpu_us"] + results["worker_cpu_us"]}


def tables(run: Run) -> None:
    few, many = order = list(TABLE_ROWS)
    for _ in range(run.args.rounds):
        for language in run.args.languages:
            found = {rows: call_tables(run, language, rows) for rows in order}
            for figure, name in ("p50_ms", "p50"), ("cpu_us", "CPU per call"):
                run.found.add(f"{language}, {name} with {many:,} rows / {few:,} rows",
                              ratio(found[many], found[few], figure), at_most=1.5)
        order.reverse()


BY_NAME = {"counter": counter, "cpu": node_cpu, "workflows": workflows, "kill": killed_worker,
           "slow": slow_handlers, "tables": tables}
