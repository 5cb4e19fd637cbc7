"""One watch. It polls, which retries and reports errors, and joins the client's stream once a poll
has succeeded. So a watch that is denied, failing or behind does not disturb the others.
"""

import asyncio
import functools
from collections.abc import Awaitable, Callable
from typing import Any

from pydantic_core import to_json

from .._network.connection import NETWORK_SECONDS, Reply
from .batches import Batches, BatchRejected, failure_in
from .lanes import Lane
from .streams import Destination, Page, Streams, Subscription

Attempt = Callable[[str, float], Awaitable[Reply]]  # Takes an endpoint and a timeout.
_FIRST_WAIT_MS = 250  # Many watches end within this time, and then never change the stream.
_PAGE_EVENTS = 100  # A node's default. A watch that gets as many is behind.
_REJOIN_PAUSE_SECONDS = 0.5  # After a stream has dropped a watch at once.


class _Poll:
    """As a line of a batch."""

    scope = ""
    wait = _FIRST_WAIT_MS / 1000
    lane: Lane | None = None
    positions: list[int] | None = None

    def __init__(self, members: bytes, cursor: str | None) -> None:
        self.members = b'"watch":"poll",%b,"wait_ms":%d,"cursor":%b' % (
            members, _FIRST_WAIT_MS, to_json(cursor))


class Watch:
    def __init__(self, batches: Batches, streams: Streams, members: dict[str, str],
                 cursor: str | None, retry: Callable[[Attempt], Awaitable[Reply]],
                 alone: Callable[[str | None], Attempt]) -> None:
        """`alone` polls after a cursor on the watch's own route."""
        self._batches = batches
        self._streams = streams
        self._members = to_json(members)[1:-1]
        self._cursor = cursor
        self._retry = retry
        self._alone = alone
        self._subscription: Subscription | None = None
        self._destination: Destination | None = None

    async def next(self) -> list[Any]:
        """The next events, or none."""
        page = await self._from_stream() or (await self._retry(self._attempt)).body
        self._cursor = page["cursor"]
        events: list[Any] = page["events"]
        return events

    def close(self) -> None:
        if self._subscription:
            self._subscription.end()

    async def _from_stream(self) -> Page | None:
        if self._destination and self._cursor is not None:
            self._subscription = self._streams.subscribe(self._members, self._cursor,
                                                         self._destination)
            self._destination = None
        if not (subscription := self._subscription):
            return None
        if page := await subscription.next():
            return page
        self._subscription, self._cursor = None, subscription.cursor
        if not subscription.has_page:
            await asyncio.sleep(_REJOIN_PAUSE_SECONDS)
        return None

    async def _attempt(self, endpoint: str, seconds: float) -> Reply:
        if self._batches.is_accepted_by(endpoint) and self._streams.is_accepted_by(endpoint):
            if reply := await self._batches.connection.authorized(
                    endpoint, seconds + NETWORK_SECONDS,
                    functools.partial(self._poll_in_batch, endpoint, seconds)):
                return reply
        return await self._alone(self._cursor)(endpoint, seconds)

    async def _poll_in_batch(self, endpoint: str, seconds: float, token: str) -> Reply | None:
        try:
            result = await self._batches.send(_Poll(self._members, self._cursor), endpoint, token,
                                              seconds)
        except BatchRejected:
            return None
        if result["status"] == 400:  # The node may not know the line's members.
            return None
        if result["status"] >= 300:
            raise failure_in(endpoint, result)
        if len(result["body"]["events"]) < _PAGE_EVENTS:
            self._destination = Destination(endpoint, token)
        return Reply(result["body"], {})
