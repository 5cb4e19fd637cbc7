"""Ordinary Python in a workflow either works or fails with its cause. Without `check_replays`, the
simulation behaves as a real worker does."""

import asyncio
import collections
import contextlib
import dataclasses
import decimal
import enum
import functools
import os
import pstats
import sys
import uuid
from datetime import timedelta

import pytest

import troupe
from troupe import _variables
from troupe._workflow.frozen import rejections
from troupe.testing import Failure

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
MINUTE = timedelta(minutes=1)
needs_groups = pytest.mark.skipif(sys.version_info < (3, 11), reason="needs Python 3.11")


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


@pytest.mark.parametrize("form", range(3))
def test_a_worker_does_not_repeat_a_step_whose_captured_value_has_moved(start, form):
    names, paid = ["a", "b", "c"], []

    async def flow(w):
        for name in names:
            await w.run("pay", [lambda: paid.append(name), lambda given=name: paid.append(given),
                                functools.partial(paid.append, name)][form])
            if name == names[1]:
                await w.signal(Go)

    sim, run = start(flow, check_replays=False)
    names.reverse()
    assert "step 4 (effect pay) now has the same" in replayed(sim, run).error
    names.reverse()
    assert (replayed(sim, run).phase, paid) == ("completed", names)


@pytest.mark.parametrize("function, phase", [(len, "completed"), (ord, "stuck")])
def test_completed_steps_may_change_places_only_with_equal_results(start, function, phase):
    names = ["a", "b"]

    async def flow(w):
        await asyncio.gather(*(w.run("use", lambda: function(name)) for name in names))
        await w.signal(Go)

    sim, run = start(flow, check_replays=False)
    names.reverse()
    assert replayed(sim, run).phase == phase


def test_a_captured_setting_may_change_and_its_step_keeps_its_key(start):
    settings, keys = {"password": "old"}, set()

    def log_in(password):
        keys.add(troupe.attempt().key)
        if password == "old":
            raise troupe.Retry(1.5 * MINUTE)

    async def flow(w):
        password = settings["password"]
        for _ in range(2):
            await w.run("log in", lambda: log_in(password))

    sim, run = start(flow, check_replays=False)
    settings["password"] = "new"
    assert (replayed(sim, run).phase, len(keys)) == ("completed", 2)


def test_a_deployment_may_count_the_same_steps_from_another_number(start):
    first = 0

    async def flow(w):
        for page in range(first, first + 3):
            await w.run("get", (lambda: page) if first else (lambda: page + 1))
        await w.signal(Go)

    sim, run = start(flow, check_replays=False)
    first = 1
    assert replayed(sim, run).phase == "completed"


async def loops_over_a_set(w):
    for name in {"a", "b"}:
        await w.run("pay", lambda: name)


async def captures_a_random_default(w):
    order = Order()
    await w.run("pay", lambda: order.id)


async def captures_in_w_step(w):
    order = Order()

    def pay():
        return order.id

    await w.step("pay", pay)


async def captures_in_an_undo_step(w):
    order = Order()
    await w.run("pay", int).undo(lambda: order.id)


@pytest.mark.parametrize("flow", [loops_over_a_set, captures_a_random_default, captures_in_w_step,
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
            await w.run("release", note, "release")


@contextlib.asynccontextmanager
async def held(w, note):
    try:
        yield
    finally:
        await w.run("release", note, "release")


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
                                   pytest.param(beside_a_sibling, marks=needs_groups)])
def test_a_step_in_finally_runs_once_after_a_bug(start, shape):
    code, done = {}, []

    async def flow(w):
        async def work():
            await w.run("pay", done.append, code["typo"])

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
            await under_with(w, lambda: w.run("fall back", int), done.append)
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
        await w.run("release", int)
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
            await w.run("ship", str, code["typo"])
        except Exception:
            await w.run("refund", int)
            raise

    sim, run = start(flow)
    code["typo"] = ""
    assert "was started to handle KeyError: 'typo'" in replayed(sim, run).error


async def undoes_with_the_result(w):
    room = None
    room = await w.run("reserve", str).undo(lambda: room)


async def branches_on_a_step(w):
    if not w.run("check", bool):
        return "declined"


