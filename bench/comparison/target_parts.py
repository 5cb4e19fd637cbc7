"""target_parts: the parts of bench/targets: which systems run which loads, and the targets."""

import contextlib
import types
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from comparison import (build, chain_load, cloud, databases, peer_clusters, peer_loads,
                        recovery_scenarios, sdks, thread_times)
from comparison.actor_scenarios import Results
from comparison.contest import Contest, Load, Side
from comparison.target_loads import STEPS, Loads, single_client
from comparison.target_systems import BASELINE, NOW, PausedRestate, Systems
from comparison.worker_scenarios import KEYS

LANGUAGES = tuple(sdks.WORKERS)
PARTITIONS = {"1 partition": 1, "24 partitions": 24}
NACOS_LOADS = ("query", "read", "ephemeral", "persistent", "publish")
NOISE = 0.9  # of the median of seven rounds
JIT_WARMUPS = 2  # Node.js compiles a function only after many calls.


def named(system: str, loads: Mapping[str, Load]) -> dict[str, Load]:
    return {f"{name}, {system}": load for name, load in loads.items()}


def worker(systems: Systems, language: str, loads: Mapping[str, Load], release: str = NOW) -> Side:
    return Side(systems.worker(language, release),
                named(language if release == NOW else f"{language} of {release}", loads),
                warmups=JIT_WARMUPS if language == "TypeScript" else 1)


def restates(systems: Systems, loads: dict[str, Load], **with_one_partition: Load) -> list[Side]:
    return [Side(systems.restate(count),
                 named(f"Restate ({name})", loads | with_one_partition if count == 1 else loads),
                 PausedRestate.turn, JIT_WARMUPS) for name, count in PARTITIONS.items()]


def etcd(systems: Systems) -> Any:
    programs = types.SimpleNamespace(etcd=build.etcd_program(systems.args))
    return peer_clusters.Etcd(programs, systems.new_directory())


def in_cloud(systems: Systems) -> tuple[Systems, cloud.Cloud]:
    directory = systems.new_directory()
    directory.mkdir()
    slow = cloud.Cloud(directory)
    return Systems(systems.args, directory, slow), slow


def waits(contest: Contest, systems: Systems, _: Loads) -> None:
    """Counts do not drift with the machine's speed, so the systems run one after another."""
    systems, slow = in_cloud(systems)

    def counted(operation: Callable[[Any], float], kinds: Sequence[str] = cloud.WAITS) -> Load:
        def measure(cluster: Any) -> Results:
            with single_client(cluster, cloud.host_of(cloud.CLIENT)) as client:
                return cloud.count_waits(lambda: operation(client), slow.set_delays, kinds)
        return measure

    def step(*workflow: str) -> Load:
        def measure(cluster: Any) -> Results:
            short, long = (counted(lambda client: client.run_ms(steps, *workflow),
                                   (cloud.SYNCS, cloud.NODES, cloud.WORKER))(cluster)
                           for steps in (1, 2))
            return {kind: round(long[kind] - short[kind], 1) for kind in short}
        return measure

    @contextlib.contextmanager
    def sdk_client() -> Iterator[chain_load.Process]:
        with systems.worker("Python") as cluster, chain_load.Process(
                [*slow.prefix(cloud.CLIENT), sdks.PYTHON, sdks.APPS / "chain.py",
                 ",".join(cluster.endpoints)]) as client:
            yield client

    @contextlib.contextmanager
    def restate() -> Iterator[Any]:
        with systems.restate(1) as cluster, cluster.turn():
            yield cluster

    loads = {"call": counted(lambda client: client.call_ms("counter")),
             "call that reads a row": counted(lambda client: client.call_ms("ledger")),
             "run": counted(lambda client: client.run_ms(STEPS))}
    contest.run(worker(systems, "Python",
                       loads | {"step": step(), "step with a free permit": step("limited")}))
    contest.run(worker(systems, "TypeScript", loads))
    contest.run(Side(sdk_client(), {
        "run from the SDK's client, Python":
            lambda client: cloud.count_waits(lambda: client.run_ms(STEPS), slow.set_delays)}))
    contest.run(Side(systems.dbos(), {"run, DBOS": loads["run"]}))
    contest.run(Side(restate(), {
        "run, Restate": counted(lambda client: client.run_ms(STEPS), cloud.LINKS)}))
    for series, kind, most in (*((f"run, {language}", cloud.NODES, 6) for language in LANGUAGES),
                               ("step with a free permit, Python", cloud.SYNCS, 1)):
        contest.judge(f"{kind} of a {series}, rounded",
                      [round(count) for count in contest.values(series, kind)], at_most=most)


