"""Interrupts a plain handler or step that blocks the test's thread permanently.

Nothing else runs meanwhile, so it cannot wait for another handler or for the test, and no virtual
timeout can end it. Only the main thread can be interrupted.
"""

import contextlib
import signal
import sys
import threading
import traceback
from collections.abc import Iterator
from types import FrameType

from ..._errors import locate
from .failures import Failure

_INTERVAL_SECONDS = 0.5
_SECONDS_MIN = 30.0  # A loaded machine must not fail a step whose timeout is short.
_DEBUGGERS = ("bdb", "pdb", "pydevd", "_pydevd_bundle", "debugpy")


class _Watchdog:
    def __init__(self) -> None:
        self.seconds = 0.0  # Counts its own intervals, and so stands still in a stopped process.
        self.deadlines: list[float] = []  # Of the functions that run, the innermost last.
        self._thread: threading.Thread | None = None
        self._problem = ""

    def start(self) -> None:
        is_free = (threading.current_thread() is threading.main_thread()
                   and signal.getsignal(signal.SIGURG) in (signal.SIG_DFL, self._interrupt))
        if is_free and not (self._thread and self._thread.is_alive()):
            signal.signal(signal.SIGURG, self._interrupt)
            self._thread = threading.Thread(target=self._watch, name="troupe-watchdog", daemon=True)
            self._thread.start()

    def _interrupt(self, _: int, frame: FrameType | None) -> None:
        problem, self._problem = self._problem, ""
        if problem and self.deadlines:
            raise Failure(f"a plain function {problem}{locate(traceback.walk_stack(frame))}; in a "
                          "simulation, nothing else runs until it returns, so make it async")

    def _watch(self) -> None:
        main, pause = threading.main_thread().ident or 0, threading.Event()
        earlier, debugged = None, 0.0
        while not pause.wait(_INTERVAL_SECONDS):
            self.seconds += _INTERVAL_SECONDS
            deadlines = self.deadlines[:]
            frame = sys._current_frames().get(main) if deadlines else None
            if frame and any(each.f_globals.get("__name__", "").partition(".")[0] in _DEBUGGERS
                             for each, _ in traceback.walk_stack(frame)):
                debugged = deadlines[0]
            elif frame and deadlines[0] is debugged:  # The next function's may be equal.
                pass
            elif frame and self.seconds > deadlines[-1]:
                self._problem = "has blocked for its whole timeout"
            elif frame and frame is earlier and _is_deadlocked(frame):
                self._problem = "waits for another thread, but there is none"
            if self._problem:
                signal.pthread_kill(main, signal.SIGURG)
            earlier = frame


def _is_deadlocked(frame: FrameType) -> bool:
    if frame.f_code is not threading.Condition.wait.__code__ or threading.active_count() > 2:
        return False
    # A thread that has ended since may have notified it.
    variables = frame.f_locals
    return variables["timeout"] is None and variables.get("waiter") in variables["self"]._waiters


_watchdog = _Watchdog()
start = _watchdog.start


@contextlib.contextmanager
def watching(timeout_ms: int) -> Iterator[None]:
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    # The current interval may be about to end.
    began = _watchdog.seconds + _INTERVAL_SECONDS
    _watchdog.deadlines.append(began + max(timeout_ms / 1000, _SECONDS_MIN))
    try:
        yield
    finally:
        _watchdog.deadlines.pop()
