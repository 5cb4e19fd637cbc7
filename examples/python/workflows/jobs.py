"""The order, the subscription and the batch job of docs/concepts/workflows.md."""

from dataclasses import dataclass
from datetime import timedelta

import troupe


def post(request: str, idempotency_key: str, cancels: str | None = None) -> str:
    raise NotImplementedError("send the request to your service, and return its response")


def ship(customer: str, address: str) -> str:
    return post(f"ship {customer} {address}", troupe.attempt().key)


def mail(customer: str, text: str) -> None:
    post(f"mail {customer} {text}", troupe.attempt().key)


def extend(customer: str) -> None:
    post(f"extend {customer}", troupe.attempt().key)


app = troupe.App("shop")


def charge(customer: str, cents: int) -> None:
    if post(f"charge {customer} {cents}", idempotency_key=troupe.attempt().key) == "declined":
        raise troupe.Reject("the card was declined")


def refund(customer: str) -> None:
    attempt = troupe.attempt()
    post(f"refund {customer}", idempotency_key=attempt.key, cancels=attempt.undone_key)


@dataclass
class Confirm:
    address: str


@app.workflow(signals=[Confirm])
async def order(w: troupe.Workflow, customer: str, cents: int) -> str:
    await w.step("charge", charge, customer, cents).undo(refund, customer)
    try:
        confirmed = await w.signal(Confirm).within(timedelta(days=1))
    except troupe.StepTimeout:
        raise troupe.StepFailed("not confirmed") from None
    with w.shielded():  # A parcel cannot be taken back.
        tracking = await w.step("ship", ship, customer, confirmed.address)
        w.step("mail", mail, customer, tracking)  # Not awaited, so it cannot fail the order.
        return tracking


@app.workflow
async def subscription(w: troupe.Workflow, customer: str) -> None:
    while not w.should_restart:
        with w.shielded():  # A month that is paid for is also granted.
            await w.step("charge", charge, customer, 900)
            await w.step("extend", extend, customer)
        await w.sleep(timedelta(days=30))
    w.restart(customer)


@app.workflow
async def invoice(w: troupe.Workflow, customer: str) -> None:
    bank = troupe.Limit("bank", 10)
    await w.options(limit=bank).step("charge", charge, customer, 900).undo(refund, customer)
    await w.step("mail", mail, customer, "invoice")


@app.workflow
async def billing(w: troupe.Workflow, customers: list[str]) -> list[str]:
    children = {name: w.child(invoice, f"{w.key}-{name}", name) for name in customers}
    unpaid = []
    for name, child in children.items():
        try:
            await child
        except troupe.StepFailed:
            unpaid.append(name)
    return unpaid
