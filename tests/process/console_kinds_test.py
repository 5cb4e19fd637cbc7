"""The console of a server with a kind: its page, the map during a failover, and many groups."""

import concurrent.futures
import re
import unittest
from collections.abc import Callable

from browser import Browser
from cluster import TAKES_NO_SHARE, Cluster, Node
from console_case import PHONE, SCREENSHOTS, WIDE, ConsoleCase, label
from console_health_test import REPLACE_VERDICT, finding, verdict
from sharded_cluster import REPORT_POLL_S, ShardedCluster
from waiting import wait_until

GROUPS = "/admin/v1/groups/"
OVERVIEW = "/admin/v1/overview"
FIXED_GROUPS = 2  # of examples/tenants
# By route, the largest response since the page was loaded, and how often the route was requested.
RESPONSES = """
const routes = {};
for (const { name, decodedBodySize } of performance.getEntriesByType("resource")) {
  const path = new URL(name).pathname;
  const [bytes, count] = routes[path] ?? [0, 0];
  if (!path.startsWith("/console/")) routes[path] = [Math.max(bytes, decodedBodySize), count + 1];
}
return routes;
"""


class KindCase(ConsoleCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self) -> None:
        self.token = None
        self.browser.resize(*WIDE)

    def begin(self, nodes: int, *flags: str) -> None:
        self.cluster = self.enterContext(ShardedCluster(nodes, server="tenants", flags=flags))
        self.addCleanup(self.browser.open, "about:blank")
        Cluster.start(self.cluster)  # there is no app to wait for
        self.node = self.cluster.nodes[0]

    def create(self, numbers: range) -> None:
        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            list(pool.map(lambda number: self.ask("PUT", f"{GROUPS}tenant:{number:04}"), numbers))

    def use_chinese(self) -> None:
        self.browser.click("header button", "中文")
        self.addCleanup(self.browser.run, "localStorage.clear()")

    def wait_count(self, key: str, count: int, language: str = "english") -> None:
        wanted = f"{count:,}\n{label(key, language)}"
        wait_until(lambda: re.search(f"(?m)^{wanted}$", self.browser.text("main .card")), wanted)

    def assert_fits_a_phone(self, name: str) -> None:
        self.screenshot(name)
        self.browser.resize(*PHONE)
        self.screenshot(f"{name}-phone")
        self.assertLessEqual(self.overflow_px(), 0)
        self.browser.resize(*WIDE)


class KindPageTest(KindCase):
    def wait_listed(self, *numbers: int, language: str = "english") -> None:
        wanted = [f"tenant:{number:04}" for number in numbers]
        wait_until(lambda: [row[0] for row in self.rows("groups", language)] == wanted, str(wanted))

    def test_groups_are_counted_listed_filtered_and_ranked(self) -> None:
        browser = self.browser
        self.begin(1)
        self.create(range(30))
        self.go("start")
        self.wait_count("groups.count", 30 + FIXED_GROUPS)
        browser.wait_text(".changes", label("change.created", count=30, kind="tenant"))
        self.assertNotIn(label("start.firstApp"), browser.text("main"))
        self.assertNotIn("PUT", browser.text(".changes"))

        def is_written(selector: str, pattern: str) -> bool:
            self.ask("POST", f"{GROUPS}tenant:0027/command", "x" * 1000)
            return bool(re.match(pattern, browser.text(selector)))

        wait_until(lambda: is_written(".graphs b", r"[1-9].* /s\n\d.* ms$"), "writes and latency")
        self.go("groups")
        self.wait_count("groups.led", 30 + FIXED_GROUPS)
        self.click_in_page("main table a", "tenant")
        self.wait_listed(*range(25))
        self.assertEqual(self.rows("groups")[0][1:3], [label("node", id=1), "1"])
        for ranking in ("kind.busiest", "kind.largest"):
            links = f"table[aria-label='{label(ranking)}'] a"
            wait_until(lambda links=links: is_written(links, "tenant:0027"), ranking)
        self.click_in_page("main nav button", label("page.next"))
        self.wait_listed(*range(25, 30))
        browser.type("main input", "001")
        self.wait_listed(1, *range(10, 20))
        self.assert_fits_a_phone("kind")

        self.use_chinese()
        self.wait_listed(1, *range(10, 20), language="chinese")
        browser.click("main option", label("groups.leaderless", "chinese"))
        browser.wait_text("main", label("groups.notFound", "chinese"))
        self.go("kind/<img src=x>")
        browser.wait_text("main .notice", "<img src=x>")
        self.assertIsNone(browser.run("return document.querySelector('main img')"))

    def test_a_group_is_created_and_only_that_group_is_removed(self) -> None:
        browser = self.browser
        self.begin(1)
        self.go("kind/tenant")
        browser.wait_text("main", label("kind.empty"))
        browser.click("main button", label("kind.create"))
        browser.type("dialog input", "0007")
        browser.click("dialog button[type=submit]")
        browser.wait_text(".calls", label("call.command"))
        browser.wait_text(".crumbs", "tenant")
        browser.run(REPLACE_VERDICT, verdict("critical", [
            finding("critical", "the factory threw", app="tenant", group="tenant:0007")]))
        self.click_in_page(".findings a", label("finding.kind", kind="tenant"))

        self.click_in_page("main td button", label("remove"))
        browser.wait_text("dialog", label("kind.removeTitle", name="tenant:0007"))
        self.ask("DELETE", GROUPS + "tenant:0007")
        self.ask("PUT", GROUPS + "tenant:0007")
        browser.click("dialog button[type=submit]")
        browser.wait_text("dialog .why", "tenant:0007")
        self.assertIsNotNone(self.node.group("tenant:0007"))
        browser.press("escape")
        self.wait_closed()

        self.click_in_page("main td button", label("remove"))
        browser.click("dialog button[type=submit]")
        browser.wait_text("main", label("kind.empty"))
        self.assertIsNone(self.node.group("tenant:0007"))

        self.create(range(1))
        self.go("group/tenant:0000")
        browser.wait_text(".calls", label("call.command"))
        self.ask("DELETE", GROUPS + "tenant:0000")
        browser.wait_text("main", label("group.none", name="tenant:0000"))
        self.assertNotIn(label("call.command"), browser.text("main"))


