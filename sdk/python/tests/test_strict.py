"""How a run owns its children, in simulations. A test with `shop` holds for new runs and for stored
ones of the rule "strict". One with `stored` is only about the earlier rules."""

import asyncio
import contextlib
import dataclasses
import os
from collections.abc import Awaitable, Callable, Iterator
from datetime import timedelta
from typing import Annotated, Any, Literal

import pydantic
import pytest

import troupe
from earlier_rules import begin_runs_with
from troupe.testing import Simulation

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
MINUTE, DAY = timedelta(minutes=1), timedelta(days=1)
UNDONE = ("failed", "the run was cancelled", True)
Body = Callable[[troupe.Workflow], Awaitable[Any]]
Positive = Annotated[int, pydantic.Field(gt=0)]


@dataclasses.dataclass
class Say:
    text: str = ""


class Shop:
    """Each run of its workflow `job` runs the function that a test has given for its key."""

    def __init__(self, stack: contextlib.ExitStack, is_stored: bool) -> None:
        self._stack, self._is_stored = stack, is_stored
        self.done: list[str] = []
        self.down: set[str] = set()
        self.declined: set[str] = set()

    def start(self, rule: Literal["strict", "stop"] = "strict", retention: timedelta = 7 * DAY,
              **bodies: Body) -> None:
        """Starts the run `order`."""
        if self._is_stored:
            begin_runs_with(self._stack.enter_context(pytest.MonkeyPatch.context()), rule)
        app = troupe.App("a", workflow_retention=retention)

        @app.workflow(signals=[Say])
        async def job(w: troupe.Workflow, count: Positive = 1) -> Any:
            return await bodies[w.key + "_again" * (count > 1)](w)

        @app.workflow
        async def other(w: troupe.Workflow) -> Any:
            return await bodies[w.key](w)

        @app.actor
        class Clock:
            @troupe.api
            def tick(_, c: troupe.Context, count: Positive = 1) -> None:
                c.start_again(job, "order")

            @troupe.api
            def ring(_, c: troupe.Context, text: str) -> None:
                self.note(text)

        self.job, self.other, self.clock = job, other, Clock
        self.sim = self._stack.enter_context(Simulation(app, nodes=1))
        self.run("order").start()
        self.sim.advance(MINUTE)

    def note(self, text: str) -> None:
        if text in self.down:
            raise ConnectionError("503")
        if text in self.declined:
            raise troupe.Reject("declined")
        self.done.append(text)

    def step(self, w: troupe.Workflow, text: str, undo: str) -> troupe.Step[None]:
        return w.step(text, self.note, text).undo(self.note, undo)

    async def pay(self, w: troupe.Workflow) -> None:
        await self.step(w, "charge", "refund")

    async def ship_later(self, w: troupe.Workflow) -> None:
        await w.sleep(2 * DAY)
        await w.step("ship", self.note, "ship")

    def run(self, key: str) -> Any:
        return self.sim.client.workflow(self.job, key)

    def end(self, key: str = "order", after: timedelta = MINUTE) -> tuple[str, str, bool]:
        self.sim.advance(after)
        status = self.run(key).status()
        return status.phase, status.error.partition("\n")[0], status.undone

    def operate(self, route: str, query: str = "key=order", method: str = "POST") -> Any:
        target = f"/admin/v1/apps/a/{route}" + f"?type=job&{query}" * (method == "POST")
        request = {"node": 1, "client": "operator", "method": method, "target": target}
        return self.sim._world.block_on(self.sim._world.request(request, None))


@pytest.fixture(params=["new", "stored"])
def shop(request: pytest.FixtureRequest) -> Iterator[Shop]:
    with contextlib.ExitStack() as stack:
        yield Shop(stack, request.param == "stored")


stored = pytest.mark.parametrize("shop", ["stored"], indirect=True)


@pytest.mark.parametrize("rule, phase", [("strict", "failed"), ("stop", "completed")])
@stored
def test_an_undone_run_fails_although_its_function_swallows_the_cancellation(
        shop: Shop, rule: Any, phase: str) -> None:
    async def order(w: troupe.Workflow) -> str:
        await shop.pay(w)
        await asyncio.gather(w.step("receipt", shop.note, "receipt"), return_exceptions=True)
        return "paid"

    shop.down.add("receipt")
    shop.start(rule, order=order)
    shop.run("order").cancel()
    assert shop.end()[::2] == (phase, True)
    assert shop.done == ["charge", "refund"]


