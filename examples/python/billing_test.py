from collections import Counter
from datetime import timedelta

import troupe
from billing import MONTH, app, subscription


def test_a_year_of_monthly_billing(troupe_simulation, customers=10):
    sim = troupe_simulation(app)
    charges = {}
    sim.stub("charge", lambda customer, cents: charges.update({troupe.attempt().key: customer}))
    for number in range(customers):
        sim.client.workflow(subscription, f"c-{number}").start(cents=900)

    sim.advance(5.5 * MONTH)
    sim.client.workflow(subscription, "c-0").cancel()
    sim.kill_worker()
    sim.kill_leader()
    sim.repeat_step("charge", times=10)
    sim.advance(6 * MONTH)

    expected = {f"c-{number}": 12 for number in range(customers)} | {"c-0": 6}
    assert Counter(charges.values()) == expected


def test_a_declined_card_ends_the_subscription(troupe_simulation):
    sim = troupe_simulation(app)
    run = sim.client.workflow(subscription, "ann")
    run.start(cents=900)
    sim.advance(timedelta(days=45))
    sim.fail_step("charge", troupe.Reject("the card has expired"))
    assert run.result() == "declined"
    assert sim.now.date().isoformat() == "2030-03-02"
