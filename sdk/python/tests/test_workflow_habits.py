"""Ordinary Python in a workflow either works or fails with its cause. Without `check_replays`, the
simulation behaves as a real worker does."""

import asyncio
import collections
import contextlib
import dataclasses
import decimal
import functools
import os
import pstats
import uuid
from datetime import timedelta

import pytest

import troupe
from troupe import _variables
from troupe.testing import Failure

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
MINUTE = timedelta(minutes=1)


@dataclasses.dataclass
class Go:
    pass


@dataclasses.dataclass
class Order:
    id: str = dataclasses.field(default_factory=lambda: uuid.uuid4().hex)
    status: str = "new"


@pytest.fixture
def start(troupe_simulation):
    def start(function, **options):
        app = troupe.App("a")

        @app.workflow(signals=[Go])
        async def flow(w: troupe.Workflow) -> str:
            return repr(await function(w))

        sim = troupe_simulation(app, nodes=1, **options)
        run = sim.client.workflow(flow, "k")
        run.start()
        sim.advance(MINUTE)
        return sim, run

    return start


def replayed(sim, run):
    sim.kill_worker()
    run.resume() if run.status().phase == "stuck" else run.signal(Go())
    sim.advance(MINUTE)
    return run.status()


def throw(error):
    raise error


def test_a_captured_setting_may_change_and_its_step_keeps_its_key(start):
    settings, keys = {"password": "old"}, set()

    def log_in(password):
        keys.add(troupe.attempt().key)
        if password == "old":
            raise troupe.Retry(1.5 * MINUTE)

    async def flow(w):
        password = settings["password"]
        for _ in range(2):
            await w.step("log in", functools.partial(log_in, password))

    sim, run = start(flow, check_replays=False)
    settings["password"] = "new"
    assert (replayed(sim, run).phase, len(keys)) == ("completed", 2)


async def loops_over_a_set(w):
    def pay():
        return name

    for name in {"a", "b"}:
        await w.step("pay", pay)


async def captures_a_random_default(w):
    order = Order()

    def pay():
        return order.id

    await w.step("pay", pay)


async def captures_in_an_undo_step(w):
    order = Order()

    def refund():
        return order.id

    await w.step("pay", int).undo(refund)


@pytest.mark.parametrize("flow", [loops_over_a_set, captures_a_random_default,
                                  captures_in_an_undo_step])
def test_the_simulation_compares_captured_values(start, flow):
    with pytest.raises(Failure, match=f"another value of (name|order) .* in {flow.__name__}"):
        start(flow)


async def under_finally(w, work, note):
    try:
        await work()
    except troupe.StepFailed:
        return
    finally:
        with w.shielded():
            await w.step("release", note, "release")


@contextlib.asynccontextmanager
async def held(w, note):
    try:
        yield
    finally:
        await w.step("release", note, "release")


async def under_with(w, work, note):
    async with held(w, note):
        await work()


async def in_a_branch(w, work, note):
    one = asyncio.Semaphore()
    async with one:
        await asyncio.gather(under_finally(w, work, note), asyncio.sleep(1))


async def beside_a_sibling(w, work, note):
    async with asyncio.TaskGroup() as group:
        group.create_task(under_finally(w, lambda: asyncio.sleep(1), note))
        group.create_task(work())


@pytest.mark.parametrize("shape", [under_finally, under_with, in_a_branch,
                                   beside_a_sibling])
def test_a_step_in_finally_runs_once_after_a_bug(start, shape):
    code, done = {}, []

    async def flow(w):
        async def work():
            await w.step("pay", done.append, code["typo"])

        await shape(w, work, done.append)

    sim, run = start(flow)
    assert "KeyError" in replayed(sim, run).error and done == ["release"]


