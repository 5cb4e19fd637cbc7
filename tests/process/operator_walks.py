#!/usr/bin/env python3
"""Asks random sequences of operators' steps of real clusters under load.

    operator_walks.py --sequences 300 --jobs 6       seeds 1 to 300
    operator_walks.py --seed 17                      one of them again
    operator_walks.py --size 3 --steps "lose 2, replace 2 early"

After each sequence, within 10 s, all members agree, every acknowledged write is there, and no
healthy node has ended; what was refused was refused with its cause. A sequence that fails is
printed with what it takes to run it again; --shorten leaves out what it does not need. The steps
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

from operator_cluster import Strangers
from operator_mistakes import WalkWithMistakes
from operator_steps import Plan

TRIES = 2  # a shorter sequence is dropped when it passes as often


class Sequence(NamedTuple):
    size: int
    steps: list

    def again(self):
        return f'operator_walks.py --size {self.size} --steps "{", ".join(self.steps)}"'


def drawn(seed, length):
    choice = random.Random(seed)
    size = choice.randint(3, 5)
    return Sequence(size, Plan(size).draw(choice, length))


def walk(sequence, strangers, keep=None):
    """What went wrong, with the steps until then; empty when nothing did."""
    told = []
    with WalkWithMistakes(sequence.size, strangers, told.append) as cluster:
        try:
            cluster.begin()
            for step in sequence.steps:
                cluster.take(step)
            cluster.finish()
            cluster.check()
            return ""
        except Exception as failed:  # noqa: whatever it is, it is told with its sequence
            if keep:
                shutil.copytree(cluster.cluster.directory, keep, dirs_exist_ok=True,
                                ignore=lambda _, names: [n for n in names if n[-4:] != ".log"])
            where = traceback.extract_tb(failed.__traceback__)[-1]
            kind = "" if isinstance(failed, AssertionError) else f"{type(failed).__name__} {where} "
            return "\n".join(["  " + line for line in told] + [kind + str(failed)])


def kind_of(failure):
    """What two failures of the same cause have in common."""
    return re.sub(r"\d+", "N", failure.splitlines()[-1])[:40] if failure else ""


def shortened(sequence, strangers, failure):
    """The same without the steps that it fails without, too."""
    at = len(sequence.steps) - 1
    while at >= 0:
        rest = sequence._replace(steps=sequence.steps[:at] + sequence.steps[at + 1:])
        for _ in range(TRIES):
            now = walk(rest, strangers)
            if kind_of(now) == kind_of(failure):
                sequence, failure = rest, now
                break
        at = min(at, len(sequence.steps)) - 1
    return sequence, failure


def report(name, sequence, strangers, keep, shorten):
    """What is to be told of one sequence, and whether it passed."""
    begin = time.monotonic()
    failure = walk(sequence, strangers, keep and keep / name)
    if failure and shorten:
        sequence, failure = shortened(sequence, strangers, failure)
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
    parser.add_argument("--size", type=int, default=3, help="nodes that --steps begins with")
    parser.add_argument("--steps", help="these, and nothing random")
    parser.add_argument("--shorten", action="store_true")
    parser.add_argument("--keep", type=pathlib.Path, metavar="DIR", help="logs of what fails")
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
    # Processes, as nodes end with the thread that started them.
    with Strangers() as strangers, concurrent.futures.ProcessPoolExecutor(given.jobs) as jobs:
        under_way = [jobs.submit(report, name, sequence, strangers, given.keep, given.shorten)
                     for name, sequence in sequences(given).items()]
        for done in concurrent.futures.as_completed(under_way):
            text, passed = done.result()
            failed += not passed
            print(text, flush=True)
    print(f"{len(under_way) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
