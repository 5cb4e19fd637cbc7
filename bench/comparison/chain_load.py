"""chain_load: runs workflows in a closed loop and checks their results. Independent of the SDK."""

import asyncio
import json
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable, Sequence

RUN_SECONDS_MAX = 60
RunChain = Callable[[int, int], Awaitable[int]]


async def measure(run_chain: RunChain, *arguments: str) -> dict[str, float]:
    """Each client completes at least one run."""
    clients, seconds, steps = int(arguments[0]), float(arguments[1]), int(arguments[2])
    took: list[float] = []

    async def run_once() -> float:
        value, sent = len(took), time.monotonic()
        result = await run_chain(value, steps)
        if result != value + steps:
            raise RuntimeError(f"{steps} steps from {value} returned {result}")
        return time.monotonic() - sent

    async def run_until(end: float) -> None:
        took.append(await run_once())
        while time.monotonic() < end:
            took.append(await run_once())

    started, used = time.monotonic(), time.process_time()
    await asyncio.wait_for(asyncio.gather(*(run_until(started + seconds) for _ in range(clients))),
                           seconds + RUN_SECONDS_MAX)
    elapsed, used = time.monotonic() - started, time.process_time() - used
    took.sort()
    return {"requests": len(took), "per_second": len(took) / elapsed,
            "p50_ms": took[len(took) // 2] * 1e3, "p99_ms": took[len(took) * 99 // 100] * 1e3,
            "load_cpu_us": used * 1e6 / len(took)}


async def report(run_chain: RunChain, *arguments: str) -> None:
    """`arguments` are CLIENTS SECONDS STEPS; without them, each line of the input has such a load.
    Prints what troupe-bench-actors would, and this process's CPU time per run."""
    if arguments:
        await measure(run_chain, "1", "0", arguments[2])  # waits until the worker polls
        print(json.dumps(await measure(run_chain, *arguments)))
        return
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(await measure(run_chain, *line.split())), flush=True)


class Process(subprocess.Popen[str]):
    """A program that calls report() without arguments, and so stays warm between its loads."""

    def __init__(self, command: Sequence[object]) -> None:
        super().__init__([str(part) for part in command], stdin=subprocess.PIPE,
                         stdout=subprocess.PIPE, text=True)

    def begin(self, clients: int, seconds: float, steps: int) -> None:
        print(clients, seconds, steps, file=self.stdin, flush=True)

    def results(self) -> dict[str, float]:
        line = self.stdout.readline() if self.stdout else ""
        if not line:
            raise SystemExit(f"the load exited with code {self.wait()}")
        return dict(json.loads(line))

    def run_ms(self, steps: int) -> float:
        self.begin(1, 0, steps)
        return self.results()["p50_ms"]
