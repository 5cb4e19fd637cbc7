"""Only mypy reads this. It fails if a line with an ignored error has none."""

from typing import assert_type

import troupe
from conformance_app import Counter, Store, double, total


def calls(client: troupe.Client, c: troupe.Context) -> None:
    counter = client.ref(Counter, "a")
    assert_type(counter.call(Counter.add, by=2), int)
    assert_type(counter.call(Counter.take, 1), int)
    assert_type(counter.read(Counter.get).value, int)
    assert_type(client.workflow(total, "a").result(), int)
    counter.call(Counter.add, by="2")  # type: ignore[call-overload]
    counter.call(Store.get)  # type: ignore[call-overload]
    client.workflow(total, "a").start(cont=1)  # type: ignore[call-arg]
    c.send(Counter, "a", Counter.take)  # type: ignore[call-arg]
    c.request(Store, "a", Store.get).then(Counter.answered)  # type: ignore[arg-type]


async def steps(w: troupe.Workflow) -> None:
    assert_type(await w.call(Counter, "a", Counter.take, 1), int)
    assert_type(await w.child(total, "a", 1), int)
    assert_type(await w.child(total, "a", 1).cleanup(halve, 2, exact=True), int)
    assert_type(await w.step("a", double, 1).undo(Counter, "a", Counter.take, by=1), int)
    w.step("a", double, 1).undo(double, 1, retries=1)  # type: ignore[call-arg]
    _ = w.run  # type: ignore[attr-defined]


async def halve(number: int, *, exact: bool = False) -> float:
    return number / 2


async def effects(w: troupe.Workflow) -> None:
    assert_type(await w.step("double", double, 1).undo(halve, 2, exact=True), int)
    assert_type(await w.options(retries=1).step("halve", halve, 1).cleanup(double, 1), float)
    assert_type((await w.race(a=w.step("a", double, 1), b=w.child(total, "a", 1))).value, int)
    w.step("halve", halve, 1, exact="yes")  # type: ignore[arg-type]
    w.step("double", double, 1).undo(halve)  # type: ignore[call-overload]
    w.options(retry=1)  # type: ignore[call-arg]
