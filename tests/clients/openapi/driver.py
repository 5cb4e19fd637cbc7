"""Calls the shop at the URL in the argument, using only the client generated as `shop_client`."""

import sys

from shop_client import Client
from shop_client.api.order import order_pay, order_place, order_poll_events, order_show
from shop_client.api.stock import stock_list_actors, stock_restock, stock_show
from shop_client.models import Pay, Place, Restock, Show, Status, TroupeError

ORDER = "2026/№ 1?"


def expect(got, wanted):
    assert got == wanted, f"{got!r} instead of {wanted!r}"


def main(client):
    for _ in range(2):
        response = stock_restock.sync_detailed("nut", client=client, body=Restock(count=10),
                                               idempotency_key="delivery-1")
        expect(response.status_code, 200)
    expect(stock_show.sync("nut", client=client, body=Show()), 10)
    expect(stock_list_actors.sync(client=client, prefix="n", states=True).to_dict(),
           {"keys": ["nut"], "next": None, "states": [{"free": 10}]})

    placed = order_place.sync_detailed(ORDER, client=client, body=Place(item="nut", count=2))
    expect(placed.parsed, Status(phase="pending"))
    page = order_poll_events.sync(ORDER, client=client, cursor=placed.headers["Troupe-Cursor"],
                                  wait_ms=60_000)
    expect([event.value for event in page.events], [Status(phase="reserved")])
    expect(order_pay.sync(ORDER, client=client, body=Pay()), Status(phase="paid"))
    expect(order_show.sync(ORDER, client=client), Status(phase="paid"))
    expect(stock_show.sync("nut", client=client, body=Show()), 8)

    rejected = order_pay.sync(ORDER, client=client, body=Pay())
    expect(type(rejected), TroupeError)
    expect((rejected.code, rejected.retriable), ("refused", False))


main(Client(sys.argv[1], raise_on_unexpected_status=True))
