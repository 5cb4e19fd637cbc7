"""A worker's live runs: routes their turns, bounds their number, and runs their attempts.

`take`, `cancel`, `tick` and `close` run on the exchanges' loop, which owns `turns` and the table
of runs. Runs call the rest from pool threads.
"""

import asyncio
import contextlib
import math
import threading
from collections import OrderedDict, deque
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Protocol

from ..._definitions.app import AppDefinition
from ..._definitions.workflows import WorkflowType
from ..._errors import log
from .executions import GRACE_MS, Execution
from .run import LiveRun, RunTurn

# Runs on a pool thread, and returns the jobs that follow from it.
Job = Callable[[], "list[Job]"]
IDLE_RUNS_MAX = 4096
# In ticks of 250 ms, which count only while the cluster responds.
_IDLE_TICKS_MAX = 40  # By then, the server would give the run to any worker.
_EXPECTING_TICKS_MAX = 120  # A run that gets no turn for so long was taken over or terminated.
_STARVED_TICKS_MAX = 4  # Then another worker may have room for the run's attempts.
_CHECK_SECONDS_MIN, _CHECK_SECONDS_MAX = 0.01, 10.0  # Between two searches for timeouts.


class Host(Protocol):
    loop: asyncio.AbstractEventLoop
    handler_loop: asyncio.AbstractEventLoop
    clock: Callable[[], float]

    def submit(self, jobs: Iterable[Job]) -> None: ...
    def finish(self, turn: RunTurn) -> None: ...
    def was_paused(self, since: float) -> bool: ...
    def room(self) -> int: ...
    def starts_attempts(self) -> bool: ...


