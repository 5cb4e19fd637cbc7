import contextlib
import os
import threading
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest import mock

import pytest

import trips
import troupe
from trips import Approve, booking
from troupe.testing import explore, wait_until


class Agency(BaseHTTPRequestHandler):
    """Does each request once, loses its first response, and declines Cy's card."""

    def do_POST(self):
        what = self.rfile.read(int(self.headers["Content-Length"]))
        key = self.headers["Idempotency-Key"]
        is_first = not self.server.done
        is_declined = what.endswith(b"from Cy")
        if not is_declined:
            self.server.done[key] = (self.path, what.decode())
        self.send_response(503 if is_first else 422 if is_declined else 200)
        self.end_headers()
        self.wfile.write(what)


@pytest.fixture
def agency():
    with ThreadingHTTPServer(("127.0.0.1", 0), Agency) as server:
        server.done = {}
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


def test_each_trip_is_booked_or_undone(troupe_cluster, agency):
    env = {"AGENCY_URL": f"http://127.0.0.1:{agency.server_port}"}
    worker = troupe_cluster.start_worker(trips.__file__, env=env)
    prices = {"Ann": 200_000, "Bo": 200_000, "Cy": 500, "Di": 200_000}
    runs = {guest: troupe_cluster.client.workflow(booking, guest) for guest in prices}
    for guest, run in runs.items():
        run.start(guest, prices[guest])
    wait_until(lambda: agency.done)

    troupe_cluster.nodes[0].kill()
    worker.restart()

    runs["Ann"].signal(Approve(ok=True))
    runs["Bo"].signal(Approve(ok=False))
    wait_until(lambda: runs["Di"].status().steps > 2)
    runs["Di"].cancel()
    assert runs["Ann"].result(timedelta(seconds=60)) == "booked"
    for guest, error in {"Bo": "not approved", "Cy": "from Cy", "Di": "cancelled"}.items():
        with pytest.raises(troupe.Error, match=error):
            runs[guest].result(timedelta(seconds=60))
    for guest in prices:
        actions = [path for path, what in agency.done.values() if what.endswith(guest)]
        assert actions == ["/reserve"] * 2 + (["/charge"] if guest == "Ann" else ["/release"] * 2)


def try_trips(t):
    done = {}  # The agency does each request once.

    @contextlib.asynccontextmanager
    async def request(method, url, data, headers):
        done.setdefault(headers["Idempotency-Key"], (url, data))
        yield mock.Mock(status=200, text=mock.AsyncMock(return_value=data))

    for guest in ("Ann", "Bo"):
        t.may_call(booking, [guest], "start", guest=guest, cents=lambda: t.pick([500, 200_000]))
    t.may_call(booking, ["Ann", "Bo"], lambda: Approve(ok=t.pick([True, False])))
    t.may_call(booking, ["Ann", "Bo"], "cancel")
    t.may_fail("reserve")
    t.may_fail("charge")

    with mock.patch("aiohttp.request", request), mock.patch.dict(os.environ, AGENCY_URL=""):
        t.run()

    for guest, status in t.runs(booking).items():
        held = []
        for action, what in done.values():
            if what.endswith(guest) and action in ("/reserve", "/charge"):
                held.append(what)
            elif what in held:
                held.remove(what)
        t.check("all or nothing", len(held) == (3 if status.result == "booked" else 0), held)


def test_no_plan_leaves_half_a_trip():
    explore("trips", trips.app, try_trips, seeds=3)  # Try 1,000.
