"""What the new owner of a live run does with a given journal. No node is involved."""

import json
from unittest.mock import Mock

import pytest

import troupe
from troupe._live.run import LiveRun, RunTurn


def continued(flow, history, now_ms=1):
    """Confirms each append and runs its attempts. Returns the appended records."""
    app = troupe.App("a")
    workflow = app.workflow(flow)
    app.schema()
    host = Mock(clock=lambda: 0, was_paused=lambda _: False, is_draining=lambda _: False)
    journal = [{"number": number, "time_ms": 1, **record}
               for number, record in enumerate([{"kind": "start", "input": {}}, *history], 1)]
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
