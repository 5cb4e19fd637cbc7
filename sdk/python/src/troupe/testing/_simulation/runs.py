"""Live runs in a simulation: their steps get stubs and faults, and their functions are checked."""

import copy
import dataclasses
import math
from collections.abc import Callable
from datetime import timedelta
from functools import partial
from inspect import isawaitable
from typing import Any

from pydantic_core import from_json

from ..._definitions.workflows import WorkflowType
from ..._errors import Reject, RunCancelled, _place, describe, log
from ..._workflow.arguments import shown
from ..._workflow.effects import Effect
from ..._workflow.live.executions import Execution, Plan
from ..._workflow.live.function import Function
from ..._workflow.live.journal import Entry, Journal, Record
from ..._workflow.live.run import LiveRun, RunTurn
from ..._workflow.live.runs import LiveRuns
from ..._workflow.live.steps import LiveStep
from . import watchdog
from .failures import Abandoned, Failure, ends_test, finding
from .faults import Fault
from .outlines import watch
from .replays import RecordingJournal, ReplayCheck
from .stage import Stage
from .suspicions import WatchedFunction
from .timeline import duration_text, json_text, record_text, shortened, with_value
from .world import Host

_INJECTED = "a fault of the simulation"
_CHECKS_MAX = 10_000  # Further runs are replayed from their start each time.
_REPEAT = ", as a late repeat"


def _with_arguments(saved: Effect) -> Effect:
    return saved.copied() if saved.copies else saved


def _shown(saved: Effect) -> Any:
    effect = _with_arguments(saved)
    return from_json(shown(effect.args, effect.kwargs) or '["..."]')


class _Function(WatchedFunction):
    _journal: RecordingJournal

    def _note(self, text: str) -> None:
        if not self._is_repeating:
            self._journal.notes.append(text)

    def _deliver(self, delivery: Record, taken: Record | None) -> None:
        if taken and taken["kind"] == "cancel":
            self._note("is cancelled" if self._stops
                       else f"gets Cancelled{self._loop.place()}")
        elif taken and taken["kind"] == "signal":
            verb = "takes" if "step" in delivery else "drops"
            self._note(with_value(f"{verb} {taken['name']}", taken.get("value")))
        super()._deliver(delivery, taken)

    def _cancelled_error(self, step: LiveStep[Any] | None) -> RunCancelled | None:
        self._note(f"gets RunCancelled{self._loop.place()}")
        return super()._cancelled_error(step)


