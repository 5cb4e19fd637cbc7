"""How clients, actors and other runs interact with a run, in simulations."""

import dataclasses
import os
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import pydantic
import pytest

import troupe
from troupe.testing import Failure, Simulation

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
MINUTE = timedelta(minutes=1)
app = troupe.App("a")


class Pay(pydantic.BaseModel):
    cents: pydantic.PositiveInt


@dataclasses.dataclass
class Paid:
    cents: int


@app.actor(retry_exceptions=True)
class Till:
    total: int = 0

    @troupe.api
    def add(self, c: troupe.Context, failures: int) -> Any:
        self.total += 1
        if c.attempt <= failures:
            raise ConnectionResetError
        return self.total if failures else object()

    @troupe.api
    def add_later(self, c: troupe.Context) -> None:
        c.set_timer("add", MINUTE, Till.add, 2)

    @troupe.query
    def share(self, c: troupe.Context, parts: int) -> int:
        return 12 // parts


@app.workflow(signals=[Pay], progress=Paid)
async def bill(w: troupe.Workflow, cents: pydantic.PositiveInt) -> Paid:
    paid = Paid(0)
    while (more := (await w.signal(Pay)).cents) < cents - paid.cents:
        paid.cents += more
        w.set_progress(paid)
    return Paid(paid.cents + more)


@app.workflow
async def guest(w: troupe.Workflow) -> str:
    other = w.workflow(bill, "b")
    await w.call(bill, "b", "start", cents=5)
    match w.key:
        case "pays":
            await other.signal(Pay(cents=7))
        case "leaves":
            await other.cancel()
        case "asks":
            return f"{(await other.status()).phase} {await w.call(Till, 'a', Till.share, 4)}"
        case "waits":
            return repr(await other.result())
    return ""


@pytest.fixture
def sim(troupe_simulation: Callable[..., Simulation]) -> Simulation:
    return troupe_simulation(app, nodes=1)


def guest_that(sim: Simulation, acts: str) -> troupe.Run[[], str]:
    run = sim.client.workflow(guest, acts)
    run.start()
    sim.advance(MINUTE)
    return run


@pytest.mark.parametrize("acts, phase", [("pays", "completed"), ("leaves", "failed")])
def test_a_workflow_signals_or_cancels_another_run(sim: Simulation, acts: str, phase: str) -> None:
    guest_that(sim, acts).result()
    assert sim.client.workflow(bill, "b").status().phase == phase


def test_a_workflow_queries_a_run_and_an_actor(sim: Simulation) -> None:
    assert guest_that(sim, "asks").result() == "running 3"


def test_a_workflow_awaits_another_run(sim: Simulation) -> None:
    waiting = guest_that(sim, "waits")
    guest_that(sim, "pays")
    assert waiting.result() == "Paid(cents=7)"


def test_a_cancellation_ends_the_wait_but_not_the_other_run(sim: Simulation) -> None:
    waiting = guest_that(sim, "waits")
    assert waiting.status().phase == "running"
    waiting.cancel()
    with pytest.raises(troupe.Error, match="cancelled"):
        waiting.result()
    assert sim.client.workflow(bill, "b").status().phase == "running"


def test_progress_is_readable_without_a_worker(sim: Simulation) -> None:
    run = sim.client.workflow(bill, "b")
    run.start(5)
    run.signal(Pay(cents=2))
    sim.advance(MINUTE)
    sim.kill_worker(replace=False)
    assert run.status().progress == Paid(2)
    assert next(each.value.progress for each in run.watch() if each.value.progress) == Paid(2)


def test_one_request_starts_a_run_if_needed_and_signals_it(sim: Simulation) -> None:
    run = sim.client.workflow(bill, "b")
    for _ in range(2):
        assert run.options(idempotency_key="first").start_and_signal(Pay(cents=2), cents=5) is True
    with pytest.raises(troupe.Error) as raised:
        run.start_and_signal(Pay(cents=3), cents=99)
    assert raised.value.reason == "run_exists"
    assert run.start_and_signal(Pay(cents=4), cents=5) is False
    assert run.result() == Paid(6)


