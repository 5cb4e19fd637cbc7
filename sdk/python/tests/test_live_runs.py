"""What the new owner of a live run does with a given journal. No node is involved."""

import asyncio
import contextlib
import dataclasses
import datetime
import gc
import json
import pathlib
import weakref
from unittest.mock import Mock

import pydantic
import pytest

import troupe
from troupe._workflow.arguments import digest
from troupe._workflow.live.run import LiveRun, RunTurn


def continued(flow, history, now_ms=1, clock=lambda: 0, appends=None, given=None, pages=(),
              rules=8, **options):
    """Confirms each append and runs its attempts. Returns the appended records. `pages` has
    members for the turns after the first. Without `rules`, the journal has an earlier rule."""
    app = troupe.App("a")
    workflow = app.workflow(flow, **options)
    app.schema()
    host = Mock(clock=clock, was_paused=lambda _: False, is_draining=lambda _: False)
    start = {"kind": "start", "input": given or {}, "level": 7, **({"rules": 8} if rules else {})}
    journal = [{"number": number, "time_ms": 1, **record}
               for number, record in enumerate([start, *history], 1)]
    run, appends = None, [] if appends is None else appends
    pages = list(pages)
    while pages or not appends or appends[-1].records or "more" in appends[-1].members:
        page = {"owner": "o", "appends": len(appends), "position": "p", "seed": "s", "version": 1,
                "records": [] if run else journal} | (pages.pop(0) if run and pages else {})
        turn = RunTurn({"id": "t", "type": "flow", "key": "k", "now_ms": now_ms, "run": page}, 0, 0)
        run = run or LiveRun(host, workflow, turn)
        run.post_turn(turn)
        for attempt in run.drain():
            attempt.run_plain()
        run.drain()
        appends.append(turn.append)
    return [json.loads(record) for append in appends for record in append.records]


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
    (FAILED_ONCE, 24, 24, ["result", "end"])])  # The receiver may have forgotten the key.
def test_the_retry_period_excludes_waits_for_a_permit(earlier, ready_hour, hour, expected):
    async def flow(w: troupe.Workflow) -> None:
        await w.options(limit=troupe.Limit("a", 1)).step("a", divmod, 1, 0)

    ready = about(1, "ready", time_ms=ready_hour * HOUR_MS)
    records = continued(flow, [effect(1, "a", limit=True), *earlier, ready], hour * HOUR_MS)
    assert [each["kind"] for each in records if each["kind"] != "options"][:2] == expected
    assert continued(flow, [effect(1, "a", limit=True)], hour * HOUR_MS) == []


@pytest.mark.parametrize("news, offered, expected", [
    ([], [True, True], [1, 1]), (["wait"], [True], []),
    (["wait", "ready"], [True, False], [1])])
def test_an_offered_attempt_runs_unless_a_wait_declines_it(news, offered, expected):
    def act() -> int:
        return troupe.attempt().number

    async def flow(w: troupe.Workflow) -> None:
        for name in "ab":
            await w.options(limit=troupe.Limit("db", 1)).step(name, act)

    later = [about(1, kind, number=number, time_ms=1) for number, kind in enumerate(news, 9)]
    records = continued(flow, [], pages=[{"more": True}, {"records": later}])
    assert ["offered" in each for each in records if each["kind"] == "attempt"] == offered
    assert [int(each["text"]) for each in records if each["kind"] == "result"] == expected


def test_a_rate_is_recorded_with_its_period():
    async def flow(w: troupe.Workflow) -> None:
        rate = troupe.Limit("a", 9, per=datetime.timedelta(minutes=1))
        await w.options(limit=rate).step("a", int)

    step, = (each for each in continued(flow, []) if each["kind"] == "step")
    assert step["limit"] == {"name": "a", "key": "", "max": 9, "per_ms": 60_000}
    attempt = continued(flow, [{**step, "limit": True}, about(1, "ready")])[0]
    assert attempt["kind"] == "attempt" and "holds_permit" not in attempt


def test_the_repeat_of_a_lost_attempt_waits_for_its_rate():
    async def flow(w: troupe.Workflow) -> None:
        rate = troupe.Limit("a", 1, per=datetime.timedelta(days=1))
        await w.options(limit=rate).step("a", int, 1)

    history = [effect(1, "a", limit=True), about(1, "ready"), about(1, "attempt")]
    failure, = continued(flow, history)
    assert (failure["kind"], failure["cause"]) == ("failure", "lost")
    assert continued(flow, [*history, failure, about(1, "ready")])[0]["kind"] == "attempt"


