#!/usr/bin/env python3
"""A bank in Python, with 1,000 accounts on 16 shards, under killed and paused nodes and workers,
replica moves and an upgrade. Run it with a Python that has the SDK.

Customers keep a ledger of the acknowledged transfers, and audits compare every account with it
while transfers and faults continue. Each transfer belongs to a period. An audit starts the next
period, waits for the responses of the last one, and subtracts what each account has booked since.
Only credits can then be missing, so an account must never exceed the ledger, and must reach it.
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
import threading
import time
import unittest
from datetime import timedelta

import troupe

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

from operator_cluster import BUG_MESSAGES  # noqa: E402  (found through the path above)
from sharded_cluster import Cluster, ShardedCluster  # noqa: E402
from waiting import PATIENCE_S, wait_until  # noqa: E402

ACCOUNTS = [f"a{number}" for number in range(1000)]
BUSY_ACCOUNTS = ACCOUNTS[:4]  # Their turns have several items.
OPENING_CENTS = 10**9
CUSTOMERS = 16
PERIOD_S = 2
FAULT_S = 1.5  # longer than a lease and an election timeout
options = None


class Bank:
    """The customers and their auditor."""

    def __init__(self, cluster, clients):
        self.cluster = cluster
        self.clients = clients
        self.is_closing = threading.Event()
        self.lock = threading.Lock()
        self.period = 1
        self.in_flight = collections.Counter()  # by period
        self.changes = collections.defaultdict(collections.Counter)  # by period and account
        self.ledger = collections.Counter(dict.fromkeys(ACCOUNTS, OPENING_CENTS))
        self.counts = collections.Counter()

    def open_account(self, account):
        self.clients[0].ref("bank/Account", account).call("open", cents=OPENING_CENTS)

    def transfer_until_closing(self, customer):
        choose = random.Random(f"{options.seed} {customer}")
        client = self.clients[customer % len(self.clients)]
        while not self.is_closing.is_set():
            self.transfer(client, *(
                choose.choice(BUSY_ACCOUNTS if choose.random() < 0.25 else ACCOUNTS) for _ in "ab"))

    def transfer(self, client, payer, payee):
        """The client repeats a call under one key, so every transfer has a known outcome."""
        with self.lock:
            period = self.period
            self.in_flight[period] += 1
        try:
            cents = client.ref("bank/Account", payer).call(
                "transfer", to=payee, cents_max=OPENING_CENTS // 2, period=period)
        except troupe.Error as error:
            if (error.code, error.message) != ("refused", "insufficient funds"):
                raise
            cents = 0
        with self.lock:
            self.changes[period][payer] -= cents
            self.changes[period][payee] += cents
            self.counts["transfers" if cents else "rejections"] += 1
            self.in_flight[period] -= 1

    def audit_until_closing(self):
        while not self.is_closing.wait(PERIOD_S):
            self.audit()

    def audit(self):
        with self.lock:
            period = self.period
            self.period += 1
        wait_until(lambda: self.in_flight[period] == 0, f"the responses of period {period}")
        self.ledger.update(self.changes.pop(period, {}))
        differences = {}

        def is_settled():
            states = self.states()
            if not states:
                return False
            held = {account: state["balance"] + (state.get("savings") or 0)
                    - state["change"] * (state["period"] > period)
                    for account, state in states.items()}
            differences.clear()
            differences.update((account, held.get(account, 0) - cents)
                               for account, cents in self.ledger.items()
                               if held.get(account, 0) != cents)
            assert max(differences.values(), default=0) <= 0, "an account exceeds the ledger"
            return sum(held.values()) == len(ACCOUNTS) * OPENING_CENTS

        try:
            wait_until(is_settled, "the total is complete", poll_s=0.5)
        except AssertionError as failure:
            failure.add_note(f"period {period}, accounts minus ledger: {differences}")
            raise
        self.counts["audits"] += 1

    def states(self):
        """None during a fault."""
        with contextlib.closing(random.choice(self.cluster.nodes).client(timeout_s=5)) as client:
            page = client.get_json(f"/actors/v1/bank/Account?states=true&limit={len(ACCOUNTS)}")
        return page and dict(zip(page["keys"], page["states"]))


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
            for first in range(len(self.cluster.nodes))])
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
