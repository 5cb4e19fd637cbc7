#!/usr/bin/env python3
"""docs/reference/errors.md has a row for every error code, with its number on the wire.

Prints the missing ones, and exits with 1 if there are any.
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = "docs/reference/errors.md"
ENUM = re.compile(r"enum class error_code\b.*?\{(.*?)\};", re.S)
CODE = re.compile(r"^ *([a-z_]+) = (\d+),", re.M)


def main() -> int:
    headers = (*ROOT.glob("codec/*.hpp"), *ROOT.glob("troupe/*.hpp"))
    enum = ENUM.search("".join(path.read_text(encoding="utf-8") for path in headers))
    codes = CODE.findall(enum[1]) if enum else []
    page = (ROOT / PAGE).read_text(encoding="utf-8")
    missing = [(name, number) for name, number in codes
               if name != "ok" and f"| `{name}` | {number} |" not in page]
    for name, number in missing:
        print(f"{PAGE} has no row for the error code {name} ({number})")
    return 1 if missing or not codes else 0


if __name__ == "__main__":
    sys.exit(main())
