"""The output of troupectl on pipes and terminals, its shell completion and its man pages."""

import os
import pty
import re
import subprocess
import unittest

from ctl import ctl, start_ctl
from fake_node import FakeNode
from programs import program
from waiting import PATIENCE_S

NOWHERE = "127.0.0.1:1"
GROUPS = (200, b'{"node":1,"groups":[{"name":"kv"},{"name":"strings"}]}')
# A removal from all groups also looks for unregistered ones, on every node.
SURVEY = [GROUPS, (200, b'{"id":1,"members":[]}'), GROUPS]
PENDING = (409, b'{"code":"change_pending","message":"groups left","retriable":false}')
DONE = (200, b'{"committed":true}')


class OutputTest(unittest.TestCase):
    def test_a_value_that_cannot_be_written_is_an_error(self):
        with FakeNode([(200, b"value")]) as node, open("/dev/full", "wb") as full:
            written = start_ctl(node.address, "kv", "get", "k", stdout=full,
                                stderr=subprocess.PIPE)
            _, stderr = written.communicate(timeout=PATIENCE_S)
            self.assertEqual(written.returncode, 1)
            self.assertIn(b"standard output cannot be written: No space left", stderr)

    def test_a_closed_output_is_an_error_and_nothing_goes_into_a_connection(self):
        with FakeNode([(200, b"value")]) as node:
            command = f'"{program("troupectl")}" --endpoints {node.address} kv get k >&-'
            done = subprocess.run(["bash", "-c", command], capture_output=True, check=False,
                                  timeout=PATIENCE_S)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertEqual(len(node.requests), 1)

    def test_a_command_finishes_although_its_output_pipe_is_closed(self):
        with FakeNode([*SURVEY, SURVEY[1], PENDING, DONE]) as node:
            removal = start_ctl(node.address, "member", "remove", "2")
            removal.stdout.close()
            self.assertEqual(removal.wait(PATIENCE_S), 0)
            posted = [path for method, path, *_ in node.requests if method == "POST"]
        self.assertEqual(posted, ["/admin/v1/members", "/admin/v1/members?resume=true"])

    def test_types_and_actions_are_accepted_in_upper_case(self):
        for command, sent in ((("config", "put", "A.YML"), b"type=yaml"),
                              (("config", "put", "a", "--type", "JSON"), b"type=json"),
                              (("permission", "grant", "r", "*:*:*", "RW"), b"action=rw")):
            with FakeNode([(200, b"true")]) as node:
                ctl(node.address, *command, stdin=b"1")
                self.assertIn(sent, node.requests[0][2])

    def test_a_typo_names_the_nearest_command(self):
        done = ctl(NOWHERE, "statsu")
        self.assertEqual(done.returncode, 2)
        self.assertIn(b'did you mean "status"?', done.stderr)


class TerminalTest(unittest.TestCase):
    def on_a_terminal(self, answer, *command):
        inner, outer = pty.openpty()
        with FakeNode([(200, answer)]) as node:
            shown = start_ctl(node.address, *command, stdout=outer, stderr=outer)
            self.addCleanup(os.close, inner)
            os.close(outer)
            shown.wait(PATIENCE_S)
            return os.read(inner, 65_536)

    def status_on_a_terminal(self):
        return self.on_a_terminal(b'{"status":"ready","groups":[]}', "status")

    def test_control_characters_of_a_value_are_escaped_only_on_a_terminal(self):
        value = "值\t1\r\n\x1b[2J\rx".encode()
        for family in ("kv", "config"):
            self.assertEqual(self.on_a_terminal(value, family, "get", "k").decode(),
                             "值\t1\r\n\\x1B[2J\\x0Dx\r\n")
            with FakeNode([(200, value)]) as node:
                self.assertEqual(ctl(node.address, family, "get", "k").stdout, value)

    def test_colours_are_shown_unless_no_color_is_set(self):
        os.environ["TERM"] = "xterm"
        self.assertIn(b"\x1b[", self.status_on_a_terminal())
        os.environ["NO_COLOR"] = "1"
        self.addCleanup(os.environ.pop, "NO_COLOR")
        self.assertNotIn(b"\x1b[", self.status_on_a_terminal())


class PagesTest(unittest.TestCase):
    def complete(self, *words):
        """The completions that bash offers for the last word."""
        script = """
            source <("$1" completion bash); shift
            COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _troupectl
            printf '%s\\n' "${COMPREPLY[@]}"
        """
        done = subprocess.run(["bash", "-c", script, "bash", program("troupectl"), "troupectl",
                               *words], capture_output=True, check=True, timeout=PATIENCE_S)
        self.assertEqual(done.stderr, b"")
        return done.stdout.decode().split()

    def test_bash_completes_commands_options_and_choices(self):
        self.assertEqual(self.complete("stat"), ["status"])
        self.assertEqual(self.complete("kv", "l"), ["list"])
        self.assertEqual(self.complete("--output", "json", "kv", "list", "--li"), ["--limit"])
        self.assertEqual(self.complete("kv", "--output", "j"), ["json"])
        self.assertEqual(self.complete("permission", "gr"), ["grant"])

    def test_each_command_of_help_is_completed_and_in_the_manual(self):
        manual = ctl(NOWHERE, "man").stdout.decode()
        commands = self.complete("")
        described = ctl(NOWHERE, "--help").stdout.decode().partition("Subcommands:")[2]
        in_help = [line.split()[0] for line in described.splitlines()
                   if line.startswith("  ") and line[2] != " "]
        self.assertEqual([word for word in commands if not word.startswith("-")], in_help)
        for command in in_help:
            self.assertIn(".SS " + command.replace("-", r"\-"), manual)

    def test_the_man_pages_render_without_warnings(self):
        for page, part in (("troupectl", b"config put"), ("trouped", b"client-memory-mib-max")):
            written = ctl(NOWHERE, "man", page).stdout
            shown = subprocess.run(["groff", "-man", "-Tutf8", "-ww"], input=written, check=True,
                                   capture_output=True, timeout=PATIENCE_S)
            self.assertEqual(shown.stderr, b"")
            self.assertIn(part, re.sub(b".\b", b"", shown.stdout))  # bold is overstruck


if __name__ == "__main__":
    unittest.main()
