"""The blocking client in any thread and under gevent, against a scripted node on loopback."""

import asyncio
import concurrent.futures
import json
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest

import troupe

PROGRAMS = Path(__file__).with_name("blocking_programs.py")


class Node(ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.endpoint = f"localhost:{self.server_port}"  # A name, so that it is looked up.
        self.meeting = threading.Barrier(30)
        self.has_ended = threading.Event()

    def handle_error(self, *_: object) -> None:
        """Clients give up on requests that are held."""


class Handler(BaseHTTPRequestHandler):
    """Returns a call's key, and never responds to a sign-in."""

    server: Node

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        url = urlsplit(self.path)
        if url.path == "/actors/v1":
            return self.respond(405, {"code": "method_not_allowed", "message": "",
                                      "retriable": False})
        if url.path.endswith("/login"):
            self.server.has_ended.wait()
            return
        [key] = parse_qs(url.query)["key"]
        if key.startswith("meet") and not self.server.meeting.broken:
            self.server.meeting.wait()
            self.server.meeting.abort()  # So that repeats pass.
        self.respond(200, key)

    def log_message(self, *_: Any) -> None:
        pass

    def respond(self, status: int, body: object) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


@pytest.fixture
def node() -> Iterator[Node]:
    with Node() as node:
        threading.Thread(target=node.serve_forever, args=(0.01,)).start()
        yield node
        node.meeting.abort()
        node.has_ended.set()
        node.shutdown()


def check_program(node: Node, name: str, patch: str) -> None:
    if patch:
        pytest.importorskip("gevent")
    done = subprocess.run([sys.executable, PROGRAMS, name, node.endpoint, patch],
                          capture_output=True, text=True, timeout=60)
    assert (done.returncode, done.stdout) == (0, "done\n"), done.stderr
    assert "Traceback" not in done.stderr, done.stderr


def in_thread(body: Callable[[], object]) -> "concurrent.futures.Future[object]":
    """A daemon, so that a call that hangs fails only its test."""
    outcome: concurrent.futures.Future[object] = concurrent.futures.Future()

    def run() -> None:
        try:
            outcome.set_result(body())
        except BaseException as error:
            outcome.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return outcome


def echo(client: troupe.Client) -> Any:
    return client.ref("a/Probe", "a").call("echo")


@pytest.mark.parametrize("patch", ["first", "without threads", "after import", "after use"])
def test_greenlets_call_concurrently_and_see_no_event_loop(node: Node, patch: str) -> None:
    check_program(node, "greenlets", patch)


@pytest.mark.parametrize("name", ["shared_socket", "interrupted", "descriptors", "forked"])
def test_a_program_works_under_gevent(node: Node, name: str) -> None:
    check_program(node, name, "first")


@pytest.mark.parametrize("name", ["after_main_thread", "imported_before_main_thread_ends",
                                  "at_exit", "closed_by_finalizer"])
def test_a_client_works_after_the_main_thread_has_ended(node: Node, name: str) -> None:
    check_program(node, name, "")


def test_an_exit_in_the_token_function_reaches_its_caller_and_no_other(node: Node) -> None:
    tokens = [lambda: "secret", sys.exit]
    client = troupe.Client(endpoints=node.endpoint, token=lambda: tokens.pop()())
    assert isinstance(in_thread(lambda: echo(client)).exception(30), SystemExit)
    assert in_thread(lambda: echo(client)).result(30) == "a"
    client.close()


def test_a_call_on_the_thread_of_the_client_is_rejected(node: Node) -> None:
    async def token() -> str:
        with pytest.raises(RuntimeError, match="its own thread"):
            echo(client)
        return "secret"

    client = troupe.Client(endpoints=node.endpoint, token=token)
    assert in_thread(lambda: echo(client)).result(30) == "a"
    client.close()


def test_a_call_during_the_closing_ends(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    close, calls = troupe.AsyncClient.close, []

    async def close_during_a_call(self: troupe.AsyncClient) -> None:
        calls.append(in_thread(lambda: client.ref("a/Probe", "meet").call("echo")))
        await asyncio.wait([asyncio.wrap_future(calls[0])], timeout=1)
        await close(self)

    monkeypatch.setattr(troupe.AsyncClient, "close", close_during_a_call)
    with troupe.Client(endpoints=node.endpoint) as client:
        echo(client)
    assert isinstance(calls[0].exception(30), RuntimeError)


def test_a_call_ends_if_the_event_loop_fails(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(_: object) -> None:
        raise OSError("bad file descriptor")

    is_reported = threading.Event()
    monkeypatch.setattr(sys, "unraisablehook", lambda _: is_reported.set())
    monkeypatch.setattr(asyncio.BaseEventLoop, "run_forever", fail)
    client = troupe.Client(endpoints=node.endpoint)
    assert isinstance(in_thread(lambda: echo(client)).exception(30), RuntimeError)
    assert is_reported.wait(30)


@pytest.mark.parametrize("use", [echo, lambda client: list(client.keys("a/Probe"))])
@pytest.mark.parametrize("problem", ["token function has not returned", "sign-in has had no"])
def test_the_timeout_includes_the_wait_for_a_token(
        node: Node, use: Callable[[troupe.Client], object], problem: str) -> None:
    access: Any = ({"token": node.has_ended.wait} if "function" in problem
                   else {"user": "ann", "password": "secret"})
    with troupe.Client(endpoints=node.endpoint, timeout=timedelta(seconds=0.1), **access) as client:
        with pytest.raises(troupe.Error, match=f"unreachable: the {problem}"):
            use(client)


def test_a_token_that_comes_too_late_serves_the_next_call(node: Node) -> None:
    may_return, tokens = threading.Event(), ["secret"]

    def token() -> str:
        only = tokens.pop()
        may_return.wait(60)
        return only

    with troupe.Client(endpoints=node.endpoint, token=token) as client:
        with pytest.raises(troupe.Error, match="has not returned"):
            client.ref("a/Probe", "a").options(timeout=timedelta(seconds=0.1)).call("echo")
        may_return.set()
        assert echo(client) == "a"
