#!/usr/bin/env python3
"""The manual uses the standard terms that readers search for, and describes only the newest
feature level outside the upgrade pages, the specification and the internals.

vocabulary.py [ROOT] prints each listed word with its replacement, and each misplaced level number,
and exits with 1 if there are any. Code, quoted messages in backticks and link targets are not
checked, so a page may show a message, setting or command that is about a level.
"""

import pathlib
import re
import sys
import typing

import references
from references import generated_pages

PAGES = ("README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md",
         "docs/**/*.md", "tests/README.md",
         "tests/cluster/simulation/README.md", "tests/durable/testing/README.md",
         "tests/generated/README.md")
REPLACEMENTS = {
    "he|him|his": "it, they",
    "whoever|somebody|nobody|anybody|everybody": "the client, a user, no node, ...",
    "anew": "again",
    "for good": "permanently",
    "under way": "in flight, in progress",
    "mends?|mended": "fix, repair",
    "patience": "timeout",
    "rosters?": "peer table",
    "verdicts?": "result",
    "strangers?": "unauthenticated client, unknown peer",
    "acquaintances?": "handshake result",
    "defects?": "bug",
    "portions?": "batch, chunk",
    "signs? of life": "heartbeat",
    "makes? way|made way": "transfer leadership",
    "surely did not happen": "was not applied",
    "refusals?": "rejection",
    "is away|are away": "is down, is unreachable",
}
# A new cluster starts at the newest level, so only a reader who upgrades needs the numbers.
PAGES_WITHOUT_LEVELS = ("README.md", "docs/tutorials/*.md", "docs/concepts/*.md",
                        "docs/cookbook/*.md", "docs/how-to/*.md", "docs/reference/*.md",
                        "docs/nacos/*.md")
UPGRADE_PAGES = ("CHANGELOG.md", "docs/how-to/upgrade.md")
LEVELS = {
    r"levels? (?:of )?\d+": "what the newest level does; the number belongs in an upgrade page",
}


def findings(text: str, replacements: dict[str, str]) -> typing.Iterator[tuple[int, str, str]]:
    """(line, word, replacement) for each listed word in the prose of a page."""
    prose = references.CODE.sub(references.blanked, references.prose(text))
    prose = references.LINK.sub("", prose)
    for words, replacement in replacements.items():
        pattern = words.replace(" ", r"\s+")
        for found in re.finditer(rf"\b(?:{pattern})\b", prose, re.I):
            yield prose.count("\n", 0, found.start()) + 1, " ".join(found[0].split()), replacement


def matching(root: pathlib.Path, patterns: typing.Iterable[str]) -> set[pathlib.Path]:
    return {page for pattern in patterns for page in generated_pages.glob(root, pattern)}


def main() -> int:
    here = pathlib.Path(__file__).resolve()
    root = pathlib.Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else here.parents[2]
    pages = matching(root, PAGES)
    without_levels = matching(root, PAGES_WITHOUT_LEVELS) - matching(root, UPGRADE_PAGES)
    found = []
    for page in sorted(pages):
        replacements = REPLACEMENTS | LEVELS if page in without_levels else REPLACEMENTS
        for line, word, replacement in findings(generated_pages.read(page), replacements):
            found.append(f'{page.relative_to(root)}:{line}: "{word}": write {replacement}')
    for what in found:
        print(what)
    return 1 if found or not pages else 0


if __name__ == "__main__":
    sys.exit(main())
