"""Checks that a workflow is deterministic, by replaying it beside the function that is live.

After each arrival, a replay of the journal must have started the same steps. It runs the
`instrumented` code. A replay from the start at every arrival would make a long run quadratic, so
later ones continue the last replay, and start afresh only when the journal has doubled, and at the
end.
"""

import copy
import re
from typing import Any

from ..._errors import _place
from ..._workflow.effects import Effect
from ..._workflow.live.executions import Plan
from ..._workflow.live.function import Function
from ..._workflow.live.journal import Entry, Journal, Record
from ..._workflow.live.steps import LiveStep
from . import captured, clock, instrumented
from .failures import Failure, finding
from .loops import without_logging

_FRESH_STEPS = 4  # Until a run has more, every replay starts afresh.
_DIVERGENCE = re.compile(r"the code differs from the journal: (.*); it must be", re.S)
_ADVICE = "use w.now, w.random and sorted(), or do it in a step"


class RecordingJournal(Journal):
    def __init__(self, history: list[Record]) -> None:
        self.records: list[Record] = []  # All, as they were before the journal annotated them.
        self.notes: list[Record | str] = []  # For the timeline.
        super().__init__(history)

    def read(self, record: Record) -> None:
        if record["number"] > self._last:
            self.records.append({name: value for name, value in record.items()
                                 if name not in ("position", "taken", "is_void")})
        super().read(record)

    def write(self, record: Record) -> None:
        self.records.append(record)
        self.notes.append(record)
        super().write(record)


class _ReplayedJournal(Journal):
    def read(self, record: Record) -> None:
        """A record of the worker has no number yet, and needs none."""
        self._last = 0
        super().read({"number": 1, "time_ms": 0, **record})
        self.changed.clear()


class CapturingFunction(Function):
    """Here the code and its surroundings are the same in a replay, so captured values must be."""

    def __init__(self, *given: Any) -> None:
        super().__init__(*given)
        self.original: CapturingFunction | None = None  # Of a replay.
        self.suspicion = ""
        self.warnings: list[str] = []
        self._captured: dict[tuple[str, int], dict[str, captured.Picture]] = {}
        self._undo_effects: list[tuple[str, Effect]] = []

    def suspect(self, problem: str) -> None:
        self.suspicion = self.suspicion or problem

    def warn(self, problem: str) -> None:
        (self.original or self).warnings.append(problem)

    def effect(self, name: str, effect: Effect) -> LiveStep[Any]:
        if self._is_running() and not self._is_refused():
            self._compare_captured(f"step {self._steps + 1} (effect {name})", 0, effect)
        return super().effect(name, effect)

    def plan_undo(self, record: Record, effect: Effect) -> Plan:
        self._undo_effects.append((f"the step {record['name']}", effect))
        self._compare_captured(self._undo_effects[-1][0], len(self._undo_effects), effect)
        return super().plan_undo(record, effect)

    async def _undo(self, end: Record, has_failed: bool) -> Record:
        for index, (name, effect) in enumerate(self._undo_effects):
            # It reads its variables only now.
            self._compare_captured(f"{name}, at the end,", index, effect)
        return await super()._undo(end, has_failed)

    def _compare_captured(self, what: str, index: int, effect: Effect) -> None:
        own = captured.pictures(effect.function)
        if self.original is None:
            self._captured[what, index] = own
            return
        for name, first in self.original._captured.get((what, index), {}).items():
            for in_library in set(captured.differences(first, own.get(name, first))):
                if not in_library:
                    self._diverge_here(f"{what} has another value of {name}")
                self.warn(f"a step captures {name}, where a library's object differs in a replay")


