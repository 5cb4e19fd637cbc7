"""The console's pages for workflows, and its enum and variant fields, against sample_app.cpp."""

import copy
import json
import urllib.parse

import console_actors_test as actors
import run_requests_test
from console_case import PHONE, label
from levels import wait_for_level
from scripted_worker import ScriptedWorker
from waiting import wait_until

APP = "/actors/v1/shipping"
PHASE = ".run .card .tag"


class WorkflowsCase(actors.ActorsCase):
    def tell(self, key, name, **fields):
        query = urllib.parse.urlencode({"key": key})
        return json.loads(self.ask("POST", f"{APP}/shipment/-/{name}?{query}", json.dumps(fields)))

    def start(self, key, item="lamp", fault=""):
        self.tell(key, "start", item=item, fault=fault)
        wait_until(lambda: (status := self.tell(key, "status"))["phase"] == "stuck"
                   or status["steps"] == 4, f"the pause of {key}")

    def open_run(self, key, phase):
        self.go(f"run/shipping/shipment/{urllib.parse.quote(key, safe='')}")
        wait_until(lambda: self.browser.text("h1") == f"shipment/{key}", f"the page of {key}")
        self.browser.wait_text(PHASE, label(f"run.{phase}"))

    def wait_column(self, number, wanted):
        selector = f"[aria-label=Content] td:nth-child({number})"
        wait_until(lambda: self.browser.text(selector).split() == wanted, f"{wanted} in {selector}")

    def buttons(self):
        return self.browser.text(".run button").splitlines()


class ConsoleLiveRunTest(actors.ActorsCase):
    def test_a_run_shows_its_progress_and_stacks_and_a_list_only_the_first_line(self):
        browser = self.browser
        wait_for_level([self.node])
        described = copy.deepcopy(run_requests_test.APP)
        for name in ("Status", "Event"):
            described["structs"][name]["progress"] = {"type": {"optional": "string"}}
        worker = ScriptedWorker(self.node, "live", "w", described)
        self.ask("POST", "/actors/v1/live/order/a/start", "{}")
        [turn] = wait_until(lambda: worker.exchange(capacity=1, wait_ms=200)["turns"], "a run")
        error = "fetch failed\ncaused by: reset"
        records = [{"kind": "progress", "value": "half"},
                   {"kind": "step", "step": 1, "do": "effect", "name": "fetch"},
                   {"kind": "result", "step": 1, "state": "failed", "error": error},
                   {"kind": "end", "phase": "stuck", "error": error}]
        append = {"position": turn["run"]["position"], "records": records}
        worker.exchange(finished=[{"id": turn["id"], "append": append}])
        self.go("run/live/order/a")
        browser.wait_text("#progress", "half")
        browser.wait_text(".run .notice", error)
        browser.wait_text(".steps .why", error)
        self.go("runs/live/order")
        wait_until(lambda: "fetch failed" in (text := browser.text("main"))
                   and "caused by" not in text, "the first line alone")


class ConsoleRunCountsTest(WorkflowsCase):
    def test_an_apps_page_counts_the_runs_in_each_phase(self):
        for key in "abc":
            self.start(key)
        self.tell("c", "cancel")
        self.go("app/shipping")
        counts = ".operations a b"
        wait_until(lambda: self.browser.text(counts).split() == ["2", "0", "0", "1"], "the counts")
        self.tell("b", "approve", by="Ann", pace="express")
        wait_until(lambda: self.browser.text(counts).split() == ["1", "0", "1", "1"], "new counts")
        self.screenshot("app-runs")


