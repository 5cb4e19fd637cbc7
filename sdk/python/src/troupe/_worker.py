"""The worker's side of the protocol: registers an app, fetches turns and returns their results.

The exchanges have their own thread and event loop, so that leases are renewed whatever a handler
does. Plain handlers run on a pool of threads, and `async` ones on the loop that called `serve`.
Other threads only append to `_ended`; all other state belongs to the exchanges' loop.
"""

import asyncio
import concurrent.futures
import contextlib
import os
import pathlib
import random
import secrets
import socket
import sys
import threading
import time
import traceback
from collections import deque
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from pydantic_core import to_json

from ._connection import Connection, is_transient
from ._errors import Error, locate, log
from ._threads import Threads
from ._turn import Turn

if TYPE_CHECKING:
    from ._app import App

CONCURRENCY_MAX = 8192
_CAPACITY_MAX = 256
_REQUESTS_MAX = 3
_FINISHED_MAX = 4096
_FINISHED_BYTES_MAX = 1 << 20
_WAIT_MS = 1000
_RENEWAL_SECONDS = 0.25
_BLOCKED_SECONDS = 0.25
# After a response, quick handlers get this long to finish, so that one request can return their
# results and ask for more.
_GATHER_SECONDS = 0.002


async def _report_blocking(loop: asyncio.AbstractEventLoop, thread: int) -> None:
    """Logs each line once at which a task keeps the other thread's loop from running."""
    reported = set()
    while True:
        task = asyncio.current_task(loop)
        await asyncio.sleep(_BLOCKED_SECONDS)
        if task and task is asyncio.current_task(loop):
            place = locate(traceback.walk_stack(sys._current_frames()[thread]))
            if place not in reported:
                reported.add(place)
                log.warning("a call blocks the event loop%s, so all async handlers wait; await it, "
                            "or move it to a plain handler", place)


