"""Checked starts and signals, a start with a signal, and errors in troupectl, on three nodes."""

import concurrent.futures
import json
import unittest
from typing import Any

from cluster import Cluster
from ctl import ctl
from levels import wait_for_level
from scripted_worker import TURNS, ScriptedWorker
from waiting import PATIENCE_S, wait_until


def fields(**types: object) -> dict[str, Any]:
    return {name: {"type": each} for name, each in types.items()}


TIME, TEXT = {"optional": "int64"}, {"optional": "string"}
EVENT = fields(phase="string", error="string")
WAIT = fields(number="uint32", kind="string", name="string", target="string", due_ms=TIME)
APP = {
    "live_runs": True, "shards": 2,
    "structs": {
        "Event": EVENT, "Wait": WAIT,
        "Step": WAIT | fields(state="string", started_ms="int64", ended_ms=TIME, error="string",
                              arguments=TEXT, result=TEXT, truncated="bool"),
        "Page": fields(input=TEXT, steps={"list": {"struct": "Step"}}, next={"optional": "uint32"}),
        "Status": EVENT | fields(result=TEXT, version="uint32", started_ms=TIME, ended_ms=TIME,
                                 cancel_requested="bool", steps="uint32", queued_signals="uint32",
                                 waiting_for={"list": {"struct": "Wait"}})},
    "actors": {"order": {
        "is_workflow": True, "event": {"struct": "Event"}, "indexes": ["phase"],
        "fields": EVENT | fields(version="uint32"),
        "handlers": {
            "start": {"kind": "api", "params": fields(count="int32")},
            "pay": {"kind": "api", "params": fields(count="int32")},
            "cancel": {"kind": "api"}, "resume": {"kind": "api"},
            "status": {"kind": "query", "result": {"struct": "Status"}},
            "steps": {"kind": "query", "result": {"struct": "Page"},
                      "params": {"from": {"type": "uint32", "default": 1}}}}}}}


