"""Tries every small program with every trouble, up to a bound: see README.md.

A case without trouble shows which steps a program reaches, and when. Each later case adds one
trouble to an earlier case, from the time of that case's last trouble on. So every combination that
can occur is tried once.
"""

import shlex
from collections import Counter
from collections.abc import Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import ledger_rules
from batches import BUSY_MS_MAX, TICK_MS, Batch
from ledger import ROUND_MS, Case, Ledger, Order
from small_programs import Program, has_part, text_of
from stages import Stage
from violations import Violation

OUTCOMES = ("late", "rejection", "exception", "no answer")
# Only the start of a call is seen, and not that of its undo step, so nothing could delay that.
UNDO_OUTCOMES = {"step": ("rejection", "exception", "no answer"),
                 "call": ("rejection", "exception")}
COMMANDS = ("cancel", "terminate", "delete", "pause", "repair")
BATCH_SIZE = 180  # A worker's schema has a type for each case, and must fit into 1 MiB.
PROGRAMS_AT_ONCE = 200  # It bounds the memory.


class Finding(NamedTuple):
    violation: Violation
    ledgers: dict[str, Ledger]  # By language.


def second_of(time: float) -> int:
    """The full second at which something has happened, apart from its latency."""
    return int(time + 100) // 1000 * 1000


def further_outcomes(ledger: Ledger, since: int) -> Iterator[tuple[Case, int]]:
    case = ledger.case
    for number in sorted({each.step for each in ledger.entries} - ledger.outcomes.keys()):
        began = ledger.entries_of(number)[0].began
        if began >= since:
            kind = "call" if ledger.steps[abs(number)].kind == "call" else "step"
            for outcome in OUTCOMES if number > 0 else UNDO_OUTCOMES[kind]:
                outcomes = tuple(sorted([*case.outcomes, (number, outcome)]))
                yield case._replace(outcomes=outcomes), max(since, second_of(began))


def orders(ledger: Ledger) -> Iterator[Order]:
    """Right after the start. Then for each run: after each event, and after each long wait."""
    yield Order("cancel", 0, 0)
    times = [*ledger.seen.values(), *(each.ended for each in ledger.entries)]
    points = {second_of(time) + TICK_MS for time in times if time % ROUND_MS < BUSY_MS_MAX}
    for run in ledger.runs:
        began = ledger.saw(run, "started") if run else 0
        yield from (Order(name, run, time) for time in sorted(points) if time > began
                    for name in COMMANDS)
        for count, look in enumerate(ledger.looks, 1):
            if look.phase(run) in ledger_rules.UNFINISHED:
                yield from (Order(name, run, count * ROUND_MS) for name in COMMANDS)
            elif look.phase(run) == "failed":
                yield Order("repair", run, count * ROUND_MS)


def successors(ledger: Ledger, since: int, commands: Collection[str]) -> Iterator[tuple[Case, int]]:
    """The cases with one more trouble, each with that trouble's time."""
    yield from further_outcomes(ledger, since)
    if not ledger.case.order:
        yield from ((ledger.case._replace(order=each), each.time)
                    for each in orders(ledger) if each.time >= since and each.name in commands)


def violations_of(ledgers: dict[str, Ledger]) -> Iterator[Finding]:
    found = [Finding(each._replace(what=f"{each.what}, in {language}"), {language: ledger})
             for language, ledger in ledgers.items() for each in ledger_rules.check(ledger)]
    if not found and not is_racy(next(iter(ledgers.values())).case):
        found = [Finding(each, ledgers) for each in ledger_rules.compare(ledgers)]
    yield from {each.violation.what: each for each in found}.values()