@stored
def test_a_shielded_end_is_undone_if_the_cancellation_has_stopped_a_child(shop: Shop) -> None:
    async def order(w: troupe.Workflow) -> None:
        await shop.pay(w)
        w.child(shop.job, "parcel")
        with w.shielded():
            await w.sleep(DAY)

    shop.start(order=order, parcel=shop.ship_later)
    shop.run("order").cancel()
    assert shop.end(after=3 * DAY) == UNDONE
    assert shop.done == ["charge", "refund"]


def test_a_cancellation_reaches_a_grandchild_through_a_finished_child(shop: Shop) -> None:
    async def dispatch(w: troupe.Workflow) -> None:
        w.child(shop.job, "parcel")
        await w.detached_child(shop.job, "survey")

    async def survey(w: troupe.Workflow) -> None:
        await w.sleep(DAY)
        await w.step("survey", shop.note, "survey")

    async def order(w: troupe.Workflow) -> None:
        await shop.pay(w)
        await w.child(shop.other, "dispatch")
        await w.sleep(14 * DAY)

    shop.start(order=order, dispatch=dispatch, parcel=shop.ship_later, survey=survey)
    shop.run("order").cancel()
    assert shop.end(after=3 * DAY) == UNDONE
    assert shop.done == ["charge", "refund", "survey"]
    assert shop.sim.client.workflow(shop.other, "dispatch").status().phase == "failed"


@stored
def test_a_completed_child_outlasts_its_retention_and_is_undone_once_in_reverse_order(
        shop: Shop) -> None:
    async def order(w: troupe.Workflow) -> None:
        await shop.step(w, "reserve", "release")
        await w.child(shop.job, "payment").undo_options().undo(shop.note, "second refund")
        await w.child(shop.job, "plain").undo_options().undo(shop.note, "apology")
        await shop.step(w, "ship", "recall")
        await w.sleep(14 * DAY)
        raise troupe.StepFailed("returned")

    async def plain(w: troupe.Workflow) -> None:
        pass

    shop.start(retention=DAY, order=order, payment=shop.pay, plain=plain)
    assert (shop.end("payment", 13 * DAY)[0], shop.end("plain")[0]) == ("completed", "")
    with pytest.raises(troupe.Error, match="may still undo it"):
        shop.run("payment").options(reuse_key=True).start()
    assert shop.end(after=DAY) == ("failed", "returned", True)
    assert shop.done[3:] == ["recall", "apology", "refund", "release"]
    assert (shop.end("payment"), shop.run("payment").status().result) == (UNDONE, None)
    assert shop.end("payment", 2 * DAY)[0] == ""


@pytest.mark.parametrize("late", ["parcel", "dispatch"])
@pytest.mark.parametrize("delay, done", [(MINUTE, ["charge", "refund"]),
                                         (3 * DAY, ["charge", "ship", "next round"])])
def test_a_restart_waits_for_all_children_so_that_a_round_is_final_or_wholly_undone(
        shop: Shop, late: str, delay: timedelta, done: list[str]) -> None:
    async def dispatch(w: troupe.Workflow) -> None:
        w.child(shop.job, "parcel")

    async def order(w: troupe.Workflow) -> None:
        await w.child(shop.job, "payment")
        w.child(shop.job, late)
        w.restart(2)

    async def order_again(w: troupe.Workflow) -> None:
        await w.step("next round", shop.note, "next round")
        await w.signal(Say)

    shop.start(retention=DAY / 2, order=order, order_again=order_again, payment=shop.pay,
               dispatch=dispatch, parcel=shop.ship_later)
    assert shop.end(after=delay)[1].startswith("the run restarts once") == (delay == MINUTE)
    shop.run("order").cancel()
    assert shop.end() == (*UNDONE[:2], "refund" in done)
    shop.sim.advance(3 * DAY)
    assert {shop.end(key)[0] for key in ("order", "payment", "dispatch", "parcel")} == {""}
    assert shop.done == done


def test_a_cancellation_undoes_a_round_although_its_restart_awaits_a_shielded_child(
        shop: Shop) -> None:
    async def order(w: troupe.Workflow) -> None:
        with w.shielded():
            w.child(shop.job, "parcel")
        await shop.pay(w)
        w.restart(2)

    shop.start(order=order, parcel=shop.ship_later)
    shop.run("order").cancel()
    assert (shop.end(after=3 * DAY), shop.done) == (UNDONE, ["charge", "refund"])