def _facts(records: list[Record]) -> dict[tuple[object, ...], Record]:
    """The records that a function depends on, as they look to any owner."""
    found: dict[tuple[object, ...], Record] = {}
    deliveries = 0
    for record in records:
        kind, get = record["kind"], record.get
        if kind == "deliver":
            deliveries += 1
            found[deliveries, get("step"), get("record"), get("peek"), get("time_ms")] = record
        elif kind in ("step", "result", "options"):
            found[kind, get("step"), get("name"), get("check", ""), get("state"), get("text"),
                  get("error", "")] = record
        elif kind in ("signal", "cancel", "near_limit", "resume", "repeat"):
            found[kind, record["number"]] = record
    return found


class ReplayCheck:
    """Of one run. It outlasts the run's owners."""

    def __init__(self, live: CapturingFunction) -> None:
        self._live = live
        self._records: list[Record] = []
        self._read = 0
        self._replay: CapturingFunction | None = None
        self._observer = instrumented.Observer(live.workflow._function)
        self._fresh_at = 0  # Steps.

    def compare(self, live: CapturingFunction, journal: RecordingJournal) -> Failure | None:
        """Call it whenever the live function waits."""
        unread = self._unread(live, journal.records)
        if self._replay and not live.end and not unread:
            return None
        with without_logging(), self._observer.observing(), clock.shifted():
            replay = self._follow(unread)
        problem = self._observer.problem or (not live.is_stuck and self._difference(replay))
        if not problem:
            return None
        name = live.workflow.name
        return finding(f"finds that the workflow {name} is not deterministic",
                       f"the run {name}/{live.key} is not deterministic: {problem}; {_ADVICE}")

    def _unread(self, live: CapturingFunction, records: list[Record]) -> list[Record]:
        """Drops the replay unless it is where this function was earlier."""
        if live is self._live and records is self._records:
            unread = records[self._read:]
            if self._replay and not live.end and not any(
                    each["kind"] in ("deliver", "step") for each in unread):
                return []
        else:
            known, facts = _facts(self._records[:self._read]), _facts(records)
            unread = [record for fact, record in facts.items() if fact not in known]
            if (live.workflow is not self._live.workflow or live.version != self._live.version
                    or len(known) + len(unread) != len(facts)
                    or any(each["kind"] == "repeat" for each in unread)):
                self.close()
        self._live, self._records, self._read = live, records, len(records)
        return unread

    def close(self) -> None:
        replay, self._replay = self._replay, None
        if replay:
            with without_logging():
                replay.drop()

    def _follow(self, unread: list[Record]) -> Function:
        live = self._live
        if self._replay and not live.end and _FRESH_STEPS < live._steps < self._fresh_at:
            for record in unread:
                self._replay._journal.read(record)
            self._replay.original = live
            self._replay.catch_up()
            return self._replay
        self.close()
        self._fresh_at = 2 * live._steps
        workflow = copy.copy(live.workflow)
        workflow._function = instrumented.version_of(workflow._function)
        self._replay = CapturingFunction(workflow, live.key, live.version, live._seed,
                                         _ReplayedJournal(self._records), live._clock)
        self._replay.original = live
        self._replay.replay()
        return self._replay

    def _difference(self, replay: Function) -> str:
        end, again = self._live.end or {}, replay.end or {}
        extra = [each for each in replay._journal.unconfirmed if each["kind"] == "step"]
        if found := _DIVERGENCE.match(again.get("error", "")):
            difference = found[1]
        elif replay.is_stuck:
            difference = f"it is stuck: {again['error']}"
        elif extra:
            difference = f"it also starts {Entry(extra[0], 0)}{replay._loop.place()}"
        elif any(end.get(part) != again.get(part) for part in ("phase", "value", "input")):
            code = self._live.workflow._function.__code__
            difference = (f"it {_outcome(again)}, but first it {_outcome(end)}"
                          f"{_place(code, code.co_firstlineno)}")
        else:
            return ""
        return f"in a replay, {difference}{self._observer.suspicion()}"


def _outcome(end: Record) -> str:
    if not end:
        return "waited"
    if end["kind"] == "restart":
        return f"restarted with {end['input']!r:.160}"
    return f"returned {end['value']!r:.160}" if "value" in end else f"failed: {end['error']:.160}"
