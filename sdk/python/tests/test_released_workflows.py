"""The released workflow engine, on the in-memory shard. The scenarios that take `engine` also run
on the live engine, because a program moves there when it raises its version."""

import asyncio
import contextvars
import dataclasses
import functools
import gc
import logging
import os
import sys
from datetime import timedelta
from typing import Annotated, Any

import pydantic
import pytest

import conformance_app
import troupe
from conformance_app import Approve
from earlier_rules import begin_runs_with
from in_memory import Shard, defaults, run_turn

SECOND = timedelta(seconds=1)


class LiveShard:
    """Offers the methods of `Shard`, for the live engine in a simulation."""

    def __init__(self, simulate, app):
        self.sim = simulate(app, nodes=1, check_replays=False)
        self.name = app.name

    def deploy(self, app):
        self.sim.kill_worker(replace=False)
        self.sim.start_worker(app)
        self.drain(30_000)  # For the other worker's leases.

    def call(self, kind, key, name, **params):
        try:
            return {"value": self.sim.client.ref(f"{self.name}/{kind}", key).call(name, **params)}
        except troupe.Error as error:
            return {"reject": error.message}

    def drain(self, ms=0):
        self.sim.advance(timedelta(milliseconds=ms))


@pytest.fixture(params=["released", "live"])
def engine(request, troupe_simulation):
    if request.param == "live" and "TROUPED" not in os.environ:
        pytest.skip("TROUPED is not set")
    return Shard if request.param == "released" else functools.partial(LiveShard, troupe_simulation)


def nothing(*_):
    pass


def repeat(text, count):
    return text * count


def app_of(function, version=1):
    app = troupe.App("a", version=version)
    app.workflow(name="W", signals=[Approve])(function)
    app.schema()
    return app


class Run:
    def __init__(self, function, engine=Shard, drain=True, **given):
        self.shard = engine(app_of(function))
        self.call("start", **given)
        if drain:
            self.shard.drain()

    def deploy(self, function, version):
        self.shard.deploy(app_of(function, version))

    def call(self, name, **params):
        return self.shard.call("W", "k", name, **params)

    def after(self, seconds=0):
        self.shard.drain(seconds * 1000)
        return self.call("status")["value"]


@pytest.mark.parametrize("workflow, given, result", [
    ("Sum", {"count": 3}, 12), ("Fan", {"count": 3, "ms": 0}, 3), ("Parent", {"count": 2}, 8),
    ("Approval", {"timeout_ms": 5}, "timed out"), ("Loop", {"left": 2}, "done")])
def test_a_run_completes_and_is_deleted_after_its_retention(engine, workflow, given, result):
    shard = engine(conformance_app.app)
    shard.call(workflow, "k", "start", **given)
    shard.drain(1000)
    assert shard.call(workflow, "k", "status")["value"]["result"] == result
    if engine is Shard:
        assert {name for _, name in shard.timers} == {"wake"}
    shard.drain(7 * 86_400_000)
    assert shard.call(workflow, "k", "status")["value"]["phase"] == ""


def test_a_race_has_the_same_winner_in_every_replay(engine):
    async def flow(w: troupe.Workflow) -> list[bool]:
        signal, sleep = w.signal(Approve), w.sleep(SECOND)
        winner = await w.race(signal, sleep)
        await w.sleep(5 * SECOND)
        return [winner is sleep, (await w.signal(Approve)).ok]

    run = Run(flow, engine)
    run.after(2)
    run.call("approve", ok=True)
    assert run.after()["queued_signals"] == 1
    assert run.after(9)["result"] == [True, True]


def test_a_cancellation_waits_for_a_step_and_interrupts_once(engine, monkeypatch):
    begin_runs_with(monkeypatch, "interrupt")

    async def flow(w: troupe.Workflow) -> str:
        made = await w.step("reserve", str, "booking")
        try:
            await w.sleep(SECOND)
        except troupe.RunCancelled:
            await w.sleep(SECOND)
            return f"released {made}"
        return "kept"

    run = Run(flow, engine, drain=False)
    run.call("cancel")
    run.call("cancel")
    assert run.after(5)["result"] == "released booking"