@pytest.mark.parametrize("has_run, hour, expected", [
    (False, 99, ["attempt", "failure"]), (True, 13, ["attempt", "failure"]),
    (True, 24, ["result", "end"])])
def test_a_pause_uses_up_no_retries_and_ages_only_a_step_that_has_run(has_run, hour, expected):
    async def flow(w: troupe.Workflow) -> None:
        await w.step("a", divmod, 1, 0)

    earlier = [*FAILED_ONCE[1:], about(1, "ready")] if has_run else []
    history = [effect(1, "a"), *earlier, about(1, "ready", time_ms=hour * HOUR_MS)]
    records = continued(flow, history, hour * HOUR_MS)
    assert [each["kind"] for each in records if each["kind"] != "options"][:2] == expected


@pytest.mark.parametrize("per", [60, datetime.timedelta(0), datetime.timedelta(days=32)])
def test_a_rate_needs_a_valid_period(per):
    with pytest.raises(ValueError, match="per must be"):
        troupe.Limit("a", 1, per=per)


@pytest.mark.parametrize("rule, alerts, names, phase", [
    ("stop", False, [], "stuck"), ("stop", True, ["alert", "undo book"], "failed"),
    ("interrupt", False, ["undo book"], "failed")])
def test_a_handler_s_bug_fails_a_stored_run_unless_it_can_be_repaired(rule, alerts, names, phase):
    async def flow(w: troupe.Workflow) -> None:
        step = w.step("take", int)  # The result's `threw` makes it stand for a call.
        await w.step("book", int).undo(int)
        try:
            await step
        except troupe.StepFailed:
            if alerts:
                await w.step("alert", int)
            raise

    options = {"kind": "options", "text": json.dumps({"cancellation": rule})}
    records = continued(flow, [options, effect(1, "take"), effect(2, "book"),
                               *ended(2, "completed", text="1"),
                               *ended(1, "failed", error="a bug", threw=True)], rules=None)
    assert [each["name"] for each in records if each["kind"] == "step"] == names
    assert records[-1]["phase"] == phase


RETRY_CASES = pathlib.Path(__file__).parents[3] / "tests/sdk/retry_cases.json"


@pytest.mark.parametrize("case", json.loads(RETRY_CASES.read_text()), ids=lambda case: case["name"])
def test_what_follows_an_attempt_is_the_same_in_all_sdks(case):
    def act() -> None:
        raise troupe.Reject("no") if case["attempt"] == "reject" else OSError()

    async def flow(w: troupe.Workflow) -> None:
        steps = w.options(retries=case.get("retries"), at_most_once="once" in case)
        await steps.step("a", act).undo(int)

    history = [effect(1, "a")]
    for cause in case["earlier"]:
        failure = about(1, "failure", cause=cause, error="the attempt timed out", retry_ms=0)
        history += [about(1, "attempt"), *[failure, about(1, "ready")] * (cause != "crash")]
    records = continued(flow, history)
    end = next(each for each in records if each["kind"] not in ("attempt", "options"))
    is_undone = end.get("state") == "failed" and any(each.get("name") == "stopping"
                                                     for each in records)
    assert ("undone" if is_undone else end.get("state", end["kind"])) == case["expected"]


@pytest.mark.parametrize("is_once, is_cause, steps", [
    (True, True, [1, 2]), (True, False, []), (False, False, [1, 2])])
def test_a_stuck_run_names_at_most_once_steps_only_if_their_errors_escape(is_once, is_cause, steps):
    async def flow(w: troupe.Workflow) -> None:
        first = w.options(at_most_once=is_once).step("a", int)
        w.step("b", int)
        w.options(at_most_once=True).step("c", int)
        try:
            await first
        except troupe.StepUncertain as error:
            raise KeyError from error if is_cause else None

    history = [*map(effect, [1, 2, 3], "abc"), *ended(1, "uncertain", error="reset")]
    end = continued(flow, history)[-1]
    assert (end["steps"], end["caught"]) == (steps, not is_once)


def test_the_time_catches_up_where_a_resumed_function_was_stuck():
    async def flow(w: troupe.Workflow) -> int:
        began = w.now
        assert is_fixed
        return (w.now - began).seconds // 3600

    is_fixed = False
    history = [*continued(flow, []), {"kind": "resume", "time_ms": 6 * HOUR_MS + 1}]
    is_fixed = True
    for _ in range(2):  # The second is a replay.
        history += continued(flow, history)
        assert history[-1]["value"] == 6


