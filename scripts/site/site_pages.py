"""site_pages: turns files of the repository into pages for MkDocs. Independent of the navigation.

The pages are written for a git host. It shows any file or folder that a page links to, and its
Markdown differs from that of MkDocs in the indentation of lists and in the escapes of tables. It
has no tabs: between the comments TABS_BEGIN and TABS_END, each line in bold starts one on the site.
"""

import os
import pathlib
import re
import urllib.parse

import generated_pages

IMAGES = {".png", ".svg"}
GENERATED = {"build", "node_modules", "__pycache__"}
FENCE = re.compile(r" *(`{3,})")
ITEM = re.compile(r"(?:[-*]|\d+\.) ")
CODE = re.compile(r"`[^`\n]*`")
# Code is matched too, so that a link inside it is left alone.
CODE_OR_LINK = re.compile(CODE.pattern + r"|\]\((?P<path>[^()\s#]+)(?P<anchor>#[^()\s]*)?\)")
# A git host has no generated pages, so the manual names their files. The site links to them.
BUILT_PAGE = re.compile(r"`build/site/html/(api/[\w/.]+\.html)`")
LIST_INDENT = 4
TABS_BEGIN = "<!-- tabs -->"
TABS_END = "<!-- /tabs -->"
TAB_TITLE = re.compile(r"\*\*([^*]+)\*\*")


def name_on_site(path: pathlib.Path) -> str:
    """A source file or folder gets a page of its own."""
    return path.as_posix() + ("" if path.suffix in {".md", *IMAGES} else ".md")


def markdown_of(root: pathlib.Path, path: pathlib.Path, troupectl: str | None) -> str:
    """A page as it is, a folder as a list of links, and any other file as a block of code."""
    if (root / path).is_dir():
        names = sorted(entry.stem if entry.name.endswith(".md.in") else entry.name
                       for entry in (root / path).iterdir()
                       if entry.name not in GENERATED and not entry.name.startswith("."))
        return f"# `{path}/`\n\n" + "".join(f"- [`{name}`]({path.name}/{name})\n" for name in names)
    if path.suffix == ".md":
        return generated_pages.read(root / path, troupectl)
    text = (root / path).read_text(encoding="utf-8", errors="replace")
    fence = "`" * 8
    return f"# `{path}`\n\n{fence}{path.suffix[1:]}\n{text.rstrip()}\n{fence}\n"


def converted(root: pathlib.Path, path: pathlib.Path,
              troupectl: str | None = None) -> tuple[str, list[pathlib.Path]]:
    """The page for MkDocs, and the files that it links to. A broken link is left for MkDocs."""
    targets = []

    def relinked(found: re.Match[str]) -> str:
        if built := BUILT_PAGE.fullmatch(found[0]):
            return f"[`{built[1]}`]({os.path.relpath(built[1], path.parent)})"
        if not found["path"] or urllib.parse.urlsplit(found["path"]).scheme:
            return found[0]
        target = pathlib.Path(os.path.normpath(path.parent / found["path"]))
        if ".." in target.parts or not generated_pages.exists(root / target):
            return found[0]
        targets.append(target)
        return f"]({os.path.relpath(name_on_site(target), path.parent)}{found['anchor'] or ''})"

    lines = []
    is_in_tabs = False
    fence = ""
    padding = ""  # brings the lines of the current list item to LIST_INDENT
    for line in markdown_of(root, path, troupectl).splitlines():
        if not fence and line in (TABS_BEGIN, TABS_END):
            is_in_tabs = line == TABS_BEGIN
            lines.append("")
            continue
        if not fence and is_in_tabs and (title := TAB_TITLE.fullmatch(line)):
            lines.append(f'=== "{title[1]}"')
            continue
        if not fence and line[:1].strip():
            item = ITEM.match(line)
            padding = " " * (LIST_INDENT - item.end()) if item else ""
        if marks := FENCE.match(line):
            fence = "" if marks[1] == fence else fence or marks[1]
        elif not fence:
            line = CODE_OR_LINK.sub(relinked, line)
            if line.startswith("|"):
                line = CODE.sub(lambda code: code[0].replace("\\|", "|"), line)
        line = padding + line if line.startswith(" ") else line
        lines.append(" " * LIST_INDENT + line if is_in_tabs and line else line)
    if is_in_tabs:
        raise ValueError(f"{path}: {TABS_END} is missing")
    return "\n".join(lines) + "\n", targets
