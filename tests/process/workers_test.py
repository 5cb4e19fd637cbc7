"""Workers on three nodes: each row of the failure table, versions, and bad input."""

import concurrent.futures
import json
import subprocess
import sys
import tempfile
import unittest

import minimal_worker
from cluster import Cluster
from ctl import ctl
from levels import wait_for_level
from scripted_worker import ScriptedWorker
from waiting import PATIENCE_S, wait_until


class WorkersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.start()
        wait_for_level(cls.cluster.nodes)
        cls.pool = cls.enterClassContext(concurrent.futures.ThreadPoolExecutor(8))

    def setUp(self):
        self.app = self._testMethodName.removeprefix("test_")[:40]

    def request(self, method, target, body=None, headers=None, node=None):
        client = (node or self.cluster.running()[-1]).client()
        try:
            text = body if body is None or isinstance(body, str) else json.dumps(body)
            return client.request(method, target, text, headers)
        finally:
            client.close()

    def register(self, body=None):
        return self.request("PUT", "/workers/v1/" + self.app, body or minimal_worker.described())

    def start_worker(self, version=1):
        log = self.enterContext(tempfile.NamedTemporaryFile("r"))
        worker = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", sys.executable, minimal_worker.__file__, self.app,
             str(version), *self.cluster.endpoints().split(",")], stdout=log, stderr=log)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        worker.output = lambda: log.seek(0) or log.read()
        wait_until(lambda: worker.output() or worker.poll() is not None, "the registration")
        return worker

    def call(self, path, body=None, headers=None, timeout_ms=PATIENCE_S * 1000, node=None):
        path = path if path.count("/") == 2 else "Counter/" + path
        return self.request("POST", f"/actors/v1/{self.app}/{path}?timeout_ms={timeout_ms}",
                            body or {}, headers, node)

    def value(self, *arguments, **options):
        answer = self.call(*arguments, **options)
        self.assertEqual(answer.status, 200, answer.body)
        return answer.json()

    def listed(self):
        apps = self.request("GET", "/admin/v1/apps").json()["apps"]
        return next(app for app in apps if app["name"] == self.app)

    def test_calls_queries_messages_and_events(self):
        worker = self.start_worker()
        for number, node in enumerate(self.cluster.nodes, 1):
            self.assertEqual(self.value("a/add", {"by": 1}, node=node), number)
            self.assertEqual(self.value("a/show", node=node), number)
        for key in "bcdef":
            self.value(key + "/pass_on", {"to": "sum", "by": 2})
        wait_until(lambda: self.value("sum/show") == 10, "the messages")
        events = self.request("GET", f"/actors/v1/{self.app}/Counter/a/events?cursor=0-0-0").json()
        self.assertEqual([event["value"] for event in events["events"]], [1, 2, 3])
        self.assertEqual(self.value("a/retry"), 3)
        self.assertEqual(self.call("a/add", {"by": -1}).json()["message"], "it is negative")
        self.assertIn("required", self.call("a/add").json()["message"])
        self.assertIn("result.value", self.call("a/mistype").json()["message"])
        wait_until(lambda: "result.value" in worker.output(), "the problem in the worker's log")
        document = self.request("GET", f"/actors/v1/{self.app}/openapi.json").json()
        self.assertEqual(document["components"]["schemas"]["Counter.add"]["required"], ["by"])

    def test_work_waits_for_a_worker(self):
        self.assertEqual(self.register().status, 200)
        once = {"Idempotency-Key": "once"}
        self.assertEqual(self.call("a/add", {"by": 1}, once, 200).json()["code"], "outcome_unknown")
        accepted = self.call("a/add", {"by": 10}, {"Prefer": "respond-async"})
        self.assertEqual(accepted.status, 202)
        self.assertTrue(self.call("a/show").json()["retriable"])
        shown = self.request("GET", f"/actors/v1/{self.app}/Counter/a").json()
        self.assertEqual([item["value"] for item in shown["pending"]], [{"by": 1}, {"by": 10}])
        listed = self.listed()
        self.assertEqual((listed["workers"], listed["waiting_actors"], listed["inbox_items"]),
                         ([], 1, 2))
        self.start_worker()
        self.assertEqual(self.value("a/add", {"by": 1}, once), 1)
        self.assertEqual(self.value("a/add", {"by": 100}), 111)

    def test_a_killed_workers_turn_goes_to_another(self):
        first = self.start_worker()
        slow = self.pool.submit(self.value, "a/sleep", {"ms": 600_000, "attempts": 1})
        wait_until(lambda: self.listed()["running_turns"] == 1, "the turn")
        self.assertEqual(self.value("b/add", {"by": 1}), 1)
        self.start_worker()
        first.kill()
        self.assertGreater(slow.result(), 1)

    def test_a_handler_that_hangs_ends_at_its_timeout(self):
        self.start_worker()
        self.assertEqual(self.value("Hasty/a/sleep", {"ms": 600_000, "attempts": 1}), 2)
        hung = self.call("Hasty/a/sleep", {"ms": 600_000, "attempts": 99})
        self.assertIn("timed out 5 times", hung.json()["message"])

    def test_an_item_that_kills_every_worker(self):
        worker = self.start_worker()
        poison = self.pool.submit(self.call, "a/crash")
        while not poison.done():
            wait_until(lambda: poison.done() or worker.poll() is not None, "a crash")
            worker = self.start_worker()
        self.assertIn("ended its worker 5 times", poison.result().json()["message"])
        letters = self.request("GET", f"/admin/v1/apps/{self.app}/dead-letters").json()["items"]
        self.assertEqual([(item["kind"], item["name"]) for item in letters], [("call", "crash")])
        self.assertEqual(self.value("a/add", {"by": 1}), 1)

    def test_each_node_is_killed_under_load(self):
        self.start_worker()
        self.start_worker()

        def add(number):
            once = {"Idempotency-Key": str(number)}
            wait_until(lambda: self.call(f"k{number % 8}/add", {"by": 1}, once).status == 200,
                       "the call")

        for number, node in enumerate(self.cluster.nodes):
            calls = [self.pool.submit(add, 80 * number + offset) for offset in range(80)]
            calls[10].result()
            node.kill()
            for call in calls:
                call.result()
            node.start()
            self.cluster.wait_ready()
        self.assertEqual([self.value(f"k{key}/add", {"by": 0}) for key in range(8)], [30] * 8)

    def test_a_new_version_replaces_the_old_workers(self):
        old = self.start_worker()
        self.value("a/add", {"by": 1})
        self.assertEqual(self.register(minimal_worker.described(2)).status, 200)
        self.assertEqual(self.listed()["version"], 1)
        self.start_worker(2)
        old.wait(PATIENCE_S)
        self.assertIn("superseded", old.output())
        self.assertEqual(self.value("a/add", {"by": 1}), 2)
        wait_until(lambda: self.listed()["version"] == 2, "all shards")
        self.assertEqual(self.register().json()["code"], "superseded")

    def test_a_call_that_waits_through_a_deployment_gets_the_new_fields(self):
        self.assertEqual(self.register().status, 200)
        waiting = self.pool.submit(self.value, "a/describe")
        wait_until(lambda: self.listed()["inbox_items"] == 1, "the call")
        self.start_worker(2)
        self.assertEqual(waiting.result(), {"count": 0, "label": ""})

    def test_any_node_reads_the_rows_of_a_turn(self):
        described = {"actors": {"Log": {"tables": {"lines": {"key": "int64", "value": "string"}},
                                        "handlers": {"add": {"kind": "api"}}}}}
        wait_until(lambda: self.register(described).status == 200, "the registration")
        with ScriptedWorker(self.cluster.running()[0], self.app, "w", described) as worker:
            for row in 10, 9:
                called = self.pool.submit(self.value, "Log/a/add")
                worker.item("a")
                stamp = worker.turns["a"].get("stamp")
                worker.finish("a", actions=[
                    {"do": "put", "table": "lines", "row": row, "value": "<b>"}])
                called.result()

        def read(node, **members):
            scan = {"do": "scan", "type": "Log", "key": "a", "stamp": stamp, "table": "lines"}
            body = {"worker": "w", "registration": worker.registration, "reads": [scan | members]}
            return self.request("POST", f"/workers/v1/{self.app}/rows", body, node=node)

        def result(node, **members):
            def responded():
                found = read(node, **members).json().get("results", [{"again": True}])[0]
                return "again" not in found and found
            return wait_until(responded, "a replica")

        for node in self.cluster.running():
            self.assertEqual(result(node), {"count": 1, "rows": [[10, "<b>"]], "more": False})
        self.assertEqual(result(node, stamp="2"), {"stale": True})
        self.assertEqual(read(node, table="other").status, 400)

        inspected = self.request("GET", f"/actors/v1/{self.app}/Log/a?limit=1").json()
        self.assertEqual(inspected["tables"],
                         {"lines": {"count": 2, "rows": [[9, "<b>"]], "more": True}})
        shown = ctl(self.cluster.endpoints(), "actor", "show", self.app, "Log", "a",
                    "--table", "lines", "--after", "9")
        self.assertEqual(shown.stdout.decode(), '{}\n\ntable lines: 2 rows\n10\t"<b>"\n')

    def test_bad_input_changes_nothing(self):
        self.assertEqual(self.register("{").status, 400)
        self.assertEqual(self.request("GET", f"/actors/v1/{self.app}/openapi.json").status, 404)
        registration = self.register().json()["registration"]
        changed = {**minimal_worker.described(2), "version": 1}
        self.assertIn("Counter.label", self.register(changed).json()["message"])
        self.assertEqual(self.register({**minimal_worker.described(), "shards": 2}).status, 422)
        self.assertEqual(self.request("PUT", "/workers/v1/kv", changed).status, 422)

        def exchange(**members):
            return self.request("POST", f"/workers/v1/{self.app}/turns",
                                {"worker": "w", "registration": registration, **members})

        self.assertEqual(exchange(registration="other").json()["code"], "not_registered")
        self.assertEqual(exchange(capacity=-1).status, 400)
        self.assertEqual(exchange(running=["x" * 17_000_000]).status, 413)
        self.assertEqual(len(exchange(finished=[{"id": "x"}]).json()["problems"]), 1)
        self.assertEqual(exchange(leaving=True).json(), {"turns": []})
