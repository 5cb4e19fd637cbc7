"""Generates, prints and simplifies programs, which are JSON. Independent of how they run."""

import json
import random
from collections.abc import Iterator, Set

MINUTE_MS, HOUR_MS, DAY_MS = 60_000, 3_600_000, 86_400_000
SHORT_LIFE_MS, LONG_LIFE_MS = 1000, 365 * DAY_MS
LONG_WAIT_MS = 2 * DAY_MS  # Longer than a service must keep a step's key.
TIMER_MS = 2000
RATE_PERIOD_MS = 4000
LIMIT_KEYS = ["x", "y"]
FLOWS = ["a", "b"]  # A client starts these. The other flows are children and restarts.
# The runs whose keys are reused. Each takes one signal, and has a child whose key recurs.
SESSION = "session"
SESSION_FLOWS = {SESSION: [{"id": "visit", "do": "signal"}, {"id": "receipt", "do": "child"}],
                 "receipt": []}

# Each of these is also a feature, which a program may leave out.
STEPS = ["call", "send", "sleep", "signal", "child", "query", "signal run", "await run",
         "cancel run"]
BLOCKS = ["try", "parallel", "race", "shielded", "if version 2"]
ENDINGS = ["fail", "bug", "restart"]
OPTIONS = {"retries": [0, 1, 2], "retry_delay_min": [200], "retry_delay_max": [1000],
           "retry_period": [2500], "timeout": [1000], "at_most_once": [True]}
COMMANDS = ["cancel", "resume", "retry", "terminate", "delete", "pause", "replace", "bad call",
            "error page", "upgrade", "go back", "outage", "start again", "timer", "cancel timer",
            "cancel effect", "purge", "purge run", "retry letters", "drop letters", "pause type",
            "pause app", "reuse key"]
# With these, a run may end in an unusual way.
LATE_ENDINGS = ["long wait", "long rate", "child cleanup", "unstorable", "leftovers"]
# These need real processes.
REAL_COMMANDS = ["restore", "reshard", "erase", "rescue", "pause node", "pin"]
FEATURES = [*STEPS, *BLOCKS, *ENDINGS, *OPTIONS, *COMMANDS, *REAL_COMMANDS, "undo", "undo call",
            "limit", "limit key", "rethrow", "branches", "deadline", "no wait", "close race",
            "expiry", "rejects", "cleanup", "give up", "named race", "progress",
            "undo uncertain", "start and signal", "retry exceptions", "remove type", "rename",
            "rate", "served types", *LATE_ENDINGS, "nested child", "shielded restart"]
# Most rules need one of these, so more programs have them.
FAVOURED = {"try", "undo", "limit", "at_most_once", "no wait", "upgrade", "go back", "replace",
            "undo uncertain", "await run", "give up", "cleanup", "child", "cancel",
            "child cleanup", "nested child", "leftovers", "fail", "rate"}
# With these, a correct result depends on timing.
TIMING = {*COMMANDS, *REAL_COMMANDS, "retry_period", "branches", "no wait", "close race", "expiry",
          "cancel run", "rate", *LATE_ENDINGS}


