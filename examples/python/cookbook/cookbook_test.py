"""The recipes of docs/cookbook, in virtual time."""

from datetime import timedelta

import pytest

import crm_v1
import crm_v2
import external_call
import job_queue
import large_table
import lease
import live_updates
import nightly_workflow
import rate_limiter
import recurring_job
import saga
import troupe
from job_queue import Job, Queue
from large_table import PriceList
from lease import Lock
from live_updates import Auction, Bid
from rate_limiter import Bucket
from saga import Balance

MINUTE = timedelta(minutes=1)


def test_a_saga_returns_the_stock_if_the_credit_is_missing(troupe_simulation):
    sim = troupe_simulation(saga.app)
    for key, amount in ("stock:nut", 5), ("credit:ann", 100):
        sim.client.ref(Balance, key).call(Balance.add, amount)
    runs = [sim.client.workflow(saga.order, key) for key in ("o1", "o2", "o3")]
    for run, price in zip(runs, (70, 70, -1)):
        run.start("nut", "ann", price)
    sim.kill_worker()
    sim.kill_leader()
    sim.advance(MINUTE)
    assert sorted(run.status().phase for run in runs) == ["completed", "failed", "failed"]
    assert [sim.state(Balance, key).left for key in ("stock:nut", "credit:ann")] == [4, 30]


def test_every_attempt_of_a_charge_has_one_key(troupe_simulation, monkeypatch):
    requests = []

    def post_charge(*request):
        requests.append(request)
        if len(requests) == 1:
            raise TimeoutError
        return request[1] < 1000

    monkeypatch.setattr(external_call, "post_charge", post_charge)
    sim = troupe_simulation(external_call.app)
    paid, declined = (sim.client.workflow(external_call.invoice, key) for key in ("i1", "i2"))
    paid.start(500)
    sim.kill_leader()
    paid.start(500)
    assert paid.result() == "paid"
    assert len(requests) > 1 and len(set(requests)) == 1
    declined.start(5000)
    assert declined.result() == "declined"
    assert requests[-1][2] != requests[0][2]


def test_a_bucket_stays_empty_after_a_failover_and_expires_when_full(troupe_simulation):
    sim = troupe_simulation(rate_limiter.app)
    bucket = sim.client.ref(Bucket, "ann")
    assert [bucket.call(Bucket.admit) for _ in range(10)] == [timedelta(0)] * 10
    sim.kill_leader()
    wait = bucket.call(Bucket.admit)
    assert timedelta(0) < wait <= rate_limiter.REFILL
    sim.advance(wait)
    assert not bucket.call(Bucket.admit)
    assert bucket.call(Bucket.admit)
    sim.advance(2 * MINUTE)
    assert not sim.actors(Bucket)


def test_a_lease_ends_unless_it_is_renewed(troupe_simulation):
    sim = troupe_simulation(lease.app)
    lock = sim.client.ref(Lock, "printer")
    for owner, time in ("", MINUTE), ("ann", timedelta(0)):
        with pytest.raises(troupe.Error) as invalid:
            lock.call(Lock.acquire, owner, time)
        assert invalid.value.code == "invalid_argument"
    token = lock.call(Lock.acquire, "ann", MINUTE)
    lock.call(Lock.renew, token, 3 * MINUTE)
    sim.kill_leader()
    sim.advance(2 * MINUTE)
    with pytest.raises(troupe.Error, match="held by ann"):
        lock.call(Lock.acquire, "bo", MINUTE)
    sim.advance(2 * MINUTE)
    later = lock.call(Lock.acquire, "bo", MINUTE)
    assert later - token >= 4 * 60 * 1_000_000  # it follows the time, which no restore sets back
    with pytest.raises(troupe.Error, match="has ended"):
        lock.call(Lock.release, token)
    lock.call(Lock.release, later)
    events = lock.watch("0-0-0")
    assert [next(events).value for _ in range(4)] == ["ann", "", "bo", ""]


def test_a_watcher_gets_the_bids_after_its_read(troupe_simulation):
    sim = troupe_simulation(live_updates.app)
    auction = sim.client.ref(Auction, "vase")
    auction.call(Auction.bid, "ann", 100)
    shown = auction.read(Auction.show)
    with pytest.raises(troupe.Error, match="too low"):
        auction.call(Auction.bid, "bo", 100)
    auction.call(Auction.bid, "bo", 200)
    sim.kill_leader()
    assert shown.value == Bid("ann", 100)
    assert next(auction.watch(shown.cursor)).value == Bid("bo", 200)


def test_version_2_keeps_the_address_of_version_1(troupe_simulation):
    sim = troupe_simulation(crm_v1.app)
    sim.client.ref(crm_v1.Customer, "ann").call(crm_v1.Customer.set_email, "old")
    sim.start_worker(crm_v2.app)
    sim.advance(MINUTE)
    ann, bo = (sim.client.ref(crm_v2.Customer, key) for key in ("ann", "bo"))
    assert ann.call(crm_v2.Customer.history) == ["old"]
    ann.call(crm_v2.Customer.set_email, "new")
    assert ann.call(crm_v2.Customer.history) == ["old", "new"]
    assert bo.call(crm_v2.Customer.history) == []


def test_a_job_runs_once_a_day(troupe_simulation, capsys):
    sim = troupe_simulation(recurring_job.app)
    sim.advance(timedelta(days=1))
    sim.kill_leader()
    sim.advance(timedelta(days=2))
    assert capsys.readouterr().out.count("sweeping") == 3


def test_a_workflow_runs_every_night(troupe_simulation, capsys):
    sim = troupe_simulation(nightly_workflow.app)
    sim.advance(timedelta(days=14))
    assert capsys.readouterr().out.count("mailing the report") == 14


def test_each_price_is_raised_once_despite_a_failover(troupe_simulation, monkeypatch):
    monkeypatch.setattr(large_table, "PAGE_ROWS", 2)
    sim = troupe_simulation(large_table.app)
    prices = sim.client.ref(PriceList, "shop")
    for cents, item in enumerate("abcdefg"):
        prices.call(PriceList.set_price, item, cents)
    prices.call(PriceList.raise_all, 10)
    sim.kill_leader()
    sim.kill_worker()
    sim.advance(MINUTE)
    assert [prices.call(PriceList.get_price, item) for item in "abcdefgh"] == [*range(10, 17), None]
    assert prices.call(PriceList.browse, "b") == {"c": 12, "d": 13}


def test_an_unfinished_job_returns_to_its_position(troupe_simulation):
    sim = troupe_simulation(job_queue.app)
    queue = sim.client.ref(Queue, "mail")
    for task in "abc":
        queue.call(Queue.submit, task)
    assert [queue.call(Queue.claim) for _ in range(2)] == [Job(1, "a"), Job(2, "b")]
    queue.call(Queue.finish, 2)
    sim.kill_leader()
    sim.advance(6 * MINUTE)
    assert [queue.call(Queue.claim) for _ in range(3)] == [Job(1, "a"), Job(3, "c"), None]
