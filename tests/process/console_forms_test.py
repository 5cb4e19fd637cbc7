"""Each form of the console that changes something has one effect, and shows its outcome."""

import collections
import hashlib
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable
from typing import Any

import minimal_worker
import run_requests_test
from cluster import TAKES_NO_SHARE
from console_case import CONFIGS, WEB, label
from console_submitting import SUBMIT, SubmittingCase
from levels import wait_for_level
from scripted_worker import ScriptedWorker
from waiting import wait_until

ACCOUNTS = "/nacos/v1/auth"
NAMESPACES = "/nacos/v1/console/namespaces"
TALLY = "/admin/v1/apps/tally"
TESTED: collections.Counter[str] = collections.Counter()


def form[Test](call: str) -> Callable[[Test], Test]:
    """Marks the test of one place that calls this function of web/api.js."""
    TESTED[call] += 1
    return lambda test: test


def changing_functions() -> list[str]:
    code = re.sub(r"(?s)/\*\*.*?\*/", "", (WEB / "api.js").read_text(encoding="utf-8"))
    found = []
    for name, members in re.findall(r"(?ms)^export const (\w+) = \{$(.*?)^\};", code):
        _, *parts = re.split(r"(?m)^  (?:async )?(\w+)[:(]", members)
        for member, body in zip(parts[::2], parts[1::2], strict=True):
            sent = re.findall(r'"(?:POST|PUT|PATCH|DELETE)"|\boperate\(', body)
            if len(sent) > body.count("changesNothing"):
                found.append(f"{name}.{member}")
    return found


class ListTest(unittest.TestCase):
    def test_every_place_that_changes_something_has_its_test_in_this_file(self) -> None:
        # session.js only signs in and out.
        code = "".join(path.read_text(encoding="utf-8") for path in WEB.rglob("*.js")
                       if path.name not in ("api.js", "session.js"))
        places = {name: len(re.findall(rf'(?<![\w"]){name.replace(".", r"\s*\.")}\b', code))
                  for name in changing_functions()}
        self.assertEqual(dict(TESTED), {name: count for name, count in places.items() if count})


class KeyFormsTest(SubmittingCase):
    """`meanwhile` writes the key again, which a repeat must not undo."""

    @form("keys.put")
    def test_a_key_is_created_and_edited(self) -> None:
        for button, fields in (("key.new", {"key": "put"}), ("edit", {"ttl": "900"})):
            self.open_dialog("keys?prefix=put", label(button))
            self.fill(value=button, **fields)
            self.submit(lambda: self.ask("PUT", "/kv/v1/put", "later"))
            self.browser.wait_text(".confirmation", label("key.saved"))
            self.assertEqual(self.ask("GET", "/kv/v1/put"), "later")

    @form("keys.remove")
    def test_a_key_is_removed(self) -> None:
        self.ask("PUT", "/kv/v1/gone", "first")
        self.open_dialog("keys?prefix=gone", label("remove"))
        self.submit(lambda: self.ask("PUT", "/kv/v1/gone", "later"), rejects_repeat=True)
        self.assertEqual(self.ask("GET", "/kv/v1/gone"), "later")

    @form("keys.transact")
    def test_a_transaction_runs(self) -> None:
        self.open_dialog("keys?prefix=txn", label("txn"))
        self.fill(key="txn", value="first")
        self.submit(lambda: self.ask("PUT", "/kv/v1/txn", "later"))
        self.assertEqual(self.browser.text("#transaction h2"), label("txn.succeeded"))
        self.assertEqual(self.ask("GET", "/kv/v1/txn"), "later")


