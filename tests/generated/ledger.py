"""A case of the enumerator, and what the world outside has seen of it. Independent of the rules.

Steps have the numbers of small_programs.py. The first run is 0, and a child has its step's number.
An undo step has the negative number of the step that it undoes.
"""

import math
from dataclasses import dataclass, field
from typing import NamedTuple

from small_programs import Program, Step, steps_of, text_of

# A case runs in rounds. Each begins with the operator's repairs, and ends with days of waiting.
# A time is its round's number times this, plus the milliseconds since that round began.
ROUND_MS = 10**9


def time_text(time: float) -> str:
    return f"{time % ROUND_MS / 1000:.1f} s of round {int(time // ROUND_MS) + 1}"


def step_text(number: int) -> str:
    return f"step {number}" if number > 0 else f"undo {-number}"


class Order(NamedTuple):
    """A command that a case sends."""

    name: str
    run: int
    time: int


class Case(NamedTuple):
    program: Program
    outcomes: tuple[tuple[int, str], ...] = ()  # Sorted by step. The other steps succeed.
    order: Order | None = None

    def __str__(self) -> str:
        troubles = [f"{step_text(number)}: {outcome}" for number, outcome in self.outcomes]
        if self.order:
            troubles.append(f"{self.order.name} run {self.order.run} at "
                            + time_text(self.order.time))
        return f"'{text_of(self.program)}' with {'; '.join(troubles) or 'no trouble'}"


class Entry(NamedTuple):
    """An attempt at the mock service, or of a called handler."""

    step: int
    reply: str  # "ok", "reject", "error", or "lost" for an error after it was applied
    began: float
    ended: float
    key: str = ""  # A call has none.
    undone_key: str = ""

    @property
    def is_applied(self) -> bool:
        return self.reply in ("ok", "lost")


class Command(NamedTuple):
    name: str
    run: int
    time: float
    is_accepted: bool


class Look(NamedTuple):
    """What the operator reads at the end of a round."""

    time: float
    statuses: dict[int, dict]
    letters: set[int]  # The runs that have a dead letter, and the calls whose actors have one.

    def phase(self, run: int) -> str:
        return str(self.statuses.get(run, {}).get("phase", ""))


@dataclass
class Ledger:
    case: Case
    entries: list[Entry] = field(default_factory=list)
    # When a function first saw something of a step, such as (1, "ok").
    seen: dict[tuple[int, str], float] = field(default_factory=dict)
    # When a run's function first "returns", or "throws failed", "catches timeout" and so on.
    events: dict[tuple[int, str], float] = field(default_factory=dict)
    commands: list[Command] = field(default_factory=list)
    looks: list[Look] = field(default_factory=list)
    error: str = ""  # The simulation has failed.

    def __post_init__(self) -> None:
        self.steps: dict[int, Step] = steps_of(self.case.program)
        self.outcomes = dict(self.case.outcomes)
        self.runs = [0, *(each.number for each in self.steps.values() if each.kind == "child")]

    def lineage(self, run: int) -> list[int]:
        """The run, its parent, and so on."""
        return [run, *self.lineage(self.steps[run].run)] if run else [0]

    def below(self, run: int) -> list[Step]:
        """Its steps, and those of its children at any depth."""
        return [each for each in self.steps.values() if run in self.lineage(each.run)]

    def entries_of(self, step: int, *replies: str) -> list[Entry]:
        return [each for each in self.entries
                if each.step == step and (not replies or each.reply in replies)]

    def is_applied(self, step: int) -> bool:
        return any(each.is_applied for each in self.entries_of(step))

    def saw(self, step: int, *whats: str) -> float:
        """Like the next two, it returns infinity for something that has not happened."""
        return min(self.seen.get((step, what), math.inf) for what in whats)

    def when(self, run: int, *whats: str) -> float:
        return min(self.events.get((run, what), math.inf) for what in whats)

    def accepted(self, run: int, *names: str) -> float:
        return min((each.time for each in self.commands
                    if each.is_accepted and each.run == run and each.name in names),
                   default=math.inf)

    def phase(self, run: int) -> str:
        return self.looks[-1].phase(run)

    def timeline(self) -> str:
        lines = [(time, f"the function sees step {step}: {what}")
                 for (step, what), time in self.seen.items()]
        lines += [(time, f"the function of run {run} {what}")
                  for (run, what), time in self.events.items()]
        for each in self.entries:
            lines += [(each.began, f"{step_text(each.step)} begins"),
                      (each.ended, f"{step_text(each.step)} ends: {each.reply}")]
        lines += [(each.time, f"{each.name} of run {each.run} is "
                   + ("accepted" if each.is_accepted else "rejected")) for each in self.commands]
        for look in self.looks:
            lines += [(look.time, " ".join([
                f"run {run} is {status['phase'] or 'absent'}",
                *["and undone"] * bool(status.get("undone")),
                *["with a dead letter"] * (run in look.letters),
                *[f"({each})" for each in status["error"].splitlines()[:1]]]))
                for run, status in look.statuses.items()]
        lines.sort(key=lambda line: line[0])
        return "\n".join(f"{time_text(time):>26}  {text}" for time, text in lines)
