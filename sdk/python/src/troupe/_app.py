"""An app: the actor types and workflows that one worker program serves."""

import asyncio
import contextlib
import logging
import os
import signal
import threading
from collections.abc import Callable, Coroutine, Iterator, Sequence
from datetime import timedelta
from typing import Any, Concatenate, Literal, ParamSpec, TypeVar, Unpack, overload

from ._definitions.actors import ActorType, target_of
from ._definitions.app import AppDefinition
from ._definitions.context import Context, checked_key
from ._definitions.workflows import WorkflowType
from ._errors import DefinitionError, Error, log
from ._network.connection import Access, Connection
from ._values.codecs import seconds
from ._worker.served_types import ServedTypes
from ._worker.worker import CONCURRENCY_MAX, Worker
from ._workflow.context import Workflow

A = TypeVar("A")
P = ParamSpec("P")
R = TypeVar("R")
_GRACE = timedelta(seconds=10)
# After the grace period, for returning the last results.
_LEAVING_SECONDS = 10
_STOP_SIGNALS: dict[int, Any] = {signal.SIGTERM: signal.SIG_DFL,
                                 signal.SIGINT: signal.default_int_handler}


def _restore_signals() -> None:
    """A forked process has no worker to stop."""
    for number, usual in _STOP_SIGNALS.items():
        if getattr(signal.getsignal(number), "__module__", "") == __name__:
            signal.signal(number, usual)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_restore_signals)


def _exit_if_blocked(has_returned: threading.Event, after_seconds: float) -> None:
    if not has_returned.wait(after_seconds):
        log.error("exiting, because a handler still blocks the event loop")
        os._exit(1)


@contextlib.contextmanager
def _on_signal(stop: Callable[[], None]) -> Iterator[None]:
    """Unlike a handler of the event loop, this also works while an `async` handler blocks."""
    def handle(*_: object) -> None:
        for number in previous:
            signal.signal(number, signal.SIG_DFL)
        stop()

    previous = {}
    if threading.current_thread() is threading.main_thread():
        for number in _STOP_SIGNALS:
            previous[number] = signal.signal(number, handle)
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)


def _check_cancellation(owner: str, cancellation: object) -> None:
    if cancellation not in ("strict", None):
        raise DefinitionError(f"{owner}: cancellation={cancellation!r} was removed, because every "
                              "new run is either done or undone; follow the steps in the "
                              "changelog, remove the option, and raise the app's version")


def _released_run(workflow: WorkflowType[..., Any], fields: dict[str, Any]) -> object:
    from ._workflow.released.runs import RunActor
    return RunActor(workflow, fields)


def _released_step(workflow: WorkflowType[..., Any], fields: dict[str, Any]) -> object:
    from ._workflow.released.steps import StepActor
    return StepActor(workflow)


