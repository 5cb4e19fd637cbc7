"""The event loop of one run. It has no clock and no I/O, so every replay has the same order."""

import asyncio
import contextlib
import contextvars
import inspect
import sys
import weakref
from collections import deque
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine, Iterator
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn, Protocol

from ..._errors import locate
from ..context import Workflow
from .receipts import Observed, Receipts, observe_gathering
from .steps import LiveStep

ONLY_STEPS = "a workflow can await only its own steps; use w.step for I/O"
is_shielded = contextvars.ContextVar("troupe.is_shielded", default=False)
# More than any nesting of `finally` needs. A loop around a bare `except` would go on forever.
_UNWINDS_MAX = 100
_ROUNDS_MAX = 100_000
_RELAYS = (LiveStep.within.__code__, Workflow.race.__code__)
_END_SLEEP: Any = getattr(asyncio.futures, "_set_result_unless_cancelled")


class Ended(BaseException):
    """Unwinds the function. Not an Exception, so that `except Exception` lets it through."""


class Owner(Protocol):
    def now_ms(self) -> int: ...
    def stick(self, problem: str, place: str = "") -> None: ...
    def crash(self, error: BaseException) -> None: ...
    def note_task(self, work: Any) -> None: ...
    def give_up(self, awaited: object) -> None: ...
    def stick_in_shield(self, task: "Task") -> None: ...
    def close_abandoned(self, generator: AsyncGenerator[Any, Any]) -> None: ...

    def start_timer(self, delay_ms: int, ring: Callable[[], None],
                    sleeper: "asyncio.Future[Any] | None") -> Callable[[], None]:
        """Returns a function that cancels it. `sleeper` is the future of an `asyncio.sleep`."""


class Future(asyncio.Future[Any]):
    """Hashes by its number, so that a set of them has the same order in every replay."""

    def __init__(self, loop: "RunLoop") -> None:
        self._number = loop.next_number()
        super().__init__(loop=loop)

    def __hash__(self) -> int:
        return self._number


class _ObservedFuture(Observed, Future):
    pass


class Task(Observed, asyncio.Task[Any]):
    def __init__(self, loop: "RunLoop", work: Coroutine[Any, Any, Any], **options: Any) -> None:
        number = loop.next_number()
        self.shields = 0
        self.wrapped: object = None  # What it awaits, if it was not given a coroutine.
        self.is_awaited = False
        self.is_cancel_deferred = False
        self.is_in_shield = False  # Its last step is shielded.
        # asyncio's weak set of all tasks keeps the hash that it sees now. All runs use the same
        # numbers, which would collide there.
        self._number = object.__hash__(self)
        super().__init__(work, loop=loop, **{"name": f"Task-{number}", **options})
        if loop.hides_tasks:
            asyncio._unregister_task(self)
        self._number = number
        self._log_destroy_pending = False

    def __hash__(self) -> int:
        return self._number

    def _note_callback_of(self, caller: FrameType) -> None:
        self.is_awaited = True
        super()._note_callback_of(caller)

    def cancel(self, msg: Any = None) -> bool:
        """A task group or timeout around a shielded scope waits for that scope's end."""
        if self.shields and not is_shielded.get():
            self.is_cancel_deferred = True
            return True
        return super().cancel(msg)

    def frames(self) -> list[tuple[Any, int]]:
        """Where it waits, innermost first."""
        found, work = [], self.get_coro()
        while frame := getattr(work, "cr_frame", None):
            found.append((frame, frame.f_lineno))
            work = getattr(work, "cr_await")
        return found[::-1]


class _Timer(asyncio.TimerHandle):
    __slots__ = ("stop",)
    stop: Callable[[], None]


async def _result_of(awaited: Awaitable[Any]) -> Any:
    return await awaited


def _wrapped_by(work: Any) -> object:
    """`asyncio.ensure_future` puts a step into a coroutine, which a cancellation may keep from
    ever reaching the step."""
    frame = getattr(work, "cr_frame", None) or getattr(work, "gi_frame", None)
    if frame is None:
        return work
    return frame.f_locals.get("awaitable") if frame.f_globals is vars(asyncio.tasks) else None


def _is_relay(work: Any) -> bool:
    """Whether a task would only wait for steps or futures, and run none of the user's code."""
    frame = getattr(work, "cr_frame", None) or getattr(work, "gi_frame", None)
    if frame is None:
        return isinstance(work, (LiveStep, asyncio.Future))
    if frame.f_globals is not vars(asyncio.tasks):
        return frame.f_code in _RELAYS
    return all(_is_relay(frame.f_locals[name]) for name in ("awaitable", "fut")
               if name in frame.f_locals)


if TYPE_CHECKING:
    _EventLoop = Any  # The end of this file defines the methods that are forbidden.
else:
    _EventLoop = asyncio.AbstractEventLoop


