"""Each wrong workflow fails as docs/concepts/replay.md says, and each right one works."""

from datetime import timedelta

import pytest

import rules
import troupe
from rules import DAY, requests
from troupe.testing import Failure

HOUR = timedelta(hours=1)


def deployed(function, version=1):
    app = troupe.App("rules", version=version)
    return app, app.workflow(name="example")(function)


@pytest.fixture
def simulate(troupe_simulation):
    def start(function, **options):
        requests.clear()
        app, workflow = deployed(function)
        sim = troupe_simulation(app, **options)
        return sim, sim.client.workflow(workflow, "r1")

    return start


@pytest.mark.parametrize("function, repeats", [
    (rules.welcome_wrong, True), (rules.welcome_right, False)])
def test_io_outside_a_step_repeats_unreported(simulate, function, repeats):
    _, run = simulate(function)
    run.start()
    run.result()
    assert len(requests) > 1 if repeats else requests == ["welcome"]


def test_the_simulation_reports_a_random_number(simulate):
    _, run = simulate(rules.raffle_wrong)
    with pytest.raises(Failure, match="is not deterministic"):
        run.start()
        run.result()


def test_a_random_number_makes_a_run_stuck_in_a_worker(simulate):
    sim, run = simulate(rules.raffle_wrong, check_replays=False)
    run.start()
    sim.advance(2 * DAY)
    assert run.status().phase == "stuck"
    assert "the code differs from the journal" in run.status().error


def test_a_random_number_of_the_run_replays(simulate):
    _, run = simulate(rules.raffle_right)
    run.start()
    run.result()
    assert len(requests) == 1


def test_the_simulation_reports_an_assigned_variable_that_is_used_at_once(simulate):
    _, run = simulate(rules.quote_wrong)
    with pytest.raises(Failure, match="is not deterministic"):
        run.start(days=0)
        run.result()


@pytest.mark.parametrize("function, days, price", [
    (rules.quote_wrong, 1, 0), (rules.quote_right, 1, 500), (rules.quote_right, 0, 500)])
def test_only_a_returned_value_survives_a_sleep(simulate, function, days, price):
    _, run = simulate(function)
    run.start(days=days)
    assert run.result() == price


@pytest.mark.parametrize("charge, repeats, charges", [
    (rules.charge_wrong, 0, 1), (rules.charge_wrong, 1, 2), (rules.charge_right, 1, 1)])
def test_a_repeated_attempt_charges_twice_without_its_key(simulate, charge, repeats, charges):
    async def pay(w: troupe.Workflow) -> None:
        await w.step("charge", charge, 500)

    sim, run = simulate(pay)
    sim.repeat_step("charge", times=repeats)
    run.start()
    run.result()
    assert len(requests) == charges


@pytest.mark.parametrize("function, expected", [
    (rules.hold_wrong, ["reserve"]), (rules.hold_right, ["reserve", "release"])])
def test_a_cancelled_run_starts_its_cleanup_but_no_step_in_finally(simulate, function, expected):
    sim, run = simulate(function)
    run.start()
    sim.advance(HOUR)
    run.cancel()
    sim.advance(HOUR)
    assert (run.status().phase, requests) == ("failed", expected)


@pytest.mark.parametrize("function, phase", [
    (rules.booking_v2_wrong, "stuck"), (rules.booking_v2_right, "completed")])
def test_an_old_run_needs_its_old_steps(simulate, function, phase):
    sim, run = simulate(rules.booking_v1)
    run.start()
    sim.advance(HOUR)
    app, workflow = deployed(function, version=2)
    sim.start_worker(app)
    sim.advance(DAY)
    assert (run.status().phase, requests) == (phase, ["reserve"])
    assert ("the code differs from the journal" in run.status().error) == (phase == "stuck")
    new_run = sim.client.workflow(workflow, "r2")
    new_run.start()
    new_run.result()
    assert requests == ["reserve", "check fraud", "reserve"]
