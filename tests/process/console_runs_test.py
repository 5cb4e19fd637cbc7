"""What the console says about a run's end, why a run stands still, and an app's dead letters."""

import copy
import json
from typing import Any

import console_actors_test as actors
import run_requests_test
from browser import Browser
from console_case import label
from levels import wait_for_level
from scripted_worker import ScriptedWorker
from waiting import wait_until

type Record = dict[str, Any]

HOUR_MS = 3_600_000
UNDOING: Record = {"kind": "undo", "error": "sold out", "steps": [], "level": 7}


def effect(step: int, name: str, **more: object) -> list[Record]:
    return [{"kind": "step", "step": step, "do": "effect", "name": name, **more},
            {"kind": "attempt", "step": step, "timeout_ms": HOUR_MS}]


def done(step: int) -> Record:
    return {"kind": "result", "step": step, "state": "completed", "text": "1"}


def failure(step: int, error: str) -> Record:
    return {"kind": "failure", "step": step, "error": error, "retry_ms": HOUR_MS}


def sleep(step: int, name: str = "", after_ms: int = HOUR_MS) -> Record:
    return {"kind": "step", "step": step, "do": "sleep", "name": name, "after_ms": after_ms}


def child(step: int, key: str, **more: object) -> Record:
    return {"kind": "step", "step": step, "do": "child", "name": "order", "type": "order",
            "key": key, **more}


def end(phase: str, error: str, **more: object) -> Record:
    return {"kind": "end", "phase": phase, "error": error, **more}


class ConsoleRunsTest(actors.ActorsCase):
    """The test plays the function of each run."""

    server = None
    browser: Browser

    def deploy(self, app: str) -> None:
        wait_for_level([self.node])
        described: dict[str, Any] = copy.deepcopy(run_requests_test.APP)
        handlers = described["actors"]["order"]["handlers"]
        handlers["steps"]["params"]["limit"] = {"type": "uint32", "default": 100}
        handlers["troupe_rules_8"] = {"kind": "internal"}
        self.app = app
        self.worker = ScriptedWorker(self.node, app, "w", described)

    def tell(self, key: str, name: str) -> Any:
        return json.loads(self.ask("POST", f"/actors/v1/{self.app}/order/{key}/{name}", "{}"))

    def turn(self, key: str) -> Any:
        def poll() -> Any:
            running = [turn["id"] for turn in self.worker.turns.values()]
            for turn in self.worker.exchange(running=running, capacity=64, wait_ms=200)["turns"]:
                self.worker.turns[turn["key"]] = turn
            return self.worker.turns.get(key)
        return self.worker.turns.get(key) or wait_until(poll, f"a turn of {key}")

    def play(self, key: str, *records: Record) -> None:
        """Releases the run, so that its next turn has the whole journal."""
        turn = self.turn(key)
        del self.worker.turns[key]
        append = {"position": turn["run"]["position"], "records": records, "release": True}
        self.worker.exchange(finished=[{"id": turn["id"], "append": append}])

    def start(self, key: str, *records: Record) -> None:
        self.tell(key, "start")
        self.play(key, *records)

    def undoes(self, key: str, step: int) -> Record:
        """As in the SDKs, only a run with rules 8 names the step that it undoes."""
        has_rules_8 = self.turn(key)["run"]["records"][0].get("rules") == 8
        return {"shielded": True, "undoes": step} if has_rules_8 else {"shielded": True}

    def open_run(self, key: str, phase: str) -> None:
        self.go(f"run/{self.app}/order/{key}")
        self.browser.wait_text("h1", f"order/{key}")
        self.browser.wait_text(".run .card .tag", label(f"run.{phase}"))

    def buttons(self) -> list[str]:
        return list(self.browser.text(".run button").splitlines())

    def test_each_step_is_marked_as_undone_or_kept(self) -> None:
        self.deploy("marks")
        self.start("a", *effect(1, "charge"), done(1), *effect(2, "deposit"), done(2),
                   child(3, "shipment"), child(4, "audit", do="call", name="troupe_run_detach"))
        self.play("shipment", {"kind": "end", "phase": "completed", "value": "shipped"})
        wait_until(lambda: not self.tell("a", "status")["waiting_for"], "the end of the children")
        self.play("a", UNDOING, sleep(5, "stopping", 0),
                  *effect(6, "refund", **self.undoes("a", 1)), done(6),
                  end("failed", "sold out", undone=True))
        self.open_run("a", "failed")
        marks = [row[2].splitlines()[1:] for row in self.rows("steps")]
        self.assertEqual(marks, [[label("step.undone")], *[[label("step.kept")]] * 3, [],
                                 [label("step.undoes", number=1)]])
        self.assertIn(label("step.stopping"), self.rows("steps")[4][1])
        self.assertEqual(self.buttons(), [label("run.delete")])
        self.screenshot("run-undone")

    def test_a_parent_names_the_child_whose_error_it_has_and_only_it_offers_a_retry(self) -> None:
        self.deploy("family")
        self.start("a", child(1, "b"))
        self.play("b", *effect(1, "pack"),
                  {"kind": "result", "step": 1, "state": "failed", "error": "no box"},
                  end("failed", "no box", steps=[1]))
        wait_until(lambda: not self.tell("a", "status")["waiting_for"], "the end of the child")
        self.play("a", end("failed", "no box", steps=[1]))
        self.go("runs/family/order")
        self.browser.wait_text("tbody tr:first-child td:last-child", "order/b")
        self.open_run("a", "failed")
        self.assertIn(label("run.retry"), self.buttons())
        self.click_in_page(".notice.bad a", "order/b")
        self.browser.wait_text(".details", "order/a")
        self.assertEqual(self.buttons(), [label("run.delete")])

    def test_a_run_that_stands_still_says_why(self) -> None:
        self.deploy("still")
        self.tell("new", "start")
        self.open_run("new", "running")
        self.browser.wait_text(".run .notice", label("run.noWorker", version=1))

        self.start("a", child(1, "b"))
        self.play("b", child(1, "c"))
        self.play("c", end("stuck", "KeyError: colour"))
        self.open_run("a", "running")
        self.browser.wait_text(".run .notice", "KeyError: colour")
        self.assertIn("order/c", self.browser.text(".run .notice a"))
        self.ask("POST", "/admin/v1/apps/still/pause")
        self.browser.wait_text(".run .notice", label("run.appPaused"))
        self.screenshot("run-still")
        self.go("runs/still/order")
        self.browser.wait_text("tbody tr:first-child .why", "KeyError: colour")
        self.assertIn(label("run.appPaused"), self.browser.text("main .notice"))

    def test_the_error_of_a_failing_step_is_shown_while_undoing_and_on_other_pages(self) -> None:
        self.deploy("failing")
        self.tell("a", "start")
        self.play("a", *effect(1, "charge"), done(1), UNDOING,
                  *effect(2, "refund", **self.undoes("a", 1)), failure(2, "the bank is down"))
        self.go("runs/failing/order")
        self.browser.wait_text("td .why", "the bank is down")
        self.assertIn("sold out", self.browser.text("main table"))

        self.start("long", *map(sleep, range(1, 100)), *effect(100, "pack"), done(100),
                   *effect(101, "ship"), failure(101, "no truck"))
        self.open_run("long", "running")
        self.browser.wait_text(".run .notice", "no truck")
        self.click_in_page(".run .notice a", "101")
        self.browser.wait_text(".steps .why", "no truck")

    def test_starting_a_run_opens_its_page_and_its_timer_cannot_be_cancelled(self) -> None:
        self.deploy("starts")
        self.go("actor/starts/order/a")
        self.choose("#message", "start")
        self.send()
        self.browser.wait_text(".run .card .tag", label("run.running"))
        self.play("a", sleep(1))
        self.go("actor/starts/order/a")
        self.browser.wait_text("main table", label("work.runTimer"))
        self.assertNotIn(label("timer.cancel"), self.browser.text("main"))
        self.assertEqual(self.browser.text("#state"), "")

    def test_the_dead_letter_of_an_unread_signal_does_not_say_that_its_sender_knows(self) -> None:
        self.deploy("unread")
        self.tell("a", "start")
        self.tell("a", "pay")
        self.ask("POST", "/admin/v1/apps/unread/terminate-runs?type=order&key=a")
        self.go("app/unread")
        [row] = wait_until(lambda: self.rows("deadLetters"), "the dead letter")
        self.assertIn(label("letter.answered"), row[-1])
        self.assertNotIn("error", row[-1])


