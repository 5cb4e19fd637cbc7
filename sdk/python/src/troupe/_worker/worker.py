"""The worker's side of the protocol: registers an app, fetches turns and returns their results.

The exchanges have their own thread and event loop, so that leases are renewed whatever a handler
does. Plain handlers run on a pool of threads, and `async` ones on the loop that called `serve`.
Other threads only change `_ended` and `_queued`; the rest belongs to the exchanges' loop. The
turns of live runs pass through `_runs` instead of `_running`.
"""

import asyncio
import concurrent.futures
import contextlib
import os
import pathlib
import re
import socket
import threading
from collections import deque
from collections.abc import Iterable
from typing import Any
from urllib.parse import quote, urlencode

from pydantic_core import to_json

from .._definitions.app import AppDefinition
from .._definitions.workflows import RULES_MARKER
from .._errors import Error, log
from .._network.connection import EXACT_JSON, FORWARDED, Connection, is_transient
from .._workflow.live.records import SDK_LEVEL
from .._workflow.live.run import RunTurn
from .._workflow.live.runs import Job, LiveRuns
from .loop_watch import LoopWatch
from .outbox import Batch, Outbox
from .served_types import ServedTypes, list_of_types
from .table_reads import TableReads
from .threads import Threads
from .turn import Turn

CONCURRENCY_MAX = 8192
_SPARE_THREADS = 1024  # For workflows, and for code that still blocks after its timeout.
_CAPACITY_MAX = 256
_REQUESTS_MAX = 3
_LISTED_MAX = 16_384
_LIST_BYTES_MAX = 1 << 19
_LIST_PARTS_MAX = 4
_HINT_MAX = 2000  # A longer turn ID might not fit into a request line.
_CHECKED_BYTES_MAX = 1024
_WAIT_MS = 1000
_RENEWAL_SECONDS = 0.25
_BLOCKED_SECONDS = 1.0
_LEASE_SECONDS = 8.0  # A worker that sends nothing for this long loses its turns.
# How long a node may be silent beyond the wait. For slow links, a timeout doubles it for
# requests of that size, and a response halves it.
_ALLOWANCE_SECONDS = 1.0
_ALLOWANCE_SECONDS_MAX = 16.0
_LARGE_BYTES = 1 << 17  # Each of these gets the allowance once more.
_FORBIDDEN_PAUSE_SECONDS = 2.0
_WARNING_SECONDS = 30.0
_PROXY_FAILURES_MIN = 3  # Before a warning, because a proxy's next node may work.
# Every node would say the same.
_VERDICTS = ("invalid_argument", "refused", "superseded", "too_large")
_RETIRING = ("in C++, with TROUPE_RETIRED_FIELDS", "with Annotated[T, troupe.Retired]")
_NEW_RULES = ("; this SDK changes how runs are cancelled and undone; follow the steps in the "
              "changelog, and raise the app's version")
_TOO_OLD = ("this SDK needs a cluster of 0.6.0 or later whose upgrade is finished; upgrade every "
            "node, then run troupectl finish-upgrade")
_UNKNOWN_TO_OLD_NODES = re.compile(r"\b(json_schemas|live_runs|tables): is unknown")
# After a response, quick handlers get this long to finish, so that one request can return their
# results and ask for more.
_GATHER_SECONDS = 0.002
# That is extended up to this while work is queued, because a request costs as much as dozens of
# quick handlers.
_GATHER_SECONDS_MAX = 0.02


def _refusal(why: str) -> Error:
    """Ends the worker, as a node's own would."""
    error = Error("refused", why)
    error._is_from_node = True
    return error


class _Request:
    """An exchange in flight. It times out when nothing arrives, however long the whole takes."""

    __slots__ = ("endpoint", "message", "batch", "task", "seconds_left", "is_large", "is_receiving",
                 "began")
    task: "asyncio.Task[None]"

    def __init__(self, endpoint: str, message: dict[str, Any], batch: Batch, now: float) -> None:
        self.endpoint = endpoint
        self.message = message
        self.batch = batch  # Emptied once a node has it.
        self.seconds_left = _ALLOWANCE_SECONDS
        self.is_large = self.is_receiving = False
        self.began = now

    def expect(self, seconds: float, is_receiving: bool) -> None:
        self.seconds_left, self.is_receiving = seconds, is_receiving


