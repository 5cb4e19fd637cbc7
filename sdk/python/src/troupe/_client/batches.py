"""Sends the calls that start in one iteration of the event loop as one request.

See docs/reference/http.md#batches. Its users decide about retries. A lone call is a batch of one,
and queries that wait for a run have batches of their own.

Only a node's own error, with `code`, `message` and `retriable`, proves that a request did not run.
After any other failed response, a command keeps its lane or key. An endpoint may be a proxy:

- If it rejects the route with 4xx or 501, or redirects it, the client forgets its positions. For a
  minute, calls that cannot have run in a lane use their own route and a key there. The same holds
  if it fails three times in another way before its first result.
- If it responds with 413, the client halves the size of its batches.
- If it delivers a response in less than a quarter of its `streamed_ms`, it buffers. The client then
  sends batches of one there for a minute.
"""

import asyncio
import copy
import math
from collections import Counter
from typing import Any, Protocol

from pydantic_core import from_json, to_json

from .. import _forks
from .._errors import Error
from .._network.connection import NETWORK_SECONDS, Connection, _error_of
from .lanes import Lane, Lanes

Result = dict[str, Any]  # A line of the response.
_CALLS_MAX = 512
_BYTES_MAX = 256 << 10
# How long an endpoint is remembered as unable to take batches, or to stream their results.
_MEMORY_SECONDS = 60
# A proxy may reject the route with a 5xx status, or by closing the connection.
_FAILURES_MAX = 3


class Sendable(Protocol):
    scope: str  # Of its positions.
    members: bytes  # Of its line, except for the timeout and the lane.
    wait: float
    lane: Lane | None
    positions: list[int] | None  # Set when it is sent, if it has a lane and none.


class BatchRejected(Exception):
    """The batch was rejected for its route or size. Unless a node did that, it may have run."""

    def __init__(self, error: Error) -> None:
        super().__init__(error)
        self.error = error


class Batches:
    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.lanes = Lanes(connection.system)
        self.bytes_max = _BYTES_MAX
        self.open: dict[object, _Batch] = {}
        self.tasks: dict[asyncio.Task[None], None] = {}
        # By endpoint.
        self._rejects_until: dict[str, float] = {}
        self._buffers_until: dict[str, float] = {}
        self._failures: Counter[str] = Counter()
        self._proven: set[str] = set()
        _forks.watch(self)

    def after_fork(self) -> object:
        inherited = self.open, self.tasks
        self.open, self.tasks = {}, {}
        return inherited

    async def close(self) -> None:
        own = [task for task in self.tasks if task.get_loop() is asyncio.get_running_loop()]
        for task in own:
            task.cancel()
        await asyncio.gather(*own, return_exceptions=True)

    def is_accepted_by(self, endpoint: str) -> bool:
        return not self._lasts(self._rejects_until, endpoint)

    async def send(self, call: Sendable, endpoint: str, token: str, seconds: float) -> Result:
        """One attempt. Raises BatchRejected, or Error if the call has no result of its own."""
        loop = asyncio.get_running_loop()
        # A held query would keep the connection of a whole batch of short calls.
        group = loop, endpoint, token, call.wait > 0
        batch = self.open.get(group)
        if (batch is None or len(batch.entries) == _CALLS_MAX
                or batch.size + len(call.members) > self.bytes_max
                or self._lasts(self._buffers_until, endpoint)):
            batch = self.open[group] = _Batch(self, endpoint, token)
            loop.call_soon(batch.start, group)
        future: asyncio.Future[Result] = loop.create_future()
        batch.entries.append((call, seconds, future))
        batch.size += len(call.members)
        try:
            return await future
        except asyncio.CancelledError:
            batch.end_if_unwanted()
            raise

    def note_results(self, endpoint: str) -> None:
        self._proven.add(endpoint)

    def note_rejection(self, endpoint: str) -> None:
        # Without positions, the call that next tries the route cannot run, so it can still fall
        # back to a key.
        self.lanes.forget_positions()
        self._rejects_until[endpoint] = self.connection.system.monotonic() + _MEMORY_SECONDS

    def note_failure(self, endpoint: str) -> None:
        self._failures[endpoint] += 1
        if endpoint not in self._proven and self._failures[endpoint] >= _FAILURES_MAX:
            self.note_rejection(endpoint)

    def note_buffering(self, endpoint: str) -> None:
        """There, a slow call holds back the others' results, so each call goes alone."""
        self._buffers_until[endpoint] = self.connection.system.monotonic() + _MEMORY_SECONDS

    def _lasts(self, until: dict[str, float], endpoint: str) -> bool:
        return endpoint in until and self.connection.system.monotonic() < until[endpoint]


