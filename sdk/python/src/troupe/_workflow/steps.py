"""A workflow's steps: what the function asks for, and the handle that it awaits."""

import abc
from collections.abc import Callable, Generator
from datetime import timedelta
from typing import Any, Concatenate, Generic, NamedTuple, ParamSpec, Self, TypeVar, Unpack, overload

from .._definitions.actors import Catalog, Handler, target_of
from .._definitions.context import Context, checked_key
from .._definitions.workflows import WorkflowType
from .._values.codecs import JSON, VOID, Codec
from .effects import StepOptions

A = TypeVar("A")
P = ParamSpec("P")
T = TypeVar("T", covariant=True)
RUN_RESULT = "troupe_run_result"  # The name of a call that awaits another run.
DETACH = "troupe_run_detach"  # Of a call that starts a run without a parent.
UNDO_CHILD = "troupe_run_undo"  # Of a child's step that undoes a completed child.


class Command(NamedTuple):
    """The arguments of `Workflow.call`, `send` or `child`."""

    kind: str
    name: str
    type: str
    key: str
    handler: Handler | None  # None while it awaits another run.
    args: tuple[Any, ...]
    kwargs: dict[str, Any]
    result: Codec
    signal: object = None  # The object of which `kwargs` are the fields.

    @staticmethod
    def of(kind: str, app: Catalog, actor: Any, key: str, method: Any, /,
           *args: Any, **kwargs: Any) -> "Command":
        if isinstance(actor, WorkflowType):
            return Command._of_run(kind, checked_workflow(app, actor), key, method, args, kwargs)
        target = target_of(app, actor)
        handler = target.handler(method) if kind == "call" else target.command(method)
        return Command(kind, handler.name, target.name, checked_key(key), handler, args, kwargs,
                       handler.result)

    @staticmethod
    def _of_run(kind: str, workflow: WorkflowType[..., Any], key: str, message: object,
                args: tuple[Any, ...], kwargs: dict[str, Any]) -> "Command":
        names = ["start", "cancel", "resume"] + ["status"] * (kind == "call")
        if isinstance(message, str) and message in names:
            name = message
        elif isinstance(message, str) or args or kwargs:
            raise TypeError(f"w.{kind} takes a run's signal as an object, or one of {names}")
        else:
            name, encoded = workflow._signal(message)
            kwargs = {field: getattr(message, field) for field in encoded}
        result = JSON._replace(decode=workflow._decode_status) if name == "status" else VOID
        return Command(kind, name, workflow.name, checked_key(key), workflow._runs.handlers[name],
                       args, kwargs, result, None if isinstance(message, str) else message)

    @property
    def is_read(self) -> bool:
        return self.handler is None or self.handler.kind == "query"


def checked_workflow(app: Catalog, workflow: WorkflowType[P, A]) -> WorkflowType[P, A]:
    if workflow._app is not app:
        raise TypeError(f"{workflow.name} is a workflow of another app")
    return workflow


class UndoRequest(NamedTuple):
    """The arguments of `Step.undo` or `cleanup`."""

    kind: str
    action: Any
    args: tuple[Any, ...]
    kwargs: Any


class Step(abc.ABC, Generic[T]):
    """Work that has started. Await it for its result."""

    _undo_options: StepOptions | None = None

    @abc.abstractmethod
    def __await__(self) -> Generator[Any, None, T]: ...

    @abc.abstractmethod
    async def within(self, timeout: timedelta) -> T:
        """Waits for the result, or raises StepTimeout. The step then continues, but is stopped and
        undone when the function ends, unless a later wait receives it."""

    @overload
    def undo(self, actor: type[A], key: str, handler: Callable[Concatenate[A, Context, P], object],
             /, *args: P.args, **kwargs: P.kwargs) -> Self: ...

    @overload
    def undo(self, function: Callable[P, object], /,
             *args: P.args, **kwargs: P.kwargs) -> Self: ...

    def undo(self, action: Any, /, *args: Any, **kwargs: Any) -> Self:
        """Registers a step that undoes this one if the run fails, is cancelled or gives up on it,
        unless it took no effect. It takes the arguments of `w.call`, or those of `w.step` after the
        name. A child undoes itself, so its step takes none.

            room = await w.step("reserve", hotels.reserve, guest).undo(hotels.release, guest)
        """
        self._add_undo(UndoRequest("undo", action, args, kwargs))
        return self

    @overload
    def cleanup(self, actor: type[A], key: str,
                handler: Callable[Concatenate[A, Context, P], object], /,
                *args: P.args, **kwargs: P.kwargs) -> Self: ...

    @overload
    def cleanup(self, function: Callable[P, object], /,
                *args: P.args, **kwargs: P.kwargs) -> Self: ...

    def cleanup(self, action: Any, /, *args: Any, **kwargs: Any) -> Self:
        """Like `undo`, but it also runs after success and before `restart`. Unlike a `finally`
        block, it does not run while the run is stuck, so a repair can continue the run.

            await w.step("lock", locks.take, name).cleanup(locks.release, name)
        """
        self._add_undo(UndoRequest("cleanup", action, args, kwargs))
        return self

    def undo_options(self, **options: Unpack[StepOptions]) -> Self:
        """The options for the functions that `undo` and `cleanup` register from now on. By default
        they have the default options, and not those of this step."""
        self._undo_options = options
        return self

    @abc.abstractmethod
    def _add_undo(self, request: UndoRequest) -> None: ...


class FunctionStep(Step[T]):
    """A step that `Workflow.step` has started."""

    @abc.abstractmethod
    def cancel(self) -> None:
        """Ends its retries, and signals a running attempt. Awaiting it gives its real outcome.
        If it may have run and nothing reads its result, it is undone even if the run completes.
        If it never began, awaiting it raises StepFailed."""


class Winner(NamedTuple, Generic[T]):
    """The result of a race between named steps."""

    name: str
    value: T
