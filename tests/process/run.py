#!/usr/bin/env python3
"""Runs the process tests: run.py [--jobs N] [--except] [NAME…], where NAME is a file without
_test.py, or one of its tests: backup.BackupTest.test_name.

Prints one line per test, and repeats the tracebacks of all failed tests at the end. With N above 1,
N files run at a time, and each prints when it is done. Variables: TROUPE_BUILD (where the programs
are), TROUPE_FAILOVER_S (for how long nodes are killed), TROUPE_HISTORY (a file for the clients'
history), TROUPE_SKIPPED (a file to which skipped tests are appended, with the reason),
TROUPE_RERUNS (one to which the command that runs a failed test alone is appended).
"""

import argparse
import concurrent.futures
import os
import pathlib
import queue
import re
import subprocess
import sys
import tempfile
import time
import unittest

HERE = pathlib.Path(__file__).resolve().parent
# These start first, so that none of them runs alone at the end.
LONGEST = ("garbage", "removed", "copies", "worker_operations", "sharded_backup")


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
    parser.add_argument("--alone", type=str.split, default=[], metavar='"NAME…"',
                        help="files that run after the others, one at a time")
    parser.add_argument("--folder", type=pathlib.Path, default=HERE, help="where the files are")
    parser.add_argument("--except", dest="inverts", action="store_true",
                        help="run all files but the named ones")
    parser.add_argument("names", nargs="*")
    given = parser.parse_args()
    if given.inverts or not given.names:
        found = {path.stem.removesuffix("_test") for path in given.folder.glob("*_test.py")}
        given.names = sorted(found - set(given.names), key=lambda name: (name not in LONGEST, name))
    return given


def suite(folder, names):
    sys.path.insert(0, str(folder.resolve()))
    return unittest.TestLoader().loadTestsFromNames(
        [re.sub(r"^\w+", r"\g<0>_test", name) for name in names])


def note_rerun(folder, names, test_id=""):
    """A failure in a fixture, or in a test that another file defines, needs all of `names`."""
    if found := re.fullmatch(r"(\w+)_test(\.\w+\.\w+)", test_id):
        names = [found[1] + found[2]]
    runner = "./test process" if folder == HERE else f"tests/process/run.py --folder {folder}"
    if path := os.environ.get("TROUPE_RERUNS"):
        with open(path, "a", encoding="utf-8") as file:
            file.write(f"{runner} {' '.join(names)}\n")


def run_apart(folder, name, shares, jobs):
    """One file in a process of its own, which takes its ports from a share that no other has."""
    share = shares.get()
    try:
        with tempfile.NamedTemporaryFile("r") as counts, tempfile.NamedTemporaryFile("r") as traces:
            done = subprocess.run([sys.executable, __file__, "--counts", counts.name,
                                   "--tracebacks", traces.name, "--folder", folder, name],
                                  env={**os.environ, "TROUPE_PORTS_SHARE": f"{share}/{jobs}"},
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
            passed, failed = (counts.read() or "0 1").split()
            tracebacks = traces.read()
        if int(failed) and not tracebacks:
            note_rerun(folder, [name])
            tracebacks = (f"--- {name}_test.py exited with {done.returncode} and no result\n"
                          + done.stdout[-2000:].decode(errors="replace"))
        sys.stdout.buffer.write(done.stdout)
        sys.stdout.flush()
        return int(passed), int(failed), tracebacks
    finally:
        shares.put(share)


def run_side_by_side(folder, names, jobs, alone):
    shares = queue.Queue()
    for share in range(jobs):
        shares.put(share)
    last = [name for name in names if name.partition(".")[0] in alone]
    with concurrent.futures.ThreadPoolExecutor(jobs) as several:
        results = list(several.map(lambda name: run_apart(folder, name, shares, jobs),
                                   [name for name in names if name not in last]))
    results += [run_apart(folder, name, shares, jobs) for name in last]
    passed, failed, tracebacks = zip(*results)
    return sum(passed), sum(failed), "".join(tracebacks)


def run_here(folder, names):
    runner = unittest.TextTestRunner(stream=sys.stdout, verbosity=2, resultclass=Line)
    result = runner.run(suite(folder, names))
    if path := os.environ.get("TROUPE_SKIPPED"):
        with open(path, "a", encoding="utf-8") as file:
            file.writelines(f"{test.id()}: {reason}\n" for test, reason in result.skipped)
    # A test whose subtests fail counts once; a file that cannot be loaded is a failed test.
    failures = result.failures + result.errors
    failed = len({getattr(test, "test_case", test).id() for test, _ in failures})
    for test, _ in failures:
        note_rerun(folder, names, getattr(test, "test_case", test).id())
    tracebacks = "".join(f"--- {test.id()}\n{traceback}" for test, traceback in failures)
    skipped = len({getattr(test, "test_case", test).id() for test, _ in result.skipped})
    return max(result.testsRun - failed - skipped, 0), failed, tracebacks


def main():
    given = arguments()
    sys.stdout.reconfigure(line_buffering=True)
    if given.jobs > 1:
        passed, failed, tracebacks = run_side_by_side(given.folder, given.names, given.jobs,
                                                      given.alone)
    else:
        passed, failed, tracebacks = run_here(given.folder, given.names)
    if given.counts:
        given.counts.write_text(f"{passed} {failed}\n")
    if given.tracebacks:
        given.tracebacks.write_text(tracebacks)
    elif tracebacks:
        print(f"\nTracebacks of the failed process tests:\n{tracebacks}", end="")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
