"""steps.py with a finished child that its parent owns, written against fef180a7. See runs.sh."""

import asyncio
import sys
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Annotated

import troupe

app = troupe.App("pyruns", version=2, shards=2, workflow_retention=timedelta(days=3650))
OPENED = datetime(2026, 3, 4, 5, 6, 7, 89, timezone(timedelta(hours=2)))


@app.actor(name="book", shard_separator=":")
class Book:
    opened: Annotated[datetime | None, troupe.Exact] = None
    lines: troupe.Table[int, str]

    @troupe.api
    def write(self, c: troupe.Context, text: str) -> None:
        self.opened = OPENED
        self.lines.put(self.lines.count(), text)

    @troupe.query
    def show(self, c: troupe.Context) -> str:
        assert str(self.opened) == str(OPENED)
        return ",".join(text for _, text in self.lines.scan())


@dataclass
class Go:
    ok: bool


class Declined(troupe.Reject):
    def __init__(self, fee: int) -> None:
        super().__init__("declined")
        self.fee = fee


def act(what: str) -> str:
    print(f"STEP {what}", file=sys.stderr, flush=True)
    if what == "card":
        raise Declined(7)
    return what


@app.workflow(name="seat", shard_separator=":")
async def seat(w: troupe.Workflow) -> None:
    await w.options(at_most_once=True).step("reserve", act, "seat").undo(act, "late-release")


@app.workflow(name="journey", signals=[Go], progress=int, shard_separator=":")
async def journey(w: troupe.Workflow) -> str:
    rate = w.options(limit=troupe.Limit("mail", 5, per=timedelta(seconds=1)))
    await w.child(seat, "seat-" + w.key)
    done = list(await asyncio.gather(*[rate.step("mail", act, to) for to in "ab"]))
    try:
        await w.options(rejects=[Declined]).step("charge", act, "card")
    except Declined as error:
        done.append(str(error.fee))
    w.set_progress(3)
    await w.call(Book, w.key, Book.write, text="held")
    _, go = await w.race(go=w.signal(Go), late=w.sleep(timedelta(days=3000)))
    if not go.ok:
        raise troupe.StepFailed("not approved")
    done += await asyncio.gather(*[rate.step("mail", act, to) for to in ("late-c", "late-d")])
    await w.call(Book, w.key, Book.write, text="paid")
    return ",".join(done)


if __name__ == "__main__":
    app.run()
