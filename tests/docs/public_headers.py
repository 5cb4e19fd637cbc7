#!/usr/bin/env python3
"""docs/reference/cpp.md lists every public header. references.py finds those that no longer exist.

Prints the problems, and exits with 1 if there are any.
"""

import pathlib
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = "docs/reference/cpp.md"


def undocumented_headers() -> Iterator[str]:
    page = (ROOT / PAGE).read_text(encoding="utf-8")
    for path in sorted(ROOT.glob("troupe/*.hpp")):
        if f"`{path.name}`" not in page:
            yield f"{PAGE} does not list troupe/{path.name}"


def main() -> int:
    problems = list(undocumented_headers())
    for problem in problems:
        print(problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
