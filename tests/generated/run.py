#!/usr/bin/env python3
"""Runs all small programs, or random ones, and shows the smallest that fails: see README.md."""

import argparse
import json
import math
import os
import shlex
import sys
from collections import defaultdict
from pathlib import Path

import programs
import rules
import small_programs
from batches import STEPS_MAX
from enumerator import COMMANDS, Enumerator
from history import History
from rules import Violation
from stages import Stage

HERE = Path(__file__).resolve().parent
BUILD = HERE.parents[1] / "build"
CPP_STAGE = os.environ.get("CPP_STAGE") or BUILD / "release/tests/generated/troupe_cpp_stage"
SIMULATED = set(programs.FEATURES) - set(programs.REAL_COMMANDS)
WORKERS = SIMULATED - {"cancel effect"}  # Only a C++ app lists its effects.
# The command of each stage, and the features that it can run.
STAGES = {
    "python": ([sys.executable, HERE / "python/stage.py"], WORKERS),
    "typescript": (["node", HERE / "typescript/stage.mjs"], WORKERS),
    "pyc": ([sys.executable, HERE / "python/compiled.py"], WORKERS),
    "minified": (["node", HERE / "typescript/minified.mjs"], WORKERS),
    "cpp": ([CPP_STAGE], SIMULATED - {"outage", "error page", "go back", "branches",
                                      "remove type", "rename", "served types"}),
    "processes": ([sys.executable, HERE / "python/processes.py"],
                  {*programs.REAL_COMMANDS, "upgrade", "go back", "call", "send", "undo",
                   "undo call", "limit", "try", "parallel", "branches", "fail", "restart",
                   "cleanup", "give up", "progress", "query", "child", "await run",
                   "cancel run", "start and signal", "retry exceptions", "remove type", "rename"}),
}
# The same stages, with effects as the tool calls of agents.
STAGES |= {f"agent-{name}": (["env", "GENERATED_AGENTS=1", *STAGES[name][0]],
                             STAGES[name][1] - {"unstorable"})
           for name in ("python", "processes")}
# The documented differences between the languages. A comparison leaves these features out.
DIFFERENCES = {
    "cpp": {"timeout"},  # An attempt cannot be abandoned, so a late result counts.
}


