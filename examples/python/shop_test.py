from unittest import mock

import shop
from shop import Order, Status, Stock
from troupe.testing import explore, wait_until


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


def try_orders(t):
    keys = ["o-1", "o-2", "o-3"]
    t.client.ref(Stock, "nut").call(Stock.restock, count=5)
    t.may_call(Order, keys, Order.place, item="nut", count=lambda: t.number(1, 4))
    t.may_call(Order, keys, Order.pay)
    t.always(Stock, "never negative", lambda stock: stock.free >= 0)

    with mock.patch("shop.print", create=True) as printed:
        t.run()

    paid = {key: order for key, order in t.actors(Order).items() if order.phase == "paid"}
    for call in t.results(Order, Order.pay):
        t.check("a payment lasts", call.error or call.key in paid, call.key)
    t.check("nuts add up", t.state(Stock, "nut").free + sum(o.count for o in paid.values()) == 5)
    receipts = {call.args[2]: call.args[1] for call in printed.call_args_list}  # by their keys
    t.check("one receipt each", sorted(receipts.values()) == sorted(paid), receipts)


def test_no_plan_loses_stock_or_a_payment():
    explore("shop", shop.app, try_orders, seeds=3)  # Try 1,000.
