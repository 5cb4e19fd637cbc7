"""Many calls in one request, and lanes over HTTP, against examples/shop and a worker app."""

import contextlib
import http.client
import json
import socket
import unittest

import minimal_worker
from actor_routes_test import AUTH, SHOP, request
from cluster import Cluster
from ctl import ctl
from programs import program
from waiting import PATIENCE_S, wait_until

TIMEOUT = f"?timeout_ms={PATIENCE_S * 1000}"


def body_of(*calls):
    return "\n".join(call if isinstance(call, str) else json.dumps(call) for call in calls)


def restock(key, count=1, **members):
    return {"path": f"{SHOP}/stock/{key}/restock", "message": {"count": count}, **members}


class BatchesTest(unittest.TestCase):
    def start(self, flags=()):
        self.cluster = self.enterContext(Cluster(1, flags))
        self.node = self.cluster.nodes[0]
        self.node.program = program("shop")
        self.cluster.start()
        self.headers = {}

    def ctl(self, *arguments, **how):
        done = ctl(self.cluster.endpoints(), *arguments, **how)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().strip()

    def post(self, body, headers=None):
        return request(self.node, "POST", "/actors/v1" + TIMEOUT, body,
                       self.headers | (headers or {}))

    def batch(self, *calls):
        response = self.post(body_of(*calls))
        self.assertEqual(response.status, 200, response.body)
        lines = [json.loads(line) for line in response.body.splitlines()]
        results = sorted((line for line in lines if "index" in line), key=lambda r: r["index"])
        self.assertEqual([result["index"] for result in results], list(range(len(calls))))
        return results

    def statuses(self, *calls):
        return [result["status"] for result in self.batch(*calls)]

    def stock(self, key):
        return self.batch({"path": f"{SHOP}/stock/{key}/show"})[0]["body"]

    def wait_for_app(self):
        wait_until(lambda: self.statuses(restock("first")) == [200], "the app has started")

    def test_each_call_has_the_result_of_its_own_route(self):
        self.start()
        self.wait_for_app()
        same = [("order/o/pay", None), ("stock/a/restock", {"count": "x"}), ("stock/a/none", {}),
                ("order/%22%2F/show", {}), ("order/o/place", {"item": '}]"\\\n', "count": 0})]
        results = self.batch(*({"path": f"{SHOP}/{path}", "message": body} for path, body in same))
        for (path, body), result in zip(same, results):
            alone = request(self.node, "POST", f"{SHOP}/{path}", json.dumps(body))
            self.assertEqual((result["status"], result["body"], result.get("cursor")),
                             (alone.status, alone.json(), alone.headers.get("Troupe-Cursor")))

        large = {"path": f"{SHOP}/order/o/place", "message": {"item": "x" * 100_000, "count": 0}}
        events = f"{SHOP}/order/o/events"
        wrong = [("", 400), ("{", 400), ("{}", 400), ("[1]", 400), ('{"path":"\\', 400),
                 ('{"path":"/a","path":"/a"}', 400), ({"path": 1}, 400), (large, 422),
                 (json.dumps(restock("b")) + "x", 400), (json.dumps(restock("b"))[:-2], 400),
                 (restock("b", if_match="1"), 400), (restock("b", timeout_ms=0), 400),
                 (restock("b", timeout_ms="1&x"), 400), (restock("b", idempotency_key=""), 400),
                 (restock("b", lane="l"), 400), (restock("b" * 70_000), 431),
                 (restock("b", lane="l", sequence=1, positions=0), 400),
                 (restock("b", lane="l", sequence=1, positions=[-1]), 400),
                 (restock("b", lane="l", sequence=1, positions=[], idempotency_key="k"), 400),
                 (restock("b", watch="poll"), 400), (restock("b", cursor="0-0-0"), 400),
                 ({"path": events, "watch": True}, 400), ({"path": events, "watch": "a"}, 400),
                 ({"path": events, "watch": "stream", "wait_ms": 1}, 400),
                 ({"path": events, "watch": "stream", "cursor": "&"}, 400),
                 ({"path": f"{SHOP}/stock/b/show", "watch": "poll"}, 405),
                 ({"path": "/kv/v1/k"}, 404), ({"path": f"{SHOP}/stock/b"}, 404),
                 ({"path": "/actors/v1/none/stock/b/show"}, 404)]
        self.assertEqual(self.statuses(restock("b"), *(call for call, _ in wrong), restock("b")),
                         [200, *(status for _, status in wrong), 200])
        self.assertEqual(self.stock("b"), 2)

        request(self.node, "POST", f"{SHOP}/stock/c/restock", '{"count":1}',
                {"Idempotency-Key": "k"})
        self.assertEqual(self.statuses(restock("c", idempotency_key="k"),
                                       restock("c", 2, idempotency_key="k")), [200, 400])
        self.assertEqual(self.post(body_of(restock("c")), {"Idempotency-Key": "k"}).status, 400)
        self.assertEqual(self.post(body_of(restock("c")), {"Origin": "http://other"}).status, 403)
        self.assertEqual(self.post(body_of(*[restock("c")] * 1025)).status, 413)
        for headers in ({"Prefer": "x" * 17_000}, {f"a{number}": "" for number in range(600)}):
            self.assertEqual(self.post(body_of(restock("c")), headers).status, 431)
        self.headers = {"Cookie": "x" * 8_000}
        self.assertEqual(self.statuses(*[restock("c")] * 1024), [200] * 1024)
        self.assertEqual(self.stock("c"), 1025)
        self.assertRegex(request(self.node, "GET", "/metrics").body.decode(),
                         r'requests_total\{[^}]*route="POST /actors/v1",outcome="ok"\} 10\d\d\n')

    def test_a_slow_call_holds_back_no_result_and_a_stopping_node_sends_the_rest(self):
        self.start()
        self.wait_for_app()
        registered = request(self.node, "PUT", "/workers/v1/idle",
                             json.dumps(minimal_worker.described()))
        self.assertEqual(registered.status, 200, registered.body)
        stored = {"path": "/actors/v1/idle/Counter/a/add", "message": {"by": 1},
                  "prefer": "respond-async"}
        wait_until(lambda: self.statuses(stored) == [202], "the worker app has started")

        def slow(timeout_ms):  # It has no worker.
            return stored | {"prefer": None, "timeout_ms": timeout_ms}

        def send(version, connection, *calls):
            body = body_of(*calls)
            connection.sendall(f"POST /actors/v1 HTTP/{version}\r\nHost: localhost\r\n"
                               f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
            response = self.enterContext(http.client.HTTPResponse(connection))
            response.begin()
            self.assertEqual(response.headers["X-Accel-Buffering"], "no")
            self.assertEqual(json.loads(response.readline())["index"], 1)
            return response

        host, port = self.node.http_address.rsplit(":", 1)
        old, new = (self.enterContext(socket.create_connection((host, int(port)), PATIENCE_S))
                    for _ in range(2))
        send("1.1", new, slow(50), "wrong").read()
        streams = [send("1.1", new, slow(500), "wrong"), send("1.0", old, slow(500), "wrong")]
        watching = self.enterContext(contextlib.closing(http.client.HTTPConnection(
            self.node.http_address, timeout=PATIENCE_S)))
        watching.request("POST", "/actors/v1" + TIMEOUT,
                         body_of({"path": f"{SHOP}/order/o/events", "watch": "stream"}))
        pages = watching.getresponse()
        self.assertEqual(pages.readline(), b"{}\n")
        self.assertEqual(json.loads(pages.readline())["status"], 200)
        self.node.terminate()
        self.assertIn(b'"code":"shutting_down"', pages.read())
        for stream in streams:
            self.assertEqual(json.loads(stream.read().splitlines()[0])["index"], 0)

        self.cluster.start()
        self.wait_for_app()
        new = self.enterContext(socket.create_connection((host, int(port)), PATIENCE_S))
        send("1.1", new, slow(60_000), restock("a"))

    def test_a_lane_and_a_permission_belong_to_one_user(self):
        self.start(AUTH)
        self.ctl("user", "first-admin", stdin=b"open-sesame\n")
        admin = self.ctl("login", "nacos", stdin=b"open-sesame\n")
        self.ctl("--token", admin, "user", "add", "ann", stdin=b"her-secret\n")
        self.ctl("--token", admin, "role", "grant", "clerk", "ann")
        for resource, action in (("stock/a", "rw"), ("stock/b", "r")):
            self.ctl("--token", admin, "permission", "grant", "clerk", "@actor:shop:" + resource,
                     action)
        ann = self.ctl("login", "ann", stdin=b"her-secret\n")
        self.assertEqual(self.post(body_of(restock("a"))).status, 403)

        self.headers = {"Authorization": "Bearer " + admin}
        self.wait_for_app()
        [stale] = self.batch(restock("a", lane="l", sequence=5, positions=[]))
        self.assertEqual((stale["status"], stale["position"][:2]), (428, [0, 1]))
        seen = stale["position"][2]
        for sequence, positions, status in [(5, [seen] * 3, 428), (5, [seen], 200),
                                            (5, [seen], 200), (4, [seen], 400)]:
            self.assertEqual(
                self.statuses(restock("a", lane="l", sequence=sequence, positions=positions)),
                [status])
        self.assertEqual(self.stock("a"), 1)

        self.headers = {"Authorization": "Bearer " + ann}
        self.assertEqual(self.statuses(restock("a", lane="l", sequence=5, positions=[seen]),
                                       restock("b"), {"path": f"{SHOP}/stock/b/show"},
                                       {"path": f"{SHOP}/stock/c/show"},
                                       restock("a", lane="m", sequence=1, positions=0)),
                         [200, 403, 200, 403, 200])
        self.assertEqual((self.stock("a"), self.stock("b")), (3, 0))


if __name__ == "__main__":
    unittest.main()
