import threading
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

import trips
import troupe
from trips import Approve, booking
from troupe.testing import wait_until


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
