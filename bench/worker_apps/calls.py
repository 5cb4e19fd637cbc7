"""calls.py ADDRESS CLIENTS SECONDS: the call rate of one Python client. Checks every result."""

import asyncio
import json
import sys
import time

import troupe

from app import Counter

WARMUP_SECONDS = 0.5
KEYS_PER_CLIENT = 4


async def measure(address: str, clients: int, seconds: float) -> dict[str, float]:
    calls = 0
    is_over = False

    async def loop(client: troupe.AsyncClient, number: int) -> None:
        nonlocal calls
        totals: dict[str, int] = {}
        while not is_over:
            key = f"{number}x{calls % KEYS_PER_CLIENT}"
            total = await client.ref(Counter, key).call(Counter.increment, 1)
            if total != totals.get(key, total - 1) + 1:
                raise RuntimeError(f"key {key} returned {total} after {totals[key]}")
            totals[key] = total
            calls += 1

    async with troupe.AsyncClient(endpoints=address) as client:
        loops = asyncio.gather(*(loop(client, number) for number in range(clients)))
        await asyncio.sleep(WARMUP_SECONDS)
        first, began, used = calls, time.monotonic(), time.process_time()
        await asyncio.sleep(seconds)
        measured, took, used = calls - first, time.monotonic() - began, time.process_time() - used
        is_over = True
        await loops
    return {"requests": calls, "per_second": measured / took,
            "client_cpu_us": used * 1e6 / max(measured, 1)}


if __name__ == "__main__":
    print(json.dumps(asyncio.run(measure(sys.argv[1], int(sys.argv[2]), float(sys.argv[3])))))
