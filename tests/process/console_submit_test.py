"""The console acts only on what its user saw, and says so when its node does not respond."""

import json
from typing import Any

import run_requests_test
from console_case import CONFIGS, ConsoleCase, label
from console_submitting import SUBMIT, SubmittingCase
from levels import wait_for_level
from scripted_worker import ScriptedWorker
from waiting import wait_until

# The page notices within 7 s. This allows for a slow machine, and is below a request's timeout.
NOTICED_S = 14


class SubmitTest(SubmittingCase):
    def begin_runs(self, app: str, *keys: str) -> None:
        ScriptedWorker(self.node, app, "w", {**run_requests_test.APP, "shards": 1})
        for key in keys:
            self.ask("POST", f"/actors/v1/{app}/order/{key}/start", "{}")
        self.visit(f"runs/{app}/order")
        self.browser.wait_text(".bulk", label("run.delete"))

    def runs(self, app: str) -> list[str]:
        return [run["key"] for run in self.json(f"/actors/v1/{app}/order?runs=list")["runs"]]

    def test_a_date_without_a_time_is_an_error_and_deletes_no_run(self) -> None:
        browser = self.browser
        self.begin_runs("dated", "a", "b")
        browser.run("document.querySelector('[name=before]').focus()")
        browser.press(*"01012020")
        browser.run("[...document.querySelectorAll('.bulk button')]"
                    ".find(e => e.innerText === arguments[0])?.click()", label("run.delete"))
        wait_until(lambda: self.dialogs() or browser.text("main [role=alert]"), "a reaction")
        if self.dialogs():
            browser.click(SUBMIT)
            self.wait_closed()
        self.assertEqual(self.runs("dated"), ["a", "b"])
        incomplete = label("filter.incomplete", field=label("runs.startedBefore"))
        browser.wait_text("main", incomplete)
        self.assertEqual(browser.text(".bulk"), "")

        self.visit("runs/dated/order?before=2999-01-01")
        browser.wait_text("main", incomplete)
        self.visit("runs/dated/order?before=2999-01-01T00:00")
        browser.wait_text(".bulk", label("run.delete"))

    def test_a_bulk_command_shows_its_count_and_asks_again_if_that_has_grown(self) -> None:
        browser = self.browser
        self.begin_runs("counted", "a", "b")
        self.click_in_page(".bulk button", label("run.delete"))
        browser.wait_text("dialog", label("runs.matching", count=2))
        self.ask("POST", "/actors/v1/counted/order/c/start", "{}")
        browser.click(SUBMIT)
        browser.wait_text("dialog", label("runs.moreMatch"))
        self.assertIn(label("runs.matching", count=3), browser.text("dialog"))
        self.assertEqual(self.runs("counted"), ["a", "b", "c"])
        browser.click(SUBMIT)
        browser.wait_text(".outcome", label("runs.changed", count=3))

    def test_a_bulk_retry_counts_only_failed_runs(self) -> None:
        self.begin_runs("unfailed", "a", "b")
        self.browser.run("[...document.querySelectorAll('.bulk button')]"
                         ".find(e => e.innerText === arguments[0]).click()", label("run.retry"))
        self.browser.wait_text("dialog", label("runs.matching", count=0))
        self.browser.click(SUBMIT)
        self.browser.wait_text(".outcome", label("runs.changed", count=0))

    def test_a_bulk_resume_does_not_call_runs_changed_that_were_not_stuck(self) -> None:
        self.begin_runs("unstuck", "a", "b")
        self.click_in_page(".bulk button", label("actor.resume"))
        self.browser.wait_text("dialog", label("runs.matching", count=2))
        self.browser.click(SUBMIT)
        self.browser.wait_text(".outcome", label("runs.accepted", count=2))

    def test_the_workflows_page_shows_that_an_app_has_no_worker(self) -> None:
        self.begin_runs("unserved", "a")
        self.visit("workflows")
        self.browser.wait_text(".findings", "app unserved: work waits, and no worker")

    def test_a_lost_query_does_not_say_that_a_change_may_have_been_applied(self) -> None:
        self.begin_runs("asked", "a")
        self.visit("actor/asked/order/a")
        self.browser.click("#message option[value=status]")
        self.proxy.loses = lambda target: target.endswith("/status")
        self.browser.click(".call [type=submit]")
        self.browser.wait_text(".result", label("error.noAnswer"))
        self.assertEqual(self.browser.text(".result").strip(), label("error.noAnswer"))

    def test_publishing_keeps_a_type_that_another_user_has_changed(self) -> None:
        self.publish("typed", "a: 1")
        self.open_dialog("config/public/DEFAULT_GROUP/typed", label("edit"))
        self.fill(content="a: 2")
        self.publish("typed", "a: 1", type="properties")
        self.browser.click(SUBMIT)
        self.browser.click(SUBMIT, label("publish"))
        self.wait_closed()
        now = self.json(f"{CONFIGS}?show=all&dataId=typed&group=DEFAULT_GROUP")
        self.assertEqual((now["content"], now["type"]), ("a: 2", "properties"))

    def test_remove_spares_a_version_that_was_published_after_its_dialog_opened(self) -> None:
        self.publish("spared", "a: 1")
        self.open_dialog("config/public/DEFAULT_GROUP/spared", label("remove"))
        self.publish("spared", "a: 2")
        self.browser.click(SUBMIT)
        wait_until(lambda: not self.dialogs() or self.browser.text("dialog [role=alert]"), "an end")
        self.assertEqual(self.published("spared"), "a: 2")
        self.assertEqual(self.browser.text("dialog [role=alert]"), label("error.raced"))

    def submit_outdated(self) -> None:
        self.browser.click(SUBMIT)
        self.browser.wait_text("dialog [role=alert]", label("error.outdated"))

    def test_deleting_an_ended_run_spares_a_later_one_with_its_key(self) -> None:
        self.begin_runs("again", "a")
        self.ask("POST", "/admin/v1/apps/again/terminate-runs?type=order&key=a")
        self.open_dialog("run/again/order/a", label("run.delete"))
        self.ask("POST", "/admin/v1/apps/again/delete-runs?type=order&key=a")
        wait_until(lambda: self.node.get_json("/actors/v1/again/order/a") is None, "no run")
        self.ask("POST", "/actors/v1/again/order/a/start", "{}")
        self.submit_outdated()
        self.assertEqual(self.runs("again"), ["a"])

    def test_renaming_a_namespace_does_not_revert_another_users_description(self) -> None:
        path = "/nacos/v1/console/namespaces"
        self.post(path, customNamespaceId="dev", namespaceName="Dev")
        self.open_dialog("namespaces", label("change"))
        self.fill(name="Mine")
        self.ask("PUT", f"{path}?namespace=dev&namespaceShowName=Dev&namespaceDesc=theirs")
        self.submit_outdated()
        self.assertEqual(self.json(f"{path}?show=all&namespaceId=dev")["namespaceDesc"], "theirs")

    def key(self, name: str) -> Any:
        return self.json(f"/kv/v1?prefix={name}")["items"][0]

    def typed(self, name: str) -> str:
        return str(self.browser.run(f"return document.querySelector('dialog [name={name}]').value"))

    def save(self) -> None:
        self.browser.click(SUBMIT)
        self.wait_closed()

    def test_an_edit_keeps_the_deadline_however_long_it_takes(self) -> None:
        deadline = json.loads(self.ask("PUT", "/kv/v1/slow?ttl_ms=900000", "1"))["expires_ms"]
        self.open_dialog("keys?prefix=slow", label("edit"))
        self.fill(value="2")
        self.ask("PUT", "/kv/v1/brief?ttl_ms=3000", "1")
        wait_until(lambda: not self.json("/kv/v1?prefix=brief")["items"], "another key's expiry")
        self.save()
        self.assertAlmostEqual(self.key("slow")["expires_ms"], deadline, delta=2000)

    def test_saving_after_a_conflict_keeps_the_other_users_deadline(self) -> None:
        self.ask("PUT", "/kv/v1/raced", "1")
        self.open_dialog("keys?prefix=raced", label("edit"))
        self.fill(value="mine")
        deadline = json.loads(self.ask("PUT", "/kv/v1/raced?ttl_ms=900000", "2"))["expires_ms"]
        self.browser.click(SUBMIT)
        self.browser.wait_text("dialog", label("key.raced"))
        self.save()
        self.assertAlmostEqual(self.key("raced").get("expires_ms", 0), deadline, delta=10_000)

    def test_a_button_works_again_while_the_page_is_still_refreshing(self) -> None:
        self.open_dialog("keys", label("key.new"))
        self.addCleanup(self.browser.open, "about:blank")
        self.browser.run("window.fetch = () => new Promise(() => {})")
        self.browser.press("escape")
        self.wait_closed()
        self.browser.click("main button", label("key.new"))
        self.assertEqual(self.dialogs(), 1)

    def test_a_keys_draft_has_its_ttl_and_can_be_discarded(self) -> None:
        self.open_dialog("keys", label("key.new"))
        self.fill(key="draft", value="1", ttl="900")
        for wanted in (["draft", "1", "900"], ["", "", ""]):
            self.browser.press("escape")
            self.wait_closed()
            self.browser.click("main button", label("key.new"))
            self.assertEqual([self.typed(name) for name in ("key", "value", "ttl")], wanted)
            if any(wanted):
                self.browser.click("dialog button", label("draft.drop"))


