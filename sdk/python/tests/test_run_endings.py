"""How a run ends, and what a client can do with a run that has, in simulations. The tests with
`stored` are about the earlier rule "stop"."""

import asyncio
import contextlib
import dataclasses
import os
from collections import OrderedDict
from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import Any

import pydantic
import pytest

import troupe
from earlier_rules import begin_runs_with
from troupe.testing import Simulation

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
SECOND, MINUTE, DAY = timedelta(seconds=1), timedelta(minutes=1), timedelta(days=1)
CANCELLED = ("failed", "the run was cancelled")
RANKING = {"zoe": 9, "max": 5, "ann": 1}
Body = Callable[[troupe.Workflow, int], Awaitable[Any]]


@dataclasses.dataclass
class Go:
    text: str = ""


class Report(pydantic.BaseModel):
    scores: dict[Any, Any]


class Shop:
    """An app whose workflow `order` runs a test's function. Its child `parcel` waits for Go."""

    def __init__(self, simulate: Callable[..., Simulation]) -> None:
        self._simulate = simulate
        self.done: list[str] = []
        self.down: set[str] = set()
        self.app = troupe.App("a")

        @self.app.workflow(signals=[Go])
        async def parcel(w: troupe.Workflow) -> None:
            await w.step("ship", self.note, "ship").undo(self.note, "recall")
            await w.signal(Go)

        self.parcel = parcel

    def note(self, text: str) -> None:
        if text in self.down:
            raise ConnectionError("503")
        self.done.append(text)

    def charge(self, w: troupe.Workflow) -> troupe.Step[None]:
        return w.step("charge", self.note, "charge").undo(self.note, "refund")

    def start(self, body: Body) -> None:
        @self.app.workflow(signals=[Go], progress=int)
        async def order(w: troupe.Workflow, round: int = 0) -> Any:
            return await body(w, round)

        self.sim = self._simulate(self.app, nodes=1)
        self.run = self.sim.client.workflow(order, "o")
        self.run.start()
        self.sim.advance(10 * SECOND)

    def after(self, time: timedelta = MINUTE) -> tuple[str, str]:
        self.sim.advance(time)
        status = self.run.status()
        return status.phase, status.error


@pytest.fixture
def shop(troupe_simulation: Callable[..., Simulation]) -> Shop:
    return Shop(troupe_simulation)


@pytest.fixture
def stop_rule(monkeypatch: pytest.MonkeyPatch) -> None:
    begin_runs_with(monkeypatch, "stop")


stored = pytest.mark.usefixtures("stop_rule")


@pytest.mark.parametrize("ends_in_shield", [False, True])
@stored
def test_a_cancelled_run_is_undone_although_it_catches_its_children_s_failures(
        shop: Shop, ends_in_shield: bool) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        await shop.charge(w)
        with contextlib.suppress(troupe.StepFailed):
            await w.child(shop.parcel, "p")
        if ends_in_shield:
            with w.shielded():
                await w.sleep(SECOND)

    shop.start(body)
    shop.run.cancel()
    assert shop.after() == CANCELLED
    assert shop.done == ["charge", "ship", "recall", "refund"]


@pytest.mark.parametrize("ends_in_shield", [False, True])
@stored
def test_a_cancellation_during_the_cleanup_undoes_the_run_unless_it_ended_in_a_shield(
        shop: Shop, ends_in_shield: bool) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        await w.step("lock", shop.note, "lock").cleanup(shop.note, "unlock")
        with w.shielded() if ends_in_shield else contextlib.nullcontext():
            await shop.charge(w)

    shop.down = {"unlock", "refund"}
    shop.start(body)
    shop.run.cancel()
    shop.down.remove("unlock")
    shop.after()
    shop.sim.kill_worker()
    shop.down.clear()
    assert shop.after(10 * MINUTE) == (("completed", "") if ends_in_shield else CANCELLED)
    assert shop.done == ["lock", "charge", "unlock"] + ["refund"] * (not ends_in_shield)


@stored
def test_a_step_that_a_cancellation_refuses_undoes_the_run_although_nothing_awaits_it(
        shop: Shop) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        with w.shielded():
            await shop.charge(w)
            await w.sleep(MINUTE)
        w.step("mail", shop.note, "mail")

    shop.start(body)
    shop.run.cancel()
    assert shop.after() == CANCELLED
    assert shop.done == ["charge", "refund"]


