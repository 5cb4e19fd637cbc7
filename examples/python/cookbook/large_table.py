"""A price list that is too large for an actor's fields, and is read and changed in pages."""

import troupe

app = troupe.App("prices")

PAGE_ROWS = 100


@app.actor
class PriceList:
    prices: troupe.Table[str, int]

    @troupe.api
    def set_price(self, c: troupe.Context, item: str, cents: int) -> None:
        self.prices.put(item, cents)

    @troupe.query
    def get_price(self, c: troupe.Context, item: str) -> int | None:
        return self.prices.get(item)

    @troupe.query
    def browse(self, c: troupe.Context, after: str | None = None) -> dict[str, int]:
        return dict(self.prices.scan(after=after, limit=PAGE_ROWS))

    @troupe.api
    def raise_all(self, c: troupe.Context, cents: int, after: str | None = None) -> None:
        batch = self.prices.scan(after=after, limit=PAGE_ROWS)
        for item, price in batch:
            self.prices.put(item, price + cents)
        if len(batch) == PAGE_ROWS:
            c.send(PriceList, c.key, PriceList.raise_all, cents, batch[-1][0])


if __name__ == "__main__":
    app.run()
