"""peer_table: judges the rows that bench/peers measured, and shows them as tables."""

import statistics
from typing import Any

from comparison.peer_rows import PEERS, ROWS, Comparison
from report.markdown import MET, middle, table

Rows = dict[str, Any]
ROUNDS_MIN = 5
SECONDS_MIN = 5
FIGURES = {"rate": "rate", "p50_ms": "p50", "p99_ms": "p99", "mib": "memory"}
# Whether a write is synced to disk before its response, and whether reads are linearizable.
GUARANTEES = {
    "Troupe": ("yes", "keys and configurations; not service lists"),
    "r-nacos": ("**no**", "**no**"),
    "Nacos": ("yes", "**no**"),
    "etcd": ("yes", "yes"),
    "dragonboat": ("yes", "yes"),
    "Aeron Cluster": ("yes, as configured here", "through the log"),
    "SOFAJRaft": ("yes", "yes"),
    "baseline": ("yes", "as Troupe, of which it is an older build"),
}


def samples_of(row: Any, side: str | None) -> list[dict[str, Any]]:
    return list(row.get("samples", {}).get(side, []))


def values_of(row: Any, side: str | None, figure: str) -> list[float]:
    return [sample[figure] for sample in samples_of(row, side) if figure in sample]


def results_of(row: Any, comparison: Comparison) -> list[float]:
    """One value for each round in which both sides were measured."""
    figure = comparison.figure
    if comparison.theirs is None:
        return values_of(row, comparison.ours, figure)
    pairs = zip(samples_of(row, comparison.ours), samples_of(row, comparison.theirs))
    return [ours[figure] / theirs[figure] for ours, theirs in pairs
            if figure in ours and theirs.get(figure)]


def has_failed(row: Any, side: str) -> bool:
    return any("error" in sample or sample.get("failures") for sample in samples_of(row, side))


def is_full_size(row: Any, comparison: Comparison) -> bool:
    return len(results_of(row, comparison)) >= ROUNDS_MIN and row["seconds"] >= SECONDS_MIN


def is_met(row: Any, comparison: Comparison) -> bool | None:
    """None without a target, or with too few or too short rounds. A failed request misses it."""
    low, high = comparison.at_least, comparison.at_most
    if low is None and high is None:
        return None
    if has_failed(row, comparison.ours):
        return False
    if not is_full_size(row, comparison):
        return None
    median = statistics.median(results_of(row, comparison))
    return (low is None or median >= low) and (high is None or median <= high)


def line_of(title: str, row: Any, comparison: Comparison) -> tuple[str, ...]:
    unit = " ×" if comparison.theirs else " ms"
    target = "".join(f"{sign} {bound:g}{unit}" for sign, bound in
                     (("≥", comparison.at_least), ("≤", comparison.at_most)) if bound is not None)
    result = middle(results_of(row, comparison), "{:.2f}", unit)
    if result and not is_full_size(row, comparison):
        result += ", in a short run"
    if has_failed(row, comparison.ours):
        result = f"{result}, with failures" if result else "failed"
    elif result and has_failed(row, comparison.theirs or ""):
        result += f", with failures of {comparison.theirs}"
    sides = " / ".join(side for side in (comparison.ours, comparison.theirs) if side)
    return (title, f"{FIGURES[comparison.figure]}: {sides}", target, result or "not measured",
            MET[is_met(row, comparison)])


def results(rows: Rows) -> str:
    return table(("load", "figure", "target", "result", "met"),
                 [line_of(row.title, rows[name], comparison)
                  for name, row in ROWS.items() if name in rows
                  for comparison in row.comparisons])


def details(rows: Rows) -> str:
    lines = []
    for name, row in ROWS.items():
        for side in rows.get(name, {}).get("samples", {}):
            def values(figure: str) -> list[float]:
                return values_of(rows[name], side, figure)

            errors = sum("error" in sample for sample in samples_of(rows[name], side))
            counts = (("stale", sum(values("stale"))), ("failed", sum(values("failures"))),
                      ("without a result", errors))
            lines.append((row.title, side,
                          middle(values("rate")) or middle(values("mib"), unit=" MiB"),
                          middle(values("p50_ms"), "{:.2f}"), middle(values("p99_ms"), "{:.2f}"),
                          middle([us for us in values("cpu_us") if us], "{:,.1f}"),
                          ", ".join(f"{count:,} {what}" for what, count in counts if count)))
    return table(("load", "system", "ops/s", "p50 ms", "p99 ms", "CPU µs/op", "responses"), lines)


def systems(rows: Rows) -> str:
    def versions(system: str) -> str:
        found = (row["commit"] if system == "Troupe" else row["versions"].get(system)
                 for row in rows.values())
        return ", ".join(dict.fromkeys(filter(None, found)))

    return table(("system", "version", "syncs a write to disk before it responds",
                  "linearizable reads"),
                 [(system, versions(system), *claims) for system, claims in GUARANTEES.items()])


def conditions(rows: Rows) -> str:
    row = next(iter(rows.values()))
    machine = row["machine"]
    return (f"Measured on {row['date']} at commit {row['commit']}, in {row['rounds']} rounds of "
            f"{row['seconds']:g} s: {machine['cores']} cores ({machine['processor']}), "
            f"{machine['memory_gib']} GiB, {machine['file_system']}, "
            f"fdatasync {machine['sync_ms']:.1g} ms.")


def problems(rows: Rows) -> list[str]:
    """Loads that could not run, and Troupe's failed requests. A peer's are only counted."""
    return [f"{name}, {side}: {sample.get('error') or sample.get('first_failure') or 'failures'}"
            for name, row in rows.items() for side, samples in row["samples"].items()
            for sample in samples
            if "error" in sample or (sample.get("failures") and side not in PEERS)]


def as_text(rows: Rows) -> str:
    return "\n\n".join((conditions(rows), results(rows), systems(rows), details(rows)))
