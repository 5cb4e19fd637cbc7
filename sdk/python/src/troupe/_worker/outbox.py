"""The results that a worker has not delivered yet, and how many of them fit into one request."""

from collections import deque
from typing import Protocol

from .._errors import log


class Turn(Protocol):
    """Of an actor or of a live run."""

    id: str
    rejections: int

    def encoded(self) -> bytes: ...
    def keep_first_result(self) -> bool: ...
    def fail_first_item(self, problem: str) -> None: ...


Batch = list[tuple[Turn, bytes]]

_TURNS_MAX = 4096
# Proxies often accept 1 MiB.
_BYTES_MAX = 1 << 19
_BYTES_MIN = 1 << 14
_REJECTIONS_MAX = 3


class Outbox:
    def __init__(self) -> None:
        self.waiting: deque[tuple[Turn, bytes]] = deque()
        self._bytes_max = _BYTES_MAX

    def add(self, turn: Turn) -> None:
        self.waiting.append((turn, turn.encoded()))

    def take(self) -> Batch:
        taken: Batch = []
        size = 0
        while self.waiting and len(taken) < _TURNS_MAX:
            size += len(self.waiting[0][1])
            if taken and size > self._bytes_max:
                break
            taken.append(self.waiting.popleft())
        return taken

    def put_back(self, batch: Batch) -> None:
        self.waiting.extendleft(reversed(batch))

    def grow(self) -> None:
        """After a delivery, because the proxy's limit may have been raised."""
        self._bytes_max = min(_BYTES_MAX, self._bytes_max + self._bytes_max // 64)

    def shrink(self, batch: Batch) -> None:
        """For a batch that was too large. A result that cannot be sent even alone becomes an error,
        or its actor would wait for ever."""
        size = sum(len(encoded) for _, encoded in batch)
        if size < _BYTES_MIN:  # Then something else was too large, or the proxy is misconfigured.
            return
        self._bytes_max = max(_BYTES_MIN, min(self._bytes_max, size // 2))
        if len(batch) > 1:
            return
        turn = batch[0][0]
        turn.rejections += 1
        if turn.keep_first_result() or turn.rejections < _REJECTIONS_MAX:
            batch[0] = turn, turn.encoded()
            return
        problem = (f"its result and state have {size} bytes as JSON, which a proxy rejects with "
                   "status 413; raise the proxy's limit for request bodies to 16 MiB")
        turn.fail_first_item(problem)
        log.error("%s failed: %s", turn, problem)
        batch[0] = turn, turn.encoded()
