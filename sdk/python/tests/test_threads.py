"""The pool that runs plain handlers."""

import threading
import time

from troupe._threads import Threads
from troupe.testing import wait_until


def test_jobs_that_compute_get_few_threads():
    running, counts = set(), []

    def compute(job):
        running.add(job)
        end = time.thread_time() + 0.03
        while time.thread_time() < end:
            sum(range(1000))
        counts.append(len(running))
        running.remove(job)

    threads = Threads(compute)
    threads.submit(range(60))
    wait_until(lambda: len(counts) == 60)
    threads.close()
    assert sum(counts) / 60 < 10


def test_a_job_that_computes_does_not_keep_others_from_starting():
    done = threading.Event()

    def compute():
        while not done.is_set():
            pass

    threads = Threads(lambda job: job())
    threads.submit([compute, *[done.wait] * 10, done.set])
    try:
        assert done.wait(60)
    finally:
        done.set()
        threads.close()
