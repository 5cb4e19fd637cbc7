"""What the function has received or given up, for each way to wait with asyncio. No server takes
part, and each program must also end alike if it is replayed after every result."""

import asyncio
import contextlib
import copy
from asyncio import as_completed, create_task, ensure_future, gather, shield, wait, wait_for
from datetime import timedelta

import pytest

import troupe
from troupe._errors import leaves
from troupe._workflow.live.function import Function
from troupe._workflow.live.journal import Journal
from troupe._workflow.live.loop import Task

# How many seconds each effect takes. Any other takes none.
SECONDS = {"a": 10, "b": 30, "early_no": 5, "late_no": 20, "ship": 50}
HOUR = timedelta(hours=1)
FIRST = asyncio.FIRST_COMPLETED
OUTCOMES = (troupe.StepFailed, troupe.RunCancelled, TimeoutError)


def replayed(flow, history):
    journal = Journal([each | {"number": at} for at, each in enumerate(copy.deepcopy(history), 1)])
    function = Function(flow, "k", 1, "s", journal, lambda: 0)
    function.replay()
    return function, journal


def play(body, cancel_at, replays):
    """Returns the run's end, and the steps that it has undone."""
    async def flow(w: troupe.Workflow) -> None:
        await body(w)

    workflow = troupe.App("a").workflow(flow)
    history = [{"kind": "start", "input": {}, "time_ms": 0, "rules": 8}]
    due = {} if cancel_at is None else {0: (1000 * cancel_at, {"kind": "cancel"})}  # By step.
    now_ms = 0
    function, journal = replayed(workflow, history)
    while True:
        while journal.changed or function.deliver_next():
            if journal.changed and (entry := journal.changed.popleft()).step is not None:
                function.offer(entry.step)
        for record in journal.unconfirmed:
            history.append({"time_ms": now_ms} | record)
            if record["kind"] == "result":
                due.pop(record["step"], None)
            elif record["kind"] == "step":
                outcome = ({"state": "failed", "error": "no"} if record["name"].endswith("_no")
                           else {"state": "completed", "value": None})
                delay_ms = record.get("after_ms", 1000 * SECONDS.get(record["name"], 0))
                due[record["step"]] = now_ms + delay_ms, {
                    "kind": "result", "step": record["step"], **outcome}
        journal.unconfirmed.clear()
        if function.end:
            function.drop()
            return function.end, "".join(sorted(
                each["name"][5:] for each in history if each.get("name", "").startswith("undo ")))
        now_ms, record = due.pop(min(due, key=lambda step: (due[step][0], step)))
        history.append(record | {"time_ms": now_ms})
        if replays:
            function.drop()
            function, journal = replayed(workflow, history)
        else:
            journal.read(history[-1] | {"number": len(history)})


def outcome(body, cancel_at=None):
    end, undone = play(body, cancel_at, replays=False)
    assert play(body, cancel_at, replays=True) == (end, undone)
    assert end.get("phase") != "stuck", end["error"]
    return end.get("phase", "restarted"), undone


@contextlib.contextmanager
def outcomes_suppressed():
    try:
        yield
    except Exception as error:
        if not all(isinstance(each, OUTCOMES) for each in leaves(error)):
            raise


def nothing() -> None: ...


def no(w, when="early"):
    return w.step(f"{when}_no", nothing)


async def own(awaited):
    return await awaited


async def first_completed(w, a, b):
    for each in as_completed([a, b]):
        return await each


async def all_completed(w, a, b, timeout=None):
    for each in as_completed([a, b], timeout=timeout):
        await each


async def yielded(w, a, b, count):
    async for _ in as_completed([a, b]):
        if not (count := count - 1):
            break


async def in_a_timeout(make):
    async with asyncio.timeout(20):
        await make()


async def in_a_group(*steps):
    async with asyncio.TaskGroup() as group:
        for step in steps:
            group.create_task(step)


async def read_after_a_failed_group(w, a, b):
    with outcomes_suppressed():
        async with asyncio.TaskGroup() as group:
            task, *_ = map(group.create_task, (a, b, no(w, "late")))
    task.result()


async def awaited_again(w, relay):
    await wait([relay := ensure_future(relay)], timeout=1)
    await w.sleep(HOUR)
    await relay


async def cancelled_afterwards(w, a, b):
    tasks = [ensure_future(each) for each in (a, b, no(w, "late"))]
    try:
        await gather(*tasks)
    finally:
        for task in tasks:
            if not task.done():
                task.cancel()


