"""The map during and after an outage states what has happened, and agrees with troupectl local."""

import concurrent.futures
import contextlib
import json
import re
import signal
import subprocess
import tempfile
import time
import types
import unittest

from browser import Browser
from cluster import KV, LOOPBACK, TAKES_NO_SHARE, Cluster, Node
from console_case import ConsoleCase, label
from ctl import ctl
from ctl_local_test import cluster_ports
from http_client import Client
from programs import program
from sharded_cluster import REPORT_POLL_S, ShardedCluster
from waiting import wait_until

OVERVIEW = "/admin/v1/overview"
TENANTS = 40
UNIT_MS = {"ms": 1, "s": 1000, "min": 60_000}
# The nodes learn of a hung one from their pings, and a long duration is rounded down to seconds.
ERROR_MS = 1000


def now_ms() -> float:
    return time.monotonic() * 1000


class OutageCase(ConsoleCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self) -> None:
        self.token = None

    def wait_nodes(self, bad: list[int], good: list[int]) -> None:
        """Until the row names exactly these nodes in red and in green."""
        def named(look: str) -> list[int]:
            titles = self.browser.text(f".failover li.{look} b")
            return [int(each) for each in re.findall(r"(?m)^Node (\d+)", titles)]

        wait_until(lambda: (named("bad"), named("good")) == (bad, good), f"nodes {bad}, {good}")

    def duration_ms(self, lead: str) -> float:
        """The first duration in the row that follows this text."""
        found = wait_until(lambda: re.search(rf"{lead}((?:[\d.]+ (?:ms|s|min)\b ?)+)",
                                             self.browser.text(".failover")), lead)
        return sum(float(count) * UNIT_MS[unit]
                   for count, unit in re.findall(r"([\d.]+) (\w+)", found[1]))

    def pause_ms(self) -> float:
        return self.duration_ms(label("failover.pause", pause=""))

    def count(self, selector: str) -> int:
        return int(self.browser.run("return document.querySelectorAll(arguments[0]).length",
                                    selector))


class ThreeNodesTest(OutageCase):
    def test_killed_and_removed_nodes_are_not_back(self) -> None:
        cluster = self.enterContext(Cluster(3))
        self.addCleanup(self.browser.open, "about:blank")
        cluster.start()
        self.node, second, third = cluster.nodes
        self.go("map")
        second.kill()
        third.kill()
        self.wait_nodes([2, 3], [])
        self.browser.wait_text(".failover", label("failover.noMajority"))
        self.ask("GET", "/admin/v1/outage?limit=x", status=400)

        second.start()
        self.wait_nodes([3], [2])
        third.start()
        self.wait_nodes([], [2, 3])
        cluster.wait_ready()
        third.kill()
        self.wait_nodes([3], [])
        done = ctl(f"{self.node.http_address},{second.http_address}", "member", "remove", "3")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.wait_nodes([], [])
        self.browser.wait_text(".failover", label("failover.removed", node=3))

    def test_requests_that_wait_for_a_hung_node_are_limited(self) -> None:
        cluster = self.enterContext(Cluster(3))
        cluster.start()
        node, _, hung = cluster.nodes

        def status(_: int) -> int:
            with contextlib.closing(node.client()) as client:
                return int(client.request("GET", "/admin/v1/outage").status)

        hung.pause()
        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            self.assertEqual(set(pool.map(status, range(24))), {200, 429})
        wait_until(lambda: status(0) == 200, "a request that is served again")

    def test_the_pause_of_idle_groups_includes_the_detection_as_in_troupectl(self) -> None:
        http, peer = cluster_ports()
        launcher = self.enterContext(subprocess.Popen(
            [program("troupectl"), "--output", "json", "local", "--http-port", str(http),
             "--peer-port", str(peer), "--program", program("trouped")],
            cwd=self.enterContext(tempfile.TemporaryDirectory()), stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE))
        self.addCleanup(launcher.terminate)
        self.addCleanup(self.browser.open, "about:blank")
        assert launcher.stdout
        launcher.stdout.readline()
        endpoints = [f"{LOOPBACK}:{http + n}" for n in range(3)]

        def local(*arguments: str) -> dict:
            done = ctl(",".join(endpoints), "--output", "json", "local", *arguments)
            self.assertEqual(done.returncode, 0, done.stderr)
            return dict(json.loads(done.stdout))

        def is_idle() -> bool:
            with contextlib.closing(Client(http)) as client:
                nodes = client.get_json(f"/admin/v1/activity?group={KV}")["nodes"]
            return [node["replica"]["quiesced"] for node in nodes] == [True] * 3

        for fault in ("pause", "isolate"):
            wait_until(is_idle, "an idle group")
            seen = local(fault, f"leader:{KV}")
            self.go("map", types.SimpleNamespace(http_address=endpoints[seen["node"] % 3]))
            self.wait_nodes([seen["node"]], [])
            shown_ms = self.pause_ms()
            self.assertGreaterEqual(shown_ms, 800)  # the nodes suspect it no sooner
            longest_ms = max(group["paused_ms"] or 0 for group in seen["groups"].values())
            # It is rounded down to tenths, and each request relates the clocks again.
            self.assertAlmostEqual(shown_ms, longest_ms, delta=200)
            self.browser.open("about:blank")
            local("heal")


