#!/usr/bin/env python3
"""Runs the process tests: run.py [--jobs N] [NAME…], where NAME is a file without _test.py.

Prints one line per test, and repeats the tracebacks of all failed tests at the end. With N above 1,
N files run at a time, and each prints when it is done. Variables: TROUPE_BUILD (where the programs
are), TROUPE_FAILOVER_S (for how long nodes are killed), TROUPE_HISTORY (a file for the clients'
history).
"""

import argparse
import concurrent.futures
import os
import pathlib
import queue
import subprocess
import sys
import tempfile
import time
import unittest

HERE = pathlib.Path(__file__).resolve().parent


class Line(unittest.TextTestResult):
    """One line a test, with its time."""

    def startTest(self, test):
        super().startTest(test)
        self.begin = time.monotonic()

    def stopTest(self, test):
        super().stopTest(test)
        self.stream.writeln(f"      {time.monotonic() - self.begin:.1f} s")
        self.stream.flush()


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--counts", type=pathlib.Path, metavar="FILE",
                        help='write "passed failed" to this file')
    parser.add_argument("--tracebacks", type=pathlib.Path, metavar="FILE",
                        help="write the final tracebacks to this file instead of printing them")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("names", nargs="*")
    given = parser.parse_args()
    given.names = given.names or sorted(path.stem.removesuffix("_test")
                                        for path in HERE.glob("*_test.py"))
    return given


def suite(names):
    sys.path.insert(0, str(HERE))
    return unittest.TestLoader().loadTestsFromNames([name + "_test" for name in names])


def run_apart(name, shares, jobs):
    """One file in a process of its own, which takes its ports from a share that no other has."""
    share = shares.get()
    try:
        with tempfile.NamedTemporaryFile("r") as counts, tempfile.NamedTemporaryFile("r") as traces:
            done = subprocess.run([sys.executable, __file__, "--counts", counts.name,
                                   "--tracebacks", traces.name, name],
                                  env={**os.environ, "TROUPE_PORTS_SHARE": f"{share}/{jobs}"},
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
            passed, failed = (counts.read() or "0 1").split()
            tracebacks = traces.read()
        if int(failed) and not tracebacks:
            tracebacks = (f"--- {name}_test.py exited with {done.returncode} and no result\n"
                          + done.stdout[-2000:].decode(errors="replace"))
        sys.stdout.buffer.write(done.stdout)
        sys.stdout.flush()
        return int(passed), int(failed), tracebacks
    finally:
        shares.put(share)


def run_side_by_side(names, jobs):
    shares = queue.Queue()
    for share in range(jobs):
        shares.put(share)
    with concurrent.futures.ThreadPoolExecutor(jobs) as several:
        passed, failed, tracebacks = zip(
            *several.map(lambda name: run_apart(name, shares, jobs), names))
    return sum(passed), sum(failed), "".join(tracebacks)


def run_here(names):
    runner = unittest.TextTestRunner(stream=sys.stdout, verbosity=2, resultclass=Line)
    result = runner.run(suite(names))
    # A test whose subtests fail counts once; a file that cannot be loaded is a failed test.
    failures = result.failures + result.errors
    failed = len({getattr(test, "test_case", test).id() for test, _ in failures})
    tracebacks = "".join(f"--- {test.id()}\n{traceback}" for test, traceback in failures)
    return max(result.testsRun - failed - len(result.skipped), 0), failed, tracebacks


def main():
    given = arguments()
    sys.stdout.reconfigure(line_buffering=True)
    if given.jobs > 1:
        passed, failed, tracebacks = run_side_by_side(given.names, given.jobs)
    else:
        passed, failed, tracebacks = run_here(given.names)
    if given.counts:
        given.counts.write_text(f"{passed} {failed}\n")
    if given.tracebacks:
        given.tracebacks.write_text(tracebacks)
    elif tracebacks:
        print(f"\nTracebacks of the failed process tests:\n{tracebacks}", end="")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
