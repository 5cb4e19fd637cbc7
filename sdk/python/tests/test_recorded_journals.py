"""Runs that were recorded with `w.run` finish through `w.step`, on both engines.

The SDK of 0.6.0 has written recorded_journals.json, which must never change. The workflows here are
ports of the recorded ones, and a comment shows each step as it was.
"""

import copy
import dataclasses
import json
import pathlib
import sys
from datetime import datetime, timezone

import pytest

import troupe
from in_memory import Shard
from test_live_runs import continued
from troupe._workflow.live import reject_classes

RECORDED = json.loads(pathlib.Path(__file__).with_name("recorded_journals.json").read_text())
NOON = datetime(2030, 1, 2, 12, tzinfo=timezone.utc)
attempts = []


@dataclasses.dataclass
class Receipt:
    at: datetime


class Declined(troupe.Reject, ValueError):
    def __init__(self, fee):
        super().__init__("declined")
        self.fee = fee


def act(what: str) -> str:
    attempts.append([what, troupe.attempt().key])
    if what == "charge":
        raise Declined(7)
    return what


def pay() -> Receipt:
    return act("pay") and Receipt(NOON)


def list_receipts():
    return act("list") and [Receipt(NOON)]


def when() -> datetime:
    return act("when") and NOON


async def forward_steps(w):
    # run("list", lambda: act("list") and [Receipt(NOON)])
    seen = [await w.step("list", list_receipts)]
    seen.append(await w.step("pay", pay))  # run("pay", lambda: act("pay") and Receipt(NOON))
    seen.append(await w.step("when", when))  # run("when", when)
    for to in "ab":
        # run("mail", lambda: act(to), retries=0)
        seen.append(await w.options(retries=0).step("mail", act, to))
    try:
        # run("charge", act, "charge")
        await w.options(rejects=[Declined]).step("charge", act, "charge")
    except Declined as error:
        seen.append(error.fee)
    except troupe.StepFailed as error:
        seen.append(str(error))
    return " | ".join(map(str, [seen[0][0].at, seen[1].at, *seen[2:]]))


async def live(w: troupe.Workflow) -> None:
    # child(…).undo(lambda: act("revoke"), retries=3)
    await w.child(w._engine.workflow, "child").undo_options(retries=3).undo(act, "revoke")
    await w.step("hold", act, "hold").undo(act, "release")  # run("hold", act, "hold").undo(…)
    raise troupe.Reject(await forward_steps(w))


async def earlier(w: troupe.Workflow) -> str:
    return await forward_steps(w)


def app_of(function):
    app = troupe.App("a")
    app.workflow(name="flow")(function)
    return app


def assert_continues(recorded, done):
    """No finished step has run again, and the pending one has kept its key."""
    assert [what for what, _ in attempts] == [what for what, _ in recorded[done:]]
    assert attempts[0] == recorded[done]


# Only its recorded result can come back from `list_receipts`, which has no return hint.
@pytest.mark.parametrize("done", range(2, len(RECORDED["live"]["attempts"])))
def test_a_live_run_continues_from_each_pending_step(done):
    records = copy.deepcopy(RECORDED["live"]["records"])
    starts = [at for at, each in enumerate(records) if each["kind"] == "attempt"]
    attempts.clear()
    end = continued(live, records[:starts[done]], rules=None)[-1]
    assert (end["phase"], end["error"]) == ("failed", records[-1]["error"])
    assert_continues(RECORDED["live"]["attempts"], done)


@pytest.mark.parametrize("point", RECORDED["earlier"]["points"], ids=lambda each: each["done"])
def test_a_run_of_the_earlier_engine_continues_from_a_pending_step(point):
    shard = Shard(app_of(earlier))
    shard.states["flow", "k"] = point["state"]
    shard.inbox.extend((tuple(actor), item) for actor, item in point["inbox"])
    attempts.clear()
    shard.drain()
    assert shard.call("flow", "k", "status")["value"]["result"] == RECORDED["earlier"]["result"]
    assert_continues(RECORDED["earlier"]["attempts"], point["done"])


def test_a_recorded_rejection_is_a_step_failed_of_its_class_and_of_no_other_exception():
    class Coded(Exception):
        code = property(lambda self: self._code)

    class Late(Coded, Declined):
        pass

    error = reject_classes.rebuild("no", {"classes": [[__name__, Late.__qualname__]],
                                          "attributes": {"_code": "7", "fee": ""}}, [])
    assert isinstance(error, Late) and isinstance(error, troupe.StepFailed)
    assert not isinstance(error, (troupe.Reject, ValueError))
    assert error.code == 7 and not hasattr(error, "fee")


def test_a_recorded_name_selects_only_a_loaded_subclass_of_reject():
    classes = [["this", "Gone"], ["builtins", "KeyError"], [__name__, "Declined"]]
    error = reject_classes.rebuild("no", {"classes": classes, "attributes": {}}, [])
    assert isinstance(error, Declined) and "this" not in sys.modules


def test_a_recorded_name_selects_the_listed_one_of_several_local_classes():
    def define():
        class Expired(troupe.Reject):
            pass

        return Expired

    for cls in define(), define():
        described = {"classes": [[__name__, cls.__qualname__]], "attributes": {}}
        assert isinstance(reject_classes.rebuild("no", described, [cls]), cls)
