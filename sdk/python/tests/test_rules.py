"""The rules of docs/concepts/workflows.md, for new runs in simulations."""

import asyncio
import contextlib
import dataclasses
import json
import os
import pathlib
import runpy
from datetime import timedelta
from typing import Annotated

import pydantic
import pytest

import troupe
from test_strict import DAY, MINUTE, UNDONE, Say, Shop

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
SECOND = timedelta(seconds=1)


@pytest.fixture
def shop():
    with contextlib.ExitStack() as stack:
        yield Shop(stack, is_stored=False)


def letters(shop):
    return [each["error"]["message"] if "error" in each else json.dumps(each)
            for each in json.loads(shop.operate("dead-letters", method="GET")["body"])["items"]]


def slowly(shop, w, text, seconds=90):
    """A step that takes effect only after this time, whatever happens to its run."""
    async def work() -> None:
        await asyncio.sleep(seconds)
        shop.note(text)

    return w.options(timeout=DAY).step(text, work)


# Rule 1.


@pytest.mark.parametrize("rule", ["stop", "interrupt"])
def test_an_earlier_rule_is_an_error_when_it_is_defined(rule):
    async def flow(w: troupe.Workflow) -> None: ...

    with pytest.raises(troupe.DefinitionError, match="was removed"):
        troupe.App("a", cancellation=rule)
    with pytest.raises(troupe.DefinitionError, match="workflow flow: .* was removed"):
        troupe.App("a", cancellation="strict").workflow(cancellation=rule)(flow)
    assert not hasattr(troupe, "Cancelled")


# Rule 2.


@pytest.mark.parametrize("remedy", ["resume", "cancel"])
def test_a_handler_s_exception_makes_the_run_stuck_whatever_it_catches_or_starts(shop, remedy):
    async def order(w):
        await shop.pay(w)
        call = w.call(shop.clock, "c", shop.clock.ring, "take")
        await w.step("label", shop.note, "label")
        try:
            await call
        except Exception:
            raise troupe.StepFailed("sold out") from None

    shop.down.add("take")
    shop.start(order=order)
    phase, error, _ = shop.end()
    assert (phase, error.startswith("step 2 (call ring to Clock/c) has not succeeded")) == (
        "stuck", True)
    shop.down.clear()
    getattr(shop.run("order"), remedy)()
    assert (shop.end()[0], shop.done[-1]) == (
        ("completed", "take") if remedy == "resume" else ("failed", "refund"))


def test_one_resume_repeats_the_trouble_that_has_arrived_while_the_run_was_stuck(shop):
    async def order(w):
        calls = [w.call(shop.clock, key, shop.clock.ring, "take") for key in "ab"]
        for call in calls:
            await call

    shop.down.add("take")
    shop.start(order=order)
    assert (shop.end()[0], len(shop.run("order").status().waiting_for)) == ("stuck", 2)
    shop.down.clear()
    shop.run("order").resume()
    assert (shop.end()[0], shop.done) == ("completed", ["take", "take"])


def test_trouble_whose_wait_has_raised_the_cancellation_is_no_dead_letter(shop):
    shop.down.add("take")
    shop.start(order=lambda w: w.call(shop.clock, "c", shop.clock.ring, "take"))
    assert shop.end()[0] == "stuck"
    of_receiver = letters(shop)
    shop.run("order").cancel()
    assert (shop.end()[:2], letters(shop)) == (UNDONE[:2], of_receiver)


@pytest.mark.parametrize("route", ["terminate-runs", "delete-runs"])
def test_a_parent_never_refunds_after_an_operator_has_ended_its_child(shop, route):
    async def order(w):
        await shop.pay(w)
        await w.child(shop.job, "parcel")

    shop.start(order=order, parcel=shop.ship_later)
    shop.operate(route, "key=parcel")
    assert shop.end()[0] == "stuck"
    shop.run("order").cancel()
    assert (shop.end()[0], shop.done) == ("stuck", ["charge"])


@pytest.mark.parametrize("wait", [
    lambda shop, w: w.signal(Say).within(SECOND),
    lambda shop, w: w.options(retries=1).step("ship", shop.note, "ship").undo(int)],
    ids=["deadline", "uncertain"])