async def compares_a_winner(w):
    return await w.race(w.run("ask", str), w.sleep(MINUTE)) == "yes"


async def has_no_fixed_order(w):
    for each in asyncio.as_completed([asyncio.sleep(1), asyncio.sleep(1)]):
        await each


async def changes_an_argument(w):
    await w.run("pay", lambda order: setattr(order, "status", "paid"), Order("o"))


async def assigns_a_variable(w):
    total = 0

    async def add():
        nonlocal total
        total += 1

    await w.run("add", add)


async def fills_a_list_after_undo(w):
    done = []
    await w.run("open", int).undo(lambda: done)
    done.append(1)


async def assigns_after_undo(w):
    room = None
    step = w.run("reserve", str).undo(lambda: room)
    room = await step


async def never_awaits(w):
    is_ok = w.run("check", bool)
    return "approved" if is_ok else "declined"


@pytest.mark.parametrize("flow, problem", [
    (changes_an_argument, "changes its argument 1"), (assigns_a_variable, "changes total"),
    (fills_a_list_after_undo, "sees done as it was"), (branches_on_a_step, "never awaited"),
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
        await w.run("take", int).undo(booking.free)


async def assigns_before_the_attempt(w):
    def mail():
        return name

    name = "ann"
    step = w.step("mail", mail)
    name = "bob"
    await step


async def captures_a_library_s_object(w):
    usage = pstats.StatsProfile(0, {Order().id: None})
    await w.run("ask", lambda: usage.total_tt)


@pytest.mark.parametrize("flow, problem", [
    (assigns_after_undo, "sees room as it was"), (undoes_with_the_result, "sees room as it was"),
    (undoes_with_a_method, "uses self.room"), (assigns_before_the_attempt, "captures name"),
    (captures_a_library_s_object, "a library's object")])
def test_a_possible_mistake_gives_only_a_warning(start, flow, problem):
    sim, run = start(flow)
    run.result()
    with pytest.warns(UserWarning, match=problem):
        sim.close()


class ReadOnly(dict):
    def __setitem__(self, key, value):
        raise TypeError


POOLS = {"eu": Booking()}


def test_w_run_shares_a_module_s_object_and_a_read_only_one(start):
    async def flow(w):
        pool, settings = POOLS["eu"], ReadOnly(hosts=["a"])
        return await w.run("use", lambda: pool is POOLS["eu"] and settings["hosts"])

    assert start(flow)[1].result() == "['a']"


def test_correct_code_that_resembles_those_mistakes_passes(start):
    def pay(order: Order) -> Order:
        order.status = "paid"
        return order

    async def flow(w):
        order, counts, cycle, step = Order("o"), collections.defaultdict(int), [], None
        cycle += [cycle, cycle, object()]
        await w.run("read", lambda: counts["a"] + len(cycle)).undo(lambda: order.id)
        order.status = (await w.run("pay", pay, order)).status
        for name in "abc":
            if step:
                await step
            if name != "c":
                step = w.run("hold", str, name).undo(lambda: name)
        for name in "de":
            await w.run("mail", lambda: name)
        return await w.race(step) in [None, w.sleep(MINUTE), step]

    assert start(flow)[1].result() == "True"


def test_a_winner_may_be_looked_up_among_results(start):
    async def flow(w):
        jobs = ["cached", w.run("get", str, "fresh")]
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

    assert start(lambda w: w.run("median", median, [3, 1, 2]))[1].result() == "2"


def test_a_worker_lets_an_undo_step_restore_the_earlier_value(start):
    restored = []

    async def flow(w):
        plan = "basic"
        plan = await w.run("upgrade", str, "gold").undo(lambda: restored.append(plan))
        raise troupe.Reject("no")

    assert (start(flow, check_replays=False)[1].status().phase, restored) == ("failed", ["basic"])


class Declined(troupe.Reject, ValueError):
    amount = decimal.Decimal(0)

    def __init__(self, code, amount):
        super().__init__()
        self.code, self.amount = code, amount

    def __str__(self):
        return f"declined {self.amount}"


def test_a_rejection_keeps_its_class_and_attributes_in_a_replay(start):
    async def flow(w):
        class Expired(Declined):
            pass

        step = w.run("pay", lambda: throw(Expired(54, decimal.Decimal(5))))
        (error,) = await asyncio.gather(step, return_exceptions=True)
        seen = [isinstance(error, Expired), isinstance(error, troupe.StepFailed), str(error),
                error.code, hasattr(error, "amount")]
        with contextlib.suppress(troupe.StepFailed):
            await w.run("plain", lambda _: throw(troupe.Reject()), seen)
        await w.signal(Go)
        return seen

    assert replayed(*start(flow)).result == "[True, True, 'declined 5', 54, False]"


class Unreachable(troupe.Reject, ConnectionError):
    pass


@pytest.mark.parametrize("error", [troupe.Reject(), Declined(1, 2), Unreachable()])
def test_a_rejection_passes_the_handlers_for_the_workflows_own_errors(start, error):
    async def flow(w):
        try:
            await w.run("pay", lambda: throw(error))
        except (troupe.Reject, ValueError, OSError):
            raise
        except troupe.StepFailed:
            return "compensated"

    assert start(flow)[1].result() == "'compensated'"


def test_a_rejection_keeps_a_property_of_another_base():
    class Coded(Exception):
        code = property(lambda self: self._code)

    class Late(Coded, troupe.Reject):
        def __init__(self):
            self._code = 7

    assert rejections.rebuild("no", rejections.describe(Late()), list).code == 7


def test_the_private_attributes_of_a_rejection_are_not_recorded():
    error = Declined(1, 2)
    error._token = "secret"
    assert "secret" not in str(rejections.describe(error))


def test_a_recorded_name_selects_only_a_loaded_subclass_of_reject():
    classes = [["this", "Gone"], ["builtins", "KeyError"], ["moved", "Declined"]]
    error = rejections.rebuild("no", {"classes": classes, "attributes": {}}, list)
    assert isinstance(error, Declined) and "this" not in sys.modules


def test_a_task_that_is_created_just_before_the_end_starts_its_step(start):
    sent = []

    async def flow(w):
        async def mail():
            await w.run("mail", sent.append, 1)

        asyncio.create_task(mail())

    assert (start(flow)[1].result(), sent) == ("None", [1])


class Color(str, enum.Enum):
    RED = "red"


def test_a_result_without_a_hint_is_plain_json_as_released_programs_expect(start):
    async def flow(w):
        row = await w.run("get", lambda: (Color.RED, 1))
        return row + [str(row[0])]

    assert start(flow)[1].result() == "['red', 1, 'red']"


def test_a_workflow_and_its_steps_round_as_the_program_does(start, monkeypatch):
    def rounded() -> int:
        return int(decimal.Decimal("2.5").quantize(1))

    async def flow(w):
        return rounded(), await w.run("round", rounded)

    monkeypatch.setattr(_variables, "_decimal", None)
    with decimal.localcontext(decimal.Context(rounding=decimal.ROUND_HALF_UP)):
        assert start(flow)[1].result() == "(3, 3)"


def test_a_step_with_a_timeout_and_no_retries_must_say_whether_it_may_repeat(start):
    done = []

    async def flow(w):
        await w.run("pay", done.append, 1, retries=0)
        await w.run("pay", done.append, 2, retries=0, timeout=MINUTE, at_most_once=False)
        await w.run("pay", done.append, 3, retries=0, timeout=MINUTE)

    assert "add at_most_once=True" in start(flow)[1].status().error and done == [1, 2]


def third_attempt() -> int:
    if troupe.attempt().number < 3:
        raise troupe.Retry(2 * MINUTE)
    return troupe.attempt().number


def test_the_timeline_shows_one_end_although_a_step_outlasts_it(start):
    async def flow(w):
        w.run("late", third_attempt)

    sim, _ = start(flow)
    sim.advance(10 * MINUTE)
    text = "\n".join(sim.timeline)
    assert "attempt 3" in text and text.count("completes") == 1


@pytest.mark.parametrize("minutes_stuck", [0, 10])
def test_a_parallel_step_between_retries_continues_after_resume(start, minutes_stuck):
    code = {}

    async def flow(w):
        step = w.run("flaky", third_attempt)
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