class LiveRuns:
    def __init__(self, app: AppDefinition, worker: Host) -> None:
        self.turns: dict[str, RunTurn] = {}  # Until they are finished.
        self.executions: dict[Execution, None] = {}
        self.solo: LiveRun | None = None  # The last run that ran alone.
        self.finish, self.clock, self.was_paused = worker.finish, worker.clock, worker.was_paused
        self.new_run: Callable[[LiveRuns, WorkflowType[..., Any], RunTurn], LiveRun] = LiveRun
        self._app = app
        self._worker = worker
        self._runs: OrderedDict[tuple[str, str], LiveRun] = OrderedDict()  # The oldest turn first.
        self._expecting: set[LiveRun] = set()
        self._starved: dict[LiveRun, None] = {}
        self._reserving = threading.Lock()
        self._queued: set[Execution] = set()  # For the handlers' loop. Removing one claims it.
        self._unstarted: deque[Execution] = deque()
        self._is_starting = False
        self._check_at = math.inf
        self._check: asyncio.TimerHandle | None = None

    def __bool__(self) -> bool:
        return bool(self._runs)

    @property
    def is_busy(self) -> bool:
        return bool(self.turns or self._expecting)

    @property
    def is_solo(self) -> bool:
        return self.solo is not None and not self._is_idle(self.solo)

    @property
    def load(self) -> int:
        return max(len(self.turns), len(self.executions), len(self._expecting))

    def take(self, turns: list[RunTurn], is_solo: bool = False) -> None:
        jobs: list[Job] = []
        if not self.is_solo:
            self.solo = None
        for turn in turns:
            given, address = turn.data["run"], turn.address
            self.turns[turn.id] = turn
            run = self._runs.get(address)
            if run:
                self.turns.pop(run.latest.id, None)
                if not given["appends"] or given["owner"] != run.owner or run.is_dropped:
                    jobs.append(self._drop(run))
                    run = None
            if run is None and not given["appends"]:
                run = self.new_run(self, self._app._workflows[address[0]], turn)
                self._runs[address] = run
            if run is None:
                jobs.append(partial(self._release, turn))
                continue
            if is_solo:
                self.solo = run
            self._runs.move_to_end(address)
            run.latest, run.idle_ticks = turn, 0
            run.post_turn(turn)
            jobs.append(partial(self._drain, run))
        self._worker.submit(jobs + self._evict())

    def _release(self, turn: RunTurn) -> list[Job]:
        self.finish(turn)
        return []

    def _drop(self, run: LiveRun) -> Job:
        del self._runs[run.address]
        self.turns.pop(run.latest.id, None)
        self.forget(run)
        run.abort()
        return partial(self._drain, run)

    def _is_idle(self, run: LiveRun) -> bool:
        return run.latest.id not in self.turns and run not in self._expecting

    def _evict(self) -> list[Job]:
        jobs: list[Job] = []
        for _ in range(len(self._runs) - IDLE_RUNS_MAX - len(self.turns) - len(self._expecting)):
            run = next(iter(self._runs.values()))
            if self._is_idle(run):
                jobs.append(self._drop(run))
            else:
                self._runs.move_to_end(run.address)
        return jobs

    def cancel(self, identifier: str) -> None:
        turn = self.turns.pop(identifier, None)
        if turn and (run := self._runs.get(turn.address)) and run.latest is turn:
            if run.executions:
                log.warning("%s was terminated or taken over; its attempts are abandoned", turn)
            self._worker.submit([self._drop(run)])

    def tick(self, is_connected: bool, unsent: set[str]) -> None:
        """`unsent` has the finished turns that no node has received yet."""
        jobs: list[Job] = []
        for run in list(self._runs.values()):
            if run.latest.id not in self.turns:
                run.idle_ticks += is_connected and run.latest.id not in unsent
                ticks_max = _EXPECTING_TICKS_MAX if run in self._expecting else _IDLE_TICKS_MAX
                if run.idle_ticks > ticks_max or run.is_dropped:
                    jobs.append(self._drop(run))
            elif not run.executions and (run in self._starved or self.is_draining(run)):
                run.idle_ticks += 1
                if run.idle_ticks > _STARVED_TICKS_MAX or self.is_draining(run):
                    run.is_leaving = True
                    run.poke()
                    jobs.append(partial(self._drain, run))
        self._worker.submit(jobs + self._feed())

    def leave_after_attempts(self) -> None:
        """After an operator has gone back: the running attempts finish, and no others follow."""
        for run in self._runs.values():
            if run.executions:
                run.is_leaving = True

    def interrupt_attempts(self) -> None:
        """After a pause that has outlasted the leases."""
        for execution in list(self.executions):
            if execution.has_run_code and not execution.is_over:
                execution.interrupt()
                self.schedule(execution.run)

    def close(self) -> list[RunTurn]:
        """Drops all runs, and returns turns that give up those that have one."""
        turns = [RunTurn(turn.data, 0, 0) for turn in self.turns.values()]
        self._worker.submit([self._drop(run) for run in list(self._runs.values())])
        self.turns.clear()
        return turns

    # The handlers' loop may be blocked.

    def needs_loop(self) -> bool:
        return bool(self._queued) or any(each.task for each in list(self.executions))

    def give_back_queued(self) -> None:
        for execution in list(self._queued):
            if not execution.has_run_code and self._claim(execution):
                execution.give_back("the worker's event loop was blocked")
                self.schedule(execution.run)

    def turn_of(self, task: object) -> list[str]:
        return [each.run.latest.id for each in list(self.executions) if task and each.task is task]

    # Runs call these.

    def is_draining(self, run: LiveRun) -> bool:
        return not self._worker.starts_attempts() and run is not self.solo

    def expect_turn(self, run: LiveRun, expects: bool) -> None:
        if expects:
            self._expecting.add(run)
        else:
            self._expecting.discard(run)

    def forget(self, run: LiveRun) -> None:
        self._expecting.discard(run)
        with self._reserving:
            self._starved.pop(run, None)

    def reserve(self, execution: Execution) -> bool:
        with self._reserving:
            has_room = len(self.executions) < self._worker.room()
            if has_room:
                self.executions[execution] = None
                self._starved.pop(execution.run, None)
            else:
                self._starved[execution.run] = None
            return has_room

    def free(self, execution: Execution) -> None:
        self._queued.discard(execution)
        self.executions.pop(execution, None)

    def schedule(self, run: LiveRun) -> None:
        self._worker.submit([partial(self._drain, run)])

    # Attempts.

    def _drain(self, run: LiveRun) -> list[Job]:
        begun = run.drain()
        jobs = self._feed()
        for execution in begun:
            assert execution.deadline
            if execution.deadline < self._check_at:
                self._check_at = execution.deadline
                self._call(self._worker.loop, self._check_timeouts)
            if execution.is_async:
                self._queue(execution)
            else:
                jobs.append(partial(self._run_plain, execution))
        return jobs

    def _feed(self) -> list[Job]:
        """Lets the run that has waited longest use the room. It passes on what it leaves."""
        if not self._starved or len(self.executions) >= self._worker.room():
            return []
        with self._reserving:
            run = next(iter(self._starved), None)
            if run is None:
                return []
            del self._starved[run]
        run.poke()
        return [partial(self._drain, run)]

    def _run_plain(self, execution: Execution) -> list[Job]:
        if execution.run_plain():
            return self._drain(execution.run)
        self._queue(execution)
        return []

    def _queue(self, execution: Execution) -> None:
        self._queued.add(execution)
        self._unstarted.append(execution)

    @property
    def has_queued(self) -> bool:
        return bool(self._queued)

    def start_queued(self) -> None:
        """Wakes the handlers' loop for the `async` attempts that jobs have queued. Thread-safe."""
        if self._unstarted and not self._is_starting:
            self._is_starting = True
            self._call(self._worker.handler_loop, self._start_tasks)

    def _claim(self, execution: Execution) -> bool:
        try:
            self._queued.remove(execution)
        except KeyError:
            return False
        return True

    def _start_tasks(self) -> None:
        self._is_starting = False
        while self._unstarted:
            execution = self._unstarted.popleft()
            execution.start_task(self._worker.handler_loop, self._run_async(execution))

    async def _run_async(self, execution: Execution) -> None:
        if self._claim(execution):
            await execution.run_async()
            execution.task = None
            self.schedule(execution.run)
        else:
            execution.discard()

    def _check_timeouts(self) -> None:
        if self._check:
            self._check.cancel()
        self._check_at = math.inf  # An attempt that begins during the scan calls again.
        now = self.clock()
        following = now + _CHECK_SECONDS_MAX
        for execution in list(self.executions):
            if execution.deadline is None or execution.is_over and not execution.is_overdue:
                continue
            due = execution.deadline + execution.is_overdue * GRACE_MS / 1000
            if due > now:
                following = min(following, due)
                continue
            if execution.is_overdue:
                log.warning("%s has not returned, and no longer counts for its limit", execution)
                execution.leave_code()
            elif not execution.is_over:
                execution.time_out()
            self.schedule(execution.run)
        self._check_at = following
        self._check = self._worker.loop.call_later(max(following - now, _CHECK_SECONDS_MIN),
                                                   self._check_timeouts)

    @staticmethod
    def _call(loop: asyncio.AbstractEventLoop, callback: Callable[[], None]) -> None:
        with contextlib.suppress(RuntimeError):  # It has closed.
            loop.call_soon_threadsafe(callback)
