"""loads: the rows of the benchmarks page, by the name of their table in page.md."""

import re
from typing import NamedTuple

from comparison.peer_rows import AT_RANDOM, IN_TURN, ON_PEBBLE

RATE, P50 = "per second", "p50 ms"
BEST = r"\d\d+|[2-9]"  # the best of several numbers of clients; one client is another load


class Versus(NamedTuple):
    """The other side of a row. It is not `shown` if another row has its figure."""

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


def worker(language: str) -> list[Row]:
    is_first = language == "TypeScript"
    return [
        Row(f"one {language} call", "workers", f"{language}, 1 client",
            (Versus("Restate", "Restate, 1 client", shown=is_first),), P50),
        Row(f"one {language} call, table of 100,000 rows", "tables", f"{language}, 100,000 rows",
            own("100 rows", f"{language}, 100 rows"), P50)]


def runs(language: str) -> list[Row]:
    peer, is_first = "Restate with one partition", language == "TypeScript"
    return [
        Row(f"one {language} workflow run", "runs", f"{language}, 1 client",
            (Versus("Restate, one partition", f"{peer}, 1 client", shown=is_first),), P50)]


def sharded(title: str, load: str, unit: str = RATE) -> Row:
    return Row(title, "shards", f"{load}, 16 shards", own("one shard", f"{load}, 1 shard"), unit)


def nacos(title: str, row: str, unit: str = RATE) -> Row:
    return Row(title, "nacos", f"{row}, Troupe", (Versus("r-nacos", f"{row}, r-nacos"),), unit)


def beside(title: str, part: str, load: str, languages: tuple[str, ...], *peers: str) -> list[Row]:
    return [Row(title.format(language), part, f"{load}, {re.escape(language)}",
                tuple(Versus(peer, f"{load}, {peer}", language == languages[0]) for peer in peers),
                P50 if load.startswith("one ") else RATE) for language in languages]


SDKS = ("TypeScript", "Python")
TABLES = {
    "overview": [
        *beside("calls to {} actors", "overview", "calls", ("C++",), "Restate", "Valkey"),
        *(Row(f"calls to {language} actors", "overview", f"calls, {language}",
              (Versus("Restate", "calls, Restate", shown=False),)) for language in SDKS),
        *beside("three-step runs in {}", "overview", "runs", ("C++", *SDKS), "Restate", "DBOS"),
        Row("HTTP puts", "overview", "puts, Troupe", (Versus("etcd", "puts, etcd"),))],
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
        Row("HTTP calls", "databases", "calls, Troupe",
            (Versus("Valkey", "calls, Valkey"), Versus("PostgreSQL", "calls, PostgreSQL"))),
        Row("HTTP calls in batches of 64", "batches", "Troupe, batched", (
            Versus("Valkey", "Valkey"), Versus("Valkey, 64 per round trip", "Valkey, pipelined"))),
        *(Row(f"calls from one {language} process", "clients", f"{language}, 256 in flight, now")
          for language in ("TypeScript", "Python")),
        Row("HTTP calls with idempotency keys", "keyed", "with keys",
            own("without keys", "without keys", shown=False)),
        Row("one HTTP call", "restate", "1 in flight: Troupe",
            (Versus("Restate", "1 in flight: Restate"),), P50),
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
    "workflows": [
        Row("workflow runs", "workflows", f"Troupe, ({BEST}) in flight",
            (Versus("Temporal", f"Temporal, ({BEST}) in flight"),)),
        Row("one workflow run", "workflows", "Troupe, 1 in flight", tuple(
            Versus(peer, f"{peer}, 1 in flight") for peer in ("Restate", "Temporal")), P50)],
    "workers": [
        *worker("TypeScript"), *worker("Python"), *runs("TypeScript"), *runs("Python"),
        Row("Python runs from the SDK's client", "worker_workflows", r"Python, \d+ clients",
            (Versus("Temporal", r"Temporal, \d+ clients"),))],
    "shards": [
        *(Row(f"native calls, {count} shards", "shards", f"calls, {count} shards",
              own("one shard", "calls, 1 shard", shown=False)) for count in (16, 256)),
        sharded("messages between actors, 4,096 in flight", "messages"),
        sharded("chains of three requests", "256 chains"),
        sharded("such chains among related actors", "256 related chains")._replace(part="related"),
        sharded("one chain", "one chain", P50)],
    "raft": [
        Row("writes to one Raft group", "raft", "group, one group",
            (Versus("dragonboat", "group, dragonboat"), Versus(ON_PEBBLE, f"group, {ON_PEBBLE}"))),
        Row("such writes with dragonboat's commands", "bare", "group_bare, Troupe",
            (Versus("dragonboat", "group_bare, dragonboat"),)),
        Row("writes to 100 groups", "raft", "group, 100 groups",
            own("one group", "group, one group", shown=False)),
        Row("one write", "raft", "group_single, Troupe",
            (Versus("dragonboat", "group_single, dragonboat"),), P50),
        *(Row(row.title, part, f"{name}, Troupe", (Versus("dragonboat", f"{name}, dragonboat"),))
          for part, rows in (("groups", IN_TURN), ("random_groups", AT_RANDOM))
          for name, row in rows.items()),
        Row("native puts", "kv", "kv, native client", (Versus("etcd", "kv, etcd"),))],
    "failover": [
        Row("longest time without a write", "failover", "Troupe", (Versus("etcd", "etcd"),),
            "gap ms")],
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