def test_a_deadline_or_an_uncertain_step_is_no_failed_step(shop, wait):
    async def order(w):
        await shop.pay(w)
        with contextlib.suppress(troupe.StepFailed):
            await wait(shop, w)

    shop.down.add("ship")
    shop.start(order=order)
    assert (shop.end()[0], shop.done) == ("stuck", ["charge"])


# Rule 3.


def test_a_rejected_undo_step_stops_the_undoing_and_its_parent_until_it_is_resumed(shop):
    async def payment(w):
        await shop.step(w, "reserve", "release")
        await shop.pay(w)
        raise troupe.StepFailed("fraud")

    async def order(w):
        with contextlib.suppress(troupe.StepFailed):
            await w.child(shop.job, "payment")
        await w.step("invoice", shop.note, "invoice")

    shop.declined.add("refund")
    shop.start(order=order, payment=payment)
    for _ in range(2):
        assert shop.end("payment", 9 * DAY)[:2] == (
            "stuck", "step 4 (effect undo charge) has not succeeded: declined")
        assert shop.done == ["reserve", "charge"]
        shop.run("payment").resume()
    shop.sim.advance(MINUTE)
    shop.declined.clear()
    shop.run("payment").resume()
    assert shop.end("payment") == ("failed", "fraud", True)
    assert shop.done[2:] == ["refund", "release", "invoice"]


@pytest.mark.parametrize("is_call", [False, True])
def test_a_rejected_cleanup_step_makes_a_returned_run_stuck(shop, is_call):
    async def order(w):
        action = (shop.clock, "c", shop.clock.ring) if is_call else (shop.note,)
        await w.step("lock", shop.note, "lock").cleanup(*action, "unlock")

    shop.declined.add("unlock")
    shop.start(order=order)
    assert shop.end()[0] == "stuck"
    shop.declined.clear()
    shop.run("order").resume()
    assert (shop.end()[0], shop.done) == ("completed", ["lock", "unlock"])


def test_an_undo_step_on_a_child_is_an_error_that_the_function_cannot_catch(shop):
    async def order(w):
        with contextlib.suppress(Exception):
            await w.child(shop.job, "payment").undo(shop.note, "refund")

    shop.start(order=order, payment=shop.pay)
    phase, error, _ = shop.end()
    assert phase == "stuck" and "a child undoes itself" in error and "test_rules.py" in error


def test_an_undo_step_on_a_child_that_a_cancellation_has_refused_is_ignored(shop):
    async def order(w):
        await slowly(shop, w, "charge").undo(shop.note, "refund")
        await w.child(shop.job, "parcel").undo(shop.note, "recall")

    shop.start(order=order)
    shop.run("order").cancel()
    assert (shop.end(), shop.done) == (UNDONE, ["charge", "refund"])


# Rule 4.


async def by_within(w, step):
    with contextlib.suppress(troupe.StepTimeout):
        await step.within(SECOND)


async def by_wait_for(w, step):
    with contextlib.suppress(TimeoutError):
        await asyncio.wait_for(step, 1)


async def by_a_race(w, step):
    await w.race(step, w.sleep(SECOND))


async def by_asyncio_wait(w, step):
    await asyncio.wait([step, w.sleep(SECOND)], return_when=asyncio.FIRST_COMPLETED)


async def by_a_wait_for_tasks(w, step):
    await asyncio.wait([asyncio.ensure_future(step)], timeout=1)


def decline() -> None:
    raise troupe.Reject("no")


async def by_a_failed_gather(w, step):
    with contextlib.suppress(troupe.StepFailed):
        await asyncio.gather(step, w.step("check", decline))


async def by_a_gather_that_fails_later(w, step):
    async def check():
        await w.sleep(10 * MINUTE)
        await w.step("check", decline)

    with contextlib.suppress(troupe.StepFailed):
        await asyncio.gather(step, check())