class FiveNodesTest(OutageCase):
    """The last test moves replicas."""

    cluster: ShardedCluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            ShardedCluster(5, server="tenants", flags=TAKES_NO_SHARE))
        Cluster.start(cls.cluster)  # there is no app to wait for
        cls.cluster.enable_placement(repair_after="1s")
        for number in range(TENANTS):
            cls.cluster.ctl("group", "create", f"tenant:{number}")
        cls.cluster.wait_settled()
        cls.cluster.ctl("placement", "pause")
        super().setUpClass()

    def setUp(self) -> None:
        super().setUp()
        self.node = self.cluster.nodes[0]
        self.addCleanup(self.heal)
        self.go("map")

    def heal(self) -> None:
        for node in self.cluster.nodes:
            if node.is_running():
                node.process.send_signal(signal.SIGCONT)
            else:
                node.start()
        self.cluster.wait_ready()
        self.cluster.wait_converged(lambda shown: all(group["leader"] for group in shown["groups"]))

    def test_a_lost_majority_shows_no_healthy_replica_and_then_its_whole_pause(self) -> None:
        browser = self.browser
        begin_ms = now_ms()
        for node in self.cluster.nodes[2:]:
            node.kill()
        lost_ms = now_ms()
        for node in self.cluster.nodes[2:]:
            card = f"[data-node='{node.id}'] .square"
            wait_until(lambda card=card: self.count(card) == self.count(f"{card}.fails") > 0,
                       f"the unavailable replicas of node {node.id}")
        self.wait_nodes([3, 4, 5], [])
        self.assertNotRegex(browser.text(".failover"),
                            label("failover.rebuilt", count=".*", all=".*"))

        self.go("kind/tenant?only=leaderless")
        rows = wait_until(lambda: self.rows("groups"), "the groups without a leader")
        self.assertEqual({row[3] for row in rows}, {"–"})
        browser.wait_text("main aside", label("top.partial", title=label("kind.largest"),
                                              count="#").split("#")[0])
        self.go("groups")
        browser.wait_text("main table", label("member.candidate"))
        self.assertNotIn("pre_candidate", browser.text("main"))

        least_ms = now_ms() - lost_ms
        self.heal()
        for node in (self.node, self.cluster.node(5)):  # one that has forgotten the outage
            self.go("map", node)
            self.wait_nodes([], [3, 4, 5])
            shown_ms = self.pause_ms()
            self.assertGreater(shown_ms, max(least_ms - ERROR_MS, ERROR_MS))
            self.assertLess(shown_ms, now_ms() - begin_ms)

    def test_a_paused_node_is_back_after_its_whole_absence_also_on_its_own_page(self) -> None:
        paused = self.cluster.node(2)
        begin_ms = now_ms()
        paused.pause()
        lost_ms = now_ms()
        wait_until(lambda: self.count("[data-node='2'][data-state=down]"), "a node that is down")
        wait_until(lambda: self.node.get_json(OVERVIEW)["nodes"][1]["state"] == "down",
                   "closed connections")
        least_ms = now_ms() - lost_ms
        self.heal()
        for node in (self.node, paused):
            self.go("map", node)
            self.wait_nodes([], [2])
            shown_ms = self.duration_ms(label("failover.for", absence=""))
            self.assertGreater(shown_ms, least_ms - ERROR_MS)
            self.assertLess(shown_ms, now_ms() - begin_ms + ERROR_MS)

    def give_leaders(self, to: Node) -> None:
        def leads_three() -> bool:
            groups = self.node.get_json(OVERVIEW + "?of=tenant")["groups"]
            others = [each for each in [g for g in groups if to.id in g["voters"]][:3]
                      if each["leader"] != to.id]
            for group in others:
                self.cluster.try_ctl("leader", "transfer", group["name"], "--to", to.id)
            return not others

        wait_until(leads_three, f"leaders on node {to.id}", poll_s=REPORT_POLL_S)

    def share_of(self, node: Node, query: str = "") -> dict:
        return dict(self.node.get_json(OVERVIEW + query)["nodes"][node.id - 1])

    def test_each_failover_counts_only_its_own_leaders_and_replicas(self) -> None:
        browser = self.browser

        def leader_counts() -> tuple[list[str], int]:
            return (re.findall(r"\d+", browser.text(".failover li:nth-child(2) b")),
                    sum(map(int, browser.text(".gained").split())))

        for node_id, is_repaired in ((4, False), (4, True), (5, True)):
            lost = self.cluster.node(node_id)
            self.give_leaders(lost)
            led = self.share_of(lost)["leaders"]
            held = self.share_of(lost, "?of=tenant")["replicas"]
            lost.kill()
            self.wait_nodes([lost.id], [])
            wait_until(lambda led=led: leader_counts() == ([str(led)], led), f"{led} leaders")
            browser.wait_text(".failover", label("failover.rebuilt", count=0, all=held))
            if is_repaired:
                self.cluster.ctl("placement", "resume")
                browser.wait_text(".failover", label("failover.rebuilt", count=held, all=held))
                self.cluster.ctl("placement", "pause")
            self.heal()
            self.wait_nodes([], [lost.id])
            self.assertEqual(browser.text(".gained"), "")


if __name__ == "__main__":
    unittest.main()