class ConsoleWorkflowsTest(WorkflowsCase):
    def test_a_run_is_signalled_gets_stuck_and_is_resumed(self):
        browser = self.browser
        self.start("s-1042", fault="timeout")
        self.open_run("s-1042", "running")
        self.assertRegex(browser.text(".waits"), r"(?s)approve.*deadline.*\d{4}")
        self.assertEqual(self.buttons(), [label(f"run.{name}") for name in
                                          ("signal", "cancel", "terminate", "delete")])
        self.wait_column(3, ["completed", "completed", "pending", "pending"])
        self.screenshot("run-waiting")

        self.click_in_page(".run button", label("run.signal"))
        browser.type("dialog [name=by]", "Ann")
        self.assertNotIn("start.approve", browser.text("dialog"))
        self.choose("dialog [name=pace]", "express")
        self.screenshot("run-signal")
        self.confirm()
        browser.wait_text(PHASE, label("run.stuck"))
        browser.wait_text(".run .notice", "the carrier did not respond")
        self.wait_column(3, ["completed"] * 3 + ["abandoned", "uncertain"])
        self.assertIn('{"by": "Ann", "pace": "express"}', browser.text(".steps tr:nth-child(3)"))
        self.screenshot("run")
        self.go("start")
        self.click_in_page(".findings a", label("runs.stuck"))
        browser.wait_text("h3:focus", label("runs.firstStuck"))
        browser.wait_text("main td a", "shipment/s-1042")
        self.screenshot("workflows-stuck")
        self.open_run("s-1042", "stuck")

        self.click_in_page(".run button", label("actor.resume"))
        self.confirm()
        browser.wait_text("#result", '"box of lamp, approved by Ann"')
        self.assertEqual(self.buttons(), [label("run.delete")])
        self.assertEqual(json.loads(browser.text("#input")), {"item": "lamp", "fault": "timeout"})
        self.check_timeline(self.tell("s-1042", "steps")["steps"])
        browser.resize(*PHONE)
        self.screenshot("run-phone")
        self.assertLessEqual(self.overflow_px(), 0)
        self.click_in_page(".steps a", "depot/main")
        browser.wait_text("#state", "taken")

    def check_timeline(self, steps):
        first, last = steps[0]["started_ms"], steps[-1]["ended_ms"]
        bars = self.browser.run("return [...document.querySelectorAll('.track span')]"
                                ".map(e => [e.style.left, e.style.width].map(parseFloat))")
        for step, (left, width) in zip(steps, bars, strict=True):
            took = (step["ended_ms"] or step["started_ms"]) - step["started_ms"]
            self.assertAlmostEqual(left, 100 * (step["started_ms"] - first) / (last - first), 2)
            self.assertAlmostEqual(width, 100 * took / (last - first), 2)

    def test_durations_have_at_most_two_units(self):
        self.go("apps")
        self.assertEqual(
            self.browser.run("return import('./page.js').then(m => arguments[0].map(m.duration))",
                             [0, 999, 1250, 59_999, 60_000, 3_725_000, 90_000_000]),
            ["0 ms", "999 ms", "1.2 s", "59.9 s", "1 min", "1 h 2 min", "1 d 1 h"])

    def test_a_run_with_any_key_is_found_and_cancelled_with_the_keyboard(self):
        browser = self.browser
        for key in ("..", f"a/../%2F?#+ '\"{actors.MARKUP}键"):
            with self.subTest(key):
                self.start(key, item=actors.MARKUP)
                self.go("runs/shipping/shipment")
                browser.type("main input[type=search]", key)
                browser.wait_text("main table", key)
                browser.press("enter")
                browser.wait_text(".steps", f"box of {actors.MARKUP}")
                self.assertEqual(browser.text("h1"), f"shipment/{key}")
                wait_until(lambda: browser.press("tab")
                           or browser.focused_text() == label("run.cancel"), "the button's focus")
                browser.press("enter")
                browser.wait_text("dialog h2", key)
                browser.press("tab", "enter")
                browser.wait_text(PHASE, label("run.failed"))
                browser.wait_text(".run .notice", "the run was cancelled")
                self.assertFalse(browser.run("return document.querySelector('main img')"))

    def test_runs_are_listed_by_phase_and_prefix_in_pages(self):
        browser = self.browser
        waiting = [f"list-{number:02}" for number in range(21)]
        for key in waiting:
            self.tell(key, "start")
        self.start("list-stuck", item=actors.MARKUP, fault="bug")
        self.start("listen")
        self.go("app/shipping")
        browser.wait_text(".card.bad", label("runs.stuck"))
        self.screenshot("app-workflows")
        self.click_in_page("main table a", label("run.stuck"))
        browser.wait_text("main table", f"cannot ship {actors.MARKUP}")
        browser.type("main input[type=search]", "list")
        self.wait_column(1, ["list-stuck"])

        browser.type("main input[type=search]", "list-")
        self.choose("[name=phase]", "running")
        self.wait_column(1, waiting[:20])
        browser.wait_text("main table", "approve")
        self.screenshot("runs")
        self.click_in_page("main a", label("page.next"))
        self.wait_column(1, waiting[20:])
        self.choose("[name=phase]", "completed")
        browser.wait_text("main", label("runs.notFound"))

    def test_the_runs_that_match_a_filter_are_counted_and_terminated(self):
        browser = self.browser
        for key in ("bulk-1", "bulk-2", "bulk-3", "bulky"):
            self.start(key)
        self.tell("bulk-3", "cancel")
        self.go("apps")
        browser.click("header nav a", label("workflows"))
        browser.wait_text("main", label("runs.byVersion"))
        self.screenshot("workflows")
        self.click_in_page("main table a", "shipment")
        browser.type("main input[type=search]", "bulk-")
        self.wait_column(2, ["running", "running", "failed"])
        self.assertEqual(browser.text(".card b").split(), ["2", "0", "0", "1"])
        browser.type("[name=version]", "9")
        browser.wait_text("main", label("runs.notFound"))
        browser.type("[name=version]", "1")
        self.click_in_page(".bulk button", label("run.terminate"))
        browser.wait_text("dialog", "bulk-")
        self.confirm()
        browser.wait_text(".outcome", label("runs.changed", count=2))
        browser.wait_text(".outcome .bad", "bulk-3: the run has already failed")
        self.wait_column(2, ["failed"] * 3)
        self.screenshot("runs-bulk")
        self.assertEqual(self.tell("bulky", "status")["phase"], "running")

        self.open_run("bulk-1", "failed")
        self.click_in_page(".run button", label("run.delete"))
        self.confirm()
        browser.wait_text("main", label("run.none"))

    def test_a_retried_effect_shows_its_error(self):
        self.tell("piano", "start", item="piano")
        self.go("runs/shipping/shipment?key=piano")
        self.browser.wait_text("td .tag.warn", label("run.stepFailing"))
        self.browser.wait_text("td .why", "no box is large enough")
        self.open_run("piano", "running")
        self.click_in_page(".waits button", label("run.retryNow"))
        self.confirm()
        self.browser.wait_text(".steps .why", "no box is large enough")
        self.click_in_page(".run button", label("run.terminate"))
        self.confirm()
        self.browser.wait_text(PHASE, label("run.failed"))

    def test_a_rejected_signal_stays_in_its_dialog_and_wrong_addresses_are_explained(self):
        browser = self.browser
        self.start("late")
        self.go("run/shipping/shipment/late?from=4")
        self.wait_column(1, ["4"])
        self.click_in_page("main a", label("page.first"))
        self.wait_column(1, ["1", "2", "3", "4"])
        self.click_in_page(".run button", label("run.signal"))
        self.tell("late", "cancel")
        browser.wait_text(PHASE, label("run.failed"))
        browser.click("dialog button[type=submit]")
        wait_until(lambda: browser.text("dialog .why"), "the rejection")
        self.go("run/shipping/shipment/absent")
        browser.wait_text("main", label("run.none"))
        self.go("runs/shipping/depot")
        browser.wait_text("main", label("workflow.unknown", type="depot"))

    def test_the_form_sends_enums_and_variants(self):
        browser = self.browser
        self.go("actor/shipping/depot/form")
        self.choose("[name=pace]", "express")
        self.choose("[data-field=fallback]", "value")
        self.choose("[name=fallback]", "express")
        self.choose("[data-field=to]", "value")
        browser.type("[name^='to.']", str(actors.ODD))
        self.send()
        browser.wait_text(".result pre", str(actors.ODD))
        self.choose("[name=to]", "owner")
        browser.type("[name='to.owner.name']", "ann")
        self.send()
        browser.wait_text(".result pre", "ann")
        self.assertEqual(json.loads(browser.text(".result pre")),
                         {"pace": "express", "fallback": "express",
                          "to": {"owner": {"name": "ann"}}})
        self.screenshot("actor-variant")


class ConsoleWorkflowRightsTest(WorkflowsCase):
    flags = actors.AUTH

    def test_a_user_sees_and_controls_only_the_runs_that_a_permission_covers(self):
        browser = self.browser
        self.add_clerk({"@actor:shipping:shipment/a:*": "r",
                        "@actor:shipping:shipment/a:own": "rw"})
        for key in ("a:other", "a:own", "b"):
            self.start(key)
        self.go("app/shipping")
        self.sign_in("ann")
        self.click_in_page("main table a", "shipment")
        browser.wait_text("h1", label("runs.of", type="shipment"))
        browser.wait_text("main", label("actors.notPermitted"))
        browser.type("main input[type=search]", "a:")
        self.wait_column(1, ["a:other", "a:own"])
        self.open_run("a:other", "running")
        self.assertEqual(self.buttons(), [])
        self.open_run("a:own", "running")
        self.click_in_page(".run button", label("run.signal"))
        self.confirm()
        browser.wait_text(PHASE, label("run.completed"))
        self.go("run/shipping/shipment/b")
        browser.wait_text("main", label("error.forbidden"))
        browser.wait_text("main .notice", "@actor:shipping:shipment/b")