def test_handlers_for_any_exception_cannot_disturb_a_wait(engine):
    async def flow(w: troupe.Workflow) -> str:
        try:
            await w.sleep(SECOND)
        except BaseException:
            return "wrong"
        finally:
            await w.step("cleanup", int)
        return "right"

    run = Run(flow, engine)
    assert (run.after()["phase"], run.after()["steps"]) == ("running", 1)
    assert run.after(1)["result"] == "right"


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_a_loop_around_a_bare_except_does_not_hang(engine):
    async def flow(w: troupe.Workflow) -> int:
        while True:
            try:
                return await w.step("one", int, 1)
            except:  # noqa: E722
                pass

    assert Run(flow, engine).after()["result"] == 1
    gc.collect()


def test_a_restart_forgets_a_cancellation_that_was_raised(engine, monkeypatch):
    begin_runs_with(monkeypatch, "interrupt")

    async def flow(w: troupe.Workflow, left: int) -> None:
        try:
            await w.signal(Approve)
        except troupe.StepFailed:
            if left:
                w.restart(left - 1)
            raise

    run = Run(flow, engine, left=1)
    run.call("cancel")
    assert (run.after()["phase"], run.after()["cancel_requested"]) == ("running", False)
    run.call("cancel")
    assert run.after()["phase"] == "failed"


def test_resume_sets_a_timer_again_that_an_operator_has_cancelled():
    async def flow(w: troupe.Workflow) -> None:
        await w.sleep(SECOND)

    run = Run(flow)
    run.shard.timers.clear()
    run.call("resume")
    assert run.after(1)["phase"] == "completed"


def test_time_randomness_and_logs_are_safe_under_replay(engine, caplog):
    async def flow(w: troupe.Workflow) -> float:
        began = w.now
        w.log("hello %s", "there")
        await w.step("echo", nothing, w.random.random(), began)
        await w.sleep(3 * SECOND)
        return (w.now - began).total_seconds()

    with caplog.at_level(logging.INFO):
        assert Run(flow, engine).after(9)["result"] // 1 == 3
    assert caplog.text.count("hello there") == 1


def test_retries_double_their_delay_and_resume_keeps_the_key(engine):
    attempts = []

    async def flaky() -> int:
        attempts.append(troupe.attempt())
        return 1 // (len(attempts) > 3)

    async def flow(w: troupe.Workflow) -> int:
        return await w.options(retries=2).step("flaky", flaky)

    run = Run(flow, engine, drain=False)
    status = run.after(10)
    assert status["phase"] == "stuck" and "(test_released_workflows.py:" in status["error"]
    run.call("resume")
    assert run.after()["result"] == 1
    assert [each.key for each in attempts] == [attempts[0].key] * 4
    assert [round((each.deadline - attempts[0].deadline) / SECOND)
            for each in attempts[1:3]] == [1, 3]


def test_resume_does_not_retry_a_step_that_later_steps_depend_on(engine):
    attempts = []

    def flaky() -> None:
        attempts.append(1)
        raise OSError

    async def flow(w: troupe.Workflow) -> None:
        try:
            await w.options(retries=0).step("flaky", flaky)
        finally:
            await w.step("undo", int)

    run = Run(flow, engine)
    run.call("resume")
    assert (run.after()["phase"], attempts) == ("stuck", [1])


def test_a_lost_attempt_counts_against_the_retries():
    paid = []

    async def flow(w: troupe.Workflow) -> None:
        await w.options(retries=0).step("pay", paid.append, 1)

    run = Run(flow, drain=False)
    run.shard.inbox[0][1]["attempt"] = 2
    assert "attempt 1 timed out or was lost" in run.after()["error"] and not paid


def test_changed_steps_make_a_run_stuck_until_a_version_test_keeps_them(engine):
    def code(keeps_old):
        async def flow(w: troupe.Workflow) -> int:
            await w.step("old" if keeps_old(w) else "new", int)
            await w.sleep(60 * SECOND)
            return w.version
        return flow

    run = Run(code(lambda w: True), engine)
    run.deploy(code(lambda w: False), 2)
    assert "step 1 (effect old) is now effect new (test_released_" in run.after(60)["error"]
    run.deploy(code(lambda w: w.version == 1), 3)
    run.call("resume")
    assert run.after()["result"] == 1


def test_resume_moves_a_run_to_the_version_with_the_fix(engine):
    async def flow(w: troupe.Workflow) -> int:
        return 1 // (w.version - 1)

    run = Run(flow, engine)
    run.deploy(flow, 2)
    run.call("resume")
    assert run.after()["result"] == 1
    if engine is Shard:
        assert [event["phase"] for event in run.shard.events] == ["running", "stuck", "running",
                                                                  "completed"]


