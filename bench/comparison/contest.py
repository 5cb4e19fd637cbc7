"""contest: runs loads on several systems in alternating rounds, and compares their results.

A series is named "LOAD, SYSTEM". A system with several configurations has a series for each, named
"LOAD, SYSTEM (CONFIGURATION)", and is represented by the best.
"""

import contextlib
import dataclasses
import http.client
import statistics
import subprocess
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from comparison import figures, worker_scenarios
from comparison.actor_scenarios import Results
from comparison.workflow_scenarios import progress

RATE = "per_second"
ROUNDS_MIN = 7  # for judging a target
FAILURES = (SystemExit, OSError, ValueError, http.client.HTTPException, subprocess.SubprocessError)
Load = Callable[[Any], Results]


class Side(NamedTuple):
    """The loads, by series, get the value of `system`. So does `turn`, which surrounds them."""

    system: contextlib.AbstractContextManager[Any]
    loads: Mapping[str, Load]
    turn: Callable[[Any], contextlib.AbstractContextManager[Any]] = contextlib.nullcontext
    warmups: int = 1


@dataclasses.dataclass
class Contest:
    rounds: int
    found: figures.Figures = dataclasses.field(default_factory=figures.Figures)
    series: dict[str, list[Results]] = dataclasses.field(default_factory=dict)
    failed: set[str] = dataclasses.field(default_factory=set)

    @contextlib.contextmanager
    def attempt(self, *names: str) -> Iterator[None]:
        """A failure discards these series, and the others continue."""
        try:
            yield
        except FAILURES as failure:
            progress(f"FAILED: {'; '.join(names)}: {failure}")
            self.failed.update(names)

    def take_turn(self, side: Side, system: Any, names: Sequence[str]) -> dict[str, Results]:
        results: dict[str, Results] = {}
        if self.failed.issuperset(names):
            return results
        with self.attempt(*side.loads), side.turn(system):
            for name in (name for name in names if name not in self.failed):
                with self.attempt(name):
                    results[name] = side.loads[name](system)
                    progress(f"{name}: " + ", ".join(
                        f"{key} {figures.shown(value)}" for key, value in results[name].items()))
        return results

    def run(self, *sides: Side) -> None:
        measured: dict[str, list[Results]] = {}
        with contextlib.ExitStack() as stack:
            started = []
            for side in sides:
                with self.attempt(*side.loads):
                    system = stack.enter_context(side.system)
                    started.append((side, system))
                    self.take_turn(side, system, list(side.loads) * side.warmups)
            for number in range(self.rounds):
                order = -1 if number % 2 else 1
                for side, system in started[::order]:
                    for name, results in self.take_turn(side, system,
                                                        list(side.loads)[::order]).items():
                        measured.setdefault(name, []).append(results)
        for name in sorted(measured.keys() - self.failed):
            self.record(name, measured[name])

    def record(self, name: str, rounds: list[Results]) -> None:
        self.series[name] = rounds
        for results in rounds:
            for key, value in results.items():
                if key != "requests":
                    self.found.add(f"{name}, {worker_scenarios.UNITS.get(key, key)}", value)

    def values(self, name: str, key: str) -> list[float]:
        return [results[key] for results in self.series.get(name, [])]

    def choose_best(self, name: str, key: str = RATE) -> None:
        """By the median, since each round's best would add up the luck of all configurations.
        There is no best if one of them failed."""
        medians = {one: statistics.median(self.values(one, key))
                   for one in self.series if one.startswith(f"{name} (")}
        if medians and not any(one.startswith(f"{name} (") for one in self.failed):
            ranked = sorted(medians, key=medians.__getitem__, reverse=key == RATE)
            self.record(name, self.series[ranked[0]])

    def judge(self, name: str, values: Sequence[float], **bounds: float) -> None:
        for value in values:
            self.found.add(name, value, **(bounds if len(values) >= ROUNDS_MIN else {}))

    def compare(self, ours: str, theirs: str, key: str = RATE, **bounds: float) -> None:
        pairs = zip(self.values(ours, key), self.values(theirs, key))
        self.judge(f"{worker_scenarios.UNITS.get(key, key)} of {ours} / {theirs}",
                   [one / other for one, other in pairs], **bounds)
