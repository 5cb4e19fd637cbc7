"""turns: compares the cost of two loads, which take short turns. Independent of what they do.

A shared machine's speed changes within seconds, so only short turns see the same machine. Each load
has processes of its own, and pays for all that they use during the round. So work that they do in
the other's turn, such as writing to the database, is not charged to the other.
"""

import dataclasses
import time
from collections.abc import Callable
from typing import NamedTuple

TURN_SECONDS = 0.1
GROWTH_MAX = 8  # of the count from one turn to the next


class Usage(NamedTuple):
    """CPU time so far, in seconds."""

    nodes: float
    callers: float


class Cost(NamedTuple):
    """Of one request."""

    nodes_us: float
    callers_us: float
    elapsed_us: float


@dataclasses.dataclass
class Load:
    run: Callable[[int], int]  # runs that many requests, and returns how many have completed
    usage: Callable[[], Usage]
    in_flight: int
    count: int = 0  # of the next turn
    # The next three describe the current round.
    requests: int = 0
    seconds: float = 0
    used_before: Usage = Usage(0, 0)

    def begin_round(self) -> None:
        self.requests, self.seconds, self.used_before = 0, 0, self.usage()

    def take_turn(self) -> None:
        count = max(self.count, self.in_flight)
        began = time.monotonic()
        if (completed := self.run(count)) != count:
            raise SystemExit(f"{completed} of {count} requests have completed")
        took = time.monotonic() - began
        self.requests += count
        self.seconds += took
        self.count = round(count * min(TURN_SECONDS / took, GROWTH_MAX))

    def cost(self) -> Cost:
        used = (now - before for now, before in zip(self.usage(), self.used_before))
        return Cost(*(seconds * 1e6 / self.requests for seconds in (*used, self.seconds)))


def run_round(first: Load, second: Load, turns: int) -> tuple[Cost, Cost]:
    """Each takes `turns` turns, in the order ABBA, which cancels a steady change of speed."""
    for load in first, second:
        load.begin_round()
    for turn in range(turns):
        for load in (second, first) if turn % 2 else (first, second):
            load.take_turn()
    return first.cost(), second.cost()
