"""The Python worker of bench/workers. Its counter has the routes of bench/durable/bench_app.hpp."""

import asyncio
import time

import troupe

app = troupe.App("bench")


@app.actor(name="counter")
class Counter:
    total: int = 0

    @troupe.api
    def increment(self, c: troupe.Context, by: int) -> int:
        self.total += by
        return self.total


@app.actor(name="sleeper")
class Sleeper:
    """Only a first attempt waits. Each handler returns its attempt."""

    @troupe.api
    async def wait(self, c: troupe.Context, ms: int) -> int:
        if c.attempt == 1:
            await asyncio.sleep(ms / 1000)
        return c.attempt

    @troupe.api
    def block(self, c: troupe.Context, ms: int) -> int:
        if c.attempt == 1:
            time.sleep(ms / 1000)
        return c.attempt


async def add_one(value: int) -> int:
    return value + 1


@app.workflow
async def chain(w: troupe.Workflow, value: int, steps: int) -> int:
    for _ in range(steps):
        value = await w.run("add_one", add_one, value)
    return value


if __name__ == "__main__":
    app.run()
