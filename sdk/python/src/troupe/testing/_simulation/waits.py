"""Lets the clock jump while the test waits, and finds out when a wait cannot end."""

import asyncio
import enum
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

from .failures import Failure
from .world import World

T = TypeVar("T")
# These count `now_ms`, of which a jump takes about 3 s.
_FIRST_MS = 100  # What the test waits for may already exist.
_RECHECK_SECONDS = 15  # A request to an isolated node may take this long to fail.
_HOPELESS_SHARE = 4
_PROJECTION_FACTOR = 24


class Ending(enum.Enum):
    DONE = enum.auto()
    DEADLINE = enum.auto()
    IDLE = enum.auto()
    BUSY = enum.auto()


class Waits:
    def __init__(self, world: World, busy_ms_max: int, faults: Callable[[], list[str]]) -> None:
        self._world = world
        self._busy_ms_max = busy_ms_max
        self._faults = faults

    async def _jump(self, task: "asyncio.Future[Any]", deadline_ms: int | None,
                    is_too_long: Callable[[], bool]) -> Ending:
        world = self._world
        ended: asyncio.Future[Ending] = asyncio.get_running_loop().create_future()
        idle_events = world.idle_events

        def check(_: object = None) -> None:
            if ended.done():
                return
            if task.done():
                ended.set_result(Ending.DONE)
            elif deadline_ms is not None and world.time_ms >= deadline_ms:
                ended.set_result(Ending.DEADLINE)
            elif world.idle_events > idle_events:
                ended.set_result(Ending.IDLE)
            elif is_too_long():
                ended.set_result(Ending.BUSY)

        check()
        task.add_done_callback(check)
        world.waits[check] = deadline_ms
        try:
            return await ended
        finally:
            del world.waits[check]
            task.remove_done_callback(check)

    def _limit(self, deadline_ms: int | None) -> Callable[[], bool]:
        """Towards a deadline, it may go on for longer, unless it would take far too long."""
        world = self._world
        began_ms, began_time_ms = world.now_ms, world.time_ms

        def is_too_long() -> bool:
            spent_ms = world.now_ms - began_ms
            if spent_ms <= self._busy_ms_max or deadline_ms is None:
                return spent_ms > self._busy_ms_max
            share = (world.time_ms - began_time_ms) / (deadline_ms - began_time_ms)
            return spent_ms > share * _PROJECTION_FACTOR * self._busy_ms_max

        return is_too_long

    async def advance(self, duration_ms: int) -> None:
        deadline_ms = self._world.time_ms + duration_ms
        never = asyncio.get_running_loop().create_future()
        if await self._jump(never, deadline_ms, self._limit(deadline_ms)) is Ending.BUSY:
            raise Failure(f"advancing would take too long: {self.explain(Ending.BUSY)}")

    async def settle(self) -> None:
        """Until the workers have had no turn for a moment, and at most for a second."""
        world = self._world
        for _ in range(10):
            began_ms = world.now_ms
            await asyncio.sleep(_FIRST_MS / 1000)
            if world.active_ms <= began_ms:
                return

    async def wait(self, work: Awaitable[T], timeout_ms: int | None,
                   hopeless_ms: Callable[[], int]) -> "tuple[Ending, asyncio.Future[T]]":
        """`hopeless_ms` is for how long nothing has suggested that the work will end."""
        world = self._world
        deadline_ms = None if timeout_ms is None else world.time_ms + timeout_ms
        is_too_long = self._limit(deadline_ms)
        task = asyncio.ensure_future(work)
        try:
            await asyncio.wait([task], timeout=min(_FIRST_MS, timeout_ms or _FIRST_MS) / 1000)
            while True:
                ending = await self._jump(task, deadline_ms, lambda: is_too_long() or (
                    deadline_ms is None and hopeless_ms() > self._busy_ms_max / _HOPELESS_SHARE))
                if ending is not Ending.IDLE:
                    return ending, task
                idle_ms = world.now_ms
                await asyncio.wait([task], timeout=_RECHECK_SECONDS)
                if not task.done() and world.active_ms < idle_ms:
                    return ending, task
        finally:
            if not task.done():
                task.cancel()

    def explain(self, ending: Ending) -> str:
        if ending is Ending.IDLE:
            return "; ".join(self._faults()) or "no message, step or timer is left"
        busiest = self._world.timeline.most_frequent()
        return "; ".join([
            "the app is never idle" + (f", and mostly runs {busiest}" if busiest else ""),
            *self._faults(), "to wait longer, use advance or a timeout, or raise busy_max"])
