"""Watches the event loop of `async` handlers from the worker's own thread."""

import asyncio
import contextlib
import sys
import threading
import traceback

from .._errors import locate, log

_LOGGED_SECONDS = 0.25


class LoopWatch:
    """Create it on the loop that it watches."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.blocked_seconds = 0.0
        self.task: object = None  # The one that blocks, if any.
        self.place = ""  # Such as "shop.py:12 in pay".
        self._thread = threading.get_ident()
        self._has_run = True
        self._logged: set[str] = set()

    def tick(self, seconds: float) -> None:
        """Logs each line once at which a task keeps the loop from running."""
        earlier, self.task = self.task, asyncio.current_task(self.loop)
        if self._has_run:
            self._has_run, self.blocked_seconds = False, 0.0
            with contextlib.suppress(RuntimeError):  # The program has closed its loop.
                self.loop.call_soon_threadsafe(self._note_run)
            return
        self.blocked_seconds += seconds
        frame = sys._current_frames().get(self._thread)
        place = locate(traceback.walk_stack(frame)) if frame else ""
        self.place = place[2:-1]
        if (self.task and self.task is earlier and self.blocked_seconds >= _LOGGED_SECONDS
                and place not in self._logged):
            self._logged.add(place)
            log.warning("a call blocks the event loop%s, so all async handlers wait; await it, "
                        "or move it to a plain handler", place)

    def _note_run(self) -> None:
        self._has_run = True
