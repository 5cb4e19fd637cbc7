"""chain ADDRESS CLIENTS SECONDS STEPS: runs workflows on Temporal in a closed loop, and prints what
troupe-bench-actors would. The worker is in this process, so that a run can start eagerly."""

import asyncio
import datetime
import json
import sys
import time
import uuid

from temporalio import activity, client, worker, workflow

QUEUE = "chain"
SLOTS = 1_000


@activity.defn
async def add_one(value: int) -> int:
    return value + 1


@workflow.defn
class Chain:
    @workflow.run
    async def run(self, value: int, steps: int) -> int:
        for _ in range(steps):
            value = await workflow.execute_activity(
                add_one, value, start_to_close_timeout=datetime.timedelta(minutes=1))
        return value


async def measure(address: str, clients: int, seconds: float, steps: int) -> dict[str, float]:
    connection = await client.Client.connect(address)
    took: list[float] = []

    async def run_once() -> float:
        value, sent = len(took), time.monotonic()
        result = await connection.execute_workflow(Chain.run, args=(value, steps), task_queue=QUEUE,
                                                   id=uuid.uuid4().hex, request_eager_start=True)
        if result != value + steps:
            raise RuntimeError(f"{steps} steps from {value} returned {result}")
        return time.monotonic() - sent

    async def run_until(end: float) -> None:
        while time.monotonic() < end:
            took.append(await run_once())

    async with worker.Worker(connection, task_queue=QUEUE, workflows=[Chain], activities=[add_one],
                             workflow_runner=worker.UnsandboxedWorkflowRunner(),
                             max_concurrent_workflow_tasks=SLOTS, max_concurrent_activities=SLOTS,
                             max_concurrent_workflow_task_polls=16):
        await run_once()  # waits until the worker polls
        started = time.monotonic()
        await asyncio.gather(*(run_until(started + seconds) for _ in range(clients)))
        elapsed = time.monotonic() - started
    took.sort()
    return {"requests": len(took), "per_second": len(took) / elapsed,
            "p50_ms": took[len(took) // 2] * 1e3, "p99_ms": took[len(took) * 99 // 100] * 1e3}


if __name__ == "__main__":
    load = measure(sys.argv[1], int(sys.argv[2]), float(sys.argv[3]), int(sys.argv[4]))
    print(json.dumps(asyncio.run(asyncio.wait_for(load, float(sys.argv[3]) + 60))))
