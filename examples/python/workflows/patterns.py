"""Examples of `child`, `restart` and `shielded`; see docs/concepts/workflows.md."""

from datetime import timedelta

import troupe

app = troupe.App("patterns")


def ship(item: str) -> str:
    raise NotImplementedError("ask your carrier for a tracking number")


def recall(item: str) -> None:
    raise NotImplementedError("ask your carrier to return the parcel")


def bill(month: int) -> None:
    raise NotImplementedError("call your payment service")


def post(account: str, cents: int) -> None:
    raise NotImplementedError("add this amount to the account at your bank")


@app.workflow
async def parcel(w: troupe.Workflow, item: str) -> str:
    tracking = await w.step("ship", ship, item).undo(recall, item)
    await w.sleep(timedelta(days=2))  # in transit
    return tracking


@app.workflow
async def order(w: troupe.Workflow, items: list[str]) -> list[str]:
    children = [w.child(parcel, f"{w.key}-{n}", item) for n, item in enumerate(items)]
    return [await child for child in children]


@app.workflow
async def subscription(w: troupe.Workflow, month: int) -> None:
    while True:
        await w.step("bill", bill, month)
        await w.sleep(timedelta(days=30))
        month += 1
        if month % 12 == 0 or w.should_restart:
            w.restart(month)


@app.workflow
async def transfer(w: troupe.Workflow, payer: str, payee: str, cents: int) -> str:
    await w.sleep(timedelta(hours=1))  # The payer can still cancel.
    with w.shielded():
        await w.step("debit", post, payer, -cents).undo(post, payer, cents)
        await w.sleep(timedelta(days=1))  # clearing
        await w.step("credit", post, payee, cents)
    return "transferred"