def test_a_restart_keeps_signals_and_ignores_earlier_results(engine):
    async def flow(w: troupe.Workflow, again: bool) -> str:
        step = w.step("say", str, f"again is {again}")
        if again:
            w.restart(again=False)
        await w.signal(Approve)
        return await step

    run = Run(flow, engine, drain=False, again=True)
    run.call("approve", ok=True)
    assert run.after()["result"] == "again is False"


async def awaits_asyncio(w: troupe.Workflow) -> None:
    await asyncio.sleep(1)


async def yields(w: troupe.Workflow) -> None:
    await asyncio.sleep(0)


async def gathers(w: troupe.Workflow) -> None:
    await asyncio.gather(w.sleep(SECOND), w.sleep(SECOND))


async def exits(w: troupe.Workflow) -> None:
    sys.exit()


async def forgets_await(w: troupe.Workflow) -> int:
    return w.step("one", int, 1)


async def too_many_steps(w: troupe.Workflow) -> None:
    while True:
        w.signal(Approve)


async def too_large(w: troupe.Workflow) -> None:
    for _ in range(2):
        await w.step("large", repeat, "x", 600_000)


async def unfit_result(w: troupe.Workflow) -> None:
    await w.step("odd", object)


async def nested_step(w: troupe.Workflow) -> None:
    def outer() -> None:
        w.sleep(SECOND)

    await w.options(retries=0).step("outer", outer)


@pytest.mark.parametrize("flow, text", [
    (exits, "SystemExit"), (forgets_await, "return await"), (unfit_result, "does not fit"),
    (nested_step, "cannot use the workflow's steps")])
def test_a_mistake_makes_the_run_stuck(engine, flow, text):
    status = Run(flow, engine).after()
    assert status["phase"] == "stuck" and text in status["error"]


@pytest.mark.parametrize("flow, text", [
    (awaits_asyncio, "only its own steps"), (yields, "only its own steps"),
    (gathers, "only its own steps"), (too_many_steps, "1000 steps"), (too_large, "size limit")])
def test_what_only_the_live_engine_allows_makes_the_run_stuck(flow, text):
    status = Run(flow).after()
    assert status["phase"] == "stuck" and text in status["error"]


@pytest.mark.parametrize("use", [
    lambda w: w.shielded(), lambda w: w.should_restart, lambda w: w.step("a", int).undo(int),
    lambda w: w.options(at_most_once=True).step("a", int),
    lambda w: w.options(timeout=SECOND).step("a", int),
    lambda w: w.options(limit=troupe.Limit("a", 1)).step("a", int),
    lambda w: w.options(rejects=[KeyError]).step("a", int), lambda w: w.step("a", int).cancel()])
def test_a_feature_of_live_runs_makes_the_run_stuck_with_that_cause(use):
    async def flow(w: troupe.Workflow) -> None:
        use(w)

    assert "needs a run that started in an app version with live runs" in Run(flow).after()["error"]


def test_the_advice_about_asyncio_comes_first():
    assert Run(awaits_asyncio).after()["error"].startswith("a workflow can await only")


def test_a_step_with_unfit_arguments_is_stuck_at_once_and_resumes_after_a_fix(engine):
    def double(number: int) -> int:
        return 2 * number

    @functools.wraps(double)
    def supplied() -> int:
        return double(1)

    async def wrong(w: troupe.Workflow) -> int:
        return await w.step("double", double)

    async def fixed(w: troupe.Workflow) -> int:
        return await w.step("double", supplied) + await w.step("no signature", max, 3, 4)

    run = Run(wrong, engine)
    status = run.after()
    assert (status["phase"], status["steps"]) == ("stuck", 0)
    assert "argument: 'number' (test_released_workflows.py:" in status["error"]
    run.deploy(fixed, 2)
    run.call("resume")
    assert run.after()["result"] == 6


def test_a_deadline_that_is_never_awaited_gives_a_warning(engine):
    async def flow(w: troupe.Workflow) -> None:
        w.sleep(SECOND).within(SECOND)

    with pytest.warns(RuntimeWarning, match="within.* was never awaited"):
        Run(flow, engine)


def test_many_steps_after_a_large_result_start_in_several_handlers(engine):
    async def flow(w: troupe.Workflow) -> int:
        large = await w.step("large", repeat, "x", 300_000)
        return sum([await each for each in [w.step("part", large.__len__) for _ in range(20)]])

    assert Run(flow, engine).after()["result"] == 6_000_000


