#!/usr/bin/env python3
"""snippets.py accepts the blocks that a test checks or that a page explains, and no others."""

import pathlib
import tempfile
import unittest

import snippets

SHELL = "```sh\ntrue\n```\n"
TEXT = "```text\nok\n```\n"
SCRIPT = "```js\nrun()\n```\n"


class SnippetsTest(unittest.TestCase):
    def test_only_unchecked_blocks_are_reported(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "examples").mkdir()
        (root / "examples/known.hpp").write_text("  int known;\n", encoding="utf-8")
        (root / "examples/known.py").write_text("known = 1\n", encoding="utf-8")
        (root / "reader.py").write_text("page.md", encoding="utf-8")
        (root / "other.py").write_text("", encoding="utf-8")
        page = root / "page.md"
        for text, reports in (
                (f"{SHELL}\n{TEXT}", 0),
                (f"{SHELL}\nProse.\n\n{TEXT}", 1),
                ("```cpp\nint known;\n```\n", 0),
                ("```cpp\nint unknown;\n```\n", 1),
                ("```python\nknown = 1\n```\n", 0),
                ("```python\nknown = 2\n```\n", 1),
                ("```ts\nknown = 1\n```\n", 1),
                ("~~~sh\ntrue\n~~~\n", 1),
                (SCRIPT, 1),
                (f"<!-- test: file a.js -->\n{SCRIPT}", 0),
                (f"<!-- test: skip needs a browser -->\n{SCRIPT}\n{SCRIPT}", 1),
                (f"<!-- test: skip -->\n{SHELL}", 1),
                (f"<!-- test: by reader.py -->\n{SCRIPT}", 0),
                (f"<!-- test: by other.py -->\n{SCRIPT}", 1),
                (f"<!-- test: by missing.py -->\n{SCRIPT}", 1)):
            with self.subTest(text=text):
                page.write_text(text, encoding="utf-8")
                self.assertEqual(len(list(snippets.unchecked(root, page))), reports)

    def test_a_tab_must_come_from_an_example(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "examples").mkdir()
        (root / "examples/known.py").write_text("known = 1\n", encoding="utf-8")
        page = root / "page.md"
        for code, reports in ("known = 1", 0), ("known = 2", 1):
            page.write_text(f"{SCRIPT}<!-- tabs -->\n```python\n{code}\n```\n<!-- /tabs -->\n",
                            encoding="utf-8")
            self.assertEqual(len(list(snippets.unknown_in_tabs(root, page))), reports)


if __name__ == "__main__":
    unittest.main()