class Generator:
    """Each seed leaves out about half of the features, so that the others meet more often."""

    def __init__(self, seed: int, allowed: Set[str]) -> None:
        self.random = random.Random(seed)
        self.pick = self.random.choice
        self.features = allowed & {each for each in FEATURES
                                   if self.random.random() < (0.75 if each in FAVOURED else 0.5)}
        if "upgrade" not in self.features:
            self.features -= {"go back", "if version 2", "pin", "remove type", "rename"}
        if self.features & {"delete", "expiry"}:  # The checker needs one run for each key.
            self.features -= {"start again"}
        if "retry exceptions" in self.features:  # A handler's bug would block its actor.
            self.features -= {"bad call"}
        # In C++, each set of options needs a type, so a program has only these.
        self.option_sets = [{}, self.options(), self.options(), self.options()]
        self.flows: dict[str, list[dict]] = {}
        self.count = 0
        self.last_child = self.other_run = ""

    def uses(self, feature: str, probability: float = 0.5) -> bool:
        return feature in self.features and self.random.random() < probability

    def among(self, features: list[str]) -> list[str]:
        return [each for each in features if each in self.features]

    def program(self) -> dict:
        for name, other in zip(FLOWS, reversed(FLOWS)):
            self.last_child, self.other_run = "", f"{other}1"
            self.add_flow(name, depth=2)
        commands = ["start", "add", *self.among(["signal", "start and signal", *COMMANDS])]
        script = ["upgrade a"] * self.uses("upgrade", 0.7) + ["add a", "start a"]
        script += ["start and signal b" if self.uses("start and signal") else "start b"]
        if self.features & TIMING:
            script += [f"{self.pick([*commands, 'wait', 'wait'])} {self.pick(FLOWS)}"
                       for _ in range(self.random.randrange(8))]
        for name in [each for each in ("cancel", "terminate") if self.uses(each, 0.4)]:
            script += ["wait a"] * self.random.randrange(5) + [f"{name} {self.pick(FLOWS)}"]
        for name in self.among(REAL_COMMANDS):
            script.insert(0 if name == "pin" else self.random.randint(3, len(script)), name + " a")
        script += ["go back a", "replace a"] * self.uses("go back", 0.3)
        if "reuse key" in self.features:
            self.flows |= SESSION_FLOWS
            script += ["reuse key a"] * self.random.randrange(4)
        periods = [HOUR_MS, DAY_MS] if self.uses("long rate", 0.7) else [RATE_PERIOD_MS]
        period_ms = self.pick(periods) * self.uses("rate", 0.7)
        return {"shards": self.pick([1, 1, 2]),
                "versions": [1, 2] if "upgrade" in self.features else [1],
                "keep_runs": self.uses("upgrade", 0.2),
                "retries_exceptions": "retry exceptions" in self.features,
                "removes_type": "remove type" in self.features,
                "splits_types": "served types" in self.features,
                "period_ms": period_ms,
                "waits_long": "long wait" in self.features or period_ms > RATE_PERIOD_MS,
                "renames": "rename" in self.features,
                "lifetimes_ms": [SHORT_LIFE_MS if self.uses("expiry", share) else LONG_LIFE_MS
                                 for share in (0.7, 0.2)],
                "limit": self.pick([1, 1, 2]), "timer_ms": TIMER_MS,
                # The simulator cannot skip the hours of an outage during a plan.
                "commands": [each for each in commands if each != "outage"],
                "option_sets": self.option_sets, "script": script, "flows": self.flows}

    def add_flow(self, name: str, depth: int) -> None:
        body = self.flows[name] = self.block(depth, 1, 2 + depth)
        if kind := self.pick([None, *self.among(ENDINGS)]):
            ending = self.new(kind)
            place = self.random.randint(1, len(body)) if kind == "bug" else len(body)
            body[place:place] = [*self.leftovers(depth, kind), ending]
            if kind == "restart":
                self.flows[ending["id"]] = self.block(0, 1, 2)
            if kind == "restart" and self.uses("shielded restart"):
                pause = self.new("sleep") | {"ms": MINUTE_MS}
                body[-1] = self.new("shielded") | {"body": [pause, ending]}

    def leftovers(self, depth: int, ending: str) -> list[dict]:
        """Steps that are still pending at this ending."""
        if not depth or not self.uses("leftovers", 0.7):
            return []
        kinds = self.among(["child"]) + ["effect"] * 2
        steps = [self.step(depth, kind=self.pick(kinds)) for _ in range(self.random.randint(1, 3))]
        pause = [self.new("sleep") | {"ms": 2000}] * (ending == "fail" and self.uses("leftovers"))
        return [each | {"no_wait": True} for each in steps] + pause

    def new(self, kind: str) -> dict:
        self.count += 1
        return {"id": f"s{self.count}", "do": kind}

    def block(self, depth: int, fewest: int, most: int) -> list[dict]:
        return [self.statement(depth) for _ in range(self.random.randint(fewest, most))]

    def statement(self, depth: int) -> dict:
        if depth and self.among(BLOCKS) and self.random.random() < 0.4:
            return self.compound(self.pick(self.among(["try", *BLOCKS])), depth - 1)
        if self.uses("progress", 0.15):
            return self.new("progress")
        made = self.step(depth)
        if made["do"] == "child" and depth and self.uses("nested child", 0.4):
            return self.new("try") | {"body": [made], "catch": [], "rethrow": False}
        if made["do"] == "effect" and self.uses("give up", 0.4):
            made |= self.giving_up()
        elif made["do"] in ("effect", "call", "child") and self.uses("no wait", 0.35):
            made["no_wait"] = True
        elif made["do"] != "send" and self.uses("deadline", 0.3):
            made["within_ms"] = self.deadline_ms()
        return made

    def giving_up(self) -> dict:
        """The flow cancels the effect at a deadline, and may then wait for its real outcome."""
        how = {"give_up": self.pick(["read", "leave"])}
        if self.uses("close race"):
            return how | {"within_ms": self.pick([100, 1500])}
        return how | {"within_ms": 1500, "replies": ["slow"], "options": {}, "limited": False}

    def compound(self, kind: str, depth: int) -> dict:
        made = self.new(kind)
        if kind == "race":
            rival = (self.step(0, is_awaited=True) if self.uses("close race")
                     else self.new("sleep") | {"ms": self.deadline_ms()})
            return made | {"body": [self.step(0, is_awaited=True), rival],
                           "named": self.uses("named race", 0.8)}
        if kind == "parallel" and not self.uses("branches"):
            return made | {"body": [self.step(0, is_awaited=True) for _ in range(3)]}
        made["body"] = self.block(depth, 2, 3) if kind == "parallel" else self.block(depth, 1, 2)
        if kind == "try":
            made |= {"catch": self.block(0, 0, 1), "rethrow": self.uses("rethrow")}
        return made

    def step(self, depth: int, is_awaited: bool = False, kind: str = "") -> dict:
        # Flow a never awaits flow b, because two runs that await each other do not end.
        can_await = self.last_child or self.other_run == "a1"
        child_depth = 1 if "nested child" in self.features else 2
        kinds = [each for each in self.among(STEPS)
                 if not (each == "child" and depth < child_depth or each == "send" and is_awaited
                         or each == "await run" and not can_await)]
        made = self.new(kind or self.pick(["effect"] * 4 + kinds + ["child"] * ("child" in kinds)))
        match made["do"]:
            case "effect":
                made |= self.effect() | {"limited": self.uses("limit", 0.8)}
                if self.uses("rejects"):
                    made["rejects"] = True
                if self.uses("unstorable", 0.25):
                    made["unstorable"] = True
                if made["limited"] and self.uses("limit key", 0.8):
                    made["limit_key"] = self.pick(LIMIT_KEYS)
            case "call" | "send":
                # A message is always retried, so its handler's bug would block the actor.
                throws = ["throw" if made["do"] == "call" else "flaky"]
                if "retry exceptions" in self.features:
                    throws = ["flaky"] * 3
                made["handler"] = self.pick(["ok", "ok", "reject", *throws])
            case "sleep":
                is_long = self.uses("long wait", 0.3)
                made["ms"] = LONG_WAIT_MS if is_long else self.pick([300, 2000, MINUTE_MS])
            case "child":
                self.last_child = ""
                self.add_flow(made["id"], depth=0)
                if self.uses("long wait", 0.6):
                    self.flows[made["id"]].insert(0, self.new("sleep") | {"ms": LONG_WAIT_MS})
                self.last_child = made["id"]
            case "await run" if self.last_child:
                made["child"] = self.last_child
            case "await run" | "cancel run":
                made["run"] = self.other_run
        if made["do"] == "child" and self.uses("child cleanup", 0.7):
            made["undo"] = self.undo() | {"cleanup": True}
        elif made["do"] in ("effect", "call") and self.uses("undo", 0.7):
            made["undo"] = self.undo()
            if made["do"] == "effect" and "undo uncertain" not in self.features:
                made["options"] = {}
        return made

    def undo(self) -> dict:
        is_cleanup = self.uses("cleanup")
        if self.uses("undo call"):
            throws = "flaky" if "retry exceptions" in self.features else "throw"
            return {"handler": self.pick(["ok", "ok", throws]), "cleanup": is_cleanup}
        return self.effect() | {"cleanup": is_cleanup}

    def effect(self) -> dict:
        """The mock service gives these replies to the attempts in turn, and then "ok"."""
        replies = [self.pick(["error", "lost", "slow"]) for _ in range(self.pick([0, 1, 1, 2]))]
        return {"replies": replies + ["reject"] * (self.random.random() < 0.12),
                "options": self.pick(self.option_sets)}

    def options(self) -> dict:
        return {name: self.pick(values) for name, values in OPTIONS.items() if self.uses(name)}

    def deadline_ms(self) -> int:
        return self.pick([100, 1500]) if self.uses("close race") else 5 * MINUTE_MS