@pytest.mark.parametrize("pause", [SECOND, DAY], ids=["pending", "completed"])
@pytest.mark.parametrize("kind", ["effect", "child"])
@pytest.mark.parametrize("give_up", [
    by_within, by_wait_for, by_a_race, by_asyncio_wait, by_a_wait_for_tasks, by_a_failed_gather,
    by_a_gather_that_fails_later])
def test_a_payment_that_the_function_gives_up_on_is_refunded(shop, give_up, kind, pause):
    def charge(w):
        return slowly(shop, w, "charge").undo(shop.note, "refund")

    async def order(w):
        await give_up(w, charge(w) if kind == "effect" else w.child(shop.job, "payment"))
        await w.step("invoice", shop.note, "invoice")
        await w.sleep(pause)

    shop.start(order=order, payment=charge)
    assert shop.end(after=2 * DAY) == ("completed", "", False)
    assert (sorted(shop.done), letters(shop)) == (["charge", "invoice", "refund"], [])


async def in_a_task_group(w, step):
    async with asyncio.TaskGroup() as group:
        group.create_task(step)


async def after_a_deadline(w, step):
    await by_within(w, step)
    await step


async def from_a_task_that_has_ended(w, step):
    await asyncio.wait([task := asyncio.ensure_future(step)], timeout=1)
    await w.sleep(DAY)
    await task


async def never(w, step):
    pass


async def in_an_unawaited_task(w, step):
    asyncio.ensure_future(step)
    await w.sleep(SECOND)


@pytest.mark.parametrize("receive", [
    after_a_deadline, from_a_task_that_has_ended, never, in_an_unawaited_task,
    lambda w, step: w.race(step, w.sleep(DAY)), lambda w, step: asyncio.wait([step]),
    lambda w, step: asyncio.wait([asyncio.ensure_future(step)]),
    lambda w, step: asyncio.wait_for(step, 3600), lambda w, step: asyncio.shield(step),
    lambda w, step: asyncio.gather(step, w.step("check", decline), return_exceptions=True),
    in_a_task_group])
def test_a_payment_that_is_received_or_never_awaited_stays(shop, receive):
    async def order(w):
        await receive(w, slowly(shop, w, "charge").undo(shop.note, "refund"))

    shop.start(order=order)
    assert (shop.end(after=2 * DAY)[0], shop.done, letters(shop)) == ("completed", ["charge"], [])


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("last", [ConnectionError, troupe.Reject])
def test_a_caught_failure_is_undone_if_an_attempt_may_have_run(shop, last, restarts):
    def charge() -> None:
        raise last if troupe.attempt().number > 1 else ConnectionError

    async def order(w):
        with contextlib.suppress(troupe.StepFailed, troupe.StepUncertain):
            await w.options(retries=1).step("charge", charge).undo(shop.note, "refund")
        if restarts:
            w.restart(2)

    shop.start(order=order, order_again=lambda w: w.sleep(SECOND))
    assert (shop.end()[0], shop.done) == ("completed", ["refund"])


@pytest.mark.parametrize("kind", ["effect", "uncertain", "child"])
def test_given_up_work_that_nothing_undoes_is_one_dead_letter(shop, kind):
    async def parcel(w):
        await slowly(shop, w, "ship")

    async def order(w):
        await by_within(w, w.child(shop.job, "parcel") if kind == "child"
                        else slowly(shop, w, "ship"))

    shop.down.update(["ship"] * (kind == "uncertain"))
    shop.start(order=order, parcel=parcel)
    assert shop.end(after=DAY)[0] == "completed"
    letter, = letters(shop)
    assert "has no undo step" in letter


@pytest.mark.parametrize("kind", ["effect", "child"])
@pytest.mark.parametrize("later", ["nothing", "task", "step"])
def test_a_payment_that_only_a_given_up_task_has_received_is_a_dead_letter(shop, kind, later):
    def charge(w):
        return slowly(shop, w, "charge").undo(shop.note, "refund")

    async def order(w):
        async def pay():
            await step

        async def check_out():
            await asyncio.gather(pay())

        step = charge(w) if kind == "effect" else w.child(shop.job, "payment")
        await asyncio.wait([task := asyncio.create_task(check_out())], timeout=1)
        await w.sleep(DAY)
        if later != "nothing":
            await (task if later == "task" else step)

    shop.start(order=order, payment=charge)
    assert (shop.end(after=2 * DAY)[0], shop.done) == ("completed", ["charge"])
    assert ["is not undone" in each for each in letters(shop)] == [True] * (later == "nothing")


