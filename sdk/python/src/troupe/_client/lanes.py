"""Lanes, with which the attempts of a command take effect once without a stored key.

See docs/reference/http.md#lanes. A command without the user's key uses a lane, unless its
timeout exceeds five minutes: a shard might then forget the lane before the last retry.

Two processes that share a lane would get each other's results. So a forked process starts with new
lanes, and so does a client that has sent no command for a minute.
"""

from collections import OrderedDict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .. import _forks
from .._system import System

# A shard forgets a lane after 15 minutes. A position's age and a call's timeout stay well below.
POSITION_SECONDS_MAX = 300
CALL_SECONDS_MAX = 300
# After a longer pause, the process may be one of several that were started from a snapshot.
_PAUSE_SECONDS_MAX = 60
# Each tenant has its own. Forgetting one costs its next command a round trip.
_SCOPES_MAX = 10_000


@dataclass(slots=True)
class Lane:
    """Has one call at a time."""

    name: bytes
    pool: "list[Lane]" = field(repr=False, compare=False)  # To which it returns.
    sequence: int = 0


class Lanes:
    """Those of one client. A lane may be used with any shard of any app. Positions belong to a
    scope: an app, or one tenant of an app with a group for each."""

    def __init__(self, system: System) -> None:
        self._system = system
        self._idle: list[Lane] = []
        self._used = 0.0  # The time of the last call.
        # By scope and shard: position and time. The scope that was used last is last.
        self._seen: OrderedDict[str, list[tuple[int, float]]] = OrderedDict()
        _forks.watch(self)

    def after_fork(self) -> object:
        """The parent goes on using its lanes, also those of the calls in flight."""
        self._idle = []
        return None

    def begin(self) -> Lane:
        before, self._used = self._used, self._system.time()
        if abs(self._used - before) > _PAUSE_SECONDS_MAX:
            self._idle = []
        idle = self._idle
        lane = idle.pop() if idle else Lane(self._system.token_hex(16).encode(), idle)
        lane.sequence += 1
        return lane

    def end(self, lane: Lane) -> None:
        lane.pool.append(lane)

    def observe(self, scope: str, position: Sequence[int]) -> None:
        """Keeps the latest position and not the highest, because a restore lowers it."""
        shard, count, number = position
        seen = self._seen.get(scope)
        if seen is None or len(seen) != count:
            seen = self._seen[scope] = [(0, 0)] * count
        self._seen.move_to_end(scope)
        if len(self._seen) > _SCOPES_MAX:
            self._seen.popitem(last=False)
        # The monotonic clock stops while the machine sleeps.
        seen[shard] = number, self._system.time()

    def forget_positions(self) -> None:
        self._seen.clear()

    def positions(self, scope: str) -> list[int]:
        now = self._system.time()
        return [number if abs(now - time) <= POSITION_SECONDS_MAX else 0
                for number, time in self._seen.get(scope, ())]


def could_run(positions: Sequence[int], stale: Mapping[str, Any]) -> bool:
    """Whether an earlier attempt could run with the `positions` that have got a `stale` result."""
    if (stale.get("body") or {}).get("has_position") is False:
        return False
    shard, count, _ = stale["position"]
    return bool(positions[shard]) if len(positions) == count else any(positions)
