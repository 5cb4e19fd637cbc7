"""An operator follows and controls the workflow of sample_app.cpp with troupectl."""

import json
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

from actor_routes_test import AUTH
from cluster import Cluster
from ctl import ctl
from levels import wait_for_level
from metrics_test import scraped
from programs import program
from sharded_cluster import ShardedCluster
from waiting import wait_until

APP = "shipping"
RUNS = f"/actors/v1/{APP}/shipment"


def ask(node, method, target, body=None, **headers):
    client = node.client()
    try:
        return client.request(method, target, body, headers)
    finally:
        client.close()


class WorkflowCommandsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ShardedCluster(3, server="sample_app"))
        cls.cluster.start()
        wait_for_level(cls.cluster.nodes)

    def workflow(self, command, *more):
        return self.cluster.ctl("workflow", command, APP, "shipment", *more)

    def keys(self, *options):
        listed = self.cluster.ctl_json("workflow", "list", APP, "shipment", *options)
        return [run["key"] for run in listed["runs"]]

    def wait_shown(self, key, text):
        wait_until(lambda: text in self.workflow("show", key), text)

    def findings(self):
        verdict = self.cluster.nodes[0].get_json("/admin/v1/health")
        return [finding["kind"] for finding in verdict["findings"]]

    def test_a_stuck_run_is_a_finding_until_it_is_resumed(self):
        self.workflow("start", "a/1", json.dumps({"item": "lamp", "fault": "timeout"}))
        self.wait_shown("a/1", "waiting for: signal approve")
        self.assertIn("sent signal approve; shipment/a/1 is ",
                      self.workflow("signal", "a/1", "approve", '{"by":"ann"}'))
        self.wait_shown("a/1", "phase: stuck")
        self.assertIn("resume repeats: step 5 (effect dispatch)\n", self.workflow("show", "a/1"))
        self.assertEqual(self.keys("--phase", "stuck"), ["a/1"])
        self.assertIn("step 5 (effect dispatch)", self.workflow("list", "--prefix", "a/"))
        wait_until(lambda: "workflow_stuck" in self.findings(), "the finding")
        advised = self.cluster.ctl_json("workflow", "list", APP, "--phase", "stuck")["runs"]
        self.assertEqual([(run["type"], run["key"]) for run in advised], [("shipment", "a/1")])

        self.workflow("resume", "a/1")
        self.wait_shown("a/1", 'result: "box of lamp, approved by ann"')
        shown = self.cluster.ctl_json("workflow", "show", APP, "shipment", "a/1")
        self.assertEqual([step["kind"] for step in shown["steps"]],
                         ["call", "effect", "signal", "sleep", "effect"])
        self.assertEqual(self.keys("--phase", "stuck"), [])
        wait_until(lambda: "workflow_stuck" not in self.findings(), "the end of the finding")
        self.assertNotIn("dead_letters", self.findings())

    def test_runs_are_cancelled_and_listed_by_prefix_and_phase(self):
        for key in ("b1", "b2", "c1"):
            self.workflow("start", key, '{"item":"desk"}')
            self.wait_shown(key, "waiting for: signal approve")
        self.assertIn("requested cancellation; shipment/b2 is failed",
                      self.workflow("cancel", "b2"))
        self.assertEqual(self.keys("--prefix", "b"), ["b1", "b2"])
        self.assertEqual(self.keys("--prefix", "b", "--limit", "1"), ["b1"])
        self.assertEqual(self.keys("--prefix", "b", "--phase", "running"), ["b1"])
        listed = self.cluster.ctl_json("actor", "list", APP, "shipment", "--where", "phase=failed",
                                       "--states")
        self.assertEqual((listed["keys"], listed["states"][0]["phase"]), (["b2"], "failed"))
        self.assertEqual(self.cluster.ctl_json("actor", "list", APP, "shipment", "--prefix", "z"),
                         {"keys": []})

    def test_a_status_query_waits_for_the_end_of_a_run_that_starts_later(self):
        node = self.cluster.nodes[1]
        self.assertNotIn("Preference-Applied", ask(node, "POST", f"{RUNS}/w/status").headers)
        early = ask(node, "POST", f"{RUNS}/w/status", Prefer="exact-json, wait=0")
        self.assertEqual((early.headers["Preference-Applied"], early.json()["phase"]),
                         ("wait=0", ""))
        self.assertEqual(ask(node, "POST", f"{RUNS}/w/status", Prefer="wait=soon").status, 400)

        def wait_for(key, *then):
            waiting = f'troupe_app_waiting_polls{{app="{APP}"}} 1'
            with ThreadPoolExecutor() as pool:
                held = pool.submit(ask, node, "POST", f"{RUNS}/{key}/status", Prefer="wait=999")
                wait_until(lambda: waiting in scraped(node), "the poll")
                for command, *more in then:
                    self.workflow(command, key, *more)
                self.assertEqual(held.result().headers["Preference-Applied"], "wait=50")
                return held.result().json()

        ended = wait_for("w", ["start", '{"item":"cup"}'], ["signal", "approve", '{"by":"ann"}'])
        self.assertEqual(ended["result"], "box of cup, approved by ann")
        self.assertEqual(ask(node, "POST", f"{RUNS}/w/status", Prefer="wait=60").json(), ended)
        self.assertEqual(wait_for("w2", ["start"], ["delete"])["phase"], "")

    def test_a_retried_effect_shows_its_error_until_its_run_is_deleted(self):
        self.workflow("start", "p", '{"item":"piano"}')
        self.wait_shown("p", "attempts: no box is large enough")
        self.assertIn("deleted shipment/p", self.workflow("delete", "p"))
        self.assertEqual(self.keys("--prefix", "p"), [])

    def test_a_key_is_reused_and_a_pause_and_a_missing_actor_are_shown(self):
        self.workflow("start", "r", '{"item":"cup"}')
        self.workflow("terminate", "r")
        again = ("start", APP, "shipment", "r", '{"item":"mug"}', "--reuse-key")
        self.assertIn("began a new run", self.cluster.ctl("workflow", *again))
        self.assertIn("began no new run", self.cluster.ctl("workflow", *again))
        self.assertIs(self.cluster.ctl_json("workflow", *again)["started"], False)
        self.workflow("terminate", "r")
        self.assertIs(self.cluster.ctl_json("workflow", *again)["started"], True)
        self.wait_shown("r", "waiting for: signal approve")
        self.assertIn("mug", self.workflow("show", "r"))
        self.assertNotIn("paused: ", self.workflow("show", "r"))
        self.cluster.ctl("actor", "pause", APP, "shipment", "r")
        self.assertIn("paused: ", self.workflow("show", "r"))
        self.cluster.ctl("actor", "resume", APP, "shipment", "r")
        self.workflow("delete", "r")
        output = self.cluster.ctl("actor", "delete", APP, "depot", "typo")
        self.assertIn("there is no actor", output)

    def test_runs_are_selected_by_version_and_time_and_changed_in_pages(self):
        node = self.cluster.nodes[2]
        keys = [f"m{number:02}" for number in range(30)]
        for key in keys + ["n"]:
            self.assertEqual(ask(node, "POST", f"{RUNS}/{key}/start", "{}").status, 200)
        runs = node.get_json(f"{RUNS}?runs=list&prefix=m")["runs"]
        self.assertEqual([run["key"] for run in runs], keys)
        middle = runs[10]["started_ms"]
        for name, matches in [("after", middle.__le__), ("before", middle.__gt__)]:
            page = node.get_json(f"{RUNS}?runs=list&prefix=m&started_{name}_ms={middle}")
            self.assertEqual([run["key"] for run in page["runs"]],
                             [run["key"] for run in runs if matches(run["started_ms"])])
            local = datetime.fromtimestamp(middle / 1000, timezone(timedelta(hours=8)))
            self.assertEqual(self.keys("--prefix", "m", f"--started-{name}", local.isoformat()),
                             [run["key"] for run in page["runs"]])
        self.assertEqual(self.keys("--prefix", "m", "--version", "2"), [])
        self.assertEqual(self.keys("--prefix", "m", "--started-before", "1d"), [])
        self.assertEqual(self.keys("--prefix", "m", "--started-after", "2020-01-01", "--limit",
                                   "012"), keys[:12])

        page = ask(node, "POST", f"/admin/v1/apps/{APP}/terminate-runs?type=shipment&prefix=m"
                                 "&limit=4").json()
        self.assertEqual(page, {"count": 4, "failures": [], "interrupted": False, "next": "m04"})
        some = self.cluster.try_ctl("workflow", "terminate", APP, "--prefix", "m", "--limit", "6")
        self.assertEqual((some.returncode, some.stdout.decode().splitlines()), (1, [
            "runs terminated: 6",
            "not terminated: 4, such as shipment/m00: the run has already failed"]))
        self.assertEqual(
            self.cluster.ctl_json("workflow", "count", APP, "--prefix", "m")["counts"],
            [{"type": "shipment", "version": 1, "phase": phase, "count": count}
             for phase, count in [("failed", 10), ("running", 20)]])
        self.assertIn("runs asked to resume: 20",
                      self.workflow("resume", "--prefix", "m", "--phase", "running"))
        self.assertIn("runs cancelled: 20",
                      self.workflow("cancel", "--prefix", "m", "--phase", "running"))
        self.assertIn("runs deleted: 30", self.workflow("delete", "--prefix", "m"))
        self.assertEqual(self.keys("--prefix", "m"), [])
        self.assertIn("1 (active)", self.cluster.ctl("workflow", "versions", APP))
        self.assertIn("shipment/n is failed: an operator", self.workflow("terminate", "n"))
        self.workflow("delete", "n")

    def test_the_openapi_document_describes_waiting_for_runs_and_listing_them(self):
        node = self.cluster.nodes[0]
        paths = node.get_json(f"/actors/v1/{APP}/openapi.json")["paths"]

        def parameters(path, method):
            return {each["name"] for each in paths[path][method]["parameters"]}

        self.assertIn("Prefer", parameters(RUNS + "/{key}/status", "post"))
        self.assertNotIn("Prefer", parameters(RUNS + "/{key}/steps", "post"))
        self.assertEqual(parameters(RUNS, "get") - parameters(f"/actors/v1/{APP}/depot", "get"),
                         {"runs", "phase", "version", "started_after_ms", "started_before_ms"})
        self.workflow("start", "o")
        self.addCleanup(self.workflow, "delete", "o")
        page = paths[RUNS]["get"]["responses"]["200"]["content"]["application/json"]["schema"]
        for kind, name in [("list", "runs"), ("count", "counts")]:
            found = node.get_json(f"{RUNS}?runs={kind}&prefix=o")
            self.assertLessEqual(set(page["required"]), set(found))
            self.assertEqual(set(found[name][0]),
                             set(page["properties"][name]["items"]["properties"]))

    def test_a_route_for_runs_rejects_a_selection_that_it_would_ignore(self):
        for query in ("", "&all=false", "&all=true&phase=stuck", "&key=a&phase=stuck", "&prefix=",
                      "&phase=done", "&version=x", "&prefix=a&prefix=b", "&prefix=a&pahse=stuck"):
            with self.subTest(query):
                target = f"/admin/v1/apps/{APP}/delete-runs?type=shipment{query}"
                self.assertEqual(ask(self.cluster.nodes[0], "POST", target).status, 400)

    def test_a_mistake_is_named(self):
        for words, named in [(("workflow", "show", APP, "shipment", "nobody"), "no run"),
                             (("workflow", "cancel", APP, "depot", "main"), "no workflow depot"),
                             (("workflow", "delete", APP, "depot", "main"), "no workflow depot"),
                             (("workflow", "delete", APP, "shipment", "b"), "no run shipment/b"),
                             (("workflow", "delete", APP, "shipment"), "a filter or --all"),
                             (("workflow", "delete", APP, "--started-before", "2025-04-31"), "age"),
                             (("workflow", "list", APP, "shipment", "--phase", "done"), "done"),
                             (("actor", "list", APP, "shipment", "--where", "error=x"), "error"),
                             (("actor", "list", APP, "shipment", "--where", "phase"), "FIELD=")]:
            with self.subTest(words):
                result = self.cluster.try_ctl(*words)
                self.assertNotEqual(result.returncode, 0)
                self.assertIn(named, result.stderr.decode())


