"""The Python worker of `bench/workers tables`. Each increment reads and writes one row."""

import troupe

app = troupe.App("bench")


@app.actor(name="counter")
class Counter:
    total: int = 0
    size: int = 0
    rows: troupe.Table[int, str]

    @troupe.api
    def grow(self, c: troupe.Context, count: int) -> int:
        for key in range(self.size, self.size + count):
            self.rows.put(key, f"{key:100}")
        self.size += count
        return self.rows.count()

    @troupe.api
    async def increment(self, c: troupe.Context, by: int) -> int:
        self.total += by
        key = self.total * 7919 % self.size
        if await self.rows.aget(key) is None:
            raise troupe.Reject(f"row {key} is missing")
        self.rows.put(key, f"{self.total:100}")
        return self.total


if __name__ == "__main__":
    app.run()
