"""The operations that a workflow's function can use. An `Engine` carries them out."""

import random
import sys
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AbstractContextManager
from datetime import datetime, timedelta
from typing import Any, Concatenate, NoReturn, ParamSpec, Protocol, TypeVar, cast, overload

from typing_extensions import TypeVarTuple, Unpack

from .._definitions.context import Context, checked_key
from .._definitions.workflows import WorkflowType
from .._values.codecs import Codec, from_time_ms, text
from .steps import Command, Effect, Step, StepOptions

A = TypeVar("A")
P = ParamSpec("P")
R = TypeVar("R")
S = TypeVar("S", bound=Step[Any])
Ts = TypeVarTuple("Ts")


class Engine(Protocol):
    workflow: WorkflowType[..., Any]
    key: str
    version: int

    def now_ms(self) -> int: ...
    def generator(self) -> random.Random: ...
    def is_near_limit(self) -> bool: ...
    def log(self, message: str, args: tuple[object, ...]) -> None: ...
    def effect(self, name: str, effect: Effect) -> Step[Any]: ...
    def command(self, command: Command) -> Step[Any]: ...
    def sleep(self, name: str, until: timedelta | datetime) -> Step[None]: ...
    def signal(self, name: str, codec: Codec) -> Step[Any]: ...
    def race(self, steps: Sequence[Any]) -> Awaitable[Step[Any]]: ...
    def shielded(self) -> AbstractContextManager[None]: ...
    def restart(self, given: dict[str, Any]) -> NoReturn: ...


def _placed(step: S) -> S:
    caller = sys._getframe(2)
    step._call_site = caller.f_code, caller.f_lasti
    return step


class Workflow:
    """The first parameter of a workflow. Another worker may replay the function from its start,
    so it must do all I/O in steps, and otherwise be deterministic."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    @property
    def key(self) -> str:
        return self._engine.key

    @property
    def version(self) -> int:
        """The app's version when this run was started, restarted or resumed."""
        return self._engine.version

    @property
    def now(self) -> datetime:
        """The time of the last result that the function has consumed, in UTC."""
        return from_time_ms(self._engine.now_ms())

    @property
    def random(self) -> random.Random:
        """Gives the same numbers in every replay. Not for secrets."""
        return self._engine.generator()

    @property
    def should_restart(self) -> bool:
        """Whether the journal is 80% full, so that a long loop should call `restart`."""
        return self._engine.is_near_limit()

    def log(self, message: str, *args: object) -> None:
        """Logs the message, but not again in a replay."""
        self._engine.log(message, args)

    @overload
    def run(self, name: str, function: Callable[[Unpack[Ts]], Awaitable[R]], /, *args: Unpack[Ts],
            **options: Unpack[StepOptions]) -> Step[R]: ...

    @overload
    def run(self, name: str, function: Callable[[Unpack[Ts]], R], /, *args: Unpack[Ts],
            **options: Unpack[StepOptions]) -> Step[R]: ...

    def run(self, name: str, function: Callable[[Unpack[Ts]], Any], /, *args: Unpack[Ts],
            **options: Unpack[StepOptions]) -> Step[Any]:
        """Runs `function(*args)` at least once, and records its result. After an exception it is
        retried; after Reject it is not. See also `troupe.attempt`.

        The options are `retries`, `retry_delay_min`, `retry_delay_max`, `retry_period`, `timeout`,
        `at_most_once` and `limit`."""
        return _placed(self._engine.effect(text(name), Effect.of(function, args, options)))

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
        app = self._engine.workflow._app
        command = Command.of("call", app, actor, key, handler, *args, **kwargs)
        return _placed(self._engine.command(command))

    def send(self, actor: type[A], key: str, handler: Callable[Concatenate[A, Context, P], object],
             /, *args: P.args, **kwargs: P.kwargs) -> None:
        """Like `call`, without a result."""
        app = self._engine.workflow._app
        self._engine.command(Command.of("send", app, actor, key, handler, *args, **kwargs))

    def sleep(self, until: timedelta | datetime) -> Step[None]:
        return self._engine.sleep("", until)

    def signal(self, kind: type[R]) -> Step[R]:
        """The oldest queued signal of this type. Only a wait that returns it consumes it."""
        workflow = self._engine.workflow
        name = workflow._signal_name(kind)
        return _placed(self._engine.signal(name, workflow._app._known.signals.struct(kind)))

    def child(self, workflow: WorkflowType[P, R], key: str, /,
              *args: P.args, **kwargs: P.kwargs) -> Step[R]:
        """Starts a run of a workflow of this app, under a key that must be free."""
        if workflow._app is not self._engine.workflow._app:
            raise TypeError(f"{workflow.name} is a workflow of another app")
        command = Command("child", workflow.name, workflow.name, checked_key(key),
                          workflow._start, args, kwargs, workflow._result)
        return _placed(self._engine.command(command))

    async def race(self, first: S, *others: S) -> S:
        """Returns the step that finishes first, even if it failed. The others continue."""
        if not all(isinstance(each, Step) for each in (first, *others)):
            raise TypeError("w.race takes steps, such as those of w.run, w.sleep and w.signal")
        return cast(S, await self._engine.race([first, *others]))

    def shielded(self) -> AbstractContextManager[None]:
        """No cancellation stops the steps and waits inside `with w.shielded():`."""
        return self._engine.shielded()

    def restart(self, *args: Any, **kwargs: Any) -> NoReturn:
        """Continues from the start of the function, with this input and an empty journal."""
        self._engine.restart(self._engine.workflow._input(args, kwargs))
