"""The console's pages for durable actors, against sample_app.cpp."""

import json
import pathlib
import urllib.parse

from cluster import Cluster
from console_case import PHONE, WIDE, ConsoleCase, label
from ctl import ctl_json
from programs import program
from waiting import wait_until

MARKUP = "<img src=x onerror=alert(1)>"
LOWEST, HIGHEST, ODD = -2 ** 63, 2 ** 64 - 1, 2 ** 53 + 1
AUTH = ("--auth", "--auth-token-key", "QUJD" * 16, "--auth-identity-key", "Troupe-Server",
        "--auth-identity-value", "secret")


class ActorsCase(ConsoleCase):
    server = "sample_app"

    def setUp(self):
        super().setUp()
        self.browser.resize(*WIDE)

    def call(self, key, name, **fields):
        query = urllib.parse.urlencode({"key": key})
        return json.loads(self.ask("POST", f"/actors/v1/sample/box/-/{name}?{query}",
                                   json.dumps(fields)))

    def open_actor(self, key):
        self.go(f"actor/sample/box/{urllib.parse.quote(key, safe='')}")
        wait_until(lambda: self.browser.text("h1") == f"box/{key}", f"the page of {key}")

    def choose(self, selector, value):
        self.browser.click(f"{selector} option[value={value}]")

    def send(self):
        self.browser.click(".call button[type=submit]")

    def confirm(self):
        self.browser.click("dialog button[type=submit]")
        self.wait_closed()

    def sign_in(self, user):
        self.browser.run("sessionStorage.clear()")
        self.browser.reload()
        self.browser.type("dialog input[name=username]", user)
        self.browser.type("dialog input[name=password]", "secret")
        self.confirm()
        self.browser.wait_text("header", user)

    def add_clerk(self, permissions):
        """Creates the administrator, whose token later requests use, and the user ann."""
        accounts = "/nacos/v1/auth"
        self.post(f"{accounts}/users/admin", password="secret")
        self.token = json.loads(self.post(f"{accounts}/login", username="nacos",
                                          password="secret"))["accessToken"]
        self.post(f"{accounts}/users", username="ann", password="secret")
        self.post(f"{accounts}/roles", role="clerk", username="ann")
        for resource, action in permissions.items():
            self.post(f"{accounts}/permissions", role="clerk", resource=resource, action=action)