def test_a_worker_has_an_invalid_start_or_signal_rejected(sim: Simulation) -> None:
    sim.advance(timedelta(0))
    run = sim.client.ref("a/bill", "b")
    for name in ("start", "pay"):
        with pytest.raises(troupe.Error, match="invalid_argument.*greater than 0"):
            run.call(name, cents=0)
        run.call(name, cents=1)


def test_an_actor_retries_only_the_exceptions_of_its_commands(sim: Simulation) -> None:
    till = sim.client.ref(Till, "a")
    assert till.call(Till.add, 3) == 1
    assert [line.rpartition("retries in ")[2] for line in sim.timeline if "retries" in line] == [
        "100 ms", "200 ms", "400 ms"]
    for handler in (Till.add, Till.share):
        with pytest.raises(troupe.Error, match="refused"):
            till.call(handler, 0)


def test_an_actor_retries_a_timer(sim: Simulation) -> None:
    sim.client.ref(Till, "a").call(Till.add_later)
    sim.advance(2 * MINUTE)
    assert sim.state(Till, "a").total == 1


def test_a_wait_for_a_failed_run_fails_and_one_for_a_missing_run_is_stuck(
        troupe_simulation: Callable[..., Simulation]) -> None:
    chain = troupe.App("a")

    @chain.workflow
    async def link(w: troupe.Workflow, other: str) -> None:
        if not other:
            raise troupe.StepFailed("no")
        await w.workflow(link, other).result()

    sim, others = troupe_simulation(chain, nodes=1), {"a": "", "b": "a", "c": "missing"}
    for key, other in others.items():
        sim.client.workflow(link, key).start(other)
        sim.advance(MINUTE)
    assert [sim.client.workflow(link, key).status().phase for key in others] == [
        "failed", "failed", "stuck"]


@pytest.mark.parametrize("retries, sends, total", [(None, True, 1), (False, True, 0),
                                                   (None, False, 0)])
def test_an_exception_is_retried_by_default_only_if_no_caller_waits(
        troupe_simulation: Callable[..., Simulation], retries: bool | None, sends: bool,
        total: int) -> None:
    other = troupe.App("a")

    @other.actor(retry_exceptions=retries)
    class Jar:
        total: int = 0

        @troupe.api
        def add(self, c: troupe.Context) -> None:
            self.total += 1 // (c.attempt > 3)

    sim = troupe_simulation(other, nodes=1)
    if sends:
        sim.client.ref(Jar, "a").send(Jar.add)
    else:
        with pytest.raises(troupe.Error, match="ZeroDivisionError"):
            sim.client.ref(Jar, "a").call(Jar.add)
    sim.advance(MINUTE)
    assert sim.state(Jar, "a").total == total


def test_a_wait_that_cannot_end_names_a_handler_that_keeps_throwing(sim: Simulation) -> None:
    sim.client.ref(Till, "a").send(Till.add, 10**9)
    with pytest.raises(Failure, match="Till/a retries Till.add, which raises ConnectionResetError"):
        sim.client.workflow(bill, "b").result()


def version_with(version: int, input_class: str, *workflows: str) -> troupe.App:
    made = troupe.App("a", version=version)
    Input: Any = dataclasses.make_dataclass(input_class, [("cents", int)])

    async def flow(w: troupe.Workflow, given: Input) -> Input:
        await w.step("new", bool, given)
        await w.sleep(5 * MINUTE)
        return given

    for name in workflows:
        made.workflow(name=name)(flow)
    return made


def test_a_version_may_rename_an_input_s_class_and_remove_only_unused_types(
        troupe_simulation: Callable[..., Simulation]) -> None:
    first = version_with(1, "Order", "used", "unused")
    first.actor(dataclasses.make_dataclass("Empty", []))
    sim = troupe_simulation(first, nodes=1)
    run = sim.client.ref("a/used", "k")
    run.call("start", given={"cents": 5})
    sim.advance(MINUTE)
    sim.kill_worker(replace=False)
    sim.start_worker(version_with(2, "Purchase", "used"))
    sim.advance(5 * MINUTE)
    assert run.call("status")["result"] == {"cents": 5}
    with pytest.raises(troupe.Error, match="unused"):
        sim.client.ref("a/unused", "k").call("status")
    with pytest.raises(troupe.Error, match="invalid_argument.*used"):
        sim.start_worker(version_with(3, "Purchase", "other"))