@pytest.mark.parametrize("join", [
    lambda task: asyncio.gather(task, return_exceptions=True), lambda task: asyncio.wait([task])])
def test_waiting_for_a_cancelled_task_to_end_does_not_hide_its_payment(shop, join):
    async def order(w):
        async def check_out():
            await shop.pay(w)
            await w.signal(Say)

        await asyncio.wait([task := asyncio.create_task(check_out())], timeout=10)
        task.cancel()
        await join(task)

    shop.start(order=order)
    assert (shop.end()[0], shop.done) == ("completed", ["charge"])
    assert ["is not undone" in each for each in letters(shop)] == [True]


def test_an_undone_run_reports_a_completed_step_that_it_has_neither_received_nor_undone(shop):
    async def order(w):
        async def check():
            await w.sleep(SECOND)
            await w.step("check", decline)

        await shop.pay(w)
        w.step("mail", shop.note, "mail")
        await asyncio.gather(w.step("ship", shop.note, "ship"), check())

    shop.start(order=order)
    assert (shop.end(after=DAY), shop.done[-1]) == (("failed", "no", True), "refund")
    letter, = letters(shop)
    assert "step 3 (effect ship) was cancelled but has completed" in letter


def test_a_winner_with_an_unknown_outcome_is_not_undone_unless_the_function_reads_that(shop):
    async def order(w):
        charge = w.options(retries=0).step("charge", shop.note, "charge").undo(shop.note, "refund")
        if await w.race(charge, w.sleep(DAY)) is charge:
            await w.step("ship", shop.note, "ship")

    shop.down.add("charge")
    shop.start(order=order)
    assert (shop.end()[0], shop.done, len(letters(shop))) == ("completed", ["ship"], 1)


# Rule 5.


@pytest.mark.parametrize("is_child", [False, True])
def test_a_cancellation_during_the_last_step_is_too_late(shop, is_child):
    async def parcel(w):
        await slowly(shop, w, "ship")

    async def order(w):
        await shop.pay(w)
        await (w.child(shop.job, "parcel") if is_child else parcel(w))

    shop.start(order=order, parcel=parcel)
    shop.run("order").cancel()
    assert (shop.end(after=DAY)[0], shop.done) == ("completed", ["charge", "ship"])


@pytest.mark.parametrize("mail", ["step", "task", "refused"])
def test_a_shield_to_the_end_holds_although_the_cancellation_stops_a_mail(shop, mail):
    async def order(w):
        async def send():
            await w.step("mail", shop.note, "mail")

        await shop.pay(w)
        if mail != "refused":
            asyncio.create_task(send()) if mail == "task" else w.step("mail", shop.note, "mail")
        with w.shielded():
            await shop.ship_later(w)
        if mail == "refused":
            w.step("mail", shop.note, "mail")

    shop.down.add("mail")
    shop.start(order=order)
    shop.run("order").cancel()
    assert (shop.end(after=3 * DAY)[0], shop.done) == ("completed", ["charge", "ship"])
    assert letters(shop)


def test_a_cancellation_does_not_hide_the_rejection_of_a_step_that_nothing_awaits(shop):
    async def order(w):
        w.step("mail", decline)
        await slowly(shop, w, "ship")

    shop.start(order=order)
    shop.run("order").cancel()
    assert shop.end()[0] == "completed"
    assert ["without reading the failure of step 1" in each for each in letters(shop)] == [True]


def test_a_cancelled_run_fails_after_a_caught_rejection_and_a_refused_step(shop):
    async def order(w):
        with contextlib.suppress(troupe.StepFailed):
            await slowly(shop, w, "charge").undo(shop.note, "refund")
        await shop.step(w, "invoice", "credit")

    shop.declined.add("charge")
    shop.start(order=order)
    shop.run("order").cancel()
    assert (shop.end()[:2], shop.done) == (UNDONE[:2], [])


