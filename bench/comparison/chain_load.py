"""chain_load: runs workflows in a closed loop and checks their results. Independent of the SDK."""

import asyncio
import json
import time
from collections.abc import Awaitable, Callable

RUN_SECONDS_MAX = 60


async def report(run_chain: Callable[[int, int], Awaitable[int]], *arguments: str) -> None:
    """`arguments` are CLIENTS SECONDS STEPS. Prints what troupe-bench-actors would, and this
    process's CPU time per run."""
    clients, seconds, steps = int(arguments[0]), float(arguments[1]), int(arguments[2])
    took: list[float] = []

    async def run_once() -> float:
        value, sent = len(took), time.monotonic()
        result = await run_chain(value, steps)
        if result != value + steps:
            raise RuntimeError(f"{steps} steps from {value} returned {result}")
        return time.monotonic() - sent

    async def run_until(end: float) -> None:
        while time.monotonic() < end:
            took.append(await run_once())

    await asyncio.wait_for(run_once(), RUN_SECONDS_MAX)  # waits until the worker polls
    started, used = time.monotonic(), time.process_time()
    await asyncio.wait_for(asyncio.gather(*(run_until(started + seconds) for _ in range(clients))),
                           seconds + RUN_SECONDS_MAX)
    elapsed, used = time.monotonic() - started, time.process_time() - used
    took.sort()
    print(json.dumps({"requests": len(took), "per_second": len(took) / elapsed,
                      "p50_ms": took[len(took) // 2] * 1e3,
                      "p99_ms": took[len(took) * 99 // 100] * 1e3,
                      "load_cpu_us": used * 1e6 / len(took)}))
