#!/usr/bin/env python3
"""Remembers the outcome of each part of ./test ci in build/passed, with a hash of its inputs.

records.py plan RESULTS [--fresh]   reads parts, one per line, and writes those that must run to
                                    RESULTS/NUMBER-KIND.batch
records.py OUTCOME RESULTS WORD…    records that a part has `passed`, `failed` or is `incomplete`
"""

import functools
import hashlib
import itertools
import json
import os
import pathlib
import re
import runpy
import shlex
import subprocess
import sys
import textwrap
import urllib.parse

import part_inputs
import select_tests
from select_tests import ROOT

RECORDS = ROOT / "build/passed"
CHECKS = ("docs", "lint --except clang-tidy", "site", "sdk lint")
# The order of parts with the same priority. Those that need another build come last.
KINDS = ("checks", "unit", "process", "sdk", "generated", "clients", "install", "asan", "fuzz",
         "lint", "linters")
# These start first, so that none of them runs alone at the end.
LONGEST = runpy.run_path(str(ROOT / "tests/process/run.py"))["LONGEST"]
# Variables that select other programs or change a test, and not those that ./test sets for a run.
SETTINGS = re.compile(r"TROUPE(?!_(ROOT|SKIPPED|RERUNS|PORTS_SHARE|NEEDS_RELEASES)$).*|SHOP|CXX.*")


def output_of(*command: str) -> str:
    """Empty if the command is missing or fails, as git does in a source archive."""
    try:
        return subprocess.run(command, cwd=ROOT, capture_output=True, text=True).stdout
    except FileNotFoundError:
        return ""


def conditions() -> str:
    """The inputs from outside the checkout: libraries, tools, variables and released programs."""
    packages = re.findall(r"^\w\S+", select_tests.text_of("scripts/packages.txt"), re.M)
    settings = {name: value for name, value in os.environ.items() if SETTINGS.fullmatch(name)}
    releases = runpy.run_path(str(ROOT / "tests/process/programs.py"))["released_programs"]()
    files = [(str(path), os.path.getmtime(path)) for path in (*settings.values(), *releases)
             if os.path.isfile(path)]
    tools = [output_of(tool, "--version") for tool in ("g++", "cmake", "python3", "node")]
    return repr((output_of("dpkg-query", "-W", *packages), tools, sorted(settings.items()),
                 sorted(files)))


@functools.cache
def tree() -> part_inputs.Tree:
    listed = output_of("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return part_inputs.Tree(path for path in listed.split("\0") if (ROOT / path).is_file())


@functools.cache
def file_hash(path: str) -> str:
    content = hashlib.sha256((ROOT / path).read_bytes()).hexdigest()
    return f"{path}\0{os.access(ROOT / path, os.X_OK)}\0{content}\0"


def inputs_hash(part: str, outside: str) -> str:
    """Hashes sources rather than programs, which contain the name of their commit."""
    files = sorted(tree().inputs(shlex.split(part)))
    return hashlib.sha256((outside + "".join(map(file_hash, files))).encode()).hexdigest()


def record_of(part: str) -> pathlib.Path:
    return RECORDS / urllib.parse.quote_plus(part)


def recorded(part: str) -> str:
    return record_of(part).read_text() if record_of(part).exists() else ""


def kind_of(part: str) -> str:
    return "checks" if part in CHECKS else part.split()[0]


def relevant_tests() -> set[str]:
    """The engine's unit tests, and the tests of the changed files."""
    changed = output_of(sys.executable, "scripts/lint/changes.py").splitlines()
    tests = {test for path in changed for test in select_tests.tests_of(path)}
    tests |= {f"unit {folder}" for folder in (*select_tests.programs_with("QUICK"), "script")}
    return {test.replace("/", "_") for test in tests}


def batches(parts: list[str], relevant: set[str]) -> list[tuple[str, list[str]]]:
    """(kind, parts): earlier failures, then the checks, the relevant tests, and the others."""
    def place(part: str) -> tuple[int, int]:
        as_listed = re.sub("^asan --fast", "unit", part).removesuffix(":")
        priorities = (recorded(part) == "failed", part in CHECKS, as_listed in relevant, True)
        return priorities.index(True), KINDS.index(kind_of(part))

    ordered = sorted(parts, key=lambda part: (place(part), part.split()[-1] not in LONGEST))
    return [(KINDS[kind], list(batch)) for (_, kind), batch in itertools.groupby(ordered, place)]


def summary(remembered: list[str], total: int) -> str:
    lines = [f"Skipped {len(remembered)} of {total} parts, which have passed with the same inputs."
             " ./test ci --fresh repeats them:"]
    for command, parts in itertools.groupby(remembered, lambda part: part.split()[0]):
        names = ", ".join(part.removeprefix(command).strip(" :") or "(default)" for part in parts)
        lines += textwrap.wrap(f"  {command}: {names}".removesuffix(": (default)"), 100,
                               subsequent_indent="    ", break_on_hyphens=False)
    return "\n".join(lines) + "\n"


def plan(results: pathlib.Path, parts: list[str], is_fresh: bool) -> None:
    outside = conditions()
    hashes = {part: inputs_hash(part, outside) for part in parts} if tree().paths else {}
    if not hashes:
        print("This is not a git checkout, so every part runs and none is remembered.")
    (results / "plan.json").write_text(json.dumps({"outside": outside, "hashes": hashes}))
    remembered = [part for part in hashes if not is_fresh and recorded(part) == hashes[part]]
    if remembered:
        (results / "remembered").write_text(summary(remembered, len(parts)))
    print(f"{len(parts) - len(remembered)} of {len(parts)} parts must run")
    pending = [part for part in parts if part not in remembered]
    for number, (kind, batch) in enumerate(batches(pending, relevant_tests())):
        (results / f"{number:02}-{kind}.batch").write_text("\n".join(batch) + "\n")


def tested_another_commit(part: str) -> bool:
    """The installation test also fetches the last commit, which has no uncommitted changes."""
    if part != "install":
        return False
    changes = output_of("git", "status", "--porcelain", "-z", "--no-renames", "--untracked-files")
    return not tree().inputs([part]).isdisjoint(line[3:] for line in changes.split("\0"))


def record(results: pathlib.Path, part: str, outcome: str) -> None:
    """A pass counts only if no input has changed since the plan, because the part may have tested
    a program that was built before the change."""
    planned = json.loads((results / "plan.json").read_text())
    if outcome == "passed":
        current = inputs_hash(part, planned["outside"])
        is_valid = current == planned["hashes"].get(part) and not tested_another_commit(part)
        outcome = current if is_valid else "incomplete"
    RECORDS.mkdir(parents=True, exist_ok=True)
    record_of(part).write_text(outcome)


def main() -> None:
    match sys.argv[1:]:
        case ["plan", results, *fresh] if fresh in ([], ["--fresh"]):
            parts = [shlex.join(shlex.split(line)) for line in sys.stdin]
            plan(pathlib.Path(results), parts, bool(fresh))
        case ["passed" | "failed" | "incomplete" as outcome, results, *words]:
            record(pathlib.Path(results), shlex.join(words), outcome)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
