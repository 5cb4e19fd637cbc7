"""The app on three real nodes and a worker, with free ports and temporary data."""

from troupe.testing import wait_until

import app
from app import Confirm, Stock, order


def test_an_order_survives_the_loss_of_the_leader_and_the_worker(troupe_cluster):
    worker = troupe_cluster.start_worker(app.__file__)
    tea = troupe_cluster.client.ref(Stock, "tea")
    tea.call(Stock.add, count=5)
    run = troupe_cluster.client.workflow(order, "o1")
    run.start(item="tea")
    wait_until(lambda: tea.call(Stock.available) == 4)

    troupe_cluster.leader("starter").kill()
    worker.restart()

    run.signal(Confirm(address="Oslo"))
    assert run.result() == "shipped tea to Oslo"
    assert tea.call(Stock.available) == 4  # The new worker did not take a second item.
