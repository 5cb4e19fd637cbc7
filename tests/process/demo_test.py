"""The audit of ./run demo notices every kind of mismatch. manual_test.py runs the demo itself."""

import pathlib
import subprocess
import sys
import unittest

from cluster import Cluster
from programs import ROOT
from shop_test import buy, call, receipts, start_shop
from waiting import wait_until

LEDGER = "o-0 nut 10 delivered\no-1 nut 2 paid\n"


class DemoTest(unittest.TestCase):
    def test_the_audit_fails_unless_stock_orders_and_receipts_match_the_ledger(self):
        cluster = self.enterContext(Cluster(1))
        start_shop(cluster)
        node = cluster.nodes[0]
        call(node, "stock/nut/restock", {"count": 10})
        self.assertTrue(buy(node, "o-1"))
        key, = wait_until(lambda: receipts(cluster).get("o-1"), "the receipt")
        ledger, log = (pathlib.Path(cluster.directory, name) for name in ("ledger", "other.log"))
        for entries, printed, problem in (
                (LEDGER, f"receipt o-1 {key}\n", ""),
                (LEDGER + "o-0 nut 1 delivered\n", "", "nut: 8 in stock instead of 9\n"),
                (LEDGER + "o-2 nut 1 rejected\n", "", "order o-2 is unknown instead of rejected\n"),
                (LEDGER, "receipt o-1 another-key\n", "order o-1 has 2 receipts instead of 1\n"),
                (LEDGER, "receipt o-3 key\n", "order o-3 has 1 receipts instead of 0\n")):
            with self.subTest(problem):
                ledger.write_text(entries, encoding="utf-8")
                log.write_text(printed, encoding="utf-8")
                done = subprocess.run([sys.executable, ROOT / "scripts/demo_shop.py", "audit",
                                       node.http_address, ledger, node.log, log],
                                      capture_output=True, text=True, check=False)
                self.assertEqual((done.returncode, done.stderr), (int(bool(problem)), problem))