class Search:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.directory = options.directory / "-".join(options.language)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.stages = [Stage(each, STAGES[each][0], self.directory) for each in options.language]
        self.features = set.intersection(*(STAGES[each][1] for each in options.language))
        self.compares = len(self.stages) > 1
        for each in options.language if self.compares else []:
            self.features -= programs.TIMING | DIFFERENCES.get(each, set())

    def plan_file(self, seed: int) -> Path:
        return self.directory / f"generated-{seed}.plan"

    def empty_plan(self, seed: int) -> Path:
        path = self.directory / "empty.plan"
        path.write_text(f"troupe-plan 1\nexploration generated\nseed {seed}\n")
        return path

    def findings(self, histories: list[History]) -> dict[str, Violation]:
        """The first violation of each kind."""
        found = [violation for each in histories for violation in rules.check(each)]
        found = found or [violation for each in histories[1:]
                          for violation in rules.compare(histories[0], each)]
        return {each.what: each for each in reversed(found)}

    def run(self, program: dict, plan: Path | None) -> list[History]:
        return [stage.explore(program, plan) for stage in self.stages]

    def try_seeds(self) -> bool:
        seeds = defaultdict(list)
        for seed in self.options.seeds:
            program = programs.generate(seed, self.features)
            plan = self.empty_plan(seed) if self.compares else None
            for title in self.findings(self.run(program, plan)):
                seeds[title].append(seed)
                if not self.options.list:
                    print(f"seed {seed}: {title}; shrinking", flush=True)
                    self.repeat(self.shrink(program, title))
                    return False
        for title, found in sorted(seeds.items()):
            print(f"{title}: seeds", *found[:10], *["…"] * (len(found) > 10))
        failed = {seed for found in seeds.values() for seed in found}
        print(f"{len(self.options.seeds)} seeds, {len(failed)} failed")
        return not failed

    def enumerate(self, small: list[small_programs.Program]) -> bool:
        found = Enumerator(self.stages, self.options.troubles, self.options.commands)
        try:
            found.try_programs(small)
        finally:  # Also after Ctrl-C.
            found.report(has_timelines=not self.options.list)
            print(f"{found.programs} programs, {found.cases} cases, {found.failed_cases} failed")
        return found.cases > 0 and not found.failed_cases

    def shrink(self, program: dict, title: str) -> Path:
        """Returns the program's file, which is beside that of the plan."""
        plan = self.empty_plan(program["seed"]).replace(self.plan_file(program["seed"]))
        if title not in self.findings(self.run(program, plan)):
            self.stages[0].explore(program, None, lambda h: title in self.findings([h]))
        position = 0
        while position < len(candidates := list(programs.simpler(program))):
            if title in self.findings(self.run(candidates[position], plan)):
                program = candidates[position]
            else:
                position += 1
        plan.with_suffix(".json").write_text(json.dumps(program))
        return plan.with_suffix(".json")

    def repeat(self, path: Path) -> bool:
        program, plan = json.loads(path.read_text()), path.with_suffix(".plan")
        histories = self.run(program, plan)
        print(programs.describe(program), plan.read_text().partition("\n#")[0].strip(),
              *(each.timeline() for each in histories), sep="\n\n", end="\n\n")
        found = self.findings(histories)
        for violation in found.values():
            print(f"{violation.what}:", *filter(None, violation[1:]))
        print("To repeat it:", shlex.join([
            "./test", "generated", "--language", *self.options.language, "--repeat", str(path)]))
        return not found


def number_range(text: str) -> range:
    first, _, last = text.partition("..")
    if not 0 <= int(first) <= int(last or first):
        raise ValueError(text)
    return range(int(first), int(last or first) + 1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--language", nargs="+", choices=STAGES, required=True, help="several are compared")
    add("--seeds", type=number_range, default="1..10", metavar="A..B", help="default: 1..10")
    add("--parts", type=number_range, metavar="A..B", help="enumerate the programs of these sizes")
    add("--without", nargs="+", choices=small_programs.NAMES, default=[], metavar="PART",
        help="leave out the programs that have one of these parts")
    add("--program", type=small_programs.parse, action="append", default=[], metavar="TEXT",
        help="enumerate the cases of this program")
    add("--larger", action="store_true", help="and those of some larger programs")
    add("--commands", nargs="*", choices=COMMANDS, default=COMMANDS, help="default: all")
    add("--troubles", type=int, default=math.inf, help="the most in one case; default: no limit")
    add("--list", action="store_true", help="list all failures, without shrinking or timelines")
    add("--repeat", type=Path, metavar="FILE", help="run a saved program with its plan")
    add("--directory", type=Path, default=BUILD / "generated", help="for saved programs and plans")
    options = parser.parse_args()
    small = [each for size in options.parts or [] if size
             for each in small_programs.programs(size, frozenset(options.without))]
    small += [*options.program, *map(small_programs.parse, small_programs.LARGER * options.larger)]
    if options.parts and not small:
        parser.error("no program has these parts")
    if any(len(small_programs.steps_of(each)) > STEPS_MAX for each in small):
        parser.error(f"a program can have at most {STEPS_MAX} steps, calls and children")
    if small and any(each.endswith("processes") for each in options.language):
        parser.error("the enumerator needs virtual time, which the stage `processes` lacks")
    search = Search(options)
    try:
        if small:
            return int(not search.enumerate(small))
        return int(not (search.repeat(options.repeat) if options.repeat else search.try_seeds()))
    finally:
        for stage in search.stages:
            stage.close()


if __name__ == "__main__":
    sys.exit(main())