def test_a_background_task_that_catches_the_cancellation_refunds_no_shielded_shipment(shop):
    async def order(w):
        async def remind():
            with contextlib.suppress(Exception):
                await w.sleep(DAY)

        await shop.pay(w)
        asyncio.create_task(remind())
        with w.shielded():
            await slowly(shop, w, "ship")

    shop.start(order=order)
    shop.run("order").cancel()
    assert (shop.end(after=DAY)[0], shop.done) == ("completed", ["charge", "ship"])
    assert ["has caught the run's cancellation" in each for each in letters(shop)] == [True]


async def mail_in_a_task(mail, caught=()):
    with contextlib.suppress(*caught):
        await mail()


@pytest.mark.parametrize("seconds", [90, 0], ids=["refused", "retried"])
@pytest.mark.parametrize("caught", [troupe.StepFailed, Exception])
@pytest.mark.parametrize("start, wait", [
    (lambda mail: mail(), lambda w, step: step),
    (lambda mail: asyncio.gather(mail()), lambda w, future: future),
    (lambda mail: asyncio.create_task(mail_in_a_task(mail)), lambda w, task: asyncio.wait([task])),
    (lambda mail: asyncio.create_task(mail_in_a_task(mail, [Exception])), lambda w, task: task),
    (lambda mail: mail(), in_a_task_group)])
def test_a_shield_that_waits_for_a_stopped_step_is_stuck(shop, start, wait, caught, seconds):
    async def order(w):
        await slowly(shop, w, "charge", seconds).undo(shop.note, "refund")
        mail = start(lambda: w.step("mail", shop.note, "mail"))
        with w.shielded():
            await w.step("ship", shop.note, "ship")
            with contextlib.suppress(caught):
                if not is_fixed:
                    await wait(w, mail)

    is_fixed = False
    shop.down.add("mail")
    shop.start(order=order)
    shop.run("order").cancel()
    phase, error, _ = shop.end(after=DAY)
    assert (phase, error.startswith("a shield waits for a step that began")) == ("stuck", True)
    is_fixed = True
    shop.run("order").resume()
    assert (shop.end()[0], shop.done) == ("completed", ["charge", "ship"])


@pytest.mark.parametrize("before", ["nothing", "shipment", "cancellation"])
def test_a_cancellation_ends_a_shield_s_wait_unless_that_would_undo_its_work(shop, before):
    async def order(w):
        await shop.pay(w)
        mail = w.step("mail", shop.note, "mail")
        if before == "cancellation":
            with contextlib.suppress(troupe.RunCancelled):
                await w.sleep(DAY)
        with w.shielded():
            if before != "nothing":
                await w.step(before, shop.note, before)
            await mail

    shop.down.add("mail")
    shop.start(order=order)
    for _ in range(2 if before == "shipment" else 1):
        shop.run("order").cancel()
        phase = shop.end()[0]
    assert (phase, shop.done[-1]) == (
        ("stuck", "shipment") if before == "shipment" else ("failed", "refund"))


def test_a_second_cancellation_refunds_no_shipment_after_a_background_task_s_step(shop):
    async def beat(w):
        while True:
            await w.sleep(10 * SECOND)

    async def order(w):
        await shop.pay(w)
        mail = w.step("mail", shop.note, "mail")
        asyncio.create_task(beat(w))
        with w.shielded():
            await w.step("ship", shop.note, "ship")
            await mail

    shop.down.add("mail")
    shop.start(order=order)
    for _ in range(2):
        shop.run("order").cancel()
        assert (shop.end()[0], shop.done) == ("stuck", ["charge", "ship"])


def test_a_run_that_is_stuck_in_a_shield_is_not_undone_and_completes_once_it_is_resumed(shop):
    async def order(w):
        await shop.pay(w)
        w.call(shop.clock, "c", shop.clock.ring, "mail")
        with w.shielded():
            await shop.ship_later(w)

    shop.down.add("mail")
    shop.start(order=order)
    assert shop.end()[0] == "stuck"
    shop.run("order").cancel()
    assert (shop.end(after=3 * DAY)[0], shop.done) == ("stuck", ["charge"])
    shop.run("order").resume()
    assert (shop.end(after=3 * DAY)[0], shop.done) == ("completed", ["charge", "ship"])


