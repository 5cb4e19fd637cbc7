"""The app on a simulated cluster. Its time is virtual, so a test need not wait for a day."""

from datetime import timedelta

from app import Stock, app, order


def test_an_unconfirmed_order_returns_its_item_after_a_day(troupe_simulation):
    sim = troupe_simulation(app)
    tea = sim.client.ref(Stock, "tea")
    tea.call(Stock.add, count=5)
    run = sim.client.workflow(order, "o1")
    run.start(item="tea")

    sim.advance(timedelta(hours=23))
    assert tea.call(Stock.available) == 4

    sim.advance(timedelta(hours=2))
    assert run.status().phase == "failed"
    assert tea.call(Stock.available) == 5
