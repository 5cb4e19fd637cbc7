"""The checks of the documentation find broken references and nonstandard words."""

import pathlib
import tempfile
import unittest

import references
import vocabulary

PAGE = """# A page

## Ports, and `--http`: what *they* are

## Twice
## Twice

<a id="by-hand"></a>
"""


class ReferencesTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for path, text in {"pages/page.md": PAGE, "pages/images/a.svg": "", "groups/node.hpp": "",
                           "groups/node.cpp": "", "tests/fuzz/log_fuzz.cpp": "", "run": "",
                           "build/release/old.cpp": ""}.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text, encoding="utf-8")

    def broken(self, text, page="README.md"):
        """(line, what) of each reference that is broken."""
        (self.root / page).parent.mkdir(parents=True, exist_ok=True)
        (self.root / page).write_text(text, encoding="utf-8")
        references.anchors.cache_clear()
        return [(b.line, b.what) for b in references.check(self.root) if b.page == page]

    def assert_found(self, text, word, page="README.md"):
        with self.subTest(text=text):
            found = self.broken("one\ntwo " + text + "\n", page)
            self.assertEqual([line for line, _ in found], [2], found)
            self.assertIn(word, found[0][1])

    def test_dead_links_are_found(self):
        for link in ("pages/gone.md", "pages/page.md#gone", "#gone", "pages/page.md#twice-2",
                     "pages/page.md#ports", "gone/"):
            self.assert_found(f"[a]({link})", link)
        self.assert_found("![a](images/b.svg)", "images/b.svg", "tests/other.md")
        self.assert_found("[a](../../pages/page.md#gone)", "#gone", "examples/a/README.md")
        self.assert_found("[`code`](pages/gone.md)", "pages/gone.md")
        self.assert_found('[a](pages/gone.md "a title")', "pages/gone.md")
        self.assertEqual(self.broken("[a][b]\n\n[b]: pages/gone.md\n")[0][0], 3)

    def test_paths_that_do_not_exist_are_found(self):
        for path in ("groups/gone.hpp", "groups/node.{hpp,py}", "groups/member*.cpp", "gone.hpp",
                     "tests/gone/", "tests/fuzz/NAME_test.cpp", "old.cpp"):
            self.assert_found(f"`{path}`", path)
        self.assert_found("`python3 tests/gone.py --all`", "tests/gone.py")
        below = "/".join(("docs", "deep", "page.md"))  # not written out: nobody cites that page
        self.assert_found("`groups/gone.hpp`", "groups/gone.hpp", below)

    def test_what_exists_is_fine(self):
        for text in ("[a](pages/page.md) [b](pages/page.md#twice-1) [c](pages/page.md#by-hand)",
                     "[a](pages/page.md#ports-and---http-what-they-are)", "# Here\n[a](#here)",
                     "![a](pages/images/a.svg)", "[a](https://example.org/gone.md#x)",
                     "`groups/node.hpp`, `groups/node.{hpp,cpp}`, `groups/`, `node.cpp`",
                     "`tests/fuzz/NAME_fuzz.cpp` `groups/n…` `tests/fuzz/*.cpp`"):
            with self.subTest(text=text):
                self.assertEqual(self.broken(text), [])

    def test_what_names_no_file_is_left_alone(self):
        for text in ("`GET /groups/gone.hpp`", "`build/release/apps/trouped`", "`a/b.cpp`",
                     "`[a](gone.md)`", "```sh\n[a](gone.md) `groups/gone.hpp`\n# no heading\n```",
                     "`groups::gone`", "`--http 127.0.0.1:80`", "`NAME.cpp`, `…_gone.cpp`"):
            with self.subTest(text=text):
                self.assertEqual(self.broken(text), [])

    def test_a_page_that_only_another_page_links_to_is_unlisted(self):
        folder = self.root / "docs" / "guides"
        folder.mkdir(parents=True)
        for name, text in {"../README.md": "[a](guides/README.md)", "README.md": "[a](a.md#top)",
                           "a.md": "[b](b.md)", "b.md": ""}.items():
            (folder / name).write_text(text, encoding="utf-8")
        self.assertEqual([self.root / found.page for found in references.unlisted(self.root)],
                         [folder / "b.md"])

    def test_a_comment_in_an_example_is_no_heading(self):
        self.assertEqual(len(self.broken("```sh\n# run it\n```\n[a](#run-it)\n")), 1)


class VocabularyTest(unittest.TestCase):
    def test_a_listed_word_is_found_with_its_line_even_across_lines(self):
        found = vocabulary.findings("Fine.\nWhoever asks is lost for\ngood.",
                                    vocabulary.REPLACEMENTS)
        self.assertEqual([(line, word) for line, word, _ in found],
                         [(2, "Whoever"), (2, "for good")])

    def test_code_link_targets_and_parts_of_words_pass(self):
        text = "The `roster` [file](#roster), this recommends\n```\nnobody\n```\n"
        self.assertEqual(list(vocabulary.findings(text, vocabulary.REPLACEMENTS)), [])

    def test_a_level_number_is_found_in_prose_but_not_in_code(self):
        found = vocabulary.findings("From level 5, use `--level-max 5`.", vocabulary.LEVELS)
        self.assertEqual([word for _, word, _ in found], ["level 5"])


if __name__ == "__main__":
    unittest.main()
