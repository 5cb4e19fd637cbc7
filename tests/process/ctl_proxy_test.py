"""troupectl behind a proxy: only a node's own response says whether a request ran."""

import contextlib
import http.client
import http.server
import threading
import unittest

from cluster import LOOPBACK, Cluster
from ctl import ctl
from programs import PREVIOUS_RELEASE, released_program

Page = tuple[int, dict[str, str], str]
HTML = {"Content-Type": "text/html", "ETag": '"1"', "Location": "/elsewhere"}
JSON = {"Content-Type": "application/json"}
PAGES: list[Page] = [
    *((status, HTML, "<html>Sorry</html>") for status in (200, 307, 403, 404, 429, 501, 503)),
    (204, {}, ""),
    (200, {"Content-Type": "text/plain"}, "ok"),
    (200, JSON, '{"status":"ok"}'),
    (404, JSON, '{"code":"not_found","message":"no route"}'),
    (503, JSON, '{"retriable":true}'),
    (503, JSON, '{"code":503,"message":"no upstream","data":null}'),
    (503, {"Content-Type": "text/plain;charset=UTF-8"}, "no upstream")]


class Proxy(http.server.ThreadingHTTPServer):
    """Replaces the Server header, as nginx does. With `page`, it replaces the whole response."""

    def __init__(self, node: str) -> None:
        super().__init__((LOOPBACK, 0), Forwarder)
        self.node = node
        self.address = f"{LOOPBACK}:{self.server_port}"
        self.page: Page | None = None
        self.writes = 0
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()


class Forwarder(http.server.BaseHTTPRequestHandler):
    server: Proxy

    def forward(self) -> None:
        self.server.writes += self.command != "GET"
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with contextlib.closing(http.client.HTTPConnection(self.server.node)) as node:
            node.request(self.command, self.path, sent, dict(self.headers))
            reply = node.getresponse()
            own = reply.status, dict(reply.headers), reply.read().decode()
        status, headers, body = self.server.page or own
        self.send_response_only(status)
        for name, value in (headers | {"Server": "proxy"}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())

    do_GET = do_PUT = do_POST = do_DELETE = forward


class ProxyTest(unittest.TestCase):
    def start(self, server: object = None) -> Proxy:
        cluster = self.enterContext(Cluster(1))
        cluster.nodes[0].program = server
        cluster.start()
        proxy = self.enterContext(Proxy(cluster.nodes[0].http_address))
        self.addCleanup(proxy.shutdown)
        return proxy

    def test_after_a_page_a_write_has_an_unknown_outcome_and_is_not_repeated(self) -> None:
        proxy = self.start()
        for command in ("kv put a b", "service add s", "group remove g", "actor call a T k h"):
            for page in PAGES:
                with self.subTest(command=command, page=page):
                    proxy.page, proxy.writes = page, 0
                    done = ctl(proxy.address, *command.split())
                    self.assertEqual((done.returncode, done.stdout, proxy.writes), (4, b"", 1))

    def test_after_a_page_a_read_uses_the_next_endpoint(self) -> None:
        proxy = self.start()
        for family, put in (("kv", "put a -"), ("config", "put a")):
            ctl(proxy.node, family, *put.split(), stdin=b"value")
            for page in PAGES:
                with self.subTest(family=family, page=page):
                    proxy.page = page
                    done = ctl(f"{proxy.address},{proxy.node}", family, "get", "a")
                    self.assertEqual((done.returncode, done.stdout), (0, b"value"))

    def test_a_node_is_recognized_without_its_server_header(self) -> None:
        for server in (None, released_program(self, PREVIOUS_RELEASE)):
            proxy = self.start(server)
            for command, code in (
                    ("kv put a b", 0), ("kv get a", 0), ("kv put a b --if-version 999", 1),
                    ("kv delete a", 0), ("kv get a", 1), ("config put a", 0), ("config get a", 0),
                    ("config delete a", 0), ("config get a", 1), ("service add s", 0),
                    ("service add s", 1), ("namespace add n", 0), ("user add ann", 0),
                    ("user add ann", 1), ("actor call a T k h", 1)):
                with self.subTest(server=server, command=command):
                    done = ctl(proxy.address, *command.split(), stdin=b"long enough")
                    self.assertEqual(done.returncode, code, done.stderr)


if __name__ == "__main__":
    unittest.main()
