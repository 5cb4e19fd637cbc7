"""Tells which steps the function's own code has waited for, and which outcomes have reached it.

`wait_for(gather(a, b), 60)` puts tasks and futures between the steps and the function. Such a
*relay* runs none of the user's code. So what it waits for counts only once the function waits for
the relay, and what it has read only once the function gets the relay's outcome.

asyncio has no hooks for this, so its functions are recognised as callers. One that is not
recognised counts as no wait, and its steps are then never undone by mistake.
"""

import asyncio
import sys
from collections.abc import Callable, Generator, Iterable, Sequence
from types import FrameType
from typing import Any, Protocol

from ..._errors import RunCancelled, leaves

WON = Exception()  # In place of the error of a race's winner, which the function need not read.
_WAIT = getattr(asyncio.tasks, "_wait").__code__
_WAITERS = frozenset({"_wait", "wait_for", "_cancel_and_wait", "as_completed"})
_GatheringFuture: Any = getattr(asyncio.tasks, "_GatheringFuture")
_Read = tuple[Any, BaseException | None]  # A step or future, and the error that it has given.


class Steps(Protocol):
    """Learns what the function's own code has done with each step."""

    def note_awaited(self, step: Any) -> None: ...
    def note_read(self, step: Any, task: Any) -> None: ...
    def note_win(self, step: Any, task: Any) -> None: ...


def is_returned_by_wait() -> bool:
    """For `done`, which `asyncio.wait` calls only as it returns."""
    return sys._getframe(2).f_code is _WAIT


def _asyncio_function(frame: FrameType) -> str:
    """Its name, or "" for any other code."""
    return frame.f_code.co_name if frame.f_globals.get("__package__") == "asyncio" else ""


def _is_cancellation(error: BaseException | None) -> bool:
    return error is not None and any(isinstance(each, RunCancelled) for each in leaves(error))


class Observed(asyncio.Future[Any]):
    """A future or task that reports its waits and reads to the `receipts` of its loop."""

    _loop: Any
    sources: Sequence[Any] = ()  # What a relay waits for.
    reads: list[_Read] | None = None  # Only a task that is a relay has this list.
    is_wanted = False  # The function has waited for it.
    passes_cancellation: bool | None = None  # None until the function has received it.
    receiver: Any = None  # The first task that has.
    is_function = False  # It is the function's first task, or the one that restarts it.

    def become_relay(self, sources: Iterable[Any] = ()) -> None:
        self.sources, self.reads = list(sources), []

    def passed_on(self) -> Iterable[_Read]:
        """A relay that raises passes on only that error, and drops the values that it had."""
        if self.cancelled():
            return ()
        reads = self.reads if self.reads is not None else [
            (each, each._exception) for each in self.sources
            if each.done() and not each.cancelled()]
        return [each for each in reads if self._exception in (None, each[1])]

    def __await__(self) -> Generator[Any, None, Any]:
        receipts = self._loop.receipts
        receipts.note_wait(self)
        try:
            value = yield from super().__await__()
        except BaseException as error:
            if error is self._exception:
                receipts.note_read(self, error)
            raise
        receipts.note_read(self, None)
        return value

    def add_done_callback(self, callback: Any, /, **options: Any) -> None:
        self._note_callback_of(sys._getframe(1))
        super().add_done_callback(callback, **options)

    def done(self) -> bool:
        if (is_done := super().done()) and is_returned_by_wait() and not self.cancelled():
            self._loop.receipts.note_read(self, self._exception)
        return is_done

    def result(self) -> Any:
        self._note_read_by(sys._getframe(1))
        return super().result()

    def exception(self) -> BaseException | None:
        self._note_read_by(sys._getframe(1))
        return super().exception()

    def _note_callback_of(self, caller: FrameType) -> None:
        self._loop.receipts.note_callback(self, caller)

    def _note_read_by(self, caller: FrameType) -> None:
        """asyncio's callbacks only pass it on, and `gather` may call its own inside a task."""
        name = _asyncio_function(caller)
        is_callback = name and (name == "_done_callback" or not asyncio.current_task(self._loop))
        if super().done() and not is_callback:
            self._loop.receipts.note_read(self, self._exception)
        elif name == "_on_task_done" and _is_cancellation(self._exception):
            self._loop.receipts.note_cancellation(caller.f_locals["self"]._parent_task)


def is_abandoned(task: Any, known: dict[Any, bool]) -> bool:
    """Whether the function has waited in vain for this task, or for the one that has read it.
    `known` keeps the results, because thousands of tasks may each have read the one before."""
    chain = []
    while isinstance(task, Observed) and task.done() and task not in known:
        chain.append(task)
        known[task] = task.is_wanted and task.passes_cancellation is None
        if task.passes_cancellation is not None:
            task = task.receiver
    known.update(dict.fromkeys(chain, result := known.get(task, False)))
    return result


