"""The console's sign-in ends when its user ends it, and shows only what that user may see."""

import json
import urllib.parse

import run_requests_test
from browser import Browser
from console_case import PHONE, WIDE, ConsoleCase, label
from scripted_worker import ScriptedWorker
from sign_out_test import AUTH, wait_for_sign_outs
from waiting import wait_until

ACCOUNTS = "/nacos/v1/auth"
NAMESPACES = "/nacos/v1/console/namespaces"
SUBMIT = "dialog:last-of-type button[type=submit]"
# What a user could read in this tab, also with the browser's tools.
EVERYTHING = """return document.body.innerText + JSON.stringify(sessionStorage) +
  [...document.querySelectorAll("textarea")].map(field => field.value)"""
# The sign-out gets no response, as without a majority, until the test fails it.
HOLD_SIGN_OUT = """
const fetchFromNode = window.fetch;
const held = new Promise((_, reject) => {
  window.failSignOut = () => reject(new TypeError("Failed to fetch"));
});
window.fetch = (url, options) =>
  options?.method === "DELETE" ? held : fetchFromNode(url, options);
"""


class ConsoleSignInTest(ConsoleCase):
    flags = AUTH
    browser: Browser

    def setUp(self) -> None:
        super().setUp()
        wait_for_sign_outs(self.node)
        self.post(f"{ACCOUNTS}/users/admin", password="secret")
        self.token = json.loads(self.post(f"{ACCOUNTS}/login", username="nacos",
                                          password="secret"))["accessToken"]
        self.browser.resize(*WIDE)

    def permission(self, method: str, role: str, written: str) -> None:
        resource, action = written.split()
        query = urllib.parse.urlencode({"role": role, "resource": resource, "action": action})
        self.ask(method, f"{ACCOUNTS}/permissions?{query}")

    def add_user(self, name: str, *permissions: str) -> None:
        self.post(f"{ACCOUNTS}/users", username=name, password="secret")
        self.post(f"{ACCOUNTS}/roles", role=name, username=name)
        for written in permissions:
            self.permission("POST", name, written)

    def submit(self, **fields: str) -> None:
        for name, value in fields.items():
            self.browser.type(f"dialog:last-of-type [name={name}]", value)
        self.browser.click(SUBMIT)

    def sign_in(self, user: str, page: str, password: str = "secret") -> None:
        self.go(page)
        self.browser.run("sessionStorage.clear()")
        self.browser.reload()
        self.submit(username=user, password=password)
        self.wait_closed()
        self.browser.wait_text("header", user)

    def begin_draft(self, user: str) -> None:
        self.add_user(user, "public:*:* rw")
        self.publish(user, "a: 1")
        self.sign_in(user, f"config/public/DEFAULT_GROUP/{user}")
        self.browser.click("main button", label("edit"))
        self.browser.type("dialog textarea", "a: private")

    def expire(self, user: str) -> None:
        self.ask("PUT", f"{ACCOUNTS}/users?username={user}&newPassword=secret")
        self.browser.wait_text("dialog:last-of-type h2", label("signIn"))

    def test_signing_out_signs_out_a_duplicated_tab(self) -> None:
        browser = self.browser
        self.begin_draft("ada")
        first = browser.call("GET", "/window")
        browser.run("window.open(location.href)")
        [second] = set(browser.call("GET", "/window/handles")) - {first}
        browser.call("POST", "/window", {"handle": second})
        try:
            browser.click("header button", label("signOut"))
            browser.run("document.querySelector('dialog button[type=submit]')?.click()")
            browser.wait_text("main", label("error.signedOut"))
        finally:
            browser.call("DELETE", "/window")
            browser.call("POST", "/window", {"handle": first})
        browser.wait_text("main", label("error.signedOut"))
        self.assertNotRegex(browser.run(EVERYTHING), "a: (1|private)")

    def test_signing_out_deletes_the_cookie_and_ends_a_copy_of_the_token(self) -> None:
        browser = self.browser
        self.go("start")
        browser.call("DELETE", "/cookie")
        self.sign_in("nacos", "users")
        [cookie] = browser.call("GET", "/cookie")
        copy = {"accessToken": browser.run("return sessionStorage['troupe.token']"),
                "Cookie": f"{cookie['name']}={cookie['value']}"}
        client = self.node.client()
        self.addCleanup(client.close)
        self.assertEqual(client.request("GET", "/admin/v1/me", None, copy).status, 200)
        browser.click("header button", label("signOut"))
        wait_until(lambda: not browser.call("GET", "/cookie"), "no cookie")
        self.assertEqual(client.request("GET", "/admin/v1/me", None, copy).status, 403)
        self.ask("GET", "/admin/v1/me")

    def test_a_sign_out_is_shown_as_pending_until_it_fails(self) -> None:
        browser = self.browser
        self.sign_in("nacos", "users")
        self.addCleanup(browser.open, "about:blank")
        browser.run(HOLD_SIGN_OUT)
        browser.click("header button", label("signOut"))
        browser.wait_text("main", label("error.signedOut"))
        browser.wait_text("main", label("signOut.pending"))
        browser.run("window.failSignOut()")
        browser.wait_text("main", label("signOut.unconfirmed"))
        self.assertNotIn(label("signOut.pending"), browser.text("main"))

    def test_the_next_user_at_the_prompt_gets_no_editor_and_no_draft(self) -> None:
        self.add_user("next", "public:*:* rw")
        self.begin_draft("bea")
        self.expire("bea")
        self.submit(username="next", password="secret")
        self.browser.wait_text("header", "next")
        self.browser.wait_text("main", "a: 1")
        self.assertNotIn("a: private", self.browser.run(EVERYTHING))

    def test_declining_the_prompt_hides_the_editor_until_its_user_is_back(self) -> None:
        browser = self.browser
        self.begin_draft("cal")
        self.expire("cal")
        browser.click("dialog button", label("signIn.later"))
        self.wait_closed()
        browser.wait_text("main", label("error.signedOut"))
        self.click_in_page("main button", label("signIn"))
        self.submit(password="secret")
        browser.wait_text("main", label("draft.there"))

    def test_a_user_sees_only_the_namespaces_of_their_permissions(self) -> None:
        for name in ("mine", "theirs"):
            self.post(NAMESPACES, customNamespaceId=name, namespaceName=name.title())
        self.add_user("dan", "mine:*:* r")
        self.sign_in("dan", "namespaces")
        self.browser.wait_text("main table", "Mine")
        self.assertNotIn("Theirs", self.browser.run("return document.body.textContent"))

    def test_a_list_follows_the_users_permissions(self) -> None:
        browser = self.browser
        for name in ("kept", "revoked", "granted"):
            self.publish(name, "a: 1")
        self.add_user("eve", "public:*:config/kept r", "public:*:config/revoked r")
        self.sign_in("eve", "configs")
        browser.wait_text("main table", "revoked")
        self.permission("DELETE", "eve", "public:*:config/revoked r")
        browser.wait_no_text("main", "revoked")
        browser.wait_text("main table", "kept")
        self.permission("POST", "eve", "public:*:config/granted r")
        browser.wait_text("main table", "granted")

    def test_a_permission_that_would_grant_nothing_is_rejected(self) -> None:
        self.post(NAMESPACES, customNamespaceId="qa-1", namespaceName="Testing")
        self.sign_in("nacos", "users")
        self.browser.click("main button", label("permission.new"))
        self.submit(role="tester", namespace="qa-1", name="app.yaml")
        self.browser.wait_text("dialog .why", "config/app.yaml")
        self.submit(namespace="Testing", name="config/app.yaml")
        self.browser.wait_text("dialog .why", "qa-1")
        self.submit(namespace="qa-1")
        self.wait_closed()
        granted = json.loads(self.ask("GET", f"{ACCOUNTS}/permissions?role=tester"))["pageItems"]
        self.assertEqual([row["resource"] for row in granted], ["qa-1:*:config/app.yaml"])

    def test_a_user_changes_their_password_and_stays_signed_in(self) -> None:
        browser = self.browser
        self.add_user("fay", "public:*:* r")
        self.publish("readable", "a: 1")
        self.sign_in("fay", "start")
        browser.resize(*PHONE)
        self.assertEqual(self.overflow_px(), 0)
        browser.click("header button", label("password.change"))
        self.submit(old="guess", password="better", again="bitter")
        browser.wait_text("dialog .why", label("password.differs"))
        self.submit(again="better")
        browser.wait_text("dialog .why", label("password.wrong"))
        self.submit(old="secret")
        self.wait_closed()
        self.go("configs")
        browser.wait_text("main table", "readable")
        self.assertEqual(browser.text("dialog"), "")
        self.post(f"{ACCOUNTS}/login", username="fay", password="better")

    def test_a_button_of_the_header_works_after_navigation_has_closed_its_dialog(self) -> None:
        self.sign_in("nacos", "keys")
        for page in ("users", "nodes"):
            self.browser.click("header button", label("password.change"))
            self.browser.wait_text("dialog h2", label("password.change"))
            self.go(page)
            self.wait_closed()

    def test_a_write_only_user_creates_a_configuration(self) -> None:
        self.add_user("gus", "public:*:* w")
        self.sign_in("gus", "configs")
        self.browser.click("main button", label("config.new"))
        self.submit(dataId="unread", content="a: 1")
        self.wait_closed()
        self.assertEqual(self.published("unread"), "a: 1")
        self.assertEqual(self.browser.text("h1"), label("configs"))

    def test_the_header_shows_new_namespaces_and_the_first_app(self) -> None:
        """Runs before the only other test that has an app."""
        self.sign_in("nacos", "keys")
        self.assertNotIn(label("workflows"), self.browser.text("header nav"))
        self.post(NAMESPACES, namespaceName="Fresh")
        ScriptedWorker(self.node, "first", "w", run_requests_test.APP, self.token)
        self.browser.wait_text("#namespace", "Fresh")
        self.browser.wait_text("header nav", label("workflows"))

    def test_the_permission_for_one_signal_offers_only_that_signal(self) -> None:
        browser = self.browser
        ScriptedWorker(self.node, "shop", "w", run_requests_test.APP, self.token)
        self.ask("POST", "/actors/v1/shop/order/a/start", '{"count": 1}')
        self.add_user("hal", "@actor:shop:order/* call:pay", "@actor:shop:order/* r")
        self.add_user("ida", "@actor:shop:order/* call:pay")
        for user in ("hal", "ida"):
            self.sign_in(user, "run/shop/order/a")
            self.click_in_page(".run button", label("run.signal"))
            self.assertEqual(browser.text(".run button"), label("run.signal"))
            self.submit(count="2")
            self.wait_closed()
        status = json.loads(self.ask("POST", "/actors/v1/shop/order/a/status", "{}"))
        self.assertEqual(status["queued_signals"], 2)

    def test_rejections_are_shown_in_the_consoles_words(self) -> None:
        browser = self.browser
        self.add_user("ann")
        self.sign_in("nacos", "users")
        browser.click("main button", label("user.new"))
        self.submit(username="ann", password="secret")
        browser.wait_text("dialog .why", "ann")
        self.assertEqual(browser.text("dialog .why"), label("user.exists", user="ann"))
        self.go("configs")
        browser.click("main button", label("config.new"))
        self.submit(dataId="blank", content=" ")
        browser.wait_text("dialog .why", label("config.blank"))
