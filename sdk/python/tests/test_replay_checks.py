"""The simulation finds workflows that are not deterministic, and `check_runs` those that no longer
fit their journals."""

import asyncio
import contextlib
import dataclasses
import functools
import itertools
import json
import logging
import os
import random
import re
import secrets
import time
import uuid
from datetime import date, datetime, timedelta, timezone
from time import monotonic
from unittest import mock

import pytest

import troupe
from in_memory import Shard
from troupe.testing import Failure, Simulation, StuckRun, check_runs

needs_server = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
NAMES = {"ann", "bo", "cy"}
counter = itertools.count()


def app_of(function, **options):
    app = troupe.App("a", **options)
    return app, app.workflow(name="flow")(function)


def result_of(function, **options):
    app, flow = app_of(function)
    with Simulation(app, nodes=1, **options) as sim:
        run = sim.client.workflow(flow, "k")
        run.start()
        return run.result()


def nothing(*_):
    pass


class Calendar:
    year = property(lambda self: date.today().year)

    def today(self):
        return datetime.now(timezone.utc).date()


@dataclasses.dataclass
class Ticket:
    id: str = dataclasses.field(default_factory=lambda: uuid.uuid4().hex)


@needs_server
@pytest.mark.parametrize("value, problem", [
    (lambda: time.time() > 0, r"reads the clock with time.time\(\) outside a step"),
    (lambda: monotonic() * 0, "time.monotonic"),
    (lambda: time.strftime("%Y"), "time.strftime"),
    (lambda: date.today().year, "date.today"),
    (lambda: Calendar().today(), r"datetime.now\(\) outside a step \(\S+ in today\)"),
    (lambda: random.random() < 2, "random.random"),
    (lambda: random.Random().random(), "random.Random"),
    (lambda: len(secrets.token_hex()), "secrets.token_hex"),
    (lambda: uuid.uuid4().version, "uuid.uuid4"),
    (lambda: Calendar().year, "other arguments"),
    (lambda: Ticket(), "other arguments"),
    (lambda: next(counter), "other arguments"),
    (lambda: hash("ann") % 2, "other arguments"),
    (lambda: list(NAMES), "order of a set"),
    (lambda: [*(NAMES - {"ann"})], "order of a set"),
    (lambda: ",".join(NAMES), "order of a set"),
    (lambda: set(NAMES).pop(), "order of a set"),
    (lambda: max({"aa", "bb"}, key=len), "order of a set"),
    (lambda: [name.upper() for name in {"a": 1, "b": 2}.keys() | {"c"}], "order of a set")])
def test_a_value_that_differs_between_replays_fails_the_test(value, problem):
    async def flow(w: troupe.Workflow) -> None:
        await w.step("first", nothing)
        await w.step("use", nothing, value())

    with pytest.raises(Failure, match=f"flow/k is not deterministic: .*{problem}") as failure:
        result_of(flow)
    assert re.search(r"\(test_replay_checks.py:\d+ in ", str(failure.value))


@needs_server
@pytest.mark.parametrize("year", [
    "datetime.now().year", "datetime.now(tz=timezone.utc).year", "date.today().year",
    "time.gmtime().tm_year", "int(time.strftime('%Y'))"])
def test_a_branch_on_the_date_fails_also_in_code_without_source(year):
    read, clocks = eval(f"lambda: {year}"), (datetime.now, time.time)
    this_year = read()

    async def flow(w: troupe.Workflow) -> None:
        await w.step("early" if read() == this_year else "late", nothing)

    with pytest.raises(Failure, match=r"\(effect early\) is now effect late"):
        result_of(flow)
    assert (datetime.now, time.time) == clocks


@needs_server
def test_a_loop_over_a_set_is_named_also_late_in_a_long_run():
    async def mail(w):
        for name in NAMES:
            await w.step("mail", nothing, name)

    @contextlib.asynccontextmanager
    async def span():
        yield

    @span()  # A library's decorator.
    async def decorated(w):
        await mail(w)

    async def flow(w: troupe.Workflow) -> None:
        for _ in range(21):
            await w.step("first", nothing)
        await decorated(w)

    line = mail.__code__.co_firstlineno + 1
    with pytest.raises(Failure, match=rf"step 22 .* order of a set.*checks.py:{line} in mail"):
        result_of(flow)
    assert result_of(flow, check_replays=False) is None


@needs_server
def test_a_variable_that_a_step_changes_and_a_differing_result_are_found():
    done = []

    async def flow(w: troupe.Workflow) -> None:
        if not done:
            await w.step("mark", done.append, 1)

    async def listing(w: troupe.Workflow) -> list[str]:
        return list(NAMES)

    with pytest.raises(Failure, match=r"did not reach step 1 \(effect mark\)"):
        result_of(flow)
    with pytest.raises(Failure, match="in a replay, it returned .* but first it returned"):
        result_of(listing)


