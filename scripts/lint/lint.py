#!/usr/bin/env python3
"""Checks the files that exempt.txt does not list, with the tools for each language.

lint.py                  prints the findings; exits with 1 if there are any
lint.py --counts FILE    also writes the numbers of passed and failed tools to FILE
lint.py --changed        runs clang-tidy only on the sources and headers that have changed since the
                         commit in .ci/passed, each with its counterpart
lint.py --in COMPONENT   runs clang-tidy only on that component, such as raft or tests/raft
lint.py [--except] TOOL… runs only these tools, or only the others
lint.py --tools          prints which tools it would run
lint.py --components     prints the components in which clang-tidy would check files
"""

import argparse
import pathlib
import sys
import time
from collections.abc import Callable, Container
from typing import NamedTuple

import changes
import new_files
import tools
import units

ROOT = pathlib.Path(__file__).resolve().parents[2]
NAMES = ("flake8", "mypy", "shellcheck", "eslint", "typescript", "clang-tidy")


class Tool(NamedTuple):
    name: str
    check: Callable[[pathlib.Path, list[str]], str]
    files: list[str]


def is_test(path: str) -> bool:
    return path.startswith("tests/") or path.endswith("_test.py")


def of_console(path: str) -> bool:
    return path.startswith("web/")


def needs_sdk(path: str) -> bool:
    """./test sdk checks these with the SDKs' dependencies and stricter settings."""
    return path.startswith(("sdk/", "examples/python/"))


def work(root: pathlib.Path, changed: set[str] | None = None,
         names: Container[str] = NAMES, component: str | None = None) -> list[Tool]:
    """The tools that have files to check. Only clang-tidy is slow enough to need `changed`."""
    new = new_files.new_files(root)
    cpp = [path for path in new.get("c++", []) if component in (None, units.component(path))]
    if changed is not None:
        # A header's templates and inline functions show their faults where they are used.
        modules = {path.removesuffix(".hpp").removesuffix(".cpp") for path in changed}
        cpp = [path for path in cpp if path[:-len(".cpp")] in modules]
    python = new.get("python", [])
    javascript = [path for path in new.get("javascript", []) if not needs_sdk(path)]
    every = [
        Tool("flake8", tools.flake8, python),
        Tool("mypy", tools.mypy, [path for path in python
                                  if not is_test(path) and not needs_sdk(path)]),
        Tool("shellcheck", tools.shellcheck, new.get("shell", [])),
        Tool("eslint", tools.eslint, javascript),
        Tool("typescript", tools.typescript, [path for path in javascript if of_console(path)]),
        Tool("clang-tidy", tools.clang_tidy, cpp),
    ]
    return [tool for tool in every if tool.files and tool.name in names]


def check(root: pathlib.Path, changed: set[str] | None = None,
          names: Container[str] = NAMES, component: str | None = None) -> tuple[int, int]:
    """Returns (passed, failed). The check that exempt.txt matches the tree counts as one."""
    gone = new_files.gone(root)
    for path in gone:
        print(f"{new_files.EXEMPT}: {path} is gone; if it moved, list its new path")
    failed = int(bool(gone))
    to_do = work(root, changed, names, component)
    for tool in to_do:
        begin = time.monotonic()
        found = tool.check(root, tool.files)
        print(found, end="")
        failed += bool(found)
        print(f"{tool.name}: {'findings' if found else 'no findings'} in {len(tool.files)} files, "
              f"{time.monotonic() - begin:.0f} s", flush=True)
    return 1 + len(to_do) - failed, failed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--counts", type=pathlib.Path)
    parser.add_argument("--changed", action="store_true")
    parser.add_argument("--in", dest="component")
    parser.add_argument("--tools", action="store_true")
    parser.add_argument("--components", action="store_true")
    parser.add_argument("--except", dest="inverts", action="store_true")
    parser.add_argument("names", nargs="*", metavar="TOOL")
    options = parser.parse_args()
    if unknown := set(options.names) - set(NAMES):
        parser.error(f"unknown tool {min(unknown)}; the tools are {', '.join(NAMES)}")
    names = set(NAMES) - set(options.names) if options.inverts else set(options.names or NAMES)
    if options.tools:
        print("\n".join(tool.name for tool in work(ROOT, names=names)))
        return 0
    changed = changes.files_to_lint(ROOT) if options.changed else None
    if options.components:
        files = [path for tool in work(ROOT, changed, {"clang-tidy"}) for path in tool.files]
        sys.stdout.writelines(f"{name}\n" for name in sorted(set(map(units.component, files))))
        return 0
    if options.changed and changed is None:
        print(f"checking all files: the linters' settings have changed, or git does not know the "
              f"commit in {changes.PASSED}")
    passed, failed = check(ROOT, changed, names, options.component)
    if options.counts:
        options.counts.write_text(f"{passed} {failed}\n", encoding="utf-8")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
