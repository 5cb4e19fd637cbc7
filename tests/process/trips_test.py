"""examples/trips on three processes: 1,000 runs under kills, partitions and a rolling upgrade. By
the agency's own records, each trip is booked or fully undone."""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import runpy
import threading
import unittest
from typing import NamedTuple

import network
from cluster import Cluster
from programs import ROOT, program
from waiting import PATIENCE_S, wait_until

Agency = runpy.run_path(str(ROOT / "examples/trips/agency.py"))["Agency"]
BATCH = 125


class Kind(NamedTuple):
    name: str
    cents: int
    decision: tuple | None
    result: str  # or the error


KINDS = [Kind("cheap", 500, None, "booked"),
         Kind("approved", 250_000, ("approve", {"ok": True}), "booked"),
         Kind("refused", 250_000, ("approve", {"ok": False}), "not approved"),
         Kind("cancelled", 250_000, ("cancel", {}), "the run was cancelled"),
         Kind("declined", 499, None, "declined"),
         Kind("full", 500, None, "sold out"),
         Kind("at-limit", 100_000, None, "booked")]


class UnreliableAgency(Agency):
    """Does the work, but loses every 50th response, and holds responses back on demand."""

    def __init__(self, address):
        super().__init__(address)
        self.changed = threading.Condition()
        self.attempts = collections.Counter()
        self.requests = 0
        self.hold_from = None
        self.held = []

    def post(self, key, path, form):
        response = super().post(key, path, form)
        with self.changed:
            self.attempts[key] += 1
            self.requests += 1
            is_lost = self.requests % 50 == 0 and self.attempts[key] == 1
            if self.hold_from is not None and self.requests >= self.hold_from:
                # After a cancellation, the next leader undoes an effect instead of repeating it.
                if not form["trip"].startswith("cancelled"):
                    self.held.append(key)
                self.changed.wait_for(lambda: self.hold_from is None, PATIENCE_S)
        return (503, "") if is_lost else response

    @contextlib.contextmanager
    def holding(self, after):
        """Holds the responses from that many further requests on, and yields the keys that the next
        leader must repeat."""
        with self.changed:
            self.hold_from, self.held = self.requests + after, []
        try:
            yield self.held
        finally:
            with self.changed:
                self.hold_from = None
                self.changed.notify_all()


class TripsTest(unittest.TestCase):
    def setUp(self):
        if reason := network.why_not():
            self.skipTest(reason)
        self.network = self.enterContext(network.Network(3))
        self.enterContext(self.network.hub.entered())
        self.agency = self.enterContext(UnreliableAgency((network.HUB_HOST, 0)))
        threading.Thread(target=self.agency.serve_forever).start()
        self.addCleanup(self.agency.shutdown)
        self.cluster = self.enterContext(Cluster(3, ["--insecure-listen"], self.network.homes))
        url = f"http://{network.HUB_HOST}:{self.agency.server_port}"
        for node in self.cluster.nodes:
            node.program = program("trips")
            node.prefix = [*node.prefix, "env", "no_proxy=*", f"AGENCY_URL={url}"]
        self.cluster.start()
        self.clients = concurrent.futures.ThreadPoolExecutor(16)
        self.addCleanup(self.clients.shutdown, cancel_futures=True)
        self.trips = {}
        self.undecided = []

    def call(self, trip, name, fields=None):
        """Tries one node after the other, as a client does during a failover."""
        headers = {} if name == "status" else {"Idempotency-Key": name}
        nodes = itertools.islice(itertools.cycle(self.cluster.nodes), hash(trip) % 3, None)

        def final_response():
            with contextlib.closing(next(nodes).client()) as client:
                response = client.request(
                    "POST", f"/actors/v1/trips/booking/{trip}/{name}?timeout_ms=1000",
                    json.dumps(fields or {}), headers)
            return response if 0 < response.status < 500 else None

        response = wait_until(final_response, f"a response to {trip}/{name}")
        self.assertEqual(response.status, 200, (trip, name, response.body))
        return response.json()

    def book(self, number):
        kind = KINDS[number % len(KINDS)]
        trip = f"{kind.name}-{number}"
        self.trips[trip] = kind
        self.call(trip, "start", {"guest": "Ann", "cents": kind.cents})
        if kind.decision and number % 2:
            self.undecided.append(trip)  # until version 2 replays its journal
        elif kind.decision:
            self.call(trip, *kind.decision)

    @contextlib.contextmanager
    def booking(self):
        """Starts another batch of trips meanwhile."""
        started = self.clients.map(self.book, range(len(self.trips), len(self.trips) + BATCH))
        yield
        list(started)

    def interrupt_effects(self, fault, repair):
        """The fault hits the leader after the agency has done work that it has not reported."""
        with contextlib.ExitStack() as batch:
            with self.agency.holding(after=BATCH) as held:
                batch.enter_context(self.booking())
                key = wait_until(lambda: held, "a held response")[0]
                attempts = self.agency.attempts[key]
                leader = self.cluster.leader_of("trips")
                fault(leader)
            wait_until(lambda: self.agency.attempts[key] > attempts, "a repeat by the next leader")
            repair(leader)
        self.cluster.wait_ready()

    def restart_all(self, _):
        self.cluster.kill_all()
        for node in self.cluster.nodes:
            node.start()

    def upgrade(self, node):
        with self.booking():
            self.assertEqual(node.terminate()[0], 0)
            node.program = program("trips_v2")
            node.start()
            self.cluster.wait_ready()

    def active_version(self):
        shown = self.cluster.nodes[0].get_json("/admin/v1/apps")
        return shown and shown["apps"][0]["version"]

    def final_status(self, trip):
        def ended():
            status = self.call(trip, "status")
            return status if status["phase"] != "running" else None
        return wait_until(ended, f"the end of {trip}", poll_s=0.2)

    def test_each_of_1000_trips_is_booked_or_fully_undone(self):
        kill = (lambda node: node.kill(), lambda node: node.start())
        isolate = (lambda node: self.network.unplug(node.id),
                   lambda node: self.network.plug_in(node.id))
        self.interrupt_effects(*kill)
        self.interrupt_effects(*isolate)
        self.interrupt_effects(self.restart_all, lambda _: None)
        for node in self.cluster.nodes:
            self.upgrade(node)
        wait_until(lambda: self.active_version() == 2, "version 2")
        decided = self.clients.map(lambda trip: self.call(trip, *self.trips[trip].decision),
                                   list(self.undecided))
        self.undecided.clear()
        self.interrupt_effects(*isolate)
        self.interrupt_effects(*kill)
        list(decided)
        for trip in self.undecided:
            self.call(trip, *self.trips[trip].decision)

        self.assertEqual(len(self.trips), 1000)
        statuses = dict(zip(self.trips, self.clients.map(self.final_status, self.trips)))
        records = self.agency.records()
        for trip, status in statuses.items():
            kind = self.trips[trip]
            phase = "completed" if kind.result == "booked" else "failed"
            self.assertEqual((status["phase"], status["result"] or status["error"]),
                             (phase, kind.result), trip)
            booked = ["car"] * (status["version"] == 2) + ["flight", "hotel", f"{kind.cents} cents"]
            self.assertEqual(records.pop(trip, []), booked if kind.result == "booked" else [], trip)
        self.assertEqual(records, {})
        ends = collections.Counter((each["version"], each["phase"]) for each in statuses.values())
        self.assertEqual(len(ends), 4, ends)
        repeats = self.agency.requests - len(self.agency.attempts)
        print(f"      by version and phase: {dict(ends)}; {repeats} repeated requests")


if __name__ == "__main__":
    unittest.main()