def test_a_function_that_catches_its_cancellation_cannot_escape_the_undoing_by_a_restart(
        shop: Shop) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        await shop.charge(w)
        with contextlib.suppress(troupe.RunCancelled):
            await w.signal(Go)
        with w.shielded():
            w.restart()

    shop.start(body)
    shop.run.cancel()
    assert shop.after() == CANCELLED
    assert shop.done == ["charge", "refund"]


@pytest.mark.parametrize("has_undo", [False, True])
@stored
def test_a_cancellation_during_the_last_step_undoes_it_if_it_can(shop: Shop,
                                                                 has_undo: bool) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        step = w.step("charge", asyncio.sleep, 30)
        await (step.undo(shop.note, "refund") if has_undo else step)

    shop.start(body)
    shop.run.cancel()
    assert shop.after() == (CANCELLED if has_undo else ("completed", ""))
    assert shop.done == ["refund"] * has_undo


@stored
def test_a_cancellation_outlasts_a_shielded_restart_and_reaches_earlier_children(
        shop: Shop) -> None:
    async def body(w: troupe.Workflow, round: int) -> None:
        if round == 0:
            w.child(shop.parcel, "p")
            w.restart(1)
        await w.step("bill", shop.note, f"bill {round}")
        with w.shielded():
            await w.sleep(30 * SECOND)
            w.restart(round + 1)

    shop.start(body)
    shop.run.cancel()
    assert shop.after() == CANCELLED
    assert sorted(shop.done) == ["bill 1", "recall", "ship"]


def test_a_step_ages_only_from_its_first_attempt(shop: Shop) -> None:
    depots: list[str] = []

    async def body(w: troupe.Workflow, _: int) -> None:
        charge = shop.charge(w)
        await w.step("ship", shop.note, depots[0])
        await charge

    shop.start(body)
    assert shop.after(2 * DAY)[0] == "stuck"
    depots.append("north")
    shop.down = {"charge"}
    shop.run.resume()
    assert shop.after()[0] == "running"
    shop.down.clear()
    assert shop.after(10 * MINUTE)[0] == "completed"
    assert shop.done == ["north", "charge"]


@pytest.mark.parametrize("bug, remedy", [("result", "resume"), ("result", "cancel"),
                                         ("progress", "resume"), ("step", "resume"),
                                         ("event", "resume")])
def test_a_bug_in_a_step_is_neither_retried_nor_undone(shop: Shop, bug: str, remedy: str) -> None:
    bugs, keys = [bug], []

    async def body(w: troupe.Workflow, _: int) -> None:
        def charge() -> Any:
            keys.append(troupe.attempt().key)
            mistakes = {"result": object, "progress": lambda: w.set_progress(1),
                        "step": lambda: w.sleep(SECOND),
                        "event": lambda: troupe.attempt().publish("x" * 70_000)}
            return mistakes[bugs[0]]() if bugs else None

        try:
            await w.step("charge", charge).undo(shop.note, "refund")
        except troupe.StepUncertain:
            raise troupe.StepFailed("the bank is down") from None

    shop.start(body)
    phase, error = shop.after()
    assert (phase, len(keys), shop.done) == ("stuck", 1, [])
    assert error.startswith("step 1 (effect charge) has a bug: ")
    bugs.clear()
    getattr(shop.run, remedy)()
    if remedy == "resume":
        assert (shop.after()[0], keys, shop.done) == ("completed", keys[:1] * 2, [])
    else:
        assert (shop.after(), len(keys), shop.done) == (CANCELLED, 1, ["refund"])


@stored
def test_undoing_cancels_a_child_with_an_undo_step_and_shows_the_error_meanwhile(
        shop: Shop) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        await shop.charge(w)
        w.child(shop.parcel, "p").undo_options().undo(shop.note, "revoke")
        await w.sleep(SECOND)
        raise troupe.StepFailed("not approved")

    shop.down = {"recall"}
    shop.start(body)
    assert shop.after() == ("running", "not approved")
    shop.down.clear()
    assert shop.after(10 * MINUTE) == ("failed", "not approved")
    assert shop.done == ["charge", "ship", "recall", "refund"]


@stored
def test_undoing_does_not_wait_for_another_run(shop: Shop) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        await shop.charge(w)
        await w.call(shop.parcel, "p", "start")
        await w.workflow(shop.parcel, "p").result().undo(shop.note, "revoke").within(SECOND)

    shop.start(body)
    assert shop.after()[0] == "failed"
    assert shop.done == ["charge", "ship", "refund"]