class _Attempt(Execution):
    is_simulated = True
    _lost_change: Callable[[Any], str] | None = None  # Names an argument that it has changed.
    run: "ObservedRun"

    def __init__(self, run: Any, entry: Entry, plan: Plan, timeout_ms: int, place: int) -> None:
        super().__init__(run, entry, plan, timeout_ms, place)
        self.is_async = False  # A stub may be of either kind, and `run_plain` handles both.
        self._stage: Stage = run.stage
        self._name: str = entry.record["name"]
        self._is_rejection = plan.effect.is_rejection
        self._fault: Fault | None = None
        self._has_chosen = False
        self._remark = ""

    def wait(self, seconds: float | None) -> bool:
        world, host = self._stage.world, self.run.host
        if not world.is_driving() or world.own_loop():
            return super().wait(seconds)
        # The test cannot go on before this returns, so the step's timeout ends any wait.
        assert self.deadline
        until = min(self.deadline + 1, world.now_ms / 1000 + (math.inf if seconds is None
                                                              else seconds))
        world.test.loop.call_at(until, lambda: None)
        world.run_until(lambda: self.is_cancelled or world.now_ms / 1000 >= until - 1e-6)
        if host.has_ended:
            raise Abandoned
        return self.notice()

    def run_plain(self) -> bool:
        if not self._has_chosen and not self.is_over and not self.run.may_be_lost:
            self._choose()
            if self._fault and self._fault.kind == "late":
                self._log(f" is delayed by {duration_text(int(self._fault.amount))}")
                self._remark = ", late"
                self._after(self._fault.amount, partial(self.run._host._run_plain, self))
                return True
        if self._fault and self._fault.kind in ("error", "reject"):
            is_final = self._fault.kind == "reject" or self._is_rejection(self._fault.error)
            cause = f": {shortened(str(self._fault.error))}" if self._fault.error else ""
            self._log(f" fails{' permanently' * is_final} without running{cause}", self._fault.kind)
            super()._failed(self._injected(self._fault))
            return True
        with watchdog.watching(self.timeout_ms):
            return super().run_plain()

    def _own_effect(self) -> Effect:
        effect = super()._own_effect()
        if self._stage.checks is not None:
            if isinstance(function := self.run._function, _Function):
                function.check_first_attempt(self.entry.number, self._name)
            self._lost_change = watch(lambda: {
                f"its argument {name}": each
                for name, each in (*enumerate(effect.args, 1), *effect.kwargs.items())})
        return effect

    def _complete(self, value: Any, text: str) -> None:
        super()._complete(value, text)
        if not (self._lost_change and (name := self._lost_change(value))):
            return
        code = getattr(self.plan.effect.target, "__code__", None)
        place = _place(code, code.co_firstlineno) if code else ""
        problem = (f"a step changes {name}, which the workflow does not see{place}; return the new "
                   "value, or change a copy")
        if value is None:
            self._stage.world.fail(self.run.mistake(problem))
        else:  # The change may only serve the result, as sorting does for a median.
            self.run.warn(problem)

    def _choose(self) -> None:
        self._has_chosen = True
        faults, effect = self._stage.faults, self.plan.effect
        fault = self._fault = faults.for_step(self._name, self.plan.key)
        if fault and fault.kind == "repeat" and (
                effect.is_at_most_once or effect.is_exhausted(self.number)):
            self._fault = None
        if stub := faults.stubs.get(self._name):
            effect = dataclasses.replace(effect, function=stub)
            self.plan = dataclasses.replace(self.plan, effect=effect)
            if mismatch := _with_arguments(effect).mismatch():
                self._stage.world.fail(TypeError(
                    f"the stub of {self._name} does not take the step's arguments: {mismatch}"))

    @staticmethod
    def _injected(fault: Fault) -> BaseException:
        if fault.error:
            return fault.error.with_traceback(None)
        return Reject(_INJECTED) if fault.kind == "reject" else ConnectionError(_INJECTED)

    def _after(self, ms: float, job: Callable[[], list[Any]]) -> None:
        self.run.host.loop.call_later(ms / 1000, self.run._host._worker.submit, [job])

    def _log(self, text: str, outcome: str = "") -> None:
        name, effect = self._name, self.plan.effect
        self._stage.world.timeline.add(
            self.run.actor, name,
            lambda: with_value(f"attempt {self.number}", _shown(effect)) + text,
            "step" if outcome else "", outcome)

    def _returned(self, value: Any) -> None:
        try:
            encoded = self.plan.result.encode(value)
            text = " runs" if encoded is None else f" returns {json_text(encoded)}"
        except Exception as error:
            text = f" returns a result that does not fit: {shortened(str(error))}"
        self._conclude(text, "returns", partial(super()._returned, value))

    def _failed(self, error: BaseException) -> None:
        if ends_test(error):
            self._stage.world.fail(error)
        is_final = self._is_rejection(error)
        text = f" is rejected: {error}" if is_final else f" raises {describe(error)}"
        self._conclude(shortened(text), "rejects" if is_final else "raises",
                       partial(super()._failed, error))

    def _conclude(self, text: str, outcome: str, report: Callable[[], None]) -> None:
        fault, self._fault = self._fault or Fault(""), None
        text += self._remark
        if self._remark == _REPEAT:
            self._log(text, outcome)
        elif self.is_over or self.run.host.has_ended:
            self._log(f"{text}, but has been abandoned", outcome)
        elif fault.kind == "slow":
            self._log(f"{text}, but the response takes {duration_text(int(fault.amount))}", outcome)
            self._after(fault.amount, partial(self._respond, report))
        elif fault.kind == "lost":
            self._log(f"{text}, but reports a failure", "lost")
            super()._failed(self._injected(fault))
        elif fault.kind == "twice":
            self._log(f"{text}, but its result is lost", "lost")
            if self.plan.effect.is_at_most_once:
                self._end("uncertain", error="its result was lost, and the step has at_most_once")
            else:
                self._retry("lost", "its result was lost", timedelta(0))
        else:
            self._log(text, outcome)
            report()
            if fault.kind == "repeat":
                self._repeat(fault.amount)

    def _respond(self, report: Callable[[], None]) -> list[Any]:
        report()
        return self.run._host._drain(self.run)

    def _repeat(self, ms: float) -> None:
        again = copy.copy(self)
        again._remark = _REPEAT

        async def finish(pending: Any) -> None:
            try:
                again._returned(await pending)
            except BaseException as error:
                again._failed(error)

        def run() -> Any:
            try:
                value = again._call()
            except BaseException as error:
                return again._failed(error)
            return finish(value) if isawaitable(value) else again._returned(value)

        self._stage.repeat_later(ms, run, self.plan.variables.copy())


