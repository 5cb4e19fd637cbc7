"""An invoice that charges a card once, although the request may be sent repeatedly."""

import troupe

app = troupe.App("billing")


def post_charge(invoice: str, cents: int, idempotency_key: str) -> bool:
    """Your client of the payment service. It returns whether the charge was approved, and raises
    an exception if there is no response."""
    raise NotImplementedError


def charge(invoice: str, cents: int) -> bool:
    return post_charge(invoice, cents, troupe.attempt().key)


@app.workflow
async def invoice(w: troupe.Workflow, cents: int) -> str:
    return "paid" if await w.step("charge", charge, w.key, cents) else "declined"


if __name__ == "__main__":
    app.run()
