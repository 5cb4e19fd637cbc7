"""The commands of the README, the tutorials and the how-to pages run as written and print what
the pages show. manual_page.py describes the markup. To run one page, or one of its tabs:

    python3 tests/process/manual_test.py -k first_cluster
    python3 tests/process/manual_test.py -k first_actor_cpp
"""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import manual_machines
import typescript_sdk
from manual_page import scenarios, steps_of_tab, tabs
from programs import ROOT

PAGES = [*ROOT.glob("README*.md"), *ROOT.glob("docs/tutorials/*.md"),
         *ROOT.glob("docs/how-to/*.md"), *ROOT.glob("docs/cookbook/*.md")]
PAGE_TIMEOUT_S = 300


class ManualTest(unittest.TestCase):
    def setUp(self):
        probe = subprocess.run([*manual_machines.ISOLATED, "true"], capture_output=True, text=True,
                               check=False)
        if probe.returncode != 0:
            self.skipTest(f"no private namespaces: {probe.stderr.strip()}")
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def follow(self, page, tab="", scenario=""):
        """Returns the transcript if a step fails, otherwise None."""
        commands = "".join(step.text for step in steps_of_tab(page, tab, scenario))
        # A page has no network, so the SDK that it installs is built first.
        if "build/sdk/wheels" in commands:
            subprocess.run([sys.executable, ROOT / "tests/sdk/wheels.py"], check=True)
        if "typescript_sdk.py" in commands:
            typescript_sdk.built()
        with tempfile.TemporaryDirectory() as work, tempfile.TemporaryFile("w+") as transcript:
            try:
                subprocess.run([*manual_machines.ISOLATED, sys.executable, manual_machines.__file__,
                                page, tab, scenario, work], stdout=transcript, stderr=transcript,
                               check=True, timeout=PAGE_TIMEOUT_S)
            except subprocess.SubprocessError as failure:
                transcript.seek(0)
                return f"{transcript.read()}\n{failure}"
        return None

    def test_a_page_fails_on_other_output_or_a_failed_command(self):
        page = self.directory / "page.md"
        for options, commands, output, passes in (
                ("on 1", "echo node $NODE of 3", "node 1 …", True),
                ("on 1 2", "echo node $NODE", "node 1", False),
                ("varies", "echo 12.5 ms", "3 ms", True),
                ("varies", "echo 12.5 s", "3 ms", False),
                ("on 1", "false\necho done", "done", False),
                ("fails", "false\necho done", "done", True),
                ("fails", "echo done", "done", False)):
            with self.subTest(options=options, commands=commands):
                page.write_text(f"<!-- test: {options} -->\n```sh\n{commands}\n```\n\n"
                                f"```text\n{output}\n```\n", encoding="utf-8")
                self.assertEqual(self.follow(page) is None, passes)

    def test_a_tab_runs_with_the_shared_steps_and_the_section_that_it_needs(self):
        (self.directory / "first.md").write_text(
            "## Set up\n\n<!-- tabs -->\n**A**\n\n```sh\nword=a\n```\n\n"
            "**B**\n\n```sh\nword=b\n```\n<!-- /tabs -->\n\n"
            "## Go on\n\n```sh\nfalse\n```\n", encoding="utf-8")
        page = self.directory / "page.md"
        page.write_text("<!-- test: after first.md#set-up -->\n\n**No tab**\n\n"
                        "```sh\necho $word\n```\n\n```text\na\n```\n", encoding="utf-8")
        self.assertEqual(tabs(page), ["A", "B"])
        self.assertIsNone(self.follow(page, "A"))
        self.assertIsNotNone(self.follow(page, "B"))

    def test_a_scenario_has_only_its_own_steps_and_those_that_it_names(self):
        page = self.directory / "page.md"
        page.write_text("<!-- test: run first -->\n"
                        "<!-- test: scenario a -->\n<!-- test: run second -->\n"
                        "<!-- test: scenario b -->\n<!-- test: after page.md -->\n"
                        "<!-- test: run third -->\n", encoding="utf-8")
        found = {name: [step.text for step in steps_of_tab(page, "", name)]
                 for name in scenarios(page)}
        self.assertEqual(found, {"": ["first"], "a": ["second"], "b": ["first", "third"]})


def add_test(page, tab, scenario):
    def test(self):
        if transcript := self.follow(page, tab, scenario):
            self.fail(transcript)

    name = " ".join(filter(None, (page.stem, scenario, tab))).lower().replace("+", "p")
    setattr(ManualTest, "test_" + re.sub(r"\W", "_", name), test)


for each in PAGES:
    for one in scenarios(each):
        for title in tabs(each, one):
            add_test(each, title, one)

if __name__ == "__main__":
    unittest.main()
