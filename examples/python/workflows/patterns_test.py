"""The examples do what docs/concepts/workflows.md says."""

from datetime import timedelta

import pytest

import patterns
import troupe

MINUTE, HOUR, DAY = timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)


@pytest.fixture
def sim(troupe_simulation):
    simulation = troupe_simulation(patterns.app)
    simulation.stub("ship", lambda item: f"track-{item}")
    return simulation


def test_children_run_in_parallel_and_survive_a_worker(sim):
    run = sim.client.workflow(patterns.order, "o1")
    run.start(["lamp", "desk"])
    sim.advance(DAY)
    sim.kill_worker()
    sim.advance(DAY + HOUR)
    assert run.status().result == ["track-lamp", "track-desk"]
    assert sim.client.workflow(patterns.parcel, "o1-1").result() == "track-desk"


def test_cancelling_a_parent_undoes_its_children(sim):
    recalled = []
    sim.stub("undo ship", lambda item: recalled.append(item))
    run = sim.client.workflow(patterns.order, "o1")
    run.start(["lamp", "desk"])
    sim.advance(HOUR)
    run.cancel()
    sim.advance(HOUR)
    assert (run.status().phase, sorted(recalled)) == ("failed", ["desk", "lamp"])


def test_a_failed_child_fails_its_parent_and_its_sibling_is_undone(sim):
    def ship(item):
        if item == "lamp":
            raise troupe.Reject("too fragile")
        return "track"

    recalled = []
    sim.stub("ship", ship)
    sim.stub("undo ship", lambda item: recalled.append(item))
    run = sim.client.workflow(patterns.order, "o1")
    run.start(["lamp", "desk"])
    with pytest.raises(troupe.Error, match="too fragile"):
        run.result()
    assert (recalled, run.status().undone) == (["desk"], True)


def test_a_restart_empties_the_journal_and_bills_each_month_once(sim):
    billed = []
    sim.stub("bill", lambda month: billed.append(month))
    run = sim.client.workflow(patterns.subscription, "ann")
    run.start(10)
    sim.advance(61 * DAY)
    assert billed == [10, 11, 12]
    assert (run.status().phase, run.status().steps) == ("running", 2)


@pytest.mark.parametrize("delay, phase, expected", [
    (MINUTE, "failed", []), (2 * HOUR, "completed", [("ann", -5), ("bo", 5)])])
def test_a_transfer_is_cancelled_only_before_its_shield(sim, delay, phase, expected):
    posted = []
    for name in "debit", "undo debit", "credit":
        sim.stub(name, lambda *entry: posted.append(entry))
    run = sim.client.workflow(patterns.transfer, "t1")
    run.start("ann", "bo", 5)
    sim.advance(delay)
    run.cancel()
    sim.advance(2 * DAY)
    assert (run.status().phase, posted) == (phase, expected)
