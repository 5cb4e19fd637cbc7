#!/usr/bin/env python3
"""Chooses the tests for a change, and the programs for a test. Needs neither git nor a build.

select_tests.py parts [NAME…]    reads changed paths from its input, and prints parts of ./test,
                                 the most relevant first, without the process tests named
select_tests.py programs NAME…   prints the programs that these process tests need
select_tests.py suites PRESET    prints the unit test suites that ./test ci runs in that build
"""

import functools
import itertools
import pathlib
import re
import sys
from collections.abc import Iterable

ROOT = pathlib.Path(__file__).resolve().parents[1]
TABLE = "tests/relevant.txt"
MODULE_FOLDERS = ("tests/process", "tests/sdk", "tests/clients/plain", "scripts/site")
OTHER_PROGRAMS = ("troupe-simulator", "troupe-bench", "troupe-bench-nacos", "troupe_check_history")
SANITIZED_SUITES = ("routes", "corpus")
STATIC_SUITES = ("tidy", "docs")
# Enough to keep two jobs busy, and few enough that a part ends soon after the time is up.
PROCESS_TESTS_PER_PART = 4


@functools.cache
def text_of(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


@functools.cache
def table() -> dict[str, list[str]]:
    """{start of a path: tests}. A test is written as a part of ./test, such as "unit backup"."""
    rows: dict[str, list[str]] = {}
    prefixes: list[str] = []
    for line in text_of(TABLE).splitlines():
        words = line.partition("#")[0].split()
        if words and not line.startswith(" "):
            prefixes = words
        elif words:
            is_list = words[0] in ("unit", "process")
            tests = [f"{words[0]} {name}" for name in words[1:]] if is_list else [" ".join(words)]
            for prefix in prefixes:
                rows.setdefault(prefix, []).extend(tests)
    return rows


def process_tests() -> list[str]:
    return sorted(path.stem.removesuffix("_test") for path in ROOT.glob("tests/process/*_test.py"))


@functools.cache
def unit_folders() -> list[str]:
    """Without those that the gate always runs."""
    return programs_with("(?!QUICK|GATE)")


def programs_with(keyword: str) -> list[str]:
    """The folders of the Catch2 programs whose first keyword matches."""
    return re.findall(rf"^ *troupe_tests\((\S+) {keyword}", text_of("tests/CMakeLists.txt"), re.M)


def suites(preset: str) -> list[str]:
    """The prefixes of the tests' names. `./test docs` runs the suites that need no build."""
    if preset == "asan":
        folders = [*programs_with("(?!UNSANITIZED)"), "script", *SANITIZED_SUITES]
    else:
        others = re.findall(r"^ *troupe_suite\(([\w/]+)", text_of("tests/CMakeLists.txt"), re.M)
        folders = [*programs_with("(?:QUICK|GATE|UNSANITIZED)"), "linearizability",
                   *(name for name in others if name not in (*SANITIZED_SUITES, *STATIC_SUITES))]
    return [folder.replace("/", "_") + ":" for folder in folders]


@functools.cache
def servers() -> dict[str, str]:
    """{program: its source} for the servers that exist only for tests."""
    found = re.findall(r"^ *troupe_test_server\((\S+) (\S+)", text_of("tests/CMakeLists.txt"), re.M)
    return {name: f"tests/{source}".removeprefix("tests/../") for name, source in found}


@functools.cache
def modules_of(process_test: str) -> set[str]:
    """The test's file and all test modules that it imports, also indirectly."""
    found: set[str] = set()
    pending = [f"{process_test}_test"]
    while pending:
        module = pending.pop()
        for path in (f"{folder}/{module}.py" for folder in MODULE_FOLDERS):
            if path not in found and (ROOT / path).exists():
                found.add(path)
                pending += re.findall(r"^ *(?:from|import) (\w+)", text_of(path), re.M)
    return found


@functools.cache
def programs_of(process_test: str) -> set[str]:
    """A test needs each program whose name is a string in one of its modules."""
    if process_test == "manual":  # a page may start any of them
        return {*servers(), "troupe-simulator"}
    return {name for name in (*servers(), *OTHER_PROGRAMS)
            if any(f'"{name}"' in text_of(path) for path in modules_of(process_test))}


@functools.cache
def users() -> dict[str, list[str]]:
    """{module or server's source: the process tests that use it}."""
    found: dict[str, list[str]] = {}
    for name in process_tests():
        sources = {source for server, source in servers().items() if server in programs_of(name)}
        for path in modules_of(name) | sources:
            found.setdefault(path, []).append(name)
    return found


def tests_of(path: str) -> list[str]:
    """First the tests that contain the file, then those of its rows, from the longest match."""
    tests = [f"unit {folder}" for folder in unit_folders() if path.startswith(f"tests/{folder}/")]
    using = sorted(users().get(path, []), key=lambda name: not path.endswith(f"/{name}_test.py"))
    tests += [f"process {name}" for name in using]
    for prefix in sorted(filter(path.startswith, table()), key=len, reverse=True):
        tests += table()[prefix]
    return tests


def parts(paths: Iterable[str], done: Iterable[str] = ()) -> list[str]:
    """Each file's first test precedes any file's second, so one folder cannot use all the time."""
    rounds = itertools.zip_longest(*map(tests_of, sorted(paths)))
    left_out = {None, *(f"process {name}" for name in done)}
    chosen: list[list[str]] = []
    batch: list[str] = []
    for test in dict.fromkeys(itertools.chain.from_iterable(rounds)):
        if test in left_out:
            continue
        words = test.split()
        if words[0] != "process":
            chosen.append(words)
        elif 0 < len(batch[1:]) < PROCESS_TESTS_PER_PART:
            batch.append(words[1])
        else:
            batch = words
            chosen.append(batch)
    return [" ".join(words) for words in chosen]


def main() -> None:
    command, names = sys.argv[1:2], [name.partition(".")[0] for name in sys.argv[2:]]
    if command == ["parts"]:
        lines = parts(sys.stdin.read().splitlines(), names)
    elif command == ["programs"]:
        lines = sorted({program for name in names for program in programs_of(name)})
    elif command == ["suites"]:
        lines = suites(*names)
    else:
        sys.exit(__doc__)
    sys.stdout.writelines(f"{line}\n" for line in lines)


if __name__ == "__main__":
    main()
