"""The console of an empty cluster shows commands that work when they are pasted."""

import subprocess

from console_case import WIDE, ConsoleCase, label


class ConsoleStartTest(ConsoleCase):
    def run_shown(self, part):
        shown = self.browser.run("return [...document.querySelectorAll('main pre')]"
                                 ".map(e => e.innerText).find(t => t.includes(arguments[0]))", part)
        done = subprocess.run(["bash", "-c", shown], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_the_suggested_commands_create_a_service_a_configuration_and_a_key(self):
        browser = self.browser
        browser.resize(*WIDE)
        self.go("start")
        browser.wait_text("main", label("start.next"))
        browser.wait_text("main .command button", "Copy")
        self.screenshot("start")
        self.assertEqual(self.run_shown("/cs/configs"), "true")
        self.assertIn("version", self.run_shown("/kv/v1/"))
        self.assertEqual(self.run_shown("/ns/instance"), "ok")
        browser.wait_no_text("main", label("start.next"))
        for page, text in (("services", "orders"), ("configs", "app.yaml"), ("keys", "hello")):
            self.go(page)
            browser.wait_text("main table", text)

        self.go("services?namespace=it's dev")
        browser.wait_text("main", label("first.service"))
        self.assertIn("illegal", self.run_shown("/ns/instance"))
        self.go("configs?namespace=dev")
        browser.wait_text("main", label("first.config"))
        self.assertEqual(self.run_shown("/cs/configs"), "true")
        browser.wait_text("main table", "app.yaml")
        browser.click("header nav a", "Services")  # keeps the namespace
        browser.wait_text("main", label("first.service"))
        self.assertEqual(browser.run("return location.hash"), "#/services?namespace=dev")
