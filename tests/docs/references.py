#!/usr/bin/env python3
"""What the documentation refers to exists: files and headings that it links to, and the source
files that it names in backticks. Each page of the manual is listed in a table of contents.
Generated pages count like the others, with the text that they have without a build.

references.py [ROOT] prints broken references, and exits with 1 if there are any. In a path in
backticks, `*`, `…`, a word in capitals and `{a,b}` stand for more than one name.
"""

import collections
import functools
import itertools
import pathlib
import re
import sys
import typing
import urllib.parse

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts" / "site"))
import generated_pages  # noqa: E402

PAGES = ("*.md", "docs/**/*.md", "tests/**/*.md")
# Their paths in backticks start at their own folder, so only their links are checked.
PACKAGE_PAGES = ("deploy/**/*.md", "examples/*/*.md", "sdk/*/*.md", "troupe/*.md")
SOURCES = {".hpp", ".cpp", ".py", ".sh"}
FENCED = re.compile(r"^( *)(`{3,}|~{3,}).*?^ *\2 *$", re.M | re.S)
CODE = re.compile(r"(?<!`)(`+)(?!`)(.+?)(?<!`)\1(?!`)", re.S)
LINK = re.compile(r"\]\(\s*<?([^()\s<>]+(?:\([^()\s]*\))?)>?(?:\s+\"[^\"]*\")?\s*\)")
DEFINITION = re.compile(r"^ {0,3}\[[^\]]+\]:\s*(\S+)", re.M)
HEADING = re.compile(r"^#{1,6}\s+(.*?)\s*#*\s*$", re.M)
ANCHOR = re.compile(r"<a\s+(?:id|name)=\"([^\"]+)\"")
PATH = re.compile(r"[\w.*…{},/-]+")
PLACEHOLDER = re.compile(r"…|\b[A-Z]{2,}(?=\b|_)")


class Broken(typing.NamedTuple):
    page: str
    line: int
    what: str


def blanked(found: re.Match[str]) -> str:
    """The same number of lines, emptied."""
    return "\n" * found[0].count("\n")


def prose(text: str) -> str:
    return FENCED.sub(blanked, text)


def slug(heading: str) -> str:
    """The anchor that a forge gives a heading."""
    text = re.sub(r"!?\[([^\]]*)\]\([^)]*\)", r"\1", heading)
    return re.sub(r"[^\w\- ]", "", text.lower()).replace(" ", "-")


@functools.cache
def anchors(page: pathlib.Path) -> frozenset[str]:
    text = prose(generated_pages.read(page))
    found = set(ANCHOR.findall(text))
    seen: collections.Counter[str] = collections.Counter()
    for heading in HEADING.findall(text):
        name = slug(heading)
        found.add(f"{name}-{seen[name]}" if seen[name] else name)
        seen[name] += 1
    return frozenset(found)


def dead_link(page: pathlib.Path, link: str) -> str | None:
    """Why a link leads nowhere. Those to other hosts are not looked at."""
    parts = urllib.parse.urlsplit(link)
    if parts.scheme or parts.netloc:
        return None
    target = page.parent / urllib.parse.unquote(parts.path) if parts.path else page
    if not generated_pages.exists(target):
        return f"links to {link}, which does not exist"
    if parts.fragment and target.suffix == ".md" and parts.fragment not in anchors(target):
        return f"links to {link}, but there is no such heading"
    return None


def alternatives(path: str) -> typing.Iterator[str]:
    """a.{hpp,cpp}: a.hpp and a.cpp."""
    parts = [part.split(",") for part in re.split(r"[{}]", path)]
    return map("".join, itertools.product(*parts))


class Tree:
    """The files of the project, by path and by name."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        self.folders = {path.name for path in root.iterdir()
                        if path.is_dir() and path.name != "build" and path.name[0] != "."}
        self.names = {path.name for folder in self.folders for path in (root / folder).rglob("*")
                      if path.suffix in SOURCES}

    def has(self, path: str) -> bool:
        if generated_pages.exists(self.root / path):
            return True
        pattern = PLACEHOLDER.sub("*", path)
        return "*" in pattern and any(self.root.glob(pattern.rstrip("/")))

    def lacks(self, word: str) -> bool:
        """Whether a word is a path of this project, or the name of a source, that is not there."""
        if not PATH.fullmatch(word):
            return False
        if "/" not in word:
            is_source = pathlib.PurePath(word).suffix in SOURCES
            is_one = not set(word) & set("*{") and not PLACEHOLDER.search(word)
            return is_source and is_one and word not in self.names
        return word.split("/")[0] in self.folders and not all(map(self.has, alternatives(word)))


def check_page(tree: Tree, page: pathlib.Path, has_paths: bool) -> typing.Iterator[Broken]:
    name = page.relative_to(tree.root).as_posix()
    text = prose(generated_pages.read(page))

    def broken(at: int, what: str) -> Broken:
        return Broken(name, text.count("\n", 0, at) + 1, what)

    for code in CODE.finditer(text):
        for word in code[2].split():
            if has_paths and tree.lacks(word):
                yield broken(code.start(), f"names {word}, which does not exist")
    # Of the same length, so that offsets stay valid.
    bare = CODE.sub(lambda code: re.sub(r"[^\n]", " ", code[0]), text)
    for link in itertools.chain(LINK.finditer(bare), DEFINITION.finditer(bare)):
        why = dead_link(page, link[1])
        if why:
            yield broken(link.start(1), why)


def unlisted(root: pathlib.Path) -> typing.Iterator[Broken]:
    """The pages under docs/ to which no README there links."""
    listed = {(index.parent / link.partition("#")[0]).resolve()
              for index in root.glob("docs/**/README.md")
              for link in LINK.findall(prose(index.read_text(encoding="utf-8")))}
    for page in generated_pages.glob(root, "docs/*/**/*.md"):
        if page.resolve() not in listed:
            yield Broken(page.relative_to(root).as_posix(), 1, "is not listed in docs/README.md")


def check(root: pathlib.Path) -> typing.Iterator[Broken]:
    tree = Tree(root)
    for pattern in PAGES + PACKAGE_PAGES:
        for page in generated_pages.glob(root, pattern):
            yield from check_page(tree, page, pattern in PAGES)


def main() -> int:
    here = pathlib.Path(__file__).resolve()
    root = pathlib.Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else here.parents[2]
    found = [*check(root), *unlisted(root)]
    for page, line, what in found:
        print(f"{page}:{line}: {what}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
