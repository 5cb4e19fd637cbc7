#!/usr/bin/env python3
"""The customers and the auditor of ./run demo.

demo_shop.py buy ENDPOINTS                  places orders until SIGTERM, and prints a ledger
demo_shop.py audit ENDPOINTS LEDGER LOG...  exits with 1 unless the shop agrees with the ledger

The ledger has a line "NAME ITEM COUNT OUTCOME" for each order and delivery that the shop has
acknowledged. The logs are those of the nodes, into which the shop prints its receipts.
"""

import collections
import concurrent.futures
import http.client
import itertools
import json
import pathlib
import random
import signal
import sys
import threading
import time
from collections.abc import Callable
from typing import Any, NamedTuple

ITEMS = ("bolt", "nut", "screw")
CUSTOMERS = 8
DELIVERY_COUNT = 60
PAYING_SHARE = 0.9
TIMEOUT_S = 60
PAUSE_S = 0.02


class Entry(NamedTuple):
    name: str
    item: str
    amount: int
    outcome: str  # "delivered", or an order's phase


def eventually(condition: Callable[[], bool]) -> bool:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(PAUSE_S)
    return True


class Shop:
    """One client, which moves to the next node when its own does not respond."""

    def __init__(self, endpoints: list[str]) -> None:
        self.endpoints = itertools.cycle(random.sample(endpoints, len(endpoints)))
        self.connection = self.connect()

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(next(self.endpoints), timeout=TIMEOUT_S)

    def send(self, method: str, path: str, body: str | None, headers: dict[str, str]) -> Any:
        deadline = time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            try:
                self.connection.request(method, f"/actors/v1/shop/{path}", body, headers)
                response = self.connection.getresponse()
                reply = json.loads(response.read())
                if response.status == 200:
                    return reply
                if response.status < 500:
                    sys.exit(f"{path} failed: {reply['message']}")
            except (OSError, http.client.HTTPException):
                pass
            self.connection.close()
            self.connection = self.connect()
            time.sleep(PAUSE_S)
        sys.exit(f"{path} got no response within {TIMEOUT_S} s")

    def command(self, path: str, name: str, **fields: Any) -> None:
        """The idempotency key makes it safe to repeat a command whose response was lost."""
        self.send("POST", path, json.dumps(fields), {"Idempotency-Key": f"{name} {path}"})

    def show(self, actor: str) -> Any:
        return self.send("POST", f"{actor}/show", "{}", {})

    def decision(self, order: str) -> str:
        """Waits for the order's second event, which follows the response of the stock."""
        cursor, deadline = "0-0-0", time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            page = self.send("GET", f"order/{order}/events?cursor={cursor}", None, {})
            cursor = page["cursor"]
            for event in page["events"]:
                if event["value"]["phase"] != "pending":
                    return str(event["value"]["phase"])
        sys.exit(f"order {order} is still pending")


def visit(shop: Shop, order: str) -> list[Entry]:
    """Most customers pay. One who finds the item sold out causes a delivery."""
    item, count = random.choice(ITEMS), random.randint(1, 5)
    shop.command(f"order/{order}/place", order, item=item, count=count)
    phase = shop.decision(order)
    if phase == "rejected":
        shop.command(f"stock/{item}/restock", order, count=DELIVERY_COUNT)
        return [Entry(order, item, count, phase), Entry(order, item, DELIVERY_COUNT, "delivered")]
    if random.random() < PAYING_SHARE:
        shop.command(f"order/{order}/pay", order)
        phase = "paid"
    return [Entry(order, item, count, phase)]


def buy(endpoints: list[str]) -> None:
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    numbers = itertools.count(1)
    printing = threading.Lock()

    def customer() -> None:
        shop = Shop(endpoints)
        try:
            while not stopping.is_set():
                entries = visit(shop, f"o-{next(numbers)}")
                with printing:
                    for entry in entries:
                        print(*entry, flush=True)
        finally:
            stopping.set()

    with concurrent.futures.ThreadPoolExecutor(CUSTOMERS) as pool:
        for each in [pool.submit(customer) for _ in range(CUSTOMERS)]:
            each.result()


def read_receipts(logs: list[str]) -> dict[str, set[str]]:
    """The effect keys by order. An effect may run again after a failover, with the same key."""
    keys = collections.defaultdict(set)
    for log in logs:
        for line in pathlib.Path(log).read_text(encoding="utf-8").split("\n")[:-1]:
            if line.startswith("receipt "):
                _, order, key = line.split()
                keys[order].add(key)
    return keys


def audit_stock(shop: Shop, ledger: list[Entry]) -> list[str]:
    problems = []
    print(f"{'item':6}{'delivered':>10} ={'sold':>6} +{'reserved':>9} +{'in stock':>9}")
    for item in ITEMS:
        delivered, sold, reserved = (
            sum(entry.amount for entry in ledger if (entry.item, entry.outcome) == (item, outcome))
            for outcome in ("delivered", "paid", "reserved"))
        free = shop.show(f"stock/{item}")
        print(f"{item:6}{delivered:10}{sold:8}{reserved:11}{free:11}")
        if delivered != sold + reserved + free:
            problems.append(f"{item}: {free} in stock instead of {delivered - sold - reserved}")
    return problems


def audit_orders(shop: Shop, ledger: list[Entry], logs: list[str]) -> list[str]:
    orders = {entry.name: entry.outcome for entry in ledger if entry.outcome != "delivered"}
    paid = {order for order, phase in orders.items() if phase == "paid"}
    problems = [f"order {order} is {phase or 'unknown'} instead of {orders[order]}"
                for order in orders
                if (phase := shop.show(f"order/{order}")["phase"]) != orders[order]]
    if not problems:
        eventually(lambda: read_receipts(logs).keys() >= paid)
    receipts = read_receipts(logs)
    print(f"{len(orders)} orders, {len(paid)} paid, {sum(map(len, receipts.values()))} receipts")
    return problems + [f"order {order} has {count} receipts instead of {int(order in paid)}"
                       for order in sorted(paid | receipts.keys())
                       if (count := len(receipts.get(order, ()))) != (order in paid)]


def audit(endpoints: list[str], ledger_file: str, logs: list[str]) -> int:
    lines = pathlib.Path(ledger_file).read_text(encoding="utf-8").splitlines()
    ledger = [Entry(name, item, int(count), outcome)
              for name, item, count, outcome in map(str.split, lines)]
    shop = Shop(endpoints)
    problems = audit_stock(shop, ledger) + audit_orders(shop, ledger, logs)
    for problem in problems:
        print(problem, file=sys.stderr)
    return int(bool(problems))


def main() -> int:
    match sys.argv[1:]:
        case ["buy", endpoints]:
            buy(endpoints.split(","))
            return 0
        case ["audit", endpoints, ledger, *logs]:
            return audit(endpoints.split(","), ledger, logs)
    print(__doc__, file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main())
