"""Finds the endpoint whose node leads an app.

A node that leads none of the app's shards adds `Troupe-Forwarded: true` to its response. After one
such response, or four in a row for a client, the SDK sends `GET /actors/v1?leads=APP` to its other
endpoints. Later requests go to the first that returns {"leads":true}. No response names an address,
so only the given endpoints are used. Requests in flight finish at the former node, and their
failure does not move the SDK again.

The SDK uses one node at a time, so that calls can share a batch. A client may call several apps,
and a rare command to one must not move it from the leader of a busy one. End users' clients,
workers of an inactive version and simulations do not search.

The search runs in the background, so that no request waits for an endpoint that is down.
"""

import asyncio
import math
from collections.abc import Callable, Coroutine, Iterable
from typing import Any

# The pause between searches doubles, because behind load balancers none has a lasting effect.
_PAUSE_SECONDS = 1.0
_PAUSE_SECONDS_MAX = 32.0


class LeaderSearch:
    def __init__(self) -> None:
        self._probes: set[asyncio.Task[None]] = set()
        self.hints = 0
        self._pause = _PAUSE_SECONDS
        self._next_at = -math.inf

    def note_hint(self, now: float, hints_min: int) -> bool:
        """Counts a response of a node that does not lead. Returns whether to search now."""
        self.hints += 1
        if self.hints < hints_min or now < self._next_at:
            return False
        is_repeat = now < self._next_at + _PAUSE_SECONDS_MAX
        self._pause = min(2 * self._pause, _PAUSE_SECONDS_MAX) if is_repeat else _PAUSE_SECONDS
        self.hints, self._next_at = 0, now + self._pause
        return True

    def start(self, endpoints: Iterable[str],
              probe: Callable[[str], Coroutine[Any, Any, None]]) -> None:
        for endpoint in endpoints:
            task = asyncio.create_task(probe(endpoint))
            self._probes.add(task)
            task.add_done_callback(self._probes.discard)

    async def close(self) -> None:
        for task in self._probes:
            task.cancel()
        if self._probes:
            await asyncio.wait(self._probes)
