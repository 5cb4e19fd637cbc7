"""The Python worker of bench/workers. Its counter has the routes of bench/durable/bench_app.hpp."""

import asyncio
import time
from datetime import timedelta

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
        value = await w.step("add_one", add_one, value)
    return value


async def hang() -> None:
    """Until its worker is killed."""
    if troupe.attempt().number == 1:
        await asyncio.sleep(25)


@app.workflow
async def held(w: troupe.Workflow, steps: int) -> int:
    value = 0
    for _ in range(steps):
        value = await w.step("add_one", add_one, value)
    await w.step("hang", hang)
    return value


async def length(value: str | list[str]) -> int:
    return len(value)


async def tool(number: int) -> str:
    return f"{number:5}" * 1000


@app.workflow
async def agent(w: troupe.Workflow, calls: int) -> int:
    history: list[str] = []
    while await w.step("model", length, history) < calls:
        history.append(await w.step("tool", tool, len(history)))
    return len(history)


@app.workflow
async def documents(w: troupe.Workflow, texts: list[str]) -> int:
    return sum(await asyncio.gather(*(w.step("measure", length, text) for text in texts)))


@app.workflow
async def asleep(w: troupe.Workflow) -> None:
    await w.sleep(timedelta(days=30))


if __name__ == "__main__":
    app.run()
