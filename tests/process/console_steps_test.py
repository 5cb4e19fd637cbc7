"""The console's pages for the runs of a worker: failing steps, "Retry now", and dates."""

import copy
import json
import re

import console_actors_test as actors
import run_requests_test
from console_case import PHONE, label
from levels import NEWEST_LEVEL
from scripted_worker import ScriptedWorker
from waiting import wait_until

HOUR_MS = 3_600_000
ATTEMPT = {"kind": "attempt", "step": 2, "timeout_ms": HOUR_MS}
BEGUN = [{"kind": "step", "step": 1, "do": "sleep", "name": "", "after_ms": 24 * HOUR_MS},
         {"kind": "step", "step": 2, "do": "effect", "name": "charge"}, ATTEMPT]


def failure(error):
    return {"kind": "failure", "step": 2, "error": error, "retry_ms": HOUR_MS}


class StepsCase(actors.ActorsCase):
    server = None

    def deploy(self, app):
        wait_until(lambda: all(group["level"] == NEWEST_LEVEL for group in
                               json.loads(self.ask("GET", "/admin/v1/groups"))["groups"]), "level")
        described = copy.deepcopy(run_requests_test.APP)
        described["structs"]["Status"]["result"] = {"type": {"optional": "time_ms"}}
        handlers = described["actors"]["order"]["handlers"]
        handlers["steps"]["params"]["limit"] = {"type": "uint32", "default": 100}
        for name in ("start", "pay"):
            handlers[name]["params"] = run_requests_test.fields(at="time_ms", due_ms="int64")
        self.app = app
        self.worker = self.enterContext(ScriptedWorker(self.node, app, "w", described, self.token))

    def start(self, key, *records, **fields):
        self.ask("POST", f"/actors/v1/{self.app}/order/{key}/start", json.dumps(fields))
        turn = wait_until(lambda: self.worker.turns.get(key), f"a turn of {key}")
        append = {"position": turn["run"]["position"], "records": records}
        self.worker.exchange(finished=[{"id": turn["id"], "append": append}])

    def is_pausing(self, key):
        status = json.loads(self.ask("POST", f"/actors/v1/{self.app}/order/{key}/status", "{}"))
        return status["waiting_for"][1]["due_ms"] is not None

    def check_failure_without_button(self):
        for page in (f"runs/{self.app}/order", f"run/{self.app}/order/a"):
            self.go(page)
            self.browser.reload()
            self.browser.wait_text("td .why", "attempt 1 failed; only operators can see the cause")
            self.assertNotIn(label("run.retryNow"), self.browser.text("main"))


class ConsoleStepsTest(StepsCase):
    def test_a_failing_step_is_listed_and_retried_at_once(self):
        browser = self.browser
        self.deploy("shop")
        error = "attempt 1 failed: the bank returned 503"  # The TypeScript SDK adds this prefix.
        self.start("o-1041", BEGUN[0])
        self.start("o-1042", *BEGUN, failure(error + "\n    at charge (shop.ts:12)"))
        self.start("o-1043", *BEGUN)
        self.go("runs/shop/order")
        browser.wait_text("tr:nth-child(2) .tag.warn", label("run.stepFailing"))
        self.assertEqual(browser.text("td .why"), error)
        self.assertRegex(browser.text("tr:nth-child(2)"),
                         r"(?s)charge \+1.*" + label("step.next", time=r"\d"))
        self.screenshot("runs-failing")

        self.start("other", *BEGUN, failure(actors.MARKUP))
        self.go("run/shop/order/o-1042")
        browser.wait_text(".steps .why", "shop.ts:12")
        self.assertEqual(browser.text(".run").count("attempt 1 failed"), 1)
        self.screenshot("run-failing")
        self.click_in_page(".waits button", label("run.retryNow"))
        self.screenshot("run-retry-now")
        self.confirm()
        browser.wait_no_text(".run", label("run.retryNow"))
        self.assertEqual([self.is_pausing(key) for key in ("o-1042", "other")], [False, True])

        self.go("runs/shop/order")
        browser.wait_text("td .why", actors.MARKUP)
        self.assertIn(error, browser.text("td .why"))  # until an attempt succeeds
        browser.resize(*PHONE)
        self.screenshot("runs-failing-phone")
        self.assertLessEqual(self.overflow_px(), 0)
        self.click_in_page(".bulk button", label("run.retryNow"))
        self.confirm()
        browser.wait_no_text(".bulk", label("run.retryNow"))
        self.assertFalse(self.is_pausing("other"))

    def test_a_value_is_a_date_only_by_its_schema_or_tag(self):
        browser = self.browser
        self.deploy("dates")
        ms, tag = 1_700_000_000_123, {"$date": "2023-11-14T22:13:20.123Z"}
        fields = {"at": ms, "due_ms": ms}
        tagged = {"$tagged": {"paid": tag, "n": ms, "odd": {"$date": "never"}}}
        self.start(
            "a", {"kind": "step", "step": 1, "do": "send", "name": "pay", "type": "order",
                  "key": "b", "params": fields},
            BEGUN[1] | {"shown": json.dumps({"untagged": tag})}, ATTEMPT,
            {"kind": "result", "step": 2, "state": "completed", "text": json.dumps(tagged)},
            {"kind": "end", "phase": "completed", "value": ms}, **fields)
        self.go("runs/dates/order")
        browser.wait_text("main td", "Nov 2023")
        self.go("run/dates/order/a")
        browser.wait_text("#result", "Nov 2023")
        self.assertEqual(re.findall(r'"(\w+)": 1[45] Nov 2023', browser.text(".run")),
                         ["at", "paid", "at"])
        self.assertIn('"never"', browser.text(".steps"))
        self.screenshot("run-times")
        browser.click(".times-switch button", label("state.json"))
        self.assertEqual(json.loads(browser.text("#input")), fields)
        self.assertEqual(browser.text("#result"), str(ms))
        self.assertIn(json.dumps(tagged), browser.text(".steps"))


class ConsoleStepsRightsTest(StepsCase):
    flags = actors.AUTH

    def test_retry_now_is_offered_only_to_administrators(self):
        self.add_clerk({"@actor:shop:*": "rw"})
        self.deploy("shop")
        self.start("a", *BEGUN, failure("down"))
        self.go("apps")
        self.sign_in("ann")
        self.check_failure_without_button()
        self.sign_in("nacos")
        self.browser.wait_text(".waits button", label("run.retryNow"))
