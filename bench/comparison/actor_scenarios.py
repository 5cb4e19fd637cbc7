"""actor_scenarios: the comparisons of bench/actors. troupe-bench-actors checks the responses."""

import argparse
import dataclasses
import json
import os
import pathlib
import re
import subprocess
import time
import types
from collections.abc import Callable

from comparison import clusters, figures, options, restate

Results = dict[str, float]
BUSY = 256  # clients
QUIET = ["--log-level", "error"]


def output_of(*command: object) -> str:
    done = subprocess.run([str(part) for part in command], stdout=subprocess.PIPE, text=True,
                          env=os.environ | {"CCACHE_DISABLE": "1"}, check=False)
    if done.returncode != 0:
        raise SystemExit(f"{done.stdout}{command[0]} exited with code {done.returncode}")
    return done.stdout


class Nodes(clusters.Troupe):
    """leader() is that of the group `watched`."""

    watched = "bench"

    def leads(self, node: int) -> bool:
        url = f"http://{self.client_address(node)}/admin/v1/groups/{self.watched}"
        return bool(json.loads(clusters.answers(url) or "{}").get("role") == "leader")


@dataclasses.dataclass
class Run:
    args: argparse.Namespace
    apps: pathlib.Path  # the folder of Troupe's programs
    directory: pathlib.Path
    found: figures.Figures

    @property
    def node_program(self) -> pathlib.Path:
        return self.apps / "troupe-bench-actors-node"

    def nodes(self, name: str, program: pathlib.Path | None = None) -> Nodes:
        programs = types.SimpleNamespace(trouped=program or self.node_program)
        return Nodes(programs, self.directory / name, QUIET)

    def measure(self, *arguments: object) -> Results:
        return dict(json.loads(output_of(self.apps / "troupe-bench-actors", *arguments)))

    def load(self, cluster: clusters.Cluster, operation: str, keys: int, clients: int = BUSY,
             over_http: bool = False, fill: bool = False, warmup_seconds: float = 0,
             seconds: float | None = None, more: tuple[object, ...] = ()) -> Results:
        """HTTP requests go to the leader's node; Restate's to node 1."""
        endpoints = cluster.endpoints if operation == "watch" else cluster.peer_endpoints
        target = ["--endpoints", ",".join(endpoints)]
        if over_http:
            node = 1
            if isinstance(cluster, Nodes):
                cluster.watched = "kv" if operation == "put" else "bench"
                node = cluster.leader()
            target = ["--http", "--endpoints", cluster.client_address(node)]
        before = cluster.usage()["cpu_us"]
        results = self.measure("calls", *target, "--operation", operation, "--keys", keys,
                               "--clients", clients, "--seconds", seconds or self.args.seconds or 3,
                               "--warmup", warmup_seconds, *(["--fill"] if fill else []), *more)
        return results | {"cpu_us": (cluster.usage()["cpu_us"] - before) / results["requests"]}

    def record(self, name: str, results: Results) -> Results:
        for unit, key in (("per second", "per_second"), ("p50 ms", "p50_ms"), ("p99 ms", "p99_ms"),
                          ("server CPU us each", "cpu_us")):
            if key in results:
                self.found.add(f"{name}, {unit}", results[key])
        return results


def ratio(ours: Results, theirs: Results, key: str = "per_second") -> float:
    return ours[key] / theirs[key]


def calls(run: Run) -> None:
    keys = run.args.actors or 100_000
    with run.nodes("nodes") as nodes:
        for operation in ("put", "call"):
            run.load(nodes, operation, keys, fill=True)
        for _ in range(run.args.rounds):
            put = run.record("kv puts", run.load(nodes, "put", keys))
            call = run.record("calls", run.load(nodes, "call", keys))
            send = run.record("messages, one per call", run.load(nodes, "send", keys))
            run.found.add("calls / kv puts", ratio(call, put), at_least=0.5)
            run.found.add("messages / calls", ratio(send, call), at_least=0.5)


def kv(run: Run) -> None:
    """Each round starts new nodes, and the two builds take turns at going first."""
    keys = run.args.actors or 100_000
    builds = [("before", run.args.before), ("now", run.apps / "trouped")]
    for _ in range(run.args.rounds):
        puts = {}
        for name, program in builds:
            with run.nodes(name, program) as nodes:
                run.load(nodes, "put", keys, fill=True)
                puts[name] = run.record(f"kv puts {name}", run.load(nodes, "put", keys))
        run.found.add("now / before", ratio(puts["now"], puts["before"]), at_least=0.97)
        builds.reverse()