class Enumerator:
    def __init__(self, stages: list[Stage], troubles_max: float, commands: Collection[str]) -> None:
        self.stages = stages
        self.troubles_max = troubles_max
        self.commands = commands
        self.programs = self.cases = self.failed_cases = 0
        self.counts: Counter[str] = Counter()
        self.smallest: dict[str, Finding] = {}

    def ledgers_of(self, stage: Stage, cases: list[Case]) -> list[Ledger]:
        """If the simulation fails, each half is tried alone."""
        batch = Batch(cases, has_workers=stage.language != "cpp")
        error = stage.follow(batch)
        if error and len(cases) > 1:
            half = len(cases) // 2
            return self.ledgers_of(stage, cases[:half]) + self.ledgers_of(stage, cases[half:])
        batch.ledgers[0].error = error or batch.ledgers[0].error
        return batch.ledgers

    def try_cases(self, stages: list[Stage], cases: list[Case]) -> Iterator[Ledger]:
        """Yields the first language's ledger of each case."""
        languages = [each.language for each in stages]
        for at in range(0, len(cases), BATCH_SIZE):
            batch = [cases[at:at + BATCH_SIZE]] * len(stages)
            with ThreadPoolExecutor() as pool:
                results = list(pool.map(self.ledgers_of, stages, batch))
            for ledgers in zip(*results):
                self.record(list(violations_of(dict(zip(languages, ledgers)))))
                yield ledgers[0]

    def record(self, findings: list[Finding]) -> None:
        self.cases += 1
        self.failed_cases += bool(findings)
        for each in findings:
            what = each.violation.what
            self.counts[what] += 1
            self.smallest[what] = min(self.smallest.get(what, each), each, key=size_of)

    def try_programs(self, programs: list[Program]) -> None:
        """C++ has no `gather`, so only the other languages run the programs with one."""
        self.try_on(self.stages, [each for each in programs if not has_part(each, "gather")])
        if others := [each for each in self.stages if each.language != "cpp"]:
            self.try_on(others, [each for each in programs if has_part(each, "gather")])

    def try_on(self, stages: list[Stage], programs: list[Program]) -> None:
        for at in range(0, len(programs), PROGRAMS_AT_ONCE):
            cases = {Case(each): 0 for each in programs[at:at + PROGRAMS_AT_ONCE]}
            self.programs += len(cases)
            troubles = 0
            while cases:
                further: dict[Case, int] = {}
                for ledger in self.try_cases(stages, sorted(cases, key=likeness)):
                    if troubles < self.troubles_max and not ledger.error:
                        further.update(successors(ledger, cases[ledger.case], self.commands))
                cases, troubles = further, troubles + 1

    def report(self, has_timelines: bool) -> None:
        for what, (violation, ledgers) in sorted(self.smallest.items()):
            case = next(iter(ledgers.values())).case
            print(f"{what}: {self.counts[what]} cases, such as\n  {case}:",
                  *filter(None, violation[1:]))
            if has_timelines:
                for language, ledger in ledgers.items():
                    print(f"  In {language}:\n{ledger.timeline()}")
                print("  To repeat it:", shlex.join([
                    "./test", "generated", "--language", *ledgers,
                    "--program", text_of(case.program), "--troubles", str(troubles_in(case))]))


def troubles_in(case: Case) -> int:
    return len(case.outcomes) + bool(case.order)


def likeness(case: Case) -> tuple[list[str], int, str]:
    """A batch lasts as long as its slowest case, so cases with the same troubles share one."""
    order = case.order or Order("", 0, 0)
    return sorted(outcome for _, outcome in case.outcomes), order.time // ROUND_MS, order.name


def is_racy(case: Case) -> bool:
    """The languages may differ if a command races with the run's first turn. They also may after
    a pause, because a worker's run still gets turns while it has attempts."""
    return case.order is not None and (case.order.time == 0 or case.order.name == "pause")


def size_of(finding: Finding) -> tuple[int, bool, int]:
    ledger = next(iter(finding.ledgers.values()))
    case = ledger.case
    return len(ledger.steps) + troubles_in(case), is_racy(case), len(text_of(case.program))
