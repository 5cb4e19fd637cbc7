"""page: docs/internals/benchmarks.md from the stored results and the texts in this folder."""

import pathlib

from . import peer_table, targets
from .markdown import MET, middle, table

HERE = pathlib.Path(__file__).resolve().parent
OPENING = """# Benchmarks

`bench/all` measures and writes this page. `bench/all --render` rewrites it from the JSON files
beside it, which hold every round, and from the texts in `bench/report/`.

Nodes and load share one machine, so ratios, whose two sides come from the same round, say more than
absolute figures. Figures are medians, with the lowest and highest round in brackets. Troupe makes
every write durable on a majority before it acknowledges it, except those of ephemeral instances.
"""
TITLES = {"inprocess": "Three nodes and 64 callers in one process", "failover": "Failover",
          "idle_groups": "Many groups", "group_failover": "Failover of many groups",
          "restart": "Restart", "memory": "Memory and disk under load",
          "growth": "Cost of requests as data grows"}
LOADS = {"many_keys": "writes to a million keys, 64 in flight per caller",
         "many_keys_many_groups": "the same, over 100 groups", "reads": "linearizable reads",
         "local_reads": "local reads",
         "rate": "writes at a fixed 2,000/s, latency counted from when each was due",
         "overload": "writes, four times the peak rate offered"}


def of_peers(rows):
    if not rows:
        return ["## Compared with peers", "`bench/peers` has not been run."]
    return ["## Compared with peers", peer_table.conditions(rows), peer_table.results(rows),
            peer_table.systems(rows), (HERE / "method.md").read_text(encoding="utf-8"),
            "### Rates, latencies and CPU time", peer_table.details(rows),
            peer_table.neighbours(rows), (HERE / "causes.md").read_text(encoding="utf-8")]


def of_targets(name, results):
    rows = [(v.claim, v.wanted, v.measured, v.noise, MET[v.met])
            for v in targets.verdicts(results, name)]
    return table(("what", "target", "measured", "range", "met"), rows) if rows else ""


def of_inprocess(report):
    rows = []
    for load, runs in report["loads"].items():
        shown = [run.get("overload", run) for run in runs]
        rows.append((LOADS.get(load, load), middle([run["per_second"] for run in shown]),
                     middle([run["latency_ms"]["p50"] for run in shown], "{:.2f}"),
                     middle([run["latency_ms"]["p99"] for run in shown], "{:.2f}"),
                     middle([run["cpu_us_per_operation"] for run in shown], "{:.1f}"),
                     sum(sum(run["errors"].values()) for run in shown)))
    return table(("load", "ops/s", "p50 ms", "p99 ms", "CPU µs/op, all nodes", "errors"), rows)


def of_growth(report):
    def named(result):
        return [row["name"] for row in report["rows"] if row["result"] == result]

    faster = f" These grow faster: {', '.join(named('GROWS'))}." if named("GROWS") else ""
    return (f"Of {len(report['rows'])} routes and commands, timed at one and ten times the usual "
            f"size, {len(named('ok'))} grow no faster than their output, and "
            f"{len(named('documented'))} as the [limits](../reference/limits.md) say.{faster}")


def origin(name, result):
    """Sections may have been measured at different times."""
    report = result["report"]
    versions, machine = result.get("versions") or report["versions"], report["machine"]
    text = f"`{result['command']}`, commit {versions['troupe']}"
    if "commit" in report.get("start", {}):
        text += f" (start: {report['start']['commit']})"
    if name in ("failover", "memory"):
        text += f", etcd {versions['etcd'].split()[-1]}"
    return f"{text}, on {machine['cores']} cores ({machine['processor']})."


def of_benchmark(name, results, plots):
    result = results[name]
    parts = [f"## {TITLES[name]}"]
    if "error" in result:
        return [*parts, f"`{result['command']}` failed: {result['error']}"]
    if special := {"inprocess": of_inprocess, "growth": of_growth}.get(name):
        parts.append(special(result["report"]))
    parts.append(of_targets(name, results))
    parts += [f"![{shows}](../images/{file})" for file, shows in plots
              if file == f"bench-{name}.svg"]
    return [*parts, origin(name, result)]


def of(results, peer_rows, plots):
    parts = [OPENING, *of_peers(peer_rows)]
    for name in TITLES:
        if name in results:
            parts += of_benchmark(name, results, plots)
    parts.append((HERE / "profile.md").read_text(encoding="utf-8"))
    return "\n\n".join(part.strip() for part in parts if part) + "\n"
