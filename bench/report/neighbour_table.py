"""neighbour_table: the figures of bench/neighbour, in full as text and in short for the page."""

import statistics
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from comparison.figures import shown
from comparison.neighbour_phases import PHASES, QUIET, REQUESTS, reference_of

from .markdown import table

NOW = "Troupe"
RATIOS_MAX = {"p50": 3, "p99": 5}
Figures = Mapping[str, list[float]]


class Latency(NamedTuple):
    """Medians of the rounds. The ratio is infinite for a round in which no request succeeded."""

    ratio: float
    ms: float
    misses: bool

    def __str__(self) -> str:
        if self.ratio == float("inf"):
            return "all failed"
        return f"{shown(float(f'{self.ms:.2g}'))} ms ({shown(round(self.ratio, 1))} ×)"


class Measured(NamedTuple):
    """One phase of one build."""

    figures: Figures
    build: str
    phase: str

    def rounds(self, figure: str) -> list[float]:
        return self.figures[f"{self.build}, {self.phase}, {figure}"]

    def latency(self, group: str, request: str, key: str) -> Latency:
        figure = f"{group}, {request}, {key} ms"
        alone = self._replace(phase=reference_of(self.phase)).rounds(figure)
        ratio = statistics.median(a / b if a and b else float("inf")
                                  for a, b in zip(self.rounds(figure), alone))
        return Latency(ratio, statistics.median(self.rounds(figure)), ratio > RATIOS_MAX[key])

    def neighbour(self) -> str:
        unit = PHASES[self.phase].unit
        return f"{shown(statistics.median(self.rounds('neighbour')))} {unit}" if unit else ""

    def errors(self) -> str:
        """Of all rounds."""
        exits = sum(self.rounds("exited nodes"))
        return shown(sum(self.rounds("errors"))) + (f", exited nodes: {exits:g}" if exits else "")


def all_measured(figures: Figures) -> Iterator[Measured]:
    builds = dict.fromkeys(name.partition(", ")[0] for name in figures)
    return (Measured(figures, build, phase) for phase in PHASES for build in builds
            if f"{build}, {phase}, errors" in figures)


def as_text(figures: Figures) -> str:
    lines = []
    for one in all_measured(figures):
        lines.append(f"{one.phase}, {one.build}: quiet tenants' errors {one.errors()}; "
                     f"neighbour {one.neighbour() or 'absent'}; "
                     f"peak memory {max(one.rounds('peak MiB')):.0f} MiB; "
                     f"load late by {max(one.rounds('late p99 ms')):.2f} ms (p99)")
        for group in QUIET:
            for request in REQUESTS:
                latencies = {key: one.latency(group, request, key) for key in RATIOS_MAX}
                lines.append(f"  {group:18} {request:15}" + "".join(
                    f"{key} {f'{latency} MISSED' if latency.misses else str(latency):28}"
                    for key, latency in latencies.items()).rstrip())
    return "\n".join(lines)


def as_markdown(figures: Figures) -> str:
    """Each latency is that of the request with the highest ratio."""
    def worst(one: Measured, group: str, key: str) -> str:
        latency = max(one.latency(group, request, key) for request in REQUESTS)
        if one.phase == reference_of(one.phase):
            return str(latency).partition(" (")[0]
        return f"**{latency}**" if latency.misses else str(latency)

    def errors(one: Measured) -> str:
        return "0" if one.errors() == "0" else f"**{one.errors()}**"

    return table(
        ("phase", "build", "the neighbour gets", "errors", "median, same node", "other node",
         "p99, same node", "other node"),
        [(one.phase.replace("-", " "), one.build, one.neighbour(), errors(one),
          *(worst(one, group, key) for key in RATIOS_MAX for group in QUIET))
         for one in all_measured(figures)])
