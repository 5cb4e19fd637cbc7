#!/usr/bin/env python3
"""The guides and the reference stay short enough to read. Words are counted as by `wc -w`.

Prints the count. Above the budget, it also prints the longest pages and exits with 1.
"""

import pathlib
import sys

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
FOLDERS = ("concepts", "cookbook", "how-to", "nacos", "reference", "tutorials")
WORDS_MAX = 65_000


def main() -> int:
    words = {page: len(page.read_text(encoding="utf-8").split())
             for folder in FOLDERS for page in (DOCS / folder).rglob("*.md")}
    total = sum(words.values())
    print(f"The guides and the reference have {total:,} words; the budget is {WORDS_MAX:,}.")
    if 0 < total <= WORDS_MAX:
        return 0
    print("Remove repetition or detail. The longest pages are:")
    for page in sorted(words, key=lambda page: -words[page])[:10]:
        print(f"{words[page]:7,} {page.relative_to(DOCS)}")
    return 1


if __name__ == "__main__":
    sys.exit(main())
