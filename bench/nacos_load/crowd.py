"""Many Nacos gRPC clients in one thread, each with at most one request in flight."""

import pathlib
import select
import sys
import time
from collections.abc import Callable, Generator
from typing import Any

TESTS = pathlib.Path(__file__).resolve().parents[2] / "tests"
sys.path += [str(TESTS / "process"), str(TESTS / "clients" / "plain")]

from cluster import GRPC_OFFSET, LOOPBACK, Cluster as Cluster  # noqa: E402, F401
from link import Link  # noqa: E402

PATIENCE_S = 60
SETUP = {"clientVersion": "Nacos-Java-Client:v2.5.1",
         "labels": {"source": "sdk", "module": "naming"}}

Body = dict[str, Any]
Request = tuple[str, Body]
# A client's behaviour: it yields requests and receives their responses.
Script = Generator[Request, Body, None]


def about(service: str, kind: str, **more: object) -> Request:
    return kind, {"namespace": "public", "groupName": "DEFAULT_GROUP", "serviceName": service,
                  **more}


def registration(service: str, port: int = 80, version: int = 0) -> Request:
    return about(service, "InstanceRequest", type="registerInstance", instance={
        "ip": LOOPBACK, "port": port, "clusterName": "DEFAULT",
        "metadata": {"version": str(version)}})


def subscription(service: str) -> Request:
    return about(service, "SubscribeServiceRequest", subscribe=True, clusters="")


def in_turn(*requests: Request) -> Script:
    for request in requests:
        answer = yield request
        if not answer["success"]:
            raise SystemExit(f"{request[0]} failed: {answer}")


class Client:
    def __init__(self, http_port: int) -> None:
        self.link = Link(LOOPBACK, http_port + GRPC_OFFSET, PATIENCE_S)
        self.link.set_up(SETUP)
        self.on_list: Callable[[list[Body]], None] = lambda hosts: None


class Crowd:
    def __init__(self) -> None:
        self.clients: dict[int, Client] = {}
        self.calls: dict[Client, tuple[int, Script]] = {}  # in flight
        self.dropped = 0
        self.sockets = select.epoll()

    def connect(self, http_port: int) -> Client:
        client = Client(http_port)
        self.clients[client.link.socket.fileno()] = client
        self.sockets.register(client.link.socket, select.EPOLLIN)
        return client

    def close(self, client: Client) -> None:
        self.clients.pop(client.link.socket.fileno(), None)
        self.calls.pop(client, None)
        client.link.close()

    def run(self, client: Client, script: Script, answer: Any = None) -> None:
        """Starts the script, or resumes it with the response that it is waiting for."""
        try:
            self.calls[client] = client.link.begin(*script.send(answer)), script
        except StopIteration:
            self.calls.pop(client, None)

    def serve(self, wait_s: float = 0.01) -> None:
        """Replies to pings and pushes, and passes responses to their scripts."""
        for number, _ in self.sockets.poll(wait_s):
            client = self.clients[number]
            try:
                client.link.fill()
                self._read(client)
            except ConnectionError:
                self.dropped += 1
                self.close(client)

    def _read(self, client: Client) -> None:
        link = client.link
        while link.has_frame():
            link.receive()
        while link.has_message(link.stream):
            kind, body = link.hear()
            if kind == "NotifySubscriberRequest":
                client.on_list(body["serviceInfo"]["hosts"])
        if client in self.calls and link.has_message(self.calls[client][0]):
            call, script = self.calls[client]
            _, answer = link.next(call)
            del link.calls[call]
            self.run(client, script, answer)

    def await_push(self, clients: list[Client]) -> float:
        """When the last of them had a list. Parses only afterwards: one thread needs longer for
        that than the server for pushing."""
        missing, end = set(clients), time.monotonic() + PATIENCE_S
        while missing and time.monotonic() < end:
            for number, _ in self.sockets.poll(1):
                client = self.clients[number]
                client.link.fill()
                if b"NotifySubscriberRequest" in client.link.arrived:
                    missing.discard(client)
        arrived = time.monotonic()
        for client in self.clients.values():
            self._read(client)
        return arrived

    def serve_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.serve()

    def serve_until(self, done: Callable[[], bool], what: str) -> None:
        end = time.monotonic() + PATIENCE_S
        while not done():
            if time.monotonic() > end:
                raise SystemExit(f"not within {PATIENCE_S} s: {what}; {self.dropped} were dropped")
            self.serve()

    def finish(self) -> None:
        self.serve_until(lambda: not self.calls, "all requests are answered")
