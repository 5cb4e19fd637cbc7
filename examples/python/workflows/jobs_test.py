"""The programs of docs/concepts/workflows.md, under cancellations and outages."""

from datetime import timedelta

import pytest

import jobs
import troupe

HOUR, DAY = timedelta(hours=1), timedelta(days=1)


class Services:
    """Ignores repeats. Its sets hold the beginnings of requests."""

    def __init__(self):
        self.done = {}  # by key
        self.down, self.declined, self.rejected, self.lost = set(), set(), set(), set()

    def post(self, request, idempotency_key, cancels=None):
        if request.startswith(tuple(self.down)):
            raise ConnectionError("the service is down")
        if request.startswith(tuple(self.declined)):
            return "declined"
        if request.startswith(tuple(self.rejected)):
            raise troupe.Reject("rejected")
        if cancels is None or cancels in self.done:
            self.done[idempotency_key] = request
        if request.startswith(tuple(self.lost)):
            raise ConnectionError("the response was lost")
        return "ok"

    def of(self, customer="ann"):
        words = [request.split() for request in self.done.values()]
        return [each[0] for each in words if each[1] == customer]


@pytest.fixture
def services(monkeypatch):
    mock = Services()
    monkeypatch.setattr(jobs, "post", mock.post)
    return mock


@pytest.fixture
def sim(troupe_simulation, services):
    return troupe_simulation(jobs.app)


def start(sim, workflow, **fields):
    run = sim.client.workflow(workflow, "r1")
    assert run.start(**fields) is True
    sim.advance(HOUR)
    return run


def confirmed_order(sim):
    run = start(sim, jobs.order, customer="ann", cents=500)
    run.signal(jobs.Confirm(address="Oslo"))
    sim.advance(HOUR)
    return run


@pytest.mark.parametrize("is_cancelled, error", [
    (False, "not confirmed"), (True, "the run was cancelled")])
def test_an_unconfirmed_order_is_refunded(sim, services, is_cancelled, error):
    run = start(sim, jobs.order, customer="ann", cents=500)
    assert run.start(customer="ann", cents=500) is False
    if is_cancelled:
        run.cancel()
    with pytest.raises(troupe.Error, match=error):
        run.result()
    assert services.of() == ["charge", "refund"]


def test_a_cancellation_does_not_refund_a_shipment_whose_response_was_lost(sim, services):
    services.lost = {"ship"}
    run = confirmed_order(sim)
    run.cancel()
    sim.advance(HOUR)
    services.lost = set()
    sim.advance(HOUR)
    assert (run.status().phase, services.of()) == ("completed", ["charge", "ship", "mail"])


def test_a_rejected_mail_does_not_refund_the_order(sim, services):
    services.rejected = {"mail"}
    assert (confirmed_order(sim).result(), services.of()) == ("ok", ["charge", "ship"])


def test_an_outage_makes_an_order_stuck_until_it_is_resumed(sim, services):
    services.down = {"ship"}
    run = confirmed_order(sim)
    sim.advance(DAY)
    assert (run.status().phase, services.of()) == ("stuck", ["charge"])
    services.down = set()
    run.resume()
    sim.advance(HOUR)
    assert (run.status().phase, services.of()) == ("completed", ["charge", "ship", "mail"])


def test_a_rejected_refund_is_repeated_by_resume(sim, services):
    services.rejected = {"refund"}
    run = start(sim, jobs.order, customer="ann", cents=500)
    run.cancel()
    sim.advance(HOUR)
    assert run.status().phase == "stuck"
    services.rejected = set()
    run.resume()
    sim.advance(HOUR)
    assert (run.status().phase, services.of()) == ("failed", ["charge", "refund"])


def test_a_cancelled_subscription_grants_each_paid_month_and_can_begin_again(sim, services):
    run = start(sim, jobs.subscription, customer="ann")
    services.lost = {"charge"}
    sim.advance(30 * DAY)
    run.cancel()
    services.lost = set()
    sim.advance(DAY)
    assert (run.status().phase, services.of()) == ("failed", ["charge", "extend"] * 2)
    assert run.start(customer="ann") is False
    assert run.options(reuse_key=True).start(customer="ann") is True


def test_a_batch_survives_a_declined_card_and_an_outage(sim, services):
    services.declined, services.down = {"charge bo"}, {"charge cy"}
    run = start(sim, jobs.billing, customers=["ann", "bo", "cy"])
    sim.advance(DAY)
    child = sim.client.workflow(jobs.invoice, "r1-cy")
    assert (run.status().phase, child.status().phase) == ("running", "stuck")
    services.down = set()
    child.resume()
    assert run.result() == ["bo"]
    assert services.of("ann") == services.of("cy") == ["charge", "mail"]
    assert services.of("bo") == []


def test_a_cancelled_batch_refunds_each_charge_once(sim, services):
    services.lost = {"charge bo"}
    run = start(sim, jobs.billing, customers=["ann", "bo"])
    run.cancel()
    sim.advance(HOUR)
    assert run.status().phase == "failed"
    assert services.of("ann") == ["charge", "mail", "refund"]
    assert services.of("bo") == ["charge", "refund"]
