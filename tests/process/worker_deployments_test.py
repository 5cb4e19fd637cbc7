"""Pins, activations and going back, and workers that change their node, on real servers."""

import contextlib
import itertools
import json
import tempfile
import unittest

from cluster import Cluster
from ctl import ctl, ctl_json
from levels import wait_for_level
from minimal_worker import described
from scripted_worker import ScriptedWorker
from waiting import wait_until


def with_audit():
    """Version 2, with another field and another handler."""
    app = described(2)
    counter = app["actors"]["Counter"]
    counter["fields"]["draft"] = {"type": "string"}
    counter["handlers"]["audit"] = {"kind": "api"}
    return app


def fields_of(**types: object) -> dict:
    return {name: {"type": each} for name, each in types.items()}


def with_payouts(version: int, shards: int) -> dict:
    """Has a workflow. Version 2 adds `approved` to a counter's payout."""
    app = described(1) if version == 1 else with_audit()
    app["actors"]["Counter"]["fields"]["payout"] = {"type": {"struct": "Payout"}}
    text, time = {"optional": "string"}, {"optional": "int64"}
    event = fields_of(phase="string", error="string")
    wait = fields_of(number="uint32", kind="string", name="string", target="string", due_ms=time)
    app["structs"] |= {
        "Payout": fields_of(to="string") | (fields_of(approved="bool") if version > 1 else {}),
        "Event": event, "Wait": wait,
        "Step": wait | fields_of(state="string", started_ms="int64", ended_ms=time, error="string",
                                 arguments=text, result=text, truncated="bool"),
        "Page": fields_of(input=text, steps={"list": {"struct": "Step"}},
                          next={"optional": "uint32"}),
        "Status": event | fields_of(
            result=text, version="uint32", started_ms=time, ended_ms=time, cancel_requested="bool",
            steps="uint32", queued_signals="uint32", waiting_for={"list": {"struct": "Wait"}})}
    app["actors"]["Flow"] = {
        "is_workflow": True, "event": {"struct": "Event"},
        "fields": event | fields_of(version="uint32"),
        "handlers": {**{name: {"kind": "api"} for name in ("start", "cancel", "resume")},
                     "status": {"kind": "query", "result": {"struct": "Status"}},
                     "steps": {"kind": "query", "result": {"struct": "Page"}}}}
    return app | {"shards": shards, "live_runs": True}


class RoundRobin:
    """Stands for a node, and gives each request to the next one."""

    def __init__(self, nodes):
        self.nodes = itertools.cycle(nodes)

    def client(self):
        return next(self.nodes).client()


class WorkerDeploymentsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.start()
        wait_for_level(cls.cluster.nodes)

    def request(self, method, target, body=None, headers=None):
        with contextlib.closing(self.cluster.nodes[0].client()) as client:
            return client.request(method, target, body, headers)

    def send(self, app, key, name="add"):
        body = json.dumps({"by": 1} if name == "add" else {})
        return self.request("POST", f"/actors/v1/{app}/Counter/{key}/{name}", body,
                            {"Prefer": "respond-async"}).status

    def ctl(self, *arguments):
        return ctl_json(self.cluster.endpoints(), *arguments)

    def refusal(self, *arguments):
        done = ctl(self.cluster.endpoints(), *arguments)
        self.assertEqual(done.returncode, 1)
        return done.stderr.decode()

    def wait_for_workers(self, app, count):
        wait_until(lambda: len(self.ctl("app", "workers", app)["workers"]) == count, "the workers")

    def state(self, app, key):
        return self.ctl("actor", "show", app, "Counter", key)["state"]

    def findings(self, app):
        found = self.request("GET", "/admin/v1/health").json()["findings"]
        return {each["kind"]: each for each in found if each["app"] == app}

    def test_a_pinned_app_switches_and_goes_back_only_when_an_operator_says_so(self):
        node = self.cluster.nodes[1]
        old = self.enterContext(ScriptedWorker(node, "shop", "old", described(1)))
        self.ctl("group", "pin", "shop", "1")
        self.assertIn("no worker of version 2", self.refusal("app", "activate", "shop", "2"))
        new = self.enterContext(
            ScriptedWorker(self.cluster.nodes[2], "shop", "new", with_audit()))
        self.wait_for_workers("shop", 2)
        self.assertEqual(self.send("shop", "a"), 202)
        old.finish("a", value=1, state={"count": 1})
        wait_until(lambda: new.exchange().get("active_version") == 1, "standing by")

        self.assertEqual(self.ctl("app", "activate", "shop", "2"),
                         {"version": 2, "previous": 1, "workers": 1, "pinned": True})
        self.assertIn("app activate shop 1", self.refusal("group", "pin", "shop", "1"))
        ScriptedWorker(node, "shop", "restarted", described(1))
        self.send("shop", "a")
        new.finish("a", value=2, state={"count": 2, "draft": "kept"})
        self.assertEqual(self.send("shop", "a", "audit"), 202)
        self.assertEqual(new.item("a")["name"], "audit")
        del new.turns["a"]

        self.assertIn("handler Counter.audit",
                      self.ctl("app", "activate", "shop", "1", "--dry-run")["lacks"])
        done = ctl(self.cluster.endpoints(), "--output", "json", "app", "activate", "shop", "1")
        self.assertIn(b"handler Counter.audit", done.stderr)
        self.assertEqual(json.loads(done.stdout)["previous"], 2)
        self.assertEqual(self.send("shop", "a", "audit"), 400)
        self.send("shop", "a")
        self.assertEqual(old.item("a")["name"], "add")
        self.assertEqual(old.turns["a"]["state_version"], 1)
        old.finish("a", value=3, state={"count": 3})
        wait_until(lambda: self.state("shop", "a")["count"] == 3, "the result")
        self.assertEqual(self.state("shop", "a")["draft"], "kept")
        held = wait_until(lambda: self.findings("shop").get("held_work"), "the finding")
        self.assertIn("handler Counter.audit", held["evidence"])
        self.assertEqual(self.ctl("app", "workers", "shop")["version"], 1)

        self.ctl("app", "activate", "shop", "2")
        self.assertEqual(new.item("a")["name"], "audit")
        history = self.ctl("app", "versions", "shop")["activations"]
        self.assertEqual([(each["version"], each["by"], each["worker"]) for each in history[1:]],
                         [(2, "operator", "new"), (1, "operator", "old"), (2, "operator", "new")])
        self.assertNotIn("superseded_by", old.exchange())
        self.ctl("group", "unpin", "shop")
        wait_until(lambda: old.exchange().get("superseded_by") == 2, "superseded")

    def test_held_items_and_runs_stay_held_through_a_restore_with_any_shard_count(self) -> None:
        def worker(version: int, shards: int) -> ScriptedWorker:
            return ScriptedWorker(self.cluster.nodes[0], "held", f"v{version}",
                                  with_payouts(version, shards))

        def assert_all_held(old: ScriptedWorker) -> None:
            wait_until(lambda: self.ctl("app", "workers", "held")["held_actors"] == 3, "held work")
            self.assertEqual(old.turns, {})

        payout = {"to": "ann", "approved": True}
        worker(1, 1)
        with worker(2, 1) as new:
            self.send("held", "edited")
            new.finish("edited", value=1, state={"payout": payout})
            wait_until(lambda: (self.state("held", "edited") or {}).get("payout") == payout,
                       "the result")
        new.exchange(leaving=True)
        self.assertEqual(self.send("held", "audited", "audit"), 202)
        self.assertEqual(self.request("POST", "/actors/v1/held/Flow/run/start", "{}").status, 200)
        self.ctl("app", "activate", "held", "1")
        with worker(1, 1) as old:
            self.send("held", "edited")
            old.finish("edited", value=1, state={"payout": {"to": "eve"}})
            assert_all_held(old)
        file = self.enterContext(tempfile.TemporaryDirectory()) + "/backup"
        self.ctl("backup", "--group", "held", file)

        for shards in (1, 2):
            self.ctl("app", "remove", "held", "--yes")
            worker(1, shards)
            self.ctl("restore", "--replace", "--group", "held", file)
            self.ctl("app", "start", "held")
            with worker(1, shards) as old:
                assert_all_held(old)
            with worker(2, shards) as new:
                self.ctl("app", "activate", "held", "2")
                wait_until(lambda: set(new.turns) == {"edited", "audited", "run"}, "the held work")
                self.assertEqual(new.turns["edited"]["state"]["payout"], payout)
                self.assertEqual(new.turns["run"]["run"]["version"], 2)

    def test_a_stray_version_is_recorded_and_can_be_undone_without_a_pin(self):
        node = self.cluster.nodes[1]
        ScriptedWorker(node, "stray", "production", described(1))
        with ScriptedWorker(node, "stray", "laptop", with_audit()):
            wait_until(lambda: self.ctl("app", "versions", "stray")["version"] == 2, "version 2")
            last = self.ctl("app", "versions", "stray")["activations"][-1]
            self.assertEqual((last["by"], last["worker"]), ("worker", "laptop"))
            rejected = self.request("PUT", "/workers/v1/stray", json.dumps(described(1))).json()
            self.assertEqual(rejected["code"], "superseded")
            self.assertIn("troupectl app activate stray 1", rejected["message"])

            self.assertEqual(self.ctl("app", "activate", "stray", "1")["workers"], 0)
            with ScriptedWorker(node, "stray", "production", described(1)) as production:
                self.send("stray", "a")
                production.finish("a", value=1)
            self.assertEqual(self.ctl("app", "versions", "stray")["version"], 1)

    def test_every_node_serves_a_worker_that_has_registered_on_one(self):
        ScriptedWorker(self.cluster.nodes[0], "spread", "first", described(1))
        wait_until(lambda: all(node.get_json("/admin/v1/apps/spread/versions")
                               for node in self.cluster.nodes), "the app on all nodes")
        with ScriptedWorker(RoundRobin(self.cluster.nodes), "spread", "w", described(1)) as worker:
            for key in "abc":
                self.send("spread", key)
                worker.finish(key, value=1, state={"count": 7})
                wait_until(lambda: self.state("spread", key) == {"count": 7}, "the result")

    def test_a_worker_whose_event_loop_is_blocked_is_named(self):
        worker = ScriptedWorker(self.cluster.nodes[0], "hung", "web-1", described(1))

        def finding():
            worker.request("POST", "/turns?blocked_ms=5000&blocked_at=shop.py:12",
                           {"worker": worker.name, "registration": worker.registration})
            return self.findings("hung").get("worker_hung")

        self.assertRegex(wait_until(finding, "the finding")["evidence"], "web-1 .* shop.py:12")