class RunPermissionsTest(unittest.TestCase):
    def test_a_held_status_and_a_list_of_runs_need_the_permission_to_read(self):
        cluster = self.enterContext(Cluster(1, AUTH))
        node, = cluster.nodes
        node.program = program("sample_app")
        cluster.start()

        def run(*words, **how):
            done = ctl(node.http_address, *words, **how)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout.decode().strip()

        run("user", "first-admin", stdin=b"open-sesame\n")
        admin = ("--token", run("login", "nacos", stdin=b"open-sesame\n"))
        run(*admin, "user", "add", "ann", stdin=b"her-secret\n")
        run(*admin, "role", "grant", "clerk", "ann")
        permission = ("clerk", f"@actor:{APP}:shipment/a*", "r")
        run(*admin, "permission", "grant", *permission)
        ann = {"Authorization": "Bearer " + run("login", "ann", stdin=b"her-secret\n")}

        def wait_for(key):
            return ask(node, "POST", f"{RUNS}/{key}/status", Prefer="wait=60", **ann)

        self.assertEqual(wait_for("b").status, 403)
        for query, status in [("list&prefix=a", 200), ("list", 403), ("count&prefix=b", 403)]:
            self.assertEqual(ask(node, "GET", f"{RUNS}?runs={query}", **ann).status, status, query)
        target = f"/admin/v1/apps/{APP}/cancel-runs?type=shipment&key=a1"
        self.assertEqual(ask(node, "POST", target, **ann).status, 403)

        def polls(count):
            line = f'troupe_app_waiting_polls{{app="{APP}"}} {count}\n'
            wait_until(lambda: line in scraped(node), f"{count} polls")

        for key, is_revoked in [("a1", False), ("a2", True)]:
            run(*admin, "workflow", "start", APP, "shipment", key)
            polls(0)
            with ThreadPoolExecutor() as pool:
                held = pool.submit(wait_for, key)
                polls(1)
                if is_revoked:
                    run(*admin, "permission", "revoke", *permission)
                run(*admin, "workflow", "cancel", APP, "shipment", key)
                self.assertEqual((held.result().status, held.result().json().get("phase")),
                                 (403, None) if is_revoked else (200, "failed"))
