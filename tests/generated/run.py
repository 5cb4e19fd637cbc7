#!/usr/bin/env python3
"""Runs generated programs, and shrinks one that fails: see README.md."""

import argparse
import json
import shlex
import sys
from collections import defaultdict
from pathlib import Path

import orders
import programs
import rules
from history import History
from rules import Violation
from stages import Stage

HERE = Path(__file__).resolve().parent
BUILD = HERE.parents[1] / "build"
CPP_STAGE = BUILD / "release/tests/generated/troupe_cpp_stage"
SIMULATED = set(programs.FEATURES) - set(programs.REAL_COMMANDS)
WORKERS = SIMULATED - {"cancel effect"}  # Only a C++ app lists its effects.
PLAIN = WORKERS - programs.TIMING - {"served types"}
# The command of each stage, and the features that it can run.
STAGES = {
    "python": ([sys.executable, HERE / "python/stage.py"], WORKERS),
    "typescript": (["node", HERE / "typescript/stage.mjs"], WORKERS),
    "pyc": ([sys.executable, HERE / "python/compiled.py"], WORKERS),
    "minified": (["node", HERE / "typescript/minified.mjs"], WORKERS),
    "plain-python": ([sys.executable, HERE / "python/stand_in.py"], PLAIN),
    "plain-javascript": (["node", HERE / "typescript/stand-in.mjs"], PLAIN),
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
    "cpp": {"timeout",  # An attempt cannot be abandoned, so a late result counts.
            "undo uncertain"},  # Its run is stuck, even if the step has an undo step.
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
        check = orders.check if "orders" in histories[0].program else rules.check
        found = [violation for each in histories for violation in check(each)]
        found = found or [violation for each in histories[1:]
                          for violation in rules.compare(histories[0], each)]
        return {each.what: each for each in reversed(found)}

    def run(self, program: dict, plan: Path | None) -> list[History]:
        return [stage.explore(program, plan) for stage in self.stages]

    def try_seeds(self) -> bool:
        seeds = defaultdict(list)
        for seed in self.options.seeds:
            program = (orders.generate(seed, self.options.orders) if self.options.orders
                       else programs.generate(seed, self.features))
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

    def shrink(self, program: dict, title: str) -> Path:
        """Returns the program's file, which is beside that of the plan."""
        plan = self.empty_plan(program["seed"]).replace(self.plan_file(program["seed"]))
        if title not in self.findings(self.run(program, plan)):
            self.stages[0].explore(program, None, lambda h: title in self.findings([h]))
        position, simpler = 0, orders.simpler if "orders" in program else programs.simpler
        while position < len(candidates := list(simpler(program))):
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


def seed_range(text: str) -> range:
    first, _, last = text.partition("..")
    if not 0 <= int(first) <= int(last or first):
        raise ValueError(text)
    return range(int(first), int(last or first) + 1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--language", nargs="+", choices=STAGES, required=True, help="several are compared")
    add("--seeds", type=seed_range, default="1..10", metavar="A..B", help="default: 1..10")
    add("--orders", choices=["strict", "stop"], help="check the ledgers of orders, under this rule")
    add("--list", action="store_true", help="list the failures of all seeds, and shrink none")
    add("--repeat", type=Path, metavar="FILE", help="run a saved program with its plan")
    add("--directory", type=Path, default=BUILD / "generated", help="for saved programs and plans")
    options = parser.parse_args()
    if options.orders and len(options.language) > 1:
        parser.error("--orders takes one language, because its results depend on timing")
    search = Search(options)
    try:
        return int(not (search.repeat(options.repeat) if options.repeat else search.try_seeds()))
    finally:
        for stage in search.stages:
            stage.close()


if __name__ == "__main__":
    sys.exit(main())
