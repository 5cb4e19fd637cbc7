"""The runs in stored_runs.json, which must never change, finish as they did with 0.6.0."""

import copy
import json
import pathlib

import pytest

import stored_runs
from troupe._workflow.live.function import Function
from troupe._workflow.live.journal import Journal

RECORDED = json.loads(pathlib.Path(__file__).with_name("stored_runs.json").read_text())
_, flow = stored_runs.define()


def decisions(records):
    """Without the places in the source, which an error may name."""
    return [(each.get("name"), each.get("phase"), each.get("value"),
             each.get("error", "").partition(" (stored_runs.py")[0], each.get("undone"),
             each.get("left_work")) for each in records if each["kind"] in ("step", "end")]


def next_decisions(records):
    # Only the records that the owner had not written itself were recorded with a number.
    journal = Journal([{"time_ms": 1, **each, "number": number}
                       for number, each in enumerate(copy.deepcopy(records), 1)])
    function = Function(flow, "k", 1, "s", journal, lambda: 1)
    function.replay()
    while True:
        while journal.changed:
            entry = journal.changed.popleft()
            if entry.result and entry.step is not None:
                function.offer(entry.step)
        if not function.deliver_next():
            break
    function.drop()
    return decisions(journal.unconfirmed + [function.end] * bool(function.end))


@pytest.mark.parametrize("name", RECORDED)
def test_a_stored_run_continues_as_it_did_from_each_of_its_deliveries(name):
    records = RECORDED[name]
    cuts = [at for at, each in enumerate(records) if each["kind"] == "deliver"]
    for cut in cuts:
        later = decisions(records[cut:])
        found = next_decisions(records[:cut])
        assert found == later[:len(found)]
    assert found == later and found