def test_a_change_to_a_result_or_the_input_does_not_reach_the_journal(engine):
    async def flow(w: troupe.Workflow, given: Any) -> Any:
        made = await w.step("make", list)
        made.append(1)
        given.append(2)
        await w.sleep(SECOND)
        return made + given

    assert Run(flow, engine, given=[]).after(1)["result"] == [1, 2]


def test_a_step_runs_only_with_its_recorded_arguments():
    names, paid = ["ann", "bob"], []

    async def flow(w: troupe.Workflow) -> None:
        for step in [w.step("pay", paid.append, name) for name in names]:
            await step

    run = Run(flow, drain=False)
    run.shard.run(*run.shard.inbox.popleft())
    names.reverse()
    assert (run.after()["phase"], paid) == ("stuck", ["ann"])


def test_a_retry_after_a_replay_runs_only_with_its_recorded_arguments(engine):
    names, tried = ["ann", "bob"], []

    def pay(name: str) -> None:
        tried.append(name)
        raise troupe.Retry(60 * SECOND)

    async def flow(w: troupe.Workflow) -> None:
        await w.step("pay", pay, names[0])

    run = Run(flow, engine)
    names.reverse()
    assert (run.after(61)["phase"], tried) == ("stuck", ["ann"])


def test_a_finally_block_does_not_change_the_arguments_of_a_step(engine):
    async def flow(w: troupe.Workflow) -> int:
        names = ["ann"]
        try:
            return await w.step("count", len, names)
        finally:
            names.clear()

    assert Run(flow, engine).after()["result"] == 1


def shop(*added, version=1, **changed):
    """An app whose run passes an Item to each kind of step. Item also has the `added` fields."""
    app = troupe.App("a", version=version)
    Item = dataclasses.make_dataclass("Item", [("count", int), *added], frozen=True)

    @app.actor
    class Stock:
        @troupe.api
        def take(self, c: troupe.Context, item: Item) -> Item:
            return item

    @app.workflow
    async def child(w: troupe.Workflow, item: Item) -> None:
        pass

    @app.workflow(name="W")
    async def flow(w: troupe.Workflow, first: Item) -> None:
        item = dataclasses.replace(first, **changed)
        w.send(Stock, "k", Stock.take, item)
        for step in [w.call(Stock, "k", Stock.take, item), w.child(child, "k", item),
                     w.step("use", nothing, item, [{"a": item}], {item})]:
            await step
        await w.sleep(60 * SECOND)

    return app


@pytest.mark.parametrize("changed, phase", [
    ({}, "completed"), ({"note": "x"}, "stuck"), ({"count": 2}, "stuck")])
def test_a_new_field_changes_the_arguments_only_if_it_is_not_at_its_default(engine, changed, phase):
    shard = engine(shop())
    shard.call("W", "k", "start", first={"count": 1})
    if engine is not Shard:  # The other has recorded its steps with the start.
        shard.drain()
    shard.deploy(shop(("note", str, ""), version=2, **changed))
    shard.drain(61_000)
    assert shard.call("W", "k", "status")["value"]["phase"] == phase


def test_a_start_is_repeatable_with_its_first_input_after_a_restart_and_a_new_parameter(engine):
    async def old(w: troupe.Workflow, left: int) -> list[int]:
        if left:
            w.restart(left - 1)
        await w.sleep(60 * SECOND)

    async def new(w: troupe.Workflow, left: int, seen: list[int] = []) -> list[int]:
        seen.append(left)
        await w.sleep(SECOND)
        return seen

    run = Run(old, engine, left=2)
    run.deploy(new, 2)
    assert "value" in run.call("start", left=2)
    assert "another input" in run.call("start", left=0)["reject"]
    run.call("resume")
    assert run.after(60)["result"] == [0]


def test_a_call_whose_result_cannot_be_decoded_makes_the_run_stuck():
    shard = Shard(shop())
    shard.call("W", "k", "start", first={"count": 1})
    for _ in range(2):
        shard.run(*shard.inbox.popleft())
    shard.inbox[-1][1]["value"] = {}
    shard.drain()
    assert "the result of step 2" in shard.call("W", "k", "status")["value"]["error"]


def test_validators_change_an_input_a_signal_and_a_result_once_also_in_replays(engine):
    @dataclasses.dataclass
    class Price:
        cents: int

        def __post_init__(self):
            self.cents += 10

    def quote() -> Price:
        return Price(300)

    async def flow(w: troupe.Workflow, price: Price) -> list[Price]:
        return [price, await w.signal(Price), await w.step("quote", quote)]

    app = troupe.App("a")
    app.workflow(name="W", signals=[Price])(flow)
    shard = engine(app)
    for _ in range(2):
        assert "value" in shard.call("W", "k", "start", price={"cents": 100})
    shard.call("W", "k", "price", cents=200)
    shard.drain()
    assert shard.call("W", "k", "status")["value"]["result"] == [
        {"cents": cents} for cents in (110, 210, 310)]


