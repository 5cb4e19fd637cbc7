"""What a step's function knows about the attempt that runs it."""

import asyncio
import contextlib
import threading
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

from .._errors import needs_live_runs
from .._values.codecs import seconds


class Link:
    """Connects an attempt with its run. Any thread may use it."""

    def __init__(self) -> None:
        self.is_cancelled = False
        self.has_noticed = False  # The step's function has found it cancelled.
        self._listeners: list[Callable[[], object]] = []

    def cancel(self) -> None:
        self.is_cancelled = True
        for listener in self._listeners[:]:
            with contextlib.suppress(RuntimeError):  # Its event loop has closed.
                listener()

    @contextlib.contextmanager
    def listening(self, listener: Callable[[], object]) -> Iterator[None]:
        self._listeners.append(listener)
        try:
            if self.is_cancelled:
                listener()
            yield
        finally:
            self._listeners.remove(listener)
            self.notice()

    def notice(self) -> bool:
        self.has_noticed = self.is_cancelled
        return self.has_noticed

    def wait(self, seconds: float | None) -> bool:
        event = threading.Event()
        with self.listening(event.set):
            return event.wait(seconds)

    def publish(self, value: object) -> None:
        raise needs_live_runs("publish")


@dataclass(frozen=True)
class Attempt:
    """One run of a step's function. An `async` function is cancelled as a task once its result
    would no longer be recorded, as after its timeout. After `step.cancel()` it goes on, like a
    plain function, unless it tests `cancelled` or awaits `until_cancelled()`.

    After a restore or rescue, a step keeps its `key` if the run's start has survived and the step
    makes the same request."""

    key: str  # The same for every attempt of this step. Pass it to external systems.
    number: int
    deadline: datetime
    traceparent: str | None
    undone_key: str = ""  # In an undo step: the key of the effect that it undoes.
    result: Any = None  # In an undo step: the undone step's result, or None if that is unknown.
    _link: Link = field(default_factory=Link, repr=False, compare=False)

    @property
    def cancelled(self) -> bool:
        """Whether it should stop, after a cancellation, a termination or its timeout."""
        return self._link.notice()

    def wait_cancelled(self, timeout: timedelta | None = None) -> bool:
        """Blocks a plain function until `cancelled` is true or the timeout ends, and returns it."""
        return self._link.wait(None if timeout is None else seconds(timeout, "timeout"))

    async def until_cancelled(self) -> None:
        """Returns once `cancelled` is true."""
        event, loop = asyncio.Event(), asyncio.get_running_loop()
        with self._link.listening(lambda: loop.call_soon_threadsafe(event.set)):
            await event.wait()

    def publish(self, value: object) -> None:
        """Sends a value, such as progress, to the run's watchers. It is not stored.

        It may have up to 64 KiB as JSON. Watchers get an event with `data`, `step` and `attempt`.
        A retry publishes its own values, so start over when `attempt` changes."""
        self._link.publish(value)


current: ContextVar[Attempt] = ContextVar("troupe.attempt")


def attempt() -> Attempt:
    """The current attempt, inside a function that `Workflow.step` runs."""
    try:
        return current.get()
    except LookupError:
        raise RuntimeError("troupe.attempt() works only in a function given to w.step") from None