def http(run: Run) -> None:
    keys = run.args.actors or 100_000
    with run.nodes("nodes") as nodes:
        for operation in ("put", "call"):
            run.load(nodes, operation, keys, fill=True)
        for clients in (BUSY, 1):
            for _ in range(run.args.rounds):
                put, call = (
                    run.record(f"{clients} in flight: {name}",
                               run.load(nodes, operation, keys, clients, over_http=True))
                    for name, operation in (("kv puts", "put"), ("calls", "call")))
                run.found.add(f"{clients} in flight: calls / kv puts", ratio(call, put),
                              at_least=0.7)


def keyed(run: Run) -> None:
    keys = run.args.actors or 100_000
    with run.nodes("nodes") as nodes:
        run.load(nodes, "call", keys, fill=True)
        loads = [("without keys", "call"), ("with keys", "keyed")]
        for _ in range(run.args.rounds):
            got = {operation: run.record(name, run.load(nodes, operation, keys, over_http=True))
                   for name, operation in loads}
            run.found.add("with / without", ratio(got["keyed"], got["call"]), at_least=0.85)
            loads.reverse()


def many_keys(run: Run) -> None:
    """The rounds follow each other on the same nodes, so the keys accumulate."""
    keys, stored, rounds = run.args.actors or 100_000, 0.0, []
    with run.nodes("nodes") as nodes:
        run.load(nodes, "call", keys, fill=True)
        for _ in range(run.args.rounds):
            rounds.append(run.load(nodes, "keyed", keys, over_http=True))
            stored += rounds[-1]["requests"]
            run.record(f"up to {stored:,.0f} keys", rounds[-1])
    run.found.add("last round / first", ratio(rounds[-1], rounds[0]), at_least=0.9)


def beside_restate(run: Run) -> None:
    """One after the other, because an idle Restate cluster takes CPU time from its neighbour."""
    keys = run.args.actors or 1_000
    rounds: dict[tuple[str, int], list[Results]] = {}
    for name, operation, cluster in (
            ("Troupe", "call", run.nodes("troupe")),
            ("Restate", "restate", restate.Restate(run.args.restate, run.directory / "restate"))):
        with cluster:
            run.load(cluster, operation, keys, over_http=True, fill=True)
            run.load(cluster, operation, keys, over_http=True)  # warms up the JavaScript compiler
            for clients in (BUSY, 1):
                rounds[name, clients] = [
                    run.record(f"{clients} in flight: {name}",
                               run.load(cluster, operation, keys, clients, over_http=True))
                    for _ in range(run.args.rounds)]
    for ours, theirs in zip(rounds["Troupe", BUSY], rounds["Restate", BUSY]):
        run.found.add(f"{BUSY} in flight: rate / Restate's", ratio(ours, theirs), at_least=25)
    for ours, theirs in zip(rounds["Troupe", 1], rounds["Restate", 1]):
        run.found.add("1 in flight: p50 / Restate's", ratio(ours, theirs, "p50_ms"), at_most=0.15)


def memory_mib(nodes: Nodes, field: str) -> float:
    """Of the node that has most."""
    statuses = (pathlib.Path(f"/proc/{nodes.pid(n)}/status").read_text() for n in clusters.NODES)
    return max(int(re.findall(rf"{field}:\s+(\d+)", status)[0]) for status in statuses) / 1024


def restart_seconds(nodes: Nodes, stop: Callable[[int], None]) -> float:
    """Of a follower, from its start until it is ready."""
    node = nodes.leader() % len(clusters.NODES) + 1
    stop(node)
    started = time.monotonic()
    nodes.start(node)
    while not nodes.is_ready(node):
        if time.monotonic() > started + 120:
            raise SystemExit(f"node {node} is not ready:\n{nodes.last_words(node)}")
        time.sleep(0.005)
    return time.monotonic() - started


