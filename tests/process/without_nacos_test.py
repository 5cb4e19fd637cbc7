"""troupectl and the console on a cluster without the Nacos module (module_server.cpp)."""

import unittest

from browser import Browser
from cluster import Cluster
from ctl import ctl
from programs import program

AUTH = ["--auth", "--auth-token-key", "QUJD" * 16, "--auth-identity-key", "Troupe-Server",
        "--auth-identity-value", "secret"]
PASSWORD = "open-sesame"


class WithoutNacosTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, AUTH))
        cls.node, = cls.cluster.nodes
        cls.node.program = program("module_server")
        cls.cluster.start()
        cls.token = ""
        cls.ctl("user", "first-admin")
        cls.token = cls.ctl("login", "nacos")
        cls.ctl("user", "add", "ann")

    @classmethod
    def run_ctl(cls, *arguments):
        token = ["--token", cls.token] if cls.token else []
        return ctl(cls.cluster.endpoints(), *token, *arguments, stdin=PASSWORD.encode())

    @classmethod
    def ctl(cls, *arguments):
        done = cls.run_ctl(*arguments)
        assert done.returncode == 0, (arguments, done.stdout, done.stderr)
        return done.stdout.decode().strip()

    def test_troupectl_manages_the_cluster(self):
        self.assertIn("notes", self.ctl("status", "--check"))
        self.assertIn("notes", self.ctl("member", "list"))
        self.assertIn("notes", self.ctl("top", "--screens", "1", "--interval", "0.1"))
        self.assertIn("nothing to do", self.ctl("rescue"))
        self.assertNotIn(b"not examined", self.run_ctl("doctor").stdout)
        self.ctl("role", "grant", "clerk", "ann")
        self.assertIn("clerk", self.ctl("user", "list"))
        self.assertIn("absent", self.ctl("watch", "key", "missing", "--changes", "1"))

    def test_nacos_commands_name_the_missing_module(self):
        for command in ("config get a", "config put a", "service list", "namespace list",
                        "instance register --service s --ip 127.0.0.1 --port 1",
                        "watch config a --changes 1", "watch service s --changes 1",
                        f"import nacos --only users --from http://{self.node.http_address}"):
            with self.subTest(command):
                done = self.run_ctl(*command.split())
                self.assertEqual((done.returncode, done.stdout), (1, b""))
                self.assertIn(b"without Nacos", done.stderr)

    def sign_in(self, browser, user):
        browser.type("dialog input[name=username]", user)
        browser.type("dialog input[name=password]", PASSWORD)
        browser.click("dialog button[type=submit]")
        browser.wait_text("header", user)

    def test_the_console_lists_module_pages_and_no_nacos_pages(self):
        with Browser() as browser:
            # A bookmarked Nacos page leads to the overview.
            browser.open(f"http://{self.node.http_address}/console/#/services?namespace=dev")
            self.sign_in(browser, "nacos")
            browser.wait_text("main .verdict", "1 of 1")
            self.assertEqual(browser.text("header nav a").split("\n"),
                             ["Overview", "Map", "Groups", "Nodes", "Actors", "Keys", "Users",
                              "Orders"])
            self.assertNotRegex(browser.text("body"), "(?i)service|instance|namespace")
            for page, shown in (("Groups", "notes"), ("Nodes", "up"), ("Users", "ann")):
                browser.click("header nav a", page)
                browser.wait_text("main table", shown)
            self.assertNotIn("New permission", browser.text("main"))
            self.assertEqual([e for e in browser.errors() if "status of 403" not in e], [])

            browser.click("header nav a", "Overview")
            browser.click("header button", "Sign out")
            browser.click("main button", "Sign in")
            self.sign_in(browser, "ann")
            browser.wait_text("main", "Only administrators")
            browser.click("header nav a", "Orders")
            browser.wait_text("body", "hello console")


if __name__ == "__main__":
    unittest.main()