def test_cleanup_steps_run_for_an_exception_that_is_caught(start):
    done = []

    @contextlib.contextmanager
    def forgiving():
        try:
            yield
        except KeyError:
            pass

    async def flow(w):
        def fail():
            return under_finally(w, lambda: throw(KeyError()), done.append)

        async def stream():
            try:
                await asyncio.create_task(fail())
            except KeyError:
                yield

        try:
            await asyncio.gather(fail())
        except (OSError, LookupError):
            await under_with(w, lambda: w.step("fall back", int), done.append)
        with contextlib.suppress(KeyError):
            await fail()
        with forgiving():
            await fail()
        async for _ in stream():
            pass
        await asyncio.gather(fail(), return_exceptions=True)
        await asyncio.wait([task := asyncio.create_task(fail())])
        return task.exception()

    assert (start(flow)[1].result(), len(done)) == ("KeyError()", 7)


async def restarts_in_any_case(w):
    try:
        raise KeyError
    finally:
        await w.sleep(0.7 * MINUTE)
        w.restart()


async def rejects_through_a_function(w):
    try:
        raise KeyError
    finally:
        await w.step("release", int)
        throw(troupe.Reject("no"))


async def ends_an_iteration(w):
    class Pages:
        def __aiter__(self):
            return self

        async def __anext__(self):
            async with held(w, str):
                raise StopAsyncIteration

    async for _ in Pages():
        pass


@pytest.mark.parametrize("flow, phase", [
    (restarts_in_any_case, "running"), (rejects_through_a_function, "failed"),
    (ends_an_iteration, "completed")])
def test_cleanup_steps_run_for_an_exception_that_ends_without_a_handler(start, flow, phase):
    assert start(flow)[1].status().phase == phase


def test_a_fix_that_omits_a_compensation_is_told_the_first_cause(start):
    code = {}

    async def flow(w):
        try:
            await w.step("ship", str, code["typo"])
        except Exception:
            await w.step("refund", int)
            raise

    sim, run = start(flow)
    code["typo"] = ""
    assert "was started to handle KeyError: 'typo'" in replayed(sim, run).error


async def branches_on_a_step(w):
    if not w.step("check", bool):
        return "declined"


async def compares_a_winner(w):
    return await w.race(w.step("ask", str), w.sleep(MINUTE)) == "yes"


async def has_no_fixed_order(w):
    for each in asyncio.as_completed([asyncio.sleep(1), asyncio.sleep(1)]):
        await each


async def changes_an_argument(w):
    def pay(order):
        order.status = "paid"

    await w.step("pay", pay, Order("o"))


async def never_awaits(w):
    is_ok = w.step("check", bool)
    return "approved" if is_ok else "declined"


@pytest.mark.parametrize("flow, problem", [
    (changes_an_argument, "changes its argument 1"), (branches_on_a_step, "never awaited"),
    (never_awaits, "never awaited"), (compares_a_winner, "never awaited"),
    (has_no_fixed_order, "no fixed order")])
@pytest.mark.filterwarnings("ignore:in the workflow")
def test_a_likely_mistake_fails_only_the_checks(start, flow, problem):
    sim, run = start(flow, check_replays=False)
    run.result()
    sim.close()
    with pytest.raises(Failure, match=rf"{problem}.*\(test_workflow_habits.py:"):
        start(flow)


@dataclasses.dataclass
class Booking:
    room: str = ""

    def free(self):
        return self.room


async def undoes_with_a_method(w):
    booking = Booking()
    for booking.room in "ab":
        await w.step("take", int).undo(booking.free)


async def assigns_before_the_attempt(w):
    def mail():
        return name

    name = "ann"
    step = w.step("mail", mail)
    name = "bob"
    await step


async def captures_a_library_s_object(w):
    usage = pstats.StatsProfile(0, {Order().id: None})

    def ask():
        return usage.total_tt

    await w.step("ask", ask)


@pytest.mark.parametrize("flow, problem", [
    (undoes_with_a_method, "uses self.room"), (assigns_before_the_attempt, "captures name"),
    (captures_a_library_s_object, "a library's object")])
def test_a_possible_mistake_gives_only_a_warning(start, flow, problem):
    sim, run = start(flow)
    run.result()
    with pytest.warns(UserWarning, match=problem):
        sim.close()


