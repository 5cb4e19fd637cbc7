"""The core of the earlier engine: one pass of a workflow's function over its journal. Does no I/O.

This engine keeps nothing in memory. Whenever a result or signal arrives, the run's actor (`runs`)
calls the function again from its start, which is a *pass*. Steps that the journal has return their
recorded results, and new ones are appended. At the first wait without a result, the function is
unwound, and the actor sends the new steps. An effect goes to an actor of its own (`steps`), which
makes another pass just to find the function to call.

Every arrival has a number, and a wait returns the candidate with the lowest. Later arrivals have
higher numbers, so every later pass decides the same.
"""

import copy
import enum
import inspect
import math
import random
import traceback
import types
from collections.abc import Awaitable, Callable, Coroutine, Generator, Sequence
from datetime import datetime, timedelta
from typing import Any, NoReturn, TypeVar

from pydantic_core import from_json

from ..._definitions.workflows import WorkflowType
from ..._errors import (Cancelled, EarlierStepTimeout, Reject, StepFailed, StepUncertain, bounded,
                        describe, locate, log, needs_live_runs)
from ..._values.codecs import LOST, VOID, Codec, Mismatch, is_replaying, milliseconds, same, time_ms
from .. import arguments
from .. import steps as _steps
from ..context import Workflow
from ..context import current as current_workflow
from ..effects import Effect
from ..steps import DETACH, Command, UndoRequest
from .journal import STEPS_MAX, Arrival, Entry, Journal, arrive, label

S = TypeVar("S", bound="Step[Any]")
T = TypeVar("T", covariant=True)
_ONLY_STEPS = "a workflow can await only its own steps; use w.step, w.sleep or w.race"
_DUE_MAX_MS = 253_402_300_799_999  # The end of the year 9999, as for any timer.
# More than any nesting of `finally` needs. A loop around a bare `except` would go on forever.
_UNWINDS_MAX = 100


class Outcome(enum.Enum):
    WAITING = enum.auto()
    COMPLETED = enum.auto()
    FAILED = enum.auto()
    STUCK = enum.auto()
    RESTARTED = enum.auto()
    FOUND = enum.auto()


class _PassEnded(BaseException):
    """Unwinds the function. Not an Exception, so that `except Exception` lets it through."""


class Step(_steps.FunctionStep[T]):
    def __init__(self, current: "Pass", entry: Entry, result: Codec) -> None:
        self._pass = current
        self._entry = entry
        self._result = result
        self._number = len(current.steps) + 1
        self._batch = current.waits  # The same for steps that start without a wait between them.
        self._is_returned = False  # By a wait.
        self._uncertain_at = 0  # How many steps had started when it first raised StepUncertain.

    def __repr__(self) -> str:
        return f"step {self._number} ({label(self._entry)})"

    def __await__(self) -> Generator[None, None, T]:
        yield from self._pass.wait([self])
        entry = self._entry
        if "ended" not in entry:  # It is being retried.
            self._pass.suspend([self])
            yield
        self._pass.consume(entry["ended"])
        if entry.get("uncertain"):
            self._uncertain_at = self._uncertain_at or len(self._pass.steps)
            raise StepUncertain(f"{self} has an unknown outcome: {entry['error']}")
        if "error" in entry:
            raise StepFailed(entry["error"])
        try:
            value: T = self._result.decode(entry.get("value"))
        except Exception as error:
            self._pass.end(Outcome.STUCK, f"the result of {self} does not fit: {error}")
        return value

    async def within(self, timeout: timedelta) -> T:
        deadline = self._pass.sleep("deadline", timeout)
        try:
            if await self._pass.wait([self, deadline]) is deadline:
                raise EarlierStepTimeout(f"{self} took longer than {timeout}")
        finally:
            self._pass.abandon(deadline._entry)
        return await self

    def cancel(self) -> None:
        raise needs_live_runs("cancel")

    def _add_undo(self, request: UndoRequest) -> None:
        raise needs_live_runs(request.kind)