def million(run: Run) -> None:
    count = run.args.actors or 1_000_000
    with run.nodes("few") as few, run.nodes("many") as many, run.nodes("keys") as keys:
        keys.watched = "kv"
        run.load(keys, "put", count, fill=True)
        run.found.add("keys: restart after a kill, s", restart_seconds(keys, keys.kill))
        run.load(few, "call", 1_000, fill=True)
        run.load(many, "call", count, fill=True)
        run.record(f"{count:,} actors, {BUSY} clients", run.load(many, "call", count))
        run.found.add("peak MiB of a node", memory_mib(many, "VmHWM"), at_most=250)
        run.found.add("resident MiB of a node", memory_mib(many, "VmRSS"))
        run.found.add("actors: restart after a kill, s", restart_seconds(many, many.kill))
        for _ in range(run.args.rounds):
            small = run.record("1,000 actors, 1 client", run.load(few, "call", 1_000, 1))
            large = run.record(f"{count:,} actors, 1 client", run.load(many, "call", count, 1))
            run.found.add("p99 / p99 with 1,000 actors", ratio(large, small, "p99_ms"), at_most=2)
        for _ in range(run.args.rounds):
            of_keys, of_actors = restart_seconds(keys, keys.end), restart_seconds(many, many.end)
            run.found.add("keys: restart, s", of_keys)
            run.found.add("actors: restart, s", of_actors)
            run.found.add("restart / restart with keys", of_actors / of_keys, at_most=1)


def with_faults(run: Run, scenario: str, seconds: int, *more: object) -> Results:
    os.environ["TMPDIR"] = str(run.directory)  # where troupe::testing keeps the nodes' data
    return run.measure(scenario, "--program", run.node_program, "--actors",
                       run.args.actors or 1_000, "--seconds", seconds, *more)


def timers(run: Run) -> None:
    seconds = run.args.seconds or 30
    calm = with_faults(run, "timers", (seconds + 2) // 3)
    run.found.add("no faults: p50 late, ms", calm["late_p50_ms"])
    run.found.add("no faults: p99 late, ms", calm["late_p99_ms"], at_most=50)
    failing = with_faults(run, "timers", seconds, "--failovers", 10)
    run.found.add("failovers while timers were due", failing["failovers"], at_least=10)
    run.found.add("timers and events, each exactly once", failing["timers"], at_least=10_000)
    run.found.add("with failovers: p99 late, ms", failing["late_p99_ms"])
    run.found.add("with failovers: most late, ms", failing["late_max_ms"])


def bank(run: Run) -> None:
    results = with_faults(run, "bank", run.args.seconds or 600)
    for name, key in (("audits, every balance right", "audits"), ("transfers", "transfers"),
                      ("rejected for lack of funds", "rejected"),
                      ("failed and not applied", "not_applied"),
                      ("terms with a leader that wrote", "terms")):
        run.found.add(name, results[key])


def seconds_of(*command: object) -> float:
    started = time.monotonic()
    output_of(*command)
    return time.monotonic() - started


def shop(run: Run) -> None:
    """Built as a user would, against the installed package."""
    source, installed = options.ROOT / "examples" / "shop", run.directory / "installed"
    app, test = ((source / name).read_text() for name in ("shop.hpp", "failover_test.cpp"))
    run.found.add("shop.hpp, lines", len(app.splitlines()), at_most=80)
    run.found.add("failover_test.cpp, lines", len(test.splitlines()), at_most=20)
    output_of("cmake", "--install", run.apps.parent, "--prefix", installed)
    for kind in ("Debug", "Release"):
        built = run.directory / kind
        output_of("cmake", "-S", source, "-B", built, "-G", "Ninja", f"-DCMAKE_BUILD_TYPE={kind}",
                  f"-DCMAKE_PREFIX_PATH={installed}")
        run.found.add(f"{kind}: compile and link the shop, s",
                      seconds_of("cmake", "--build", built, "--target", "shop"), at_most=8)
    output_of("cmake", "--build", built, "--target", "failover_test")
    seeds = int(re.findall(r"seed <= (\d+)", test)[0])
    for _ in range(run.args.rounds):
        run.found.add("failover test, s per seed", seconds_of(built / "failover_test") / seeds,
                      at_most=1)


BY_NAME = {"calls": calls, "kv": kv, "http": http, "restate": beside_restate, "million": million,
           "keyed": keyed, "many-keys": many_keys, "timers": timers, "bank": bank, "shop": shop}