class ConsoleAppRefreshTest(actors.ActorsCase):
    browser: Browser

    def test_an_emptied_page_of_dead_letters_returns_to_the_first(self) -> None:
        for weight in range(21):
            self.call("closed", "post", weight=weight)
        self.go("app/sample")
        self.click_in_page(".operations a", label("page.next"))
        wait_until(lambda: len(self.rows("deadLetters")) == 1, "the second page")
        self.click_in_page("td button", label("letter.drop"))
        self.confirm()
        wait_until(lambda: len(self.rows("deadLetters")) == 20, "the first page")

    def test_a_refresh_keeps_the_selection_the_focus_and_a_slow_click(self) -> None:
        browser = self.browser
        self.call("first", "record")
        self.go("app/sample?key=first")
        browser.wait_text(".actors", "box/first")
        browser.run("const link = document.querySelector('.actors a');"
                    "link.focus(); getSelection().selectAllChildren(link.firstChild)")
        self.call("first2", "record")
        browser.wait_text(".actors", "box/first2")
        self.assertEqual(browser.run("return getSelection().toString()").strip(), "box/first")
        self.assertEqual(browser.focused_text(), "box/first")

        x, y = browser.run("getSelection().empty();"
                           "const link = document.querySelector('.actors a .long');"
                           "link.scrollIntoView({block: 'center'});"
                           "const {x, y} = link.getBoundingClientRect(); return [x + 8, y + 8]")
        self.point({"type": "pointerMove", "x": round(x), "y": round(y)},
                   {"type": "pointerDown", "button": 0})
        self.call("first3", "record")
        browser.run("performance.clearResourceTimings()")
        # A refresh has ended once the next one has read the list.
        wait_until(lambda: browser.run(
            "return performance.getEntriesByType('resource')"
            ".filter(e => e.name.includes('/sample/box?')).length > 2"), "a whole refresh")
        self.point({"type": "pointerUp", "button": 0})
        browser.wait_text("h1", "box/first")

    def point(self, *actions: Record) -> None:
        self.browser.call("POST", "/actions",
                          {"actions": [{"type": "pointer", "id": "mouse", "actions": actions}]})

    def test_a_note_says_that_older_events_are_left_out(self) -> None:
        for number in range(101):
            self.call("busy", "record", text=str(number))
        self.open_actor("busy")
        self.browser.wait_text(".feed", label("events.cut", count=100))