class NacosFormsTest(SubmittingCase):
    def versions(self, data_id: str) -> int:
        target = f"/nacos/v1/cs/history?search=accurate&dataId={data_id}&group=DEFAULT_GROUP"
        return int(self.json(target)["totalCount"])

    @form("configurations.publish")
    def test_a_configuration_is_created(self) -> None:
        self.open_dialog("configs", label("config.new"))
        self.fill(dataId="new", content="a: 1")
        self.submit()
        self.assertEqual((self.published("new"), self.versions("new")), ("a: 1", 1))

    @form("configurations.publish")
    def test_a_configuration_is_edited(self) -> None:
        self.publish("edited", "a: 1")
        self.open_dialog("config/public/DEFAULT_GROUP/edited", label("edit"))
        self.fill(content="a: 2")
        self.browser.click(SUBMIT)
        self.browser.wait_text(SUBMIT, label("publish"))
        self.submit()
        self.assertEqual((self.published("edited"), self.versions("edited")), ("a: 2", 2))

    @form("configurations.publish")
    def test_a_version_is_published_again(self) -> None:
        for content in ("a: 1", "a: 2"):
            self.publish("old", content)
        self.open_dialog("config/public/DEFAULT_GROUP/old", label("compare"),
                         "tr:last-child button")
        self.submit()
        self.assertEqual((self.published("old"), self.versions("old")), ("a: 1", 3))

    @form("configurations.remove")
    def test_a_configuration_is_removed(self) -> None:
        self.publish("gone", "a: 1")
        self.open_dialog("config/public/DEFAULT_GROUP/gone", label("remove"))

        def publish_again() -> None:
            self.ask("GET", f"{CONFIGS}?dataId=gone&group=DEFAULT_GROUP", status=404)
            self.publish("gone", "a: 2")

        self.submit(publish_again, rejects_repeat=True)
        self.assertEqual(self.published("gone"), "a: 2")

    @form("configurations.import")
    def test_configurations_are_imported(self) -> None:
        self.publish("packed", "a: 1")
        client = self.node.client()
        self.addCleanup(client.close)
        archive = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "all.zip")
        archive.write_bytes(client.request("GET", f"{CONFIGS}?exportV2=true&dataId=packed").body)
        self.ask("DELETE", f"{CONFIGS}?dataId=packed&group=DEFAULT_GROUP")
        self.open_dialog("configs", label("import"))
        self.browser.choose_file("dialog [name=file]", archive)
        self.submit()
        self.browser.wait_text("main", label("submit.uncounted"))
        self.assertEqual(self.versions("packed"), 3)

    def namespaces_named(self, name: str) -> int:
        return [one["namespaceShowName"] for one in self.json(NAMESPACES)["data"]].count(name)

    @form("namespaces.create")
    def test_a_namespace_with_a_generated_id_is_created(self) -> None:
        self.open_dialog("namespaces", label("namespace.new"))
        self.fill(name="generated")
        self.submit()
        self.assertEqual(self.namespaces_named("generated"), 1)

    @form("namespaces.rename")
    @form("namespaces.remove")
    def test_a_namespace_is_renamed_and_removed(self) -> None:
        self.post(NAMESPACES, customNamespaceId="dev", namespaceName="Dev")
        self.open_dialog("namespaces", label("change"), "[data-focus='change dev']")
        self.fill(name="Test")
        self.submit()
        self.assertEqual(self.namespaces_named("Test"), 1)
        self.open_dialog("namespaces", label("remove"), "[data-focus='remove dev']")
        self.submit()
        self.assertEqual(self.namespaces_named("Test"), 0)

    @form("services.adjust")
    @form("services.adjust")
    @form("services.deregister")
    def test_an_instance_is_weighted_disabled_and_deregistered(self) -> None:
        def hosts() -> list[tuple[float, bool]]:
            found = self.json("/admin/v1/naming/service?group=DEFAULT_GROUP&name=orders")["hosts"]
            return [(host["weight"], host["enabled"]) for host in found]

        self.register("orders", self.node.http_port)
        for button, fields, wanted in (("weight", {"weight": "7"}, [(7, True)]),
                                       ("disable", {}, [(7, False)]), ("deregister", {}, [])):
            self.open_dialog("service/public/DEFAULT_GROUP/orders", label(button))
            self.fill(**fields)
            self.submit()
            self.assertEqual(hosts(), wanted)


