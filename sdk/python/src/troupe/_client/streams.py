"""Carries the watches of a client over one request, which is replaced when they change.

See docs/reference/http.md#batches. It neither retries nor reports errors: a subscription just ends,
and its watch then polls. That happens after an error, if the stream breaks or delivers nothing for
13.5 s, or if 256 KiB of its pages wait for its consumer.

A request is replaced only after its first pages have arrived, or 500 ms after its `{}`. If two
streams in a row do not start with `{}` within 2.5 s, each watch uses its own route at that
endpoint: for a minute, and twice as long after each further failure.
"""

import asyncio
from collections import deque
from typing import Any, NamedTuple

from pydantic_core import to_json

from .. import _forks
from .._network.connection import NETWORK_SECONDS, Connection
from .batches import Lines, parse_lines

Page = dict[str, Any]
_WATCHES_MAX = 1024
_BYTES_MAX = 256 << 10  # Of a request, and of the pages that wait for one consumer.
_TIMEOUT_SECONDS = 2
# A node sends each watch a page or an error at least this often.
_SILENCE_SECONDS_MAX = 11 + _TIMEOUT_SECONDS + NETWORK_SECONDS
# A request stays for this multiple of the time until its first pages, so that watches advance.
_HOLD_FACTOR = 3
_HOLD_SECONDS_MAX = 0.5
_FAILURES_MAX = 2
_FALLBACK_SECONDS, _FALLBACK_DOUBLINGS_MAX = 60, 6


class Destination(NamedTuple):
    """A node that has just served a watch, and the token that it has accepted."""

    endpoint: str
    token: str


class Subscription:
    def __init__(self, stream: "_Stream", members: bytes, cursor: str) -> None:
        self.stream: _Stream | None = stream  # None once it has ended.
        self.members = members
        self.cursor = cursor  # Of the last page received.
        self.has_page = False
        self._pages: deque[tuple[Page, int]] = deque()
        self._size = 0
        self._changed: asyncio.Future[None] | None = None

    async def next(self) -> Page | None:
        """A page with events, or None after the last."""
        if self.stream and self.stream.loop is not asyncio.get_running_loop():
            self.end()
        if self.stream and not self._pages:
            self._changed = self.stream.loop.create_future()
            await self._changed
        if not self._pages:
            return None
        page, size = self._pages.popleft()
        self._size -= size
        return page

    def receive(self, page: Page, size: int) -> None:
        if self._size > _BYTES_MAX:
            return self.end()
        self.has_page, self.cursor = True, page["cursor"]
        if page["events"]:
            self._pages.append((page, size))
            self._size += size
            self._wake()

    def end(self) -> None:
        stream, self.stream = self.stream, None
        if stream and not stream.loop.is_closed():
            stream.remove(self)
            self._wake()

    def _wake(self) -> None:
        if self._changed and not self._changed.done():
            self._changed.set_result(None)


class Streams:
    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.open: list[_Stream] = []
        self.tasks: dict[asyncio.Task[None], None] = {}
        # By endpoint: the requests in a row that were rejected or held back by a proxy, and until
        # when it gets no more.
        self._failures: dict[str, tuple[int, float]] = {}
        _forks.watch(self)

    def after_fork(self) -> object:
        for stream in self.open:
            for subscription in stream.subscriptions:
                subscription.stream = None
        inherited = self.open, self.tasks
        self.open, self.tasks = [], {}
        return inherited

    async def close(self) -> None:
        loop = asyncio.get_running_loop()
        for subscription in [each for stream in self.open for each in stream.subscriptions]:
            subscription.end()
        await asyncio.gather(*(task for task in self.tasks if task.get_loop() is loop),
                             return_exceptions=True)

    def is_accepted_by(self, endpoint: str) -> bool:
        count, until = self._failures.get(endpoint, (0, 0))
        return count < _FAILURES_MAX or self.connection.system.monotonic() >= until

    def subscribe(self, members: bytes, cursor: str, to: Destination) -> Subscription:
        """Moves the other watches of its stream to this destination too."""
        loop = asyncio.get_running_loop()
        stream = next((one for one in self.open if one.loop is loop and one.fits(members)), None)
        if stream is None:
            self.open.append(stream := _Stream(self, loop, to))
        return stream.add(members, cursor, to)

    def note_start(self, endpoint: str) -> None:
        self._failures.pop(endpoint, None)

    def note_failure(self, endpoint: str) -> None:
        count = self._failures.get(endpoint, (0, 0))[0] + 1
        seconds = _FALLBACK_SECONDS * 2 ** min(count - _FAILURES_MAX, _FALLBACK_DOUBLINGS_MAX)
        self._failures[endpoint] = count, self.connection.system.monotonic() + seconds


