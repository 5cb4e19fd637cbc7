"""How the console shows the health verdict, and the version and exceptions of groups."""

import unittest

from console_case import PHONE, WIDE, ConsoleCase, label

EVIDENCE = "threw <img src=x onerror=alert(1)> " + "x" * 200
REMEDY = "troupectl group skip '<b>kv</b>; a' 7"
# Replaces what the node reports; the console polls, so it shows this after its next request.
REPLACE_VERDICT = """
const verdict = arguments[0];
window.fetchFromNode ??= window.fetch;
window.fetch = async (target, ...more) => {
  if (/admin.v1.health$/.test(target)) {
    if (verdict === "unreachable") throw new TypeError("Failed to fetch");
    return typeof verdict === "number" ? new Response("", { status: verdict })
                                       : Response.json(verdict);
  }
  const response = await fetchFromNode.call(window, target, ...more);
  if (/admin.v1.groups.orders_old$/.test(target)) return Response.json({ role: "unregistered" });
  if (!/admin.v1.groups.kv$/.test(target)) return response;
  const version = { active: 2, lowest: 1, highest: 3, pinned: 2 };
  return Response.json({ ...await response.json(), version, processor_exceptions: 17 });
};
"""


def finding(severity, evidence, **more):
    return {"kind": "some_kind", "severity": severity, "node": None, "group": None, "app": None,
            "evidence": evidence, "remedy": "", "commands": [], **more}


def verdict(status, findings=(), state="up"):
    return {"status": status, "findings": list(findings),
            "nodes": [{"id": 1, "state": state, "version": "9.8.7", "commit": "0123abcd"}]}


FAULTY = verdict("critical", [
    finding("unknown", "no report", node=1),
    finding("warning", "no processor", group="orders_old"),
    finding("warning", "dead letters", app="shop"),
    finding("critical", EVIDENCE, group="kv", commands=[{"command": REMEDY}],
            remedy=f"fix it, or: {REMEDY}; then wait")],
    state="unknown")


class ConsoleHealthTest(ConsoleCase):
    def setUp(self):
        super().setUp()
        self.browser.resize(*WIDE)
        self.browser.open("about:blank")
        self.go("start")
        self.browser.wait_text("main", label("start.activity"))

    def show(self, shown, text):
        self.browser.run(REPLACE_VERDICT, shown)
        self.browser.wait_text(".indicator", text)

    def assert_findings(self, page, heading, expected):
        self.go(page)
        self.browser.wait_text("h1", heading)
        listed = self.browser.text(".findings td:nth-child(3) [lang]")
        self.assertEqual(listed.split("\n"), expected)

    def test_findings_are_listed_as_text_with_the_worst_first_in_both_languages(self):
        browser = self.browser
        self.show(FAULTY, label("health.critical"))
        self.assert_findings("start", label("start"),
                             [EVIDENCE, "no processor", "dead letters", "no report"])
        self.assertEqual(browser.text(".findings pre"), REMEDY)
        self.assertEqual(browser.text(".findings td p"), "fix it, or:\nthen wait")
        self.assertIsNone(browser.run("return document.querySelector('main img, .findings b')"))
        self.screenshot("findings")
        browser.resize(*PHONE)
        self.assertLessEqual(self.overflow_px(), 0)
        browser.resize(*WIDE)

        browser.click("header button", "中文")
        self.addCleanup(browser.run, "localStorage.clear()")
        browser.wait_text("main", label("start.activity", "chinese"))
        self.show(FAULTY, label("health.critical", "chinese"))
        self.assertIn(label("finding.app", "chinese", app="shop"), browser.text(".findings a"))

    def test_each_page_lists_its_own_findings(self):
        browser = self.browser
        self.show(FAULTY, label("health.critical"))
        browser.click(".findings a", "kv")
        browser.wait_text("main", "supports 1 to 3, pinned to 2")
        self.assertIn("17", browser.text(".card.bad"))
        self.assert_findings("group/kv", "kv", [EVIDENCE])
        self.assert_findings("group/orders_old", "orders_old", ["no processor"])
        browser.wait_text("main", label("group.unregistered"))
        self.assert_findings("app/shop", "shop", ["dead letters"])
        self.assert_findings("keys", label("keys"), [""])
        self.assert_findings("nodes", label("nodes"), ["no report"])
        browser.wait_text("main td", "0123abcd")
        self.assertIn("9.8.7", browser.text("main td"))
        self.assertEqual(browser.text(".tag.good"), "")

    def test_a_groups_page_lists_merged_findings_and_critical_ones_of_nodes(self):
        self.show(verdict("critical", [
            finding("critical", "no quorum", node=1), finding("warning", "slow disk", node=1),
            finding("warning", "several", group="other", groups=["other", "kv"])]),
            label("health.critical"))
        self.assert_findings("group/kv", "kv", ["no quorum", "several"])

    def test_a_finding_links_to_what_it_names(self):
        groups = [f"g{number}" for number in range(6)]
        findings, expected = [], []
        for named, links in (
                ({}, ["nodes"]),
                ({"kind": "move", "group": "shop:1"}, ["group/shop%3A1", "map"]),
                ({"group": "g0", "groups": groups},
                 [f"group/{g}" for g in groups[:5]] + ["groups"]),
                ({"kind": "dead_letters", "app": "a"}, ["app/a", "app/a?at=deadLetters"]),
                ({"kind": "held_work", "app": "a", "actor": "T/../?k"},
                 ["app/a", "actor/a/T/..%2F%3Fk"]),
                ({"kind": "effect_failing", "app": "a", "actor": "T/k"}, ["app/a", "run/a/T/k"]),
                ({"node": 1}, ["nodes?at=node+1"])):
            findings.append(finding("warning", "some fault", **named))
            expected += [f"#/{link}" for link in links]
        self.show(verdict("warning", findings), label("health.warning"))
        self.assertEqual(self.browser.run("return [...document.querySelectorAll('.findings a')]"
                                          ".map(e => e.getAttribute('href'))"), expected)
        self.screenshot("finding-links")
        self.browser.click(".findings a", label("node", id=1))
        self.browser.wait_text("td :focus", label("node.this", id=1))
        self.screenshot("finding-node")

    def test_a_long_list_is_cut_after_the_worst_findings(self):
        many = [finding("warning", "late")] * 10_000 + [finding("critical", "lost")]
        self.show(verdict("critical", many), label("health.critical"))
        self.assert_findings("start", label("start"), ["lost"] + ["late"] * 49)
        self.assertIn(label("findings.more", count="9,951"), self.browser.text(".findings"))

    def test_nothing_is_green_without_a_verdict(self):
        for failure in (403, 404, 503, "unreachable", verdict("a_newer_status", state="unknown")):
            with self.subTest(failure):
                self.show(verdict("healthy"), label("healthy"))
                self.assertIn(label("healthy"), self.browser.text("main .tag.good").lower())
                self.show(failure, label("unknown"))
                self.assertEqual(self.browser.text(".tag.good"), "")


if __name__ == "__main__":
    unittest.main()
