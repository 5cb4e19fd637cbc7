"""What the console shows of quotas, channels, protection, returning nodes and lost ones."""

import json
import unittest

from actor_routes_test import request
from backup_stream_test import put_mib
from cluster import KV, Node
from console_case import ConsoleCase, label
from console_health_test import REPLACE_VERDICT, finding
from console_kinds_test import GROUPS, OVERVIEW, KindCase
from levels import wait_for_level
from purses import Purses
from snapshot_test import compact_logs
from waiting import wait_until

# Until the page is reloaded, it does not notice that a group is missing for a moment.
NEVER_MISSING = """
const fetchFromNode = window.fetch;
window.fetch = async (...request) => {
  const response = await fetchFromNode(...request);
  if (response.status === 404) throw new TypeError("Failed to fetch");
  return response;
};
"""


class TenantUseTest(ConsoleCase):
    server = "purses_server"

    def block(self, kind: str, sender: str, receiver: str) -> None:
        """The sender's message waits, because the receiver is over its quota."""
        wait_for_level(self.cluster.nodes)
        purses = Purses(self.cluster, kind)
        for life, tenant in enumerate((sender, receiver), 1):
            purses.create(tenant, life, 100)
        self.limit(f"{kind}:{receiver}", size_max=1)
        wait_until(lambda: purses.call(receiver, "open", life=2, amount=0).status == 507, "full")
        self.assertEqual(purses.call(sender, "pay", to=receiver, life=2, amount=1, id=1,
                                     copies=1).status, 200)

    def limit(self, group: str, **limits: int) -> None:
        answer = request(self.node, "POST", f"{GROUPS}{group}/quota", json.dumps(limits))
        self.assertEqual(answer.status, 200, answer.body)

    def wait_stalled(self, receiver: str) -> None:
        wait_until(lambda: [row[0] for row in self.rows("channels.stalled")] == [receiver]
                   and "quota" in self.rows("channels.stalled")[0][3], "the channel and its error")

    def wait_fullest(self, caption: str, prefix: str) -> None:
        wait_until(lambda: any(row[-2].startswith(prefix) and label("quota.full") in row[-1]
                               for row in self.rows(caption)), f"{prefix} in {caption}")

    def test_a_full_group_is_ranked_and_its_senders_show_the_stalled_channel(self) -> None:
        browser = self.browser
        self.block("purse", "Payer", "full")
        self.limit("purse:Payer", size_max=1 << 20, write_rate_max=1 << 20)
        self.go("group/purse:Payer")
        self.wait_stalled("purse:full")
        browser.wait_text(".quota", label("quota.of", used="", limit="1 MiB/s"))
        self.assertNotIn(label("quota.fullWhy"), browser.text("main"))
        self.screenshot("group-use")
        self.click_in_page("main td a", "purse:full")
        browser.wait_text("main .notice", label("quota.fullWhy"))
        browser.wait_text(".quota .bad", label("quota.of", used="", limit="1 B"))

        self.go("start")
        self.wait_fullest("top", "purse")
        self.screenshot("overview-use")
        self.go("kind/purse")
        self.wait_fullest("kind.fullest", "purse:full")
        self.assertEqual([row[0] for row in self.rows("kind.fullest")],
                         ["purse:full", "purse:Payer"])
        self.screenshot("kind-use")
        browser.type("main input", "pAYER")
        wait_until(lambda: [row[0] for row in self.rows("groups")] == ["purse:Payer"], "the filter")
        self.assertIn(label("quota.of", used="", limit="1 MiB"), self.rows("groups")[0][5])
        self.assertEqual(self.node.get_json(OVERVIEW + "?name=purse:payer")["matching"], 0)

        self.limit("purse:full", size_max=1 << 20)
        self.go("group/purse:Payer")
        browser.wait_text("main", label("channels.queued"))
        wait_until(lambda: not self.rows("channels.stalled"), "no stalled channel")

    def test_an_apps_pages_show_the_use_of_its_tenants(self) -> None:
        self.block("purses", "payer", "full")
        self.go("app/purses")
        self.wait_fullest("top", "purses:full")
        self.go("app/purses?tenant=payer")
        self.wait_stalled("purses:full")
        self.go("app/purses?tenant=full")
        self.browser.wait_text("main .notice", label("quota.fullWhy"))

    def test_a_group_that_is_created_again_has_no_response_of_its_predecessor(self) -> None:
        browser, group = self.browser, GROUPS + "purse:again"
        self.ask("PUT", group)
        self.addCleanup(browser.open, "about:blank")
        self.go("group/purse:again")
        for is_noticed in (True, False):
            self.wait_identified()
            browser.click(".calls button", label("call.query"))
            browser.wait_text("#answer", "balance")
            if not is_noticed:
                browser.run(NEVER_MISSING)
            self.ask("DELETE", group)
            if is_noticed:
                browser.wait_text("main", label("group.none", name="purse:again"))
            self.ask("PUT", group)
            wait_until(lambda: browser.run(
                "return !document.querySelector('.calls').hidden"
                " && !document.querySelector('#answer').textContent"), "no response")

    def wait_identified(self) -> None:
        self.browser.run("performance.clearResourceTimings()")
        wait_until(lambda: self.browser.run(
            "return performance.getEntriesByType('resource').some(e => e.name.endsWith('/id'))"),
            "the page has the group's ID")

    def test_protection_names_the_nodes_unless_all_have_reported_the_same(self) -> None:
        def wait_tags(*wanted: str) -> None:
            wait_until(lambda: self.browser.text(".protection .tag").split("\n") == list(wanted),
                       str(wanted))

        def on(key: str, *ids: int) -> str:
            nodes = ", ".join(label("node", id=each) for each in ids)
            return str(label("protection.on", text=label(key), nodes=nodes))

        self.addCleanup(self.browser.open, "about:blank")
        for page in ("nodes", "start"):
            self.go(page)
            self.browser.wait_text("h1", label(page))
            wait_tags(label("protection.noAuth"), label("protection.noTls"))
        whole = {"auth": True, "auth_clients": True, "tls_mode": "all"}
        protections = (whole, {**whole, "tls_mode": "dial"}, None)
        self.browser.run(REPLACE_VERDICT, {"status": "warning", "findings": [], "nodes": [
            {"id": number, "state": "up", "protection": protection}
            for number, protection in enumerate(protections, 1)]})
        wait_tags(on("protection.auth", 1, 2), on("protection.tls", 1),
                  on("protection.tlsOptional", 2), on("unknown", 3))

    def test_a_running_node_without_a_report_is_not_shown_as_up(self) -> None:
        self.addCleanup(self.browser.open, "about:blank")
        self.go("nodes")
        self.browser.wait_text("h1", label("nodes"))
        self.browser.run(REPLACE_VERDICT, {
            "status": "unknown", "nodes": [{"id": 1, "state": "up"}],
            "findings": [finding("unknown", "no report", kind="not_examined", node=1)]})
        self.browser.wait_text("main table", label("node.unreported"))

    def test_a_group_without_a_quota_shows_its_size_and_how_to_set_one(self) -> None:
        wait_for_level(self.cluster.nodes)
        Purses(self.cluster, "purse").create("free", 1, 100)
        self.go("group/purse:free")
        self.browser.wait_text("main", label("quota.none", name="purse:free"))
        self.browser.wait_text(".estimate", "B")
        self.limit("purse:free", size_max=1 << 20)
        wait_until(lambda: not self.browser.text(".estimate"), "no estimate")
        self.go("groups")
        self.browser.wait_text("h1", label("groups"))
        self.ask("DELETE", GROUPS + "purse:free")


