"""The pool that runs plain handlers, and test processes that threads start."""

import os
import signal
import threading
import time

from troupe._worker.threads import Threads
from troupe.testing import Process, wait_until


def test_jobs_that_compute_get_few_threads():
    running, counts = set(), []

    def compute(job):
        running.add(job)
        end = time.thread_time() + 0.03
        while time.thread_time() < end:
            sum(range(1000))
        counts.append(len(running))
        running.remove(job)

    threads = Threads(compute, 100)
    threads.submit(range(60))
    wait_until(lambda: len(counts) == 60)
    threads.close()
    assert sum(counts) / 60 < 10


def test_a_job_that_computes_does_not_keep_others_from_starting():
    done = threading.Event()

    def compute():
        while not done.is_set():
            pass

    threads = Threads(lambda job: job(), 100)
    threads.submit([compute, *[done.wait] * 10, done.set])
    try:
        assert done.wait(60)
    finally:
        done.set()
        threads.close()


def test_a_process_outlives_the_thread_that_restarted_it(tmp_path):
    process = Process(["sh", "-c", "echo ready; exec sleep 60"], os.environ, tmp_path / "log",
                      lambda process: process.output)
    thread = threading.Thread(target=process.restart)
    thread.start()
    thread.join()
    wait_until(lambda: not os.path.exists(f"/proc/self/task/{thread.native_id}"))
    assert process.stop() == -signal.SIGTERM
