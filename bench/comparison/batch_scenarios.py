"""batch_scenarios: many calls in one request, from a native load and from the SDKs' clients."""

import contextlib
import json
import pathlib
import signal

from comparison import clusters, databases, sdks
from comparison.actor_scenarios import BUSY, Results, Run, output_of, ratio
from comparison.speed_scenarios import WARMUP_SECONDS, send_signal, turn_of
from comparison.worker_cluster import WorkerCluster


def beside_valkey(run: Run) -> None:
    """The loads take turns in alternating order, and the other cluster is paused meanwhile."""
    keys = run.args.actors or 100_000
    batch = ("--batch", run.args.batch)
    loads: dict[str, tuple[str, tuple[object, ...]]] = {
        "Troupe, batched": ("call", batch),
        "Troupe, batched in lanes": ("call", (*batch, "--lanes")),
        "Troupe": ("call", ()),
        "Valkey": ("valkey", ()),
        "Valkey, pipelined": ("valkey", batch)}
    sides: dict[str, clusters.Cluster] = {
        "call": run.nodes("Troupe"),
        "valkey": databases.Valkey(run.args.databases, run.directory / "Valkey", keys)}

    def measure(operation: str, more: tuple[object, ...], fill: bool = False) -> Results:
        with turn_of(sides[operation]):
            return run.load(sides[operation], operation, keys, over_http=operation == "call",
                            fill=fill, warmup_seconds=0 if fill else WARMUP_SECONDS, more=more)

    with contextlib.ExitStack() as stack:
        for operation, cluster in sides.items():
            stack.enter_context(cluster)
            stack.callback(send_signal, cluster, signal.SIGCONT)
            measure(operation, (), fill=True)
        for number in range(run.args.rounds):
            got = {name: run.record(name, measure(*loads[name]))
                   for name in (reversed(loads) if number % 2 else loads)}
            for ours in ("Troupe, batched", "Troupe, batched in lanes"):
                run.found.add(f"{ours} / Valkey", ratio(got[ours], got["Valkey"]), at_least=1.4)
                run.found.add(f"{ours} / Valkey, pipelined",
                              ratio(got[ours], got["Valkey, pipelined"]))


def client_command(language: str, installation: pathlib.Path) -> list[object]:
    if language == "Python":
        return [installation / "bin" / "python", sdks.APPS / "calls.py"]
    return ["node", sdks.APPS / "calls.mjs", installation]


def sdk_clients(run: Run) -> None:
    """One client process calls C++ counters, so that no worker takes CPU time."""
    before = {"Python": run.args.python_before, "TypeScript": run.args.typescript_before}
    with WorkerCluster(run.apps, run.directory / "nodes", "C++", 1) as nodes:
        for language in run.args.languages:
            sides = {"now": sdks.INSTALLED / language.lower(), "before": before[language]}
            names = [name for name, installation in sides.items() if installation]
            for _ in range(run.args.rounds):
                for clients in (BUSY, 1):
                    label, got = f"{language}, {clients} in flight", {}
                    for name in names:
                        used_us = nodes.usage()["cpu_us"]
                        results = json.loads(output_of(*client_command(language, sides[name]),
                                                       nodes.address, clients, run.args.seconds))
                        used_us = nodes.usage()["cpu_us"] - used_us
                        got[name] = run.record(f"{label}, {name}",
                                               results | {"cpu_us": used_us / results["requests"]})
                        run.found.add(f"{label}, {name}, client CPU us each",
                                      results["client_cpu_us"])
                    if "before" in got:
                        run.found.add(f"{label}, now / before", ratio(got["now"], got["before"]),
                                      at_least=3 if clients == BUSY else 0.95)
                names.reverse()
