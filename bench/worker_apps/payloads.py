"""payloads.py [ADDRESS]: the Python worker of bench/interfaces, or with an address its caller.

The caller reads and prints the same lines as troupe-bench-interfaces.
"""

import asyncio
import itertools
import os
import sys
from collections.abc import Iterable, Iterator

import troupe

app = troupe.App("bench")


@app.actor
class Box:
    calls: int = 0

    @troupe.api
    def measure(self, c: troupe.Context, value: bytes) -> int:
        self.calls += 1
        return len(value)


async def call(client: troupe.AsyncClient, value: bytes, keys: Iterable[int]) -> None:
    for key in keys:
        if await client.ref(Box, str(key)).call(Box.measure, value) != len(value):
            raise RuntimeError("the worker has received another value")


async def take_turns(address: str) -> None:
    visits = itertools.count()
    async with troupe.AsyncClient(endpoints=address) as client:
        while line := await asyncio.to_thread(sys.stdin.readline):
            size, keys, in_flight, count = map(int, line.split()[1:])
            value = os.urandom(size)
            left: Iterator[int] = (visit % keys for visit in itertools.islice(visits, count))
            await asyncio.gather(*(call(client, value, left) for _ in range(in_flight)))
            print(count, flush=True)


if __name__ == "__main__":
    asyncio.run(take_turns(sys.argv[1])) if sys.argv[1:] else app.run()
