"""Orders that reserve stock, expire unless they are paid in 15 minutes, and send a receipt."""

from dataclasses import dataclass
from datetime import timedelta

import troupe

app = troupe.App("shop")


@app.actor
class Stock:
    free: int = 0

    @troupe.api
    def restock(self, c: troupe.Context, count: int) -> None:
        self.free += count

    @troupe.internal
    def reserve(self, c: troupe.Context, count: int) -> None:
        if count > self.free:
            raise troupe.Reject(f"only {self.free} left")
        self.free -= count

    @troupe.query
    def show(self, c: troupe.Context) -> int:
        return self.free


@dataclass
class Status:
    phase: str


@app.actor(event=Status, indexes=["phase"])
class Order:
    phase: str = ""
    item: str = ""
    count: int = 0

    @troupe.api
    def place(self, c: troupe.Context, item: str, count: int) -> Status:
        if self.phase or count < 1:
            raise troupe.Reject("invalid order")
        self.item, self.count = item, count
        c.request(Stock, item, Stock.reserve, count).then(Order.reserved)
        return self.enter(c, "pending")

    @troupe.response
    def reserved(self, c: troupe.Context, response: troupe.Response[None]) -> None:
        if not response.error:
            c.set_timer("payment", timedelta(minutes=15), Order.expire)
        self.enter(c, "rejected" if response.error else "reserved")

    @troupe.api
    def pay(self, c: troupe.Context) -> Status:
        if self.phase != "reserved":
            raise troupe.Reject("not reserved")
        c.cancel_timer("payment")
        c.send(Order, c.key, Order.send_receipt)  # runs only if the payment commits
        return self.enter(c, "paid")

    @troupe.internal
    def send_receipt(self, c: troupe.Context) -> None:
        print("receipt", c.key, c.idempotency_key, flush=True)  # may repeat, with the same key

    @troupe.internal
    def expire(self, c: troupe.Context) -> None:
        c.send(Stock, self.item, Stock.restock, self.count)
        self.enter(c, "expired")

    @troupe.query
    def show(self, c: troupe.Context) -> Status:
        return Status(self.phase)

    def enter(self, c: troupe.Context, phase: str) -> Status:
        self.phase = phase
        c.publish(Status(phase))
        return Status(phase)


if __name__ == "__main__":
    app.run()