@stored
def test_a_cancellation_that_reaches_a_completed_child_keeps_the_reverse_order(shop: Shop) -> None:
    async def payment(w: troupe.Workflow) -> None:
        with w.shielded():
            await w.sleep(DAY)
            await shop.pay(w)

    async def order(w: troupe.Workflow) -> None:
        await w.child(shop.job, "payment")
        with w.shielded():
            await w.sleep(DAY)
            await shop.step(w, "ship", "recall")

    shop.start(order=order, payment=payment)
    shop.run("order").cancel()
    for route in ["pause-actor", "resume-actor"]:  # Resuming repeats the cancellation.
        assert shop.operate(route)["status"] == 200
        shop.sim.advance(2 * DAY)
    assert (shop.end(), shop.done) == (UNDONE, ["charge", "ship", "recall", "refund"])


def test_a_failure_ends_the_retries_of_effects_without_undo_steps(shop: Shop) -> None:
    async def order(w: troupe.Workflow) -> None:
        await shop.pay(w)
        w.step("ship", shop.note, "ship")
        await w.sleep(MINUTE / 2)
        raise troupe.StepFailed("fraud")

    shop.down.add("ship")
    shop.start(order=order)
    shop.down.clear()
    assert shop.end(after=DAY) == ("failed", "fraud", True)
    assert shop.done == ["charge", "refund"]


@pytest.mark.parametrize("rule, phase", [("strict", "stuck"), ("stop", "failed")])
@pytest.mark.parametrize("wait", [
    lambda shop, w: w.signal(Say).within(DAY),
    lambda shop, w: w.step("ship", shop.note, "ship").within(30 * MINUTE),
    lambda shop, w: asyncio.wait_for(w.signal(Say), 3600)], ids=["signal", "effect", "wait_for"])
@stored
def test_an_uncaught_deadline_undoes_no_strict_run_until_it_is_cancelled(
        shop: Shop, rule: Any, phase: str, wait: Any) -> None:
    async def order(w: troupe.Workflow) -> None:
        await shop.pay(w)
        await wait(shop, w)

    shop.down.add("ship")
    shop.start(rule, order=order)
    found, error, _ = shop.end(after=2 * DAY)
    assert found == phase
    if rule == "strict":
        assert ("a deadline has passed" in error, shop.done) == (True, ["charge"])
        shop.run("order").cancel()
        assert shop.end() == UNDONE
    assert shop.done == ["charge", "refund"]


def test_a_deadline_that_ends_an_unawaited_task_makes_the_run_stuck(shop: Shop) -> None:
    async def order(w: troupe.Workflow) -> None:
        await asyncio.wait([asyncio.create_task(w.signal(Say).within(MINUTE))])

    shop.start(order=order)
    assert shop.end()[0] == "stuck"


@pytest.mark.parametrize("is_paused", [False, True])
def test_an_outage_makes_a_run_stuck_whatever_its_function_catches(
        shop: Shop, is_paused: bool) -> None:
    async def order(w: troupe.Workflow) -> None:
        await shop.pay(w)
        try:
            await shop.step(w, "ship", "recall")
        except Exception:
            raise troupe.StepFailed("not shipped") from None

    shop.down.add("ship")
    shop.start(order=order)
    for route in ["pause", "resume"]:
        assert not is_paused or shop.operate(route, "")["status"] == 200
        shop.sim.advance(2 * DAY)
    phase, error, _ = shop.end()
    assert (phase, "has an unknown outcome" in error) == ("stuck", True)
    shop.down.clear()
    shop.run("order").resume()
    assert (shop.end()[0], shop.done) == ("completed", ["charge", "ship"])


@pytest.mark.parametrize("limit", [{"retries": 2}, {"retry_period": MINUTE}])
@stored
def test_a_step_that_reaches_its_own_retry_limit_undoes_the_run(shop: Shop, limit: Any) -> None:
    async def order(w: troupe.Workflow) -> None:
        await w.options(**limit).step("ship", shop.note, "ship").undo(shop.note, "recall")

    shop.down.add("ship")
    shop.start(order=order)
    assert (shop.end(after=DAY)[::2], shop.done) == (("failed", True), ["recall"])


