#!/usr/bin/env python3
"""docs/reference/cpp.md lists every public header. references.py finds those that no longer exist.
The list of released internal headers keeps its paths, and each of them leads to a header.

Prints the problems, and exits with 1 if there are any.
"""

import hashlib
import pathlib
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = "docs/reference/cpp.md"
RELEASED = "cmake/released_headers.txt"
# Of the first path of each line. Those were released, so this value never changes.
RELEASED_DIGEST = "5e0838c61e4477dd"


def undocumented_headers() -> Iterator[str]:
    page = (ROOT / PAGE).read_text(encoding="utf-8")
    for path in sorted(ROOT.glob("troupe/*.hpp")):
        if f"`{path.name}`" not in page:
            yield f"{PAGE} does not list troupe/{path.name}"


def problems_of_released_headers() -> Iterator[str]:
    lines = (ROOT / RELEASED).read_text(encoding="utf-8").splitlines()
    rows = [line.split() for line in lines if line and not line.startswith("#")]
    paths = " ".join(sorted(row[0] for row in rows))
    if hashlib.sha256(paths.encode()).hexdigest()[:16] != RELEASED_DIGEST:
        yield (f"{RELEASED} has gained or lost a header; undo that. A new header needs no line, "
               "and one that moves keeps its old path first")
    for old, *new in rows:
        path = new[0] if new else old
        if not (ROOT / path).is_file():
            yield f"{path} does not exist; in {RELEASED}, write the new path after {old}"


def main() -> int:
    problems = [*undocumented_headers(), *problems_of_released_headers()]
    for problem in problems:
        print(problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