@pytest.mark.parametrize("rest", ["bug", "branch", "step", "return"])
def test_a_run_that_was_cancelled_while_stuck_only_undoes(rest):
    async def flow(w: troupe.Workflow) -> None:
        async def branch() -> None:
            raise KeyError

        await w.step("a", int).undo(int)
        assert rest != "bug"
        if rest == "branch":
            asyncio.create_task(branch())
            await asyncio.Event().wait()
        if rest == "step":
            w.step("b", int)

    history = [{"kind": "options", "text": '{"cancellation":"stop"}'}, effect(1, "a"),
               *ended(1, "completed", text="1"), {"kind": "cancel"},
               {"kind": "resume", "undoes": True}]
    for _ in range(2):  # The second is a replay.
        history += continued(flow, history, rules=None)
        assert [each["name"] for each in history if each["kind"] == "step"] == ["a", "undo a"]
        assert history[-1]["error"] == "the run was cancelled"


def test_a_slow_replay_asks_for_further_turns_and_does_not_begin_again():
    passed, appends = [], []

    async def flow(w: troupe.Workflow) -> None:
        for _ in range(10):
            passed.append(await w.step("a", int))

    history = continued(flow, [])[:-1]
    records = continued(flow, history, clock=lambda: 5 * len(passed), appends=appends)
    assert [each.members.get("more") for each in appends[:10]] == [True] * 9 + [None]
    assert (len(passed), [each["phase"] for each in records]) == (20, ["completed"])


@pytest.mark.parametrize("earlier", ["crash", "timeout", "error"])
@pytest.mark.parametrize("count, attempts", [(1, 1), (2, 0)])
def test_the_retries_of_w_step_count_every_attempt(earlier, count, attempts):
    async def flow(w: troupe.Workflow) -> None:
        await w.options(retries=1).step("a", divmod, 1, 0)

    failure = about(1, "failure", cause=earlier, error="no", retry_ms=0)
    attempt = [about(1, "attempt"), *[failure, about(1, "ready")] * (earlier != "crash")]
    records = continued(flow, [effect(1, "a"), *attempt * count])
    assert [each["kind"] for each in records] == ["attempt"] * attempts + [
        "result", "deliver", "end"]
    assert (records[-3]["state"], records[-1]["phase"]) == ("uncertain", "stuck")


def key(*_) -> str:
    return troupe.attempt().key


def test_steps_keep_their_keys_in_another_order_and_equal_steps_get_their_own():
    def keys(names):
        undone = set()

        def undo(name):
            undone.add((name, key(), troupe.attempt().result))

        async def flow(w: troupe.Workflow) -> None:
            for name in names:
                await w.step("pay", key, name).cleanup(undo, name)

        continued(flow, [])
        return undone

    assert keys("aab") == keys("baa")
    assert len({each for _, *both in keys("aab") for each in both}) == 6


@pytest.mark.parametrize("is_3_12, items, phase", [
    (True, "aa", "completed"), (False, "ab", "completed"), (False, "aa", "stuck")])
def test_a_run_of_python_3_11_replays_only_steps_that_can_be_told_apart(is_3_12, items, phase):
    async def flow(w: troupe.Workflow) -> None:
        async def quote(item):
            await w.step("quote", key, item)

        await asyncio.gather(*(asyncio.wait_for(quote(item), 60) for item in items))

    history = continued(flow, [])[:-1]
    [side] = [each for each in history if '"python_3_12":true' in each.get("text", "")]
    side["text"] = json.dumps(json.loads(side["text"]) | {"python_3_12": is_3_12})
    end = continued(flow, history)[-1]
    assert end["phase"] == phase and ("Python 3.12" in str(end)) == (phase == "stuck")


@pytest.mark.parametrize("history, count", [([], 2), ([effect(1, "a")], 1)])
def test_all_tasks_has_the_further_tasks_unless_an_earlier_sdk_has_run_them(history, count):
    async def flow(w: troupe.Workflow) -> int:
        asyncio.create_task(asyncio.sleep(0))
        count = len(asyncio.all_tasks())
        await w.step("a", int)
        return count

    assert continued(flow, history)[-1]["value"] == count


def test_the_unread_result_of_a_cancelled_step_is_reported_once():
    async def flow(w: troupe.Workflow) -> None:
        step = w.step("pay", int)
        await w.step("other", int)
        step.cancel()

    history = continued(flow, [])
    assert "step 1 (effect pay) was cancelled but has completed" in history[-2]["error"]
    assert [each.get("phase") for each in continued(flow, history)] == ["completed"]


def test_a_replay_sends_only_its_last_progress():
    async def flow(w: troupe.Workflow) -> None:
        for number in range(3):
            w.set_progress(await w.step("a", int, number))

    history = continued(flow, [], progress=int)
    assert [each["value"] for each in history if each["kind"] == "progress"] == [0, 1, 2]
    assert continued(flow, history, progress=int) == history[-2:]


