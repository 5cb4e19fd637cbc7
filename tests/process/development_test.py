"""A development cluster accepts an extended schema under the same version, and no other does."""

import unittest

from cluster import Cluster
from ctl import ctl
from waiting import wait_until
from worker_operations_test import call, final, send


def described(previous=None, version=1, **fields):
    return {"version": version, "shards": 2, "previous": previous, "actors": {"Counter": {
        "fields": {name: {"type": kind} for name, kind in fields.items()},
        "handlers": {"add": {"kind": "api"}}}}}


def register(node, **app):
    return final(node, "PUT", "/workers/v1/shop", described(**app))


def handle_call(node, registration, key, state):
    """Returns the state that the handler got."""
    def exchange(**members):
        body = {"worker": registration, "registration": registration, **members}
        return final(node, "POST", "/workers/v1/shop/turns", body).json()

    assert call(node, "shop", key + "/add", headers={"Prefer": "respond-async"}).status == 202
    turn, = wait_until(lambda: exchange(capacity=1, wait_ms=1000)["turns"], "a turn")
    exchange(leaving=True, finished=[{"id": turn["id"], "results": [{"state": state}]}])
    return turn["state"]


class DevelopmentTest(unittest.TestCase):
    def test_an_addition_keeps_the_data_and_another_change_is_rejected(self):
        cluster = self.enterContext(Cluster(3, flags=["--development"]))
        cluster.start()
        one, two, three = cluster.nodes
        first = register(one, count="int64").json()
        self.assertNotIn("warning", first)
        for key in "abcd":
            handle_call(one, first["registration"], key, {"count": 1})

        wider = register(two, count="int64", note="string").json()
        self.assertRegex(wider["warning"], "keeps its data.*field Counter.note is present")
        for key in "abcd":
            self.assertEqual(handle_call(two, wider["registration"], key, {"count": 2}),
                             {"count": 1, "note": ""})

        self.assertEqual(register(one, previous=first["registration"], count="int64").status, 400)
        self.assertEqual(register(one, version=2, count="string").status, 400)

        rejected = register(three, count="string")
        self.assertEqual(rejected.status, 400)
        self.assertRegex(rejected.json()["message"],
                         r"Counter.count is int64.*: troupectl app remove shop$")
        self.assertEqual(handle_call(two, wider["registration"], "a", {})["count"], 2)

        self.assertEqual(ctl(cluster.endpoints(), "app", "remove", "shop", "--yes").returncode, 0)
        other = register(three, count="string").json()
        self.assertEqual(handle_call(one, other["registration"], "a", {}), {"count": ""})

    def test_another_cluster_rejects_both(self):
        cluster = self.enterContext(Cluster(1))
        cluster.start()
        node, = cluster.nodes
        self.assertEqual(register(node, count="int64").status, 200)
        for fields in ({"count": "string"}, {"count": "int64", "note": "string"}):
            self.assertEqual(send(node, "PUT", "/workers/v1/shop", described(**fields)).status, 400)


if __name__ == "__main__":
    unittest.main()
