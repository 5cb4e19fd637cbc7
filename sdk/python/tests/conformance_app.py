"""The app of tests/sdk/README.md."""

import asyncio
import contextlib
import enum
import os
import signal
import time
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from typing import Any

import troupe

app = troupe.App("conformance", shards=4, version=int(os.environ.get("CONFORMANCE_VERSION", 1)))
MS = timedelta(milliseconds=1)


def append_line(path: str, key: str) -> None:
    with open(path, "a", encoding="utf-8") as file:
        file.write(f"{os.getpid()} {key}\n")


@dataclass
class Changed:
    count: int


@app.actor(event=Changed, indexes=["label"])
class Counter:
    count: int = 0
    label: str = ""
    answer: str = ""
    if app.version == 2:
        migrated_from: int = 0

    def migrate(self, c: troupe.Context, version: int) -> None:
        self.migrated_from = version

    @troupe.api
    def add(self, c: troupe.Context, by: int = 1) -> int:
        self.count += by
        c.publish(Changed(self.count))
        return self.count

    @troupe.query
    def get(self, c: troupe.Context) -> int:
        return self.count

    @troupe.api
    async def take(self, c: troupe.Context, by: int) -> int:
        self.count -= by
        if self.count < 0:
            raise troupe.Reject("too few")
        return self.count

    @troupe.api
    def fail(self, c: troupe.Context) -> None:
        self.add(c)
        raise ValueError("boom")

    @troupe.api
    def retry(self, c: troupe.Context, times: int) -> int:
        self.count += 1
        if c.attempt <= times:
            raise troupe.Retry(20 * MS)
        return c.attempt

    @troupe.api
    def wait(self, c: troupe.Context, ms: int, path: str = "") -> int:
        if path:
            append_line(path, c.idempotency_key)
        time.sleep(ms / 1000)
        self.count += 1
        return os.getpid()

    @troupe.api
    def crash(self, c: troupe.Context) -> None:
        os.kill(os.getpid(), signal.SIGKILL)

    @troupe.api
    def set_label(self, c: troupe.Context, label: str) -> None:
        self.label = label

    @troupe.api
    def destroy(self, c: troupe.Context) -> None:
        c.destroy()

    @troupe.api
    def forward(self, c: troupe.Context, to: str, by: int, delay_ms: int = 0) -> None:
        message = c.send(Counter, to, Counter.add, by)
        if delay_ms:
            message.after(delay_ms * MS)

    @troupe.api
    def ask(self, c: troupe.Context, to: str, by: int) -> None:
        c.request(Counter, to, Counter.take, by).then(Counter.answered)

    @troupe.response
    def answered(self, c: troupe.Context, taken: troupe.Response[int]) -> None:
        self.answer = f"error {taken.error.message}" if taken.error else f"value {taken.result()}"

    @troupe.api
    def schedule(self, c: troupe.Context, ms: int, repeat: bool = False) -> None:
        c.set_timer("tick", troupe.Every(ms * MS) if repeat else ms * MS, Counter.tick)

    @troupe.api
    def unschedule(self, c: troupe.Context) -> None:
        c.cancel_timer("tick")

    @troupe.internal
    def tick(self, c: troupe.Context) -> None:
        self.count += 1


app.on_start(Counter, "started", Counter.add, by=7)


class Color(enum.Enum):
    RED = "red"
    GREEN = "green"


@dataclass
class Sample:
    flag: bool = False
    big: int = 0
    real: float = 0
    text: str = ""
    data: bytes = b""
    color: Color = Color.RED
    maybe: str | None = None
    numbers: list[int] = field(default_factory=list)
    names: dict[str, str] = field(default_factory=dict)


@app.actor(expiry=timedelta(seconds=2))
class Store:
    sample: Sample | None = None

    @troupe.api
    def put(self, c: troupe.Context, sample: Sample) -> None:
        self.sample = sample

    @troupe.query
    def get(self, c: troupe.Context) -> Sample | None:
        return self.sample


def double(number: int) -> int:
    return 2 * number


@app.workflow(name="Sum")
async def total(w: troupe.Workflow, count: int) -> int:
    return sum([await w.step("double", double, i) for i in range(1, count + 1)])


async def pause(ms: int) -> int:
    return await asyncio.sleep(ms / 1000, 1)


@app.workflow(name="Fan")
async def fan(w: troupe.Workflow, count: int, ms: int) -> int:
    steps = [w.step("wait", pause, ms) for _ in range(count)]
    return sum([await step for step in steps])


@dataclass
class Approve:
    ok: bool


@app.workflow(name="Approval", signals=[Approve])
async def approval(w: troupe.Workflow, timeout_ms: int) -> str:
    try:
        return "approved" if (await w.signal(Approve).within(timeout_ms * MS)).ok else "denied"
    except troupe.StepTimeout:
        return "timed out"
    except troupe.RunCancelled:
        with w.shielded():
            await w.step("undo", int)
        raise


def read(path: str) -> str:
    text = Path(path).read_text(encoding="utf-8")
    append_line(f"{path}.log", troupe.attempt().key)
    if text == "throw":
        raise ValueError("boom")
    if text == "reject":
        raise troupe.Reject("declined")
    if text == "hang":
        time.sleep(60)
    return text


QUICKLY: dict[str, Any] = {"retry_delay_min": 20 * MS, "retry_delay_max": 20 * MS}


def start_read(w: troupe.Workflow, path: str) -> troupe.Step[str]:
    return w.options(retries=2, **QUICKLY).step("read", read, path)


