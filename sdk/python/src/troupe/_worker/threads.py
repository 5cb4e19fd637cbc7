"""A thread pool for jobs that are usually quick, but may block for any time.

A standard pool wakes a thread for each job, which costs several times as much as a quick handler.
Here a thread takes jobs until none is left, and keeps one more thread awake. That one gets the
interpreter when the first blocks, and then does the same. The caller bounds the number of jobs.
The thread that was idle last is woken first, so the others stay idle, and end.

Jobs that compute must not all get a thread: the thread that renews their leases would hardly run.
So a woken thread takes no job until it gets the interpreter promptly.
"""

import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable
from typing import Generic, TypeVar

from .._errors import log

T = TypeVar("T")
_PROBES = 3


class Threads(Generic[T]):
    def __init__(self, run: Callable[[T], None], count_max: int, idle_seconds: float = 10) -> None:
        self.waiting: deque[T] = deque()
        self.is_exhausted = False  # A job has found no thread, and none has been idle since.
        self._run = run
        self._lock = threading.Lock()
        self._count = 0
        self._count_max = count_max
        self._idle_seconds = idle_seconds
        self._idle: dict[threading.Lock, None] = {}
        self._is_waking = False
        self._woken_at = 0.0
        self._is_closed = False
        # Longer than one computing thread keeps the interpreter from another.
        self._prompt_seconds = 1.6 * sys.getswitchinterval()

    def submit(self, jobs: Iterable[T]) -> None:
        self.waiting.extend(jobs)
        self._wake()

    def follow(self, jobs: Iterable[T]) -> None:
        """Like `submit`, at the end of a job. Its thread is free again, so none is woken."""
        self.waiting.extend(jobs)

    def close(self) -> None:
        """Lets every thread end after its job."""
        with self._lock:
            self._is_closed = True
            while self._idle:
                self._idle.popitem()[0].release()

    def _wake(self) -> None:
        with self._lock:
            if self._is_waking or not self.waiting:
                return
            if not self._idle and self._count >= self._count_max:
                if not self.is_exhausted:
                    log.warning("all %d threads are in use, so this worker takes no more work; "
                                "make blocking code return after its timeout", self._count)
                self.is_exhausted = True
                return
            self._is_waking, self._woken_at = True, time.process_time()
            if self._idle:
                self._idle.popitem()[0].release()
                return
            self._count += 1
        try:
            # A daemon, so that a handler that hangs cannot keep the process alive.
            threading.Thread(target=self._serve, name="troupe-handler", daemon=True).start()
        except RuntimeError as error:
            with self._lock:
                self._count -= 1
                self._is_waking = False
            log.warning("handlers must wait for a free thread: %s", error)

    def _serve(self) -> None:
        parked = threading.Lock()
        parked.acquire()
        while True:
            self._wait_while_contended()
            self._is_waking = False
            self._run_quick_jobs()
            with self._lock:
                if self._is_closed and not self.waiting:
                    self._count -= 1
                    return
                if self.waiting and not self._is_waking:
                    self._is_waking, self._woken_at = True, time.process_time()
                    continue
                self._idle[parked] = None
                self.is_exhausted = False
            if not self._park(parked):
                return

    def _park(self, parked: threading.Lock) -> bool:
        """Returns False if the thread was not needed, and is to end."""
        if parked.acquire(timeout=self._idle_seconds):
            return True
        with self._lock:
            if parked not in self._idle:  # It was woken just now.
                return parked.acquire()
            del self._idle[parked]
            self._count -= 1
            return False

    def _wait_while_contended(self) -> None:
        """Measures waits in the process's CPU time, because a busy machine is no reason to hold
        back. Threads get the interpreter in no fixed order, so one short wait may be luck."""
        needed = 0 if time.process_time() - self._woken_at < self._prompt_seconds else _PROBES
        while needed and self.waiting:
            began = time.process_time()
            time.sleep(0.0001)
            needed = needed - 1 if time.process_time() - began < self._prompt_seconds else _PROBES

    def _run_quick_jobs(self) -> None:
        """Returns after a slow job, so that the number of active threads can also fall."""
        while True:
            try:
                job = self.waiting.popleft()
            except IndexError:
                return
            if self.waiting and not self._is_waking:
                self._wake()
            began = time.monotonic()
            self._run(job)
            if time.monotonic() - began >= self._prompt_seconds:
                return