class Worker:
    def __init__(self, app: "App", connection: Connection, concurrency: int,
                 grace_seconds: float) -> None:
        self._app = app
        self._connection = connection
        self._concurrency = concurrency
        self._grace_seconds = grace_seconds
        self._schema = app.schema()
        self._path = f"/workers/v1/{quote(app.name, safe='')}"
        self._name = f"{socket.gethostname()[:64]}.{os.getpid()}.{secrets.token_hex(4)}"
        self._registration = ""
        self._is_removed = False
        self._ready_file = os.environ.get("TROUPE_READY_FILE", "")
        self._handler_loop = asyncio.get_running_loop()
        self._handler_thread = threading.get_ident()
        self._loop = asyncio.new_event_loop()
        self._threads = Threads(self._run_plain)
        self._changed = asyncio.Event()
        self._running: dict[str, Turn] = {}
        self._alone: dict[str, Turn] = {}  # Those of `_running` that wait to run alone.
        self._solo = ""  # The ID of the last turn that ran alone.
        self._ended: deque[Turn] = deque()
        self._is_announced = False
        self._finished: deque[bytes] = deque()
        self._requests: set[asyncio.Task[None]] = set()
        self._polls: set[asyncio.Task[None]] = set()
        self._poll: asyncio.Task[None] | None = None  # The request that waits for turns.
        self._gathering: asyncio.TimerHandle | None = None
        self._renew_at = 0.0
        self._pause_until = 0.0
        self._failures = 0
        self._stop_at: float | None = None
        self._fatal: BaseException | None = None

    async def serve(self) -> None:
        """Returns after `stop`. A cancellation also stops gracefully."""
        outcome: concurrent.futures.Future[None] = concurrent.futures.Future()

        def exchange() -> None:
            try:
                with contextlib.closing(self._loop):
                    self._loop.run_until_complete(self._work())
                outcome.set_result(None)
            except BaseException as error:
                outcome.set_exception(error)

        threading.Thread(target=exchange, name="troupe-worker", daemon=True).start()
        ended = asyncio.wrap_future(outcome)
        try:
            await asyncio.shield(ended)
        except asyncio.CancelledError:
            self.stop()
            await asyncio.shield(ended)
            raise

    def stop(self) -> None:
        """Thread-safe."""
        with contextlib.suppress(RuntimeError):  # It has already stopped.
            self._loop.call_soon_threadsafe(self._begin_stop)

    def _begin_stop(self) -> None:
        if self._stop_at is not None:
            return
        log.info("stopping; running turns: %d", len(self._running))
        self._stop_at = time.monotonic() + self._grace_seconds
        for poll in self._polls:
            poll.cancel()
        self._changed.set()

    async def _work(self) -> None:
        watchdog = asyncio.create_task(_report_blocking(self._handler_loop, self._handler_thread))
        try:
            while self._fatal is None and not self._may_leave():
                self._send_what_is_due()
                pause = max(self._renew_at, self._pause_until) - time.monotonic()
                timer = self._loop.call_later(
                    pause if 0 < pause < _RENEWAL_SECONDS else _RENEWAL_SECONDS, self._changed.set)
                await self._changed.wait()
                self._changed.clear()
                timer.cancel()
                self._collect()
            for request in self._requests:
                request.cancel()
            await asyncio.gather(*self._requests, return_exceptions=True)
            await self._leave()
            if self._fatal:
                raise self._fatal
        finally:
            watchdog.cancel()
            self._threads.close()
            await asyncio.wait([watchdog])
            await self._connection.close()

    def _may_leave(self) -> bool:
        return self._stop_at is not None and (len(self._running) == len(self._alone)
                                              or time.monotonic() >= self._stop_at)

    def _send_what_is_due(self) -> None:
        now = time.monotonic()
        if self._is_removed or now < self._pause_until or len(self._requests) >= _REQUESTS_MAX:
            return
        if not self._registration and self._requests:
            return
        message: dict[str, Any] = {}
        is_solo = self._solo in self._running
        if self._stop_at is None and not self._alone and not is_solo:
            # A request that still waits may also return turns.
            free = self._concurrency - len(self._running)
            if free > 0:
                message = {"capacity": min(_CAPACITY_MAX, (free + 1) // 2),
                           "wait_ms": 0 if self._ready_file else _WAIT_MS}
        elif self._alone and len(self._running) == len(self._alone) and not self._requests:
            message = {"alone": next(iter(self._alone))}
        is_renewal_due = bool(self._running) and now >= self._renew_at
        is_poll_due = "capacity" in message and self._poll is None
        if not (self._finished or is_poll_due or "alone" in message):
            if not is_renewal_due:
                return
            message = {}
        if is_renewal_due:
            message["running"] = list(self._running)
        if now >= self._renew_at:
            self._renew_at = now + _RENEWAL_SECONDS
        finished = self._take_finished()
        request = self._loop.create_task(self._exchange(message, finished))
        request.add_done_callback(lambda _: self._after_exchange(request, finished))
        self._requests.add(request)
        if "capacity" in message:
            self._poll = request
            self._polls.add(request)
        if self._finished:
            self._changed.set()

    def _take_finished(self) -> list[bytes]:
        taken: list[bytes] = []
        size = 0
        while self._finished and len(taken) < _FINISHED_MAX:
            size += len(self._finished[0])
            if taken and size > _FINISHED_BYTES_MAX:
                break
            taken.append(self._finished.popleft())
        return taken

    async def _exchange(self, message: dict[str, Any], finished: list[bytes]) -> None:
        """Empties `finished` once a node has it."""
        endpoint = self._connection.endpoint
        try:
            response = await self._post(endpoint, message, finished)
        except Error as error:
            self._on_error(endpoint, error)
            return
        finished.clear()
        if self._ready_file:
            pathlib.Path(self._ready_file).touch()
            self._ready_file = ""
        if self._failures >= len(self._connection.endpoints):
            log.info("connected to %s", endpoint)
        self._failures = 0
        for identifier in response.get("cancel", ()):
            self._cancel(identifier)
        turns = []
        for each in response["turns"]:
            turn = self._running[each["id"]] = Turn(self._app, each)
            if each.get("alone"):
                self._alone[turn.id] = turn
            else:
                turns.append(turn)
        if message.get("alone") in self._alone:
            self._solo = message["alone"]
            turns.append(self._alone.pop(self._solo))
        self._dispatch(turns)
        if "superseded_by" in response:
            self._on_superseded(f"version {response['superseded_by']} is active")

    def _after_exchange(self, request: "asyncio.Task[None]", unsent: list[bytes]) -> None:
        self._requests.discard(request)
        self._polls.discard(request)
        if self._poll is request:
            self._poll = None
        self._finished.extendleft(reversed(unsent))
        if not request.cancelled() and request.exception():
            self._fatal = request.exception()
        if self._finished or self._fatal:
            self._changed.set()
        if self._gathering is None:
            self._gathering = self._loop.call_later(_GATHER_SECONDS, self._gathered)

    def _gathered(self) -> None:
        # Threads announce no results while turns wait for one of them.
        self._gathering = (self._loop.call_later(_GATHER_SECONDS, self._gathered)
                           if self._threads.waiting else None)
        self._changed.set()

    async def _post(self, endpoint: str, message: dict[str, Any], finished: list[bytes],
                    seconds: float = 1) -> Any:
        async def post() -> Any:
            head = to_json({"worker": self._name, "registration": self._registration, **message})
            body = b'%b,"finished":[%b]}' % (head[:-1], b",".join(finished))
            timeout = seconds + message.get("wait_ms", 0) / 1000 + len(body) / _FINISHED_BYTES_MAX
            reply = await self._connection.request(endpoint, "POST", f"{self._path}/turns", body,
                                                   timeout)
            for problem in reply.body.get("problems", ()):
                log.error("%s", problem)
            return reply.body

        if self._registration:
            try:
                return await post()
            except Error as error:
                if error.code != "not_registered":
                    raise
        is_first = not self._registration
        schema = to_json({**self._schema, "previous": self._registration or None})
        reply = await self._connection.request(endpoint, "PUT", self._path, schema,
                                               15 if is_first else 2)
        self._registration = reply.body["registration"]
        if is_first:
            log.info("serving version %d of %s through %s", self._app.version, self._app.name,
                     endpoint)
        return await post()

    def _on_error(self, endpoint: str, error: Error) -> None:
        if self._is_removed:
            return
        if error.code == "superseded" and self._registration:
            self._on_superseded(error.message)
            return
        if error.code == "unknown_group" and self._registration:
            # If it exited, a supervisor would restart it, which would create the app again.
            log.error("the app was removed, and this worker stays idle: %s", error.message)
            self._is_removed = True
            return
        if not is_transient(error) and error.code not in ("not_registered", "internal"):
            raise error
        if endpoint != self._connection.endpoint:
            return
        self._connection.avoid(endpoint)
        for poll in self._polls - {asyncio.current_task()}:
            poll.cancel()
        self._renew_at = 0
        self._failures += 1
        rounds, position = divmod(self._failures, len(self._connection.endpoints))
        if position == 0:
            self._pause_until = time.monotonic() + min(rounds, 10) * random.uniform(0.025, 0.05)
            if rounds % 100 == 1:
                log.warning("no node accepts this worker, which keeps trying: %s", error)

    def _on_superseded(self, why: str) -> None:
        if self._stop_at is None:
            log.warning("version %d of %s gets no more work: %s", self._app.version,
                        self._app.name, why)
            self._begin_stop()

    async def _leave(self) -> None:
        self._collect()
        for turn in list(self._running.values()):
            self._finished.append(to_json({"id": turn.id, "results": []}))
            self._cancel(turn.id)
        if self._is_removed or not self._registration:
            return
        attempts = len(self._connection.endpoints)
        while attempts and self._fatal is None:
            finished, endpoint = self._take_finished(), self._connection.endpoint
            is_last = not self._finished
            try:
                await self._post(endpoint, {"leaving": is_last}, finished, seconds=6)
                if is_last:
                    return
            except Error as error:
                self._finished.extend(finished)
                self._connection.avoid(endpoint)
                attempts -= 1
                if not attempts and self._finished:
                    log.warning("%d turns will run again: %s", len(self._finished), error)

    def _cancel(self, identifier: str) -> None:
        turn = self._running.pop(identifier, None)
        has_not_started = self._alone.pop(identifier, None) is not None
        if turn is None or has_not_started or turn.is_done:
            return
        log.warning("%s was abandoned: it took too long, or another worker has finished it", turn)
        turn.is_done = True
        with contextlib.suppress(RuntimeError):  # The program has closed its loop.
            self._handler_loop.call_soon_threadsafe(lambda: turn.task and turn.task.cancel())

    def _dispatch(self, turns: list[Turn]) -> None:
        plain: list[Turn] = []
        others: list[Turn] = []
        for turn in turns:
            (others if turn.needs_loop() else plain).append(turn)
        if others:
            self._handler_loop.call_soon_threadsafe(self._start_tasks, others)
        if plain:
            self._threads.submit(plain)

    def _collect(self) -> None:
        self._is_announced = False
        while self._ended:
            turn = self._ended.popleft()
            if self._running.pop(turn.id, None):
                self._finished.append(turn.encoded())

    # These run on the pool's threads and on the handlers' loop.

    def _run_plain(self, turn: Turn) -> None:
        turn.run_plain()
        if not turn.is_done:
            with contextlib.suppress(RuntimeError):
                self._handler_loop.call_soon_threadsafe(self._start_tasks, [turn])
        else:
            self._ended.append(turn)
        if self._ended and not self._threads.waiting and not self._is_announced:
            self._is_announced = True
            self._announce()

    def _start_tasks(self, turns: list[Turn]) -> None:
        for turn in turns:
            turn.task = self._handler_loop.create_task(self._run_async(turn))

    async def _run_async(self, turn: Turn) -> None:
        await turn.run_async()
        if not turn.is_done:
            self._threads.submit([turn])
            return
        self._ended.append(turn)
        if not self._is_announced:
            self._is_announced = True
            self._handler_loop.call_soon(self._announce)  # After the other tasks that are ready.

    def _announce(self) -> None:
        with contextlib.suppress(RuntimeError):  # The worker has stopped.
            self._loop.call_soon_threadsafe(self._changed.set)
