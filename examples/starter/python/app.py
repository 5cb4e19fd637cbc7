"""A small shop. Running this file starts a worker, which executes the code for the cluster."""

from dataclasses import dataclass
from datetime import timedelta

import troupe

app = troupe.App("starter")


@app.actor
class Stock:
    """Each key, such as "tea", has its own stored fields and handles one command at a time."""

    free: int = 0

    @troupe.api
    def add(self, c: troupe.Context, count: int) -> int:
        if count < 1:
            raise troupe.Reject("count must be at least 1")
        self.free += count
        return self.free

    @troupe.internal  # Workflows and actors can call it, but clients cannot.
    def take(self, c: troupe.Context) -> None:
        if self.free == 0:
            raise troupe.Reject(f"{c.key} is sold out")
        self.free -= 1

    @troupe.query
    def available(self, c: troupe.Context) -> int:
        return self.free


@dataclass
class Confirm:
    address: str


def ship(item: str, address: str) -> str:
    """A step may repeat after a crash. Pass its key to a real service, which can ignore repeats."""
    print(f"shipping {item!r} with the idempotency key {troupe.attempt().key!r}", flush=True)
    return f"shipped {item} to {address}"


@app.workflow(signals=[Confirm])
async def order(w: troupe.Workflow, item: str) -> str:
    """After a crash this runs again with its steps' recorded results, so I/O belongs in a step."""
    await w.call(Stock, item, Stock.take).undo(Stock, item, Stock.add, count=1)
    try:
        confirmed = await w.signal(Confirm).within(timedelta(hours=24))
    except troupe.StepTimeout:
        # This fails the run, and the undo step above then returns the item.
        raise troupe.StepFailed("not confirmed") from None
    with w.shielded():  # Shipping has no undo step, so from here on it is too late to cancel.
        return await w.step("ship", ship, item, confirmed.address)


if __name__ == "__main__":
    app.run()  # Connects to TROUPE_ENDPOINTS, by default the nodes of `troupectl local`.
