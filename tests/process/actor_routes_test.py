"""Durable actors over HTTP and with troupectl, against examples/shop."""

import http.client
import json
import re
import socket
import sys
import unittest

from cluster import Cluster
from ctl import ctl
from programs import ROOT, program
from tls_files import secure
from waiting import PATIENCE_S, wait_until

sys.path.insert(0, str(ROOT / "scripts" / "site"))
import generated_pages  # noqa: E402

SHOP = "/actors/v1/shop"
AUTH = ["--auth", "--auth-token-key", "QUJD" * 16, "--auth-identity-key", "Troupe-Server",
        "--auth-identity-value", "secret"]


def request(node, method, target, body=None, headers=None):
    client = node.client()
    try:
        return client.request(method, target, body, headers)
    finally:
        client.close()


def next_event(stream):
    """The fields of the next block of server-sent events; empty at the end of the stream."""
    fields = {}
    while line := stream.readline().decode().rstrip("\n"):
        name, _, value = line.partition(": ")
        fields[name] = value
    return fields


def next_data(stream):
    """The next event that has data; empty at the end of the stream."""
    for _ in range(4):  # An idle stream never times out, because it sends its cursor.
        if not (event := next_event(stream)) or "data" in event:
            return event
    raise AssertionError("the stream is idle")


