"""Shifts the clock during a replay, which in production happens on another day.

That reaches code which `instrumented` does not: libraries, properties and constructors. It covers
`time.time`, `time.time_ns` and `date.today`, which calls the first. Python has no hook for
`datetime.now`.
"""

import contextlib
import threading
import time
from collections.abc import Iterator
from typing import Any

_SHIFT_SECONDS = ((402 * 24 + 13) * 60 + 37) * 60  # Changes every part of a date, and its weekday.


class ShiftedClock:
    """Other threads still get the real time, as does code that keeps this beyond the replay."""

    def __init__(self, name: str, shift: int) -> None:
        self.real = getattr(time, name)
        self.thread: int | None = threading.get_ident()
        self._shift = shift

    def __call__(self) -> Any:
        return self.real() + self._shift * (threading.get_ident() == self.thread)


@contextlib.contextmanager
def shifted() -> Iterator[None]:
    clocks = {name: ShiftedClock(name, _SHIFT_SECONDS * unit)
              for name, unit in (("time", 1), ("time_ns", 10**9))}
    vars(time).update(clocks)
    try:
        yield
    finally:
        for name, clock in clocks.items():
            clock.thread = None
            setattr(time, name, clock.real)