class RunRequestsTest(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.start()
        wait_for_level(cls.cluster.nodes)

    def setUp(self) -> None:
        self.app = self._testMethodName.removeprefix("test_")[:40]
        self.worker = ScriptedWorker(self.cluster.nodes[0], self.app, "w", APP)

    def send(self, method: str, target: str, body: object, key: str = "") -> Any:
        client = self.cluster.nodes[-1].client()
        try:
            return client.request(method, target, json.dumps(body),
                                  {"Idempotency-Key": key} if key else {})
        finally:
            client.close()

    def call(self, path: str, body: object = None, key: str = "") -> Any:
        target = f"/actors/v1/{self.app}/order/{path}?timeout_ms={PATIENCE_S * 1000}"
        return self.send("POST", target, body, key)

    def serve_checks(self) -> None:
        """As a full worker that rejects negative counts."""
        request = {"worker": "w", "registration": self.worker.registration, "own_runs": True,
                   "wait_ms": 200}
        for turn in self.worker.request("POST", TURNS + "&check=order", request)["turns"]:
            [item] = turn["items"]
            self.assertEqual(item["kind"], "check")
            is_valid = item["params"]["count"] >= 0
            result = {} if is_valid else {"reject": "is negative", "code": "invalid_argument"}
            self.worker.exchange(finished=[{"id": turn["id"], "results": [result]}])

    def checked_status(self, path: str, body: object, key: str = "") -> Any:
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            response = pool.submit(self.call, path, body, key)
            while not response.done():
                self.serve_checks()
            return response.result().status

    def test_an_invalid_start_or_signal_stores_nothing(self) -> None:
        good, bad = {"count": 1}, {"count": -1}
        self.assertEqual(self.call("unchecked/start", bad, "first").status, 200)
        wait_until(lambda: self.checked_status("unchecked/start", bad) == 400, "the worker")
        self.assertEqual(self.checked_status("unchecked/start", bad, "first"), 200)
        self.assertEqual(self.checked_status("a/start", bad, "second"), 400)
        for path, body, status in [("start", bad, 400),
                                   ("start.pay", {"input": bad, "signal": good}, 400),
                                   ("start.pay", {"input": good, "signal": bad}, 400),
                                   ("start.pay", {"inputs": good}, 400),
                                   ("start.cancel", {}, 400),
                                   ("pay", good, 422),
                                   ("start.pay", {"input": good, "signal": good}, 200),
                                   ("pay", bad, 400)]:
            self.assertEqual(self.checked_status("a/" + path, body), status, (path, body))
        self.assertEqual(self.call("a/status").json()["queued_signals"], 1)

    def test_a_start_says_whether_it_has_begun_a_run(self) -> None:
        order = {"count": 1}
        self.assertEqual(self.call("a/start", order, "first").json(), {"started": True})
        self.assertEqual(self.call("a/start", order, "first").json(), {"started": True})
        self.assertEqual(self.call("a/start", order).json(), {"started": False})
        self.assertEqual(self.call("a/start.pay", {"input": order}).json(), {"started": False})
        other = self.call("a/start.pay", {"input": {"count": 2}})
        self.assertEqual((other.status, other.json()["reason"]), (422, "run_exists"))
        start = ("workflow", "start", self.app, "order", "b")
        self.assertIn(b"began a new run; ", ctl(self.cluster.endpoints(), *start).stdout)
        self.assertIn(b"began no new run; ", ctl(self.cluster.endpoints(), *start).stdout)

    def test_the_export_has_a_child_that_its_parent_may_still_undo(self) -> None:
        self.call("parent/start")
        children = [{"kind": "step", "step": number, "do": "child", "name": "order",
                     "type": "order", "key": key} for number, key in enumerate(("held", "done"), 1)]
        end = {"kind": "end", "phase": "completed", "value": "x"}
        records = {"parent": [{"kind": "options", "text": '{"cancellation":"strict"}'}, *children],
                   "held": [end | {"has_undo": True}], "done": [end]}

        def have_children_completed() -> bool:
            for turn in self.worker.exchange(capacity=3, wait_ms=200)["turns"]:
                append = {"position": turn["run"]["position"],
                          "records": records.pop(turn["key"], [])}
                self.worker.exchange(finished=[{"id": turn["id"], "append": append}])
            return all(self.call(f"{key}/status").json()["phase"] == "completed"
                       for key in ("held", "done"))

        wait_until(have_children_completed, "the children")
        lines = ctl(self.cluster.endpoints(), "workflow", "export", self.app).stdout.splitlines()
        self.assertEqual({run["key"]: run.get("held") for run in map(json.loads, lines)},
                         {"parent": None, "held": True})

    def test_a_start_that_reuses_a_key_begins_one_run(self) -> None:
        def begins(path: str, body: object, key: str) -> Any:
            return self.call("a/" + path, body, key).json()["started"]

        order = {"count": 1}
        self.assertEqual(self.call("a/start-again", order).status, 400)
        self.assertIs(begins("start-again", order, "first"), True)
        self.assertIs(begins("start-again", order, "second"), False)
        ctl(self.cluster.endpoints(), "workflow", "terminate", self.app, "order", "a")
        self.assertIs(begins("start-again", order, "first"), True)
        self.assertEqual(self.call("a/status").json()["phase"], "failed")
        self.assertIs(begins("start-again.pay", {"input": order, "signal": order}, "third"), True)
        status = self.call("a/status").json()
        self.assertEqual((status["phase"], status["queued_signals"]), ("running", 1))

    def test_a_workflow_with_a_run_cannot_be_removed(self) -> None:
        without = {"version": 2, "shards": 2, "actors": {"Other": {}}}
        early = ScriptedWorker(self.cluster.nodes[-1], self.app, "early", without)
        self.call("a/start")  # in shard 1, so shard 0 alone would accept the version
        request = {"worker": "early", "registration": early.registration, "capacity": 1}
        wait_until(lambda: self.send("POST", early.path + "/turns", request).status == 409,
                   "the end of the registration")
        rejected = self.send("PUT", "/workers/v1/" + self.app, without)
        self.assertEqual(rejected.status, 400)
        self.assertIn("order/a", rejected.json()["message"])

    def test_troupectl_shows_a_stack_as_indented_text(self) -> None:
        self.call("a/start")
        [turn] = wait_until(lambda: self.worker.exchange(capacity=1, wait_ms=200)["turns"], "a run")
        end = {"kind": "end", "phase": "stuck", "error": "fetch failed\ncaused by: \x1b[2Jreset"}
        append = {"position": turn["run"]["position"], "records": [end]}
        self.worker.exchange(finished=[{"id": turn["id"], "append": append}])
        wait_until(lambda: self.call("a/status").json()["phase"] == "stuck", "the append")
        shown = ctl(self.cluster.endpoints(), "workflow", "show", self.app, "order", "a").stdout
        self.assertIn(b"error: fetch failed\n    caused by: ", shown)
        self.assertNotIn(b"\x1b", shown)
        listed = ctl(self.cluster.endpoints(), "workflow", "list", self.app, "order").stdout
        self.assertIn(b"fetch failed\n", listed)
