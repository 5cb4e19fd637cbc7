"""Submits a form of the console with double clicks, a slow response and a lost response."""

import contextlib
import http.client
import http.server
import itertools
import json
import sys
import threading
from collections.abc import Callable
from typing import Any

from browser import Browser
from cluster import LOOPBACK, Node
from console_case import ConsoleCase, label
from waiting import PATIENCE_S, wait_until

SUBMIT = "dialog[open] button[type=submit]"
# These are POSTs that change nothing that the user could see.
HARMLESS = ("/status", "/steps", "/show", "/sessions")
CLICK_TWICE = """
const e = [...document.querySelectorAll(arguments[0])].find(e => e.innerText === arguments[1]);
e?.click();
e?.click();
return Boolean(e);
"""
CENTRE = """
const e = document.querySelector(arguments[0]);
e.scrollIntoView({block: "nearest"});
const r = e.getBoundingClientRect();
return [r.x + r.width / 2, r.y + r.height / 2];
"""
_visits = itertools.count()


class LossyProxy(http.server.ThreadingHTTPServer):
    """Once armed, it holds the response to the next change, and cuts it off when it is released."""

    def __init__(self, node: str) -> None:
        super().__init__((LOOPBACK, 0), Forwarder)
        self.node = node
        self.address = f"{LOOPBACK}:{self.server_port}"
        self.changes: list[tuple[str, str | None]] = []  # targets and idempotency keys
        self.replaced: dict[bytes, bytes] = {}  # in the bodies of responses
        self.loses: Callable[[str], bool] = lambda _: False  # reads, by target
        self.is_armed = False
        self.holds, self.released = threading.Event(), threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def arm(self) -> None:
        self.changes.clear()
        self.holds.clear()
        self.released.clear()
        self.is_armed = True

    def handle_error(self, request: Any, client_address: Any) -> None:
        """The browser hangs up on polls, and the node ends before they do."""
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)


class Forwarder(http.server.BaseHTTPRequestHandler):
    server: LossyProxy

    def forward(self) -> None:
        proxy = self.server
        is_change = self.command != "GET" and not self.path.partition("?")[0].endswith(HARMLESS)
        is_held = is_change and proxy.is_armed
        if is_change:
            proxy.is_armed = False
            proxy.changes.append((self.path, self.headers["Idempotency-Key"]))
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with contextlib.closing(http.client.HTTPConnection(proxy.node)) as node:
            node.request(self.command, self.path, sent, dict(self.headers))
            reply = node.getresponse()
            body = reply.read()
        for old, new in list(proxy.replaced.items()):
            body = body.replace(old, new)
        if is_held:
            proxy.holds.set()
            proxy.released.wait(PATIENCE_S)
        # Not before the headers, because a browser may then repeat the request by itself.
        missing_bytes = is_held or proxy.loses(self.path)
        self.send_response_only(reply.status)
        for name, value in reply.headers.items():
            if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body) + missing_bytes))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = forward


class SubmittingCase(ConsoleCase):
    browser: Browser
    node: Node
    proxy: LossyProxy

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.proxy = cls.enterClassContext(LossyProxy(cls.cluster.nodes[0].http_address))
        cls.addClassCleanup(cls.proxy.shutdown)

    def setUp(self) -> None:
        super().setUp()
        self.proxy.replaced, self.proxy.loses = {}, lambda _: False
        self.proxy.is_armed = False
        self.addCleanup(self.proxy.released.set)

    def json(self, target: str) -> Any:
        return json.loads(self.ask("GET", target))

    def visit(self, page: str) -> None:
        """Through the proxy. The address differs each time, so that the page is built again."""
        mark = "&" if "?" in page else "?"
        self.browser.run("document.querySelector('main h1')?.remove()")
        self.browser.open(f"http://{self.proxy.address}/console/#/{page}{mark}v={next(_visits)}")
        self.browser.element("main h1")

    def dialogs(self) -> int:
        return int(self.browser.run("return document.querySelectorAll('dialog[open]').length"))

    def open_dialog(self, page: str, text: str, selector: str = "main button") -> None:
        self.visit(page)
        wait_until(lambda: self.browser.run(CLICK_TWICE, selector, text), f"the button {text}")
        self.browser.element(SUBMIT)

    def fill(self, **fields: str) -> None:
        for name, value in fields.items():
            self.browser.type(f"dialog[open] [name={name}]", value)

    def click_at(self, point: list[float], number: int) -> None:
        """`number` is 2 for the second click of a double click."""
        for step in ("mousePressed", "mouseReleased"):
            self.browser.call("POST", "/goog/cdp/execute", {
                "cmd": "Input.dispatchMouseEvent",
                "params": {"type": step, "x": point[0], "y": point[1], "button": "left",
                           "clickCount": number}})

    def submit(self, meanwhile: Callable[[], object] = lambda: None, *,
               rejects_repeat: bool = False, button: str = SUBMIT, result: str = "") -> None:
        """The first double click gets a slow response, which is then lost. `meanwhile` runs before
        the second, whose response arrives between its clicks. A form that is no dialog has its own
        `button`, and shows its `result` in that element."""
        browser, proxy = self.browser, self.proxy
        dialogs = int(button == SUBMIT)
        proxy.arm()
        point = browser.run(CENTRE, button)
        for number in (1, 2):
            self.click_at(point, number)
        wait_until(proxy.holds.is_set, "the change")
        browser.press("escape", "escape")
        browser.run("document.querySelector('dialog .actions [type=button]')?.click()")
        proxy.released.set()
        unknown = label("error.unknown").rstrip(".")
        wait_until(lambda: unknown in browser.text("body") or
                   browser.run("return document.querySelectorAll('dialog').length") != dialogs,
                   "the unknown outcome")
        self.assertEqual((self.dialogs(), len(proxy.changes)), (dialogs, 1))

        meanwhile()
        point = browser.run(CENTRE, button)
        self.click_at(point, 1)
        if rejects_repeat:
            browser.wait_text("dialog [role=alert]", label("submit.earlier"))
        elif dialogs:
            self.wait_closed()
        else:
            wait_until(lambda: browser.text(result), "the result")
        self.click_at(point, 2)
        self.assertEqual(browser.text("[aria-busy]"), "")
        self.assertEqual(self.dialogs(), int(rejects_repeat))
        self.assertIn(proxy.changes[1:], ([], proxy.changes[:1]))
