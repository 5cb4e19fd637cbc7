"""markdown: the tables and figures of the report's pages."""

import statistics
from collections.abc import Iterable, Sequence

MET = {True: "yes", False: "**no**", None: ""}


def table(head: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    lines = ["| " + " | ".join(head) + " |", "|" + "---|" * len(head)]
    return "\n".join(lines + ["| " + " | ".join(map(str, row)) + " |" for row in rows])


def middle(values: Sequence[float], form: str = "{:,.0f}", unit: str = "") -> str:
    """Median, with the range when there are several values; empty without any."""
    if not values:
        return ""
    shown = form.format(statistics.median(values)) + unit
    if len(values) == 1:
        return shown
    return f"{shown} ({form.format(min(values))} .. {form.format(max(values))})"