def generate(seed: int, allowed: Set[str]) -> dict:
    return {"seed": seed} | Generator(seed, allowed).program()


def walk(block: list[dict], around: tuple[dict, ...] = ()) -> Iterator[tuple[dict, tuple]]:
    """Each statement, with the statements in whose `body` it is."""
    for each in block:
        yield each, around
        yield from walk(each.get("body", []), (*around, each))
        yield from walk(each.get("catch", []), around)


def simpler_blocks(block: list[dict]) -> Iterator[list[dict]]:
    for at, each in enumerate(block):
        replacements = [[], each["body"]] if "body" in each else [[]]
        for part in ("body", "catch"):
            replacements += [[each | {part: inner}] for inner in simpler_blocks(each.get(part, []))
                             if inner or part == "catch"]
        replacements += [[{name: value for name, value in each.items() if name != part}]
                         for part in ("undo", "options", "replies", "limited", "limit_key",
                                      "within_ms", "give_up", "rejects", "named", "unstorable")
                         if each.get(part)]
        yield from (block[:at] + replacement + block[at + 1:] for replacement in replacements)


def simpler(program: dict) -> Iterator[dict]:
    """The programs with one part less."""
    script, flows = program["script"], program["flows"]
    generated = {name: block for name, block in flows.items() if name not in SESSION_FLOWS}
    for name in filter(flows.get, generated):
        yield program | {"flows": flows | {name: []}}
    for at in range(len(script)):
        yield program | {"script": script[:at] + script[at + 1:]}
    for name, block in generated.items():
        yield from (program | {"flows": flows | {name: each}} for each in simpler_blocks(block))


def describe(program: dict) -> str:
    def members(of: dict, *hidden: str) -> list[str]:
        return [f"{name}={json.dumps(value)}" for name, value in of.items()
                if value and name not in hidden]

    def lines(block: list[dict], indent: str) -> Iterator[str]:
        for each in block:
            details = members(each, "id", "do", "body", "catch")
            yield indent + " ".join([each["id"], each["do"], *details])
            yield from lines(each.get("body", []), indent + "  ")
            if each.get("catch"):
                yield from [indent + "catch", *lines(each["catch"], indent + "  ")]

    text = [" ".join(members(program, "flows", "script", "commands", "option_sets", "timer_ms")),
            "script: " + ", ".join(program["script"])]
    for name, block in program["flows"].items():
        text += [f"flow {name}", *lines(block, "  ")] if block else []
    return "\n".join(text)
