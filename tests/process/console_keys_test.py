"""The console's key-value page: TTLs, watches, transactions and idempotency keys. The browser
uses the console below the context path, and may request nothing outside it. That needs --auth."""

import json
import time

from accounts_test import AUTH
from console_case import PHONE, WIDE, ConsoleCase, label

MARKUP = "<img src=x onerror=alert(1)>"


class ConsoleKeysTest(ConsoleCase):
    flags = (*AUTH, "--context-path", "/team/nacos")
    root = "/team/nacos"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.browser.open(f"http://{cls.cluster.nodes[0].http_address}{cls.root}/console/")
        cls.browser.wait_text("dialog", label("signIn.first"))
        cls.browser.type("dialog input[name=password]", "secret")
        cls.browser.click("dialog button[type=submit]")
        cls.browser.wait_text("header", "nacos")

    def setUp(self):
        super().setUp()
        self.token = json.loads(self.post("/nacos/v1/auth/login", username="nacos",
                                          password="secret"))["accessToken"]
        self.browser.resize(*WIDE)

    def tearDown(self):
        paths = self.browser.run("return performance.getEntriesByType('resource')"
                                 ".map(e => new URL(e.name).pathname)")
        self.assertEqual({path[:len(self.root) + 1] for path in paths}, {self.root + "/"})
        super().tearDown()

    def items(self, prefix):
        return json.loads(self.ask("GET", f"/kv/v1?prefix={prefix}"))["items"]

    def assert_used(self, idempotency_key):
        client = self.node.client()
        self.addCleanup(client.close)
        reused = client.request("PUT", "/kv/v1/other", "",
                                {"Idempotency-Key": idempotency_key, "accessToken": self.token})
        self.assertEqual(reused.status, 400)

    def submit(self):
        self.browser.click("dialog button[type=submit]")
        self.wait_closed()

    def test_every_page_works_below_the_context_path(self):
        self.register("orders", self.node.http_port)
        self.publish("app.yaml", "a: 1")
        self.browser.open(f"http://{self.node.http_address}{self.root}/")
        for page, shown in (("start", label("changes")), ("apps", label("apps.none")),
                            ("groups", "nacos_config"), ("nodes", label("metric.memory")),
                            ("services", "orders"), ("configs", "app.yaml"),
                            ("namespaces", "public"), ("users", "nacos")):
            self.browser.click("header nav a", label(page))
            self.browser.wait_text("main", shown)
            self.screenshot(f"context-{page}")
        self.go("configs?namespace=empty")
        self.browser.wait_text("main pre", f"{self.node.http_address}{self.root}/v1/cs/configs")

    def test_a_ttl_is_set_survives_an_edit_and_is_removed(self):
        browser = self.browser
        self.go("keys?prefix=..")
        browser.click("main button", label("key.new"))
        browser.type("dialog [name=key]", "..")  # cannot be part of a path
        browser.type("dialog [name=ttl]", "86400")
        self.submit()
        for value, ttl in (("kept", None), ("permanent", "")):
            item, = self.items("..")
            self.assertAlmostEqual(item["expires_ms"] / 1000, time.time() + 86400, delta=3600)
            browser.wait_text("main td:nth-child(5)", str(item["version"]))
            self.assertNotEqual(browser.text("main td:nth-child(3)"), "")
            self.click_in_page("main td button", label("edit"))
            browser.type("dialog [name=value]", value)
            if ttl is not None:
                browser.type("dialog [name=ttl]", ttl)
            self.screenshot("key-ttl")
            self.submit()
        browser.wait_text("main table", "permanent")
        self.assertNotIn("expires_ms", self.items("..")[0])
        self.click_in_page("main td button", label("remove"))
        self.submit()
        self.assertEqual(self.items(".."), [])

    def test_a_watch_shows_the_writes_removals_and_expiries_of_its_prefix(self):
        browser = self.browser
        self.go("keys?prefix=w/")
        browser.wait_text("main", label("keys.notFound"))
        browser.click("main button", label("watch.start"))
        browser.wait_text("#watch", label("watch.none"))
        self.ask("PUT", "/kv/v1/elsewhere", "1")
        self.ask("PUT", "/kv/v1/w/a", MARKUP)
        self.ask("DELETE", "/kv/v1/w/a")
        browser.click("main button", label("key.new"))
        browser.type("dialog [name=key]", "w/b")
        browser.type("dialog [name=ttl]", "0.001")
        browser.type("dialog [name=idempotency]", "b-1")
        self.submit()
        browser.wait_text("#watch", label("watch.expire"))
        self.assertEqual(browser.text("#watch td:nth-child(-n+2)").split(),
                         [label("watch.expire"), "w/b", label("watch.put"), "w/b",
                          label("watch.delete"), "w/a", label("watch.put"), "w/a"])
        self.assertIn(MARKUP, browser.text("#watch"))
        self.screenshot("keys-watch")
        self.assert_used("b-1")
        browser.click("main button", label("watch.stop"))
        self.assertEqual(browser.text("#watch"), "")

    def run_transaction(self, idempotency_key):
        """Creates a key if it is absent, and otherwise reads it."""
        browser = self.browser
        browser.click("main button", label("txn"))
        for name, kind in (("if", "absent"), ("then", "put"), ("else", "get")):
            if name != "then":
                browser.click(f"[data-list={name}] button", label("txn.add"))
            browser.type(f"[data-list={name}] [name=key]", "t/100% 键")
            browser.click(f"[data-list={name}] option[value={kind}]")
        browser.type("[data-list=then] [name=value]", f"值{MARKUP}")
        browser.type("dialog [name=idempotency]", idempotency_key)
        self.screenshot("keys-transaction")
        self.submit()

    def test_a_transaction_runs_the_branch_that_its_condition_selects(self):
        self.go("keys?prefix=t/")
        self.browser.wait_text("main", label("keys.notFound"))
        for idempotency_key, result in (("t-1", "txn.succeeded"), ("", "txn.failed")):
            self.run_transaction(idempotency_key)
            self.assertEqual(self.browser.text("#transaction h2"), label(result))
        self.assertIn(f"值{MARKUP}", self.browser.text("#transaction"))
        self.assertEqual(self.ask("GET", "/kv/v1/t/100%25%20%E9%94%AE"), f"值{MARKUP}")
        self.assert_used("t-1")
        self.screenshot("keys-result")
        self.browser.resize(*PHONE)
        self.assertLessEqual(self.overflow_px(), 0)
