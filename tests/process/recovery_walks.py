#!/usr/bin/env python3
"""Runs seeded sequences of backups, restores, rescues and repairs on real clusters, while clients
record a history, and checks that history. Needs root, for network namespaces.

    recovery_walks.py --seeds 1..50 --jobs 3
    recovery_walks.py --seeds 17 --keep logs              one of them again
    recovery_walks.py --seeds 17 --steps rescue,restore   with other steps

The seed decides the steps and their choices, but not the timing, so a failure may need several
runs. The steps are in recovery_operator.py, and the rules in recovery_checker.py.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import pathlib
import random
import shutil
import sys
import time
import traceback

from network import Network
from recovery_checker import violations
from recovery_clients import Clients
from recovery_cluster import REPLICAS, RecoveryCluster
from recovery_history import ACKNOWLEDGED, Write
from recovery_operator import Operator

STEPS = 4
SHOWN_PER_RULE = 2


def drawn(seed):
    """Any three seeds in a row take every step."""
    order = random.Random(0).sample(Operator.STEPS, len(Operator.STEPS))
    steps = [order[(seed * STEPS + each) % len(order)] for each in range(STEPS)]
    choice = random.Random(seed)
    steps.append(choice.choice(["restore", "rescue", "back_up"]))
    choice.shuffle(steps)
    return steps


def described(found):
    counts = collections.Counter()
    for violation in found:
        counts[violation.rule] += 1
        if counts[violation.rule] <= SHOWN_PER_RULE:
            yield f"{violation.rule} at {violation.time:.2f}: {violation.text}"
    if counts:
        yield "violations: " + ", ".join(f"{rule} ({count})" for rule, count in counts.items())


def walk(seed, steps, keep=None):
    """Returns the operator's log, the failures and the history. Every second seed has placement.
    Only every third has Nacos, whose groups make most commands several times slower."""
    is_placed, has_nacos = seed % 2 == 0, seed % 3 == 0
    lines, failures, history = [], [], []
    with Network(REPLICAS + is_placed) as network, network.hub.entered(), \
            RecoveryCluster(network, is_placed, has_nacos) as cluster:
        try:
            clients = Clients(cluster.nodes, history, cluster.now, seed, has_nacos)
            with contextlib.closing(clients):
                operator = Operator(cluster, clients, history,
                                    lambda line: lines.append(f"{cluster.now():7.2f} {line}"))
                operator.begin()
                for number, step in enumerate(steps):
                    operator.take(step, random.Random(f"{seed} {number}"))
        except AssertionError as failed:
            failures.append(f"stuck at {cluster.now():.2f}: {failed}")
        except Exception:  # noqa: every failure is reported with its seed
            failures.append(traceback.format_exc())
        failures[:0] = described(violations(history))
        if failures and keep:
            shutil.copytree(cluster.directory, keep, dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns("data-*", "faults-*"))
            (keep / "history.txt").write_text("".join(f"{record}\n" for record in history))
    return lines, failures, history


def report(seed, steps=None, keep=None, is_verbose=False):
    """Returns the report on one seed, and whether it passed."""
    begin = time.monotonic()
    steps = steps or drawn(seed)
    lines, failures, history = walk(seed, steps, keep and keep / f"seed-{seed}")
    writes = sum(isinstance(each, Write) and each.outcome == ACKNOWLEDGED for each in history)
    text = [f"seed {seed}: {'failed' if failures else 'ok'}, {time.monotonic() - begin:.0f} s, "
            f"{writes} acknowledged writes: {', '.join(steps)}"]
    if failures or is_verbose:
        text += lines + failures
    if failures:
        text.append(f"again: tests/process/recovery_walks.py --seeds {seed} "
                    f"--steps {','.join(steps)}")
    return "\n".join(text), not failures


def reports(seeds, jobs, *how):
    """`seeds` is one number or FIRST..LAST."""
    first, _, last = seeds.partition("..")
    # Processes rather than threads, because nodes exit with the thread that started them.
    with concurrent.futures.ProcessPoolExecutor(jobs) as pool:
        pending = [pool.submit(report, seed, *how)
                   for seed in range(int(first), int(last or first) + 1)]
        for done in concurrent.futures.as_completed(pending):
            yield done.result()


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", default="1", metavar="FIRST[..LAST]")
    parser.add_argument("--jobs", type=int, default=1, help="seeds at a time")
    parser.add_argument("--steps", type=lambda text: text.split(","),
                        help=f"instead of drawn ones, some of {','.join(Operator.STEPS)}")
    parser.add_argument("--keep", type=pathlib.Path, metavar="DIR",
                        help="keeps the logs, backups and history of failures")
    parser.add_argument("--verbose", action="store_true", help="prints the steps of every seed")
    given = parser.parse_args()
    counts = collections.Counter()
    for text, passed in reports(given.seeds, given.jobs, given.steps, given.keep, given.verbose):
        counts[passed] += 1
        print(text, flush=True)
    print(f"{counts[True]} passed, {counts[False]} failed")
    return 1 if counts[False] else 0


if __name__ == "__main__":
    sys.exit(main())
