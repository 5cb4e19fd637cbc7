"""An order that takes stock and then credit, and returns the stock if the credit is missing."""

import troupe

app = troupe.App("orders", shards=4)


@app.actor
class Balance:  # the stock of an item, or the credit of a buyer
    left: int = 0

    @troupe.api
    def add(self, c: troupe.Context, amount: int) -> None:
        self.left += amount

    @troupe.internal
    def take(self, c: troupe.Context, amount: int) -> None:
        if not 0 <= amount <= self.left:
            raise troupe.Reject("not enough")
        self.left -= amount


@app.workflow
async def order(w: troupe.Workflow, item: str, buyer: str, price: int) -> None:
    for key, amount in (f"stock:{item}", 1), (f"credit:{buyer}", price):
        await w.call(Balance, key, Balance.take, amount).undo(Balance, key, Balance.add, amount)


if __name__ == "__main__":
    app.run()