class MapTest(KindCase):
    def squares(self, role: str, node: Node | None = None) -> int:
        within = f"[data-node='{node.id}']" if node else "[data-node]"
        return self.browser.run("return document.querySelectorAll(arguments[0]).length",
                                f"{within} .square.{role}")

    def test_the_map_shows_leaders_move_and_replicas_being_rebuilt(self) -> None:
        browser = self.browser
        count = 300 if SCREENSHOTS else 60
        self.begin(5)
        self.cluster.enable_placement(repair_after="1s")
        self.create(range(count))
        self.cluster.wait_settled()
        self.cluster.ctl("placement", "pause")
        self.go("map")
        wait_until(lambda: self.squares("leads") == count + FIXED_GROUPS, "every leader")
        self.assertEqual(browser.text(".failover"), "")

        shares = self.node.get_json(OVERVIEW + "?of=tenant")["nodes"]
        share = max(shares[1:], key=lambda each: each["leaders"])
        lost, held = self.cluster.node(share["id"]), share["replicas"]
        lost.kill()
        browser.wait_text(".failover", label("failover.down", node=lost.id))
        browser.wait_text(".failover", label("failover.rebuilt", count=0, all=held))
        wait_until(lambda: re.search(label("failover.pause", pause=r"[\d.]+ m?s"),
                                     browser.text(".failover")), "the pause")
        wait_until(lambda: self.squares("leads") == count + FIXED_GROUPS, "every leader")
        self.assertEqual(self.squares("fails", lost), held + FIXED_GROUPS)
        self.assertRegex(browser.text(f"[data-node='{self.node.id}'] > p"), r"\d.*B$")
        self.assertEqual(browser.text(f"[data-node='{lost.id}'] > p"), "", "its size is unknown")
        wait_until(lambda: sum(map(int, browser.text(".gained").split())) >= share["leaders"],
                   "the leaders that other nodes gained")
        self.assert_fits_a_phone("map-down")

        self.cluster.ctl("placement", "resume")
        self.screenshot_during_repair()
        browser.wait_text(".failover", label("failover.rebuilt", count=held, all=held))
        wait_until(lambda: self.squares("fails") == FIXED_GROUPS, "only fixed groups miss one")
        self.assert_fits_a_phone("map-repaired")
        browser.type("main input", "tenant:0007")
        wait_until(lambda: browser.text(".holder .replica").split() == ["tenant:0007"] * 3,
                   "the replicas of one group")
        self.assertEqual(browser.text(".holder .replica.leads"), "tenant:0007")
        wait_until(lambda: lost.id in self.node.get_json(OVERVIEW + "?contains=kv")["groups"][0]
                   .get("learners", []), "the lost node is a learner of kv")
        self.go("map?name=kv")
        wait_until(lambda: browser.text(".holder .replica").split() == ["kv"] * 5, "the replicas")
        self.assertEqual(browser.text(f"[data-node='{lost.id}'] .replica.fails"), "kv")

        self.go("nodes")
        rows = wait_until(lambda: self.rows("nodes"), "the nodes")
        self.assertEqual([row[-1].split() for row in rows],
                         [[node.http_address, node.peer_address] for node in self.cluster.nodes])
        self.assertIn(label("node.lastSeen", time=""), rows[lost.id - 1][6])
        self.assertRegex("|".join(rows[0][3:7]),
                         r"^[1-9]\d+\|[1-9]\d*\|\d.*B of .*B\|\d+ (s|min)$")
        self.assert_fits_a_phone("nodes-down")
        self.go("start")
        browser.wait_text("main", label("start.whole"))
        browser.wait_text("main", label("groups.lostLearners", count=FIXED_GROUPS))
        browser.wait_text(".changes", label("change.repaired", count=held, kind="tenant"))
        self.assertIn(label("change.disconnect", node=lost.id),
                      browser.text(".changes li:first-child"))
        self.assert_fits_a_phone("overview-repaired")

        self.use_chinese()
        browser.wait_text(".changes",
                          label("change.repaired", "chinese", count=held, kind="tenant"))
        browser.click("header nav a", label("map", "chinese"))
        browser.wait_text(".failover", label("failover.rebuilt", "chinese", count=held, all=held))
        self.assert_fits_a_phone("map-chinese")
        lost.start()
        browser.wait_text(".failover", label("failover.back", "chinese", node=lost.id))

    def screenshot_during_repair(self) -> None:
        if SCREENSHOTS:
            wait_until(lambda: self.squares("arrives") > 0, "a replica being rebuilt")
            self.screenshot("map")

    def test_without_placement_the_groups_of_a_node_that_hangs_miss_a_replica(self) -> None:
        browser = self.browser
        self.begin(3)
        self.create(range(3))
        hung = self.cluster.nodes[2]
        self.cluster.transfer("tenant:0000", hung)
        hung.pause()
        self.go("map")
        browser.wait_text(".failover", label("failover.down", node=hung.id))
        browser.wait_text(".failover", label("failover.noPlacement"))
        wait_until(lambda: "tenant:0000" in browser.text(".holder .leads"), "a new leader")
        self.assertIn("tenant:0000", browser.text("[data-node='3'] .fails"))
        self.screenshot("map-hung")
        self.go("kind/tenant")
        self.wait_count("groups.missing", 3)
        self.assertEqual(browser.text("td .fails").split(), ["3"] * 3)
        self.go("start")
        self.wait_count("groups.missing", 3 + FIXED_GROUPS)
        self.assertNotIn(label("start.whole"), browser.text("main"))


