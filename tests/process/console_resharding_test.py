"""The console shows a resharding as progress on every page of its app."""

import os
import unittest

import bank
from browser import Browser
from console_case import PHONE, WIDE, ConsoleCase, label
from levels import wait_for_level
from resharding_test import RESHARDING, progress
from sharded_cluster import ShardedCluster
from waiting import wait_until

ERRORS = "main :is(.notice.bad, .tag.bad, .why)"


class ConsoleReshardingTest(ConsoleCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(ShardedCluster(3, 2, env={"BANK_SHARDS_MAX": 8}))
        cls.cluster.start()
        cls.browser = cls.enterClassContext(Browser())

    def test_a_resharding_is_shown_as_progress_until_it_ends(self) -> None:
        browser, last = self.browser, self.cluster.nodes[-1]
        wait_for_level(self.cluster.nodes)
        bank.open_accounts(self.node)
        os.mkfifo(last.data / "new-shards")  # blocks the node's first step
        self.ask("POST", RESHARDING + "?shards=4", "")
        wait_until(lambda: len(progress(self.node)["awaited"]) == 1, "two reports")

        for page in "start", "apps":
            self.go(page)
            browser.wait_text("[aria-label=Content] td .tag", label("app.resharding"))
            browser.wait_text(".findings .tag", label("app.resharding"))
            self.screenshot(f"resharding-{page}")
            self.assertEqual(browser.text(ERRORS), "")
        for page in "workflows", "actor/bank/account/1", "app/bank":
            browser.open("about:blank")
            self.go(page)
            browser.wait_text("main .notice", label("reshard.counts", **{"from": 2, "to": 4}))
            self.assertRegex(browser.text("main .notice li"), r"^Node 3 [^\n]*$")
            self.screenshot(f"resharding-{page.split('/')[0]}")
            self.assertEqual(browser.text(ERRORS), "")
        self.assertNotIn(label("app.pause"), browser.text("main button"))
        browser.resize(*PHONE)
        self.assertLessEqual(self.overflow_px(), 0)
        browser.resize(*WIDE)

        last.kill()
        (last.data / "new-shards").unlink()
        last.start()
        browser.wait_text("main .cards", "4\n" + label("shards.count"))
        browser.wait_text("main .actors", "account/")
        self.assertEqual(browser.text("main .notice"), "")


if __name__ == "__main__":
    unittest.main()
