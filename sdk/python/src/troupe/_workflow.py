"""One pass of a workflow's function over its journal. Does no I/O.

A pass replays the recorded steps, appends new ones, and ends at the first wait that has no result.
Every arrival has a number, and a wait returns the candidate with the lowest. Later arrivals have
higher numbers, so every later pass decides the same.
"""

import enum
import functools
import random
from collections.abc import Awaitable, Callable, Generator
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import cached_property
from typing import (TYPE_CHECKING, Any, Concatenate, Generic, NoReturn, ParamSpec, TypeVar,
                    overload)

from typing_extensions import TypeVarTuple, Unpack

from ._context import Context, checked_key, target_of
from ._errors import (Cancelled, DefinitionError, Reject, StepFailed, StepTimeout, StepUncertain,
                      bounded, describe, log, misdeclared)
from ._journal import STEPS_MAX, Entry, Journal
from ._values import (VOID, Codec, Mismatch, codec_of, encode_untyped, from_time_ms, hints_of,
                      milliseconds, text, time_ms)

if TYPE_CHECKING:
    from ._runs import WorkflowType

A = TypeVar("A")
P = ParamSpec("P")
R = TypeVar("R")
S = TypeVar("S", bound="Step[Any]")
T = TypeVar("T", covariant=True)
Ts = TypeVarTuple("Ts")
_INTERRUPTIBLE = ("sleep", "signal", "child")
_ONLY_STEPS = "a workflow can await only its own steps; use w.run, w.sleep or w.race"


class Outcome(enum.Enum):
    WAITING = enum.auto()
    COMPLETED = enum.auto()
    FAILED = enum.auto()
    STUCK = enum.auto()
    RESTARTED = enum.auto()
    FOUND = enum.auto()


class _PassEnded(BaseException):
    """Unwinds the function. Not an Exception, so that `except Exception` lets it through."""


@dataclass
class Effect:
    """The arguments of `Workflow.run`."""

    function: Callable[..., Any]
    args: tuple[Any, ...]
    result: Codec
    retries: int | None
    delay_min: timedelta
    delay_max: timedelta
    period: timedelta


def _result_of(function: Callable[..., Any]) -> Codec:
    while isinstance(function, functools.partial):
        function = function.func
    hint = getattr(function, "__annotations__", {}).get("return", Any)
    try:
        return codec_of(_resolved(function) if isinstance(hint, str) else hint)
    except DefinitionError as error:
        raise misdeclared(function, f"result: {error}") from None


@functools.lru_cache(maxsize=1024)
def _resolved(function: Callable[..., Any]) -> Any:
    return hints_of(function)["return"]


class Step(Generic[T]):
    """Work that has started. Await it for its result."""

    def __init__(self, current: "Pass", number: int, entry: Entry, result: Codec) -> None:
        self._pass = current
        self._number = number
        self._entry = entry
        self._result = result

    def __await__(self) -> Generator[None, None, T]:
        yield from ()
        self._pass.wait([self])
        return self._value()

    async def within(self, timeout: timedelta) -> T:
        """Waits for the result, or raises StepTimeout."""
        deadline = self._pass.sleep("deadline", timeout)
        if self._pass.wait([self, deadline]) is deadline:
            raise StepTimeout(f"{self._entry['name'] or 'the sleep'} took longer than {timeout}")
        return self._value()

    def _value(self) -> T:
        if self._entry.get("uncertain"):
            error = StepUncertain(self._entry["error"])
            self._pass.raised[error] = self._number
            raise error
        if "error" in self._entry:
            raise StepFailed(self._entry["error"])
        try:
            value: T = self._result.decode(self._entry.get("value"))
        except Exception as error:
            self._pass.diverge(f"the result of step {self._number} does not fit: {error}")
        return value


