"""The console's overview of a cluster with apps, and GET /admin/v1/activity behind it."""

import json
import re
import unittest

from browser import Browser
from console_actors_test import MARKUP, ActorsCase
from console_case import PHONE, SCREENSHOTS, label
from sharded_cluster import ShardedCluster
from waiting import wait_until

ACTIVITY = "/admin/v1/activity"
EVENTS_MAX = 20
FIRST_APP = ".overview tbody tr:first-child"
# Two responses 2 s apart, in which node 1 gets 200 calls and node 2 has restarted.
REPLACE_ACTIVITY = """
const text = arguments[0];
const totals = (calls, errors, backlog) => ({ calls, errors, backlog });
const node = (id, uptime_ms, total) => ({ id, uptime_ms, total, apps: {},
  writes: total.calls.map((count, at) => (at === 0 ? count / 2 : 0)), events: [
  { kind: "repaired", time_ms: id, last_ms: 9000, value: "tenant", subjects: [], count: 90 },
  { kind: "command", time_ms: id, value: text, subjects: [text], count: 1 },
  { kind: "disconnect", time_ms: id, value: "3", subjects: [], count: 1 },
  { kind: "of_a_newer_release", time_ms: id, value: "", subjects: [], count: 1 }] });
let turn = 0;
const fetchFromNode = window.fetch;
window.fetch = async (target, ...more) => {
  if (!/admin.v1.activity$/.test(target)) return fetchFromNode(target, ...more);
  if (window.hasNoActivity) {
    return new Response("", { status: 404, headers: { Server: "troupe" } });
  }
  ++turn;
  return Response.json({ time_ms: 180_000, bounds_ms: [10, 20], missing: [3], nodes: [
    node(1, 2000 * turn, totals([100 * turn, 100 * turn, 0], 6 * turn, 5)),
    node(2, 100, totals([9000 * turn, 0, 0], 0, 2))] });
};
"""