def test_correct_code_that_resembles_those_mistakes_passes(start):
    def pay(order: Order) -> Order:
        order.status = "paid"
        return order

    async def flow(w):
        order, counts, cycle, step = Order("o"), collections.defaultdict(int), [], None
        cycle += [cycle, cycle, object()]

        def read():
            return counts["a"] + len(cycle)

        def cancel():
            return order.id

        def mail():
            return name

        await w.step("read", read).undo(cancel)
        order.status = (await w.step("pay", pay, order)).status
        for name in "abc":
            if step:
                await step
            if name != "c":
                step = w.step("hold", str, name).undo(str, name)
        for name in "de":
            await w.step("mail", mail)
        return await w.race(step) in [None, w.sleep(MINUTE), step]

    assert start(flow)[1].result() == "True"


def test_a_winner_may_be_looked_up_among_results(start):
    async def flow(w):
        jobs = ["cached", w.step("get", str, "fresh")]
        winner = await w.race(jobs[1])
        index = jobs.index(winner)
        jobs[index] = await winner
        return jobs

    assert start(flow)[1].result() == "['cached', 'fresh']"


@pytest.mark.filterwarnings("ignore:in the workflow")
def test_a_step_may_change_its_argument_to_compute_its_result(start):
    def median(numbers):
        numbers.sort()
        return numbers[len(numbers) // 2]

    assert start(lambda w: w.step("median", median, [3, 1, 2]))[1].result() == "2"


class Declined(troupe.Reject, ValueError):
    pass


@pytest.mark.parametrize("error", [troupe.Reject(), Declined()])
def test_a_rejection_passes_the_handlers_for_the_workflows_own_errors(start, error):
    async def flow(w):
        try:
            await w.step("pay", functools.partial(throw, error))
        except (troupe.Reject, ValueError, OSError):
            raise
        except troupe.StepFailed:
            return "compensated"

    assert start(flow)[1].result() == "'compensated'"


def test_a_task_that_is_created_just_before_the_end_starts_its_step(start):
    sent = []

    async def flow(w):
        async def mail():
            w.step("mail", sent.append, 1)

        asyncio.create_task(mail())

    assert (start(flow)[1].result(), sent) == ("None", [1])


def test_a_workflow_and_its_steps_round_as_the_program_does(start, monkeypatch):
    def rounded() -> int:
        return int(decimal.Decimal("2.5").quantize(1))

    async def flow(w):
        return rounded(), await w.step("round", rounded)

    monkeypatch.setattr(_variables, "_decimal", None)
    with decimal.localcontext(decimal.Context(rounding=decimal.ROUND_HALF_UP)):
        assert start(flow)[1].result() == "(3, 3)"


def third_attempt() -> int:
    if troupe.attempt().number < 3:
        raise troupe.Retry(2 * MINUTE)
    return troupe.attempt().number


def test_the_timeline_shows_one_end_although_a_step_outlasts_it(start):
    async def flow(w):
        w.step("late", third_attempt)

    sim, _ = start(flow)
    sim.advance(10 * MINUTE)
    text = "\n".join(sim.timeline)
    assert "attempt 3" in text and text.count("completes") == 1


@pytest.mark.parametrize("minutes_stuck", [0, 10])
def test_a_parallel_step_between_retries_continues_after_resume(start, minutes_stuck):
    code = {}

    async def flow(w):
        step = w.step("flaky", third_attempt)
        await asyncio.sleep(10)
        return code["typo"] + await step

    sim, run = start(flow)
    sim.advance(minutes_stuck * MINUTE)
    assert run.status().phase == "stuck" and "attempt 2" not in "".join(sim.timeline)
    code["typo"] = 0
    run.resume()
    assert run.result() == "3"


def test_a_signal_in_the_wrong_form_is_rejected_with_the_right_form(start):
    async def flow(w):
        for kind in "go", Go(), Go | Order:
            with pytest.raises(TypeError, match="expected the class of a signal of flow"):
                w.signal(kind)
        return await w.signal(Go)

    _, run = start(flow)
    for signal in "go", Go, {}:
        with pytest.raises(TypeError, match=r"an instance of one of \['Go'\]"):
            run.signal(signal)
    run.signal(Go())
    assert run.result() == "Go()"
