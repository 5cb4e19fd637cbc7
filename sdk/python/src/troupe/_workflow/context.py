"""The operations that a workflow's function can use. An `Engine` carries them out."""

import random
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AbstractContextManager
from contextvars import ContextVar
from datetime import datetime, timedelta
from typing import (TYPE_CHECKING, Any, Concatenate, Generic, NoReturn, ParamSpec, Protocol,
                    TypeVar, Unpack, overload)

from pydantic_core import to_json

from .._definitions.context import Context, checked_key
from .._definitions.workflows import RunStatus, WorkflowType
from .._values.codecs import VOID, Codec, from_time_ms, text
from .effects import Effect, StepOptions
from .steps import DETACH, RUN_RESULT, Command, FunctionStep, Step, Winner, checked_workflow

A = TypeVar("A")
P = ParamSpec("P")
R = TypeVar("R")
S = TypeVar("S", bound=Step[Any])
_PROGRESS_BYTES_MAX = 16 << 10


class Engine(Protocol):
    workflow: WorkflowType[..., Any]
    key: str
    version: int

    def now_ms(self) -> int: ...
    def generator(self) -> random.Random: ...
    def is_replaying(self) -> bool: ...
    def check_not_in_step(self, action: str) -> None: ...
    def set_progress(self, encoded: Any) -> None: ...
    def is_near_limit(self) -> bool: ...
    def log(self, message: str, args: tuple[object, ...]) -> None: ...
    def effect(self, name: str, effect: Effect) -> FunctionStep[Any]: ...
    def command(self, command: Command) -> Step[Any]: ...
    def sleep(self, name: str, until: timedelta | datetime) -> Step[None]: ...
    def signal(self, name: str, codec: Codec) -> Step[Any]: ...
    def race(self, steps: Sequence[Any]) -> Awaitable[Step[Any]]: ...
    def shielded(self) -> AbstractContextManager[None]: ...
    def restart(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> NoReturn: ...


class Steps:
    """Starts steps with the options that were given to `Workflow.options`."""

    def __init__(self, engine: Engine, options: StepOptions | None = None) -> None:
        self._engine = engine
        self._options = options or {}

    def options(self, **options: Unpack[StepOptions]) -> "Steps":
        """Takes `retries`, `retry_delay_min`, `retry_delay_max`, `retry_period`, `timeout`,
        `at_most_once`, `limit` and `rejects`.

            await w.options(retries=3, rejects=[CardDeclined]).step("charge", charge, card)
        """
        return Steps(self._engine, self._options | options)

    @overload
    def step(self, name: str, function: Callable[P, Awaitable[R]], /,
             *args: P.args, **kwargs: P.kwargs) -> FunctionStep[R]: ...

    @overload
    def step(self, name: str, function: Callable[P, R], /,
             *args: P.args, **kwargs: P.kwargs) -> FunctionStep[R]: ...

    def step(self, name: str, function: Callable[..., Any], /,
             *args: Any, **kwargs: Any) -> FunctionStep[Any]:
        """Calls `function(*args, **kwargs)` until it returns or raises Reject, and records that.

            room = await w.step("reserve", hotels.reserve, guest, nights=2)

        The function starts later, may repeat, and is skipped in a replay. So pass data that
        changes as arguments, and return whatever the workflow needs. See also `troupe.attempt`.

        Every attempt gets the arguments and context variables as they are now. The closure, `self`
        and global variables are not copied, so use those for things such as an HTTP client.

        A result that would not come back equal, or that has the reserved key `$troupe.class`, makes
        the run stuck. It may lose an attribute that starts with `_`, as the responses of many
        libraries do; reading that then makes the run stuck, so return its value too. An exception
        from `rejects` keeps up to 64 KiB of its public attributes."""
        return self._engine.effect(text(name), Effect.of(function, args, kwargs, self._options))


class RunRef(Generic[R]):
    """Another run, inside a workflow. Each method starts a step. If there is no such run,
    `signal` and `cancel` fail, `status` has an empty phase, and `result` makes this run stuck."""

    def __init__(self, w: "Workflow", workflow: WorkflowType[..., R], key: str) -> None:
        self._w, self._workflow, self._key = w, workflow, key

    def signal(self, signal: object) -> Step[None]:
        return self._w.call(self._workflow, self._key, signal)

    def cancel(self) -> Step[None]:
        return self._w.call(self._workflow, self._key, "cancel")

    def status(self) -> Step[RunStatus[R]]:
        return self._w.call(self._workflow, self._key, "status")

    def result(self) -> Step[R]:
        """Waits for its end, and raises StepFailed if it has failed.

        It keeps waiting while that run is stuck or restarts. This run is stuck if that one is
        terminated or deleted. Up to 10,000 steps may await one run. Two runs that await each other
        wait until one is cancelled."""
        return self._w._engine.command(Command("call", RUN_RESULT, self._workflow.name, self._key,
                                               None, (), {}, self._workflow._result))


class Workflow(Steps):
    """The first parameter of a workflow. Another worker may replay the function from its start,
    so it must do all I/O in steps, and otherwise be deterministic.

    The run has its own event loop, with these rules for asyncio:

    - `wait_for` cancels the task that awaits a step, which is like `step.cancel()`. If you cancel a
      `w.race` or an `asyncio.wait`, their steps go on until the function ends.
    - A bug in a task that nothing awaits makes the run stuck.
    - Let RunCancelled leave a background task. If the task catches it, the run is undone as if the
      function had. But if the function has gone on in a shield, the run completes, and its steps
      that have an undo step become dead letters.
    - `all_tasks()` is a set, which `sorted(tasks, key=hash)` puts into a fixed order. A set in an
      input, signal or result has the same order in every replay.
    - If you leave an `async for` early, wrap its generator in `contextlib.aclosing`. Otherwise its
      `finally` block runs only until it waits, and the run is stuck if it has started a step.
    - Python 3.12 changed the order in which `wait_for` starts tasks. If that confuses the steps of
      a run that began on Python 3.11 or earlier, the run is stuck, and needs its former worker.
      `troupe.testing.check_runs` finds such runs.
    """

    @property
    def key(self) -> str:
        return self._engine.key

    @property
    def version(self) -> int:
        """The app's version when this run was started, restarted or resumed."""
        return self._engine.version

    @property
    def now(self) -> datetime:
        """The time of the last result that the function has consumed, in UTC. Where a stuck run
        was resumed, it moves to the time of that. Earlier readings keep their values."""
        return from_time_ms(self._engine.now_ms())

    @property
    def random(self) -> random.Random:
        """Gives the same numbers in every replay. Not for secrets."""
        return self._engine.generator()

    @property
    def should_restart(self) -> bool:
        """Whether the journal is 80% full, so that a long loop should call `restart`."""
        return self._engine.is_near_limit()

    @property
    def is_replaying(self) -> bool:
        """True where `log` would print nothing. Use it for metrics, and never to choose steps."""
        return self._engine.is_replaying()

    def set_progress(self, progress: object) -> None:
        """Stores a value that `status` returns and watchers get, also while no worker runs.
        It has up to 16 KiB, needs no space in the journal, and outlasts a restart and the end."""
        self._engine.check_not_in_step("set the run's progress; use troupe.attempt().publish")
        workflow = self._engine.workflow
        if workflow._progress is VOID:
            raise TypeError(f"{workflow.name} has no progress; use @app.workflow(progress=TYPE)")
        encoded = workflow._progress.encode(progress)
        if (size := len(to_json(encoded))) > _PROGRESS_BYTES_MAX:
            raise ValueError(f"the progress has {size} bytes as JSON, and the limit is 16 KiB")
        self._engine.set_progress(encoded)

    def log(self, message: str, *args: object) -> None:
        """Logs the message, but not again in a replay."""
        self._engine.log(message, args)

    if not TYPE_CHECKING:  # So that a type checker reports the call, too.
        def run(self, *_: object, **__: object) -> NoReturn:
            """@private"""
            raise TypeError("w.run was removed; write w.step(name, function, *args), or "
                            "w.options(...).step(...), as the changelog describes")

    @overload
    def call(self, actor: type[A], key: str,
             handler: Callable[Concatenate[A, Context, P], Awaitable[R]], /,
             *args: P.args, **kwargs: P.kwargs) -> Step[R]: ...

    @overload
    def call(self, actor: type[A], key: str, handler: Callable[Concatenate[A, Context, P], R], /,
             *args: P.args, **kwargs: P.kwargs) -> Step[R]: ...

    @overload
    def call(self, workflow: WorkflowType[..., Any], key: str, message: object, /,
             *args: Any, **kwargs: Any) -> Step[Any]: ...

    def call(self, actor: Any, key: str, handler: Any, /, *args: Any, **kwargs: Any) -> Step[Any]:
        """Runs a command of an actor of this app exactly once, or a query. A run takes a signal,
        "cancel", "resume", "status", or "start" with its input."""
        app = self._engine.workflow._app
        command = Command.of("call", app, actor, key, handler, *args, **kwargs)
        return self._engine.command(command)

    @overload
    def send(self, actor: type[A], key: str, handler: Callable[Concatenate[A, Context, P], object],
             /, *args: P.args, **kwargs: P.kwargs) -> None: ...

    @overload
    def send(self, workflow: WorkflowType[..., Any], key: str, message: object, /,
             *args: Any, **kwargs: Any) -> None: ...

    def send(self, actor: Any, key: str, handler: Any, /, *args: Any, **kwargs: Any) -> None:
        """Like `call`, without a result."""
        app = self._engine.workflow._app
        self._engine.command(Command.of("send", app, actor, key, handler, *args, **kwargs))

    def workflow(self, workflow: WorkflowType[..., R], key: str) -> RunRef[R]:
        """Another run of this app, as in `await w.workflow(booking, "t1").result()`."""
        app = self._engine.workflow._app
        return RunRef(self, checked_workflow(app, workflow), checked_key(key))

    def sleep(self, until: timedelta | datetime) -> Step[None]:
        return self._engine.sleep("", until)

    def signal(self, kind: type[R]) -> Step[R]:
        """The oldest queued signal of this type. Only a wait that returns it consumes it."""
        workflow = self._engine.workflow
        name = workflow._signal_name(kind)
        return self._engine.signal(name, workflow._app._known.signals.struct(kind))

    def child(self, workflow: WorkflowType[P, R], key: str, /,
              *args: P.args, **kwargs: P.kwargs) -> Step[R]:
        """Starts a run of a workflow of this app, under a key that must be free. If this run
        is undone, the child runs its own undo steps, even after it has completed."""
        checked_workflow(self._engine.workflow._app, workflow)
        command = Command("child", workflow.name, workflow.name, checked_key(key),
                          workflow._start, args, kwargs, workflow._result)
        return self._engine.command(command)

    def detached_child(self, workflow: WorkflowType[P, Any], key: str, /,
                       *args: P.args, **kwargs: P.kwargs) -> Step[None]:
        """Like `child`, but the new run belongs to no other, and the step ends once it has started.
        `w.workflow(workflow, key).result()` waits for its result."""
        checked_workflow(self._engine.workflow._app, workflow)
        return self._engine.command(Command("call", DETACH, workflow.name, checked_key(key),
                                            workflow._start, args, kwargs, VOID))

    @overload
    async def race(self, first: S, /, *others: S) -> S: ...

    @overload
    async def race(self, /, **named: Step[R]) -> Winner[R]: ...

    async def race(self, /, *steps: Step[Any], **named: Step[Any]) -> Any:
        """Waits for the step that finishes first. The others continue, and consume no signal.
        Those that no later wait receives are stopped and undone when the function ends.

            name, value = await w.race(approved=w.signal(Approve), late=w.sleep(day))

        Without names, it returns that step itself, even if it has failed."""
        given = [*steps, *named.values()]
        if bool(steps) == bool(named) or not all(isinstance(each, Step) for each in given):
            raise TypeError("w.race takes steps, such as those of w.step, w.sleep and w.signal, "
                            "either all with names or all without")
        winner = await self._engine.race(given)
        if steps:
            return winner
        return Winner(next(name for name, each in named.items() if each is winner), await winner)

    def shielded(self) -> AbstractContextManager[None]:
        """No cancellation stops the steps and waits inside `with w.shielded():`."""
        return self._engine.shielded()

    def restart(self, *args: Any, **kwargs: Any) -> NoReturn:
        """Continues from the start of the function, with this input and an empty journal.

        It first waits for pending effects and children, and runs the cleanup steps. Outside a
        shield, a cancellation during that time undoes the round. Queued signals are kept. A failure
        that the function has not received becomes a dead letter."""
        self._engine.restart(args, kwargs)


current: ContextVar[Workflow | None] = ContextVar("troupe.workflow", default=None)


def current_workflow() -> Workflow | None:
    """For a library: the `w` of the calling workflow. None elsewhere, also inside a step."""
    return current.get()