@pytest.mark.parametrize("retries", [None, 1])
def test_a_run_that_enters_a_shield_after_it_was_stuck_and_cancelled_is_not_undone(shop, retries):
    async def order(w):
        await shop.pay(w)
        try:
            await w.signal(Say).within(SECOND)
        except troupe.StepTimeout:
            if not is_fixed:
                raise
        with w.shielded():
            await w.options(retries=retries).step("ship", shop.note, "ship")

    is_fixed = False
    shop.down.add("ship")
    shop.start(order=order)
    is_fixed = True
    shop.run("order").cancel()
    for _ in range(2):
        assert (shop.end(after=DAY)[0], shop.done) == ("stuck", ["charge"])
        shop.run("order").resume()
    shop.sim.advance(DAY)
    shop.down.clear()
    shop.run("order").resume()
    assert (shop.end()[0], shop.done) == ("completed", ["charge", "ship"])


async def go_on(shop, w, then):
    """As changed code does, where the function has failed before."""
    with w.shielded():
        if then == "ships":
            await w.step("ship", shop.note, "ship")
        elif then == "restarts":
            w.restart(2)


@pytest.mark.parametrize("then", ["returns", "restarts", "ships"])
def test_a_stuck_run_that_is_cancelled_goes_on_undoing_although_its_bug_is_fixed(shop, then):
    async def order(w):
        await shop.pay(w)
        if not is_fixed:
            raise KeyError("a bug")
        await go_on(shop, w, then)

    is_fixed = False
    shop.declined.add("refund")
    shop.start(order=order)
    shop.run("order").cancel()
    assert shop.end()[:2] == ("stuck", "step 3 (effect undo charge) has not succeeded: declined")
    is_fixed = True
    shop.declined.clear()
    shop.run("order").resume()
    assert (shop.end(), shop.done) == (UNDONE, ["charge", "refund"])


@pytest.mark.parametrize("then", ["returns", "restarts", "ships", "waits"])
@pytest.mark.parametrize("error", [KeyError, troupe.StepFailed])
def test_fixed_code_gets_no_further_while_the_undoing_waits_for_a_call(shop, error, then):
    async def order(w):
        await w.detached_child(shop.job, "bank")
        await w.sleep(10 * MINUTE)
        approval = w.signal(Say)
        w.workflow(shop.job, "bank").signal(Say()).undo(shop.note, "refund")
        if not is_fixed:
            raise error("no")
        await (approval if then == "waits" else go_on(shop, w, then))

    is_fixed = False
    shop.start(order=order, bank=lambda w: w.signal(Say))
    shop.operate("pause-actor", "key=bank")
    assert shop.end(after=DAY)[0] == ("stuck" if error is KeyError else "running")
    if error is KeyError:
        shop.run("order").cancel()
        assert shop.end()[0] == "running"
    is_fixed = True
    shop.sim.kill_worker()
    shop.operate("resume-actor", "key=bank")
    assert shop.end() == (UNDONE if error is KeyError else ("failed", "no", True))
    assert shop.done == ["refund"]


def test_retry_continues_a_failed_run_that_had_nothing_to_undo(shop):
    async def order(w):
        await shop.pay(w)
        await w.step("ship", shop.note, "ship")

    shop.declined.add("charge")
    shop.start(order=order)
    assert shop.end() == ("failed", "declined", False)
    shop.declined.clear()
    shop.operate("retry-runs")
    assert (shop.end()[0], shop.done) == ("completed", ["charge", "ship"])


@pytest.mark.parametrize("is_down", [False, True])
@pytest.mark.parametrize("wait", [lambda step: step.within(2 * MINUTE),
                                  lambda step: asyncio.wait_for(step, 120)])
