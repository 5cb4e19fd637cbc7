"""The Python app of bench/soak: a worker, or with RATE EVENT_BYTES a client that prints a line for
each checked order. All that an order stores expires, so the app's size has a bound."""

import itertools
import sys
import time
from datetime import timedelta

import troupe

ACCOUNTS = 50
MINUTE = timedelta(minutes=1)
app = troupe.App("soak_python", shards=2, idempotency_key_ttl=MINUTE, workflow_retention=MINUTE)


@app.actor
class Receipt:
    lines: troupe.Table[int, str]

    @troupe.internal
    def write(self, c: troupe.Context) -> None:
        self.lines.put(1, "paid")
        c.set_timer("discard", timedelta(seconds=5), Receipt.discard)

    @troupe.internal
    def discard(self, c: troupe.Context) -> None:
        c.destroy()


@app.actor(event=str)
class Account:
    orders: int = 0

    @troupe.api
    def pay(self, c: troupe.Context, order: int, note: str) -> int:
        self.orders += 1
        c.publish(note)
        c.send(Receipt, str(order), Receipt.write)
        return self.orders


def add_one(value: int) -> int:
    if value % 50 == 0 and troupe.attempt().number == 1:
        raise ConnectionError("a planned failure")
    return value + 1


@app.workflow
async def ship(w: troupe.Workflow, order: int) -> int:
    packed = await w.step("pack", add_one, order)
    await w.sleep(timedelta(milliseconds=10))
    return await w.step("send", add_one, packed)


def place_orders(rate: float, note: str) -> None:
    with troupe.Client(timeout=MINUTE) as client:
        for order in itertools.count():
            due = time.monotonic() + 1 / rate
            paid = client.ref(Account, str(order % ACCOUNTS)).call(Account.pay, order, note)
            run = client.workflow(ship, str(order))
            run.start(order)
            shipped = run.result()
            if (paid, shipped) != (order // ACCOUNTS + 1, order + 2):
                raise SystemExit(f"order {order} returned {paid} and {shipped}")
            print("checked", flush=True)
            time.sleep(max(0, due - time.monotonic()))


if __name__ == "__main__":
    if len(sys.argv) > 1:
        place_orders(float(sys.argv[1]), "x" * int(sys.argv[2]))
    else:
        app.run()
