"""peer_rows: the loads of bench/peers, the systems that run each, and Troupe's targets."""

import dataclasses

from comparison.peer_loads import (Load, Writes, actors, aeron, dragonboat, idle_memory,
                                   in_process, jraft, nacos, puts)

ON_PEBBLE = "dragonboat on Pebble"
AERON, JRAFT = "Aeron Cluster", "SOFAJRaft"
PEERS = ("r-nacos", "Nacos", "etcd", "dragonboat", ON_PEBBLE, AERON, JRAFT, "baseline")
AGAINST_NACOS = ", against Nacos"


@dataclasses.dataclass(frozen=True)
class Side:
    """A system under a load. `system` names a cluster of the pool; None needs no cluster."""

    name: str
    system: str | None
    load: Load


@dataclasses.dataclass(frozen=True)
class Comparison:
    """A figure of the side `ours`, divided by that of `theirs` if there is one."""

    theirs: str | None
    at_least: float | None = None
    at_most: float | None = None
    ours: str = "Troupe"
    figure: str = "rate"
    is_on_page: bool = False  # keeps it in a brief row, although it has no target


@dataclasses.dataclass(frozen=True)
class Row:
    """The clusters in `restarted` are discarded after each turn."""

    title: str
    sides: list[Side]
    comparisons: list[Comparison]
    restarted: tuple[str, ...] = ()

    def brief(self) -> "Row":
        """Keeps the first comparison, those with a target or on the page, and their sides."""
        kept = [one for one in self.comparisons
                if one is self.comparisons[0] or one.at_least or one.at_most or one.is_on_page]
        names = {name for one in kept for name in (one.ours, one.theirs)}
        return dataclasses.replace(self, comparisons=kept,
                                   sides=[side for side in self.sides if side.name in names])


def beside(load: Load, *systems: str) -> list[Side]:
    return [Side(system, system, load) for system in ("Troupe", *systems)]


def beside_rnacos(title: str, load: Load, at_least: float | None = None,
                  restarted: tuple[str, ...] = ()) -> Row:
    return Row(title, beside(load, "r-nacos"), [Comparison("r-nacos", at_least)], restarted)


def two_threads(title: str, load: str) -> Row:
    """Eight calls in flight per connection leave more of the cores to the node."""
    return Row(title, [Side(name, name, nacos(load, "--depth", 8))
                       for name in ("2 threads", "1 thread")],
               [Comparison("1 thread", 1.8, ours="2 threads")])


def beside_dragonboat(writes: Writes, ours: str = "Troupe") -> list[Side]:
    return [Side(ours, None, in_process(writes)), Side("dragonboat", None, dragonboat(writes)),
            Side(ON_PEBBLE, None, dragonboat(writes, "pebble")),
            Side("baseline", None, in_process(writes, is_baseline=True))]


def java_peers(writes: Writes) -> list[Side]:
    return [Side(AERON, None, aeron(writes)), Side(JRAFT, None, jraft(writes))]


def many_groups(writes: Writes) -> Row:
    over_dragonboat = 1.7 if writes.groups == 16 else 3
    return Row(f"{writes.groups:,} groups {'at random' if writes.is_random else 'in turn'}, "
               f"{writes.in_flight:,} writes in flight", beside_dragonboat(writes),
               [Comparison("dragonboat", over_dragonboat), Comparison(ON_PEBBLE),
                Comparison("baseline")])


IN_TURN, AT_RANDOM = (
    {f"{order}_{groups}x{in_flight}": many_groups(Writes(groups, in_flight, order == "random"))
     for groups in (16, 256, 1_000) for in_flight in (256, 4_096)} for order in ("turn", "random"))
ONE_PER_NODE = ("--connections", 3)
MIXED = ("--write-every", 100)

