"""What the checker's rules report, and the margins that they allow."""

from collections.abc import Iterator
from typing import NamedTuple

LATENCY_MS = 1000  # Without a crash, a commit reaches the workers within this time.


class Violation(NamedTuple):
    what: str  # Without keys or values, so that shrinking recognizes it.
    key: str = ""  # Of the run or actor.
    part: str = ""  # The ID of the step or message.
    detail: str = ""


Violations = Iterator[Violation]