def test_an_input_that_breaks_a_constraint_of_a_child_stops_the_run(engine):
    async def flow(w: troupe.Workflow, left: Annotated[int, pydantic.Field(gt=0)]) -> None:
        await w.child(declared, "child", left - 1)

    app = troupe.App("a")
    declared = app.workflow(name="W")(flow)
    shard = engine(app)
    shard.call("W", "k", "start", left=1)
    shard.drain()
    status = shard.call("W", "k", "status")["value"]
    assert status["phase"] == ("stuck" if isinstance(shard, LiveShard) else "failed")
    assert "left: Input should be greater than 0" in status["error"]


def test_a_decoded_set_has_the_same_order_in_every_process(engine):
    async def flow(w: troupe.Workflow, names: set[str], fixed: frozenset[str]) -> list[str]:
        return [*names, *fixed]

    letters = list("abcdefghijklmnop")
    assert Run(flow, engine, names=letters[::-1], fixed=letters).after()["result"] == 2 * letters


TENANT = contextvars.ContextVar("tenant", default="public")


def test_a_step_has_its_workflow_s_context_and_may_have_a_long_name(engine):
    async def tenant() -> str:
        return TENANT.get()

    async def flow(w: troupe.Workflow) -> list[str]:
        TENANT.set("acme")
        return [await w.step("é" * 200, TENANT.get), await w.step("async", tenant)]

    assert Run(flow, engine).after()["result"] == ["acme", "acme"]


def test_a_result_may_have_nearly_a_megabyte_and_an_untyped_number_21_digits(engine):
    size = 900_000 if engine is Shard else 990_000

    async def flow(w: troupe.Workflow, number: Any) -> str:
        return f"{number:{size}.0f}"

    assert Run(flow, engine, number=10**20).after()["result"].strip() == str(10**20)


@pytest.mark.parametrize("error", [ValueError, TypeError, troupe.Reject])
def test_a_start_that_a_validator_rejects_leaves_the_key_free(engine, error):
    @dataclasses.dataclass
    class Price:
        cents: int

        def __post_init__(self):
            if not self.cents:
                raise error("it is free")

    async def flow(w: troupe.Workflow, price: Price) -> int:
        return price.cents

    run = Run(flow, engine, price={"cents": 0})
    assert run.after()["phase"] == ""
    run.call("start", price={"cents": 1})
    assert run.after()["result"] == 1


@dataclasses.dataclass
class Secretive(Approve):
    password: str = "x"


def test_a_result_of_a_subclass_has_only_the_fields_of_its_hint(engine):
    async def flow(w: troupe.Workflow) -> list[Approve]:
        return [Secretive(True)]

    assert Run(flow, engine).after()["result"] == [{"ok": True}]


def test_a_call_of_w_run_makes_the_run_stuck_and_names_w_step(engine):
    async def flow(w: troupe.Workflow) -> None:
        await getattr(w, "run")("a", int)

    status = Run(flow, engine).after()
    assert status["phase"] == "stuck" and "write w.step(" in status["error"]


def test_a_child_that_starts_in_a_version_with_live_runs_is_a_live_run():
    async def flow(w: troupe.Workflow) -> None:
        await w.child(declared, "child")

    app = troupe.App("a")
    declared = app.workflow(name="W")(flow)
    state = defaults(app.schema()["actors"]["W"]["fields"])
    for is_live, name in (False, "troupe_start_child"), (True, "troupe_run_child"):
        result, = run_turn(app, "W", state, [{"name": "start", "idempotency_key": "1"}],
                           has_live_runs=is_live)
        assert [each["name"] for each in result["actions"] if each.get("key") == "child"] == [name]


def test_a_library_finds_the_workflow_and_can_skip_its_replays(engine):
    counted = []

    def count(what):
        w = troupe.current_workflow()
        if w is None or not w.is_replaying:
            counted.append((what, w and w.key))

    async def flow(w: troupe.Workflow) -> None:
        count("first")
        await w.step("a", count, "step")
        count("second")
        await w.sleep(60 * SECOND)
        count("third")

    Run(flow, engine).after(61)
    assert counted == [("first", "k"), ("step", None), ("second", "k"), ("third", "k")]