async def gathered_when_done(w, a, b):
    tasks = [ensure_future(each) for each in (a, b, no(w))]
    await w.sleep(HOUR)
    await gather(*tasks)


async def in_the_background(w, *work):
    for task in (tasks := set(map(ensure_future, work))):
        task.add_done_callback(tasks.discard)
    await w.sleep(timedelta(seconds=1))


def case(name, waits, undone):
    return pytest.param(waits, undone, id=name)


@pytest.mark.parametrize("ending", ["returns", "lingers", "restarts"])
@pytest.mark.parametrize("waits, undone", [
    case("gather", lambda w, a, b: gather(a, b), ""),
    case("gather raises", lambda w, a, b: gather(a, b, no(w, "late")), "ab"),
    case("gather returns errors", lambda w, a, b: gather(a, b, no(w), return_exceptions=True), ""),
    case("gather of within", lambda w, a, b: gather(a.within(HOUR), b.within(HOUR)), ""),
    case("gather of within raises",
         lambda w, a, b: gather(a.within(HOUR), b.within(HOUR), no(w)), "ab"),
    case("gather of wait_for", lambda w, a, b: gather(wait_for(a, 20), wait_for(b, 40)), ""),
    case("gather of wait_for raises",
         lambda w, a, b: gather(wait_for(a, 20), wait_for(b, 20)), "ab"),
    case("gather of a race", lambda w, a, b: gather(w.race(a=a, b=b)), "b"),
    case("gather of a race raises", lambda w, a, b: gather(w.race(a, b), no(w)), "ab"),
    case("nested gather", lambda w, a, b: gather(gather(a), gather(b)), ""),
    case("nested gather raises", lambda w, a, b: gather(gather(a, b), no(w)), "ab"),
    case("own function", lambda w, a, b: gather(own(a), b, no(w, "late")), "b"),
    case("own function in wait_for",
         lambda w, a, b: gather(wait_for(own(a), 60), b, no(w, "late")), "b"),
    case("gather of ended tasks raises", gathered_when_done, "ab"),
    case("tasks are cancelled afterwards", cancelled_afterwards, "ab"),
    case("wait_for of gather", lambda w, a, b: wait_for(gather(a, b), 60), ""),
    case("late gather", lambda w, a, b: wait_for(gather(a, b), 20), "ab"),
    case("late gather that returns errors",
         lambda w, a, b: wait_for(gather(a, b, return_exceptions=True), 20), "ab"),
    case("late shield", lambda w, a, b: wait_for(shield(gather(a, b)), 20), "ab"),
    case("shield", lambda w, a, b: wait_for(shield(gather(a, b)), 60), ""),
    case("wait for shields", lambda w, a, b: wait([shield(a), shield(b)], timeout=20), "b"),
    case("wait for gather", lambda w, a, b: wait([gather(a, b)], timeout=20), "ab"),
    case("wait", lambda w, a, b: wait([a, b]), ""),
    case("wait with a timeout", lambda w, a, b: wait([a, b], timeout=20), "b"),
    case("wait for the first", lambda w, a, b: wait([a, b], return_when=FIRST), "b"),
    case("wait for an error", lambda w, a, b: wait(
        [a, b, no(w, "late")], return_when=asyncio.FIRST_EXCEPTION), "b"),
    case("wait for the first within", lambda w, a, b: wait(
        [create_task(each.within(HOUR)) for each in (a, b)], return_when=FIRST), "b"),
    case("late wait", lambda w, a, b: wait_for(wait([a, b]), 20), "ab"),
    case("wait in wait_for", lambda w, a, b: wait_for(wait([a, b]), 60), ""),
    case("as_completed", all_completed, ""),
    case("first of as_completed", first_completed, "b"),
    case("late as_completed", lambda w, a, b: all_completed(w, a, b, 20), "b"),
    case("async for", lambda w, a, b: yielded(w, a, b, 2), ""),
    case("async for breaks", lambda w, a, b: yielded(w, a, b, 1), "b"),
    case("timeout", lambda w, a, b: in_a_timeout(lambda: gather(a, b)), "ab"),
    case("timeout of wait", lambda w, a, b: in_a_timeout(lambda: wait([a, b])), "ab"),
    case("group", lambda w, a, b: in_a_group(a, b.within(HOUR)), ""),
    case("group raises", lambda w, a, b: in_a_group(a, b, no(w, "late")), "ab"),
    case("group's task is read", read_after_a_failed_group, "b"),
    case("gather is awaited again", lambda w, a, b: awaited_again(w, gather(a, b)), ""),
    case("shield is awaited again", lambda w, a, b: awaited_again(w, shield(b)), ""),
    case("within is awaited again", lambda w, a, b: awaited_again(w, b.within(HOUR)), ""),
    case("background", lambda w, a, b: in_the_background(w, a, b.within(HOUR)), ""),
    case("background relays", lambda w, a, b: in_the_background(w, gather(a), shield(b)), "")])
