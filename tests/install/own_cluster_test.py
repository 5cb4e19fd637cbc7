"""examples/own_cluster, which TROUPED names, as three nodes: troupectl and the console call it."""

import subprocess
import unittest

from accounts_test import ask
from console_case import PHONE, ConsoleCase
from ctl import ctl
from programs import program
from tracing_test import spans, traceparent
from waiting import wait_until


class OwnClusterTest(ConsoleCase):
    nodes = 3

    def group(self, *arguments, code=0):
        done = ctl(self.cluster.endpoints(), "group", *arguments)
        self.assertEqual(done.returncode, code, done.stderr)
        return (done.stderr if code else done.stdout).decode()

    def test_commands_survive_the_loss_of_the_leader(self):
        before = int(self.group("query", "counter"))
        self.assertEqual(int(self.group("call", "counter", "-5")), before - 5)
        self.assertEqual(self.group("call", "words", "the", "fox", "a+b&c", "the"), "2\n")
        self.assertEqual(self.group("call", "strings", "颜色", "dark red"), "length 1\n")
        leader = self.cluster.leader_of("counter")
        leader.kill()
        self.assertEqual(int(self.group("query", "counter")), before - 5)
        self.assertEqual(int(self.group("call", "counter", "7")), before + 2)
        self.assertEqual(self.group("query", "words", "a+b&c"), "1\n")
        self.assertEqual(self.group("query", "strings", "颜色"), "dark red\n")
        leader.start()
        self.cluster.wait_ready()

    def test_its_own_flag_and_route_work_after_a_failover(self):
        leader = self.cluster.leader_of("counter")
        before = int(self.group("call", "counter", "1"))
        leader.kill()
        leader.start("--visit-weight", "10")
        self.cluster.wait_ready()
        self.assertEqual(int(ask(leader, "POST", "/visits").body), before + 10)

    def test_it_links_no_library_that_only_nacos_needs(self):
        linked = subprocess.check_output(["ldd", program("trouped")], text=True)
        self.assertIn("librocksdb", linked)
        self.assertNotRegex(linked, "libmariadb|libnghttp2|libyaml|libzip")

    def test_a_command_is_traced(self):
        node, header = self.cluster.nodes[0], traceparent()
        ask(node, "POST", "/admin/v1/groups/counter/command", "0", traceparent=header)
        (_, _, stages), = wait_until(lambda: spans(node, header), "the trace")
        self.assertRegex(stages, "^proposed to counter; .*applied as entry .*answered 200$")

    def test_an_invalid_call_reports_the_reason(self):
        self.assertIn("a number to add", self.group("call"))
        self.assertIn("command is missing", self.group("call", "counter", code=2))
        self.assertIn("'five' is not a number", self.group("call", "counter", "five", code=1))
        self.assertIn("expected LIST ELEMENT", self.group("call", "strings", "red", code=1))
        self.assertIn("text_form", self.group("call", "nacos_config", "x", code=1))
        self.ask("POST", "/admin/v1/groups/words/command", "x" * (2**20 + 1), status=413)

    def test_the_console_shows_the_state_and_replies_as_text(self):
        self.go("group/counter")
        after = str(int(self.group("query", "counter")) + 1000)
        self.browser.wait_text(".calls", "a number to add")
        self.browser.type("#call", "1000")
        self.browser.click("button", "Send as command")
        self.browser.wait_text("#state", after)
        self.screenshot("own-group")
        self.group("call", "strings", "tags", "<b>" + "wide" * 100)
        self.browser.resize(*PHONE)
        self.go("group/strings")
        self.browser.wait_text(".calls", "LIST ELEMENT")
        self.browser.type("#call", "tags")
        self.browser.click("button", "Send as query")
        self.browser.wait_text("#answer", "<b>wide")
        self.assertLessEqual(self.overflow_px(), 0)


if __name__ == "__main__":
    unittest.main()
