"""targets: what Troupe is meant to do, and what a run of all benchmarks says about it."""

import collections
import statistics

Target = collections.namedtuple("Target", "claim wanted source values form is_met is_full_size",
                                defaults=[lambda report: True])
Verdict = collections.namedtuple("Verdict", "claim wanted measured noise met")


def at_least(bound):
    return lambda values: statistics.median(values) >= bound


def at_most(bound, worst=None):
    return lambda values: (statistics.median(values) <= bound
                           and (worst is None or max(values) <= worst))


def no_target(_):
    return None


def none_over(bound):
    return lambda values: max(values) <= bound


def rate(run):
    return run["per_second"]


def overload_to_peak(report):
    return [rate(run["overload"]) / rate(run["peak"]) for run in report["loads"]["overload"]]


def gaps(which):
    return lambda report: [one["longest_gap_ms"] / 1e3 for one in report[which]["rounds"]]


def of_nodes(run, figure):
    return lambda report: [node[figure] for node in report[run]["nodes"].values()]


def writable_after(share):
    return lambda report: [one[share] / 1e3 for one in report["rounds"]]


def elections_a_group(report):
    """Of the groups whose leader was killed; one is what it takes."""
    return [one["elections"] / one["led"] for one in report["rounds"]]


def memory_to_etcd(report):
    found = report["targets"]
    return [found["native"]["resident_mib"] / found["etcd"]["resident_mib"]]


def of_memory(figure):
    return lambda report: [report["targets"]["native"][figure]]


def restart_seconds(which):
    return lambda report: report[which]["seconds"]


def at(report, path):
    for step in path:
        report = report[step]
    return report


def one(*path):
    return lambda report: [at(report, path)]


def size(wanted, *path):
    """Whether the run was as large as the target says, not a quick one."""
    return lambda report: at(report, path) >= wanted


RATIO, SECONDS, PERCENT, KIB = "{:.2f} x", "{:.2f} s", "{:.2f} %", "{:.1f} KiB"

IDLE = size(1_000, "idle", "groups")
KILLED = size(1_000, "conditions", "groups")
START = size(10_000, "start", "groups")
LOG = size(1_000_000, "entries")
LONG = size(600, "conditions", "seconds")

TARGETS = [
    Target("four times the peak offered, ratio to the peak", ">= 0.8 x",
           "inprocess", overload_to_peak, RATIO, at_least(0.8)),
    Target("leader killed: longest time without a write", "median <= 0.2 s, none > 0.6 s",
           "failover", gaps("killed"), SECONDS, at_most(0.2, worst=0.6)),
    Target("etcd's leader killed: the same", "", "failover", gaps("etcd_killed"), SECONDS,
           no_target),
    Target("leader partitioned: longest time without a write", "<= 1.5 s (election timeout 1 s)",
           "failover", gaps("cut_off"), SECONDS, none_over(1.5)),
    Target("1,000 idle groups: CPU of a node, of one core", "<= 2 %", "idle_groups",
           of_nodes("idle", "cpu_percent"), PERCENT, none_over(2), IDLE),
    Target("1,000 idle groups: memory per group on any node", "<= 40 KiB", "idle_groups",
           one("kib_a_group"), KIB, none_over(40), IDLE),
    Target("10,000 groups: start until all are ready", "<= 20 s", "idle_groups",
           one("start", "start_seconds"), SECONDS, none_over(20), START),
    Target("1,000 groups, one node killed: until 99 % take writes", "<= 2 s", "group_failover",
           writable_after("p99_ms"), SECONDS, none_over(2), KILLED),
    Target("1,000 groups, one node killed: until all take writes", "<= 5 s", "group_failover",
           writable_after("max_ms"), SECONDS, none_over(5), KILLED),
    Target("1,000 groups, one node killed: elections per group that it led", "<= 2",
           "group_failover", elections_a_group, "{:.2f}", none_over(2), KILLED),
    Target("restart, all applied: until ready", "<= 1 s", "restart", restart_seconds("applied"),
           SECONDS, at_most(1), LOG),
    Target("restart, 1,000,000 entries not applied: until ready", "<= 5 s", "restart",
           restart_seconds("not_applied"), SECONDS, at_most(5), LOG),
    Target("256 writers: resident memory of the largest node", "", "memory",
           of_memory("resident_mib"), "{:.0f} MiB", no_target, LONG),
    Target("256 writers: resident memory, ratio to etcd", "<= 0.3 x", "memory", memory_to_etcd,
           RATIO, none_over(0.3), LONG),
    Target("256 writers: growth of memory after the first third", "<= 1.1 x", "memory",
           of_memory("growth"), RATIO, none_over(1.1), LONG),
    Target("256 writers: bytes on disk per byte of keys and values", "<= 4", "memory",
           of_memory("written_per_payload_byte"), "{:.2f}", none_over(4),
           LONG),
]


def judge(target, result):
    """`result`: what bench/all keeps of one benchmark, or None."""
    if result is None or "error" in result:
        found = "not measured" if result is None else "failed"
        return Verdict(target.claim, target.wanted, found, "", None)
    try:
        values = target.values(result["report"])
        is_full_size = target.is_full_size(result["report"])
    except (KeyError, IndexError, TypeError, ZeroDivisionError):
        values = []  # the benchmark was asked for less than all of it
    if not values:
        return Verdict(target.claim, target.wanted, "not measured", "", None)
    show = target.form.format
    noise = f"{show(min(values))} .. {show(max(values))}" if len(values) > 1 else ""
    measured = show(statistics.median(values)) + ("" if is_full_size else ", in a smaller run")
    return Verdict(target.claim, target.wanted, measured, noise,
                   target.is_met(values) if is_full_size else None)


def verdicts(results, source=None):
    """Of all benchmarks, or of one."""
    return [judge(target, results.get(target.source)) for target in TARGETS
            if source in (None, target.source)]