class AccountFormsTest(SubmittingCase):
    def listed(self, what: str, member: str) -> list[str]:
        found = self.json(f"{ACCOUNTS}/{what}?pageNo=1&pageSize=100")["pageItems"]
        return sorted(one[member] for one in found)

    @form("accounts.addUser")
    @form("accounts.setPassword")
    @form("accounts.removeUser")
    def test_a_user_is_created_gets_a_password_and_is_removed(self) -> None:
        self.open_dialog("users", label("user.new"))
        self.fill(username="ann", password="the first one")
        self.submit(rejects_repeat=True)
        self.assertIn("ann", self.listed("users", "username"))
        self.open_dialog("users", label("signIn.password"), "[data-focus='password ann']")
        self.fill(password="the second one")
        self.submit()
        self.post(f"{ACCOUNTS}/login", username="ann", password="the second one")
        self.open_dialog("users", label("remove"), "[data-focus='remove ann']")
        self.submit()
        self.assertNotIn("ann", self.listed("users", "username"))

    @form("accounts.giveRole")
    @form("accounts.permit")
    @form("accounts.permit")
    @form("accounts.forbid")
    @form("accounts.takeRole")
    def test_a_role_and_its_permissions_are_granted_and_revoked(self) -> None:
        self.post(f"{ACCOUNTS}/users", username="bo", password="the only one")
        self.open_dialog("users", label("role.giveIt"), "[data-focus='give bo']")
        self.fill(role="clerk")
        self.submit(rejects_repeat=True)
        self.assertEqual(self.listed("roles", "role"), ["clerk"])
        for button, fields in (("permission.new", {}), ("permission.newActors", {}),
                               ("permission.newWorkers", {"app": "shop"})):
            self.open_dialog("users", label(button))
            self.fill(role="clerk", **fields)
            self.submit()
        self.open_dialog("users", label("remove"), "[data-focus='remove clerk public:*:* r']")
        self.submit()
        self.assertEqual(self.listed("permissions", "resource"), ["@actor:*:*", "@worker:shop"])
        self.open_dialog("users", "×", "[data-focus='take clerk bo']")
        self.submit()
        self.assertEqual(self.listed("roles", "role"), [])