# Neighbouring rows share their clusters. Memory is first, so that its clusters are empty.
ROWS = {
    "memory": Row("idle memory of three nodes", beside(idle_memory, "r-nacos"),
                  [Comparison("r-nacos", at_most=1, figure="mib")]),
    "query": beside_rnacos("service query, 10 instances", nacos("query"), 3),
    "read": beside_rnacos("configuration read, 1 KB", nacos("read"), 2),
    "ephemeral": beside_rnacos("ephemeral registration", nacos("ephemeral"), 2.3),
    # r-nacos responds before it replicates, and its backlog would slow whatever runs next.
    "persistent": beside_rnacos("persistent registration", nacos("persistent"), 1.3,
                                ("Troupe", "r-nacos")),
    "publish": beside_rnacos("publish, 1 KB", nacos("publish"), 3),
    "publish_single": beside_rnacos("publish, one client per node",
                                    nacos("publish", *ONE_PER_NODE), 1),
    "read_single": Row(
        "configuration read, one client per node",
        [*beside(nacos("read", *ONE_PER_NODE), "r-nacos"),
         Side("`--lease-reads`", "lease", nacos("read", *ONE_PER_NODE))],
        [Comparison("r-nacos"), Comparison("r-nacos", 1, ours="`--lease-reads`")]),
    "query_http": beside_rnacos("service query over HTTP", nacos("query", over_http=True), 1.6),
    "read_http": beside_rnacos("configuration read over HTTP", nacos("read", over_http=True), 1.6),
    "query_mixed": beside_rnacos("service query, 1% writes", nacos("query", *MIXED)),
    "read_mixed": beside_rnacos("configuration read, 1% writes", nacos("read", *MIXED)),
    "group": Row(
        "4,096 writes in flight",
        [Side("100 groups", None, in_process(Writes(100, 4_096))),
         *beside_dragonboat(Writes(1, 4_096), "one group"), *java_peers(Writes(1, 4_096))],
        [Comparison("dragonboat", 1.3, ours="one group"),
         Comparison(ON_PEBBLE, 2, ours="one group"), Comparison(AERON, 1.6, ours="one group"),
         Comparison(JRAFT, ours="one group", is_on_page=True),
         Comparison("baseline", ours="one group"),
         Comparison("one group", 0.9, ours="100 groups")]),
    "group_bare": Row(
        "4,096 writes in flight, with dragonboat's commands",
        [Side("Troupe", None, in_process(Writes(1, 4_096), "--bare-commands")),
         Side("dragonboat", None, dragonboat(Writes(1, 4_096))), *java_peers(Writes(1, 4_096))],
        [Comparison("dragonboat"), Comparison(AERON), Comparison(JRAFT)]),
    "group_shallow": Row(
        "64 writes in flight",
        [Side("one group", None, in_process(Writes(1, 64))),
         Side("100 groups", None, in_process(Writes(100, 64)))],
        [Comparison("one group", 0.7, ours="100 groups")]),
    "group_single": Row(
        "one write in flight", [*beside_dragonboat(Writes(1, 1)), *java_peers(Writes(1, 1))],
        [Comparison("dragonboat", at_most=0.4, figure="p50_ms"),
         Comparison(ON_PEBBLE, figure="p50_ms"),
         *(Comparison(peer, figure="p50_ms", is_on_page=True) for peer in (AERON, JRAFT)),
         Comparison("baseline", figure="p50_ms")]),
    **IN_TURN,
    **AT_RANDOM,
    "kv": Row(
        "key-value puts, 256 clients",
        [Side("native client", "Troupe", puts("native")), Side("HTTP", "Troupe", puts("http")),
         Side("etcd", "etcd", puts("etcd"))],
        [Comparison("etcd", 13, ours="native client"), Comparison("etcd", 5, ours="HTTP")]),
    "actors": Row(
        "durable actors, 256 clients",
        [Side("calls", "actors", actors("call")), Side("`kv` puts", "actors", actors("put"))],
        [Comparison("`kv` puts", 0.7, ours="calls")]),
    "push": Row("push to a subscriber on another node",
                beside(nacos("push", "--connections", 1, to_other_node=True), "baseline"),
                [Comparison(None, at_most=5, figure="p50_ms"),
                 Comparison("baseline", figure="p50_ms")]),
    "push_1000": Row("push to 1,000 subscribers",
                     beside(nacos("push", "--connections", 1000), "baseline"),
                     [Comparison("baseline", at_most=1.1, figure="p99_ms")]),
    "query_threads": two_threads("service query, one node", "query"),
    "read_threads": two_threads("configuration read, one node", "read"),
}
# Nacos has rows of its own: between its turns it takes CPU time that would distort other ratios.
ROWS |= {f"{load}_nacos": Row(ROWS[load].title + AGAINST_NACOS, beside(nacos(load), "Nacos"),
                              [Comparison("Nacos")])
         for load in ("query", "read", "ephemeral", "persistent", "publish")}
