#!/usr/bin/env python3
"""A mock travel agency on loopback: agency.py [PORT]. It keeps its records in memory.

    POST /reserve  trip, what   no hotel is free if the trip starts with "full"
    POST /release  trip, what   also refunds the "payment", and refuses one that arrives later
    POST /charge   trip, cents  declines an amount that ends in 99
    GET  /                      the bookings and charges of each trip, as JSON

A POST needs an Idempotency-Key header. A repeat changes nothing and gets the first response.
"""

import json
import sys
import threading
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

Response = tuple[int, str]


class Agency(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, address: tuple[str, int]) -> None:
        super().__init__(address, Handler)
        self.lock = threading.Lock()
        self.responses: dict[str, Response] = {}
        self.bookings: list[tuple[str, str, str]] = []  # the trip, what it is, and its text
        self.released: set[tuple[str, str]] = set()

    def post(self, key: str, path: str, form: dict[str, str]) -> Response:
        with self.lock:
            if key not in self.responses:
                self.responses[key] = self._perform(path, form)
            return self.responses[key]

    def _perform(self, path: str, form: dict[str, str]) -> Response:
        match path, form:
            case "/reserve", {"trip": trip, "what": what}:
                if what == "hotel" and trip.startswith("full"):
                    return 422, "sold out"
                return self._book(trip, what, what)
            case "/release", {"trip": trip, "what": what}:
                self.released.add((trip, what))
                return 200, ""
            case "/charge", {"trip": trip, "cents": cents}:
                if cents.endswith("99"):
                    return 422, "declined"
                return self._book(trip, "payment", f"{cents} cents")
        return 400, "unknown path or missing field"

    def _book(self, trip: str, what: str, text: str) -> Response:
        if (trip, what) in self.released:
            return 422, "released"
        self.bookings.append((trip, what, text))
        return 200, ""

    def records(self) -> dict[str, list[str]]:
        trips: dict[str, list[str]] = {}
        with self.lock:
            for trip, what, text in self.bookings:
                if (trip, what) not in self.released:
                    trips.setdefault(trip, []).append(text)
        return trips


class Handler(BaseHTTPRequestHandler):
    server: Agency

    def do_GET(self) -> None:
        self.respond(200, json.dumps(self.server.records()) + "\n")

    def do_POST(self) -> None:
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size)
        key = self.headers.get("Idempotency-Key")
        if not key or len(body) < size:
            self.respond(400, "send an Idempotency-Key and the whole body")
        else:
            form = dict(urllib.parse.parse_qsl(body.decode()))
            self.respond(*self.server.post(key, self.path, form))

    def respond(self, status: int, text: str) -> None:
        try:
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(text.encode())))
            self.end_headers()
            self.wfile.write(text.encode())
        except ConnectionError:
            pass  # The node has died; the next leader repeats the request.


if __name__ == "__main__":
    Agency(("127.0.0.1", int(sys.argv[1]) if len(sys.argv) > 1 else 8200)).serve_forever()