def cloud_loads(contest: Contest, systems: Systems, loads: Loads) -> None:
    systems, slow = in_cloud(systems)
    slow.calibrate()
    slow.set_delays(cloud.TYPICAL)
    contest.found.add("a sync, ms", slow.sync_ms(slow.prefix(cloud.NODES)))
    contest.found.add("a sync of Restate, ms", slow.sync_ms(slow.static_prefix()))
    contest.found.add("a round trip, ms", slow.trip_ms(cloud.NODES))
    run = {"one run": loads.latency(lambda client: client.run_ms(STEPS),
                                    cloud.host_of(cloud.CLIENT))}
    busy = {"busy actor": loads.calls(keys=1), "busy actor with a table": loads.calls("row", 1)}
    contest.run(*(worker(systems, language, run | busy) for language in LANGUAGES),
                Side(systems.dbos(), named("DBOS", run)), *restates(systems, run))
    contest.choose_best("one run, Restate", "p50_ms")
    for language in LANGUAGES:
        contest.compare(f"one run, {language}", "one run, Restate", "p50_ms", at_most=0.7)
        contest.compare(f"one run, {language}", "one run, DBOS", "p50_ms", at_most=0.65)
        contest.compare(f"busy actor with a table, {language}", f"busy actor, {language}",
                        at_least=0.5)


def workers(contest: Contest, systems: Systems, loads: Loads) -> None:
    models = "ten steps with 5,000 models"
    for language in LANGUAGES:
        measured = {"calls": loads.calls(), "runs": loads.worker_runs()}
        if language == "Python":
            measured[models] = loads.latency(lambda client: client.run_ms(10, "models"))
        contest.run(*(worker(systems, language, measured, one) for one in (NOW, BASELINE)))
        for name in "calls", "runs":
            contest.compare(f"{name}, {language}", f"{name}, {language} of {BASELINE}",
                            at_least=NOISE)
    contest.compare(f"{models}, Python of {BASELINE}", f"{models}, Python", "p50_ms",
                    at_least=NOISE)


def server(contest: Contest, systems: Systems, loads: Loads) -> None:
    """Each load has its own clusters, so that the two sides of a ratio are seconds apart."""
    def beside_baseline(name: str, system: Callable[[str], Any], load: Load) -> None:
        contest.run(*(Side(system(one), {f"{name}, {one}": load}) for one in (NOW, BASELINE)))

    rates: dict[str, tuple[Callable[[str], Any], Load]]
    rates = {"C++ calls": (systems.cpp_actors, loads.calls()),
             "native puts": (systems.trouped, loads.of_peers(peer_loads.puts("native"))),
             "4,096 native puts": (systems.trouped,
                                   loads.of_peers(peer_loads.puts("native", 4_096))),
             "HTTP puts": (systems.trouped, loads.of_peers(peer_loads.puts("http"))),
             **{f"Nacos {name}": (systems.trouped, loads.of_peers(peer_loads.nacos(name)))
                for name in NACOS_LOADS}}
    for name, (system, load) in rates.items():
        beside_baseline(name, system, load)
        contest.compare(f"{name}, {NOW}", f"{name}, {BASELINE}", at_least=NOISE)
    beside_baseline("failover", systems.trouped, loads.failover())
    contest.compare(f"failover, {NOW}", f"failover, {BASELINE}", "gap ms")


def threads(contest: Contest, systems: Systems, loads: Loads) -> None:
    """The worker host can be the first limit only if several shards share the applying."""
    contest.run(Side(systems.cpp_actors(),
                     {"calls, C++": thread_times.by_thread(loads.calls(), 1, False)}))
    for shards, name in (1, "1 shard"), (16, "16 shards"):
        samples_stacks = shards > 1 and systems.args.perf
        contest.run(Side(systems.worker("TypeScript", shards=shards), {
            f"{title}, TypeScript, {name}": thread_times.by_thread(load, shards, samples_stacks)
            for title, load in (("calls", loads.calls()), ("runs", loads.worker_runs()))}))


def overview(contest: Contest, systems: Systems, loads: Loads) -> None:
    valkey = databases.Valkey(systems.args.databases, systems.new_directory(), KEYS)
    contest.run(
        Side(valkey, {"calls, Valkey": loads.calls("valkey")}),
        Side(systems.cpp_actors(), {"calls, C++": loads.calls()}),
        Side(systems.cpp_workflows(), {"runs, C++": loads.cpp_runs()}),
        # With 24 partitions, runs are slower, and Restate may reject a new run as a duplicate.
        *restates(systems, {"calls": loads.calls("restate")}, runs=loads.restate_runs()),
        *(worker(systems, language, {"calls": loads.calls(), "runs": loads.worker_runs()})
          for language in LANGUAGES),
        Side(systems.dbos(), {f"runs, DBOS ({count} threads per process)": loads.dbos_runs(count)
                              for count in (2, 8)}))
    contest.run(
        Side(systems.trouped(NOW), {"puts, Troupe": loads.of_peers(peer_loads.puts("http"))}),
        Side(etcd(systems), {"puts, etcd": loads.of_peers(peer_loads.puts("etcd"))}))
    for load, peer in ("calls", "Restate"), ("runs", "Restate"), ("runs", "DBOS"):
        contest.choose_best(f"{load}, {peer}")
        for language in "C++", *LANGUAGES:
            contest.compare(f"{load}, {language}", f"{load}, {peer}")
    contest.compare("calls, C++", "calls, Valkey")
    contest.compare("puts, Troupe", "puts, etcd")


BY_NAME: dict[str, Callable[[Contest, Systems, Loads], None]] = {
    "waits": waits, "cloud": cloud_loads, "workers": workers, "server": server, "threads": threads,
    "overview": overview, "recovery": recovery_scenarios.recovery}