@stored
def test_a_child_that_has_undone_itself_gets_no_undo_step_under_the_rule_stop(shop: Shop) -> None:
    async def payment(w: troupe.Workflow) -> None:
        await shop.pay(w)
        with contextlib.suppress(troupe.RunCancelled):
            await w.signal(Say)

    async def order(w: troupe.Workflow) -> None:
        await w.child(shop.job, "payment").undo_options().undo(shop.note, "second refund")

    shop.start("stop", order=order, payment=payment)
    shop.run("order").cancel()
    assert (shop.end(), shop.done) == (UNDONE, ["charge", "refund"])


def test_signals_that_a_run_leaves_unread_start_the_next_runs_in_order(shop: Shop) -> None:
    async def order(w: troupe.Workflow) -> None:
        await w.step("answer", shop.note, (await w.signal(Say)).text)
        await w.sleep(MINUTE)

    shop.start("stop", order=order)
    for text in "abc":
        shop.run("order").options(reuse_key=True).start_and_signal(Say(text))
    assert (shop.end(after=DAY)[0], shop.done) == ("completed", ["a", "b", "c"])


@pytest.mark.parametrize("receiver", ["child", "actor"])
def test_an_invalid_argument_makes_the_run_stuck(shop: Shop, receiver: str) -> None:
    async def order(w: troupe.Workflow) -> None:
        await shop.pay(w)
        await (w.child(shop.job, "parcel", 0) if receiver == "child"
               else w.call(shop.clock, "c", shop.clock.tick, 0))

    shop.start("stop", order=order)
    assert (shop.end()[0], shop.done) == ("stuck", ["charge"])


def test_a_handler_starts_a_run_again_after_its_end(shop: Shop) -> None:
    shop.start(order=shop.pay)
    for _ in range(2):
        shop.sim.client.ref(shop.clock, "c").call(shop.clock.tick)
        shop.sim.advance(DAY)
    assert shop.done == ["charge"] * 3


def test_a_child_that_fails_after_its_parent_has_expired_is_reported(shop: Shop) -> None:
    async def order(w: troupe.Workflow) -> None:
        w.child(shop.job, "parcel")

    shop.declined.add("ship")
    shop.start("stop", retention=DAY, order=order, parcel=shop.ship_later)
    assert shop.end(after=3 * DAY)[0] == ""
    assert "its parent had expired" in shop.operate("dead-letters", method="GET")["body"]


@pytest.mark.parametrize("rule", ["strict", "stop"])
def test_one_retry_repeats_all_steps_that_the_failure_has_dropped(shop: Shop, rule: Any) -> None:
    async def order(w: troupe.Workflow) -> None:
        limited, mails = w.options(limit=troupe.Limit("mail", 2, per=MINUTE)), []
        for page in "ab":
            await w.step("page", shop.note, page)
            mails += [limited.step("mail", shop.note, f"{page}{n}") for n in range(4)]
        for mail in mails:
            await mail

    shop.declined.add("a1")
    shop.start(rule, order=order)
    assert shop.end()[0] == "failed"
    shop.declined.clear()
    assert shop.operate("retry-runs")["status"] == 200
    assert (shop.end(after=DAY)[0], len(shop.done), len(set(shop.done))) == ("completed", 10, 10)


def test_a_filter_terminates_the_children_of_a_finished_run_only_if_it_names_its_phase(
        shop: Shop) -> None:
    async def order(w: troupe.Workflow) -> None:
        w.child(shop.job, "parcel")

    shop.start("stop", order=order, parcel=shop.ship_later)
    for query, phase in [("prefix=order", "running"), ("prefix=order&phase=completed", "failed")]:
        shop.operate("terminate-runs", query)
        assert shop.end("parcel")[0] == phase


def test_a_run_whose_child_has_undone_itself_cannot_be_retried(shop: Shop) -> None:
    async def order(w: troupe.Workflow) -> None:
        await w.child(shop.job, "payment")

    async def payment(w: troupe.Workflow) -> None:
        await w.step("charge", shop.note, "charge").undo(shop.note, "refund")
        raise troupe.StepFailed("fraud")

    shop.start(order=order, payment=payment)
    assert shop.end() == ("failed", "fraud", True)
    shop.operate("retry-runs")
    assert shop.end() == ("failed", "fraud", True)