class App(AppDefinition):
    """Raise `version` when the schema or the steps of a workflow change. `shards` is a power of
    two, which `troupectl app reshard` changes. With `shard_per_tenant` instead, the part of a key
    before its type's `shard_separator` names a tenant, which has a Raft group of its own.
    `idempotency_key_ttl` is how long a caller's key is kept, and `workflow_retention` how long a
    finished run is. `cancellation="strict"` has no effect."""

    def __init__(self, name: str, *, version: int = 1, shards: int = 1,
                 shard_per_tenant: bool = False,
                 idempotency_key_ttl: timedelta = timedelta(hours=24),
                 workflow_retention: timedelta = timedelta(days=7),
                 cancellation: Literal["strict"] | None = None) -> None:
        super().__init__(name, version, shards, idempotency_key_ttl, workflow_retention,
                         shard_per_tenant)
        _check_cancellation(f"the app {name}", cancellation)

    @overload
    def actor(self, cls: type[A], /) -> type[A]: ...

    @overload
    def actor(self, /, *, name: str | None = None, event: object = None,
              indexes: Sequence[str] = (), expiry: timedelta | None = None,
              timeout: timedelta | None = None, retry_exceptions: bool | None = None,
              shard_separator: str | None = None) -> Callable[[type[A]], type[A]]: ...

    def actor(self, cls: type | None = None, /, *, name: str | None = None, **options: Any) -> Any:
        """Declares an actor type, whose annotated attributes are its stored fields. A command that
        raises anything but Reject runs again after a pause, unless a caller waits for it. With
        `retry_exceptions=True` that one does too, and with `False` none does. A query never does.

        A command fails if it changes an attribute that is not stored: one that starts with `_`, has
        `init=False` or is not declared. A `cached_property`, a `ClassVar` and a field with
        `compare=False` are not compared, and an object without `__eq__`, such as a lock, equals any
        other of its class.

        A state loads without validators or `__init__`, except inside an `Exact` form. When a
        handler returns, the validators run on a copy, and their output is discarded.

        The validators of a message's class take effect once. The worker keeps their output for a
        call, a query, and a run's input or signal, so a Python sender of those raises ValueError
        for an object that they would change again, as by hashing a password. A command from an
        actor, timer or run arrives as it was sent. Validators in the hint of a parameter, or of a
        standard dataclass's field, run in the worker for every message, and their output is kept.

        A `default_factory` is generated if two calls differ, or if it gives about the current time.
        So is one that calls a clock, `random`, `os.urandom` or `os.getpid`, if its value has the
        same JSON in both forms, as an int has and a timedelta has not. Its field then has the
        `Exact` form, and an actor gets the value with its first command. A run is stuck if it has
        recorded a value without that field, unless the factory changes only slowly, as one for the
        current year does."""
        def declare(cls: type) -> type:
            declared = ActorType(self.name, self._known, cls, name or cls.__name__, **options)
            self._add(declared, cls)
            declared.attach(cls)
            return cls

        return declare(cls) if cls else declare

    @overload
    def workflow(self, function: Callable[Concatenate[Workflow, P], Coroutine[Any, Any, R]],
                 /) -> WorkflowType[P, R]: ...

    @overload
    def workflow(self, /, *, name: str | None = None, signals: Sequence[type] = (),
                 step_timeout: timedelta = ..., cancellation: Literal["strict"] = ...,
                 shard_separator: str | None = None, progress: object = None) -> Callable[
        [Callable[Concatenate[Workflow, P], Coroutine[Any, Any, R]]], WorkflowType[P, R]]: ...

    def workflow(self, function: Callable[..., Any] | None = None, /, *, name: str | None = None,
                 signals: Sequence[type] = (), step_timeout: timedelta = timedelta(seconds=60),
                 cancellation: Literal["strict"] | None = None,
                 shard_separator: str | None = None, progress: object = None) -> Any:
        """Declares a workflow: an `async` function whose parameters after `w` are its input.
        A run is done, undone or stuck, together with its children. `progress` is the type that
        `w.set_progress` takes."""
        def declare(function: Callable[..., Any]) -> WorkflowType[Any, Any]:
            _check_cancellation(f"the workflow {name or function.__name__}", cancellation)
            declared: WorkflowType[Any, Any] = WorkflowType(
                self, function, name or function.__name__, signals, step_timeout, shard_separator,
                progress, _released_run, _released_step)
            self._add(declared._runs, function)
            self._add(declared._steps, function)
            self._workflows[declared.name] = declared
            return declared

        return declare(function) if function else declare

    def on_start(self, actor: type[A], key: str,
                 handler: Callable[Concatenate[A, Context, P], object], /,
                 *args: P.args, **kwargs: P.kwargs) -> None:
        """Declares a message that the cluster sends whenever a version of the app becomes active,
        so its handler must be safe to repeat."""
        target = target_of(self, actor)
        checked_key(key)

        def start() -> dict[str, Any]:
            command = target.command(handler)
            return {"type": target.name, "key": key, "name": command.name,
                    "params": command.message(args, kwargs)}

        self._starts.append(start)

    async def serve(self, *, concurrency: int = 4096, grace: timedelta = _GRACE,
                    max_bytes: int | None = None, keep_runs: bool = False,
                    types: ServedTypes | None = None, **access: Unpack[Access]) -> None:
        """Runs a worker until its task is cancelled or a newer version replaces it. `async`
        handlers run on the caller's event loop. Raises Error if the cluster rejects the app.

        Each handler and run starts with empty context variables, but gets the program's `decimal`
        context. A plain handler keeps its thread after its timeout. There are at most 1,024 more
        threads than `concurrency`; if code that hangs uses them all, the worker logs a warning and
        takes no work until one returns. While handlers or steps wait to start, results are held
        back for up to 20 ms, so that one request carries many."""
        await self._worker(concurrency, grace, max_bytes, keep_runs, access, types).serve()

    def run(self, *, concurrency: int = 4096, grace: timedelta = _GRACE,
            max_bytes: int | None = None, keep_runs: bool = False,
            types: ServedTypes | None = None, **access: Unpack[Access]) -> None:
        """Runs a worker until SIGTERM or SIGINT, and gives running handlers `grace` to finish.
        A second signal ends the process. Exits with a message if the cluster rejects the app.
        With `keep_runs`, it continues the runs of its version after a newer one is active.
        With `types`, such as `[Cart, render]` or their names, it serves only those.

        `concurrency` is the most handlers and steps that run at once, up to 8,192. `max_bytes` is
        roughly the most states and messages that it holds, as stored; by default 16 MiB.

        Its logger is `troupe`. Records quote users' text, so each further line starts with `|`, and
        other control characters are escaped.

        It logs to standard error, unless the program has configured logging. A record has its
        escaped stack in `exc_text`, and the original exception in `exc_info`. A formatter that
        overrides `formatException`, as to hide secrets, gets the stack and must escape it."""
        async def main() -> None:
            worker = self._worker(concurrency, grace, max_bytes, keep_runs, access, types)
            has_returned = threading.Event()

            def stop() -> None:
                worker.stop()
                threading.Thread(target=_exit_if_blocked, daemon=True, args=(
                    has_returned, grace.total_seconds() + _LEAVING_SECONDS)).start()

            with _on_signal(stop):
                try:
                    await worker.serve()
                finally:
                    has_returned.set()

        # Does nothing if the program has configured logging.
        logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s: %(message)s")
        try:
            asyncio.run(main())
        except (Error, DefinitionError) as error:
            raise SystemExit(f"troupe: {error}") from None

    def _worker(self, concurrency: int, grace: timedelta, max_bytes: int | None,
                keep_runs: bool, access: Access, types: ServedTypes | None = None) -> Worker:
        if not 1 <= concurrency <= CONCURRENCY_MAX:
            raise ValueError(f"concurrency must be from 1 to {CONCURRENCY_MAX}, not {concurrency}")
        if max_bytes is not None and not (isinstance(max_bytes, int)
                                          and 1 << 10 <= max_bytes <= 1 << 40):
            raise ValueError(f"max_bytes must be an integer from 1 KiB to 1 TiB, not {max_bytes}")
        return Worker(self, Connection(access), concurrency, seconds(grace, "grace"), max_bytes,
                      keep_runs, types)