def test_no_deadline_cuts_the_wait_for_a_step_in_flight_after_a_cancellation(shop, wait, is_down):
    async def order(w):
        await wait(slowly(shop, w, "charge", 300).undo(shop.note, "refund"))

    shop.down.update(["charge"] * is_down)
    shop.start(order=order)
    shop.run("order").cancel()
    assert (shop.end(after=DAY), shop.done) == (
        (UNDONE, ["refund"]) if is_down else (("completed", "", False), ["charge"]))


@pytest.mark.parametrize("swallow", [
    lambda step: asyncio.gather(step, return_exceptions=True), lambda step: asyncio.wait([step]),
    lambda step: asyncio.wait([asyncio.ensure_future(step)])])
def test_a_run_that_has_received_its_cancellation_is_undone_whatever_it_returns(shop, swallow):
    async def order(w):
        await shop.pay(w)
        await swallow(w.step("ship", shop.note, "ship"))

    shop.down.add("ship")
    shop.start(order=order)
    shop.run("order").cancel()
    assert (shop.end(), shop.done) == (UNDONE, ["charge", "refund"])
    letter, = letters(shop)
    assert "step 2 (effect ship) may have taken effect" in letter


def test_the_starter_project_keeps_the_item_of_an_order_that_it_may_have_shipped(troupe_simulation):
    starter = runpy.run_path(pathlib.Path(__file__).parents[3] / "examples/starter/python/app.py")
    sim, stock = troupe_simulation(starter["app"], nodes=1), starter["Stock"]
    sim.client.ref(stock, "tea").call(stock.add, count=5)
    sim.fail_step("ship", times=5)
    run = sim.client.workflow(starter["order"], "o")
    run.start_and_signal(starter["Confirm"]("Oslo"), item="tea")
    sim.advance(5 * SECOND)
    run.cancel()
    assert (run.result(), sim.state(stock, "tea").free) == ("shipped tea to Oslo", 4)


def test_undoing_waits_for_a_parallel_step_without_an_undo_step(shop):
    async def order(w):
        await shop.step(w, "create", "delete")
        slowly(shop, w, "import", 600)
        await w.sleep(SECOND)
        raise troupe.StepFailed("no")

    shop.start(order=order)
    assert shop.end(after=DAY) == ("failed", "no", True)
    assert shop.done == ["create", "import", "delete"]


def test_no_child_undoes_itself_before_its_sibling_has_stopped(shop):
    async def payment(w):
        await shop.pay(w)
        await w.sleep(9 * DAY)

    async def parcel(w):
        with w.shielded():
            await w.sleep(DAY)
            await shop.step(w, "ship", "recall")

    async def order(w):
        await asyncio.gather(w.child(shop.job, "payment"), w.child(shop.job, "parcel"))

    shop.start(order=order, payment=payment, parcel=parcel)
    shop.run("order").cancel()
    shop.sim.advance(MINUTE)
    shop.sim.kill_worker()
    assert shop.end(after=2 * DAY) == shop.end("payment") == UNDONE
    assert shop.done == ["charge", "ship", "recall", "refund"]


# Rule 7.


class Price(pydantic.BaseModel):
    cents: int

    @pydantic.field_validator("cents")
    @classmethod
    def with_tax(cls, cents):
        return cents * 12 // 10


def test_validators_change_a_run_s_json_once_and_a_start_says_if_it_began(troupe_simulation):
    app = troupe.App("a")

    @app.workflow(signals=[Price])
    async def order(w: troupe.Workflow, price: Price) -> list[int]:
        return [price.cents, (await w.signal(Price)).cents]

    client = troupe_simulation(app, nodes=1).client
    client.ref("a/order", "o").call("start", price={"cents": 1000})
    client.ref("a/order", "o").call("price", cents=100)
    assert client.workflow(order, "o").result() == [1200, 120]
    free = client.workflow(order, "free")
    assert (free.start(Price(cents=0)), free.start(Price(cents=0))) == (True, False)


@dataclasses.dataclass
class Discounted:
    cents: int

    def __post_init__(self):
        self.cents = max(0, self.cents - 500)