@needs_server
def test_deterministic_code_passes_and_logs_once(caplog, capsys):
    class Base:
        def name(self):
            return "base"

    class Derived(Base):
        def name(self):
            return super().name()

    def now():
        return time.time() + random.random()

    async def branch(w, number):
        await asyncio.sleep(number)
        return await w.step("now", now)

    async def flow(w: troupe.Workflow) -> str:
        logging.getLogger("user").warning("hello", extra={"at": datetime.now()})
        print("printed")
        for value in (sorted(NAMES), NAMES, sum(len(name) for name in NAMES), list({3, 1, 2}),
                      min(NAMES), random.Random(1).random(), w.random.random(), w.now,
                      time.gmtime(0).tm_year, uuid.uuid5(uuid.NAMESPACE_URL, "a")):
            await w.step("use", nothing, value)
        tasks = map(asyncio.create_task, map(functools.partial(branch, w), range(3)))
        for task in (await asyncio.wait(list(tasks)))[0]:
            await w.step("use", nothing, task.result())
        return Derived().name()

    assert result_of(flow) == "base"
    assert caplog.messages == ["hello"] and capsys.readouterr().out == "printed\n"


@needs_server
def test_the_replays_of_a_long_run_take_linear_time():
    rounds = []

    async def flow(w: troupe.Workflow) -> None:
        for _ in range(300):
            rounds.append(await w.step("step", nothing))

    result_of(flow)
    assert 2 * 300 < len(rounds) < 6 * 300


@dataclasses.dataclass
class Quote:
    cents: int


def quote() -> Quote:
    raise AssertionError("no step may run")


def live_run(key, *more, **members):
    records = [{"kind": "start", "input": {}},
               {"kind": "step", "step": 1, "do": "effect", "name": "quote"}, *more]
    return {"app": "a", "type": "flow", "key": key, "phase": "running", "version": 1, "error": "",
            "seed": "0", "records": [{"number": number, "time_ms": 5, **record}
                                     for number, record in enumerate(records, 1)], **members}


def reasons(path, app, *runs, encoding="utf-8"):
    path.write_text("".join(json.dumps(run) + "\r\n" for run in runs), encoding=encoding)
    return {run.key: run.reason for run in check_runs(app, path)}


def test_check_runs_lists_the_runs_that_would_get_stuck(tmp_path):
    async def flow(w: troupe.Workflow) -> int:
        if w.version > 1:
            await w.sleep(timedelta(1))
        return (await w.step("quote", quote)).cents + (await w.step("again", quote)).cents

    def result(text):
        return {"kind": "result", "step": 1, "state": "completed", "text": text}

    delivery = {"kind": "deliver", "step": 1}
    found = reasons(
        tmp_path / "runs", app_of(flow, version=2)[0], live_run("pending"),
        live_run("fits", result('{"cents":5}'), delivery), live_run("stuck", phase="stuck"),
        live_run("renamed", result('{"price":5}')), live_run("newer", version=2),
        live_run("longer", result('{"cents":5}'), delivery,
                 {"kind": "step", "step": 2, "do": "sleep", "name": ""}),
        live_run("foreign", app="b"), live_run("removed", type="old"),
        live_run("broken", records=[]), live_run("resumed", version=2, earlier_version=1),
        live_run("unreadable", unreadable="a row is corrupt"), live_run("page", next="2"),
        {"app": "a", "type": "flow", "key": "c++", "version": 1, "phase": "running"})
    expected = {"renamed": "result of step 1 (effect quote) does not fit", "newer": "is now sleep",
                "longer": "step 2 (sleep) is now effect again (test_replay_checks.py:",
                "foreign": "the app b", "removed": "no workflow old", "broken": "cannot be checked",
                "c++": "cannot be checked", "unreadable": "a row is corrupt", "page": "first page"}
    assert found.keys() == expected.keys()
    assert all(text in found[key] for key, text in expected.items()), found
    (tmp_path / "runs").write_text("\nerror: forbidden\n")
    with pytest.raises(ValueError, match="runs:2: this is not a line of"):
        check_runs(app_of(flow)[0], tmp_path / "runs")


def test_check_runs_replays_runs_of_the_released_engine(tmp_path):
    def version(name):
        async def flow(w: troupe.Workflow) -> None:
            await w.step(name, quote)

        return app_of(flow)[0]

    shard = Shard(version("quote"))
    shard.call("flow", "k", "start")
    run = {"app": "a", "type": "flow", "key": "k", "phase": "running", "version": 1,
           "state": shard.states["flow", "k"], "state_version": 1}
    with pytest.raises(ValueError, match="runs: is not UTF-8 text; save it as UTF-8"):
        reasons(tmp_path / "runs", version("quote"), run, encoding="utf-16")
    assert not reasons(tmp_path / "runs", version("quote"), run, encoding="utf-8-sig")
    assert check_runs(version("price"), tmp_path / "runs") == [StuckRun("flow", "k", 1, mock.ANY)]
