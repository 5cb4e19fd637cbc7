#!/usr/bin/env python3
"""docs/nacos/routes.md lists the id of each difference once, and only ids that the differential
test uses.

The differential test reads the page, and rejects ids that are not on it.
"""

import pathlib
import sys

DIFFERENTIAL = pathlib.Path(__file__).resolve().parents[1] / "differential"
sys.path.append(str(DIFFERENTIAL))

import pages  # noqa: E402


def main() -> int:
    listed = pages.intended_differences()
    sources = "".join(path.read_text(encoding="utf-8") for path in DIFFERENTIAL.glob("*.py"))
    wrong = [f"{name} is listed twice" for name in set(listed) if listed.count(name) > 1]
    wrong += [f"no case uses {name}" for name in listed if f'"{name}"' not in sources]
    for what in wrong:
        print(f"docs/nacos/routes.md: {what}")
    return 1 if wrong or not listed else 0


if __name__ == "__main__":
    sys.exit(main())
