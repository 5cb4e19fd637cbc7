"""Takes turns between the simulator and the SDK's side: the test's client, and the workers.

Time passes only in the simulator's command `run`, which is sent when nothing here can run. Plain
handlers run outside any event loop, so one that blocks on the simulation drives it in turn.
"""

import asyncio
import contextlib
import functools
import itertools
import math
import random
import threading
import time
from collections import deque
from collections.abc import Callable, Coroutine, Mapping
from typing import Any, TypeVar

from ..._errors import Error
from ..._network.access import Token
from ..._network.connection import Connection, Progress, Reply, reply_of
from ..._system import System
from ..._variables import fresh_context
from ..._workflow.live.loop import RunLoop
from . import watchdog
from .failures import Abandoned
from .loops import Loop, outside_any_loop
from .simulator import Simulator
from .timeline import Timeline

T = TypeVar("T")
_LAST_DAY_MS = 7_258_118_400_000  # The simulator's.
_RUN_MS_MAX = 1000
_ROUNDS_MAX = 1000  # Then time passes, although code polls with `asyncio.sleep(0)`.
# Virtual time stands still for this long while a handler waits for real I/O. Then it passes as
# real time does, so that timeouts work.
_STANDSTILL_SECONDS = 2.0
_POLL_SECONDS = 0.005
_POLL_SECONDS_MAX = 0.05  # The rest of a longer one was no wait, but a breakpoint or a lack of CPU.
_YIELDS_MAX = 100


class Host:
    """Stands for a process: its event loops, its threads' jobs and its connections."""

    def __init__(self, world: "World", name: str) -> None:
        self.name = name
        self.loops: list[Loop] = []
        self.jobs: deque[Callable[[], object]] = deque()
        self.is_paused = False
        self.has_ended = False
        self.is_working: Callable[[], bool] = lambda: False  # On a handler or step.
        self._world = world
        self.loop = self.new_loop()  # For the user's code.

    def new_loop(self) -> Loop:
        self.loops.append(Loop(lambda: self._world.now_ms))
        return self.loops[-1]