class ActorFormsTest(SubmittingCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        wait_for_level(cls.cluster.nodes)
        node = cls.cluster.nodes[0]
        worker = cls.enterClassContext(subprocess.Popen(
            [sys.executable, minimal_worker.__file__, "tally", "1", node.http_address],
            stdout=subprocess.PIPE))
        cls.addClassCleanup(worker.kill)
        assert worker.stdout and worker.stdout.readline() == b"registered\n"

    def call(self, key: str, name: str, **fields: object) -> Any:
        return json.loads(self.ask("POST", f"/actors/v1/tally/Counter/{key}/{name}",
                                   json.dumps(fields)))

    def actor(self, key: str, app: str = "tally") -> Any:
        return self.node.get_json(f"/actors/v1/{app}/Counter/{key}") or {}

    @form("actors.call")
    def test_a_command_is_sent(self) -> None:
        self.visit("actor/tally/Counter/sent")
        self.browser.click("#message option[value=add]")
        self.browser.type(".call [name=by]", "1")

        def look_and_go_back() -> None:
            self.browser.click("#message option[value=show]")
            self.browser.click(".call [type=submit]")
            self.browser.wait_text(".result pre", "1")
            self.browser.click("#message option[value=add]")

        self.submit(look_and_go_back, button=".call [type=submit]", result=".result pre")
        self.assertEqual(self.call("sent", "show"), 1)

    @form("actors.control")
    def test_an_actor_is_deleted(self) -> None:
        self.call("deleted", "add", by=1)
        self.open_dialog("actor/tally/Counter/deleted", label("actor.delete"))
        self.submit(lambda: self.call("deleted", "add", by=2))
        self.assertEqual(self.call("deleted", "show"), 2)

    @form("actors.control")
    @form("actors.control")
    @form("actors.control")
    def test_an_actor_is_paused_purged_and_resumed(self) -> None:
        def queue(by: int) -> None:
            wait_until(lambda: not self.actor("held")["inbox_items"], "an empty inbox")
            self.call("sender", "pass_on", to="held", by=by)
            wait_until(lambda: any(item["value"] == {"by": by}
                                   for item in self.actor("held")["pending"])
                       and self.actor("held")["inbox_items"], "the message")

        self.open_dialog("actor/tally/Counter/held", label("actor.pause"))
        self.submit()
        queue(1)
        self.open_dialog("actor/tally/Counter/held", label("actor.purge"))
        self.submit(lambda: queue(2))
        self.open_dialog("actor/tally/Counter/held", label("actor.resume"))
        self.submit()
        wait_until(lambda: self.call("held", "show") == 2, "only the later message")

    @form("actors.cancelTimer")
    def test_a_timer_is_cancelled(self) -> None:
        timer = {"do": "set_timer", "timer": "t", "name": "retry", "after_ms": 86_400_000}
        first = {"type": "Counter", "key": "a", "name": "retry"}
        described = {**minimal_worker.described(), "shards": 1, "starts": [first]}
        with ScriptedWorker(self.node, "clock", "w", described) as worker:
            worker.finish("a", value=0, state={"count": 1}, actions=[timer])
        self.open_dialog("actor/clock/Counter/a", label("timer.cancel"))
        self.submit()
        self.assertEqual(self.actor("a", "clock")["pending"], [])

    def pauses(self) -> int:
        apps = self.json("/admin/v1/apps")["apps"]
        return sum(len(app["paused_types"]) for app in apps)

    @form("apps.pause")
    @form("apps.resume")
    def test_an_app_is_paused_and_resumed(self) -> None:
        self.addCleanup(self.ask, "POST", f"{TALLY}/resume")
        for button, count in (("app.pause", 1), ("app.resume", 0)):
            self.open_dialog("app/tally", label(button))
            self.submit()
            self.assertEqual(self.pauses(), count)

    @form("apps.resume")
    @form("apps.start")
    def test_paused_actors_try_again_and_an_app_is_started(self) -> None:
        """The proxy feigns the overload and the restore after which these buttons appear."""
        self.ask("POST", f"{TALLY}/pause-actor?type=Counter&key=flood")
        self.addCleanup(self.ask, "POST", f"{TALLY}/resume-actor?type=Counter&key=flood")
        self.proxy.replaced = {b'"reason":"operator"': b'"reason":"own_sends"',
                               b'"stopped":false': b'"stopped":true'}
        for button in ("paused.retry", "app.start"):
            self.open_dialog("app/tally", label(button))
            self.submit()

    def letters(self) -> list[int]:
        return [letter["id"] for letter in self.json(f"{TALLY}/dead-letters")["items"]]

    def spoil(self) -> list[int]:
        """Adds a dead letter, and returns the IDs of all."""
        before = len(self.letters())
        self.call("sender", "pass_on", to="picky", by=-1)
        wait_until(lambda: len(self.letters()) > before, "a dead letter")
        return self.letters()

    def submit_retry(self, rejects_repeat: bool) -> None:
        """The letter fails again and gets another ID, which the repeat must not retry."""
        first = self.letters()
        second: list[int] = []
        self.submit(lambda: second.extend(wait_until(
            lambda: (now := self.letters()) != first and now, "the second failure")),
            rejects_repeat=rejects_repeat)
        self.assertEqual(self.letters(), second)

    @form("apps.resolve")
    @form("apps.resolve")
    def test_a_dead_letter_is_retried_and_dropped(self) -> None:
        self.addCleanup(self.ask, "POST", f"{TALLY}/drop?all=true")
        self.spoil()
        self.open_dialog("app/tally", label("letter.retry"))
        self.submit_retry(rejects_repeat=True)
        self.open_dialog("app/tally", label("letter.drop"))
        self.submit(rejects_repeat=True)
        self.assertEqual(self.letters(), [])

    def select_letters(self, button: str, count: str) -> None:
        self.open_dialog("app/tally", label(button))
        self.fill(key="picky")
        self.browser.click(SUBMIT)
        self.browser.wait_text("dialog[open]", count)

    @form("apps.resolveAll")
    def test_several_dead_letters_are_counted_retried_and_dropped(self) -> None:
        self.addCleanup(self.ask, "POST", f"{TALLY}/drop?all=true")
        self.spoil()
        self.select_letters("letters.retry", label("letters.retriable", count=1, retried=1))
        self.submit_retry(rejects_repeat=False)
        self.select_letters("letters.drop", label("letters.matching", count=1))
        uncounted = self.spoil()[1:]
        self.submit()
        self.assertEqual(self.letters(), uncounted)


class RunFormsTest(SubmittingCase):
    def setUp(self) -> None:
        super().setUp()
        wait_for_level([self.node])
        self.app = "a" + hashlib.sha256(self.id().encode()).hexdigest()[:8]
        described = {**run_requests_test.APP, "shards": 1}
        self.worker = ScriptedWorker(self.node, self.app, "w", described)
        self.page = f"run/{self.app}/order/a"
        self.tell("start")

    def tell(self, name: str) -> Any:
        return json.loads(self.ask("POST", f"/actors/v1/{self.app}/order/a/{name}", "{}"))

    def get_stuck(self) -> None:
        [turn] = wait_until(lambda: self.worker.exchange(capacity=1, wait_ms=200)["turns"], "a run")
        append = {"position": turn["run"]["position"],
                  "records": [{"kind": "end", "phase": "stuck", "error": "a bug"}]}
        self.worker.exchange(finished=[{"id": turn["id"], "append": append}])
        wait_until(lambda: self.tell("status")["phase"] == "stuck", "a stuck run")

    @form("actors.call")
    @form("actors.call")
    def test_a_run_is_signalled_and_cancelled(self) -> None:
        self.open_dialog(self.page, label("run.signal"))
        self.submit()
        self.assertEqual(self.tell("status")["queued_signals"], 1)
        self.open_dialog(self.page, label("run.cancel"))
        self.submit()
        self.assertTrue(self.tell("status")["cancel_requested"])

    @form("actors.call")
    def test_a_run_is_resumed(self) -> None:
        self.get_stuck()
        self.open_dialog(self.page, label("actor.resume"))
        self.submit(self.get_stuck)
        self.assertEqual(self.tell("status")["phase"], "stuck")

    def start_again(self) -> None:
        wait_until(lambda: self.node.get_json(f"/actors/v1/{self.app}/order/a") is None, "no run")
        self.tell("start")

    @form("runs.operate")
    def test_a_run_is_deleted_and_terminated(self) -> None:
        self.open_dialog(self.page, label("run.delete"))
        self.submit(self.start_again)
        self.assertEqual(self.tell("status")["phase"], "running")
        self.open_dialog(self.page, label("run.terminate"))
        self.submit()
        self.assertEqual(self.tell("status")["phase"], "failed")

    @form("runs.operate")
    def test_all_runs_are_deleted(self) -> None:
        self.open_dialog(f"runs/{self.app}/order", label("run.delete"))
        self.submit(self.start_again)
        self.browser.wait_text(".outcome", label("runs.changed", count=1))
        self.assertEqual(self.tell("status")["phase"], "running")


class EffectFormsTest(SubmittingCase):
    server = "unruly_app"

    @form("apps.cancelEffect")
    def test_an_effect_is_cancelled(self) -> None:
        wait_for_level([self.node])
        self.ask("POST", "/actors/v1/unruly/worker/buyer/order", "{}")
        self.open_dialog("app/unruly", label("effect.cancel"))
        self.submit(rejects_repeat=True)
        self.assertEqual(self.json("/admin/v1/apps/unruly/effects")["items"], [])


class KindFormsTest(SubmittingCase):
    server = "tenants"

    def setUp(self) -> None:
        super().setUp()
        wait_for_level([self.node])

    @form("kinds.create")
    def test_a_group_is_created_and_a_taken_name_is_rejected(self) -> None:
        self.open_dialog("kind/tenant", label("kind.create"))
        self.fill(key="new")
        self.submit()
        self.browser.wait_text("main h1", "tenant:new")
        self.open_dialog("kind/tenant", label("kind.create"))
        self.fill(key="new")
        self.browser.click(SUBMIT)
        self.browser.wait_text("dialog [role=alert]", "'tenant:new' already exists")

    @form("kinds.remove")
    def test_a_group_is_removed(self) -> None:
        group = "/admin/v1/groups/tenant:gone"
        self.ask("PUT", group)
        self.open_dialog("kind/tenant?name=gone", label("remove"))
        self.submit(lambda: self.ask("PUT", group), rejects_repeat=True)
        self.ask("GET", f"{group}/id")

    @form("cluster.command")
    def test_a_command_is_sent_and_enter_sends_a_query(self) -> None:
        group = "/admin/v1/groups/tenant:notes"
        self.ask("PUT", group)
        self.visit("group/tenant:notes")
        self.browser.element(".calls:not([hidden])")
        self.browser.type("#call", "only once")
        self.submit(button=".calls [value=command]", result="#answer")
        notes = self.ask("GET", f"{group}/query")
        self.assertEqual(notes.count("only once"), 1)
        self.browser.type("#call", "")
        self.browser.click("#call")
        self.browser.press("enter")
        self.browser.wait_text("#answer", notes.strip())


class ClusterFormsTest(SubmittingCase):
    nodes = 3
    flags = TAKES_NO_SHARE

    @form("cluster.transfer")
    def test_leadership_is_transferred(self) -> None:
        leader = self.cluster.leader_of("kv")
        target = next(node for node in self.cluster.nodes if node is not leader)
        self.open_dialog("group/kv", label("transfer"), f"[data-focus='transfer {target.id}']")
        self.submit(lambda: wait_until(lambda: self.cluster.find_leader("kv") is target, "a move"))
        self.assertIs(self.cluster.leader_of("kv"), target)
