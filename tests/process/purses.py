"""The tenants of purses_server.cpp, in either form, and the load and audit of their transfers."""

import concurrent.futures
import itertools
import json
import random
import threading

from waiting import PATIENCE_S, wait_until

GROUPS = "/admin/v1/groups/"
OPENING_BALANCE = 100
# It is never removed, and gets what a tenant has left when it leaves.
BANK = "0"


class Purses:
    """`kind` is "purse" for the processor, and "purses" for the app."""

    def __init__(self, cluster, kind):
        self.cluster, self.kind = cluster, kind

    def request(self, method, target, body=None, timeout_ms=2000):
        """One attempt, on any node."""
        client = random.choice(self.cluster.nodes).client(timeout_ms / 1000 + 2)
        try:
            return client.request(method, f"{target}?timeout_ms={timeout_ms}", body)
        finally:
            client.close()

    def call(self, tenant, name, **message):
        if self.kind == "purses":
            return self.request("POST", f"/actors/v1/purses/purse/{tenant}%2Fp/{name}",
                                json.dumps(message))
        if name == "show":
            return self.request("GET", f"{GROUPS}purse:{tenant}/query")
        return self.request("POST", f"{GROUPS}purse:{tenant}/command", json.dumps([name, message]))

    @staticmethod
    def until(send, what, statuses=(200,)):
        """For a request that is safe to repeat."""
        answers = []

        def succeeds():
            answers[:] = [send()]
            return answers[0].status in statuses

        try:
            wait_until(succeeds, what, 2 * PATIENCE_S)
        except AssertionError as failure:
            failure.add_note(f"{answers[0].status}: {answers[0].body}")
            raise
        return answers[0]

    def books(self, tenant):
        return self.until(lambda: self.call(tenant, "show"), f"the books of {tenant}").json()

    def create(self, tenant, life, amount):
        """Returns the group's exact name."""
        group = f"{self.kind}:{tenant}"
        made = self.until(lambda: self.request("PUT", GROUPS + group, timeout_ms=10_000), group)
        self.until(lambda: self.call(tenant, "open", life=life, amount=amount), f"open {tenant}")
        return f"{group}@{made.json()['id']}"

    def settled_books(self, tenants):
        """Once no credit is on its way. Nobody may pay meanwhile."""
        def settled(tenant):
            wait_until(lambda: self.books(tenant)["pending"] == 0, f"{tenant} has no transfer open",
                       2 * PATIENCE_S)

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(settled, tenants))
            return list(pool.map(self.books, tenants))


class Economy:
    """Opens the purses, and knows what must hold of them."""

    def __init__(self, purses, count):
        self.purses = purses
        self.numbers = itertools.count(1)  # for lives and transfers
        self.lives = {str(tenant): next(self.numbers) for tenant in range(count)}
        self.total = count * OPENING_BALANCE
        self.guard = threading.Lock()
        self.leaving = set()  # the lives whose removal has begun
        self.in_time = set()  # the transfers that were acknowledged before their receiver's removal
        self.lost_books = []  # of the removed tenants
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            self.groups = dict(zip(self.lives, pool.map(
                lambda tenant: purses.create(tenant, self.lives[tenant], OPENING_BALANCE),
                self.lives)))

    def pay(self, sender, to, amount, copies=1):
        life, number = self.lives.get(to, 0), next(self.numbers)
        answer = self.purses.call(sender, "pay", to=to, life=life, amount=amount, id=number,
                                  copies=copies)
        with self.guard:
            if answer.status == 200 and life not in self.leaving:
                self.in_time.add(number)
        return answer

    def pay_at_random(self, favourites):
        """Half of the load meets the tenants that come and go. Some names have no tenant."""
        def anyone():
            return random.choice([BANK, *favourites] if random.random() < 0.5 else list(self.lives))

        self.pay(anyone(), anyone() if random.random() < 0.95 else "nobody", random.randint(1, 9))

    def replace(self, tenant):
        """The tenant passes on all that it has and leaves, and another takes its name."""
        purses = self.purses
        purses.until(lambda: purses.call(tenant, "close"), f"close {tenant}")

        def is_empty():
            books = purses.books(tenant)
            if books["balance"] > 0:
                self.pay(tenant, BANK, books["balance"])
            return books["balance"] == 0 and books["pending"] == 0 and books

        self.lost_books.append(wait_until(is_empty, f"{tenant} is empty", 2 * PATIENCE_S))
        with self.guard:
            self.leaving.add(self.lives[tenant])
        purses.until(lambda: purses.request("DELETE", GROUPS + self.groups[tenant],
                                            timeout_ms=10_000), f"remove {tenant}", (200, 404))
        life = next(self.numbers)
        self.groups[tenant] = purses.create(tenant, life, 0)
        self.lives[tenant] = life

    def faults_in(self, all_books):
        faults = []
        if (total := sum(books["balance"] for books in all_books)) != self.total:
            faults.append(f"the total is {total}, not {self.total}")
        for books in [*all_books, *self.lost_books]:
            faults += [f"{number} came again or late" for number in books["disordered"]]
            faults += [f"{number} has reached a later tenant" for number in books["strays"]
                       if number in self.in_time]
        return faults