class World:
    def __init__(self, simulator: Simulator, start: dict[str, Any]) -> None:
        self.simulator = simulator
        started = simulator.ask({"do": "start", "protocol": 1, **start})
        self.nodes: int = start["nodes"]
        self.now_ms: int = started["now_ms"]
        self.time_ms: int = started["time_ms"]
        self.random = random.Random(start["seed"])
        self.timeline = Timeline(lambda: self.time_ms)
        self.active_ms = 0  # When a worker last got a turn.
        self.failure: BaseException | None = None
        # The test's waits that let the clock jump, each with its limit for the time of day. The
        # keys are called whenever time has passed.
        self.waits: dict[Callable[[], None], int | None] = {}
        self.holds = 0  # Repeats of handlers and steps that have not ended. They forbid jumps.
        self.on_event: Callable[[dict[str, Any]], None] = lambda _: None
        self.idle_events = 0
        self._hosts: list[Host] = []
        self.test = self.add_host("test")
        self.test.is_working = lambda: self.holds > 0
        self._command: dict[str, Any] = {}
        self._numbers = itertools.count(1)
        self._requests: dict[int, asyncio.Future[dict[str, Any]]] = {}
        self._streams: dict[int, Callable[[bytes], None]] = {}  # By request.
        self._calls: dict[asyncio.Task[Any], None] = {}
        self._driving = threading.RLock()
        self._depth = 0
        self._waiting_threads: list[Callable[[], object]] = []
        watchdog.start()
        self._earlier_threads = set(threading.enumerate())
        self._outside_until_ms: float | None = None  # The limit while real I/O is awaited.
        self._polled_at = 0.0
        self._is_closed = False
        self._pumps: set[asyncio.AbstractEventLoop] = set()
        self._awaited: dict[asyncio.Task[Any], asyncio.Future[None]] = {}

    def add_host(self, name: str) -> Host:
        self._hosts.append(Host(self, name))
        return self._hosts[-1]

    def end(self, host: Host) -> None:
        """As with SIGKILL, none of its code runs again before the simulation is closed."""
        host.has_ended = True
        self._command.setdefault("closed", []).append(host.name)

    def fail(self, error: BaseException) -> None:
        """Makes the test's current call raise it."""
        if self.failure is None:
            self.failure = error

    def close(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            with outside_any_loop():
                for host in self._hosts:
                    for loop in host.loops:
                        loop.shut_down()

    # The test waits.

    def own_loop(self) -> Loop | None:
        loop: Any = asyncio._get_running_loop()
        return loop if any(loop in host.loops for host in self._hosts) else None

    def _start(self, work: Coroutine[Any, Any, T]) -> "asyncio.Task[T]":
        if self._is_closed:
            work.close()
            raise RuntimeError("the simulation has been closed")
        task: asyncio.Task[T] = self.test.loop.create_task(work)
        self._calls[task] = None
        task.add_done_callback(self._calls.pop)
        return task

    def block_on(self, work: Coroutine[Any, Any, T]) -> T:
        task = self._start(work)
        try:
            self.run_until(task.done)
        finally:
            task.cancel()
        return task.result()

    def is_driving(self) -> bool:
        return bool(self._depth and getattr(self._driving, "_is_owned")())

    async def call(self, work: Coroutine[Any, Any, T]) -> T:
        """Awaits it from any event loop."""
        if self.own_loop():
            return await work
        loop = asyncio.get_running_loop()
        task = self._start(work)
        ended = self._awaited[task] = loop.create_future()
        if loop not in self._pumps:
            self._pumps.add(loop)
            loop.call_soon(self._pump, loop, 0)
        try:
            await ended
        finally:
            del self._awaited[task]
            task.cancel()
        return task.result()

    def _pump(self, loop: asyncio.AbstractEventLoop, yields: int) -> None:
        """Time passes only once all of the test's tasks wait."""
        if yields < _YIELDS_MAX and getattr(loop, "_ready", True):
            loop.call_soon(self._pump, loop, yields + 1)
            return
        awaited = {task: ended for task, ended in list(self._awaited.items())
                   if ended.get_loop() is loop and not ended.done()}
        if not awaited:
            self._pumps.discard(loop)
            return
        loop.call_soon(self._pump, loop, 0)
        try:
            self.run_until(lambda: any(task.done() for task in awaited))
        except BaseException as error:
            for ended in awaited.values():
                ended.set_exception(error)
        for task, ended in awaited.items():
            if task.done() and not ended.done():
                ended.set_result(None)

    def run_until(self, is_done: Callable[[], object]) -> None:
        if self.own_loop() or isinstance(asyncio._get_running_loop(), RunLoop):
            error = RuntimeError("a workflow or an async function cannot block on the simulation; "
                                 "use its async_client in a handler or step")
            self.fail(error)
            raise error
        if not self._driving.acquire(blocking=False) and self._follow(is_done):
            return
        self._depth += 1
        try:
            with outside_any_loop():
                while True:
                    is_spinning = self._run_ready()
                    if self.failure and self._depth > 1:
                        raise Abandoned
                    if self.failure:
                        failure, self.failure = self.failure, None
                        raise failure
                    if is_done():
                        return
                    self._pass_time(is_spinning)
        finally:
            self._depth -= 1
            self._driving.release()

    def _follow(self, is_done: Callable[[], object]) -> bool:
        """While another thread drives. Returns False once this one has taken its place."""
        self._waiting_threads.append(is_done)
        try:
            while not is_done():
                if self._is_closed:
                    raise Abandoned
                if self._driving.acquire(timeout=_POLL_SECONDS / 10):
                    return False
            return True
        finally:
            self._waiting_threads.remove(is_done)

    # Taking turns.

    def _running(self) -> list[Host]:
        return [host for host in self._hosts if not (host.is_paused or host.has_ended)]

    def _run_ready(self) -> bool:
        """Returns whether there is more."""
        for _ in range(_ROUNDS_MAX):
            has_run = False
            for host in self._running():
                for loop in host.loops:
                    if loop.due_ms() <= self.now_ms and not (host.has_ended or host.is_paused):
                        has_run = True
                        loop.run_round()
                while host.jobs and not (self.failure or host.has_ended or host.is_paused):
                    has_run = True
                    fresh_context().run(host.jobs.popleft())
            if not has_run or self.failure:
                return False
        return True

    def _has_new_threads(self) -> bool:
        return not self._earlier_threads.issuperset(threading.enumerate())

    def _real_limit_ms(self, hosts: list[Host]) -> float:
        """How far virtual time may go without running away from real I/O."""
        outside = [host.loop for host in hosts if host.loop.tasks and host.is_working()
                   and host.loop.waits_for_outside(self._has_new_threads)]
        if not outside or not all(is_done() for is_done in self._waiting_threads[:]):
            self._outside_until_ms = None
            return math.inf
        before, self._polled_at = self._polled_at, time.monotonic()
        if self._outside_until_ms is None:
            self._outside_until_ms = self.now_ms - 1000 * _STANDSTILL_SECONDS
        else:
            self._outside_until_ms += 1000 * min(self._polled_at - before, _POLL_SECONDS_MAX)
        limit_ms = int(self._outside_until_ms)
        if limit_ms <= self.now_ms:
            for loop in outside:
                loop.run_round(_POLL_SECONDS)
        return limit_ms

    def _pass_time(self, is_spinning: bool) -> None:
        hosts = self._running()
        limit_ms = self._real_limit_ms(hosts)
        due = [loop.due_ms() for host in hosts for loop in host.loops]
        if limit_ms <= self.now_ms or min(due) <= self.now_ms and not is_spinning:
            return  # A thread may have woken a task just now.
        until_ms = min([limit_ms, self.now_ms + _RUN_MS_MAX,
                        *(each for each in due if each > self.now_ms)])
        command, self._command = self._command, {}
        command.update(do="run", until_ms=int(until_ms))
        if self.holds or self._depth > 1 or len(self._calls) > max(1, len(self.waits)):
            command["busy"] = True
        if self.waits:
            limits = [each for each in self.waits.values() if each and each > self.time_ms]
            command["until_time_ms"] = min([*limits, _LAST_DAY_MS])
            command["until_idle"] = not limits
        if lines := self.timeline.take_unsent():
            command["log"] = lines
        reply = self.simulator.ask(command)
        self.now_ms, self.time_ms = reply["now_ms"], reply["time_ms"]
        for event in reply["events"]:
            if event["kind"] == "part":
                if receive := self._streams.get(event["id"]):
                    receive(event["body"].encode())
            elif "id" in event:
                if (future := self._requests.pop(event["id"], None)) and not future.done():
                    future.set_result(event)
            elif event["kind"] == "idle":
                self.idle_events += 1
            else:
                self.on_event(event)
        for check in list(self.waits):
            check()

    # Requests.

    async def request(self, request: dict[str, Any], seconds: float | None,
                      receive: Callable[[bytes], None] | None = None) -> dict[str, Any]:
        """Returns the simulator's last event, or an empty one after the timeout. `receive` gets
        the earlier parts of a streamed response."""
        loop = asyncio.get_running_loop()
        number = request["id"] = next(self._numbers)
        future: asyncio.Future[dict[str, Any]] = loop.create_future()
        self._requests[number] = future
        if receive:
            self._streams[number] = functools.partial(_post, loop, receive)
        self._command.setdefault("requests", []).append(request)

        def time_out() -> None:
            if not future.done():
                future.set_result({})

        timer = None if seconds is None else loop.call_later(seconds, time_out)
        try:
            return await future
        finally:
            if timer:
                timer.cancel()
            self._streams.pop(number, None)
            if self._requests.pop(number, None):
                self._command.setdefault("cancel", []).append(number)


def _post(loop: asyncio.AbstractEventLoop, receive: Callable[[bytes], None], part: bytes) -> None:
    """A paused or killed host must not receive anything."""
    loop.call_soon(receive, part)


class SimulatedConnection(Connection):
    def __init__(self, world: World, host: Host, token: Token = "") -> None:
        self._nodes = {f"http://node-{node}": node for node in range(1, world.nodes + 1)}
        super().__init__({"endpoints": "http://node-1", "token": token, "user": ""})
        self.endpoints = list(self._nodes)
        self.endpoint = world.random.choice(self.endpoints)
        self.system = System(lambda: world.now_ms / 1000, world.random.uniform,
                             lambda count: world.random.randbytes(count).hex(), host.new_loop,
                             lambda: world.time_ms / 1000, is_simulated=True)
        self._world = world
        self._host = host

    def with_token(self, token: Token) -> Connection:
        return SimulatedConnection(self._world, self._host, token)

    async def _run_blocking(self, function: Callable[[], T]) -> T:
        """As a job, so that it may block on the simulation."""
        outcome: asyncio.Future[T] = asyncio.get_running_loop().create_future()

        def job() -> None:
            with contextlib.suppress(asyncio.InvalidStateError):
                try:
                    outcome.set_result(function())
                except Exception as error:
                    outcome.set_exception(error)

        self._host.jobs.append(job)
        return await outcome

    async def _send(self, endpoint: str, method: str, path: str, body: bytes | None,
                    seconds: float, token: str, extra: Mapping[str, str] | None,
                    progress: Progress | None = None,
                    receive: Callable[[bytes], None] | None = None) -> Reply:
        if progress:
            progress(seconds, False)
        headers = {"Content-Type": "application/json", **(extra or {})}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        event = await self._world.request(
            {"node": self._nodes[endpoint], "client": self._host.name, "method": method,
             "target": path, "headers": headers, "body": (body or b"").decode()},
            None if progress or receive else seconds, receive)
        if receive and event.get("status") == 200:
            receive(event["body"].encode())
            return Reply(None, event["headers"])
        if event.get("kind") == "response":
            return reply_of(endpoint, event["status"], event["headers"], event["body"].encode())
        if event.get("kind") == "unreachable":
            raise Error("unreachable", f"{endpoint}: the node is down", retriable=True)
        why = "the node has stopped" if event else f"no response in {seconds:.1f} s"
        raise Error("outcome_unknown", f"{endpoint}: {why}")
