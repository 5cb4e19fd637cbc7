"""Console lists with thousands of entries and long names, on a desktop and on a phone. The URL
holds the page and the search."""

import concurrent.futures

from console_case import PHONE, WIDE, ConsoleCase, label
from http_client import naming_target
from waiting import wait_until

SERVICES = 3000
AT_A_TIME = 16
LONG = "com.example.shop.orders-" * 16


class ConsoleListsTest(ConsoleCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        node = cls.cluster.nodes[0]

        def register(begin):
            client = node.client()
            for number in range(begin, SERVICES, AT_A_TIME):
                made = client.request("POST", naming_target(
                    "instance", serviceName=f"svc-{number:04}", ip="127.0.0.1",
                    port=node.http_port, ephemeral="false"))
                assert made.status == 200, made.body
            client.close()

        with concurrent.futures.ThreadPoolExecutor(AT_A_TIME) as several:
            list(several.map(register, range(AT_A_TIME)))

    def setUp(self):
        super().setUp()
        self.browser.resize(*WIDE)

    def hash(self):
        return self.browser.run("return location.hash")

    def test_three_thousand_services_are_paged_and_searched_through_the_url(self):
        browser = self.browser
        self.go("services")
        browser.wait_text("main .card", "3,000")
        browser.wait_text("main table", "svc-0049")
        self.assertNotIn("svc-0050", browser.text("main table"))
        browser.click("main nav button", "Next")
        browser.wait_text("main table", "svc-0050")
        self.assertEqual(self.hash(), "#/services?page=2")
        browser.reload()
        browser.wait_text("main table", "svc-0050")
        browser.run("history.back()")
        browser.wait_text("main table", "svc-0000")

        browser.type("main input[type=search]", "svc-299")
        browser.wait_text("main table", "svc-2999")
        browser.wait_no_text("main table", "svc-0000")
        self.assertEqual(self.hash(), "#/services?name=svc-299")
        browser.reload()
        browser.wait_text("main table", "svc-2999")
        self.assertNotIn("svc-0000", browser.text("main table"))
        self.assertEqual(browser.run("return document.querySelector('main input').value"),
                         "svc-299")

    def test_a_long_name_is_shown_in_full_and_hides_nothing(self):
        browser = self.browser
        self.register(LONG, 1, namespaceId="long")  # a closed port
        self.publish("long." * 40, "a: 1")
        for size in (WIDE, PHONE):
            browser.resize(*size)
            self.go("services?unhealthy=true&namespace=long")
            browser.wait_text("main tr.bad", "unhealthy")
            self.assertTrue(self.is_in_sight("main tr.bad .tag", "unhealthy"))
            self.assertLessEqual(self.overflow_px(), 0)
            browser.click("main tr.bad a")
            browser.wait_text("h1", LONG)
            browser.wait_text("main tr.bad", "refused")
            self.assertTrue(self.is_in_sight("main tr.bad .why"))
            self.assertLessEqual(self.overflow_px(), 0)
            self.go("configs")
            browser.wait_text("main table", "long.")
            self.assertLessEqual(self.overflow_px(), 0)

    def test_every_page_fits_a_phone_in_both_themes(self):
        browser = self.browser
        self.publish("app.yaml", "a: 1")
        browser.resize(*PHONE)
        for theme in ("light", "dark"):
            browser.theme(theme)
            for page, text in (("start", "Overview"), ("services", "svc-0000"),
                               ("config/public/DEFAULT_GROUP/app.yaml", "a: 1"),
                               ("namespaces", "public"), ("keys", label("keys.prefix")),
                               ("groups", "nacos_config"), ("group/kv", "leader"),
                               ("nodes", label("node.up")), ("users", label("users.off"))):
                self.go(page)
                browser.wait_text("main", text)
                self.assertLessEqual(self.overflow_px(), 0, page)
            self.go("services")
            browser.wait_text("main", "svc-0000")
            self.screenshot(f"phone-{theme}")
        browser.theme("light")

    def tab_to(self, text):
        for _ in range(60):
            if self.browser.run("const e = document.activeElement;"
                                "return e.matches('a, button, input, textarea')"
                                " && (e.innerText || e.name).includes(arguments[0])", text):
                return
            self.browser.press("tab")
        self.fail(f"the keyboard does not reach '{text}'")

    def test_a_configuration_is_written_with_the_keyboard_alone(self):
        browser = self.browser
        self.go("configs")
        browser.wait_text("main", "New configuration")
        self.tab_to("New configuration")
        browser.press("enter")
        wait_until(lambda: browser.run("return document.querySelector('dialog')"), "a dialog")
        self.tab_to("dataId")
        browser.press(*"keys.yaml")
        self.tab_to("content")
        browser.press(*"a: 1")
        self.tab_to("Publish")
        browser.press("enter")
        browser.wait_text("h1", "keys.yaml")
        browser.wait_text("pre.content", "a: 1")
        self.tab_to("Edit")
        browser.press("enter")
        browser.wait_text("dialog", "Edit keys.yaml")
        self.assertEqual(browser.run("return document.activeElement.name"), "content")
        browser.press("escape")
        self.wait_closed()
        self.assertEqual(browser.focused_text(), "Edit")