class ObservedRun(LiveRun):
    _host: LiveRuns
    journal_type, function_type, execution_type = RecordingJournal, _Function, _Attempt

    def __init__(self, stage: Stage, host: Host, runs: LiveRuns,
                 workflow: WorkflowType[..., Any], turn: RunTurn) -> None:
        super().__init__(runs, workflow, turn)
        self.stage = stage
        self.host = host
        self.actor = "/".join(self.address)
        self._is_settled = False  # Its function needs no further check.

    def mistake(self, problem: str) -> Failure:
        return finding(f"finds a mistake in the workflow {self.address[0]}",
                       f"in the run {self.actor}, {problem}")

    def warn(self, problem: str) -> None:
        if (text := f"in the workflow {self.address[0]}, {problem}") not in self.stage.warnings:
            self.stage.warnings[text] = None
            log.warning("%s", text)

    def _is_repeated_end(self, note: Record | str, function: Function,
                         journal: RecordingJournal) -> bool:
        """Each owner of a finished run with pending effects replays it to its end."""
        if isinstance(note, str) or note["kind"] != "end":
            return False
        repairs = sum(each["kind"] == "resume" for each in journal.records)
        end, ends = (function._seed, repairs, note["phase"]), self.stage.world.timeline.ends
        is_repeated = end in ends
        if function.effects:
            ends.add(end)
        return is_repeated

    def _advance(self, function: Function, journal: Journal) -> None:
        assert isinstance(journal, RecordingJournal) and isinstance(function, _Function)
        super()._advance(function, journal)
        notes, journal.notes = journal.notes, []
        notes = [each for each in notes if not self._is_repeated_end(each, function, journal)]
        world, now_ms = self.stage.world, self.now_ms()
        texts = [each if isinstance(each, str) else record_text(each, now_ms) for each in notes]
        if text := "; ".join(filter(None, texts)):
            world.timeline.add(self.actor, "(run)", lambda: text)
        if not self._is_settled:
            self._check(function, journal)
        while function.warnings and self.stage.checks is not None:
            self.warn(function.warnings.pop())

    def _check(self, function: _Function, journal: RecordingJournal) -> None:
        failure = function.cause if function.cause and ends_test(function.cause) else None
        checks = self.stage.checks
        if checks is not None and not failure and not function.has_diverged:
            check = checks[function._seed] = checks.get(function._seed) or ReplayCheck(function)
            failure = (self.mistake(function.suspicion) if function.suspicion
                       else check.compare(function, journal))
            if failure or function.end or len(checks) > _CHECKS_MAX:
                checks.pop(function._seed).close()
        self._is_settled = bool(failure or function.end)
        if failure:
            self.stage.world.fail(failure)