class Pass:
    """Changes `journal`. With `wanted`, it ends when the function starts that step."""

    def __init__(self, workflow: "WorkflowType[..., Any]", key: str, version: int,
                 journal: Journal, now_ms: int, wanted: int = 0, is_quiet: bool = False) -> None:
        self.workflow = workflow
        self.key = key
        self.version = version
        self.journal = journal
        self.outcome: Outcome | None = None
        self.value: Any = None  # The result, the error, the next input or the wanted Effect.
        self.cause: BaseException | None = None
        self.has_diverged = False
        self.raised: dict[BaseException, int] = {}
        self.consumed: dict[int, int] = {}  # By step: how many had started when it was first read.
        self.started = 0
        self.time_ms = journal["began"]
        self.is_cancel_raised = False
        self._now_ms = now_ms
        self._wanted = wanted
        self._is_quiet = is_quiet
        self._last_order = 0
        self._logged = 0

    def run(self) -> "Pass":
        start = self.workflow._start
        recorded = len(self.journal["steps"])
        self.journal["waiting"] = []
        try:
            function = self.workflow._function(Workflow(self),
                                               **start.params.decode(self.journal["input"]))
            try:
                function.send(None)
                while True:
                    function.throw(RuntimeError(_ONLY_STEPS) if self.outcome is None
                                   else _PassEnded())
            except StopIteration as returned:
                try:
                    self._decide(Outcome.COMPLETED, self.workflow._result.encode(returned.value))
                except Mismatch as error:
                    raise error.inside("result") from None
        except _PassEnded:
            pass
        except (StepFailed, Reject) as error:
            self._decide(Outcome.FAILED, bounded(str(error)))
        except Exception as error:
            if self.outcome is None:
                self.cause = error
            advice = f"; {_ONLY_STEPS}" if "event loop" in str(error) else ""
            self._decide(Outcome.STUCK, bounded(describe(error) + advice))
        if self.started < recorded and self.outcome is not Outcome.FOUND:
            self.has_diverged = True
            if self.outcome is not Outcome.STUCK:
                self.outcome = Outcome.STUCK
                self.value = (f"the code no longer starts step {self.started + 1}, "
                              f"{_label(self.journal['steps'][self.started])}")
        return self

    def _decide(self, outcome: Outcome, value: Any = None) -> None:
        if self.outcome is None:
            self.outcome, self.value = outcome, value

    def end(self, outcome: Outcome, value: Any = None) -> NoReturn:
        self._decide(outcome, value)
        raise _PassEnded

    def diverge(self, problem: str) -> NoReturn:
        self.has_diverged = True
        self.end(Outcome.STUCK, bounded(problem))

    def _check_open(self) -> None:
        if self.outcome is Outcome.FOUND and self.value is None:
            raise RuntimeError("the function of a step cannot use the workflow's steps")
        if self.outcome is not None:
            raise _PassEnded

    def start(self, entry: Entry, result: Codec, effect: Effect | None = None) -> Step[Any]:
        self._check_open()
        steps = self.journal["steps"]
        if self.started < len(steps):
            known = steps[self.started]
            if any(known.get(part) != entry.get(part) for part in ("kind", "name", "to", "args")):
                self.diverge(f"step {self.started + 1} was {_label(known)}, but the code now "
                             f"starts {_label(entry)}; test w.version to keep the old steps")
            entry = known
        elif len(steps) == STEPS_MAX:
            self.end(Outcome.STUCK, f"the run has {STEPS_MAX} steps; use w.restart")
        else:
            entry["began"] = self._now_ms
            entry["unsent"] = True
            steps.append(entry)
        self.started += 1
        if self.started == self._wanted:
            self.end(Outcome.FOUND, effect)
        return Step(self, self.started, entry, result)

    def sleep(self, name: str, duration: timedelta) -> Step[None]:
        due = self._now_ms + max(0, milliseconds(duration))
        return self.start({"kind": "sleep", "name": name, "due": due}, VOID)

    def wait(self, steps: list[S]) -> S:
        """Returns the step that finished first, and consumes it."""
        self._check_open()
        if len(steps) == 1 and steps[0]._number in self.consumed:
            return steps[0]
        arrived = [(order, index) for index, step in enumerate(steps)
                   if (order := self._order_of(step._entry))]
        order, index = min(arrived, default=(0, 0))
        cancel = self.journal.get("cancel")
        if (cancel and not self.is_cancel_raised
                and (not arrived or cancel[0] < max(order, self._last_order))
                and all(step._entry["kind"] in _INTERRUPTIBLE for step in steps)):
            self.is_cancel_raised = True
            self.time_ms = max(self.time_ms, cancel[1])
            _abandon(steps)
            raise Cancelled("the run was cancelled")
        if not arrived:
            for step in steps:
                step._entry.pop("abandoned", None)
            self.journal["waiting"] = [step._number for step in steps]
            self.end(Outcome.WAITING)
        winner = steps[index]
        entry = winner._entry
        if "order" not in entry:
            signals = self.journal["signals"]
            signal = signals.pop([each["order"] for each in signals].index(order))
            entry.update({"order": order, "value": signal["value"],
                          "ended": max(signal["ended"], entry["began"])})
        _abandon(steps)
        self.consumed.setdefault(winner._number, self.started)
        self._last_order = max(self._last_order, order)
        self.time_ms = max(self.time_ms, entry["ended"])
        return winner

    def _order_of(self, entry: Entry) -> int:
        if "order" in entry or entry["kind"] != "signal":
            return entry.get("order", 0)
        return next((each["order"] for each in self.journal["signals"]
                     if each["name"] == entry["name"]), 0)

    def log(self, message: str, args: tuple[object, ...]) -> None:
        if self.outcome is not None or self._is_quiet:
            return
        self._logged += 1
        if self._logged > self.journal.get("logged", 0):
            self.journal["logged"] = self._logged
            log.info("%s %r: %s", self.workflow.name, self.key, message % args if args else message)


