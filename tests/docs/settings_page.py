#!/usr/bin/env python3
"""docs/reference/settings.md shows the settings that trouped has.

settings_page.py PROGRAM [--write] compares the page with what PROGRAM (print_settings) prints, and
exits with 1 if they differ; --write updates the page instead.
"""

import difflib
import pathlib
import subprocess
import sys

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "reference" / "settings.md"
BEGIN = "<!-- settings: written by tests/docs/settings_page.py -->\n"
END = "\n<!-- settings end -->\n"


def main(program: str, *more: str) -> int:
    printed = subprocess.run([program], capture_output=True, text=True, check=True).stdout
    before, begin, rest = PAGE.read_text(encoding="utf-8").partition(BEGIN)
    shown, end, after = rest.partition(END)
    if not begin or not end:
        print(f"{PAGE} is missing the markers: {BEGIN}…{END}")
        return 1
    if "--write" in more:
        PAGE.write_text(before + BEGIN + printed + END + after, encoding="utf-8")
        return 0
    if shown == printed:
        return 0
    sys.stdout.writelines(difflib.unified_diff(
        shown.splitlines(True), printed.splitlines(True), PAGE.name, "trouped"))
    print("The page and the settings differ. To regenerate the page, run in the project's root:")
    print(f"  python3 tests/docs/settings_page.py {program} --write")
    return 1


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
