"""An operator follows and controls the workflow of sample_app.cpp with troupectl."""

import json
import unittest

from actor_operations_test import wait_for_level_3
from sharded_cluster import ShardedCluster
from waiting import wait_until

APP = "shipping"


class WorkflowCommandsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ShardedCluster(3, server="sample_app"))
        cls.cluster.start()
        wait_for_level_3(cls.cluster)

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

    def test_a_mistake_is_named(self):
        for words, named in [(("workflow", "show", APP, "shipment", "nobody"), "no run"),
                             (("workflow", "cancel", APP, "depot", "main"), "no workflow depot"),
                             (("workflow", "list", APP, "shipment", "--phase", "done"), "done"),
                             (("actor", "list", APP, "shipment", "--where", "error=x"), "error"),
                             (("actor", "list", APP, "shipment", "--where", "phase"), "FIELD=")]:
            with self.subTest(words):
                result = self.cluster.try_ctl(*words)
                self.assertNotEqual(result.returncode, 0)
                self.assertIn(named, result.stderr.decode())