def _abandon(steps: list[S]) -> None:
    for step in steps:
        if "order" not in step._entry and step._entry["kind"] in ("sleep", "signal"):
            step._entry["abandoned"] = True


def _label(entry: Entry) -> str:
    parts = (entry["kind"], entry["name"], entry.get("to"), entry.get("args"))
    return " ".join(f"{part!s:.300}" for part in parts if part)


class Workflow:
    """The first parameter of a workflow. The function is replayed from its start whenever a
    result arrives, so it must do all I/O in steps, and otherwise be deterministic."""

    def __init__(self, current: Pass) -> None:
        self._pass = current

    @property
    def key(self) -> str:
        return self._pass.key

    @property
    def version(self) -> int:
        """The app's version when this run started."""
        return self._pass.version

    @property
    def now(self) -> datetime:
        """The time of the last result that the function has consumed, in UTC."""
        return from_time_ms(self._pass.time_ms)

    @cached_property
    def random(self) -> random.Random:
        """Gives the same numbers in every replay. Not for secrets."""
        return random.Random(self._pass.journal["id"])

    def log(self, message: str, *args: object) -> None:
        """Logs the message, but not again in a replay."""
        self._pass.log(message, args)

    @overload
    def run(self, name: str, function: Callable[[Unpack[Ts]], Awaitable[R]], /, *args: Unpack[Ts],
            retries: int | None = ..., retry_delay_min: timedelta = ...,
            retry_delay_max: timedelta = ..., retry_period: timedelta = ...) -> Step[R]: ...

    @overload
    def run(self, name: str, function: Callable[[Unpack[Ts]], R], /, *args: Unpack[Ts],
            retries: int | None = ..., retry_delay_min: timedelta = ...,
            retry_delay_max: timedelta = ..., retry_period: timedelta = ...) -> Step[R]: ...

    def run(self, name: str, function: Callable[[Unpack[Ts]], Any], /, *args: Unpack[Ts],
            retries: int | None = None, retry_delay_min: timedelta = timedelta(seconds=1),
            retry_delay_max: timedelta = timedelta(minutes=10),
            retry_period: timedelta = timedelta(hours=12)) -> Step[Any]:
        """Runs `function(*args)` at least once, on any worker, and records its result. After an
        exception it is retried; after Reject it is not. See also `troupe.attempt`."""
        if not callable(function):
            raise TypeError("pass the function and its arguments, as in w.run(name, f, x)")
        if not timedelta(milliseconds=1) <= retry_delay_min <= retry_delay_max <= timedelta(
                hours=6):
            raise ValueError("the retry delays must be in order, from 1 ms to 6 hours")
        effect = Effect(function, args, _result_of(function), retries, retry_delay_min,
                        retry_delay_max, retry_period)
        entry: Entry = {"kind": "effect", "name": text(name)}
        if args:
            entry["args"] = encode_untyped(args)
        return self._pass.start(entry, effect.result, effect)

    @overload
    def call(self, actor: type[A], key: str,
             handler: Callable[Concatenate[A, Context, P], Awaitable[R]], /,
             *args: P.args, **kwargs: P.kwargs) -> Step[R]: ...

    @overload
    def call(self, actor: type[A], key: str, handler: Callable[Concatenate[A, Context, P], R], /,
             *args: P.args, **kwargs: P.kwargs) -> Step[R]: ...

    def call(self, actor: type, key: str, handler: Callable[..., Any], /,
             *args: Any, **kwargs: Any) -> Step[Any]:
        """Runs a command of an actor of this app, exactly once."""
        return self._message("call", actor, key, handler, args, kwargs)

    def send(self, actor: type[A], key: str, handler: Callable[Concatenate[A, Context, P], object],
             /, *args: P.args, **kwargs: P.kwargs) -> None:
        """Like `call`, without a result."""
        self._message("send", actor, key, handler, args, kwargs)

    def sleep(self, until: timedelta | datetime) -> Step[None]:
        if isinstance(until, datetime):
            return self._pass.start({"kind": "sleep", "name": "", "due": max(0, time_ms(until))},
                                    VOID)
        return self._pass.sleep("", until)

    def signal(self, kind: type[R]) -> Step[R]:
        """The oldest queued signal of this type. Only a wait that returns it consumes it."""
        name = self._pass.workflow._signal_name(kind)
        return self._pass.start({"kind": "signal", "name": name},
                                self._pass.workflow._app._known.codec(kind))

    def child(self, workflow: "WorkflowType[P, R]", key: str, /,
              *args: P.args, **kwargs: P.kwargs) -> Step[R]:
        """Starts a run of a workflow of this app, under a key that must be free."""
        if workflow._app is not self._pass.workflow._app:
            raise TypeError(f"{workflow.name} is a workflow of another app")
        return self._pass.start({"kind": "child", "name": workflow.name,
                                 "to": f"{workflow.name}/{checked_key(key)}",
                                 "args": workflow._input(args, kwargs)}, workflow._result)

    async def race(self, first: S, *others: S) -> S:
        """Returns the step that finishes first, even if it failed. The others continue."""
        return self._pass.wait([first, *others])

    def restart(self, *args: Any, **kwargs: Any) -> NoReturn:
        """Continues from the start of the function, with this input and an empty journal."""
        self._pass.end(Outcome.RESTARTED, self._pass.workflow._input(args, kwargs))

    def _message(self, kind: str, actor: type, key: str, handler: Callable[..., Any],
                 args: tuple[Any, ...], kwargs: dict[str, Any]) -> Step[Any]:
        target = target_of(self._pass.workflow._app, actor)
        command = target.command(handler)
        return self._pass.start({"kind": kind, "name": command.name,
                                 "to": f"{target.name}/{checked_key(key)}",
                                 "args": command.message(args, kwargs)}, command.result)