class _Stream:
    def __init__(self, owner: Streams, loop: asyncio.AbstractEventLoop, to: Destination) -> None:
        self.owner = owner
        self.loop = loop
        self.subscriptions: dict[Subscription, None] = {}
        self._size = 0
        self._destination = to
        self._request: _Request | None = None
        self._is_outdated = False
        # The request may not be replaced yet, or its replacement is scheduled.
        self._is_held = False

    def fits(self, members: bytes) -> bool:
        return len(self.subscriptions) < _WATCHES_MAX and self._size + len(members) <= _BYTES_MAX

    def add(self, members: bytes, cursor: str, to: Destination) -> Subscription:
        subscription = Subscription(self, members, cursor)
        self.subscriptions[subscription] = None
        self._size += len(members)
        self._destination = to
        self.replace_request()
        return subscription

    def remove(self, subscription: Subscription) -> None:
        del self.subscriptions[subscription]
        self._size -= len(subscription.members)
        if not self.subscriptions:
            self.owner.open.remove(self)
            if self._request:
                self._request.stop()

    def replace_request(self) -> None:
        self._is_outdated = True
        if not self._is_held:
            self._is_held = True
            self.loop.call_soon(self._send)

    def release(self) -> None:
        self._is_held = False
        if self._is_outdated:
            self.replace_request()

    def _send(self) -> None:
        if self._request:
            self._request.stop()
        self._is_outdated = False
        if self.subscriptions:
            self._request = _Request(self, list(self.subscriptions), self._destination)


class _Request:
    def __init__(self, stream: _Stream, lines: list[Subscription], to: Destination) -> None:
        self._stream = stream
        self._lines = lines
        self._to = to
        self._received = Lines()
        self._unserved = set(range(len(lines)))  # The lines without a first result.
        self._sent = stream.loop.time()
        self._has_started = self._is_stopped = False
        self._is_holding = True
        self._timeout = stream.loop.call_later(_TIMEOUT_SECONDS + NETWORK_SECONDS, self._fail)
        self._hold: asyncio.TimerHandle | None = None
        self._task = stream.loop.create_task(self._exchange(b"".join(
            b'{"watch":"stream",%b,"cursor":%b}\n' % (each.members, to_json(each.cursor))
            for each in lines)))
        stream.owner.tasks[self._task] = None
        self._task.add_done_callback(self._ended)

    def stop(self) -> None:
        self._is_stopped = True
        self._timeout.cancel()
        if self._hold:
            self._hold.cancel()
        self._task.cancel()

    async def _exchange(self, body: bytes) -> None:
        await self._stream.owner.connection.stream(
            self._to.endpoint, f"/actors/v1?timeout_ms={1000 * _TIMEOUT_SECONDS}", body,
            self._to.token, self._receive)

    def _ended(self, task: "asyncio.Task[None]") -> None:
        self._stream.owner.tasks.pop(task, None)
        if not task.cancelled():
            task.exception()  # The polls report it, if it lasts.
        self._fail()

    def _fail(self) -> None:
        if self._is_stopped:
            return
        self.stop()
        if not self._has_started:
            self._stream.owner.note_failure(self._to.endpoint)
        for each in self._lines:
            each.end()
        self._release()

    def _release(self) -> None:
        if self._is_holding:
            self._is_holding = False
            self._stream.release()

    def _hold_for(self, seconds: float) -> None:
        if self._hold:
            self._hold.cancel()
        self._hold = self._stream.loop.call_later(min(seconds, _HOLD_SECONDS_MAX), self._release)

    def _receive(self, data: bytes) -> None:
        complete = self._received.add(data)
        for line in complete.split(b"\n") if complete else ():
            if self._is_stopped:
                return
            if self._has_started:
                self._deliver(line)
            elif line == b"{}":
                self._has_started = True
                self._stream.owner.note_start(self._to.endpoint)
                self._hold_for(_HOLD_SECONDS_MAX)
            else:
                self._fail()
        if not self._is_stopped:
            self._timeout.cancel()
            self._timeout = self._stream.loop.call_later(_SILENCE_SECONDS_MAX, self._fail)

    def _deliver(self, line: bytes) -> None:
        try:
            [result] = parse_lines(line)
            subscription = self._lines[index := result["index"]]
        except (ValueError, LookupError, TypeError):
            # The last line, or else perhaps a page, whose events the next one would skip.
            return self._fail()
        if index in self._unserved:
            self._unserved.remove(index)
            if not self._unserved:
                self._hold_for(_HOLD_FACTOR * (self._stream.loop.time() - self._sent))
        if result["status"] != 200:
            subscription.end()
        elif subscription.stream:
            subscription.receive(result["body"], len(line))
        else:
            self._stream.replace_request()
