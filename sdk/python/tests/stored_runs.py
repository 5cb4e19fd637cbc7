"""Programs of the rules that 0.6.0 had. Its SDK has recorded their runs in stored_runs.json:

    PYTHONPATH=SDK_OF_0.6.0 python stored_runs.py > stored_runs.json
"""

import asyncio
import contextlib
import json
from datetime import timedelta

import pydantic

import troupe

MINUTE, DAY = timedelta(minutes=1), timedelta(days=1)
RULES = ("interrupt", "stop", "strict")
Cancelled = getattr(troupe, "Cancelled", troupe.RunCancelled)  # Only 0.6.0 has that name.


async def do(what: str) -> str:
    if what == "slow":
        await asyncio.sleep(50)
    if what == "down":
        raise ConnectionError("503")
    if what == "declined":
        raise troupe.Reject("declined")
    return what


class Card(pydantic.BaseModel):
    _token: str = ""


async def cancelled_in_the_last_step(w, stock):
    await w.step("charge", do, "charge").undo(do, "refund")
    return await w.step("ship", do, "slow")


async def cancelled_in_a_sleep(w, stock):
    await w.step("charge", do, "charge").undo(do, "refund")
    try:
        await w.sleep(DAY)
    except (Cancelled, troupe.RunCancelled):
        return "interrupted"


async def cancelled_in_a_child(w, stock):
    await w.step("charge", do, "charge").undo(do, "refund")
    try:
        await w.child(w._engine.workflow, "child", "cancelled_in_a_sleep")
        await w.sleep(DAY)
    except troupe.StepFailed as error:
        return str(error)


async def rejected_undo_step(w, stock):
    await w.step("charge", do, "charge").undo(do, "refund")
    await w.step("ship", do, "ship").undo(do, "declined")
    raise troupe.StepFailed("returned")


async def rejected_cleanup_step(w, stock):
    return await w.step("lock", do, "lock").cleanup(do, "declined")


async def undo_step_of_a_child(w, stock):
    await w.child(w._engine.workflow, "child", "private_attribute").undo(do, "refund")
    raise troupe.StepFailed("no stock")


async def deadline_as_a_failure(w, stock):
    try:
        await w.step("charge", do, "slow").undo(do, "refund").within(MINUTE / 6)
    except troupe.StepFailed:
        return await w.step("invoice", do, "invoice")


async def uncaught_uncertain_step(w, stock):
    await w.options(retries=0).step("charge", do, "down").undo(do, "refund")


async def caught_exception_of_a_handler(w, stock):
    with contextlib.suppress(troupe.StepFailed):
        await w.call(stock, "nut", stock.take, Card())
    return await w.step("mail", do, "sold out")


async def private_attribute(w, stock):
    card = Card()
    card._token = "t"
    w.send(stock, "nut", stock.note, card)
    return await w.step("charge", do, "charge")


PROGRAMS = {each.__name__: each for each in (
    cancelled_in_the_last_step, cancelled_in_a_sleep, cancelled_in_a_child, rejected_undo_step,
    rejected_cleanup_step, undo_step_of_a_child, deadline_as_a_failure, uncaught_uncertain_step,
    caught_exception_of_a_handler, private_attribute)}


def define(**options):
    app = troupe.App("a", **options)

    @app.actor
    class Stock:
        @troupe.api
        def take(self, c: troupe.Context, card: Card) -> None:
            raise KeyError

        @troupe.api
        def note(self, c: troupe.Context, card: Card) -> None: ...

    @app.workflow
    async def flow(w: troupe.Workflow, program: str) -> str | None:
        return await PROGRAMS[program](w, Stock)

    app.schema()
    return app, flow


def record(rule, program):
    """The journal as the run's last owner has it, with that owner's own records."""
    from troupe.testing import Simulation
    from troupe.testing._simulation import runs

    app, flow = define(cancellation=rule)
    journals, advance = {}, runs.ObservedRun._advance

    def observe(run, function, journal):
        journals[run.address[1]] = journal
        advance(run, function, journal)

    runs.ObservedRun._advance = observe
    with Simulation(app, nodes=1, check_replays=False) as sim:
        run = sim.client.workflow(flow, "k")
        run.start(program)
        sim.advance(MINUTE / 3)
        if program.startswith("cancelled"):
            run.cancel()
        sim.advance(2 * DAY)
    runs.ObservedRun._advance = advance
    return [{name: value for name, value in each.items() if name not in ("shown", "params")}
            for each in journals["k"].records if each["kind"] != "undo"]


if __name__ == "__main__":
    lines = (f'"{program} {rule}":' + json.dumps(record(rule, program), separators=(",", ":"))
             for program in PROGRAMS for rule in RULES)
    print("{" + ",\n".join(lines) + "}")
