"""What the new owner of a live run does with a given journal. No node is involved."""

import asyncio
import json
import pathlib
from unittest.mock import Mock

import pytest

import troupe
from troupe._workflow.live.run import LiveRun, RunTurn


def continued(flow, history, now_ms=1, level=4):
    """Confirms each append and runs its attempts. Returns the appended records."""
    app = troupe.App("a")
    workflow = app.workflow(flow)
    app.schema()
    host = Mock(clock=lambda: 0, was_paused=lambda _: False, is_draining=lambda _: False)
    start = {"kind": "start", "input": {}, "level": level}
    journal = [{"number": number, "time_ms": 1, **record}
               for number, record in enumerate([start, *history], 1)]
    run, appends = None, []
    while all(appends):
        page = {"owner": "o", "appends": len(appends), "position": "p", "seed": "s", "version": 1,
                "records": [] if run else journal}
        turn = RunTurn({"id": "t", "type": "flow", "key": "k", "now_ms": now_ms, "run": page}, 0, 0)
        run = run or LiveRun(host, workflow, turn)
        run.post_turn(turn)
        for attempt in run.drain():
            attempt.run_plain()
        run.drain()
        appends.append(turn.append.records)
    return [json.loads(record) for append in appends for record in append]


def about(step, kind, **members):
    return {"kind": kind, "step": step, **members}


def effect(step, name, **members):
    return about(step, "step", do="effect", name=name, **members)


def ended(step, state, **members):
    return [about(step, "result", state=state, **members), about(step, "deliver")]


HOUR_MS = 3_600_000
FAILED_ONCE = [about(1, "ready"), about(1, "attempt"),
               about(1, "failure", error="reset", retry_ms=6 * HOUR_MS)]


@pytest.mark.parametrize("earlier, ready_hour, hour, expected", [
    ([], 13, 13, ["attempt", "failure"]),
    ([], 99, 99, ["attempt", "failure"]),
    (FAILED_ONCE, 13, 13, ["attempt", "failure"]),
    (FAILED_ONCE, 7, 14, ["attempt", "result"]),
    (FAILED_ONCE, 24, 24, ["result", "deliver"])])  # The receiver may have forgotten the key.
def test_the_retry_period_excludes_waits_for_a_permit(earlier, ready_hour, hour, expected):
    async def flow(w: troupe.Workflow) -> None:
        await w.run("a", lambda: 1 / 0, limit=troupe.Limit("a", 1))

    ready = about(1, "ready", time_ms=ready_hour * HOUR_MS)
    records = continued(flow, [effect(1, "a", limit=True), *earlier, ready], hour * HOUR_MS)
    assert [each["kind"] for each in records[:2]] == expected
    assert continued(flow, [effect(1, "a", limit=True)], hour * HOUR_MS) == []


@pytest.mark.parametrize("alerts, names, phase", [
    (False, [], "stuck"), (True, ["alert", "undo book"], "failed")])
def test_a_handler_s_bug_fails_the_run_once_resume_cannot_repeat_the_call(alerts, names, phase):
    async def flow(w: troupe.Workflow) -> None:
        step = w.run("take", int)  # The result's `threw` makes it stand for a call.
        await w.run("book", int).undo(int)
        try:
            await step
        except troupe.StepFailed:
            if alerts:
                await w.run("alert", int)
            raise

    records = continued(flow, [effect(1, "take"), effect(2, "book"),
                               *ended(2, "completed", text="1"),
                               *ended(1, "failed", error="a bug", threw=True)])
    assert [each["name"] for each in records if each["kind"] == "step"] == names
    assert records[-1]["phase"] == phase


RETRY_CASES = pathlib.Path(__file__).parents[3] / "tests/sdk/retry_cases.json"


@pytest.mark.parametrize("case", json.loads(RETRY_CASES.read_text()), ids=lambda case: case["name"])
def test_what_follows_an_attempt_is_the_same_in_all_sdks(case):
    def act() -> None:
        raise troupe.Reject("no") if case["attempt"] == "reject" else OSError()

    async def flow(w: troupe.Workflow) -> None:
        await w.run("a", act, retries=case.get("retries"), at_most_once="once" in case).undo(int)

    history = [effect(1, "a")]
    for cause in case["earlier"]:
        failure = about(1, "failure", cause=cause, error="the attempt timed out", retry_ms=0)
        history += [about(1, "attempt"), *[failure, about(1, "ready")] * (cause != "crash")]
    records = continued(flow, history, level=case.get("level", 5))
    end = next(each for each in records if each["kind"] != "attempt")
    is_undone = any(each.get("name") == "undo a" for each in records)
    assert ("undone" if is_undone else end.get("state", end["kind"])) == case["expected"]


@pytest.mark.parametrize("is_once, is_cause, steps", [
    (True, True, [1, 2]), (True, False, []), (False, False, [1, 2])])
def test_a_stuck_run_names_at_most_once_steps_only_if_their_errors_escape(is_once, is_cause, steps):
    async def flow(w: troupe.Workflow) -> None:
        first = w.run("a", int, at_most_once=is_once)
        w.run("b", int)
        w.run("c", int, at_most_once=True)
        try:
            await first
        except troupe.StepUncertain as error:
            raise KeyError from error if is_cause else None

    history = [*map(effect, [1, 2, 3], "abc"), *ended(1, "uncertain", error="reset")]
    end = continued(flow, history, level=5)[-1]
    assert (end["steps"], end["caught"]) == (steps, not is_once)


@pytest.mark.parametrize("level, hours", [(4, 0), (5, 6)])
def test_the_time_catches_up_where_a_resumed_function_was_stuck(level, hours):
    async def flow(w: troupe.Workflow) -> int:
        began = w.now
        assert is_fixed
        return (w.now - began).seconds // 3600

    is_fixed = False
    history = [*continued(flow, [], level=level), {"kind": "resume", "time_ms": 6 * HOUR_MS + 1}]
    is_fixed = True
    for _ in range(2):  # The second is a replay.
        history += continued(flow, history, level=level)
        assert history[-1]["value"] == hours


@pytest.mark.parametrize("rest", ["bug", "branch", "step", "return"])
def test_a_run_that_was_cancelled_while_stuck_only_undoes(rest):
    async def flow(w: troupe.Workflow) -> None:
        async def branch() -> None:
            raise KeyError

        await w.run("a", int).undo(int)
        assert rest != "bug"
        if rest == "branch":
            asyncio.create_task(branch())
            await asyncio.Event().wait()
        if rest == "step":
            w.run("b", int)

    history = [{"kind": "options", "text": '{"cancellation":"stop"}'}, effect(1, "a"),
               *ended(1, "completed", text="1"), {"kind": "cancel"},
               {"kind": "resume", "undoes": True}]
    for _ in range(2):  # The second is a replay.
        history += continued(flow, history, level=5)
        assert [each["name"] for each in history if each["kind"] == "step"] == ["a", "undo a"]
        assert history[-1]["error"] == "the run was cancelled"
