"""The operations that a workflow's function can use."""

import functools
import random
from collections.abc import Awaitable, Callable
from datetime import datetime, timedelta
from functools import cached_property
from typing import TYPE_CHECKING, Any, Concatenate, NoReturn, ParamSpec, TypeVar, overload

from typing_extensions import TypeVarTuple, Unpack

from ._context import Context, checked_key, target_of
from ._errors import DefinitionError, misdeclared
from ._journal import Entry
from ._replay import Effect, Outcome, Pass, S, Step
from ._unhinted import UNHINTED
from ._values import Codec, codec_of, encode_untyped, from_time_ms, hints_of, text, upgrade_untyped

if TYPE_CHECKING:
    from ._runs import WorkflowType

A = TypeVar("A")
P = ParamSpec("P")
R = TypeVar("R")
Ts = TypeVarTuple("Ts")


def _result_of(function: Callable[..., Any]) -> Codec:
    while isinstance(function, functools.partial):
        function = function.func
    hint = getattr(function, "__annotations__", {}).get("return", Any)
    try:
        hint = _resolved(function) if isinstance(hint, str) else hint
        return UNHINTED if hint is Any else codec_of(hint)
    except DefinitionError as error:
        raise misdeclared(function, f"result: {error}") from None


@functools.lru_cache(maxsize=1024)
def _resolved(function: Callable[..., Any]) -> Any:
    return hints_of(function)["return"]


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
        """The app's version when this run was started, restarted or resumed."""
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
        return self._pass.start(entry, effect.result, functools.partial(upgrade_untyped, args),
                                effect)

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
        return self._pass.sleep("", until)

    def signal(self, kind: type[R]) -> Step[R]:
        """The oldest queued signal of this type. Only a wait that returns it consumes it."""
        name = self._pass.workflow._signal_name(kind)
        return self._pass.start({"kind": "signal", "name": name},
                                self._pass.workflow._app._known.struct(kind))

    def child(self, workflow: "WorkflowType[P, R]", key: str, /,
              *args: P.args, **kwargs: P.kwargs) -> Step[R]:
        """Starts a run of a workflow of this app, under a key that must be free."""
        if workflow._app is not self._pass.workflow._app:
            raise TypeError(f"{workflow.name} is a workflow of another app")
        given = self._pass.arguments(lambda: workflow._input(args, kwargs))
        return self._pass.start({"kind": "child", "name": workflow.name,
                                 "to": f"{workflow.name}/{checked_key(key)}", "args": given},
                                workflow._result, workflow._start.upgrade)

    async def race(self, first: S, *others: S) -> S:
        """Returns the step that finishes first, even if it failed. The others continue."""
        if not all(isinstance(each, Step) for each in (first, *others)):
            raise TypeError("w.race takes steps, such as those of w.run, w.sleep and w.signal")
        return await self._pass.wait([first, *others])

    def restart(self, *args: Any, **kwargs: Any) -> NoReturn:
        """Continues from the start of the function, with this input and an empty journal."""
        self._pass.end(Outcome.RESTARTED, self._pass.workflow._input(args, kwargs))

    def _message(self, kind: str, actor: type, key: str, handler: Callable[..., Any],
                 args: tuple[Any, ...], kwargs: dict[str, Any]) -> Step[Any]:
        target = target_of(self._pass.workflow._app, actor)
        command = target.command(handler)
        given = self._pass.arguments(lambda: command.message(args, kwargs))
        return self._pass.start({"kind": kind, "name": command.name,
                                 "to": f"{target.name}/{checked_key(key)}", "args": given},
                                command.result, command.upgrade)
