"""Pages under docs/ that source files cite exist, and so do the headings that they cite."""

import pathlib
import re
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "docs"))

from references import anchors, generated_pages  # noqa: E402  (found through the path above)

SUFFIXES = {".hpp", ".cpp", ".py", ".sh", ".js", ".txt", ".table", ".md", ".yml", ".cmake"}
# nacos/behaviour#lists, #kinds; the list may continue on the comment's next line.
BEHAVIOUR = re.compile(r"nacos/behaviour((?:,?\s*(?:(?://+<?|#)\s+)?#[a-z0-9-]+)+)")
PAGE = re.compile(r"(?<![\w/])(docs/[\w./-]+\.(?:md|json|svg|png))\b(?:#([a-z0-9-]+))?")
TIDY_TEST = ROOT / "tests/tidy/tidy_test.py"  # cites made-up pages


def sources():
    for folder in sorted(ROOT.iterdir()):
        if folder.name in ("build", "docs") or folder.name.startswith("."):
            continue
        for path in sorted(folder.rglob("*")):
            is_ours = "node_modules" not in path.parts and path != TIDY_TEST
            if is_ours and path.suffix in SUFFIXES and path.is_file():
                yield path.relative_to(ROOT), path.read_text(encoding="utf-8")


class CitationsTest(unittest.TestCase):
    def test_every_cited_heading_of_the_nacos_behaviour_exists(self):
        known = anchors(ROOT / "docs/nacos/behaviour.md")
        cited = [(path, name) for path, text in sources() for match in BEHAVIOUR.finditer(text)
                 for name in re.findall(r"#([a-z0-9-]+)", match[1])]
        self.assertGreater(len(cited), 100)
        self.assertEqual([f"{path} cites #{name}" for path, name in cited if name not in known], [])

    def test_every_cited_page_exists_with_its_heading(self):
        cited = [(path, *found) for path, text in sources() for found in PAGE.findall(text)]
        self.assertGreater(len(cited), 10)
        self.assertEqual([f"{path} cites {page}#{name}" for path, page, name in cited
                          if not generated_pages.exists(ROOT / page)
                          or (name and name not in anchors(ROOT / page))], [])


if __name__ == "__main__":
    unittest.main()