def test_only_the_steps_that_the_function_has_waited_for_in_vain_are_undone(waits, undone, ending):
    async def order(w):
        with outcomes_suppressed():
            await waits(w, *(w.step(name, nothing).undo(nothing) for name in "ab"))
        if ending != "returns":
            await w.sleep(2 * HOUR)
        if ending == "restarts":
            w.restart()

    assert outcome(order) == ("restarted" if ending == "restarts" else "completed", undone)


def test_a_chain_of_tasks_is_visited_once_to_find_those_that_were_given_up(monkeypatch):
    async def order(w):
        async def link(before):
            await before
            await w.step("link", nothing).undo(nothing)

        task = asyncio.sleep(0)
        for _ in range(500):
            task = create_task(link(task))
        await task

    visits = []
    monkeypatch.setattr(Task, "done", lambda task: visits.append(1) or asyncio.Task.done(task))
    assert play(order, None, replays=False)[0]["phase"] == "completed"
    assert 500 <= len(visits) < 5000


async def in_a_logged_task(w, work):
    create_task(own(work)).add_done_callback(lambda task: task.exception())


async def caught(work):
    with outcomes_suppressed():
        await work


async def shared_with_a_task(w, work):
    create_task(own(task := create_task(own(work))))
    await task


@pytest.mark.parametrize("waits, undone", [
    case("task", lambda w, nap: in_the_background(w, own(nap)), ""),
    case("relays", lambda w, nap: in_the_background(w, gather(shield(nap))), ""),
    case("unread errors",
         lambda w, nap: in_the_background(w, gather(nap, return_exceptions=True)), ""),
    case("asyncio.sleep in a task", lambda w, _: in_the_background(w, asyncio.sleep(60)), ""),
    case("wait that has ended", lambda w, nap: wait([create_task(own(nap))], timeout=1), ""),
    case("callback that reads", in_a_logged_task, ""),
    case("task that catches", lambda w, nap: in_the_background(w, caught(nap)), ""),
    case("awaited task that catches", lambda w, nap: gather(own(gather(caught(nap)))), "a"),
    case("member that catches", lambda w, nap: in_a_group(caught(nap)), "a"),
    case("await", lambda w, nap: nap, "a"),
    case("asyncio.sleep", lambda w, _: asyncio.sleep(60), "a"),
    case("within", lambda w, nap: gather(nap.within(HOUR)), "a"),
    case("race", lambda w, nap: create_task(w.race(nap)), "a"),
    case("returned errors", lambda w, nap: gather(own(nap), return_exceptions=True), "a"),
    case("wait", lambda w, nap: wait([nap]), "a"),
    case("wait for a task", lambda w, nap: wait([create_task(own(nap))]), "a"),
    case("wait_for", lambda w, nap: wait_for(shield(nap), 60), "a"),
    case("as_completed", lambda w, nap: all_completed(w, nap, nap), "a"),
    case("shared task", shared_with_a_task, "a"),
    case("group", lambda w, nap: in_a_group(own(nap)), "a")])
def test_a_cancellation_undoes_a_run_only_if_it_has_reached_the_function(waits, undone):
    async def order(w):
        await w.step("a", nothing).undo(nothing)
        with outcomes_suppressed():
            await waits(w, w.sleep(HOUR))
        with w.shielded():
            await w.step("ship", nothing)

    assert outcome(order, cancel_at=20) == ("failed" if undone else "completed", undone)


def test_a_cancellation_that_a_background_task_catches_undoes_a_run_without_a_shield():
    async def order(w):
        await w.step("a", nothing).undo(nothing)
        ended = asyncio.Event()
        create_task(caught(w.sleep(HOUR))).add_done_callback(lambda _: ended.set())
        await ended.wait()

    assert outcome(order, cancel_at=20) == ("failed", "a")


@pytest.mark.parametrize("start, is_lost", [
    (lambda w: w.sleep(HOUR), False), (lambda w: w.step("mail", nothing), True)])
def test_a_completed_run_reports_refused_work_but_no_refused_wait(start, is_lost):
    async def order(w):
        await w.step("ship", nothing)
        start(w)

    end, _ = play(order, cancel_at=20, replays=False)
    assert (end["phase"], "refused" in end) == ("completed", is_lost)
