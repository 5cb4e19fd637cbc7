"""The console's controls for stuck work, against unruly_app.cpp."""

import json

from console_actors_test import AUTH
from console_case import PHONE, WIDE, ConsoleCase, label
from levels import wait_for_level
from waiting import wait_until

ADMIN = "/admin/v1/apps/unruly"


class ConsoleOperationsTest(ConsoleCase):
    server = "unruly_app"

    def setUp(self):
        super().setUp()
        wait_for_level(self.cluster.nodes)
        self.browser.resize(*WIDE)

    def call(self, key, message, **fields):
        self.ask("POST", f"/actors/v1/unruly/worker/{key}/{message}", json.dumps(fields))

    def confirm(self, key):
        self.click_in_page("main button", label(key))
        self.browser.click("dialog button[type=submit]")
        self.wait_closed()

    def test_an_actor_is_paused_purged_resumed_and_deleted(self):
        browser = self.browser
        self.call("stuck", "remind", name="tomorrow")
        self.go("actor/unruly/worker/stuck")
        self.confirm("actor.pause")
        browser.wait_text("main", label("paused.operator"))
        self.call("asker", "ask", whom="stuck")
        browser.wait_text("main", label("actor.purge"))
        self.screenshot("actor-paused")
        self.confirm("actor.purge")
        browser.wait_no_text("main", label("actor.purge"))
        self.confirm("timer.cancel")
        browser.wait_text("main", label("work.none"))

        self.go("apps")
        browser.wait_text(".findings", "troupectl app paused unruly")
        self.go("app/unruly")
        self.confirm("actor.resume")
        browser.wait_no_text("main", label("paused.operator"))
        self.go("actor/unruly/worker/asker")
        browser.wait_text("#state", "purged")
        self.confirm("actor.delete")
        browser.wait_text("main", label("actor.new"))

    def test_an_app_is_paused_and_resumed_apart_from_its_types(self):
        browser = self.browser
        wait_for_level(self.cluster.nodes)

        def paused_types():
            [app] = self.node.get_json("/admin/v1/apps")["apps"]
            return {pause["type"] for pause in app["paused_types"]}

        self.go("app/unruly")
        self.confirm("app.pause")
        self.assertEqual(paused_types(), {None})
        self.ask("POST", f"{ADMIN}/pause?type=worker")
        browser.wait_text("main .notice", "type worker")
        self.assertNotIn(label("app.pause"), browser.text("main button"))
        self.screenshot("app-paused")
        for page in "apps", "start":
            self.go(page)
            browser.wait_text("main td .tag", label("app.paused"))

        self.go("app/unruly")
        self.confirm("app.resume")
        self.assertEqual(paused_types(), {"worker"})
        browser.wait_text("main button", label("app.pause"))
        self.confirm("actor.resume")
        self.assertEqual(paused_types(), set())

    def test_an_effect_is_cancelled_and_dead_letters_are_resolved_in_bulk(self):
        browser = self.browser
        self.call("buyer", "order")
        for key in ("north", "south", "west"):
            self.call("sender", "post", to=key)
        wait_until(lambda: len(self.node.get_json(f"{ADMIN}/dead-letters")["items"]) == 3,
                   "three dead letters")
        self.go("app/unruly")
        browser.wait_text("main", "the <b>bank</b> is down")
        self.screenshot("app-stuck")
        browser.resize(*PHONE)
        self.assertLessEqual(self.overflow_px(), 0)
        browser.resize(*WIDE)
        self.confirm("effect.cancel")
        browser.wait_no_text("main", label("effect.cancel"))

        self.call("north", "unlock")
        self.click_in_page("main button", label("letters.retry"))
        browser.click("dialog button[type=submit]")
        browser.wait_text("dialog", label("letters.choose"))
        browser.type("dialog input[name=key]", "north")
        self.screenshot("app-bulk")
        browser.click("dialog button[type=submit]")
        browser.wait_text("dialog", label("letters.retriable", count=1, retried=1))
        browser.click("dialog button[type=submit]")
        browser.wait_text("main", label("letters.retried", count=1, skipped=0))
        self.click_in_page("main button", label("letters.drop"))
        browser.click("dialog input[name=all]")
        browser.click("dialog button[type=submit]")
        browser.wait_text("dialog", label("letters.matching", count=2))
        browser.click("dialog button[type=submit]")
        browser.wait_text("main", label("letters.dropped", count=2))
        browser.wait_text("main", label("deadLetters.none"))


class OperationRightsTest(ConsoleCase):
    server = "unruly_app"
    flags = AUTH

    def test_a_user_who_may_call_an_actor_may_not_operate_it(self):
        accounts = "/nacos/v1/auth"

        def sign_in(user):
            self.token = json.loads(self.post(f"{accounts}/login", username=user,
                                              password="secret"))["accessToken"]

        self.post(f"{accounts}/users/admin", password="secret")
        sign_in("nacos")
        self.post(f"{accounts}/users", username="ann", password="secret")
        self.post(f"{accounts}/roles", role="clerk", username="ann")
        self.post(f"{accounts}/permissions", role="clerk", resource="@actor:*:*", action="rw")
        sign_in("ann")
        self.ask("POST", "/actors/v1/unruly/worker/a/ping", "{}")
        self.ask("GET", f"{ADMIN}/paused", status=403)
        for route in ("pause-actor", "resume-actor", "purge-actor", "delete-actor", "cancel-timer",
                      "cancel-effect", "resume", "retry", "drop"):
            self.ask("POST", f"{ADMIN}/{route}?type=worker&key=a", "", status=403)
