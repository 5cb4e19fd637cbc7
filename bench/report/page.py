"""page: docs/internals/benchmarks.md, from page.md and the stored results."""

import pathlib
import re
import statistics
import string
import textwrap

from comparison.cloud import WAITS

from . import neighbour_table
from .loads import IDLE_GROUPS, RATE, TABLES
from .markdown import table

TEXT = pathlib.Path(__file__).resolve().with_name("page.md")
CPU_UNITS = ("server CPU us each", "node CPU us each", "worker CPU us each")
# By the end of a figure's name.
SUFFIXES = {RATE: "/s", " ms": " ms", " s": " s", "KiB": " KiB", "MiB": " MiB",
            "MiB of a node": " MiB", "% of a core": "% of a core"}
MISSING = "not measured"


def rounded(value, digits=3):
    value = float(f"{value:.{digits}g}")
    return f"{value:,.0f}" if value >= 100 else f"{value:g}"


def rounds_of(results, row, series, unit):
    name = f"{series}, {re.escape(unit)}" if series else re.escape(unit)
    figures = results.get(row.part, {}).get("figures", {})
    return next((values for key, values in figures.items() if re.fullmatch(name, key)), [])


def cell(results, row, series):
    values = rounds_of(results, row, series, row.unit)
    if not values:
        return MISSING
    text = rounded(statistics.median(values)) + next(
        (suffix for end, suffix in SUFFIXES.items() if row.unit.endswith(end)), "")
    cpu = [rounded(statistics.median(found)) for unit in CPU_UNITS
           if (found := rounds_of(results, row, series, unit))]
    if cpu and row.unit == RATE:
        text += f" ({' + '.join(cpu)} µs)"
    if any(rounds_of(results, row, series, "failures")):
        text += ", with failed requests"
    return text


def their_cell(results, row, versus):
    if versus.shown:
        return cell(results, row, versus.series)
    is_above = any(other.part == row.part and versus.series in (
        other.series, *(one.series for one in other.versus if one.shown))
        for rows in TABLES.values() for other in rows)
    return "see above" if is_above else "left out"


def advantage(results, row, versus):
    """The median of the rounds' ratios, as shown; above 1 if the row's own side is better."""
    ours, theirs = (rounds_of(results, row, side, row.unit) for side in (row.series, versus.series))
    if not ours or len(ours) != len(theirs) or not all(ours + theirs):
        return None
    ratio = statistics.median(a / b if row.unit == RATE else b / a for a, b in zip(ours, theirs))
    return float(f"{ratio:.2g}")


def table_of(results, rows):
    if rows is TABLES["waits"]:
        return table(("operation", *WAITS), [
            (row.title, *(cell(results, row._replace(unit=kind), row.series) for kind in WAITS))
            for row in rows])
    if rows is TABLES["idle"]:
        return table(("measure", *(f"{count:,} groups" for count in IDLE_GROUPS)), [
            (row.title, *(cell(results, row, f"{count} groups") for count in IDLE_GROUPS))
            for row in rows])
    if rows is TABLES["interfaces"]:
        return table(("path", "small input", "large input"), [
            (row.title, *(cell(results, row, f"{row.series}, {size}")
                          for size in ("small", "large")))
            for row in rows])
    if not any(row.versus for row in rows):
        return table(("cost", "Troupe"),
                     [(row.title, cell(results, row, row.series)) for row in rows])
    lines = []
    for row in rows:
        own = (row.title, cell(results, row, row.series))
        if not row.versus:
            lines.append((*own, "", "", ""))
        for versus in row.versus:
            ratio = advantage(results, row, versus)
            lines.append((*own, versus.name, their_cell(results, row, versus),
                          f"{rounded(ratio)} ×" if ratio else ""))
            own = ("", "")
    return table(("load", "Troupe", "compared with", "its result", "ratio"), lines)


def losses(results):
    lost = [f"- {versus.name}: {row.title}" for rows in TABLES.values() for row in rows
            for versus in row.versus
            if versus.is_peer and (advantage(results, row, versus) or 1) < 1]
    if not lost:
        return "No peer was ahead in the loads that were measured."
    return "A peer is ahead in these loads:\n\n" + "\n".join(lost)


def conditions(results):
    """One sentence, and another for each set of parts that was repeated under other conditions."""
    runs = {}
    for name, result in results.items():
        machine = result["machine"]
        quick = ", in a quick and imprecise run" if result["is_quick"] else ""
        runs.setdefault(
            f"at commit {result['commit']} on {result['date']}{quick}, on {machine['cores']} cores "
            f"({machine['processor']}) with {machine['memory_gib']:.0f} GiB and "
            f"{machine['file_system']}", []).append(name)
    main, *others = sorted(runs, key=lambda run: -len(runs[run]))
    of_main = results[runs[main][0]]
    peers = ", ".join(dict.fromkeys(f"{name} {version}" for result in results.values()
                                    for name, version in result["peers"].items()))
    return textwrap.fill(" ".join([
        f"Measured {main}, where a sync took {of_main['machine']['sync_ms']:.1g} ms.",
        *(f"`bench/all --only {','.join(runs[run])}` ran {run}." for run in others),
        *(f"**The part `{name}` failed: {result['error']}.**"
          for name, result in results.items() if "error" in result),
        f"The peers are {peers}."]), 120, break_on_hyphens=False)


def of(results):
    return string.Template(TEXT.read_text(encoding="utf-8")).substitute(
        {name: table_of(results, rows) for name, rows in TABLES.items()},
        neighbour=neighbour_table.as_markdown(results.get("neighbour", {}).get("figures", {})),
        conditions=conditions(results), losses=losses(results))