@stored
def test_a_child_whose_undoable_step_was_rejected_gets_its_parents_undo_step(shop: Shop) -> None:
    async def payment(w: troupe.Workflow) -> None:
        with contextlib.suppress(troupe.StepFailed):
            await shop.step(w, "coupon", "restore")
        await w.step("charge", shop.note, "charge")

    async def order(w: troupe.Workflow) -> None:
        await w.child(shop.job, "payment").undo_options().undo(shop.note, "refund")
        raise troupe.StepFailed("no stock")

    shop.declined.add("coupon")
    shop.start(order=order, payment=payment)
    assert (shop.end(), shop.done) == (("failed", "no stock", True), ["charge", "refund"])
    assert shop.end("payment")[0] == "completed"


def test_a_run_whose_only_step_was_rejected_is_not_undone_and_can_be_retried(shop: Shop) -> None:
    shop.declined.add("charge")
    shop.start(order=shop.pay)
    assert shop.end() == ("failed", "declined", False)
    shop.declined.clear()
    shop.operate("retry-runs")
    assert (shop.end()[0], shop.done) == ("completed", ["charge"])


@pytest.mark.parametrize("first", ["parcel", "dispatch"])
def test_undoing_begins_only_after_a_shielded_descendant_has_ended(shop: Shop, first: str) -> None:
    async def dispatch(w: troupe.Workflow) -> None:
        w.child(shop.job, "parcel")

    async def parcel(w: troupe.Workflow) -> None:
        with w.shielded():
            await shop.ship_later(w)

    async def order(w: troupe.Workflow) -> None:
        w.child(shop.job, first)
        await shop.pay(w)
        await w.sleep(MINUTE / 2)
        raise troupe.StepFailed("fraud")

    shop.start(order=order, dispatch=dispatch, parcel=parcel)
    assert (shop.end(after=3 * DAY)[0], shop.done) == ("failed", ["charge", "ship", "refund"])


@pytest.mark.parametrize("sleep", [MINUTE / 2, DAY], ids=["completed", "running"])
@pytest.mark.parametrize("mishap", ["rejection", "delete-runs"])
@stored
def test_a_run_is_not_undone_if_a_child_has_left_work(
        shop: Shop, mishap: str, sleep: timedelta) -> None:
    async def payment(w: troupe.Workflow) -> None:
        await shop.pay(w)
        await w.sleep(sleep)

    async def order(w: troupe.Workflow) -> None:
        await shop.step(w, "reserve", "release")
        w.child(shop.job, "payment")
        await w.sleep(DAY)

    shop.start(order=order, payment=payment)
    if mishap == "rejection":
        shop.declined.add("refund")
    else:
        shop.operate(mishap, "key=payment")
    shop.run("order").cancel()
    phase, error, is_undone = shop.end()
    assert (phase, is_undone, shop.done) == ("failed", False, ["reserve", "charge", "release"])
    assert "child job/payment" in error


@pytest.mark.parametrize("is_declined, phase", [(False, "stuck"), (True, "completed")])
def test_a_child_cannot_restart_while_it_has_something_to_undo(
        shop: Shop, is_declined: bool, phase: str) -> None:
    async def payment(w: troupe.Workflow) -> None:
        with contextlib.suppress(troupe.StepFailed):
            await shop.pay(w)
        w.restart(2)

    async def payment_again(w: troupe.Workflow) -> None:
        pass

    async def order(w: troupe.Workflow) -> None:
        await w.child(shop.job, "payment")

    shop.declined.update(["charge"] * is_declined)
    shop.start(order=order, payment=payment, payment_again=payment_again)
    actual, error, _ = shop.end("payment")
    assert (actual, "cannot restart" in error) == (phase, not is_declined)


@pytest.mark.parametrize("is_held, phase", [(False, "completed"), (True, "failed")])
@stored
def test_a_late_cancellation_fails_a_run_only_if_its_child_is_held(
        shop: Shop, is_held: bool, phase: str) -> None:
    async def payment(w: troupe.Workflow) -> None:
        if is_held:
            await shop.pay(w)

    async def order(w: troupe.Workflow) -> None:
        await w.child(shop.job, "payment")
        await w.step("lock", shop.note, "lock").cleanup(shop.note, "unlock")

    shop.down.add("unlock")
    shop.start(order=order, payment=payment)
    shop.run("order").cancel()
    shop.down.clear()
    assert shop.end(after=DAY)[0] == phase


def test_waiting_for_a_deleted_run_ends(shop: Shop) -> None:
    shop.start(order=shop.ship_later)
    statuses = shop.run("order").follow()
    assert next(statuses).phase == "running"
    shop.operate("delete-runs")
    with pytest.raises(troupe.Error) as raised:
        next(statuses)
    assert raised.value.reason == "run_not_found"