class Worker:
    def __init__(self, app: AppDefinition, connection: Connection, concurrency: int,
                 grace_seconds: float, max_bytes: int | None, keep_runs: bool,
                 types: ServedTypes | None = None) -> None:
        self._app = app
        self._connection = connection
        app._endpoints.update(connection.endpoints)
        system = self._system = connection.system
        self.clock = system.monotonic
        self._concurrency = concurrency
        self._grace_seconds = grace_seconds
        self._schema = app.schema()
        self._keep_runs = keep_runs and bool(app._workflows)
        self._has_live_runs = False
        self._path = f"/workers/v1/{quote(app.name, safe='')}"
        self._name = f"{socket.gethostname()[:64]}.{os.getpid()}.{system.token_hex(4)}"
        self._registration = ""
        self._is_removed = False
        self._ready_file = os.environ.get("TROUPE_READY_FILE", "")
        self._hints: dict[str, Any] = {"bytes_max": max_bytes} if max_bytes else {}
        if app._workflows:
            self._hints["sdk_level"] = SDK_LEVEL
        if checked := ",".join(name for name, each in app._workflows.items() if each._needs_checks):
            self._hints["check"] = checked if len(checked) <= _CHECKED_BYTES_MAX else "*"
        if served := list_of_types(app, types):
            self._hints["types"] = served
        self._watch = LoopWatch()
        self.handler_loop = self._watch.loop
        self._queued: set[Turn] = set()  # For the handlers' loop. Removing a turn claims it.
        self._is_blocked = False
        self.loop = system.new_loop()
        self._threads: Threads[Turn | Job] = Threads(self._run_job, concurrency + _SPARE_THREADS)
        self._runs = LiveRuns(app, self)
        self._reads = TableReads(self.loop, connection, self._path, self._sender)
        self._changed = asyncio.Event()
        self._running: dict[str, Turn] = {}
        self._alone: dict[str, Turn | RunTurn] = {}  # They wait to run alone.
        self._solo = ""  # The ID of the last turn that ran alone.
        self._ended: deque[Turn | RunTurn] = deque()
        self._is_announced = False
        self._outbox = Outbox()
        self._requests: dict[_Request, None] = {}
        self._poll: _Request | None = None  # The request that waits for turns.
        self._gathering: asyncio.TimerHandle | None = None
        self._renew_at = 0.0
        self._renewals = 0
        self._ticked_at = self._woke_at = self.clock()  # The second: after its leases had ended.
        self._pause_until = 0.0
        self._allowances = {False: _ALLOWANCE_SECONDS, True: _ALLOWANCE_SECONDS}  # By is_large.
        self._failures = 0
        self._rejection: Error | None = None  # By one node, before the first registration.
        self._warned_at: float | None = None
        self._outage = ""  # The code of the error in the last warning, until a success.
        self._active_version: int | None = None  # Only while it stands by.
        self._takes_work = True
        self._stop_at: float | None = None
        self._fatal: BaseException | None = None

    async def serve(self) -> None:
        """Returns after `stop`. A cancellation also stops gracefully."""
        outcome: concurrent.futures.Future[None] = concurrent.futures.Future()

        def exchange() -> None:
            try:
                with contextlib.closing(self.loop):
                    self.loop.run_until_complete(self._work())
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
            self.loop.call_soon_threadsafe(self._begin_stop)

    def _sender(self) -> dict[str, str]:
        return {"worker": self._name, "registration": self._registration}

    def _begin_stop(self) -> None:
        if self._stop_at is not None:
            return
        self._stop_at = self.clock() + self._grace_seconds
        self._take_no_more()
        log.info("stopping; running turns: %d", len(self._running) + len(self._runs.turns))

    def _take_no_more(self) -> None:
        self._takes_work = False
        for request in self._requests:
            # That request may be about to return a turn of a live run.
            if "capacity" in request.message and not request.is_receiving and not self._runs:
                request.task.cancel()
        self._changed.set()

    async def _work(self) -> None:
        ticking = asyncio.create_task(self._tick())
        try:
            while self._fatal is None and not self._may_leave():
                self._send_what_is_due()
                pause = max(self._renew_at, self._pause_until) - self.clock()
                timer = self.loop.call_later(
                    pause if 0 < pause < _RENEWAL_SECONDS else _RENEWAL_SECONDS, self._changed.set)
                await self._changed.wait()
                self._changed.clear()
                timer.cancel()
                self._collect()
            tasks = [request.task for request in self._requests]
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            await self._leave()
            if self._fatal:
                raise self._fatal
        finally:
            ticking.cancel()
            self._threads.close()
            await asyncio.wait([ticking])
            await self._reads.close()
            await self._connection.close()

    async def _tick(self) -> None:
        """Counts ticks instead of reading a clock. A pause of the whole process, such as a call
        that holds the interpreter, is then not taken for a fault of a node or of the loop."""
        while True:
            await asyncio.sleep(_RENEWAL_SECONDS)
            now = self.clock()
            if now - self._ticked_at > _LEASE_SECONDS:
                self._woke_at = now
                self._runs.interrupt_attempts()
            self._ticked_at = now
            for request in self._requests:
                if request.seconds_left <= 0:
                    request.task.cancel()
                    self._scale_allowance(request, 2)
                    why = f"{request.endpoint}: no response in time"
                    self._on_failure(request.endpoint, Error("unreachable", why))
                request.seconds_left -= _RENEWAL_SECONDS
            self._watch.tick(_RENEWAL_SECONDS)
            self._check_handler_loop()
            self._runs.tick(not self._failures and not self._is_blocked, set(self._unsent_ids()))

    def _scale_allowance(self, request: _Request, factor: float) -> None:
        scaled = factor * self._allowances[request.is_large]
        self._allowances[request.is_large] = min(max(_ALLOWANCE_SECONDS, scaled),
                                                 _ALLOWANCE_SECONDS_MAX)

    def _check_handler_loop(self) -> None:
        """While it is blocked, other workers get the turns that have not begun."""
        self._is_blocked = self._watch.blocked_seconds >= _BLOCKED_SECONDS and (
            self._is_blocked or bool(self._queued) or self._runs.needs_loop()
            or any(turn.task and not turn.task.done() for turn in self._running.values()))
        if self._is_blocked:
            self._runs.give_back_queued()
        with contextlib.suppress(KeyError):
            while self._is_blocked:
                self._ended.append(self._queued.pop())

    def _query(self) -> str:
        hints = self._hints
        if self._is_blocked:
            task = self._watch.task
            ids = [turn.id for turn in self._running.values() if task and turn.task is task]
            cause = [each for each in ids + self._runs.turn_of(task) if len(each) <= _HINT_MAX]
            hints = {**hints, "blocked_ms": max(1, int(1000 * self._watch.blocked_seconds)),
                     "blocked_at": self._watch.place[:200], "blocked_turn": "".join(cause)}
        return f"?{urlencode(hints, errors='replace')}" if hints else ""

    def _may_leave(self) -> bool:
        """Only `stop` starts the grace period. A superseded worker waits for its handlers."""
        if self._stop_at is not None and self.clock() >= self._stop_at:
            return True
        return not self._takes_work and not self._running and not self._runs.is_busy

    def _send_what_is_due(self) -> None:
        now = self.clock()
        if self._is_removed or now < self._pause_until:
            return
        if not self._registration and self._requests:
            return
        endpoint = self._connection.endpoint
        current = [each for each in self._requests if each.endpoint == endpoint]
        if len(current) < _REQUESTS_MAX:
            message = self._next_wish()
            batch = self._outbox.take()
            asked = self._poll.message if self._poll and self._poll in current else {}
            if (batch or "alone" in message or "capacity" in message and "capacity" not in asked
                    or "own_runs" in message and not asked):
                current.append(self._start(_Request(endpoint, message, batch, now)))
            if self._outbox.waiting:
                self._changed.set()
        # A renewal has its own request, so that it does not wait for a slow transfer.
        if now >= self._renew_at and len(current) <= _REQUESTS_MAX:
            self._renew_at = now + _RENEWAL_SECONDS
            held = self._held_ids()
            if held or self._is_blocked or any(each.is_receiving for each in current):
                self._start(_Request(endpoint, {"running": held}, [], now))

    def _start(self, request: _Request) -> _Request:
        request.task = self.loop.create_task(self._exchange(request))
        request.task.add_done_callback(lambda _: self._after_exchange(request))
        self._requests[request] = None
        if "wait_ms" in request.message:
            self._poll = request
        return request

    def _is_solo(self) -> bool:
        return self._solo in self._running or self._runs.is_solo

    def _next_wish(self) -> dict[str, Any]:
        if self._takes_work and not self._alone and not self._is_solo():
            # A request that still waits may also return turns.
            free = self.room() - self._runs.load
            if free > 0 and not self._is_blocked and not self._threads.is_exhausted:
                return {"capacity": min(_CAPACITY_MAX, (free + 1) // 2),
                        "wait_ms": 0 if self._ready_file else _WAIT_MS}
        elif self._alone and not self._running and not self._runs.is_busy:
            return {} if self._requests else {"alone": next(iter(self._alone))}
        # Checks of starts and signals also come to a worker that is full.
        checks = ("check" in self._hints and self._has_live_runs and self._takes_work
                  and not self._alone)
        return {"own_runs": True, "wait_ms": _WAIT_MS} if self._runs or checks else {}

    def _unsent_ids(self) -> list[str]:
        batches = (self._outbox.waiting, *(each.batch for each in self._requests))
        return [turn.id for batch in batches for turn, _ in batch]

    def _held_ids(self) -> list[str]:
        """Also those of results, which may take long to arrive. A list that might be too large for
        a proxy is sent in parts, one after another."""
        held = [*self._running, *self._alone, *self._runs.turns, *self._unsent_ids()]
        parts = min(_LIST_PARTS_MAX, 1 + sum(map(len, held)) // _LIST_BYTES_MAX)
        self._renewals += 1
        return [each for each in held if (hash(each) + self._renewals) % parts == 0][:_LISTED_MAX]

    async def _exchange(self, request: _Request) -> None:
        try:
            response = await self._post(request)
        except Error as error:
            self._on_error(request, error)
            return
        if request.batch:
            self._outbox.grow()
        request.batch = []
        self._scale_allowance(request, 0.5)
        if self._ready_file:
            draft = pathlib.Path(f"{self._ready_file}.{self._name}")  # No reader sees it empty.
            draft.write_bytes(to_json({"app": self._app.name, "version": self._app.version}))
            draft.replace(self._ready_file)
            self._ready_file = ""
        self._on_success(request)
        for identifier in response.get("cancel", ()):
            self._cancel(identifier)
        turns = [self._turn_of(each, request) for each in response["turns"]]
        for turn, each in zip(turns, response["turns"]):
            # A run that is live here has been alone since its first turn.
            if each.get("alone") and not each.get("run", {}).get("appends"):
                self._alone[turn.id] = turn
        self._gather()  # Before the first job can end.
        self._dispatch([turn for turn in turns if turn.id not in self._alone])
        if request.message.get("alone") in self._alone:
            self._solo = request.message["alone"]
            self._dispatch([self._alone.pop(self._solo)], is_solo=True)
        active = response.get("active_version")
        if active not in (None, self._active_version):
            log.info("version %d of %s stands by, because version %d is active", self._app.version,
                     self._app.name, active)
        if active or turns:
            self._active_version = active
        if active and active < self._app.version and not self._keep_runs:
            self._runs.leave_after_attempts()
        if "superseded_by" in response and not self._keep_runs:
            self._on_superseded(f"version {response['superseded_by']} is active")

    def _turn_of(self, given: dict[str, Any], request: _Request) -> Turn | RunTurn:
        if "run" in given:
            first = (given["run"].get("records") or [{}])[0]
            if first.get("kind") == "start" and first.get("level", 0) < SDK_LEVEL:
                raise _refusal(_TOO_OLD)
            return RunTurn(given, request.began, self.clock())
        given["has_live_runs"] = self._has_live_runs
        return Turn(self._app, given, self._reads.for_turn(given))

    def _after_exchange(self, request: _Request) -> None:
        del self._requests[request]
        if self._poll is request:
            self._poll = None
        self._outbox.put_back(request.batch)
        if not request.task.cancelled() and request.task.exception():
            self._fatal = request.task.exception()
        if self._outbox.waiting or self._fatal:
            self._changed.set()
        self._gather()

    def _gather(self, until: float | None = None) -> None:
        if self._gathering is None:
            self._gathering = self.loop.call_later(_GATHER_SECONDS, self._gathered,
                                                   until or self.clock() + _GATHER_SECONDS_MAX)

    def _gathered(self, until: float) -> None:
        """Hands over what the pool's threads have held back, even if their next jobs block."""
        self._gathering = None
        is_late = self.clock() >= until
        if self._threads.waiting or self._runs.has_queued:
            self._gather(None if is_late else until)
        if is_late or not (self._gathering and self._threads.waiting):
            self._runs.start_queued()
        if is_late or not self._gathering:
            self._changed.set()

    async def _post(self, request: _Request, is_watched: bool = True) -> Any:
        """Unless `_tick` watches the request, its time is limited as a whole."""
        async def send(method: str, path: str, body: bytes, seconds: float, member: str) -> Any:
            request.is_large = len(body) > _LARGE_BYTES
            seconds += self._allowances[request.is_large] * (1 + len(body) / _LARGE_BYTES)
            reply = await self._connection.request(
                request.endpoint, method, self._path + path, body, seconds, EXACT_JSON,
                progress=request.expect if is_watched else None)
            if not isinstance(reply.body, dict) or member not in reply.body:
                raise Error("internal", f"{request.endpoint}: the response is not from a node")
            if FORWARDED in reply.headers and self._takes_work:
                self._connection.seek_leader(request.endpoint, quote(self._app.name, safe=""))
            return reply.body

        async def post() -> Any:
            head = to_json({**self._sender(), **({"keep_runs": True} if self._keep_runs else {}),
                            **request.message})
            body = b'%b,"finished":[%b]}' % (head[:-1], b",".join(one for _, one in request.batch))
            wait = request.message.get("wait_ms", 0) / 1000 if is_watched else 5
            response = await send("POST", f"/turns{self._query()}", body, wait, "turns")
            for problem in response.get("problems", ()):
                log.error("%s", problem)
            return response

        if self._registration:
            try:
                return await post()
            except Error as error:
                if error.code != "not_registered":
                    raise
        is_first = not self._registration
        schema = {**self._schema, "previous": self._registration or None}
        if self._app._workflows:
            schema["live_runs"] = True
        query = urlencode({"worker": self._name, "filters_types": "true"})
        if self._keep_runs:
            query += "&keep_runs=true"
        while True:
            try:
                response = await send("PUT", f"?{query}", to_json(schema), 14 if is_first else 1,
                                      "registration")
                break
            except Error as error:
                if _UNKNOWN_TO_OLD_NODES.search(error.message):
                    raise _refusal(_TOO_OLD) from None
                if not (error._status == 413 and schema.pop("json_schemas", None)):
                    raise  # Otherwise it may fit without that member, which only serves OpenAPI.
        if not response.get("filters_types"):
            raise _refusal(_TOO_OLD)
        self._has_live_runs = bool(response.get("live_runs"))
        if is_first and not self._has_live_runs:
            self._check_released_engine()
        self._registration = response["registration"]
        if "warning" in response:
            log.warning("%s", response["warning"])
        if is_first:
            log.info("serving version %d of %s through %s", self._app.version, self._app.name,
                     request.endpoint)
        return await post()

    def _check_released_engine(self) -> None:
        cause = (f"version {self._app.version} of {self._app.name} uses the earlier workflow "
                 "engine; raising the version changes that")
        if self._keep_runs:
            raise _refusal(f"keep_runs needs live runs, but {cause}")
        if self._app._workflows:
            log.warning("%s", cause)

    def _on_error(self, request: _Request, error: Error) -> None:
        """Raises it only if it is the cluster's final verdict. A proxy may say anything."""
        if self._is_removed:
            return
        code = error.code if error._is_from_node else ""
        if error._status == 413 and self._registration:
            self._outbox.shrink(request.batch)
        elif code == "superseded" and self._registration:
            self._on_superseded(error.message)
            return
        elif code == "unknown_group" and self._registration:
            # If it exited, a supervisor would restart it, which would create the app again.
            log.error("the app was removed, and this worker stays idle: %s", error.message)
            self._is_removed = True
            return
        elif code in _VERDICTS:
            advice = _NEW_RULES if RULES_MARKER in error.message else ""
            raise Error(code, error.message.replace(*_RETIRING) + advice)
        elif code not in ("", "internal") and not is_transient(error) and not self._registration:
            self._rejection = error  # Such as wrong credentials, unless another node accepts them.
        self._on_failure(request.endpoint, error)

    def _on_success(self, request: _Request) -> None:
        if self._outage and request.began < (self._warned_at or 0):
            return  # A request that was already waiting says nothing about new ones.
        if self._outage:
            log.info("connected to %s", request.endpoint)
        if self._outage == "forbidden":  # Unlike a node behind a proxy, that does not flap.
            self._warned_at = None
        self._failures, self._outage = 0, ""

    def _on_failure(self, endpoint: str, error: Error) -> None:
        if endpoint != self._connection.endpoint:
            return
        self._connection.avoid(endpoint)
        self._renew_at = 0
        self._changed.set()
        self._failures += 1
        rounds, position = divmod(self._failures, len(self._connection.endpoints))
        if position != 0:
            return
        if self._rejection and not self._registration:
            self._fatal = self._rejection
            return
        now = self.clock()
        self._pause_until = now + min(rounds - 1, 10) * self._system.uniform(0.025, 0.05)
        if error.code == "forbidden" and rounds > 1:
            self._pause_until = now + _FORBIDDEN_PAUSE_SECONDS
        is_from_proxy = error._status >= 500 and not error._is_from_node
        if is_from_proxy and self._failures < _PROXY_FAILURES_MIN:
            return
        if self._warned_at is None or now >= self._warned_at + _WARNING_SECONDS:
            self._warned_at, self._outage = now, error.code
            log.warning("no node accepts this worker, which keeps trying: %s", error)

    def _on_superseded(self, why: str) -> None:
        if self._takes_work:
            log.warning("version %d of %s gets no more work: %s; running turns: %d",
                        self._app.version, self._app.name, why,
                        len(self._running) + len(self._runs.turns))
            self._take_no_more()

    async def _leave(self) -> None:
        self._collect()
        for turn in [*self._running.values(), *self._alone.values(), *self._runs.close()]:
            self._outbox.waiting.append((turn, turn.encoded() if isinstance(turn, RunTurn)
                                         else to_json({"id": turn.id, "results": []})))
            self._cancel(turn.id)
        if self._is_removed or not self._registration:
            return
        # Behind a proxy, one endpoint stands for several nodes.
        attempts = max(3, len(self._connection.endpoints))
        while attempts and self._fatal is None:
            batch = self._outbox.take()
            is_last = not self._outbox.waiting
            request = _Request(self._connection.endpoint, {"leaving": is_last}, batch, self.clock())
            try:
                await self._post(request, is_watched=False)
                if is_last:
                    return
            except Error as error:
                if error._status == 413:
                    self._outbox.shrink(batch)
                self._outbox.put_back(batch)
                self._connection.avoid(request.endpoint)
                attempts -= 1
                if not attempts and self._outbox.waiting:
                    log.warning("%d turns will run again: %s", len(self._outbox.waiting), error)

    def _cancel(self, identifier: str) -> None:
        self._alone.pop(identifier, None)
        self._runs.cancel(identifier)
        turn = self._running.pop(identifier, None)
        if turn is None or turn.is_done:
            return
        log.warning("%s was abandoned: it took too long, or another worker has finished it", turn)
        turn.is_done = True
        self._queued.discard(turn)
        with contextlib.suppress(RuntimeError):  # The program has closed its loop.
            self.handler_loop.call_soon_threadsafe(lambda: turn.task and turn.task.cancel())

    def _dispatch(self, turns: list[Turn | RunTurn], is_solo: bool = False) -> None:
        plain: list[Turn] = []
        others: list[Turn] = []
        runs: list[RunTurn] = []
        for turn in turns:
            if isinstance(turn, RunTurn):
                runs.append(turn)
            else:
                self._running[turn.id] = turn
                (others if turn.needs_loop() else plain).append(turn)
        if runs:
            self._runs.take(runs, is_solo)
        if others:
            self._queued.update(others)
            self.handler_loop.call_soon_threadsafe(self._start_tasks, others)
        if plain:
            self._threads.submit(plain)

    def _collect(self) -> None:
        self._is_announced = False
        while self._ended:
            turn = self._ended.popleft()
            if self._running.pop(turn.id, None) or self._runs.turns.pop(turn.id, None):
                self._outbox.add(turn)

    # These run on the pool's threads and on the handlers' loop.

    def submit(self, jobs: Iterable[Job]) -> None:
        self._threads.submit(jobs)

    def finish(self, turn: RunTurn) -> None:
        self._ended.append(turn)

    def was_paused(self, since: float) -> bool:
        """Whether it has been silent for longer than a lease, so that others may have its runs."""
        return self.clock() - self._ticked_at > _LEASE_SECONDS or since < self._woke_at

    def room(self) -> int:
        return self._concurrency - len(self._running)

    def starts_attempts(self) -> bool:
        return self._takes_work and not (self._alone or self._is_blocked or self._is_solo())

    def _run_job(self, job: Turn | Job) -> None:
        following = []
        if isinstance(job, Turn):
            self._run_plain(job)
        else:
            following = job()
        # Waking another thread costs more than a quick job, so the last job does it for all.
        if not (self._gathering and self._threads.waiting):
            self._runs.start_queued()
            expects_more = self._gathering and self._runs.has_queued
            if self._ended and not (self._is_announced or expects_more):
                self._is_announced = True
                self._announce()
        if following:
            self._threads.follow(following)

    def _run_plain(self, turn: Turn) -> None:
        turn.run_plain()
        if not turn.is_done:
            self._queued.add(turn)
            with contextlib.suppress(RuntimeError):
                self.handler_loop.call_soon_threadsafe(self._start_tasks, [turn])
        else:
            self._ended.append(turn)

    def _start_tasks(self, turns: list[Turn]) -> None:
        for turn in turns:
            turn.task = self.handler_loop.create_task(self._run_async(turn))

    async def _run_async(self, turn: Turn) -> None:
        try:
            self._queued.remove(turn)
        except KeyError:  # It was given back while this loop was blocked.
            return
        await turn.run_async()
        if not turn.is_done:
            self._threads.submit([turn])
            return
        self._ended.append(turn)
        if not self._is_announced:
            self._is_announced = True
            self.handler_loop.call_soon(self._announce)  # After the other tasks that are ready.

    def _announce(self) -> None:
        with contextlib.suppress(RuntimeError):  # The worker has stopped.
            self.loop.call_soon_threadsafe(self._changed.set)