class ConsoleOverviewTest(ActorsCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ShardedCluster(3, zones="abc", server="sample_app"))
        cls.cluster.start()
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self):
        super().setUp()
        self.browser.open("about:blank")

    def totals(self, app=None):
        """The calls and errors of all nodes."""
        nodes = self.node.get_json(ACTIVITY)["nodes"]
        found = [node["apps"][app] if app else node["total"] for node in nodes]
        return sum(sum(each["calls"]) for each in found), sum(each["errors"] for each in found)

    def events(self, kind):
        own = self.node.get_json(ACTIVITY)["nodes"][0]
        return [event for event in own["events"] if event["kind"] == kind]

    def figures(self):
        return self.browser.text(".graphs b").split("\n")

    def test_calls_to_any_node_count_for_their_app_and_the_cluster(self):
        before = [self.totals(app)[0] for app in (None, "sample", "shipping")]
        for self.node in self.cluster.nodes:
            self.call("counted", "load")
        self.ask("PUT", "/kv/v1/counted", "1")
        self.ask("GET", "/actors/v1/sample/box/counted/events")
        self.ask("GET", "/admin/v1/apps")
        after = [self.totals(app)[0] for app in (None, "sample", "shipping")]
        self.assertEqual([new - old for old, new in zip(before, after)], [4, 3, 0])

    def test_a_failed_effect_is_an_error_of_its_app(self):
        run = "/actors/v1/shipping/shipment/late"
        self.ask("POST", f"{run}/start", '{"fault": "timeout"}')
        self.ask("POST", f"{run}/approve", "{}")
        wait_until(lambda: self.totals("shipping")[1] == 1, "the error")
        self.assertEqual(self.totals("sample")[1], 0)
        wait_until(lambda: json.loads(self.ask("POST", f"{run}/status"))["phase"] == "stuck",
                   "the stuck run")
        self.ask("POST", f"{run}/resume")

    def test_only_the_latest_successful_commands_are_kept_without_their_parameters(self):
        paths = [f"/admin/v1/apps/sample/{how}-actor" for how in ("pause", "resume")]
        for _ in range(EVENTS_MAX):
            for path in paths:
                self.ask("POST", f"{path}?type=box&key=secret")
        self.ask("POST", f"{paths[1]}?type=box&key=secret")
        self.ask("POST", "/admin/v1/apps/absent/start", status=404)
        commands = self.events("command")
        self.assertEqual({event["value"] for event in commands}, {f"POST {path}" for path in paths})
        self.assertEqual(len(commands), EVENTS_MAX)
        self.assertEqual(commands[-1]["count"], 2)
        self.assertEqual(len(self.events("start")), 1)

    def test_rates_and_changes_are_derived_from_the_nodes_reports(self):
        browser = self.browser
        self.go("start")
        browser.wait_text("main", label("changes"))
        browser.run(REPLACE_ACTIVITY, MARKUP)
        wait_until(lambda: self.figures() == ["25 /s", "9.9 ms", "100 /s", "19.8 ms", "3 /s", "7"],
                   "the figures")
        # The loss of the missing node is listed before the later repairs.
        self.assertRegex(browser.text(".changes"), "(?s)^" + label("change.disconnect", node=3)
                         + ".*" + label("change.repaired", count=180, kind="tenant"))
        self.assertIn(label("start.missing", nodes="node 3"), browser.text("main"))
        self.assertEqual(browser.text(".changes code").split("\n"), [MARKUP] * 2)
        self.assertEqual(browser.text("[data-kind=disconnect] .dim").split("\n"),
                         [label("change.seenBy", nodes="node 1, node 2"), "3 min ago"])
        self.assertIsNone(browser.run("return document.querySelector('main img')"))
        browser.resize(*PHONE)
        self.assertLessEqual(self.overflow_px(), 0)
        browser.run("window.hasNoActivity = true")
        browser.wait_text("main", label("start.noActivity"))
        self.assertEqual(self.figures(), ["–"] * 6)

    def test_the_page_of_an_app_names_the_missing_node(self):
        self.call("listed", "record")
        self.go("app/sample?key=listed")
        self.browser.wait_text(".actors table", "box/listed")
        self.browser.run(REPLACE_ACTIVITY, "")
        self.browser.wait_text("main", label("start.missing", nodes="node 3"))

    def points(self):
        return self.browser.run("return document.querySelector('.graph path')"
                                "?.getAttribute('d')?.split('L').length ?? 0")

    def call_until_drawn(self, more_points):
        points = self.points() + more_points

        def is_drawn():
            self.call("busy", "record")
            if SCREENSHOTS:
                self.ask("POST", "/actors/v1/shipping/depot/main/route")
            return (self.points() >= points
                    and re.match("[1-9]", self.browser.text(f"{FIRST_APP} b")))

        wait_until(is_drawn, "calls in the graphs")

    def screenshot_with_calls(self, name, more_points):
        if SCREENSHOTS:
            self.call_until_drawn(more_points)
            self.screenshot(name)

    def test_a_cluster_shows_its_zones_calls_elections_and_a_restart(self):
        browser, cluster = self.browser, self.cluster
        self.go("start")
        browser.wait_text(".verdict", label("start.nodes", count=3, all=3))
        version = self.node.get_json("/admin/v1/node")["version"]
        self.assertRegex(browser.text(".placed"), rf"(?s)Zone a\s+node 1\s+{version}.*Zone c")
        browser.wait_text("[data-kind=version]", "shipping")

        lost = cluster.node(3)
        cluster.transfer("sample", cluster.node(2))  # so that the next transfer sends a command
        cluster.transfer("sample", lost)
        browser.wait_text(".changes", "POST /admin/v1/groups/sample/transfer")
        wait_until(lambda: any(
            (node["id"], event["kind"], event["value"]) == (3, "election", "2")
            and "sample" in event["subjects"]
            for node in self.node.get_json(ACTIVITY)["nodes"] for event in node["events"]),
            "the transfer")
        browser.wait_text("[data-kind=election]", "Node 3 won")
        lost.kill()
        browser.wait_text(".node[data-state=down]", "node 3")
        browser.wait_text(".changes", label("change.disconnect", node=3))
        browser.wait_text("main", label("start.missing", nodes="node 3"))
        self.screenshot_with_calls("outage", 12)
        lost.start()
        cluster.wait_ready()
        browser.wait_text(".changes", label("change.reconnect", node=3))
        browser.wait_text(".changes", label("change.start", node=3))

        self.call_until_drawn(1)
        self.screenshot_with_calls("overview", 8)
        browser.click("header button", "中文")
        self.addCleanup(browser.run, "localStorage.clear()")
        browser.wait_text(".changes", label("change.start", "chinese", node=3))
        self.screenshot_with_calls("overview-chinese", 15)


if __name__ == "__main__":
    unittest.main()
