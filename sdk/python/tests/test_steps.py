"""The rules of `w.step`, in simulations."""

import asyncio
import contextlib
import contextvars
import dataclasses
import os
from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import Any

import pytest

import troupe
from troupe.testing import Simulation

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
SECOND, MINUTE = timedelta(seconds=1), timedelta(minutes=1)
TENANT = contextvars.ContextVar("tenant", default="")


@dataclasses.dataclass
class Go:
    number: int = 0


class Site:
    """One run, and a service that notes its requests."""

    def __init__(self, simulate: Callable[..., Simulation]) -> None:
        self.simulate = simulate
        self.notes: list[Any] = []

    def start(self, function: Callable[[troupe.Workflow], Awaitable[Any]],
              **options: Any) -> troupe.RunStatus[Any]:
        app = troupe.App("a")

        @app.workflow(signals=[Go])
        async def flow(w: troupe.Workflow, has_restarted: bool = False) -> Any:
            return await (w.sleep(SECOND) if has_restarted else function(w))

        self.sim = self.simulate(app, nodes=1, **options)
        self.run = self.sim.client.workflow(flow, "k")
        return self.after(self.run.start)

    def after(self, action: Callable[[], object]) -> troupe.RunStatus[Any]:
        action()
        self.sim.advance(MINUTE)
        return self.run.status()

    async def do(self, what: str, seconds: float = 0) -> str:
        self.notes.append(what)
        await asyncio.sleep(seconds)
        if what == "reject":
            raise troupe.Reject("no")
        if what == "fail":
            raise ConnectionError("fetch failed") from OSError("no route")
        return what


@pytest.fixture
def site(troupe_simulation: Callable[..., Simulation]) -> Site:
    return Site(troupe_simulation)


@pytest.mark.filterwarnings("ignore:in the workflow")
def test_an_attempt_has_the_arguments_and_context_of_the_call_and_a_live_closure(
        site: Site) -> None:
    async def flow(w: troupe.Workflow) -> str:
        def use(*, given: list[Go]) -> int:
            site.notes.append((given[0].number, TENANT.get(), items[0].number))
            given[0].number = 9
            TENANT.set("changed")
            return 1 // (troupe.attempt().number - 1)

        items = [Go(1)]
        TENANT.set("first")
        step = w.step("use", use, given=items)
        items[0].number = 2
        TENANT.set("second")
        await step
        return TENANT.get()

    assert (site.start(flow).result, site.notes) == ("second", [(1, "first", 2)] * 2)


def test_a_dropped_run_unwinds_in_its_context_and_cancels_no_step(site: Site) -> None:
    def late() -> int:
        if troupe.attempt().number == 1:
            raise troupe.Retry(40 * SECOND)
        return 1

    async def flow(w: troupe.Workflow) -> int:
        TENANT.set("acme")
        try:
            return await asyncio.wait_for(w.step("late", late), 3600)
        finally:
            site.notes.append(TENANT.get())

    assert (site.start(flow, check_replays=False).result, site.notes) == (1, ["acme"] * 2)


@pytest.mark.parametrize("use, problem", [
    (lambda w: w.step("a", lambda: 1), "as in w.step(name, charge, card"),
    (lambda w: w.step("a", id, asyncio.Lock()), "must be values"),
    (lambda w: w.step("a", Go, count=1), "unexpected keyword"),
    (lambda w: w.options(rejects=KeyError).step("a", int), "a list of exception classes"),
    (lambda w: w.race(), "w.race takes steps")])
def test_a_wrong_step_does_not_start(site: Site, use: Any, problem: str) -> None:
    status = site.start(use)
    assert (status.phase, status.steps) == ("stuck", 0) and problem in status.error


def test_a_listed_error_is_raised_again_and_fails_the_run(site: Site) -> None:
    async def flow(w: troupe.Workflow) -> None:
        try:
            await w.options(rejects=[ConnectionError]).step("a", site.do, "fail")
        except ConnectionError as error:
            await w.step("b", site.do, str(error)).undo(site.do, "undo")
            raise

    status = site.start(flow)
    assert (status.phase, status.error) == ("failed", "fetch failed")
    assert site.notes == ["fail", "fetch failed", "undo"]


def test_an_uncertain_step_is_undone_only_once_its_run_is_cancelled(site: Site) -> None:
    status = site.start(lambda w: w.options(retries=1, timeout=SECOND).step(
        "a", site.do, "slow", 5).undo(site.do, what="undo"))
    assert (status.phase, site.notes) == ("stuck", ["slow", "slow"])
    assert (site.after(site.run.cancel).phase, site.notes[2:]) == ("failed", ["undo"])


def test_a_stuck_run_shows_its_causes_and_a_cancellation_cleans_it_up(site: Site) -> None:
    async def flow(w: troupe.Workflow) -> None:
        await w.step("lock", int).cleanup(site.do, "unlock")
        await w.options(retries=0).step("a", site.do, "fail")

    summary, _, details = site.start(flow).error.partition("\n")
    assert "fetch failed" in summary and "caused by: OSError: no route" in details
    assert " in do\n" in details and site.notes == ["fail"]
    assert (site.after(site.run.cancel).phase, site.notes) == ("failed", ["fail", "unlock"])