class _Gathering(Observed, _GatheringFuture):  # type: ignore[misc]
    pass


def observe_gathering(caller: FrameType) -> None:
    """`gather` makes its future without the loop, which it only asks for `get_debug`."""
    if caller.f_code is _GatheringFuture.__init__.__code__:
        future = caller.f_locals["self"]
        future.__class__, future.sources = _Gathering, caller.f_locals["children"]


class Receipts:
    def __init__(self, steps: Steps) -> None:
        self._steps = steps
        self._members: list[tuple[Any, Any, Observed]] = []  # With their task group and its owner.
        self._cancelled: dict[Any, None] = {}  # The tasks that got RunCancelled; None: a callback.
        self._has_reached_function = False

    def has_cancellation(self, counts_background: bool) -> bool:
        """A task that has died of it has only left it to whatever reads that task. A callback is
        in the background, and so is a task whose outcome has not reached the function."""
        seen = set()
        for task in self._cancelled:
            if task is None or not _is_cancellation(task._exception):
                while task is not None and not task.is_function and task not in seen:
                    seen.add(task)
                    task = task.receiver
                if counts_background or task is not None and task.is_function:
                    return True
        return False

    def note_wait(self, source: Any) -> None:
        if self._is_running():
            task: Any = asyncio.current_task()
            if getattr(task, "reads", None) is not None:
                task.sources.append(source)
                if not task.is_wanted:
                    return
            self._want(source)

    def note_read(self, source: Any, error: BaseException | None) -> None:
        """`source` is None for an error that comes from no wait."""
        if self._is_running():
            task: Any = asyncio.current_task()
            if getattr(task, "reads", None) is not None:
                task.reads.append((source, error))
            elif self._receive(task, source, error):
                self.note_cancellation(task)

    def note_cancellation(self, task: Any) -> None:
        """Before this task gets RunCancelled, or the result of a task that has caught it."""
        if task is not None and not (task in self._cancelled or self._has_reached_function):
            task.get_loop().check_shield(task)
            self._has_reached_function = task.is_function
        self._cancelled[task] = None

    def note_callback(self, future: Observed, caller: FrameType) -> None:
        """The user's own callback is no wait: it often just forgets a background task."""
        name = _asyncio_function(caller)
        if name in _WAITERS:
            self.note_wait(future)
        elif name == "shield":
            caller.f_locals["outer"].sources = [caller.f_locals["inner"]]
        elif name == "create_task":
            group = caller.f_locals["self"]
            self._members.append((group, group._parent_task, future))
            self.note_wait(future)
        elif name == "__init__" and (queue := getattr(caller.f_locals["self"], "_done", None)):
            # `async for` over `as_completed` yields futures, as `wait` does.
            queue.get_nowait = self._reading(type(queue).get_nowait.__get__(queue))
            self.note_wait(future)

    def settle(self) -> None:
        """At the function's end. A task group that has raised has dropped its members' values."""
        members, self._members = self._members, []
        for group, owner, task in members:
            if (task.done() and (task._exception is not None or not group._aborting)
                    and self._receive(owner, task, task._exception)):
                self._cancelled[owner] = None

    def _reading(self, take: Callable[[], Any]) -> Callable[[], Any]:
        def read() -> Any:
            if (future := take()) is not None:
                self.note_read(future, future._exception)
            return future

        return read

    def _is_running(self) -> bool:
        loop: Any = asyncio._get_running_loop()
        return getattr(loop, "receipts", None) is self and loop.is_open

    def _want(self, source: Any) -> None:
        if not isinstance(source, asyncio.Future):
            self._steps.note_awaited(source)
        elif isinstance(source, Observed) and not source.is_wanted:
            source.is_wanted = True
            for each in source.sources:
                self._want(each)

    def _receive(self, task: Any, source: Any, error: BaseException | None) -> bool:
        """Returns whether the outcome is or contains a RunCancelled."""
        if isinstance(source, Observed):
            if source.passes_cancellation is None:
                source.receiver = task
                passed = [self._receive(task, *each) for each in source.passed_on()]
                source.passes_cancellation = any(passed) or source in self._cancelled
            return source.passes_cancellation or _is_cancellation(error)
        if error is WON:
            self._steps.note_win(source, task)
        elif source is not None and not isinstance(source, asyncio.Future):
            self._steps.note_read(source, task)
        return _is_cancellation(error)
