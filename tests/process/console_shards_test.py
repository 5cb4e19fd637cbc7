"""How the console's map shows shards, moves and their reasons."""

import signal
import unittest

from browser import Browser
from console_case import NO_REPLICA_REPORTS, PHONE, WIDE, ConsoleCase, label
from sharded_cluster import ShardedCluster

# A stopped node must not be marked down before it is given a replica.
SLOW_DETECTION = ("--election-timeout-ms", "5000")
MARKUP = "<img src=x onerror=alert(1)>" + "x" * 80
# A program that opens a node itself can give it any zone.
RENAME_ZONE = """
const zone = arguments[0];
const fetchFromNode = window.fetch;
window.fetch = async (target, ...more) => {
  const response = await fetchFromNode(target, ...more);
  if (!/admin.v1.overview/.test(target)) return response;
  const shown = await response.json();
  shown.nodes[0].zone = zone;
  return Response.json(shown);
};
"""


class ConsoleShardsTest(ConsoleCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(
            ShardedCluster(3, shards=8, zones="abc", flags=SLOW_DETECTION))
        cls.cluster.start()
        cls.browser = cls.enterClassContext(Browser())

    def test_shards_are_shown_by_zone_and_node_with_their_moves(self):
        browser, cluster = self.browser, self.cluster
        self.go("start")
        browser.click("header nav a", label("map"))
        browser.wait_text("main", "troupectl placement enable")
        self.assertEqual(browser.text(".zone h2").split("\n"), ["Zone a", "Zone b", "Zone c"])

        cluster.enable_placement()
        cluster.ctl("placement", "pause")
        new = cluster.join(zone="a")
        self.go("group/bank:5", new)
        browser.wait_text("main table", label("member.following"))
        browser.run(NO_REPLICA_REPORTS, [1, 2, 3])
        browser.wait_text("main", label("group.elsewhere"))
        browser.click("main td a", label("node", id=2))
        browser.wait_text("main", label("group.committed"))
        self.go("app/bank", new)
        browser.wait_text("main .cards", "8\n" + label("shards.count"))

        # The move cannot finish while its target is stopped.
        cluster.wait_converged()
        new.pause()
        cluster.ctl("group", "move", "bank:5", "--from", 1, "--to", 4, at=self.node.http_address)
        self.go("shards?of=bank")
        browser.wait_text("main", label("move.requested"))
        self.assertEqual(browser.text("[data-node='4'] .arrives"), "bank:5")
        self.assertEqual(browser.text("[data-node='1'] .leaves"), "bank:5")
        new.process.send_signal(signal.SIGCONT)
        self.screenshot("shards")
        browser.wait_no_text("main", label("move.requested"))
        browser.wait_text("main", label("wait.paused"))
        self.assertEqual(browser.text("[data-node='4'] .replica"), "bank:5")
        self.assertNotIn("bank:5", browser.text("[data-node='1']"))

        browser.type("main input", ":3")
        browser.wait_no_text("[data-node='2']", "bank:5")
        self.assertEqual(browser.text("[data-node='2'] .replica"), "bank:3")

        browser.click("header button", "中文")
        browser.wait_text("main", label("wait.paused", "chinese"))
        browser.run(RENAME_ZONE, MARKUP)
        browser.wait_text(".zone h2", MARKUP)
        self.assertIsNone(browser.run("return document.querySelector('main img')"))
        browser.resize(*PHONE)
        self.screenshot("shards-phone")
        self.assertLessEqual(self.overflow_px(), 0)
        browser.resize(*WIDE)


if __name__ == "__main__":
    unittest.main()
