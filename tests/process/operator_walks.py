#!/usr/bin/env python3
"""Runs random sequences of operator steps on real clusters under load.

    operator_walks.py --sequences 300 --jobs 6       seeds 1 to 300
    operator_walks.py --seed 17                      one of them again
    operator_walks.py --size 3 --steps "lose 2, replace 2 early"

After each sequence, within 10 s, all members agree, every acknowledged write is there, and no
healthy node has exited; every rejection gave its reason. A sequence that fails is printed with
the command that replays it; --shorten drops the steps that the failure does not need. The steps
are in operator_steps.py.
"""

import argparse
import concurrent.futures
import pathlib
import random
import re
import shutil
import sys
import time
import traceback
from typing import NamedTuple

from operator_cluster import ForeignData
from operator_mistakes import WalkWithMistakes
from operator_steps import Plan

TRIES = 2  # a shorter sequence is dropped if it passes this many times


class Sequence(NamedTuple):
    size: int
    steps: list

    def again(self):
        return f'operator_walks.py --size {self.size} --steps "{", ".join(self.steps)}"'


def drawn(seed, length):
    choice = random.Random(seed)
    size = choice.randint(3, 5)
    return Sequence(size, Plan(size).draw(choice, length))


def walk(sequence, foreign, keep=None):
    """Returns the failure with the steps before it; empty if the sequence passed."""
    lines = []
    with WalkWithMistakes(sequence.size, foreign, lines.append) as cluster:
        try:
            cluster.begin()
            for step in sequence.steps:
                cluster.take(step)
            cluster.finish()
            cluster.check()
            return ""
        except Exception as failed:  # noqa: every failure is reported with its sequence
            if keep:
                shutil.copytree(cluster.cluster.directory, keep, dirs_exist_ok=True,
                                ignore=lambda _, names: [n for n in names if n[-4:] != ".log"])
            where = traceback.extract_tb(failed.__traceback__)[-1]
            kind = "" if isinstance(failed, AssertionError) else f"{type(failed).__name__} {where} "
            return "\n".join(["  " + line for line in lines] + [kind + str(failed)])


def kind_of(failure):
    """A key that is equal for two failures with the same cause."""
    return re.sub(r"\d+", "N", failure.splitlines()[-1])[:40] if failure else ""


def shortened(sequence, foreign, failure):
    """The sequence without the steps that the failure does not need."""
    at = len(sequence.steps) - 1
    while at >= 0:
        rest = sequence._replace(steps=sequence.steps[:at] + sequence.steps[at + 1:])
        for _ in range(TRIES):
            now = walk(rest, foreign)
            if kind_of(now) == kind_of(failure):
                sequence, failure = rest, now
                break
        at = min(at, len(sequence.steps)) - 1
    return sequence, failure


def report(name, sequence, foreign, keep, shorten):
    """Returns the report on one sequence, and whether it passed."""
    begin = time.monotonic()
    failure = walk(sequence, foreign, keep and keep / name)
    if failure and shorten:
        sequence, failure = shortened(sequence, foreign, failure)
    seconds = time.monotonic() - begin
    line = f"{name}: {'failed' if failure else 'ok'}, {seconds:.0f} s: {', '.join(sequence.steps)}"
    return "\n".join([line, *([failure, sequence.again()] if failure else [])]), not failure


def arguments():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sequences", type=int, default=1, metavar="N")
    parser.add_argument("--seed", type=int, default=1, help="the first of them")
    parser.add_argument("--length", type=int, default=8, help="steps in a sequence")
    parser.add_argument("--jobs", type=int, default=1, help="sequences at a time")
    parser.add_argument("--size", type=int, default=3, help="initial nodes for --steps")
    parser.add_argument("--steps", help="run these steps instead of random ones")
    parser.add_argument("--shorten", action="store_true")
    parser.add_argument("--keep", type=pathlib.Path, metavar="DIR", help="keeps logs of failures")
    return parser.parse_args()


def sequences(given):
    if given.steps:
        steps = [step.strip() for step in given.steps.split(",")]
        return {"given": Sequence(given.size, steps)}
    return {f"seed {seed}": drawn(seed, given.length)
            for seed in range(given.seed, given.seed + given.sequences)}


def main():
    given = arguments()
    failed = 0
    # Processes rather than threads, because nodes exit with the thread that started them.
    with ForeignData() as foreign, concurrent.futures.ProcessPoolExecutor(given.jobs) as jobs:
        pending = [jobs.submit(report, name, sequence, foreign, given.keep, given.shorten)
                   for name, sequence in sequences(given).items()]
        for done in concurrent.futures.as_completed(pending):
            text, passed = done.result()
            failed += not passed
            print(text, flush=True)
    print(f"{len(pending) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
