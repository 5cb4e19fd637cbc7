"""The customers of bank_app.py, and their auditor.

Customers keep a ledger of the acknowledged transfers, and audits compare every account with it
while transfers and faults continue. Each transfer belongs to a period. An audit starts the next
period, waits for the responses of the last one, and subtracts what each account has booked since.
Only credits can then be missing, so an account must never exceed the ledger, and must reach it.
"""

import collections
import contextlib
import random
import threading
import time

import troupe
from waiting import wait_until

ACCOUNTS = [f"a{number}" for number in range(1000)]
BUSY_ACCOUNTS = ACCOUNTS[:4]  # Their turns have several items.
OPENING_CENTS = 10**9
PERIOD_S = 2
REJECTIONS = ("insufficient funds", "a bug in version 3")


class Bank:
    def __init__(self, cluster, clients, seed, pause_s=0, headers=None):
        """A customer waits `pause_s` between transfers. `headers` are those of the auditor."""
        self.seed, self.pause_s, self.headers = seed, pause_s, headers
        self.cluster = cluster
        self.clients = clients
        self.is_closing = threading.Event()
        self.lock = threading.Lock()
        self.period = 1
        self.in_flight = collections.Counter()  # by period
        self.changes = collections.defaultdict(collections.Counter)  # by period and account
        self.ledger = collections.Counter(dict.fromkeys(ACCOUNTS, OPENING_CENTS))
        self.counts = collections.Counter()
        self.longest_s = 0  # of one transfer

    def open_account(self, account):
        self.clients[0].ref("bank/Account", account).call("open", cents=OPENING_CENTS)

    def transfer_until_closing(self, customer):
        choose = random.Random(f"{self.seed} {customer}")
        client = self.clients[customer % len(self.clients)]
        while not self.is_closing.wait(self.pause_s):
            self.transfer(client, *(
                choose.choice(BUSY_ACCOUNTS if choose.random() < 0.25 else ACCOUNTS) for _ in "ab"))

    def transfer(self, client, payer, payee):
        """The client repeats a call under one key, so every transfer has a known outcome."""
        with self.lock:
            period = self.period
            self.in_flight[period] += 1
        began = time.monotonic()
        try:
            cents = client.ref("bank/Account", payer).call(
                "transfer", to=payee, cents_max=OPENING_CENTS // 2, period=period)
        except troupe.Error as error:
            if error.code != "refused" or not any(text in error.message for text in REJECTIONS):
                raise
            cents = 0
        with self.lock:
            self.changes[period][payer] -= cents
            self.changes[period][payee] += cents
            self.counts["transfers" if cents else "rejections"] += 1
            self.in_flight[period] -= 1
            self.longest_s = max(self.longest_s, time.monotonic() - began)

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
        target = f"/actors/v1/bank/Account?states=true&limit={len(ACCOUNTS)}"
        with contextlib.closing(random.choice(self.cluster.nodes).client(timeout_s=5)) as client:
            response = client.request("GET", target, None, self.headers)
        page = response.json() if response.status == 200 else None
        return page and dict(zip(page["keys"], page["states"]))
