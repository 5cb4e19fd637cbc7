#!/usr/bin/env python3
"""A bank in Python, with 1,000 accounts on 16 shards, under killed and paused nodes and workers,
replica moves and an upgrade. Run it with a Python that has the SDK.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import signal
import subprocess
import sys
import time
import unittest
from datetime import timedelta

import troupe

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

from customers import ACCOUNTS, Bank  # noqa: E402  (these need the path above)
from operator_cluster import BUG_MESSAGES  # noqa: E402
from sharded_cluster import Cluster, ShardedCluster  # noqa: E402
from waiting import PATIENCE_S, wait_until  # noqa: E402

CUSTOMERS = 16
FAULT_S = 1.5  # longer than a lease and an election timeout
options = None


class BankTest(unittest.TestCase):
    def setUp(self):
        self.random = random.Random(options.seed)
        self.cluster = self.enterContext(ShardedCluster(4, server="trouped"))
        self.logs = pathlib.Path(self.cluster.directory)
        Cluster.start(self.cluster)  # There is no app to wait for yet.
        self.cluster.wait_converged(lambda shown: len(shown["nodes"]) == 4)
        self.cluster.enable_placement()
        self.version = 1
        self.started = self.enterContext(contextlib.ExitStack())  # Workers outlive the customers.
        self.worker_numbers = itertools.count(1)
        self.workers = [self.start_worker(), self.start_worker()]
        self.wait_for_workers()
        self.bank = Bank(self.cluster, [self.enterContext(troupe.Client(
            endpoints=self.endpoints_from(first), timeout=timedelta(seconds=PATIENCE_S)))
            for first in range(len(self.cluster.nodes))], options.seed)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(CUSTOMERS + 1))
        self.addCleanup(self.bank.is_closing.set)
        self.faults = collections.Counter()

    def endpoints_from(self, first):
        addresses = self.cluster.endpoints().split(",")
        return ",".join(addresses[first:] + addresses[:first])

    def start_worker(self):
        name = f"worker-{next(self.worker_numbers)}"
        variables = {key: text for key, text in os.environ.items() if not key.startswith("TROUPE_")}
        variables |= {"TROUPE_ENDPOINTS": self.endpoints_from(self.random.randrange(4)),
                      "TROUPE_READY_FILE": str(self.logs / f"{name}.ready")}
        with (self.logs / f"{name}.log").open("wb") as log:
            worker = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", sys.executable, HERE / "bank_app.py",
                 str(self.version)], env=variables, stdout=log, stderr=log)
        worker.log = self.logs / f"{name}.log"
        self.started.callback(worker.wait)
        self.started.callback(worker.kill)
        return worker

    def wait_for_workers(self):
        def is_serving(worker):
            self.assertIsNone(worker.poll(), worker.log.read_text())
            return worker.log.with_suffix(".ready").exists()

        wait_until(lambda: all(map(is_serving, self.workers)), "all workers are serving")

    # Each fault lasts until its generator resumes.

    def kill_nodes(self, nodes):
        for node in nodes:
            node.kill()
        yield
        for node in nodes:
            node.start()

    def kill_a_node(self):
        yield from self.kill_nodes([self.random.choice(self.cluster.nodes)])

    def kill_all_nodes(self):
        yield from self.kill_nodes(self.cluster.nodes)

    def pause(self, process):
        process.send_signal(signal.SIGSTOP)
        yield
        process.send_signal(signal.SIGCONT)

    def pause_a_node(self):
        yield from self.pause(self.random.choice(self.cluster.nodes).process)

    def pause_a_worker(self):
        yield from self.pause(self.random.choice(self.workers))

    def kill_a_worker(self):
        self.workers.pop(self.random.randrange(len(self.workers))).kill()
        self.workers.append(self.start_worker())
        yield

    def upgrade(self):
        """One old worker is paused meanwhile, and returns its results afterwards."""
        old, self.version = self.workers, 2
        with contextlib.contextmanager(self.pause)(old[0]):
            self.workers = [self.start_worker(), self.start_worker()]
            self.wait_for_workers()
            yield
        for worker in old:
            self.assertEqual(worker.wait(PATIENCE_S), 0, worker.log.read_text())

    def move_a_replica(self):
        settled = [group for group in self.cluster.shard_groups().values() if group["converged"]]
        if settled:
            group = self.random.choice(settled)
            spare, = {node.id for node in self.cluster.nodes} - set(group["voters"])
            moved = self.cluster.try_ctl("group", "move", group["name"], "--from",
                                         self.random.choice(group["voters"]), "--to", spare)
            self.faults["move_a_replica"] += moved.returncode == 0

    def inject(self, *faults):
        """All at once, during a move. Afterwards the transfers must resume."""
        self.move_a_replica()
        with contextlib.ExitStack() as lasting:
            for fault in faults:
                self.faults[fault.__name__] += 1
                lasting.enter_context(contextlib.contextmanager(fault)())
            time.sleep(FAULT_S)
        ended = time.monotonic()
        self.cluster.wait_ready()
        self.wait_for_workers()
        wanted = self.bank.counts["transfers"] + 10 * CUSTOMERS

        def has_resumed():
            for task in self.tasks:
                if task.done():
                    task.result()  # raises its failure
            return self.bank.counts["transfers"] >= wanted

        wait_until(has_resumed, "more transfers")
        print(f"{time.strftime('%T')} {', '.join(fault.__name__ for fault in faults)}: "
              f"recovered in {time.monotonic() - ended:.1f} s", flush=True)

    def inject_for(self, seconds):
        """Each kind of fault occurs, however slow the machine is."""
        end = time.monotonic() + seconds
        of_nodes = [self.kill_a_node, self.pause_a_node, self.kill_all_nodes]
        of_workers = itertools.cycle([self.pause_a_worker, self.kill_a_worker])
        while True:
            self.random.shuffle(of_nodes)
            for faults in zip(of_nodes, of_workers):
                self.inject(*faults)
            if time.monotonic() > end:
                return

    def replicas_are_equal(self, group):
        shown = [self.cluster.node(voter).get_json(f"/admin/v1/groups/{group['name']}/content")
                 for voter in group["voters"]]
        return all(shown) and len({(each["index"], each["hash"]) for each in shown}) == 1

    def idle_app(self):
        shown = self.cluster.nodes[0].get_json("/admin/v1/apps")
        app = shown and shown["apps"][0]
        return app and not any(app[key] for key in (
            "problem", "outgoing", "messages", "inbox_items", "running_turns")) and app

    @contextlib.contextmanager
    def showing_logs(self):
        try:
            yield
        except Exception:
            self.cluster.show_logs()
            for worker in self.workers:
                print(f"--- {worker.log.name}\n{worker.log.read_text()[-2000:]}", file=sys.stderr)
            raise

    def run_with_faults(self):
        list(self.pool.map(self.bank.open_account, ACCOUNTS))
        self.tasks = [self.pool.submit(self.bank.audit_until_closing),
                      *(self.pool.submit(self.bank.transfer_until_closing, customer)
                        for customer in range(CUSTOMERS))]
        self.inject_for(options.seconds / 2)
        self.inject(self.upgrade)
        self.inject_for(options.seconds / 2)
        self.bank.is_closing.set()
        for task in self.tasks:
            task.result()

    def check_the_end(self):
        self.cluster.wait_converged()
        app = wait_until(self.idle_app, "all credits are booked", poll_s=0.2)
        self.assertEqual((app["version"], app["dead_letters"]), (2, 0))
        self.bank.audit()
        for group in self.cluster.shard_groups().values():
            wait_until(lambda: self.replicas_are_equal(group), f"equal replicas of {group['name']}")
        for log in self.logs.glob("*.log"):
            for line in log.read_text(errors="replace").splitlines():
                self.assertFalse(any(text in line for text in (*BUG_MESSAGES, "Traceback")), line)

    def test_the_total_never_changes(self):
        with self.showing_logs():
            self.run_with_faults()
            self.check_the_end()
        self.assertGreater(self.faults["move_a_replica"], 0)
        print(f"{dict(self.bank.counts)}\n{dict(self.faults)}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=15,
                        help="the least duration of the faults (default 15)")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6),
                        help="chooses the accounts and faults, but not their timing")
    options = parser.parse_args()
    print(f"--seed {options.seed}", flush=True)
    unittest.main(argv=sys.argv[:1])