@pytest.mark.parametrize("cause", [None, OSError("no route\n\nDetails:\nnone")])
def test_a_rejection_keeps_a_message_that_looks_like_its_details(
        site: Site, cause: OSError | None) -> None:
    def charge() -> None:
        raise troupe.Reject("declined\n\nDetails:\nexpired") from cause

    async def flow(w: troupe.Workflow) -> None:
        await w.step("a", charge)

    assert site.start(flow).error == "declined\n\nDetails:\nexpired"


@pytest.mark.parametrize("size, needs_resume", [(1_030_000, False), (2_000_000, True)])
def test_a_cancellation_undoes_a_run_whose_result_is_too_large(site: Site, size: int,
                                                               needs_resume: bool) -> None:
    async def flow(w: troupe.Workflow) -> str:
        await w.step("a", int).undo(site.do, "undo")
        return "x" * size

    assert site.start(flow).phase == "stuck"
    status = site.after(site.run.cancel)
    if needs_resume and status.phase == "stuck":  # The node has rejected the whole append.
        status = site.after(site.run.resume)
    assert (status.phase, site.notes) == ("failed", ["undo"])


@pytest.mark.parametrize("what, seconds, notes", [
    ("pay", 1, ["pay", "undo"]), ("fail", 1, ["fail", "undo"]), ("reject", 1, ["reject"]),
    ("pay", 0, [])])
def test_wait_for_cancels_a_step_which_is_undone_if_it_may_have_run(
        site: Site, what: str, seconds: int, notes: list[str]) -> None:
    async def flow(w: troupe.Workflow) -> None:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(w.step("a", site.do, what, 5).undo(site.do, "undo"), seconds)

    assert (site.start(flow).phase, site.notes) == ("completed", notes)


def test_a_cancelled_step_is_signalled_and_gives_its_real_outcome(site: Site) -> None:
    async def stream() -> str:
        await troupe.attempt().until_cancelled()
        return "partial"

    async def flow(w: troupe.Workflow) -> list[str]:
        step = w.step("a", stream).undo(site.do, "undo")
        for _ in range(2):
            with pytest.raises(troupe.StepTimeout):
                await step.within(SECOND)
        steps = [step, w.step("b", site.do, "b")]
        for each in steps:
            each.cancel()
        return list(map(str, await asyncio.gather(*steps, return_exceptions=True)))

    assert site.start(flow, check_replays=False).result == [
        "partial", "step 4 (effect b) was cancelled before it began"]
    assert not site.notes


def test_a_bug_beside_a_cancellation_leaves_the_step_to_the_repair(site: Site) -> None:
    async def flow(w: troupe.Workflow) -> str:
        step = w.step("a", site.do, "pay")
        if not is_fixed:
            step.cancel()
            raise KeyError
        return await step

    is_fixed = False
    assert site.start(flow).phase == "stuck"
    is_fixed = True
    assert site.after(site.run.resume).result == "pay"


@pytest.mark.parametrize("end, phase, notes", [
    ("return", "completed", ["second", "first"]), ("restart", "completed", ["second", "first"]),
    ("reject", "failed", ["second", "undo", "first"]), ("bug", "stuck", [])])
def test_cleanup_steps_run_in_reverse_unless_the_run_is_stuck(
        site: Site, end: str, phase: str, notes: list[str]) -> None:
    async def flow(w: troupe.Workflow) -> None:
        await w.step("a", int).cleanup(site.do, "first").undo(site.do, "undo")
        await w.step("b", int).cleanup(site.do, "second")
        if end == "restart":
            w.restart(True)
        if end != "return":
            raise troupe.Reject if end == "reject" else KeyError

    assert (site.start(flow).phase, site.notes) == (phase, notes)


def test_resume_repeats_an_uncertain_cleanup_step(site: Site) -> None:
    status = site.start(
        lambda w: w.step("a", int, 7).undo_options(retries=0).cleanup(site.do, "fail"))
    assert status.phase == "stuck"
    site.sim.stub("cleanup a", str)
    assert site.after(site.run.resume).result == 7


def test_a_cancellation_during_the_cleanup_outlasts_the_restart(site: Site) -> None:
    async def flow(w: troupe.Workflow) -> None:
        await w.step("a", int).undo_options(timeout=9 * MINUTE).cleanup(site.do, "unlock", 90)
        w.restart(True)

    site.start(flow)
    assert (site.after(site.run.cancel).error, site.notes) == ("the run was cancelled", ["unlock"])


def test_a_named_race_gives_the_winner_s_value_and_loses_no_signal(site: Site) -> None:
    async def flow(w: troupe.Workflow) -> list[str]:
        return [repr(tuple(await w.race(go=w.signal(Go), late=w.sleep(40 * SECOND))))
                for _ in range(2)]

    site.start(flow)
    assert site.after(lambda: site.run.signal(Go(3))).result == [
        "('late', None)", "('go', Go(number=3))"]
