"""An event loop with a virtual clock, which runs one round at a time. Its sockets are real."""

import asyncio
import concurrent.futures
import contextlib
import heapq
import logging
import math
import selectors
import threading
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    _EventLoop = Any  # This uses private members.
else:
    _EventLoop = asyncio.SelectorEventLoop
_VIRTUAL_WAITS = ("asyncio.tasks", "asyncio.taskgroups", "troupe.")
_GATHERING: type = getattr(asyncio.tasks, "_GatheringFuture")
_CLOSING_ROUNDS = 100


@contextlib.contextmanager
def outside_any_loop() -> Iterator[None]:
    """Lets an `async` test run other event loops in its thread."""
    loop = asyncio._get_running_loop()
    task = asyncio.current_task(loop) if loop else None
    if loop and task:
        asyncio._leave_task(loop, task)
    asyncio._set_running_loop(None)
    try:
        yield
    finally:
        asyncio._set_running_loop(loop)
        if loop and task:
            asyncio._enter_task(loop, task)


@contextlib.contextmanager
def without_logging() -> Iterator[None]:
    before = logging.root.manager.disable
    logging.disable(logging.CRITICAL)
    try:
        yield
    finally:
        logging.disable(before)


class _Selector(selectors.DefaultSelector):
    seconds = 0.0  # Of real time.

    def has_sockets(self) -> bool:
        return len(self.get_map()) > 1  # The loop wakes itself through one.

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        return super().select(self.seconds) if self.seconds or self.has_sockets() else []


class _ThreadPerJob(concurrent.futures.ThreadPoolExecutor):
    """An idle thread of a pool would look like work in progress."""

    def submit(self, function: Any, /, *args: Any, **kwargs: Any) -> Any:
        pool = concurrent.futures.ThreadPoolExecutor(1, "troupe-simulation")
        future = pool.submit(function, *args, **kwargs)
        pool.shutdown(wait=False)
        return future


def _waits_virtually(task: "asyncio.Task[Any]") -> bool:
    """For a sleep, for the cluster, or for other tasks."""
    if isinstance(getattr(task, "_fut_waiter"), (asyncio.Task, _GATHERING)):
        return True
    modules, work = [], task.get_coro()
    while frame := getattr(work, "cr_frame", None) or getattr(work, "gi_frame", None):
        modules.append(frame.f_globals.get("__name__", ""))
        work = getattr(work, "cr_await", None) or _inner_of(work, frame)
    waiting = [each for each in modules if each != "asyncio.locks"]
    return bool(waiting) and waiting[-1].startswith(_VIRTUAL_WAITS)


def _inner_of(work: Any, frame: Any) -> Any:
    is_driver = frame.f_code.co_name == "await_through"  # It drives its coroutine by hand.
    return frame.f_locals["steps"] if is_driver else getattr(work, "gi_yieldfrom", None)


def _waits_for_a_pool(task: "asyncio.Task[Any]") -> bool:
    callbacks = getattr(getattr(task, "_fut_waiter"), "_callbacks", None) or ()
    return any(getattr(each, "__name__", "") == "_call_check_cancel" for each, _ in callbacks)


class Loop(_EventLoop):  # type: ignore[misc]
    def __init__(self, now_ms: Callable[[], int]) -> None:
        self._now_ms = now_ms
        self.tasks: dict[asyncio.Task[Any], None] = {}  # The unfinished ones, in order.
        self._pool_jobs: set[asyncio.Future[Any]] = set()
        self._polling = _Selector()
        super().__init__(self._polling)
        self.set_debug(False)
        self.set_default_executor(_ThreadPerJob())
        self._clock_resolution = 1e-6

    def time(self) -> float:
        return self._now_ms() / 1000

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> Any:
        """In whole milliseconds. However short a delay is, the clock has moved after it."""
        earliest = self._now_ms() + (when > self.time())
        due_ms = max(math.ceil(min(when, 1e9) * 1000 - 1e-3), earliest)
        return super().call_at(due_ms / 1000, callback, *args, context=context)

    def create_task(self, coro: Any, **options: Any) -> Any:
        task = super().create_task(coro, **options)
        self.tasks[task] = None
        task.add_done_callback(self.tasks.pop)
        return task

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> Any:
        future = super().run_in_executor(executor, func, *args)
        self._pool_jobs.add(future)
        future.add_done_callback(self._pool_jobs.discard)
        return future

    def _write_to_self(self) -> None:
        if self._polling.seconds:
            super()._write_to_self()

    def due_ms(self) -> float:
        """When it next has something to run."""
        if self._ready:
            return 0
        while self._scheduled and self._scheduled[0].cancelled():
            heapq.heappop(self._scheduled)._scheduled = False
            self._timer_cancelled_count -= 1
        return round(self._scheduled[0].when() * 1000) if self._scheduled else math.inf

    def run_round(self, real_seconds: float = 0) -> None:
        self._polling.seconds = real_seconds
        self._thread_id: int | None = threading.get_ident()
        asyncio._set_running_loop(self)
        try:
            self._run_once()
        finally:
            asyncio._set_running_loop(None)
            self._thread_id = None
            self._polling.seconds = 0

    def waits_for_outside(self, has_new_threads: Callable[[], bool]) -> bool:
        """Whether a socket or a thread may be about to wake one of its tasks."""
        if self._pool_jobs:
            return True
        waiting = [task for task in list(self.tasks) if not _waits_virtually(task)]
        return bool(waiting) and (self._polling.has_sockets() or has_new_threads()
                                  or any(map(_waits_for_a_pool, waiting)))

    def shut_down(self) -> None:
        for task in self.tasks:
            task.cancel()
        for _ in range(_CLOSING_ROUNDS):
            if self._ready:
                self.run_round()
        self.set_exception_handler(lambda *_: None)  # Some tasks may refuse to end.
        self.close()
