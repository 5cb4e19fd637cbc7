"""The console with authentication, as an administrator, a read-only user and a user without
permissions, on a desktop and on a phone."""

import subprocess

from console_case import CONFIGS, PHONE, WIDE, ConsoleCase, label
from waiting import wait_until

KEY = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0"
ACCOUNTS = "/nacos/v1/auth"


class ConsoleRightsTest(ConsoleCase):
    flags = ("--auth", "--auth-token-key", KEY, "--auth-identity-key", "Troupe-Server",
             "--auth-identity-value", "swordfish")
    root = "/nacos"  # signing in, with its cookie, must work below the context path too

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        case = cls()
        case.node = cls.cluster.nodes[0]
        case.token = None
        # The first administrator is created in the browser.
        cls.browser.open(f"http://{case.node.http_address}/console/")
        cls.browser.wait_text("dialog", label("signIn.first"))
        case.enter("secret")
        cls.browser.wait_text("header", "nacos")
        case.become("nacos", "secret")
        for user, role, resource, action in (
                ("ann", "reader", "public:*:*", "r"), ("bob", None, None, None),
                ("eve", "orders", "public:DEFAULT_GROUP:*/orders", "rw"),
                ("zoe", "writer", "public:*:*", "rw")):
            case.post(f"{ACCOUNTS}/users", username=user, password="secret")
            if role:
                case.post(f"{ACCOUNTS}/roles", role=role, username=user)
                case.post(f"{ACCOUNTS}/permissions", role=role, resource=resource, action=action)
        for name in ("orders", "other"):
            case.register(name, case.node.http_port)
            case.publish(name, "a: 1")

    def setUp(self):
        super().setUp()
        self.become("nacos", "secret")
        self.browser.resize(*WIDE)

    def become(self, user, password):
        """Signs in for the test's own requests, not in the browser."""
        self.token = None
        found = self.post(f"{ACCOUNTS}/login", username=user, password=password)
        self.token = found.split('"accessToken":"')[1].split('"')[0]

    def enter(self, password, user=None):
        if user:
            self.browser.type("dialog input[name=username]", user)
        self.browser.type("dialog input[name=password]", password)
        self.browser.click("dialog:last-of-type button[type=submit]")

    def sign_in(self, user, page="start"):
        self.go(page)
        self.browser.run("sessionStorage.clear()")
        self.browser.reload()
        self.browser.wait_text("dialog", "Sign in")
        self.enter("secret", user)
        self.wait_closed()
        self.browser.wait_text("header", user)

    def test_a_wrong_password_is_reported_and_the_right_one_signs_in(self):
        browser = self.browser
        self.go("services")
        browser.run("sessionStorage.clear()")
        browser.reload()
        browser.wait_text("dialog", "Sign in")
        self.enter("guess", "ann")
        browser.wait_text("dialog .why", label("signIn.wrong"))
        self.enter("secret")
        self.wait_closed()
        browser.wait_text("main", "orders")

    def test_a_reader_sees_no_write_actions_and_is_not_asked_to_sign_in_again(self):
        browser = self.browser
        for size in (WIDE, PHONE):
            browser.resize(*size)
            self.sign_in("ann")
            browser.wait_text("main", label("start.rights"))
            if size == WIDE:
                self.screenshot("start-reader")
            for page, text in (("services", "orders"), ("configs", "other"),
                               ("service/public/DEFAULT_GROUP/orders", "healthy"),
                               ("config/public/DEFAULT_GROUP/orders", "a: 1"),
                               ("namespaces", "public")):
                self.go(page)
                browser.wait_text("main", text)
                self.assertLessEqual(self.overflow_px(), 0, page)
                for action in ("Edit", "Deregister", "New"):
                    self.assertNotIn(action, browser.text("main button"))
            asked = browser.run("return performance.getEntriesByType('resource').length")
            wait_until(lambda n=asked: browser.run(
                "return performance.getEntriesByType('resource').length") > n + 2, "asked again")
            self.assertEqual(browser.run("return document.querySelectorAll('dialog').length"), 0)
            self.assertNotIn("Users", browser.text("header nav"))
            self.assertEqual(browser.text(".indicator"), "")

    def test_a_user_with_access_to_one_service_sees_only_that_one(self):
        browser = self.browser
        self.sign_in("eve", "services")
        for page in ("services", "configs"):
            self.go(page)
            browser.wait_text("main table", "orders")
            self.assertNotIn("other", browser.text("main table"))
        self.go("service/public/DEFAULT_GROUP/orders")
        browser.wait_text("main button", "Deregister")
        self.go("service/public/DEFAULT_GROUP/other")
        browser.wait_text("main .notice", label("error.forbidden"))

    def test_a_user_without_permissions_is_shown_the_command_that_grants_them(self):
        self.sign_in("bob")
        self.browser.wait_text("main", label("start.noRights", user="bob"))
        shown = self.browser.text("main pre")
        done = subprocess.run(["bash", "-c", shown.replace("TOKEN", self.token)],
                              capture_output=True, text=True, check=False)
        self.assertIn("add permission ok", done.stdout)
        self.browser.reload()
        self.browser.wait_text("main", label("start.rights"))

    def test_signing_out_clears_the_page(self):
        browser = self.browser
        self.sign_in("ann", "services")
        browser.wait_text("main", "orders")
        browser.click("header button", "Sign out")
        browser.wait_text("main", label("error.signedOut"))
        self.assertNotIn("orders", browser.text("main"))
        browser.click("main button", "Sign in")
        self.enter("secret", "ann")
        browser.wait_text("main", "orders")

    def test_the_sign_in_dialog_opens_over_the_editor_when_the_token_becomes_invalid(self):
        browser = self.browser
        self.publish("typed", "a: 1")
        self.sign_in("zoe", "config/public/DEFAULT_GROUP/typed")
        browser.click("main button", "Edit")
        browser.type("dialog textarea", "a: mine")
        self.ask("PUT", f"{ACCOUNTS}/users?username=zoe&newPassword=better")
        browser.wait_text("dialog:last-of-type", "Sign in")
        self.assertEqual(browser.run("return document.querySelector('dialog textarea').value"),
                         "a: mine")
        self.enter("better")
        wait_until(lambda: browser.run("return document.querySelectorAll('dialog').length") == 1,
                   "only the editor is open")
        browser.click("dialog button[type=submit]", "Compare")
        browser.wait_text(".diff .added", "a: mine")
        browser.click("dialog button[type=submit]", "Publish")
        self.wait_closed()
        self.assertEqual(self.ask("GET", f"{CONFIGS}?dataId=typed&group=DEFAULT_GROUP"), "a: mine")

    def test_neither_the_cookie_nor_the_stored_token_alone_grants_access(self):
        self.sign_in("nacos", "users")
        self.browser.wait_text("main table", "ann")
        self.assertEqual(self.browser.run("return document.cookie"), "")
        self.assertEqual(self.browser.run("return fetch('/admin/v1/me').then(r => r.status)"), 403)
        self.token = self.browser.run("return sessionStorage['troupe.token']")
        self.assertTrue(self.token.startswith("ey"))
        self.assertRegex(self.ask("GET", "/admin/v1/me", status=403),
                         "token invalid|Invalid signature")

    def test_an_administrator_grants_a_user_permissions(self):
        browser = self.browser
        self.sign_in("nacos", "users")
        browser.click("main button", "New user")
        browser.type("dialog input[name=username]", "<b>max</b>")
        browser.type("dialog input[name=password]", "secret")
        browser.click("dialog button[type=submit]")
        browser.wait_text("main table", "<b>max</b>")
        browser.click("button[data-focus='give <b>max</b>']")
        browser.type("dialog input[name=role]", "tester")
        browser.click("dialog button[type=submit]")
        browser.wait_text("main .tag", "tester")
        browser.click("main button", "New permission")
        browser.type("dialog input[name=role]", "tester")
        browser.type("dialog input[name=group]", "G")
        browser.click("dialog button[type=submit]")
        browser.wait_text("main table", "public:G:*")
        self.screenshot("users")
