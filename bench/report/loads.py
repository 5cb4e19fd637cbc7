"""loads: the rows of the benchmarks page, by the name of their table in page.md."""

import re
from typing import NamedTuple

from comparison import interface_paths as paths
from comparison.peer_rows import AERON, AT_RANDOM, JRAFT, ON_PEBBLE

from .parts import GROUP_ROWS

RATE, P50 = "per second", "p50 ms"


class Versus(NamedTuple):
    """The other side of a row. It is not `shown` if another row has its figure, or one for nearly
    the same load."""

    name: str
    series: str
    shown: bool = True
    is_peer: bool = True


class Row(NamedTuple):
    """`series` is a regular expression for the names of the part's figures, without their unit."""

    title: str
    part: str
    series: str
    versus: tuple[Versus, ...] = ()
    unit: str = RATE


def own(name: str, series: str, shown: bool = True) -> tuple[Versus]:
    return (Versus(name, series, shown, is_peer=False),)


def one_run(language: str) -> Row:
    peer = Versus("Restate", "Restate with one partition, 1 client", language == "TypeScript")
    return Row(f"one {language} workflow run", "runs", f"{language}, 1 client", (peer,), P50)


def recovered(title: str, unit: str) -> Row:
    return Row(title, "recovery", "1000 groups with placement", unit=unit)


def sharded(title: str, load: str, unit: str = RATE) -> Row:
    return Row(title, "shards", f"{load}, 16 shards", own("one shard", f"{load}, 1 shard"), unit)


def nacos(title: str, row: str, unit: str = RATE) -> Row:
    return Row(title, "nacos", f"{row}, Troupe", (Versus("r-nacos", f"{row}, r-nacos"),), unit)


def beside(title: str, part: str, load: str, languages: tuple[str, ...], *peers: str) -> list[Row]:
    return [Row(title.format(language), part, f"{load}, {re.escape(language)}",
                tuple(Versus(peer, f"{load}, {peer}", language == languages[0]) for peer in peers),
                P50 if load.startswith("one ") else RATE) for language in languages]


def interface(path: paths.Path, ratio: str) -> Row:
    notes = {paths.WITH_CALLERS: ["with callers"], paths.ELAPSED: ["elapsed"]}.get(ratio, [])
    notes += [f"{given.name}: {given.at_most:g}" for given in path.inputs
              if given.at_most and ratio == path.ratios[0]]
    title = f"{path.own.title}, against {path.baseline.title}"
    return Row(f"{title} ({'; '.join(notes)})" if notes else title, "interfaces",
               re.escape(path.own.title), unit=ratio)


