"""How the console shows the problems, version and exceptions of groups."""

import unittest

from console_case import PHONE, WIDE, ConsoleCase

MESSAGE = "threw <img src=x onerror=alert(1)> " + "x" * 200
# Adds to what the node reports; the pages poll, so they show it after their next request.
ADD_PROBLEMS = """
const message = arguments[0];
const fetchFromNode = window.fetch;
window.fetch = async (target, ...more) => {
  const response = await fetchFromNode(target, ...more);
  if (!/admin.v1.groups(\\?|$)/.test(target)) return response;
  const all = await response.json();
  const kv = all.groups.find((group) => group.name === "kv");
  const without = (name, kind) =>
    ({ ...kv, name, leader: null, role: kind, members: [], problems: [{ kind, message: name }] });
  all.groups.push(without("invoices", "not_founded"));
  all.unregistered = [without("orders_old", "unregistered")];
  kv.problems = [{ kind: "suspended", message }];
  kv.version = { active: 2, lowest: 1, highest: 3, pinned: 2 };
  kv.processor_exceptions = 17;
  return Response.json(all);
};
"""


class ConsoleProblemsTest(ConsoleCase):
    def show_problems(self):
        self.browser.wait_text("main", "kv")
        self.assertEqual(self.browser.text(".problems"), "")
        self.browser.run(ADD_PROBLEMS, MESSAGE)
        self.browser.wait_text(".problems", MESSAGE)

    def test_problems_are_listed_as_text_in_both_languages(self):
        browser = self.browser
        self.go("groups")
        self.show_problems()
        self.assertEqual(browser.text(".problems .tag").split("\n"),
                         ["suspended", "waiting for all nodes", "no processor"])
        self.assertIsNone(browser.run("return document.querySelector('main img')"))
        self.assertEqual(browser.text(".notice"), "", "no group has lost its leader")
        self.screenshot("group-problems")
        browser.resize(*PHONE)
        self.assertLessEqual(self.overflow_px(), 0)
        browser.resize(*WIDE)

        browser.click(".problems a", "kv")
        browser.wait_text("main", "supports 1 to 3, pinned to 2")
        self.assertIn("17", browser.text(".card.bad"))
        self.screenshot("group-problem")
        browser.run("location.hash = '#/group/orders_old'")
        browser.wait_text(".problems", "no processor")
        browser.run("location.hash = '#/start'")
        browser.wait_text(".card.bad", "3\ngroup problems")

        self.go("groups")
        browser.click("header button", "中文")
        browser.wait_text("main", "当前节点上的组故障")
        self.show_problems()
        self.assertIn("已暂停", browser.text(".problems .tag"))
        self.screenshot("group-problems-chinese")


if __name__ == "__main__":
    unittest.main()
