"""runs.py with the features of level 5, written against ad45342d. See runs.sh."""

import asyncio
from datetime import timedelta

import troupe
from runs import Book, Declined, Go, act, app


@app.workflow(name="journey", signals=[Go], progress=int, shard_separator=":")
async def journey(w: troupe.Workflow) -> str:
    rate = w.options(limit=troupe.Limit("mail", 5, per=timedelta(seconds=1)))
    await w.options(at_most_once=True).step("reserve", act, "seat").undo(act, "late-release")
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
