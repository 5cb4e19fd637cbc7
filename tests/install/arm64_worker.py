"""The worker app of arm64_cluster.py."""

from datetime import timedelta

import troupe

app = troupe.App("meters")


@app.actor
class Meter:
    total: float = 0
    by_number: troupe.Table[int, float]
    by_name: troupe.Table[str, int]

    @troupe.api
    def add(self, c: troupe.Context, number: int, value: float) -> float:
        self.total += value
        self.by_number.put(number, value)
        self.by_name.put(f"{c.key}{number}", number)
        return value


async def third(value: float) -> float:
    return value / 3


@app.workflow
async def measure(w: troupe.Workflow, meter: str, number: int, value: float) -> float:
    part = await w.step("third", third, value)
    await w.sleep(timedelta(milliseconds=5))
    return await w.call(Meter, meter, Meter.add, number, part)


if __name__ == "__main__":
    app.run()
