"""The commands of the README, the tutorials and the how-to pages run as written and print what
the pages show. manual_page.py describes the markup. To run one page:

    python3 tests/process/manual_test.py -k first_cluster
"""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import manual_machines
import typescript_sdk
from manual_page import steps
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

    def follow(self, page):
        """Returns the transcript if a step fails, otherwise None."""
        if "build/sdk/wheels" in page.read_text(encoding="utf-8"):  # A page has no network.
            subprocess.run([sys.executable, ROOT / "tests/sdk/wheels.py"], check=True)
        with tempfile.TemporaryDirectory() as work, tempfile.TemporaryFile("w+") as transcript:
            try:
                subprocess.run([*manual_machines.ISOLATED, sys.executable, manual_machines.__file__,
                                page, work], stdout=transcript, stderr=transcript, check=True,
                               timeout=PAGE_TIMEOUT_S)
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


def add_test(page):
    def test(self):
        if page.stem.endswith("typescript"):
            typescript_sdk.built()  # The page runs without a network.
        if transcript := self.follow(page):
            self.fail(transcript)

    setattr(ManualTest, "test_" + re.sub(r"\W", "_", page.stem.lower()), test)


for each in PAGES:
    if steps(each):
        add_test(each)

if __name__ == "__main__":
    unittest.main()
