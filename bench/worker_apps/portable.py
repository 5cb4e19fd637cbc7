"""The Python worker of bench/targets. It also runs on released SDKs, with the features they have.
Each workflow returns `value + steps`."""

import os

import pydantic
import troupe

ROWS = 500
MODELS = 5_000

app = troupe.App("bench", shards=int(os.environ["BENCH_SHARDS"]))


@app.actor(name="counter")
class Counter:
    total: int = 0

    @troupe.api
    def increment(self, c: troupe.Context, by: int) -> int:
        self.total += by
        return self.total


if os.environ.get("BENCH_TABLES") == "1":
    @app.actor(name="ledger")
    class Ledger:
        total: int = 0
        rows: troupe.Table[int, int]

        @troupe.api
        async def increment(self, c: troupe.Context, by: int) -> int:
            self.total += by
            if (await self.rows.aget(self.total % ROWS) or 0) != max(self.total - ROWS, 0):
                raise troupe.Reject(f"call {self.total} read a stale row")
            self.rows.put(self.total % ROWS, self.total)
            return self.total


async def add_one(value: int) -> int:
    return value + 1


@app.workflow
async def chain(w: troupe.Workflow, value: int, steps: int) -> int:
    for _ in range(steps):
        value = await w.step("add_one", add_one, value)
    return value


@app.workflow
async def limited(w: troupe.Workflow, value: int, steps: int) -> int:
    for _ in range(steps):
        value = await w.options(limit=troupe.Limit("model", 1_000)).step("add_one", add_one, value)
    return value


class Message(pydantic.BaseModel):
    role: str
    text: str
    number: int
    tools: list[str] = []


def reply(history: list[Message]) -> Message:
    return Message(role="assistant", text=f"{len(history):50}", number=len(history) + 1)


@app.workflow
async def models(w: troupe.Workflow, value: int, steps: int) -> int:
    history: list[Message] = []
    for _ in range(MODELS):
        history.append(reply(history))
    for _ in range(steps):
        history.append(await w.step("reply", reply, history))
    return value + history[-1].number - MODELS


if __name__ == "__main__":
    app.run()