class _Batch:
    def __init__(self, owner: Batches, endpoint: str, token: str) -> None:
        self.entries: list[tuple[Sendable, float, asyncio.Future[Result]]] = []
        self.size = 0
        self._owner = owner
        self._endpoint = endpoint
        self._token = token
        self._futures: list[asyncio.Future[Result]] = []  # By line.
        self._ended = 0  # All futures before this one are done.
        self._task: asyncio.Task[None] | None = None
        self._received = Lines()
        self._first_result: float | None = None  # Its time.

    def start(self, group: object) -> None:
        owner, loop = self._owner, asyncio.get_running_loop()
        if owner.open.get(group) is self:
            del owner.open[group]
        current: dict[str, list[int]] = {}
        sent_at: dict[int, bytes] = {}  # By the identity of a list of positions.
        due: dict[float, list[asyncio.Future[Result]]] = {}
        lines: list[bytes] = []
        for call, seconds, future in self.entries:
            if future.done():
                continue
            lane = b""
            if call.lane:
                if call.positions is None:
                    if call.scope not in current:
                        current[call.scope] = owner.lanes.positions(call.scope)
                    call.positions = current[call.scope]
                positions = sent_at.get(id(call.positions))
                if positions is None:
                    positions = to_json(call.positions)
                    sent_at[id(call.positions)] = b"%d" % len(lines)
                lane = b'"lane":"%b","sequence":%d,"positions":%b,' % (
                    call.lane.name, call.lane.sequence, positions)
            lines.append(b'{"timeout_ms":%d,%b%b}\n' % (math.ceil(seconds * 1000), lane,
                                                        call.members))
            self._futures.append(future)
            due.setdefault(seconds + call.wait + NETWORK_SECONDS, []).append(future)
        self.entries = []
        if not lines:
            return
        timers = [loop.call_later(seconds, self._time_out, seconds, futures)
                  for seconds, futures in due.items()]

        def end(task: "asyncio.Task[None]") -> None:
            owner.tasks.pop(task, None)
            for timer in timers:
                timer.cancel()
            self._fail(None if task.cancelled() else task.exception())

        self._task = loop.create_task(self._exchange(b"".join(lines)))
        owner.tasks[self._task] = None
        self._task.add_done_callback(end)

    def end_if_unwanted(self) -> None:
        if self._task and self._is_over():
            self._task.cancel()

    def _is_over(self) -> bool:
        while self._ended < len(self._futures) and self._futures[self._ended].done():
            self._ended += 1
        return self._ended == len(self._futures)

    def _time_out(self, seconds: float, futures: list["asyncio.Future[Result]"]) -> None:
        for future in futures:
            if not future.done():
                future.set_exception(
                    Error("outcome_unknown", f"{self._endpoint}: no response in {seconds:.1f} s"))
        self.end_if_unwanted()

    def _fail(self, why: BaseException | None) -> None:
        if self._is_over():
            return
        why = why or Error("outcome_unknown", f"{self._endpoint}: the response has ended early")
        for future in self._futures:
            if not future.done():
                # An exception holds its traceback, so each call needs its own.
                future.set_exception(copy.copy(why) if isinstance(why, Error) else why)

    async def _exchange(self, body: bytes) -> None:
        owner, endpoint = self._owner, self._endpoint
        try:
            await owner.connection.stream(endpoint, "/actors/v1", body, self._token, self._receive)
        except Error as error:
            if error._status == 413:
                if len(self._futures) == 1:
                    raise
                owner.bytes_max = min(owner.bytes_max, self.size // 2)
                raise BatchRejected(error) from None
            if _rejects_route(error):
                owner.note_rejection(endpoint)
                raise BatchRejected(error) from None
            if not error.retriable and not error._is_from_node:
                owner.note_failure(endpoint)
            raise
        if self._first_result is None:
            owner.note_failure(endpoint)

    def _receive(self, data: bytes) -> None:
        futures, now = self._futures, self._owner.connection.system.monotonic()
        for result in parse_lines(self._received.add(data)):
            if not _is_result(result, len(futures)):
                self._check_streaming(result, now)
                continue
            if self._first_result is None:
                self._first_result = now
                self._owner.note_results(self._endpoint)
            if not (future := futures[result["index"]]).done():
                future.set_result(result)

    def _check_streaming(self, trailer: object, now: float) -> None:
        if (isinstance(trailer, dict) and self._first_result is not None
                and now - self._first_result < trailer.get("streamed_ms", 0) / 4000):
            self._owner.note_buffering(self._endpoint)


class Lines:
    """Splits a response that arrives in parts."""

    def __init__(self) -> None:
        self._incomplete: list[bytes] = []

    def add(self, data: bytes) -> bytes:
        """Returns the lines that are complete now, without the last line ending."""
        lines, end, rest = data.rpartition(b"\n")
        if not end:
            self._incomplete.append(rest)
            return b""
        lines, self._incomplete = b"".join([*self._incomplete, lines]), [rest]
        return lines


def parse_lines(lines: bytes) -> list[Any]:
    """Leaves out a line that is not JSON."""
    try:
        parsed: list[Any] = from_json(b"[%b]" % lines.replace(b"\n", b","))
        return parsed
    except ValueError:
        each = lines.split(b"\n")
        return [one for line in each for one in parse_lines(line)] if len(each) > 1 else []


def _is_result(line: object, count: int) -> bool:
    return (isinstance(line, dict) and type(line.get("status")) is int
            and type(line.get("index")) is int and 0 <= line["index"] < count)


def _rejects_route(error: Error) -> bool:
    """A proxy may, or may change the request so that a node does."""
    if error._is_from_node:
        return error._status in (404, 405, 431)
    return error._status == 501 or 300 <= error._status < 500 and error._status not in (408, 429)


def failure_in(endpoint: str, result: Result) -> Error:
    error = _error_of(endpoint, result["status"], to_json(result.get("body")))
    error._is_from_node, error._is_result = True, "cursor" in result
    return error
