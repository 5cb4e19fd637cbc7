"""The console's pages for an app whose handlers run in workers."""

import contextlib
import json
import re
import urllib.parse

import run_requests_test
from console_actors_test import MARKUP, ActorsCase
from console_case import PHONE, label
from levels import wait_for_level
from minimal_worker import described
from scripted_worker import ScriptedWorker
from waiting import wait_until


class ConsoleWorkersTest(ActorsCase):
    server = None

    def register(self, app, name, body):
        wait_for_level(self.cluster.nodes)
        return ScriptedWorker(self.node, app, name, body)

    def test_an_app_shows_its_backlog_workers_and_turns(self):
        browser = self.browser
        name = MARKUP + "w" * 90
        worker = self.register("tally", name, described())
        self.go("actor/tally/Counter/a")
        self.choose("#message", "add")
        browser.type("[name=by]", "2")
        self.send()
        browser.wait_text("main", label("actor.purge"))

        self.go("apps")
        browser.wait_text("td .tag.warn", label("app.noWorker"))
        self.go("app/tally")
        browser.wait_text("main", "no_worker")
        browser.wait_text(".card.bad", label("workers"))
        self.screenshot("app-no-worker")
        self.click_in_page(".findings a", label("workers"))
        browser.wait_text("h2:focus", label("workers"))

        with worker:
            browser.wait_text(f"table[aria-label='{label('workers')}']", name)
            turns = f"table[aria-label='{label('turns')}']"
            browser.wait_text(turns, name)
            self.assertRegex(browser.text(turns), r"Counter/a\s+add")
            self.assertIsNone(browser.run("return document.querySelector('main img')"))
            self.screenshot("app-workers")
            browser.resize(*PHONE)
            self.assertEqual(self.overflow_px(), 0)
            worker.finish("a", value=2, state={"count": 2})
            browser.wait_text("main", label("turns.none"))
        self.go("actor/tally/Counter/a")
        browser.wait_text("#state", '"count": 2')

    def test_actors_are_listed_with_their_fields_and_filtered_by_them(self):
        browser = self.browser
        fields = {"customer": {"type": "string"}, "cents": {"type": "int64"},
                  "phase": {"type": {"enum": ["reserved", "paid", "shipped"]}},
                  "items": {"type": {"list": "string"}}}
        body = {"actors": {"Order": {"fields": fields, "indexes": ["phase", "cents"],
                                     "handlers": {"place": {"kind": "api"}}}}}
        orders = {"eu-17": ("Ann", 4200, "paid", ["lamp"]),
                  "eu-18": ("Bo", 990, "reserved", ["nut", "bolt"]),
                  "us-3": ("Cy", 990, "paid", ["washer"])}

        def wait_keys(*keys):
            wait_until(lambda: browser.text(".actors td a").split() == [f"Order/{k}" for k in keys],
                       f"the actors {keys}")

        with self.register("shop", "worker-1", body) as worker:
            self.go("app/shop")
            browser.wait_text(".graphs", "0 /s")
            client = self.enterContext(contextlib.closing(self.node.client()))
            for key, values in orders.items():
                client.request("POST", f"/actors/v1/shop/Order/{key}/place", "{}",
                               {"Prefer": "respond-async"})
                worker.finish(key, value=None, state=dict(zip(fields, values)))
            wait_keys(*orders)
            self.assertRegex(browser.text(".actors tbody tr"),
                             r'eu-17\s+paid\s+4200\s+Ann\s+\["lamp')
            self.assertEqual(browser.text("main h2").splitlines()[0], label("apps"))
            self.assertFalse(self.is_in_sight(".times-switch"))
            self.screenshot("actors")
            self.choose("select[name='Order.phase']", "paid")
            wait_keys("eu-17", "us-3")
            browser.type(".conditions input", "many")
            browser.wait_text(".actors .notice", "cents")
            browser.type(".conditions input", "990")
            wait_keys("us-3")
            browser.reload()
            wait_keys("us-3")
            browser.type(".conditions label:last-child input", "LAMP")
            browser.wait_text(".actors", label("actors.noMatch", type="Order"))
            self.go("app/shop?text=LAMP")
            wait_keys("eu-17")

    def test_the_times_in_a_state_are_shown_as_times(self):
        browser = self.browser
        time, count = {"type": "time_ms"}, {"type": "int64"}
        link = {"at": time, "next": {"type": {"optional": {"struct": "Link"}}}}
        fields = {"due": time, "unset": time, "far": time, "count": count,
                  "links": {"type": {"map": {"list": {"struct": "Link"}}}}}
        body = {"structs": {"Link": link},
                "actors": {"Task": {"fields": fields, "handlers": {"put": {"kind": "api"}}}}}
        ms = 1_700_000_000_000
        state = {"due": ms, "unset": 0, "far": 2**53 - 1, "count": ms,
                 "links": {"a": [{"at": ms, "next": {"at": ms, "next": None}}]}}
        shown = r"1[45] Nov 2023, \d\d:\d\d:20"  # in any time zone
        with self.register("tasks", "w", body) as worker:
            self.go("actor/tasks/Task/a")
            self.choose("#message", "put")
            self.send()
            worker.finish("a", value=None, state=state)
            browser.wait_text("#state", "Nov 2023")
            self.screenshot("actor-times")
            self.assertEqual(json.loads(re.sub(shown, str(ms), browser.text("#state"))), state)
            self.assertEqual(re.findall(rf'"(\w+)": {shown}', browser.text("#state")),
                             ["due", "at", "at"])
            self.click_in_page("main button", label("state.json"))
            self.assertEqual(json.loads(browser.text("#state")), state)
            self.go("app/tasks?text=nov+2023")
            browser.wait_text(".actors td", "Task/a")
            self.assertRegex(browser.text(".actors tbody"), rf"Task/a\s+{ms}\s+{shown}")
            self.screenshot("actors-times")
            browser.click(".times-switch button")
            self.assertRegex(browser.text(".actors tbody"), rf"Task/a\s+{ms}\s+{ms}")

    def test_the_times_in_rows_responses_and_events_are_shown_as_times(self):
        browser = self.browser
        visit = {"struct": "Visit"}
        tables = {"counts": {"value": "int64"}, "seen": {"value": "time_ms"},
                  "visits": {"value": visit}}
        body = {"structs": {"Visit": {"at": {"type": "time_ms"}, "due_ms": {"type": "int64"}}},
                "actors": {"Guest": {"tables": tables, "event": visit, "handlers": {
                    "put": {"kind": "api", "result": {"list": {"optional": visit}}}}}}}
        ms = 1_700_000_000_123
        value = {"at": ms, "due_ms": ms}
        actions = [{"do": "put", "table": name, "row": "r", "value": row}
                   for name, row in zip(tables, (ms, ms, value))]
        with self.register("guests", "w", body) as worker:
            self.go("actor/guests/Guest/a")
            self.send()
            worker.finish("a", value=[value], state={},
                          actions=[*actions, {"do": "publish", "event": value}])
            for place in (".result pre", ".feed", "[aria-label=visits]"):
                browser.wait_text(place, f'"due_ms": {ms}')
                self.assertRegex(browser.text(place), '"at": 1[45] Nov 2023')
            self.assertIn("Nov 2023", browser.text("[aria-label=seen]"))
            self.assertIn(str(ms), browser.text("[aria-label=counts]"))
            self.screenshot("actor-rows")
            browser.click(".times-switch button", label("state.json"))
            self.assertEqual(json.loads(browser.text(".result pre")), [value])
            self.assertNotIn("Nov 2023", browser.text("main"))

    def test_a_finding_leads_to_its_paused_actor(self):
        key = f"../{MARKUP}"
        with self.register("pauses", "w", described()):
            query = urllib.parse.urlencode({"type": "Counter", "key": key})
            self.ask("POST", f"/admin/v1/apps/pauses/pause-actor?{query}")
            self.addCleanup(self.ask, "POST", f"/admin/v1/apps/pauses/resume-actor?{query}")
            self.go("start")
            self.click_in_page(".findings a", f"Counter/{key}")
            self.browser.wait_text("h1", f"Counter/{key}")

    def test_the_form_has_required_fields_also_of_a_struct_that_contains_itself(self):
        link = {"type": {"optional": {"struct": "Link"}}, "required": True}
        params = {"first": {"type": {"struct": "Link"}, "required": True},
                  "notes": {"type": {"map": "json"}, "required": True}}
        body = {"structs": {"Link": {"next": link}},
                "actors": {"Chain": {"handlers": {"put": {"kind": "api", "params": params}}}}}
        with self.register("chains", "w", body) as worker:
            self.go("actor/chains/Chain/a")
            self.browser.wait_text(".call", "map<JSON>")
            self.send()
            self.assertEqual(worker.item("a")["params"],
                             {"first": {"next": None}, "notes": {"key": 0}})
            worker.finish("a", reject="too short")
            self.browser.wait_text(".result .notice", "too short")

    def test_only_the_step_types_of_workflows_are_hidden(self):
        step = {"handlers": {"run": {"kind": "internal"}}}
        app = run_requests_test.APP
        self.register("trips", "w", app | {"actors": {
            "trip": app["actors"]["order"], "trip_step": step, "dance_step": step}})
        self.go("app/trips")
        self.browser.wait_text("main", label("workflows"))
        self.assertEqual(self.browser.text("select[name=type]").split(), ["dance_step", "trip"])

    def test_a_worker_permission_is_granted(self):
        self.add_clerk({})
        self.go("users")
        self.click_in_page("main button", label("permission.newWorkers"))
        self.browser.type("dialog [name=role]", "clerk")
        self.browser.type("dialog [name=app]", "shop")
        self.screenshot("worker-permission")
        self.confirm()
        self.browser.wait_text("main", "@worker:shop")
