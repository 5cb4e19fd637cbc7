"""The worker of test_strict_cluster.py. Its steps append to the file that LEDGER names."""

import dataclasses
import os
from datetime import timedelta

import troupe

# With so short a retention, a completed child stays only for as long as its parent holds it.
app = troupe.App("orders", version=int(os.environ.get("ORDERS_VERSION", "1")),
                 workflow_retention=timedelta(seconds=1))


@dataclasses.dataclass
class Go:
    pass


def book(key: str, action: str) -> None:
    with open(os.environ["LEDGER"], "a") as ledger:
        ledger.write(f"{key} {action} {troupe.attempt().key}\n")


@app.workflow
async def stock(w: troupe.Workflow) -> None:
    await w.step("reserve", book, w.key, "reserve").undo(book, w.key, "release")


@app.workflow
async def payment(w: troupe.Workflow) -> None:
    await w.step("charge", book, w.key, "charge").undo(book, w.key, "refund")


@app.workflow(signals=[Go])
async def parcel(w: troupe.Workflow) -> None:
    await w.signal(Go)
    await w.step("ship", book, w.key, "ship")


@app.workflow
async def dispatch(w: troupe.Workflow) -> None:
    w.child(parcel, w.key)


@app.workflow(signals=[Go])
async def order(w: troupe.Workflow) -> None:
    await w.child(stock, w.key)
    await w.child(payment, w.key)
    await w.child(dispatch, w.key)
    await w.signal(Go)


if __name__ == "__main__":
    app.run()