class LostHolderTest(KindCase):
    def begin_transfer(self, to: Node) -> None:
        self.click_in_page(f"main button[data-focus='transfer {to.id}']", label("transfer"))
        self.browser.wait_text("dialog", label("transfer.balancing"))

    def make_leader(self, group: str, to: Node) -> None:
        def leads() -> bool:
            request(self.node, "POST", f"{GROUPS}{group}/transfer", json.dumps({"to": str(to.id)}))
            return bool(to.group(group)["role"] == "leader")

        wait_until(leads, f"node {to.id} leads")

    def test_a_transfer_shows_its_outcome_and_a_dead_holder_has_no_link(self) -> None:
        browser = self.browser
        self.begin(4)
        cluster = self.cluster
        first, second, third = holders = cluster.nodes[1:]
        cluster.enable_placement()
        self.create(range(8))
        cluster.wait_settled()
        cluster.ctl("placement", "pause")
        tenant = next(group["name"]
                      for group in self.node.get_json(OVERVIEW + "?of=tenant")["groups"]
                      if self.node.id not in group["voters"])
        self.make_leader(tenant, first)
        self.go(f"group/{tenant}")
        self.begin_transfer(second)
        browser.click("dialog button[type=submit]")
        browser.wait_text(".confirmation", label("transfer.done", id=second.id))
        self.assertEqual(second.group(tenant)["role"], "leader")
        self.make_leader(tenant, first)
        browser.wait_text("main .notice", label("transfer.undone", id=second.id, leader=first.id))

        self.begin_transfer(third)
        third.kill()
        browser.click("dialog button[type=submit]")
        browser.wait_text("dialog .why", label("transfer.failed", id=third.id, leader=first.id))
        browser.press("escape")

        first.kill()
        second.kill()
        browser.wait_text("main .notice", label("group.unreachable"))
        rows = self.rows("members")
        self.assertCountEqual([row[1] for row in rows], [label("node", id=n.id) for n in holders])
        self.assertLessEqual({row[0] for row in rows}, {label("node.down"), label("unknown")})
        self.assertEqual(browser.text(f"table[aria-label='{label('members')}'] a"), "")
        self.screenshot("holders-lost")


class ReturningNodeTest(ConsoleCase):
    nodes = 3
    flags = ("--snapshot-mib-per-second", "1")

    def share_of(self, node: Node) -> dict[str, int]:
        return dict(self.node.get_json(OVERVIEW)["nodes"][node.id - 1])

    def test_a_node_that_receives_a_snapshot_is_catching_up(self) -> None:
        away = self.cluster.nodes[2]
        self.cluster.transfer(KV, self.node)
        away.kill()
        put_mib(self.node, 40)  # so that the snapshot outlasts the test
        last = self.node.group(KV)["last"]
        wait_until(lambda: compact_logs(self.cluster.running())
                   or self.node.group(KV)["first"] > last, "a compacted log")
        self.assertEqual(self.share_of(away)["catching_up"], 0, "it is down")
        away.start()
        text = label("catchingUp", nodes=label("node", id=away.id))
        for page in ("start", "nodes", "map"):
            self.go(page)
            self.browser.wait_text("h1", label(page))
            self.browser.wait_text(".catching-up", text)
            self.screenshot(f"catching-up-{page}")
        self.assertEqual(self.share_of(away)["catching_up"], 1)
        self.assertGreaterEqual(self.share_of(away)["entries_behind"], 40)


if __name__ == "__main__":
    unittest.main()
