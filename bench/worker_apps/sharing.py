"""The worker of `bench/workers sharing`. Its arguments are a file, to which each step appends when
it began and ended, and its concurrency."""

import asyncio
import sys
import time
from datetime import timedelta

import troupe

app = troupe.App("bench")
core = asyncio.Lock()  # Stands for anything that a process has only one of.


async def work(tenant: str, seconds: float, is_serial: bool) -> None:
    async with core if is_serial else asyncio.Lock():
        began = time.time()
        await asyncio.sleep(seconds)
    with open(sys.argv[1], "a", encoding="utf-8") as steps:
        print(tenant, began, time.time(), file=steps)


@app.workflow(shard_separator=":", step_timeout=timedelta(seconds=5))
async def serial(w: troupe.Workflow, tenant: str, seconds: float) -> None:
    await w.step("work", work, tenant, seconds, True)


@app.workflow(shard_separator=":")
async def waiting(w: troupe.Workflow, tenant: str, seconds: float) -> None:
    await w.step("work", work, tenant, seconds, False)


if __name__ == "__main__":
    app.run(concurrency=int(sys.argv[2]))
