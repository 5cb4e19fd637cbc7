"""Strict runs keep their children through operations on a cluster. Needs TROUPED and TROUPECTL."""

import os
import re
import subprocess

import pytest

import orders_app
import troupe
from orders_app import Go, dispatch, order, parcel, payment, stock
from troupe.testing import Cluster, wait_until

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
KEYS = list("abcdefgh")


class Shop:
    """A cluster with a worker. Each order and its children have the same key."""

    def __init__(self, cluster, ledger):
        self.cluster, self.ledger, self.run = cluster, ledger, cluster.client.workflow
        self.start_worker(1)

    def start_worker(self, version):
        self.cluster.start_worker(
            orders_app.__file__, env={"LEDGER": str(self.ledger), "ORDERS_VERSION": str(version)})

    def ctl(self, *words):
        command = [os.environ["TROUPECTL"], "--endpoints", ",".join(self.cluster.endpoints), *words]
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout

    def open_orders(self):
        for key in KEYS:
            self.run(order, key).start()
        wait_until(lambda: all(self.waits_for_signal(workflow, key)
                               for key in KEYS for workflow in (order, parcel)))

    def waits_for_signal(self, workflow, key):
        return [step["kind"] for step in self.run(workflow, key).status().waiting_for] == ["signal"]

    def cancel_half_and_finish_half(self, keys):
        cancelled, finished = keys[::2], keys[1::2]
        for key in cancelled:
            self.run(order, key).cancel()
        for key in finished:
            self.run(order, key).signal(Go())
        wait_until(lambda: all(self.run(order, key).status().phase != "running" for key in keys))
        for key in keys:
            try:
                self.run(parcel, key).signal(Go())
            except troupe.Error as error:
                assert error.reason in ("run_finished", "run_not_found")
        # Once all runs have expired, none is still held, and the ledger is final.
        wait_until(lambda: not any(self.run(workflow, key).status().phase for key in keys
                                   for workflow in (order, stock, payment, dispatch, parcel)))
        assert {key: self.actions(key) for key in keys} == {
            **dict.fromkeys(cancelled, ["charge", "refund", "release", "reserve"]),
            **dict.fromkeys(finished, ["charge", "reserve", "ship"])}

    def actions(self, key):
        """Attempts with the same idempotency key count once."""
        lines = [line.split() for line in set(self.ledger.read_text().splitlines())]
        return sorted(action for owner, action, _ in lines if owner == key)


@pytest.fixture
def shop(troupe_cluster, tmp_path):
    shop = Shop(troupe_cluster, tmp_path / "ledger")
    shop.open_orders()
    return shop


def test_a_run_still_owns_its_children_after_a_resharding(shop):
    assert "has 4 shards" in shop.ctl("app", "reshard", "orders", "4")
    shop.cancel_half_and_finish_half(KEYS[:4])
    assert "has 2 shards" in shop.ctl("app", "reshard", "orders", "2")
    shop.cancel_half_and_finish_half(KEYS[4:])


def test_a_run_still_owns_its_children_after_a_restore_into_another_cluster(shop, tmp_path):
    shop.ctl("backup", tmp_path / "backup")
    for process in shop.cluster.workers + shop.cluster.nodes:
        process.kill()
    with Cluster(1) as cluster:
        restored = Shop(cluster, shop.ledger)
        restored.ctl("restore", "--replace", tmp_path / "backup")
        restored.ctl("app", "start", "orders")
        restored.cancel_half_and_finish_half(KEYS)


def test_a_run_still_owns_its_children_under_a_new_version_and_after_going_back(shop):
    shop.ctl("group", "pin", "orders", "1")
    shop.start_worker(2)
    wait_until(lambda: re.search(r"(?m)^\S+ +2 ", shop.ctl("app", "workers", "orders")))
    assert "version 2 of orders is active" in shop.ctl("app", "activate", "orders", "2")
    shop.cancel_half_and_finish_half(KEYS[:4])
    assert "version 1 of orders is active" in shop.ctl("app", "activate", "orders", "1")
    shop.cancel_half_and_finish_half(KEYS[4:])