SDKS = ("TypeScript", "Python")
IDLE_GROUPS = (1_000, 9_999)
TABLES = {
    "raft": [
        Row("writes to one Raft group", "raft", "group, one group",
            tuple(Versus(peer, f"group, {peer}")
                  for peer in ("dragonboat", ON_PEBBLE, AERON, JRAFT))),
        *(Row(f"writes to {AT_RANDOM[name].title.partition(' at random')[0]}", "random_groups",
              f"{name}, Troupe", (Versus("dragonboat", f"{name}, dragonboat"),))
          for name in GROUP_ROWS),
        Row("one write", "raft", "group_single, Troupe",
            tuple(Versus(peer, f"group_single, {peer}") for peer in ("dragonboat", AERON, JRAFT)),
            P50)],
    "kv": [
        Row("HTTP puts", "overview", "puts, Troupe", (Versus("etcd", "puts, etcd"),)),
        Row("puts from the native client", "kv", "kv, native client",
            (Versus("etcd", "kv, etcd", shown=False),))],
    "failover": [
        Row("longest time without a write", "failover", "Troupe", (Versus("etcd", "etcd"),),
            "gap ms")],
    "idle": [
        Row(title, "idle", "", unit=unit) for title, unit in (
            ("CPU time to create the groups", "created, CPU s"),
            ("a node's memory, divided by its groups", "memory per group, KiB"),
            ("CPU use with all nodes up", "idle with all up, % of a core"),
            ("CPU use with one node down", "idle with one down, % of a core"),
            ("after the kill: 16 groups have each accepted a write", "first writes, s"),
            ("after the kill: all groups have a leader", "all have a leader, s"),
            ("the restarted node is ready", "returned node is ready, s"))],
    "recovery": [
        recovered("creating the groups", "creation, s"),
        recovered("backing them up", "backup, s"),
        recovered("replacing a node", "replacement, s"),
        recovered("restoring them", "restore, s"),
        recovered("peak disk use of a node, divided by that before the backup",
                  "peak disk use / source")],
    "channels": [
        Row(title, part, series, unit="ratio") for title, part, series in (
            ("a message between 2 groups, against two commands (1.5)", "channels",
             "a message among 2 groups, µs"),
            ("the same among 256 groups (1.5)", "channels", "a message among 256 groups, µs"),
            ("a call with a message between shards, against level 7 (1.1)", "channels",
             "a call with one message, µs"),
            ("the same with 16 messages (1.1)", "channels", "one of 16 messages of a call, µs"),
            ("a call to one of 256 tenants, against hashed shards (1.1)", "channels",
             "a call to a tenant, µs"),
            ("10,000 idle tenants of an app, against a kind's groups (1.5)", "tenant_apps",
             "idle, % of a core"),
            ("their memory (2)", "tenant_apps", "idle, MiB"),
            ("elapsed time to sign up 10,000 tenants, against 1,000 (13)", "tenant_apps",
             "sign-up, s"),
            ("to back them up (13)", "tenant_apps", "backup, s"),
            ("to restore them (13)", "tenant_apps", "restore, s"))],
    "interfaces": [
        *(interface(path, ratio) for path in paths.PATHS for ratio in path.ratios),
        Row(f"{paths.WATCHERS.title}, in % of all (100)", "interfaces", paths.WATCHERS.title,
            unit=paths.OF_EVENTS)],
    "overview": [
        *beside("calls to {} actors", "overview", "calls", ("C++",), "Restate", "Valkey"),
        *(Row(f"calls to {language} actors", "overview", f"calls, {language}",
              (Versus("Restate", "calls, Restate", shown=False),)) for language in SDKS),
        *beside("three-step runs in {}", "overview", "runs", ("C++", *SDKS), "Restate", "DBOS")],
    "latency": [
        Row("one C++ call", "restate", "1 in flight: Troupe",
            (Versus("Restate", "1 in flight: Restate"),), P50),
        *(Row(f"one {language} call", "workers", f"{language}, 1 client", unit=P50)
          for language in SDKS),
        *map(one_run, SDKS)],
    "cloud": [
        *beside("one {} run in a cloud", "cloud", "one run", SDKS, "Restate", "DBOS"),
        *(Row(f"calls to a single {language} actor with a table", "cloud",
              f"busy actor with a table, {language}", own("no table", f"busy actor, {language}"))
          for language in SDKS)],
    "waits": [
        Row(series, "waits", series) for series in (
            "call, Python", "call that reads a row, Python", "step, Python",
            "step with a free permit, Python", "run, Python", "run from the SDK's client, Python",
            "run, TypeScript", "run, DBOS", "run, Restate")],
    "actors": [
        Row("native calls", "shards", "calls, 1 shard"),
        Row("native calls to 1,000,000 actors", "million", r"[\d,]+ actors, 256 clients"),
        Row("HTTP calls in batches of 64", "batches", "Troupe, batched", (
            Versus("Valkey", "Valkey", shown=False),
            Versus("Valkey, 64 per round trip", "Valkey, pipelined"))),
        Row("HTTP calls with idempotency keys", "keyed", "with keys",
            own("without keys", "without keys", shown=False)),
        Row("events delivered to 1,000 watchers", "costs", "events delivered")],
    "costs": [
        Row("peak memory of a node with 1,000,000 actors", "million", "",
            unit="peak MiB of a node"),
        Row("restart of a killed follower with those actors", "million", "",
            unit="actors: restart after a kill, s"),
        Row("CPU use of three idle nodes, seconds after their start", "costs", "",
            unit="idle nodes, % of a core"),
        Row("bytes that a node writes to disk per byte of keys and values", "costs", "",
            unit="disk bytes per payload byte and node")],
    "shards": [
        *(Row(f"native calls, {count} shards", "shards", f"calls, {count} shards",
              own("one shard", "calls, 1 shard", shown=False)) for count in (16, 256)),
        sharded("messages between actors, 4,096 in flight", "messages"),
        sharded("chains of three requests", "256 chains"),
        sharded("such chains among related actors", "256 related chains")._replace(part="related"),
        sharded("one chain", "one chain", P50)],
    "nacos": [
        nacos("service queries, 10 instances", "query"),
        nacos("ephemeral registrations", "ephemeral"),
        nacos("persistent registrations", "persistent"),
        nacos("configuration reads, 1 KB", "read"),
        nacos("configuration reads, one client per node", "read_single"),
        Row("such reads with `--lease-reads`", "nacos", "read_single, `--lease-reads`",
            (Versus("r-nacos", "read_single, r-nacos", shown=False),)),
        nacos("publishes, 1 KB", "publish"),
        nacos("publishes, one client per node", "publish_single"),
        nacos("resident memory of three empty nodes", "memory", "MiB")]}