class Pass:
    """Changes `journal`. With `wanted`, it only finds the Effect of that step."""

    def __init__(self, workflow: WorkflowType[..., Any], key: str, version: int,
                 journal: Journal, now_ms: int, wanted: int = 0) -> None:
        self.workflow = workflow
        self.key = key
        self.version = version
        self.journal = journal
        self.outcome: Outcome | None = None
        self.value: Any = None  # The result, the error, the next input or the wanted Effect.
        self.cause: BaseException | None = None
        self.has_diverged = False
        self.steps: list[Step[Any]] = []
        self.waits = 0
        self.time_ms = journal["began"]
        self.is_cancel_pending = "cancel" in journal
        self._now_ms = now_ms
        self._wanted = wanted
        self._last_consumed = 0
        self._logged = 0
        self._awaited = set(journal.get("waiting", ()))  # Where the last pass has ended.
        self._random: random.Random | None = None
        self._has_returned = False

    def run(self) -> "Pass":
        recorded = self.journal["steps"][:]
        self.journal["waiting"] = []
        token = is_replaying.set(True)
        current_workflow.set(w := Workflow(self))
        try:
            params = self.workflow._start.params
            given = params.decode(params.with_defaults(self.journal["input"]))
            self._drive(self.workflow._function(w, **given))
        except (StepFailed, Reject) as error:
            self._decide(Outcome.FAILED, str(error))
        except BaseException as error:  # Even sys.exit(): a failed handler would lose its item.
            if self.outcome is None:
                self.cause = error
                advice = f"{_ONLY_STEPS}; " if "event loop" in str(error) else ""
                self._decide(Outcome.STUCK, advice + describe(error, self.workflow._function))
        finally:
            is_replaying.reset(token)
            current_workflow.set(None)
        self.has_diverged = len(self.steps) < len(recorded) and not self._wanted
        if self.has_diverged and self.outcome is not Outcome.STUCK:
            self.outcome = None
            self._decide(Outcome.STUCK, _divergence(
                f"it did not reach step {len(self.steps) + 1} "
                f"({label(recorded[len(self.steps)])})"))
        return self

    def _drive(self, function: Coroutine[Any, Any, Any]) -> None:
        try:
            function.send(None)
            self._decide(Outcome.STUCK, _ONLY_STEPS)
            for _ in range(_UNWINDS_MAX):
                function.throw(_PassEnded())
        except StopIteration as returned:
            try:
                self._decide(Outcome.COMPLETED, self.workflow._result.encode(returned.value))
            except Mismatch as error:
                advice = ("write `return await …`" if isinstance(returned.value, Step)
                          else "check the workflow's return type hint")
                raise Mismatch(f"{error}; {advice}", "result") from None
        finally:
            self._has_returned = not getattr(function, "cr_frame", None)

    def _decide(self, outcome: Outcome, value: Any = None) -> None:
        """Whatever the function does after the first decision is ignored."""
        if self.outcome is None:
            self.outcome = outcome
            self.value = bounded(value) if outcome in (Outcome.FAILED, Outcome.STUCK) else value

    def end(self, outcome: Outcome, value: Any = None) -> NoReturn:
        self._decide(outcome, value)
        raise _PassEnded

    def suspend(self, steps: list[S]) -> None:
        self.journal["waiting"] = sorted({step._number for step in steps})
        self._decide(Outcome.WAITING)

    def _is_open(self) -> bool:
        if self._has_returned:
            raise RuntimeError("the function of a step cannot use the workflow's steps")
        return self.outcome is None

    def arguments(self, encode: Callable[[], Any]) -> Any:
        """For the next step. An earlier release may have recorded it without some fields."""
        try:
            return encode()
        except Mismatch as error:
            if not error.problem.startswith(LOST) or len(self.steps) >= len(self.journal["steps"]):
                raise
            return self.journal["steps"][len(self.steps)].get("args")

    def start(self, entry: Entry, result: Codec, upgrade: Callable[[Any], Any] = same,
              effect: Effect | None = None) -> Step[Any]:
        """`upgrade` encodes recorded arguments as this version would."""
        step: Step[Any] = Step(self, entry, result)
        if not self._is_open():
            return step
        entries = self.journal["steps"]
        if step._number <= len(entries):
            known = step._entry = entries[step._number - 1] or entry
            if not _is_repeated(known, entry, upgrade):
                change = ("now has other arguments" if label(known) == label(entry)
                          else f"is now {label(entry)}")
                place = locate(traceback.walk_stack(inspect.currentframe()))
                self.end(Outcome.STUCK, _divergence(f"{step} {change}{place}"))
        elif step._number > STEPS_MAX:
            self.end(Outcome.STUCK,
                     f"{step} exceeds the limit of {STEPS_MAX} steps; continue with w.restart")
        elif effect and (mismatch := effect.mismatch()):
            place = locate(traceback.walk_stack(inspect.currentframe()))
            self.end(Outcome.STUCK, f"the arguments of {step} do not fit: {mismatch}{place}")
        else:
            entry["began"] = self._now_ms
            if entry["kind"] not in ("sleep", "signal"):
                entry["unsent"] = True
            if entry["kind"] == "send":
                entry["ended"] = arrive(self.journal, self._now_ms)
            if entry["kind"] == "child" and self.is_cancel_pending:
                entry["cancelled"] = True
            entries.append(entry)
        self.steps.append(step)
        if effect and step._number == self._wanted:
            # The function runs after the workflow's `finally` blocks.
            effect.args, effect.kwargs = copy.deepcopy((effect.args, effect.kwargs))
            self.end(Outcome.FOUND, effect)
        return step

    def now_ms(self) -> int:
        return self.time_ms

    def generator(self) -> random.Random:
        self._random = self._random or random.Random(self.journal["id"])
        return self._random

    def is_replaying(self) -> bool:
        if self.outcome is not None or self._wanted or len(self.steps) < len(self.journal["steps"]):
            return True
        return bool(self._awaited)

    def check_not_in_step(self, action: str) -> None:
        pass  # Only `set_progress` asks, which this engine lacks.

    def set_progress(self, encoded: Any) -> NoReturn:
        raise needs_live_runs("w.set_progress")

    def is_near_limit(self) -> NoReturn:
        raise needs_live_runs("w.should_restart")

    def shielded(self) -> NoReturn:
        raise needs_live_runs("w.shielded")

    def effect(self, name: str, effect: Effect) -> Step[Any]:
        for option in ("timeout", "at_most_once", "limit"):
            if getattr(effect, option):
                raise needs_live_runs(f"the option {option}")
        # A port may list these for its live runs. Here, each rejection is a plain StepFailed.
        if not all(issubclass(each, Reject) for each in effect.rejects):
            raise needs_live_runs("the option rejects")
        shown = from_json(arguments.shown(effect.args, effect.kwargs) or "null")
        return self.start({"kind": "effect", "name": name, "check": effect.hash_of_arguments(),
                           "args": shown}, effect.result(), effect=effect)

    def command(self, command: Command) -> Step[Any]:
        if (handler := command.handler) is None or command.is_read:
            raise needs_live_runs("a query or the result of another run")
        if command.name == DETACH:
            raise needs_live_runs("w.detached_child")
        given = self.arguments(lambda: handler.message(command.args, command.kwargs))
        return self.start({"kind": command.kind, "name": command.name,
                           "to": f"{command.type}/{command.key}", "args": given},
                          command.result, handler.upgrade)

    def signal(self, name: str, codec: Codec) -> Step[Any]:
        return self.start({"kind": "signal", "name": name}, codec)

    def race(self, steps: Sequence[Step[Any]]) -> Awaitable[Step[Any]]:
        return self.wait(list(steps))

    def restart(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> NoReturn:
        self.end(Outcome.RESTARTED, self.workflow._input(args, kwargs))

    def sleep(self, name: str, until: timedelta | datetime) -> Step[None]:
        due = time_ms(until) if isinstance(until, datetime) else self._now_ms + milliseconds(until)
        return self.start({"kind": "sleep", "name": name,
                           "due": min(max(due, self._now_ms), _DUE_MAX_MS)}, VOID)

    def abandon(self, deadline: Entry) -> None:
        if self.outcome is None and "ended" not in deadline:
            deadline.update({"abandoned": True, "ended": arrive(self.journal, self._now_ms)})

    @types.coroutine
    def wait(self, steps: list[S]) -> Generator[None, None, S]:
        """Returns the step that finished first. Without one it yields, and is never continued."""
        while not (self._is_open() and (winner := self._choose(steps))):
            yield
        return winner

    def _choose(self, steps: list[S]) -> S | None:
        if self._awaited == {step._number for step in steps}:
            self._awaited.clear()
        winner, first = None, math.inf
        for step in steps:
            if (place := self._place_of(step._entry)) and place[0] < first:
                winner, first, arrival = step, place[0], place
        # A cancellation that arrived before an earlier result was pending when this wait began.
        if (self.is_cancel_pending and self.journal["cancel"][0] < max(first, self._last_consumed)
                and not any(step._entry["kind"] in ("call", "effect") or step._is_returned
                            for step in steps)):
            self.is_cancel_pending = False
            self.consume(self.journal["cancel"])
            raise Cancelled("the run was cancelled")
        if winner is None:
            self.suspend(steps)
            return None
        if winner._entry["kind"] == "signal" and "ended" not in winner._entry:
            signals = self.journal["signals"]
            signal = signals.pop([each["arrived"] for each in signals].index(arrival))
            winner._entry.update({"ended": arrival, "value": signal["value"]})
        winner._is_returned = True
        self.consume(arrival)
        return winner

    def _place_of(self, entry: Entry) -> Arrival | None:
        if entry["kind"] != "signal" or "ended" in entry:
            return entry.get("place") or entry.get("ended")
        return next((each["arrived"] for each in self.journal["signals"]
                     if each["name"] == entry["name"]), None)

    def consume(self, arrival: Arrival) -> None:
        self.waits += 1
        self._last_consumed = max(self._last_consumed, arrival[0])
        self.time_ms = max(self.time_ms, arrival[1])

    def retry_uncertain(self) -> bool:
        """Makes the uncertain steps pending again on which the function has not acted. A step that
        started after the exception may depend on it, and the function may have given up on an
        unread step at any wait. Returns whether there were any."""
        if not any(step._uncertain_at == len(self.steps) for step in self.steps):
            return False
        retried = [step for step in self.steps
                   if step._entry["kind"] == "effect" and step._entry.get("uncertain")
                   and (step._uncertain_at == len(self.steps)
                        or step._batch == self.steps[-1]._batch)]
        for step in retried:
            entry = step._entry
            if step._is_returned:
                entry.setdefault("place", entry["ended"])
            del entry["ended"], entry["error"], entry["uncertain"]
            entry["unsent"] = True
        return bool(retried)

    def log(self, message: str, args: tuple[object, ...]) -> None:
        if self.outcome is not None or self._wanted:
            return
        self._logged += 1
        if self._logged > self.journal.get("logged", 0):
            self.journal["logged"] = self._logged
            log.info("%s %r: %s", self.workflow.name, self.key, message % args if args else message)


def _is_repeated(known: Entry, entry: Entry, upgrade: Callable[[Any], Any]) -> bool:
    if any(known.get(part) != entry.get(part) for part in ("kind", "name", "to")):
        return False
    if entry["kind"] == "effect":  # SDKs up to 0.6.0 could record one without a check.
        return known.get("check", entry["check"]) == entry["check"]
    recorded, given = known.get("args"), entry.get("args")
    try:
        return bool(recorded == given or upgrade(recorded) == upgrade(given))
    except Exception:  # They have another type.
        return False


def _divergence(difference: str) -> str:
    return (f"the code differs from the journal: {difference}; it must be deterministic, and test "
            "w.version before it changes a step")
