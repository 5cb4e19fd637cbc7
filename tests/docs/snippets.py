#!/usr/bin/env python3
"""Every code block of the tutorials, the cookbook and the how-to pages is compiled or run, unless
its page says why it cannot be. tests/process/manual_page.py describes the markup.

C++, Python or TypeScript that a page does not save to a file is part of an example, which tests
build and run. Indentation, empty lines and clang-format's markers do not count.

snippets.py [ROOT] prints each block that breaks these rules, and exits with 1 if there are any.
"""

import functools
import pathlib
import re
import sys
import typing

import references

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))
import manual_page  # noqa: E402

GUIDES = ("docs/tutorials/*.md", "docs/cookbook/*.md", "docs/how-to/*.md",
          "docs/concepts/replay.md")
# Of this page, only the blocks in language tabs are checked.
TABBED = "docs/concepts/workflows.md"
# Of these pages, only the C++ is checked.
PAGES = ("README.md", "README.zh-CN.md", "docs/reference/cpp.md", "docs/concepts/actors.md")
EXAMPLES = {"cpp": ["examples/**/*.?pp"], "python": ["examples/**/*.py"],
            "ts": ["sdk/typescript/test/examples/**/*.ts"]}
BLOCK = re.compile(r"^```cpp\n(.*?)^```$", re.M | re.S)


def bare(code: str) -> str:
    lines = (line.strip() for line in code.splitlines())
    return "\n" + "".join(line + "\n" for line in lines
                          if line and not line.startswith("// clang-format "))


@functools.cache
def examples(root: pathlib.Path, language: str) -> list[str]:
    return [bare(path.read_text(encoding="utf-8"))
            for pattern in EXAMPLES.get(language, []) for path in root.glob(pattern)]


def is_in_example(root: pathlib.Path, language: str, code: str) -> bool:
    return any(bare(code) in example for example in examples(root, language))


def unchecked(root: pathlib.Path, page: pathlib.Path) -> typing.Iterator[str]:
    text = page.read_text(encoding="utf-8")
    checked = set()  # the ends of blocks
    step_end = None
    for part, _, options in manual_page.parts(page):
        if part["options"]:
            continue
        if "skip" in options:
            is_checked = bool(options["skip"])
        elif "by" in options:
            test = root / options["by"]
            is_checked = test.is_file() and page.name in test.read_text(encoding="utf-8")
        else:
            is_checked = (manual_page.is_step(part, options)
                          or manual_page.is_output(part, step_end)
                          or part["language"] == "mermaid"
                          or is_in_example(root, part["language"], part["body"]))
        if manual_page.is_step(part, options):
            step_end = part.end()
        if is_checked:
            checked.add(part.end())
    # This pattern also finds the kinds of fences that manual_page.py does not read.
    for block in references.FENCED.finditer(text):
        if block.end() not in checked:
            line = text.count("\n", 0, block.start()) + 1
            yield (f"{page.relative_to(root)}:{line}: no test checks this block. Take it from an "
                   "example, or mark it with `file NAME`, `by FILE` or `skip REASON`.")


def unknown(root: pathlib.Path) -> typing.Iterator[str]:
    for path in (path for pattern in PAGES for path in sorted(root.glob(pattern))):
        page = path.relative_to(root)
        text = path.read_text(encoding="utf-8")
        for block in BLOCK.finditer(text):
            if not is_in_example(root, "cpp", block[1]):
                line = text.count("\n", 0, block.start()) + 1
                yield f"{page}:{line}: this C++ is in no example:\n{block[1]}"


def unknown_in_readmes(root: pathlib.Path) -> typing.Iterator[str]:
    """The same for the Python and TypeScript of the READMEs. The SDKs' tests run those examples."""
    for page in sorted(root.glob("README*.md")):
        text = page.read_text(encoding="utf-8")
        for language, block in re.findall(r"^```(python|ts)\n(.*?)^```$", text, re.M | re.S):
            if not is_in_example(root, language, block):
                yield f"{page.name}: this code is in no example:\n{block}"


def unknown_in_tabs(root: pathlib.Path, page: pathlib.Path) -> typing.Iterator[str]:
    text = page.read_text(encoding="utf-8")
    for tabs in re.findall(r"<!-- tabs -->.*?<!-- /tabs -->", text, re.S):
        for part in manual_page.PART.finditer(tabs):
            if part["body"] and not is_in_example(root, part["language"], part["body"]):
                yield f"{page.relative_to(root)}: this tab is in no example:\n{part['body']}"


def untranslated(root: pathlib.Path) -> typing.Iterator[str]:
    """README.zh-CN.md has the blocks of README.md, whose commands manual_test.py runs. Only the
    comments and a diagram's labels are translated."""
    english, chinese = (["diagram" if part["language"] == "mermaid"
                         else re.sub(r" +# .*", "", part["body"])
                         for part, _, _ in manual_page.parts(root / name) if not part["options"]]
                        for name in ("README.md", "README.zh-CN.md"))
    if english != chinese:
        yield "README.zh-CN.md: apart from comments, its blocks must be those of README.md"


def main() -> int:
    here = pathlib.Path(__file__).resolve()
    root = pathlib.Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else here.parents[2]
    found = [*unknown(root), *unknown_in_readmes(root), *untranslated(root)]
    found += unknown_in_tabs(root, root / TABBED)
    for pattern in GUIDES:
        for page in sorted(root.glob(pattern)):
            found += unchecked(root, page)
    for what in found:
        print(what)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