@app.workflow(name="Effect")
async def effect(w: troupe.Workflow, path: str) -> str:
    return await start_read(w, path)


@app.workflow(name="Parent")
async def parent(w: troupe.Workflow, count: int) -> int:
    added = await w.call(Counter, w.key, Counter.add, 2)
    w.send(Counter, w.key, Counter.add, 3)
    await w.race(w.sleep(timedelta(hours=1)), w.sleep(20 * MS))
    return added + await w.child(total, f"{w.key}.child", count)


@app.workflow(name="Guardian")
async def guardian(w: troupe.Workflow, path: str = "") -> str:
    if path:
        await start_read(w, path)
    return await w.child(approval, f"{w.key}.child", 3_600_000)


@app.workflow(name="Batch")
async def batch(w: troupe.Workflow, path: str) -> str:
    with contextlib.suppress(troupe.StepUncertain):
        await start_read(w, path)
    first, second = start_read(w, path), start_read(w, path)
    await asyncio.gather(first, second, return_exceptions=True)
    try:
        return await first + await second
    except troupe.StepUncertain:
        raise RuntimeError("call support") from None


@app.workflow(name="Race", signals=[Approve])
async def race(w: troupe.Workflow, path: str) -> str:
    step = start_read(w, path)
    winner = await w.race(step, w.signal(Approve))
    w.send(Counter, w.key, Counter.add, 1 if winner is step else 2)
    return await step


@app.workflow(name="Changing", signals=[Approve])
async def changing(w: troupe.Workflow, path: str) -> bool:
    if Path(path).read_text(encoding="utf-8") == "old":  # Stands for a change of the code.
        w.signal(Approve)
        await w.child(approval, f"{w.key}.child", 3_600_000)
    return (await w.signal(Approve)).ok


@app.workflow(name="Loop")
async def loop(w: troupe.Workflow, left: int) -> str:
    if left == 0:
        return "done"
    await w.sleep(MS)
    w.restart(left - 1)


def work(path: str, name: str) -> str:
    attempt, orders = troupe.attempt(), Path(f"{path}.{name}")
    append_line(f"{path}.log", f"{attempt.key} {name}")
    for _ in range(60_000):  # Ten minutes, in case its test has ended without releasing it.
        if (text := orders.read_text(encoding="utf-8") if orders.exists() else "") != "hold":
            break
        time.sleep(0.01)
    if text == "watch":
        attempt.wait_cancelled()
        append_line(f"{path}.log", f"{attempt.key} aborted")
    if text in ("throw", "watch"):
        raise ValueError("boom")
    if text == "reject":
        raise troupe.Reject("declined")
    for number in (1, 2) if text == "publish" else ():
        attempt.publish(number)
    return name


def start_work(w: troupe.Workflow, path: str, name: str, **options: Any) -> troupe.Step[str]:
    return w.options(**QUICKLY, **options).step(name, work, path, name)


def start_undoable(w: troupe.Workflow, path: str, name: str) -> troupe.Step[str]:
    return start_work(w, path, name).undo_options(**QUICKLY).undo(work, path, f"undo_{name}")


@app.workflow(name="Saga", signals=[Approve])
async def saga(w: troupe.Workflow, path: str) -> str:
    for name in "ab":
        await start_undoable(w, path, name)
    await w.signal(Approve)
    return "done"


@app.workflow(name="Stubborn", signals=[Approve])
async def stubborn(w: troupe.Workflow, path: str) -> str:
    await start_undoable(w, path, "a")
    while True:
        with contextlib.suppress(Exception):
            await w.sleep(timedelta(hours=1))


@app.workflow(name="Shield", signals=[Approve])
async def shield(w: troupe.Workflow, path: str) -> str:
    try:
        await w.signal(Approve)
        return "done"
    finally:
        with w.shielded():
            await w.sleep(MS)
            await start_work(w, path, "cleanup")


@app.workflow(name="Family", signals=[Approve])
async def family(w: troupe.Workflow, path: str) -> str:
    return await w.child(saga, f"{w.key}.child", path)


@app.workflow(name="Branches", signals=[Approve])
async def branches(w: troupe.Workflow, path: str) -> str:
    order = []

    async def branch(name: str) -> None:
        order.append(await start_work(w, path, name))
        await start_work(w, path, f"after_{name}")

    await asyncio.gather(branch("a"), branch("b"))
    return "".join(order)


@app.workflow(name="Once", signals=[Approve])
async def once(w: troupe.Workflow, path: str) -> str:
    return await start_work(w, path, "a", at_most_once=True)


@app.workflow(name="Timed", signals=[Approve])
async def timed(w: troupe.Workflow, path: str) -> str:
    return await start_work(w, path, "a", timeout=100 * MS)


@app.workflow(name="Limited", signals=[Approve])
async def limited(w: troupe.Workflow, path: str) -> str:
    steps = [start_work(w, path, name, limit=troupe.Limit("tests", 1, key=w.key)) for name in "ab"]
    return "".join(await asyncio.gather(*steps))


@app.workflow(name="Buggy", signals=[Approve])
async def buggy(w: troupe.Workflow, path: str) -> str:
    await start_undoable(w, path, "a")
    await w.call(Counter, w.key, Counter.fail)
    return "done"


def tool(history: list[str]) -> str:
    return "x" * 50_000


@app.workflow(name="Agent", signals=[Approve])
async def agent(w: troupe.Workflow, path: str) -> str:
    results: list[str] = []
    for _ in range(40):
        results.append(await w.step("tool", tool, results))
    return str(len(results))


if __name__ == "__main__":
    app.run()
