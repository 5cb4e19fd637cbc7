"""examples/shop on three processes: a killed leader, and a restore into another cluster."""

import concurrent.futures
import json
import pathlib
import unittest
from typing import Any

from cluster import Cluster, Node
from ctl import ctl, ctl_json
from http_client import Answer
from programs import program
from waiting import wait_until


def start_shop(cluster: Cluster) -> None:
    for node in cluster.nodes:
        node.program = program("shop")
    cluster.start()


def post(node: Node, path: str, fields: dict[str, Any] | None) -> Answer:
    """One attempt. The path is also the idempotency key, so a repeat changes nothing."""
    client = node.client()
    try:
        key = {} if path.endswith("/show") else {"Idempotency-Key": path}
        return client.request("POST", "/actors/v1/shop/" + path, json.dumps(fields or {}),
                              {"Content-Type": "application/json", **key})
    finally:
        client.close()


def call(node: Node, path: str, fields: dict[str, Any] | None = None) -> Any:
    """The result, after as many attempts as a failover needs."""
    def final_answer() -> Answer | None:
        answer = post(node, path, fields)
        return answer if 0 < answer.status < 500 else None
    answer = wait_until(final_answer, f"a response to {path}")
    assert answer.status == 200, (path, answer.status, answer.body)
    return answer.json()


def reserve(node: Node, order: str) -> str:
    """Returns "reserved" or "rejected"."""
    call(node, f"order/{order}/place", {"item": "nut", "count": 2})

    def decided() -> str | None:
        phase = call(node, f"order/{order}/show")["phase"]
        return phase if phase != "pending" else None
    return wait_until(decided, f"a decision on order {order}")


def buy(node: Node, order: str) -> bool:
    return reserve(node, order) == "reserved" and bool(call(node, f"order/{order}/pay"))


def receipts(cluster: Cluster) -> dict[str, set[str]]:
    """The keys of the receipts that any node has sent, by order."""
    keys: dict[str, set[str]] = {}
    for node in cluster.nodes:
        for line in pathlib.Path(node.log).read_text(encoding="utf-8").split("\n")[:-1]:
            if line.startswith("receipt "):
                _, order, key = line.split()
                keys.setdefault(order, set()).add(key)
    return keys


class ShopTest(unittest.TestCase):
    def test_stock_and_receipts_add_up_after_the_leader_is_killed(self) -> None:
        cluster = self.enterContext(Cluster(3))
        start_shop(cluster)
        leader = cluster.leader_of("shop")
        others = [node for node in cluster.nodes if node is not leader]
        call(leader, "stock/nut/restock", {"count": 61})
        with concurrent.futures.ThreadPoolExecutor(8) as buyers:
            orders = {f"o-{i}": buyers.submit(buy, others[i % 2], f"o-{i}") for i in range(40)}
            orders["o-4"].result()
            leader.kill()
            paid = {order for order, bought in orders.items() if bought.result()}
        self.assertEqual(len(paid), 30)

        leader.start()
        cluster.wait_ready()
        call(leader, "stock/nut/restock", {"count": 61})  # the same key
        self.assertEqual(call(leader, "stock/nut/show"), 1)
        wait_until(lambda: receipts(cluster).keys() >= paid, "a receipt for each paid order")
        self.assertEqual({order: len(keys) for order, keys in receipts(cluster).items()},
                         dict.fromkeys(paid, 1))

    def test_a_shop_that_is_restored_into_a_new_cluster_waits_to_be_started(self) -> None:
        old = self.enterContext(Cluster(1))
        start_shop(old)
        call(old.nodes[0], "stock/nut/restock", {"count": 5})
        self.assertEqual(reserve(old.nodes[0], "o-1"), "reserved")
        backup = pathlib.Path(old.directory) / "backup"
        ctl_json(old.endpoints(), "backup", backup)
        in_use = ctl(old.endpoints(), "restore", backup)
        self.assertIn(b"group shop has data already", in_use.stderr)

        new = self.enterContext(Cluster(3))
        start_shop(new)
        ctl_json(new.endpoints(), "restore", backup)
        node = new.nodes[1]
        self.assertEqual(call(node, "stock/nut/show"), 3)
        with self.assertRaisesRegex(AssertionError, "restored"):
            call(node, "order/o-1/pay")
        ctl_json(new.endpoints(), "app", "start", "shop")
        self.assertEqual(call(node, "order/o-1/pay"), {"phase": "paid"})
        wait_until(lambda: "o-1" in receipts(new), "the receipt")


if __name__ == "__main__":
    unittest.main()
