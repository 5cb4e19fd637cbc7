import shop
from shop import Order, Status, Stock
from troupe.testing import wait_until


def test_stock_is_sold_once_although_a_node_and_a_worker_are_killed(troupe_cluster):
    first = troupe_cluster.start_worker(shop.__file__)
    client = troupe_cluster.client
    client.ref(Stock, "nut").call(Stock.restock, count=10)
    orders = [client.ref(Order, f"o-{number}") for number in range(8)]
    cursor = orders[0].read(Order.show).cursor
    for order in orders:
        order.call(Order.place, item="nut", count=2)

    first.kill()
    troupe_cluster.nodes[0].kill()
    second = troupe_cluster.start_worker(shop.__file__)

    wait_until(lambda: not list(client.keys(Order, phase="pending")))
    assert len(list(client.keys(Order, phase="reserved"))) == 5
    assert client.ref(Stock, "nut").call(Stock.show) == 0
    assert orders[0].call(Order.pay) == Status("paid")
    events = orders[0].watch(cursor)
    assert [next(events).value.phase for _ in range(3)] == ["pending", "reserved", "paid"]
    wait_until(lambda: "receipt o-0" in second.output)