class RunLoop(_EventLoop):  # type: ignore[misc]
    def __init__(self, owner: Owner, receipts: Receipts) -> None:
        self.is_open = True
        self.receipts = receipts
        self.tasks: dict[Task, None] = {}  # The unfinished ones, in order.
        self.most_tasks = 0  # That were unfinished at once.
        self.hides_tasks = False  # From `asyncio.all_tasks`.
        self.failed: list[Task] = []
        self.on_unwound: Callable[[Task], None] | None = None
        self._owner: Owner = weakref.proxy(owner)  # A cycle would burden the garbage collector.
        self._ready: deque[asyncio.Handle] = deque()
        self._numbers = 0

    def next_number(self) -> int:
        self._numbers += 1
        return self._numbers

    @property
    def is_idle(self) -> bool:
        return not self._ready

    def run_until_idle(self) -> None:
        ready, rounds = self._ready, 0
        hooks = sys.get_asyncgen_hooks()
        sys.set_asyncgen_hooks(firstiter=None, finalizer=self._owner.close_abandoned)
        asyncio._set_running_loop(self)
        try:
            while ready and self.is_open:
                for _ in range(len(ready)):
                    handle = ready.popleft()
                    if self.is_open and not handle.cancelled():
                        handle._run()
                rounds += 1
                if rounds > _ROUNDS_MAX:
                    self._owner.stick("the function spins without a step", self.place())
        except BaseException as error:  # Tasks and handles pass on sys.exit().
            self._owner.crash(error)
        finally:
            asyncio._set_running_loop(None)
            sys.set_asyncgen_hooks(*hooks)

    def place(self) -> str:
        """The user's line at which the newest task waits."""
        return locate(frame for task in reversed(self.tasks) for frame in task.frames())

    def unwind(self) -> None:
        """Runs the `finally` blocks of all unfinished tasks, without letting them wait. The
        tasks are never done, because their callbacks would see an end that the run has not had."""
        self.is_open = False
        asyncio._set_running_loop(self)
        try:
            while self.tasks:
                task = self.tasks.popitem()[0]
                work: Any = task.get_coro()
                with contextlib.suppress(BaseException):
                    for _ in range(_UNWINDS_MAX if getattr(work, "cr_frame", None) else 0):
                        task.get_context().run(work.throw, Ended())
                if self.on_unwound:
                    self.on_unwound(task)
        finally:
            asyncio._set_running_loop(None)
            self._ready.clear()

    @contextlib.contextmanager
    def shielded(self) -> Iterator[None]:
        task = asyncio.current_task(self)
        if not isinstance(task, Task):  # It is being unwound.
            yield
            return
        before = is_shielded.get()
        is_shielded.set(True)
        task.shields += 1
        try:
            yield
        finally:
            task.shields -= 1
            if self.is_open:
                is_shielded.set(before)
        if task.is_cancel_deferred and not task.shields:
            task.is_cancel_deferred = False
            raise asyncio.CancelledError

    def check_shield(self, task: Task) -> None:
        """For a task that is about to get the function's first RunCancelled."""
        if is_shielded.get():
            self._owner.stick_in_shield(task)

    def create_future(self) -> Future:
        return _ObservedFuture(self)

    def create_task(self, coro: Any, **options: Any) -> Task:
        if self.tasks:
            self._owner.note_task(coro)
        wrapped, is_relay = _wrapped_by(coro), _is_relay(coro)
        if not inspect.iscoroutine(coro):  # Such as a step.
            coro = _result_of(coro)
        # An eager start would only change the order.
        task = Task(self, coro, **{name: value for name, value in options.items()
                                   if value is not None and name != "eager_start"})
        self.tasks[task] = None
        self.most_tasks = max(self.most_tasks, len(self.tasks))
        task.wrapped = wrapped
        if is_relay:
            task.become_relay([] if wrapped is None else [wrapped])
        asyncio.Task.add_done_callback(task, self._forget)
        return task

    def _forget(self, task: Any) -> None:
        self.tasks.pop(task, None)
        if task._exception is not None:
            self.failed.append(task)
        elif task.cancelled():
            self._owner.give_up(task.wrapped)

    def call_soon(self, callback: Any, *args: Any, context: Any = None) -> asyncio.Handle:
        handle = asyncio.Handle(callback, args, self, context)
        self._ready.append(handle)
        return handle

    def call_soon_threadsafe(self, callback: Any, *args: Any,
                             context: Any = None) -> asyncio.Handle:
        """Another thread has no place in the order, so whatever waits for it waits forever."""
        if asyncio._get_running_loop() is self:
            return self.call_soon(callback, *args, context=context)
        return asyncio.Handle(callback, args, self, context)

    def call_later(self, delay: float, callback: Any, *args: Any,
                   context: Any = None) -> asyncio.TimerHandle:
        timer = _Timer(self.time() + delay, callback, args, self, context)
        timer.stop = self._owner.start_timer(
            round(min(max(delay, 0), 1e12) * 1000), lambda: self._ready.append(timer),
            args[0] if callback is _END_SLEEP else None)
        return timer

    def call_at(self, when: float, callback: Any, *args: Any,
                context: Any = None) -> asyncio.TimerHandle:
        """Relative, because `time` lags after an outage, and a timeout would then end at once."""
        return self.call_later(when - self.time(), callback, *args, context=context)

    def _timer_handle_cancelled(self, timer: _Timer) -> None:
        timer.stop()

    def time(self) -> float:
        return self._owner.now_ms() / 1000

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        # The garbage collector also reports here, at times that differ between replays.
        if "handle" in context and "exception" in context:
            self._owner.crash(context["exception"])

    def get_debug(self) -> bool:
        observe_gathering(sys._getframe(1))
        return False

    def is_running(self) -> bool:
        return True

    def is_closed(self) -> bool:
        return False

    def get_task_factory(self) -> None:
        return None

    def run_until_complete(self, future: object) -> NoReturn:
        self._owner.stick("a workflow cannot block on its own event loop; await the async form of "
                          "this call")
        raise Ended

    def _forbid(self, *args: Any, **kwargs: Any) -> NoReturn:
        self._owner.stick(ONLY_STEPS)
        raise Ended


# Threads, sockets and processes.
for _name in vars(asyncio.AbstractEventLoop).keys() - vars(RunLoop).keys():
    if not _name.startswith("_"):
        setattr(RunLoop, _name, RunLoop._forbid)