class ActorRoutesTest(unittest.TestCase):
    def start(self, size=1, flags=(), tls=False):
        self.cluster = self.enterContext(Cluster(size, flags))
        for node in self.cluster.nodes:
            node.program = program("shop")
        if tls:
            secure(self.cluster)
        self.cluster.start()
        self.node = self.cluster.nodes[0]

    def call(self, path, body=None, headers=None, status=200):
        answer = request(self.node, "POST", f"{SHOP}/{path}", body, headers)
        self.assertEqual(answer.status, status, answer.body)
        return answer

    def ctl(self, *arguments, code=0, **how):
        done = ctl(self.cluster.endpoints(), *arguments, **how)
        self.assertEqual(done.returncode, code, done.stderr)
        return (done.stderr if code else done.stdout).decode().strip()

    def send_get(self, path, headers=None):
        """A connection whose request has been sent."""
        address, tls = self.node.http_address, self.node.tls
        connection = (http.client.HTTPSConnection(address, timeout=PATIENCE_S, context=tls) if tls
                      else http.client.HTTPConnection(address, timeout=PATIENCE_S))
        self.addCleanup(connection.close)
        connection.request("GET", f"{SHOP}/{path}", headers=headers or {})
        return connection

    def open_stream(self, path, headers=None):
        stream = self.send_get(path, {"Accept": "text/event-stream", **(headers or {})})
        stream = self.enterContext(stream.getresponse())
        self.assertEqual((stream.status, stream.headers["Content-Type"]),
                         (200, "text/event-stream"))
        return stream

    def metrics(self):
        return request(self.node, "GET", "/metrics").body.decode()

    def wait_for_polls(self, count):
        wait_until(lambda: f'troupe_app_waiting_polls{{app="shop"}} {count}\n' in self.metrics(),
                   f"{count} waiting polls")

    def test_a_node_reports_whether_it_leads_an_app(self):
        self.start(3)

        def hints(node):
            path = f"{SHOP}/stock/nut/restock"
            alone = request(node, "POST", path, '{"count":1}')
            batch = request(node, "POST", "/actors/v1",
                            json.dumps({"path": path, "message": {"count": 1}}))
            return (node.get_json("/actors/v1?leads=shop")["leads"],
                    alone.headers.get("Troupe-Forwarded"), batch.json().get("forwarded"))

        def follow_transfer(leader):
            self.cluster.transfer("shop", leader)  # The balancer may have moved it again.
            return all(hints(node) == ((True, None, None) if node is leader
                                       else (False, "true", True)) for node in self.cluster.nodes)

        for leader in self.cluster.nodes[:2]:
            wait_until(lambda: follow_transfer(leader), f"only node {leader.id} leads")
        self.assertEqual(self.node.get_json("/actors/v1?leads=none"), {"leads": False})

    def test_an_idempotency_key_and_a_cursor_survive_the_leader(self):
        self.start(3)

        def restock(count, *more, **how):
            return self.ctl("actor", "call", "shop", "stock", "nut", "restock",
                            f'{{"count":{count}}}', *more, **how)

        restock(10, "--idempotency-key", "k1")
        self.ctl("actor", "call", "shop", "order", "o-1", "place", '{"item":"nut","count":2}')
        watch = ("--output", "json", "actor", "watch", "shop", "order", "o-1", "--limit", "1")
        pending = json.loads(self.ctl(*watch, "--cursor", "0-0-0"))
        self.assertEqual(pending["value"], {"phase": "pending"})
        self.cluster.leader_of("shop").kill()
        self.cluster.leader_of("shop")

        restock(10, "--idempotency-key", "k1")
        self.assertIn("invalid_argument", restock(11, "--idempotency-key", "k1", code=1))
        reserved = json.loads(self.ctl(*watch, "--cursor", pending["cursor"]))
        self.assertEqual(reserved["value"], {"phase": "reserved"})
        for self.node in self.cluster.running():
            self.assertEqual(self.call("stock/nut/show").json(), 8)

    def test_a_rescued_app_keeps_its_state_and_cursors_and_runs_on(self):
        self.start(3)
        self.ctl("actor", "call", "shop", "stock", "nut", "restock", '{"count":10}')
        self.assertEqual(self.call("stock/nut/show").json(), 10)  # this node has the entry
        cursor = self.call("order/o-1/show").headers["Troupe-Cursor"]
        for lost in self.cluster.nodes[1:]:
            lost.kill()
        wait_until(lambda: (self.node.get_json("/admin/v1/groups/shop/rescue") or {}).get("quorum")
                   == "lost", "no quorum")
        self.ctl("rescue", "--yes")
        self.ctl("actor", "call", "shop", "order", "o-1", "place", '{"item":"nut","count":2}')
        self.assertIn("reserved", self.ctl("actor", "watch", "shop", "order", "o-1",
                                           "--cursor", cursor, "--limit", "2"))
        self.assertEqual(self.call("stock/nut/show").json(), 8)

    def test_a_traced_call_is_followed_through_its_messages_and_effect(self):
        self.start()
        trace = "0af7651916cd43dd8448eb211c80319c"
        traced = {"traceparent": f"00-{trace}-b7ad6b7169203331-01"}
        self.call("stock/nut/restock", '{"count":5}')
        self.call("order/o-1/place", '{"item":"nut","count":2}', traced)
        self.call("order/o-1/pay", None, traced)

        def seven_spans():
            found = re.findall(rf"trace {trace} span (\w+) parent (\w+) (.*?):",
                               self.node.log.read_text())
            return found if len(found) >= 7 else None

        lines = wait_until(seven_spans, "the spans of two requests, four handlers and an effect")
        names = {span: name.split(" /")[0] for span, _, name in lines}
        self.assertCountEqual(
            [(names[parent], name) for _, parent, name in lines if parent in names],
            [("POST", "call shop/order.place"),
             ("call shop/order.place", "request shop/stock.reserve"),
             ("request shop/stock.reserve", "response shop/order.response_of<held>"),
             ("POST", "call shop/order.pay"),
             ("call shop/order.pay", "effect shop/receipt attempt 1")])

    def test_events_are_streamed_over_tls(self):
        self.start(tls=True)
        stream = self.open_stream("order/o-1/events")
        self.call("order/o-1/place", '{"item":"nut","count":2}')
        self.assertEqual([next_data(stream)["data"] for _ in range(2)],
                         ['{"phase":"pending"}', '{"phase":"rejected"}'])

    def test_bad_input_is_named_and_changes_nothing(self):
        self.start()
        for path, body, status, named in [
                ("stock/nut/restock", '{"cuont":1}', 400, "cuont"),
                ("stock/nut/restock", '{"count":"1"}', 400, "count"),
                ("stock/nut/restock", '{"count":', 400, "JSON"),
                ("stock/nut/restock", " " * 100_000 + '{"cuont":1}', 400, "cuont"),
                ("stock/nut/restock", " " * 3_000_000, 413, "limit"),
                ("stock/nut/reserve", "{}", 400, "reserve"),
                ("stok/nut/restock", "{}", 400, "stok"),
                (f"stock/{'k' * 257}/restock", "{}", 400, "key"),
                ("stock/nut/restock?timeout_ms=0", "{}", 400, "timeout_ms"),
                ("stock/a/b/restock", "{}", 404, "%2F"),
                ("stock/nut/restock?key=bolt", "{}", 400, "key"),
                ("stock/-/restock?key=", "{}", 400, "key"),
                ("stock/nut", "{}", 405, "GET"),
                ("order/o-1/pay", "", 422, "not reserved")]:
            with self.subTest(path=path[:40], named=named):
                self.assertIn(named, self.call(path, body, status=status).json()["message"])
        self.call("stock/nut/restock", "{}", {"Idempotency-Key": "k" * 257}, 400)
        for target, status, code in [
                ("/actors/v1/shpo/order", 404, "unknown_group"),
                (f"{SHOP}/stok", 400, "invalid_argument"),
                (f"{SHOP}/order/%FF/events", 400, "invalid_argument"),
                (f"{SHOP}/order/o-1", 404, "not_found"),
                (f"{SHOP}/order/o-1/show", 405, "method_not_allowed"),
                (f"{SHOP}/stock/nut/events", 400, "invalid_argument"),
                (f"{SHOP}/order/o-1/events?cursor=x", 400, "invalid_argument"),
                (f"{SHOP}/order/o-1/events?wait_ms=60001", 400, "invalid_argument"),
                (f"{SHOP}/order/o-1/events?cursor=1-2-3", 410, "cursor_expired")]:
            with self.subTest(target=target):
                answer = request(self.node, "GET", target)
                self.assertEqual((answer.status, answer.json()["code"]), (status, code))
        self.assertEqual(self.node.get_json("/admin/v1/apps")["apps"][0]["actors"], 0)

    def test_polls_and_streams_get_each_event_and_end_at_shutdown(self):
        self.start()
        self.call("stock/nut/restock", " " * 100_000 + '{"count":5}')
        cursor = self.call("order/o-1/show").headers["Troupe-Cursor"]
        self.assertEqual(self.node.get_json(f"{SHOP}/order/o-1/events"),
                         {"cursor": cursor, "events": []})
        poll = self.send_get(f"order/o-1/events?cursor={cursor}&limit=1&wait_ms=60000")
        stream = self.open_stream("order/o-1/events")
        self.wait_for_polls(2)

        self.call("order/o-1/place", '{"item":"nut","count":2}')
        first, = json.load(poll.getresponse())["events"]
        self.assertEqual(first["value"], {"phase": "pending"})
        self.assertEqual(next_data(stream), {"id": first["cursor"], "data": '{"phase":"pending"}'})
        self.assertEqual(next_data(stream)["data"], '{"phase":"reserved"}')
        cursor = self.call("order/o-1/pay").headers["Troupe-Cursor"]
        self.assertEqual(next_data(stream)["data"], '{"phase":"paid"}')
        resumed = self.open_stream("order/o-1/events?cursor=0-0-0",
                                   {"Last-Event-ID": first["cursor"]})
        self.assertEqual([next_data(resumed)["data"] for _ in range(2)],
                         ['{"phase":"reserved"}', '{"phase":"paid"}'])

        poll = self.send_get(f"order/o-1/events?cursor={cursor}&wait_ms=60000")
        self.wait_for_polls(3)
        self.assertEqual(self.node.terminate()[0], 0)
        # 503 if the poll was between two queries.
        self.assertIn(poll.getresponse().status, (200, 503))
        self.assertEqual((next_data(stream), next_data(resumed)), ({}, {}))

    def test_a_poll_and_a_stream_free_their_places_when_the_client_disconnects(self):
        self.start()
        cursor = self.call("order/o-1/show").headers["Troupe-Cursor"]
        poll = self.send_get(f"order/o-1/events?cursor={cursor}&wait_ms=60000")
        stream = self.send_get("order/o-1/events", {"Accept": "text/event-stream"})
        self.wait_for_polls(2)
        # Half-closed, so that only the disconnect can end the stream, and not a failed write.
        for connection in (poll, stream):
            connection.sock.shutdown(socket.SHUT_WR)
        with stream.getresponse() as events:
            self.assertEqual(next_data(events), {})
        self.assertEqual(json.load(poll.getresponse())["events"], [])
        self.wait_for_polls(0)

    def test_troupectl_lists_and_inspects_actors_and_operates_the_app(self):
        self.start()
        self.ctl("actor", "call", "shop", "stock", "a/b c", "restock", "-", stdin=b'{"count":5}')
        self.call("stock/z/restock", '{"count":1}')
        self.assertEqual(self.ctl("actor", "list", "shop", "stock"), "a/b c\nz")
        self.assertEqual(self.ctl("--output", "json", "actor", "list", "shop", "stock", "--limit",
                                  "1"), '{"keys":["a/b c"]}')
        self.assertEqual(self.node.get_json(f"{SHOP}/stock?limit=1")["next"], "z")
        self.assertEqual(self.node.get_json(f"{SHOP}/stock?from=z"), {"keys": ["z"], "next": None})

        self.call("order/o-1/place", '{"item":"a/b c","count":2}')
        self.ctl("actor", "watch", "shop", "order", "o-1", "--cursor", "0-0-0", "--limit", "2")
        self.assertRegex(self.ctl("actor", "show", "shop", "order", "o-1"),
                         r'(?s)"phase":"reserved".*timer +payment +order/o-1 +\d{4}-\S+Z +\{\}')
        self.assertRegex(self.ctl("app", "list"), r"shop +1 +3 +1 +0 +0 +0 +running")
        self.assertIn(f"{SHOP}/order/{{key}}/place",
                      json.loads(self.ctl("app", "openapi", "shop"))["paths"])
        self.assertEqual(json.loads(self.ctl("--output", "json", "app", "dead-letters", "shop")),
                         {"items": [], "next": None})
        for verb in ("retry", "drop"):
            self.assertIn("invalid_argument", self.ctl("app", verb, "shop", "7", code=1))
        self.ctl("app", "start", "shop")
        self.ctl("app", "reset-time", "shop")
        self.call("stock/-/restock?key=..", '{"count":4}')
        self.assertEqual(self.node.get_json(f"{SHOP}/stock/-?key=..")["state"], {"free": 4})
        self.assertIn("key: must not be empty",
                      self.ctl("actor", "show", "shop", "stock", "", code=2))
        self.assertIn("shpo", self.ctl("app", "start", "shpo", code=1))

    def test_metrics_count_handlers_and_the_documented_routes_exist(self):
        self.start()
        self.call("stock/nut/restock", '{"count":5}')
        self.call("order/o-1/place", '{"item":"nut","count":2}')
        self.ctl("actor", "watch", "shop", "order", "o-1", "--cursor", "0-0-0", "--limit", "2")
        self.call("order/o-1/pay")
        self.call("order/o-1/pay", status=422)
        for line in ('handler_runs_total{app="shop",type="order",handler="pay",outcome="rejected"}',
                     'effect_attempts_total{app="shop",effect="receipt",outcome="returned"}'):
            wait_until(lambda line=line: f"troupe_app_{line} 1\n" in self.metrics(), line)
        metrics = self.metrics()
        self.assertNotIn("o-1", metrics)
        routes = [(method, path) for method, path in generated_pages.described_routes()
                  if method != "DELETE" and path.startswith("/admin/v1/apps")
                  and not path.endswith(("/versions", "/activate"))]  # only for worker apps
        self.assertTrue(routes)
        # A route that needs parameters must name the first one. The others must succeed.
        needs = {"retry": "id", "drop": "id", "cancel-effect": "id", "cancel-timer": "type",
                 "journal": "type", "dead-letter-count": "all"}
        for method, path in routes:
            answer = request(self.node, method, path.replace("{app}", "shop"))
            missing = needs.get(path.rpartition("/")[2])
            if path.endswith(("-actor", "-runs")):
                missing = "type"
            if method == "POST" and path.endswith("/resharding"):
                missing = "shards"
            self.assertEqual(answer.status, 400 if missing else 200, path)
            if missing:
                self.assertRegex(json.loads(answer.body)["message"], rf"\b{missing}\b", path)

    def test_only_actor_permissions_admit_a_user_and_a_stream_ends_without_them(self):
        self.start(flags=AUTH)
        self.ctl("user", "first-admin", stdin=b"open-sesame\n")
        admin = ("--token", self.ctl("login", "nacos", stdin=b"open-sesame\n"))
        self.ctl(*admin, "user", "add", "ann", stdin=b"her-secret\n")
        self.ctl(*admin, "role", "grant", "clerk", "ann")
        # curl labels any body as a form.
        ann = {"Authorization": "Bearer " + self.ctl("login", "ann", stdin=b"her-secret\n"),
               "Content-Type": "application/x-www-form-urlencoded"}
        place = '{"item":"100%","count":1}'

        def permission(verb, resource, action):
            self.ctl(*admin, "permission", verb, "clerk", resource, action)

        def statuses():
            return [request(self.node, method, f"{SHOP}/{path}", body, ann).status
                    for method, path, body in [("POST", "order/a:1/show", None),
                                               ("GET", "order/a:1/events", None),
                                               ("POST", "order/a:1/place", place)]]

        self.call("order/a:1/show", status=403)
        self.assertEqual(request(self.node, "GET", f"{SHOP}/openapi.json").status, 403)
        self.assertEqual(request(self.node, "GET", f"{SHOP}/openapi.json", None, ann).status, 200)
        permission("grant", "*:*:*", "rw")
        self.assertEqual(statuses(), [403, 403, 403])
        permission("grant", "@actor:shop:order/a:*", "r")
        self.assertEqual(statuses(), [200, 200, 403])
        stream = self.open_stream("order/a:1/events", ann)
        self.wait_for_polls(1)
        permission("revoke", "@actor:shop:order/a:*", "r")
        permission("grant", "@actor:shop:order/a:*", "w")
        self.assertEqual(statuses(), [403, 403, 200])
        self.assertIn({}, [next_data(stream) for _ in range(3)])

        permission("grant", "@actor:shop:order/a:*", "rw")
        self.call("order/b:1/show", None, ann, 403)
        self.call("stock/a:1/show", None, ann, 403)
        self.call("order/-/show?key=a:1", None, ann)
        self.call("order/-/show?key=..", None, ann, 403)
        self.assertEqual(request(self.node, "GET", "/actors/v1", None, ann).json(),
                         {"apps": ["shop"]})
        self.assertEqual(request(self.node, "GET", "/actors/v1").status, 403)
        for query, status in [("prefix=a:", 200), ("prefix=a:1&states=true", 403),
                              ("prefix=a:1&_=7", 200), ("prefix=a:1&item=nut", 400),
                              ("prefix=a", 403), ("from=a:", 403), ("prefix=*", 403),
                              ("prefix=a:&prefix=", 400)]:
            listed = request(self.node, "GET", f"{SHOP}/order?{query}", None, ann)
            self.assertEqual(listed.status, status, query)
        for target in (f"{SHOP}/order", f"{SHOP}/order/a:1", "/admin/v1/apps"):
            self.assertEqual(request(self.node, "GET", target, None, ann).status, 403)

        # Idempotency keys belong to their caller, so the administrator's command runs.
        self.call("order/a:2/place", place, {**ann, "Idempotency-Key": "k"})
        self.assertIn("invalid order", self.ctl(*admin, "actor", "call", "shop", "order", "a:2",
                                                "place", place, "--idempotency-key", "k", code=1))


if __name__ == "__main__":
    unittest.main()
