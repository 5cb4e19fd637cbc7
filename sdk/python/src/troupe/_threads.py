"""A thread pool for jobs that are usually quick, but may block for any time.

A standard pool wakes a thread for each job, which costs several times as much as a quick handler.
Here a thread takes jobs until none is left, and keeps one more thread awake. That one gets the
interpreter when the first blocks, and then does the same. The caller bounds the number of jobs.
"""

import threading
from collections import deque
from collections.abc import Callable, Iterable
from typing import Generic, TypeVar

from ._errors import log

T = TypeVar("T")


class Threads(Generic[T]):
    def __init__(self, run: Callable[[T], None]) -> None:
        self.waiting: deque[T] = deque()
        self._run = run
        self._lock = threading.Lock()
        self._idle: list[threading.Lock] = []
        self._is_waking = False
        self._is_closed = False

    def submit(self, jobs: Iterable[T]) -> None:
        self.waiting.extend(jobs)
        self._wake()

    def close(self) -> None:
        """Lets every thread end after its job."""
        with self._lock:
            self._is_closed = True
            while self._idle:
                self._idle.pop().release()

    def _wake(self) -> None:
        with self._lock:
            if self._is_waking or not self.waiting:
                return
            self._is_waking = True
            if self._idle:
                self._idle.pop().release()
                return
        try:
            # A daemon, so that a handler that hangs cannot keep the process alive.
            threading.Thread(target=self._serve, name="troupe-handler", daemon=True).start()
        except RuntimeError as error:
            self._is_waking = False
            log.warning("handlers must wait for a free thread: %s", error)

    def _serve(self) -> None:
        parked = threading.Lock()
        parked.acquire()
        self._is_waking = False
        while True:
            try:
                job = self.waiting.popleft()
            except IndexError:
                with self._lock:
                    if self._is_closed:
                        return
                    if self.waiting:
                        continue
                    self._idle.append(parked)
                parked.acquire()
                self._is_waking = False
                continue
            if self.waiting and not self._is_waking:
                self._wake()
            self._run(job)