class Voucher(pydantic.BaseModel):
    cents: Annotated[int, pydantic.AfterValidator(lambda cents: max(0, cents - 500))]


@pytest.mark.parametrize("kind", [Discounted, Voucher])
def test_a_client_rejects_an_object_that_the_worker_would_change(troupe_simulation, kind):
    app = troupe.App("a")

    @app.actor
    class Till:
        @troupe.api
        def add(self, c: troupe.Context, prices: list[kind]) -> int:
            return prices[0].cents

    @app.workflow(signals=[kind])
    async def order(w: troupe.Workflow, price: kind) -> None:
        pass

    client = troupe_simulation(app, nodes=1).client
    till, run = client.ref(Till, "t"), client.workflow(order, "o")
    kept, changed = kind(cents=500), kind(cents=2000)
    assert till.call(Till.add, [kept]) == 0
    for send in (lambda: till.call(Till.add, [changed]), lambda: till.send(Till.add, [changed]),
                 lambda: till.call("add", prices=[changed]), lambda: run.start(changed),
                 lambda: run.signal(changed), lambda: run.start_and_signal(changed, kept),
                 lambda: run.start_and_signal(kept, changed)):
        with pytest.raises(ValueError, match=f"cents: would arrive changed.* {kind.__name__} "):
            send()


@pytest.mark.parametrize("way", ["child", "detached", "signal", "restart"])
def test_no_run_or_handler_sends_a_run_an_object_that_would_change(troupe_simulation, way):
    app = troupe.App("a")

    @app.workflow(signals=[Discounted])
    async def order(w: troupe.Workflow, price: Discounted) -> None:
        changed = Discounted(900)
        ways = {"child": lambda: w.child(order, "c", changed),
                "detached": lambda: w.detached_child(order, "c", changed),
                "signal": lambda: w.call(order, "o", changed),
                "restart": lambda: w.restart(changed)}
        await ways[way]()

    @app.actor
    class Till:
        @troupe.api
        def sell(self, c: troupe.Context) -> None:
            for send in c.start, c.start_again, c.signal:
                with pytest.raises(ValueError, match="would arrive changed"):
                    send(order, "t", Discounted(900))

    sim = troupe_simulation(app, nodes=1)
    sim.client.ref(Till, "t").call(Till.sell)
    (run := sim.client.workflow(order, "o")).start(Discounted(500))
    sim.advance(SECOND)
    assert (run.status().phase, "would arrive changed" in run.status().error) == ("stuck", True)


def test_a_run_sends_an_object_that_would_change_to_a_command_but_not_to_a_query(troupe_simulation):
    app = troupe.App("a")

    @app.actor
    class Till:
        cents: int = 0

        @troupe.api
        def add(self, c: troupe.Context, price: Price) -> None:
            self.cents += price.cents

        @troupe.query
        def total(self, c: troupe.Context, price: Price) -> int:
            return self.cents + price.cents

    @app.workflow
    async def order(w: troupe.Workflow) -> None:
        await w.call(Till, "t", Till.add, Price(cents=100))
        await w.call(Till, "t", Till.total, Price(cents=100))

    sim = troupe_simulation(app, nodes=1)
    (run := sim.client.workflow(order, "o")).start()
    sim.advance(SECOND)
    assert (run.status().phase, "would arrive changed" in run.status().error) == ("stuck", True)
    assert sim.client.ref(Till, "t").call(Till.total, Price(cents=0)) == 120


class Invite(pydantic.BaseModel):
    email: Annotated[str, pydantic.AfterValidator(str.lower)]


def test_validators_normalise_an_input_and_a_signal_that_arrive_as_json(troupe_simulation):
    app = troupe.App("a")

    @app.workflow(signals=[Invite])
    async def party(w: troupe.Workflow, host: Invite) -> list[str]:
        return [host.email, (await w.signal(Invite)).email]

    client = troupe_simulation(app, nodes=1).client
    client.ref("a/party", "p").call("start", host={"email": "Ann@X"})
    client.ref("a/party", "p").call("invite", email="Bob@X")
    assert client.workflow(party, "p").result() == ["ann@x", "bob@x"]