class ManyGroupsTest(KindCase):
    FEW, MANY = 100, 1000
    # By page, the route that it requests with each refresh. A route adds to /metrics with its first
    # response, so the page that reads them is the last.
    PAGES = {"start": OVERVIEW, "map": OVERVIEW, "groups": OVERVIEW, "kind/tenant": OVERVIEW,
             "group/tenant:0000": "/admin/v1/activity", "nodes": OVERVIEW}
    # A replica that is woken stays awake for this long, so the next check finds it.
    QUIESCE_AFTER_MS = "5000"

    def awake(self) -> list[str]:
        """Of a sample: the group whose page is opened, listed groups, and others."""
        names = [f"tenant:{number:04}" for number in (0, 1, 20, self.FEW, self.MANY - 1)]
        return [name for name in names
                if not all(node["replica"]["quiesced"] for node in self.node.get_json(
                    f"/admin/v1/activity?group={name}")["nodes"] if node["replica"])]

    def largest_responses(self, check: Callable[[], None] = lambda: None) -> dict[str, int]:
        """In bytes, by page and route."""
        sizes = {}
        for page, route in self.PAGES.items():
            self.browser.open("about:blank")
            self.go(page)

            def has_refreshed(route: str = route) -> bool:
                count = self.browser.run(RESPONSES).get(route, [0, 0])[1]
                check()
                return count >= 2

            wait_until(has_refreshed, f"a refresh of {page}", poll_s=REPORT_POLL_S)
            for path, (size, _) in self.browser.run(RESPONSES).items():
                sizes[f"{page} {path}"] = size
        return sizes

    def test_no_response_grows_with_the_groups_and_no_page_wakes_one(self) -> None:
        self.begin(3, *TAKES_NO_SHARE, "--quiesce-after-ms", self.QUIESCE_AFTER_MS)
        self.create(range(self.FEW))
        few = self.largest_responses()
        self.create(range(self.FEW, self.MANY))
        wait_until(lambda: not self.awake(), "idle groups", poll_s=REPORT_POLL_S)
        many = self.largest_responses(lambda: self.assertEqual(self.awake(), []))
        for request, size in many.items():
            # One name for each new group would add 12 kB.
            self.assertLess(size, min(few.get(request, 0) + 6000, 200_000), request)
        self.ask("GET", f"{GROUPS}tenant:0001/query")
        self.assertEqual(self.awake(), ["tenant:0001"])


if __name__ == "__main__":
    unittest.main()