@stored
def test_a_failed_run_starts_no_queued_effect_and_can_be_cancelled(shop: Shop) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        for text in "abc":
            w.options(limit=troupe.Limit("mail", 1, per=MINUTE)).step("mail", shop.note, text)
        w.step("log", shop.note, "log")
        w.child(shop.parcel, "p")
        await w.sleep(SECOND)
        w.options(limit=troupe.Limit("alerts", 1)).step("alert", shop.note, "alert")
        raise troupe.StepFailed("wrong template")

    shop.down = {"log"}
    shop.start(body)
    assert shop.after(3 * MINUTE) == ("failed", "wrong template")
    assert sorted(shop.done) == ["a", "alert", "ship"]
    shop.run.cancel()
    shop.down.clear()
    assert shop.after(20 * MINUTE) == ("failed", "wrong template")
    assert shop.done[3:] == ["recall"]
    with pytest.raises(troupe.Error, match="has already failed"):
        shop.run.cancel()


@pytest.mark.parametrize("retry_period", [DAY / 2, 3 * DAY])
def test_a_retry_gets_the_next_permit_or_names_the_option(shop: Shop,
                                                          retry_period: timedelta) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        limited = w.options(limit=troupe.Limit("mail", 1, per=DAY), retry_period=retry_period)
        for step in [limited.step("mail", shop.note, text) for text in "abc"]:
            await step

    shop.down = {"a"}
    shop.start(body)
    shop.down.clear()
    phase, error = shop.after(DAY + MINUTE)
    if retry_period > DAY:
        assert (phase, shop.done) == ("running", ["a"])
    else:
        assert phase == "stuck" and "waited for its limit" in error and "retry_period" in error


def test_should_restart_comes_before_the_limit_of_pending_sleeps(shop: Shop) -> None:
    async def body(w: troupe.Workflow, round: int) -> None:
        while round == 0:
            for _ in range(1000):
                w.sleep(DAY)
            await w.sleep(SECOND)
            if w.should_restart:
                w.restart(1)

    shop.start(body)
    assert shop.after() == ("completed", "")


def test_a_step_s_dict_keeps_its_order(shop: Shop) -> None:
    def bare() -> dict:  # type: ignore[type-arg]
        return RANKING

    def numbered() -> dict[int, str]:
        return {number: name for name, number in RANKING.items()}

    def ordered() -> OrderedDict[str, int]:
        return OrderedDict(RANKING)

    def report() -> Report:
        return Report(scores=RANKING)

    async def body(w: troupe.Workflow, _: int) -> list[Any]:
        rankings = [await w.step("bare", bare), (await w.step("numbered", numbered)).values(),
                    await w.step("ordered", ordered), (await w.step("report", report)).scores]
        await w.sleep(MINUTE)
        return [list(each) for each in rankings]

    shop.start(body)
    assert shop.run.result() == [list(RANKING)] * 4


def test_reuse_key_replaces_only_a_run_that_has_ended_along_with_its_children(shop: Shop) -> None:
    async def body(w: troupe.Workflow, round: int) -> str:
        if round == 0:
            w.set_progress(1)
            return ""
        text = (await w.signal(Go)).text
        await w.signal(Go)  # Unread, it would start the next run.
        await w.child(shop.parcel, f"{w.key}-0")
        return f"{round} {text}"

    shop.start(body)
    again, parcel = shop.run.options(reuse_key=True), shop.sim.client.workflow(shop.parcel, "o-0")
    assert shop.run.start() is False
    assert shop.run.status().progress == 1
    for round in (1, 2):
        request = again.options(idempotency_key=f"request {round}")
        assert request.start_and_signal(Go("first"), round) is True
        assert again.start_and_signal(Go("second"), round) is False
        assert again.start(round) is False
        shop.after()
        parcel.signal(Go())
        assert shop.run.result() == f"{round} first"
        assert request.start_and_signal(Go("first"), round) is True
        assert (shop.run.status().phase, shop.run.status().progress) == ("completed", None)
    assert again.start(0) is True


def test_a_run_is_read_with_a_cursor_and_followed_to_its_end(shop: Shop) -> None:
    async def body(w: troupe.Workflow, _: int) -> None:
        for done in range(3):
            w.set_progress(done)
            await w.sleep(MINUTE)

    shop.start(body)
    before = shop.run.read()
    assert [(each.phase, each.progress) for each in shop.run.follow()] == [
        ("running", 0), ("running", 1), ("running", 2), ("completed", 2)]
    assert [each.phase for each in shop.run.follow()] == ["completed"]
    assert before.value.progress == 0
    assert next(shop.run.watch(before.cursor)).value.progress == 1