class CommandSessionTest(SubmittingCase):
    server = "unruly_kind"

    def send(self, shown: str) -> None:
        self.browser.click(".calls [value=command]")
        self.browser.wait_text(".calls [role=alert]", shown)

    def lose_command(self, group: str, text: str) -> None:
        self.ask("PUT", f"/admin/v1/groups/{group}")
        wait_for_level([self.node])
        self.visit(f"group/{group}")
        self.browser.element(".calls:not([hidden])")
        self.browser.type("#call", text)
        self.proxy.arm()
        self.proxy.released.set()
        self.send(label("error.unknown"))

    def test_a_command_whose_session_has_expired_gets_no_new_one(self) -> None:
        # The group has never known this session, which it cannot tell from an expired one.
        self.proxy.replaced = {b'"session":"': b'"session":"1","unused":"'}
        self.lose_command("tenant:expired", "note")
        self.proxy.replaced = {}
        for _ in range(2):
            self.send(label("call.forgotten"))
        self.assertEqual(self.proxy.changes, self.proxy.changes[:1] * 3)

    def test_a_command_that_its_processor_has_rejected_gets_a_new_session(self) -> None:
        self.lose_command("tenant:busy", "overloaded")
        for _ in range(2):
            self.send("it is too busy")
        lost, repeated, new = self.proxy.changes
        self.assertEqual(repeated, lost)
        self.assertNotEqual(new, lost)


class PausedNodeTest(ConsoleCase):
    nodes = 3

    def test_a_page_whose_node_is_paused_turns_grey_and_links_to_the_others(self) -> None:
        browser = self.browser
        own, other, _ = self.cluster.nodes
        self.go("nodes")
        browser.wait_text("main table", other.http_address)
        own.pause()
        wait_until(lambda: label("live.others") in browser.text("main"), "the notice", NOTICED_S)
        self.assertIn(label("live.lost"), browser.text("header"))
        self.assertTrue(browser.run("return document.querySelector('main table')"
                                    ".closest('main > *').computedStyleMap().get('opacity') < 1"))
        browser.click("header nav a", label("map"))
        browser.wait_text("main h1", label("map"))
        browser.click(".lost-node a", label("node", id=other.id))
        wait_until(lambda: browser.run("return location.host") == other.http_address, "the link")
        browser.wait_text("main h1", label("map"))
        self.assertEqual(browser.text(".lost-node"), "")
