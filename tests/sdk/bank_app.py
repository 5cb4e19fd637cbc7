"""The worker of customers.py: bank_app.py VERSION.

Version 2 moves half of a balance to savings. Version 3 is a bad successor of version 1.
"""

import random
import sys
import time
from datetime import timedelta

import troupe

VERSION = int(sys.argv[1])
app = troupe.App("bank", version=VERSION, shards=16)


@app.actor
class Account:
    balance: int = 0
    # The latest period of any booking, and their sum in that period.
    period: int = 0
    change: int = 0

    if VERSION == 2:
        savings: int | None = None

        def migrate(self, c: troupe.Context, version: int) -> None:
            """A second run would lose the savings."""
            self.savings = self.balance // 2
            self.balance -= self.savings

    if VERSION == 3:
        bookings: int = 0

    @troupe.api
    def open(self, c: troupe.Context, cents: int) -> None:
        self.balance += cents

    @troupe.api
    def transfer(self, c: troupe.Context, to: str, cents_max: int, period: int) -> int:
        """Each run picks another amount, so the state, the message and the result agree only if
        they come from the same run."""
        cents = random.randint(1, cents_max)
        self.book(c, -cents, period)
        credit = c.send(Account, to, Account.book, cents, period)
        if random.random() < 0.1:
            credit.after(timedelta(milliseconds=200))
        time.sleep(random.uniform(0, 0.03))  # Faults then meet running turns.
        if self.balance < 0:
            raise troupe.Reject("insufficient funds")
        if VERSION == 3 and random.random() < 0.5:
            raise ValueError("a bug in version 3")
        if random.random() < 0.02:
            raise troupe.Retry(timedelta(milliseconds=50))
        return cents

    @troupe.internal
    def book(self, c: troupe.Context, cents: int, period: int) -> None:
        assert VERSION != 2 or self.savings is not None, "the account was not migrated"
        if VERSION == 3:
            self.bookings += 1
        self.balance += cents
        if period > self.period:
            self.period, self.change = period, 0
        if period == self.period:
            self.change += cents


app.run()
