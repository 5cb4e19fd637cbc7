"""What operators see of a worker app: findings, metrics, traces and troupectl."""

import json
import re
import unittest

from app_metrics_test import app_series
from cluster import Cluster
from ctl import ctl, ctl_json
from levels import wait_for_level
from minimal_worker import described
from scripted_worker import ScriptedWorker
from tracing_test import CALLER, spans, traceparent
from waiting import wait_until


class WorkerStatusTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.start()
        wait_for_level(cls.cluster.nodes)

    def register(self, app, name="w", version=1):
        self.app = app
        return ScriptedWorker(self.cluster.nodes[1], app, name, described(version))

    def request(self, method, target, body=None, headers=None):
        client = self.cluster.nodes[1].client()
        self.addCleanup(client.close)
        return client.request(method, target, body, headers)

    def send(self, key, name="add", **headers):
        sent = self.request("POST", f"/actors/v1/{self.app}/Counter/{key}/{name}",
                            json.dumps({"by": 1}), {"Prefer": "respond-async", **headers})
        self.assertEqual(sent.status, 202, sent.body)

    def findings(self):
        found = self.request("GET", "/admin/v1/health").json()["findings"]
        return [each for each in found if each["app"] == self.app]

    def printed(self, *arguments):
        return ctl(self.cluster.endpoints(), *arguments).stdout.decode()

    def series(self, name, **labels):
        """Its values on the nodes that have it."""
        rest = "".join(f',{label}="{value}"' for label, value in labels.items())
        name = f'{name}{{app="{self.app}"{rest}}}'
        return [found[name] for found in map(app_series, self.cluster.nodes) if name in found]

    def test_an_app_without_a_worker_is_critical_and_no_node_is_unready(self):
        worker = self.register("waiting")
        self.cluster.wait_ready()
        wait_until(lambda: self.series("running") == [1] * 3, "the shards")
        self.assertEqual(self.series("workers"), [0] * 3)
        runs = {"type": "Counter", "handler": "add", "outcome": "returned"}
        self.assertEqual(self.series("handler_runs_total", **runs), [0] * 3)

        self.send("a")
        finding, = wait_until(self.findings, "the finding")
        self.assertEqual((finding["kind"], finding["severity"]), ("no_worker", "critical"))
        self.assertIn("start a worker of version 1", self.printed("doctor"))
        self.assertRegex(self.printed("app", "list"), r"waiting .* no worker\n")
        self.assertEqual(sum(self.series("waiting_actors")), 1)
        self.assertGreater(max(self.series("oldest_message_seconds")), 0)
        self.cluster.wait_ready()

        with worker:
            worker.finish("a", value=1)
            wait_until(lambda: sum(self.series("handler_runs_total", **runs)) == 1, "the count")
            self.assertEqual(self.findings(), [])
            self.assertEqual(self.series("workers"), [1] * 3)
            self.assertRegex(self.printed("app", "list"), r"waiting .* running; workers: 1\n")

        self.send("a")
        wait_until(self.findings, "the finding")
        ctl_json(self.cluster.endpoints(), "app", "remove", "waiting", "--yes")
        wait_until(lambda: not any('"waiting"' in name for node in self.cluster.nodes
                                   for name in app_series(node)), "no series of the app")
        self.assertEqual(self.findings(), [])

    def test_a_type_that_no_worker_serves_is_a_finding(self) -> None:
        self.app, app = "split", described(1)
        app["actors"] = {**app["actors"], "Other": {}}
        worker = ScriptedWorker(self.cluster.nodes[1], self.app, "w", app)
        worker.query = "&types=Missing"
        with self.assertRaisesRegex(AssertionError, "no type Missing"):
            worker.exchange()
        worker.query = "&types=Other"
        worker.exchange()
        self.assertNotIn("filters_types", worker.request("PUT", "", app))
        self.assertTrue(worker.request("PUT", "?filters_types=true", app)["filters_types"])
        with worker:
            wait_until(lambda: set(self.series("type_workers", type="Other")) == {1}
                       and set(self.series("type_workers", type="Counter")) == {0}, "the worker")
            self.send("a")
            wait_until(lambda: "served the type Counter" in self.printed("doctor"), "the finding")
            self.assertEqual(sum(self.series("worker_waits", type="Counter")), 1)
            worker.query = ""
            worker.item("a")
            self.assertEqual(sum(self.series("worker_waits", type="Counter")), 0)
            self.assertEqual(sum(self.series("worker_demand", type="Counter")), 1)
            worker.finish("a", value=1)

    def test_troupectl_and_the_metrics_show_workers_and_their_turns(self):
        name = "web-1 \x1b[2J"
        with self.register("busy", name) as worker:
            for key in "abc":
                self.send(key)
                worker.item(key)
            worker.finish("b", retry_ms=3_600_000)
            worker.finish("c", value=1)

            def settled():
                app = ctl_json(self.cluster.endpoints(), "app", "workers", "busy")
                return app["running_turns"] == 1 and app["retried_actor"] and app

            shown = wait_until(settled, "one running turn")
            self.assertEqual(shown["workers"],
                             [{"name": name, "version": 1, "node": 2, "running_turns": 1,
                               "problem": None}])
            turn, = shown["turns"]
            self.assertEqual((turn["actor"], turn["handler"], turn["worker"]),
                             ({"type": "Counter", "key": "a"}, "add", name))
            text = self.printed("app", "workers", "busy")
            self.assertRegex(text, r"Counter/a +add +[\d.]+ s +\d+ +" + re.escape(r"web-1 \x1B[2J"))
            self.assertIn("retried longest: Counter/b", text)
            self.assertNotIn("\x1b", text)
            self.assertEqual(sum(self.series("running_turns")), 1)
            self.assertEqual(sum(self.series("retrying_actors")), 1)
            self.assertGreater(sum(self.series("turn_seconds_total")), 0)
        wait_until(lambda: sum(self.series("turns_lost_total")) > 0, "the lost turn")
        self.assertEqual(ctl(self.cluster.endpoints(), "app", "workers", "other").returncode, 1)

    def test_a_send_whose_handler_throws_is_shown_and_then_kept_as_a_dead_letter(self):
        def listed(name):
            return ctl_json(self.cluster.endpoints(), "app", name, "throwing")["items"]

        with self.register("throwing") as worker:
            self.send("a")
            self.assertIs(worker.item("a")["async"], True)
            worker.finish("a", retry_ms=100, error="reset")
            paused, = wait_until(lambda: listed("paused"), "the pause")
            self.assertEqual(paused["pause"]["reason"], "exception")
            self.assertIn("the handler threw: reset",
                          self.printed("actor", "show", "throwing", "Counter", "a"))

            worker.finish("a", reject="closed")
            letter, = wait_until(lambda: listed("dead-letters"), "the dead letter")
            self.assertEqual((letter["kind"], letter["can_retry"]), ("call", True))
            self.assertEqual(listed("paused"), [])
            self.printed("app", "retry", "throwing", "--all")
            self.assertEqual(worker.item("a")["params"], {"by": 1})
            worker.finish("a", value=1)

    def test_a_trace_reaches_the_worker_and_continues_through_its_sends(self):
        header = traceparent()
        add = {"name": "add", "params": {"by": 1}}
        to = {"type": "Counter", **add}
        with self.register("traced") as worker:
            self.send("a", traceparent=header)
            parents = [worker.item("a")["traceparent"]]
            worker.finish("a", value=1, actions=[{"do": "request", "key": "b", "tag": "t", **to}])
            parents.append(worker.item("b")["traceparent"])
            worker.finish("b", value=1)
            parents.append(worker.item("a")["traceparent"])
            worker.finish("a", actions=[{"do": "set_timer", "timer": "t", "after_ms": 1, **add}])
            parents.append(worker.item("a")["traceparent"])
            worker.finish("a", reject="enough")
            self.assertEqual({parent[:36] for parent in parents}, {header[:36]})

            def logged():
                found = [span for node in self.cluster.nodes for span in spans(node, header)]
                return found if any(span[2].endswith("rejected") for span in found) else None

            parent_of = {span: parent for span, parent, _ in wait_until(logged, "the last span")}
            chain = [parent[36:52] for parent in parents]
            self.assertEqual(chain[0], CALLER)
            self.assertEqual([parent_of[span] for span in chain[1:]], chain[:-1])

            unsampled = traceparent("00")
            self.send("c", traceparent=unsampled)
            worker.finish("c", value=1, actions=[{"do": "send", "key": "d", **to}])
            self.assertEqual(worker.item("d")["traceparent"], unsampled)