def test_a_default_from_the_clock_is_hashed_but_an_earlier_journal_may_omit_it():
    @dataclasses.dataclass
    class Bill:
        era: int = dataclasses.field(default_factory=lambda: datetime.date.today().year // 1000)

    async def flow(w: troupe.Workflow, bill: Bill | None = None) -> None:
        w.send(w._engine.workflow, "other", "start", Bill(2))

    send = continued(flow, [])[1]
    assert send["check"] == digest({"bill": {"era": 2}})
    assert continued(flow, [send | {"check": digest({"bill": {}})}])[-1]["phase"] == "completed"


def test_an_input_s_default_from_the_clock_is_recorded_but_an_earlier_journal_may_omit_it():
    class Bill(pydantic.BaseModel):
        era: int = pydantic.Field(default_factory=lambda: datetime.date.today().year // 1000)

    async def flow(w: troupe.Workflow, bill: Bill) -> int:
        return bill.era + await w.step("a", int)

    given = {"bill": {}}
    assert continued(flow, [], given=given)[0]["text"] == '{"input":{"bill":{"era":2}}}'
    assert continued(flow, [effect(1, "a")], given=given)[-1]["value"] == 2


def test_a_plain_attempt_is_freed_without_the_garbage_collector():
    attempts = []

    def note() -> None:
        attempts.append(weakref.ref(troupe.attempt()))

    async def flow(w: troupe.Workflow) -> None:
        await w.step("note", note)

    gc.disable()
    try:
        continued(flow, [])
        assert [each() for each in attempts] == [None]
    finally:
        gc.enable()


def test_a_validator_s_rejection_fails_the_run():
    @dataclasses.dataclass
    class Bill:
        def __post_init__(self):
            raise troupe.Reject("no")

    async def flow(w: troupe.Workflow, bill: Bill) -> None:
        pass

    assert continued(flow, [], given={"bill": {}})[-1]["phase"] == "failed"


def test_an_invalid_input_also_fails_a_replay():
    async def flow(w: troupe.Workflow, count: pydantic.PositiveInt = 0) -> None:
        pass

    assert continued(flow, continued(flow, []))[-1]["phase"] == "failed"


def test_an_uncertain_step_fails_only_a_stored_run_if_it_has_got_its_undo_step_since():
    async def flow(w: troupe.Workflow) -> None:
        step = w.options(retries=0).step("a", divmod, 1, 0)
        try:
            await step
        finally:
            step.undo(int)

    assert [continued(flow, [], rules=each)[-1]["phase"] for each in (None, 8)] == [
        "failed", "stuck"]


def test_a_cancelled_step_that_completes_unread_is_reported_once():
    async def flow(w: troupe.Workflow) -> None:
        step = w.step("a", int)
        await w.step("b", int)
        step.cancel()

    history = continued(flow, [])
    assert [each["step"] for each in history if "error" in each] == [1]
    assert continued(flow, history) == history[-1:]


def reading_first_page(has_aclosing: bool, cleanup_steps: tuple[str, ...]):
    async def flow(w: troupe.Workflow) -> None:
        async def pages():
            try:
                yield 1
            finally:
                for name in cleanup_steps:
                    await w.step(name, int)
                await asyncio.sleep(0)

        if has_aclosing:
            async with contextlib.aclosing(pages()) as opened:
                await anext(opened)
        else:
            async for _ in pages():
                break

    return flow


def test_an_abandoned_generator_that_awaits_a_step_makes_the_run_stuck_until_it_is_closed():
    history = continued(reading_first_page(False, ("close", "unlock")), [])
    end, = (each for each in history if each["kind"] == "end")
    assert end["phase"] == "stuck" and "aclosing (test_live_runs.py:" in end["error"]
    history.remove(end)
    history += continued(reading_first_page(True, ("close", "unlock")), history)
    assert [each["state"] for each in history if each["kind"] == "result"] == ["completed"] * 2
    assert history[-1]["phase"] == "completed"


@pytest.mark.parametrize("rules, cleanup_steps, recorded", [
    (None, ("close", "unlock"), ["close"]), (8, (), [])])
def test_a_stored_run_may_abandon_any_generator_and_a_new_run_one_without_steps(
        rules, cleanup_steps, recorded):
    history = continued(reading_first_page(False, cleanup_steps), [], rules=rules)
    assert [each["name"] for each in history if each["kind"] == "step"] == recorded
    assert [each["phase"] for each in history if each["kind"] == "end"] == ["completed"]