class ConsoleActorsTest(ActorsCase):
    def test_the_form_sends_every_kind_of_field_exactly_and_names_a_wrong_one(self):
        browser = self.browser
        self.open_actor("form")
        browser.wait_text("main", label("actor.new"))
        browser.wait_text(".feed", label("events.none"))
        self.choose("#message", "record")
        self.choose("[data-field=numbers]", "value")
        for name, wrong, right, named in (
                ("lowest", "1.5", str(LOWEST), label("form.notInteger", field="lowest")),
                ("lowest", str(LOWEST - 1), str(LOWEST), "lowest"),
                ("ratio", "", "1e-3", label("form.notNumber", field="ratio")),
                ("numbers", '[1], "limit": 2', f"[{ODD}]", label("form.notJson", field="numbers"))):
            browser.type(f"[name={name}]", wrong)
            self.send()
            browser.wait_text(".result .notice", named)
            browser.type(f"[name={name}]", right)
        self.assertEqual(self.call("form", "load")["lowest"], 0)

        text = f'{MARKUP}\n"12345678901234567890": \\'
        browser.type("[name=text]", text)
        browser.click("[name=is_open]")
        self.choose("[data-field=limit]", "null")
        self.choose("[data-field=held_by]", "value")
        browser.type("[name='held_by.name']", "张三")
        self.send()
        browser.wait_text(".result", label("call.noValue"))
        wanted = {"text": text, "lowest": LOWEST, "highest": HIGHEST, "ratio": 0.001,
                  "is_open": True, "limit": None, "numbers": [ODD], "labels": {},
                  "held_by": {"name": "张三"}}
        self.assertEqual(self.call("form", "load"), wanted)
        browser.wait_text("#state", "张三")
        self.assertEqual(json.loads(browser.text("#state"))["content"], wanted)
        browser.wait_text(".feed", "张三")
        self.assertEqual(json.loads(browser.text(".feed td .long")), wanted)
        self.screenshot("actor-form")
        self.assertFalse(browser.run("return document.querySelector('main img')"))
        browser.resize(*PHONE)
        self.screenshot("actor-phone")
        self.assertLessEqual(self.overflow_px(), 0)

    def test_events_appear_in_order_and_a_repeated_idempotency_key_adds_none(self):
        browser = self.browser
        self.call("events", "record", text="first")
        self.open_actor("events")
        browser.wait_text(".feed", "first")
        self.choose("#message", "record")
        browser.type("[name=text]", "second")
        browser.type(".call p input", "键-1")
        for _ in range(2):
            self.send()
            browser.wait_text(".result", label("call.noValue"))
        self.call("events", "record", text="third")
        browser.wait_text(".feed", "third")
        self.assertEqual([json.loads(row)["text"]
                          for row in browser.text(".feed td .long").split("\n")],
                         ["third", "second", "first"])
        self.go("apps")
        wait_until(lambda: 'troupe_app_waiting_polls{app="sample"} 0\n'
                   in self.ask("GET", "/metrics"), "the end of the page's poll")

    def test_any_key_can_be_found_opened_and_called(self):
        browser = self.browser
        for key in ("..", f"a/../%2F?#+ '\"{MARKUP}键"):
            with self.subTest(key):
                self.call(key, "remind", timer=f"timer of {key}")
                self.go("apps")
                self.click_in_page("main table a", "sample")
                browser.wait_text("main", label("deadLetters.none"))
                browser.type("main input[type=search]", key)
                browser.wait_text("main table", f"box/{key}")
                browser.press("enter")
                browser.wait_text("main table", f"timer of {key}")
                self.assertEqual(browser.text("h1"), f"box/{key}")
                self.choose("#message", "record")
                self.send()
                browser.wait_text(".feed", "hello")
                self.assertFalse(browser.run("return document.querySelector('main img')"))

    def test_the_list_of_actors_has_pages_that_end_with_the_prefix(self):
        for key in (*(f"list-{number:02}" for number in range(21)), "listen"):
            self.call(key, "record")
        self.go("app/sample?key=list-")
        self.browser.wait_text("main table", "list-19")
        self.click_in_page("main a", label("page.next"))
        self.browser.wait_text("main table", "list-20")
        self.assertEqual(self.browser.text("main td a"), "box/list-20")
        self.call("list-20", "record", held_by={"name": "Needle"})
        self.go("app/sample?key=list-&text=needle")
        self.browser.wait_text(".actors table", "Needle")
        self.assertEqual(self.browser.text(".actors td a"), "box/list-20")
        self.go("app/sample?key=absent")
        self.browser.wait_text("main", label("actors.notFound", type="box"))
        self.go("app/absent")
        self.browser.wait_text("main", label("app.unknown"))

    def test_a_dead_letter_is_retried_and_another_is_dropped(self):
        browser = self.browser
        self.call("mail", "record", text=MARKUP)
        for weight in (ODD, 4242):
            self.call("mail", "post", weight=weight)
        wait_until(lambda: len(self.node.get_json("/admin/v1/apps/sample/dead-letters")["items"])
                   == 2, "two dead letters")
        self.call("mail", "record", is_open=True)
        self.go("app/sample?key=mail")
        browser.wait_text("main", f"closed: {MARKUP}")
        browser.wait_text("main", f'"weight": {ODD}')
        self.assertEqual(browser.text("main h2").split("\n"),
                         [label("apps"), label("start.activity"), label("deadLetters")])
        self.screenshot("app")
        self.click_in_page("main td button", label("letter.retry"))
        self.confirm()
        browser.wait_text(".actors", str(ODD))
        browser.wait_no_text(".operations", str(ODD))
        self.click_in_page("main td button", label("letter.drop"))
        self.confirm()
        browser.wait_text("main", label("deadLetters.none"))
        self.open_actor("mail")
        browser.wait_text("#state", f'"received": {ODD}\n')

    def test_a_restored_app_is_started(self):
        backup = pathlib.Path(self.cluster.directory) / "backup"
        self.call("restored", "record")
        ctl_json(self.cluster.endpoints(), "backup", backup)
        with Cluster(1) as new:
            self.node = new.nodes[0]
            self.node.program = program(self.server)
            new.start()
            ctl_json(new.endpoints(), "restore", backup)
            self.go("apps")
            self.browser.wait_text("main table", label("app.stopped"))
            self.screenshot("apps")
            self.go("app/sample")
            self.browser.wait_text("main", label("app.stoppedWhy"))
            self.screenshot("app-stopped")
            self.click_in_page(".notice button", label("app.start"))
            self.confirm()
            self.browser.wait_no_text("main", label("app.stoppedWhy"))
            self.call("restored", "record")
            self.browser.open("about:blank")


class ConsoleActorRightsTest(ActorsCase):
    flags = AUTH

    def test_a_user_is_offered_only_the_calls_that_a_permission_allows(self):
        browser = self.browser
        self.add_clerk({"*:*:*": "rw", "@actor:sample:box/a:own": "rw"})
        self.call("a:other", "record", text="readable")

        self.go("users")
        self.sign_in("nacos")
        browser.click("main button", label("permission.newActors"))
        browser.type("dialog input[name=role]", "clerk")
        browser.type("dialog input[name=name]", "box/a:*")
        self.confirm()
        browser.wait_text("main", "@actor:*:box/a:*")
        browser.click("main button", label("permission.newActors"))
        for name, text in (("role", "clerk"), ("name", "box/z"), ("handler", "record")):
            browser.type(f"dialog input[name={name}]", text)
        self.choose("dialog select", "call")
        self.confirm()
        browser.wait_text("main", "call:record")

        self.go("start")
        browser.wait_text(".changes", label("change.commandBy", user="nacos", node=1))
        self.assertNotIn("login", browser.text(".changes"))
        self.token = json.loads(self.post("/nacos/v1/auth/login", username="ann",
                                          password="secret"))["accessToken"]
        self.ask("GET", "/admin/v1/activity", status=403)
        self.sign_in("ann")
        browser.wait_text("main", label("start.rights"))
        self.assertEqual(browser.text(".verdict, .graph, .changes"), "")
        browser.click("header nav a", label("apps"))
        browser.click("main table a", "sample")
        browser.wait_text("main", label("actors.notPermitted"))
        browser.type("main input[type=search]", "a:other")
        browser.wait_text("main table", "box/a:other")
        self.assertEqual(browser.text(".actors th"), label("actor"))
        browser.click("main button", label("actor.open"))
        browser.wait_text(".feed", "readable")
        self.assertEqual(browser.text("#message option"), label("actor.query", name="load"))
        self.send()
        browser.wait_text(".result", "readable")
        self.screenshot("actor-reader")

        self.open_actor("a:own")
        self.choose("#message", "record")
        self.send()
        browser.wait_text(".feed", "hello")
        self.open_actor("b")
        browser.wait_text("main", label("error.forbidden"))
        self.assertEqual(browser.text(".call, .feed"), "")
