#!/usr/bin/env python3
"""The language tabs of the built site work in Chromium: site_tabs.py FOLDER."""

import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))
from browser import Browser  # noqa: E402

RIGHT = "\ue014"


class SiteTabsTest(unittest.TestCase):
    site = pathlib.Path()

    def setUp(self):
        self.browser = self.enterContext(Browser())

    def open(self, recipe):
        self.browser.open((self.site / f"docs/cookbook/{recipe}.html").as_uri())

    def assert_shown(self, *wanted):
        shown = self.browser.text("article")
        self.assertEqual(tuple(part for part in ("@troupe.api", "z.object", "TROUPE_FIELDS")
                               if part in shown), wanted)

    def test_a_chosen_language_is_remembered_on_other_pages(self):
        self.open("saga")
        self.assert_shown("@troupe.api")
        self.browser.click(".tabbed-labels label", "C++")
        self.assert_shown("TROUPE_FIELDS")
        self.open("lease")
        self.assert_shown("TROUPE_FIELDS")

    def test_the_keyboard_chooses_a_language_without_javascript(self):
        self.browser.call("POST", "/goog/cdp/execute", {
            "cmd": "Emulation.setScriptExecutionDisabled", "params": {"value": True}})
        self.open("saga")
        self.browser.run("document.querySelector('article h1 a').focus()")
        self.browser.press("tab", RIGHT)
        self.assert_shown("z.object")


if __name__ == "__main__":
    SiteTabsTest.site = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
