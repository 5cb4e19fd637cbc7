"""Runs many cases side by side in one simulation, as their mock service and their operator.

A step's attempts end only in its own slot of a cycle, at an even second. Deadlines pass at odd
seconds, and commands come at half seconds. So a case has the same order of events in all languages.
"""

import itertools
import math
from collections import defaultdict

import programs
from ledger import ROUND_MS, Case, Command, Entry, Ledger, Look
from small_programs import Part, Program
from users import ROUTES, Task, admin, call, required

STEPS_MAX = 7
SLOT_MS, TICK_MS = 2000, 500
DEADLINE_MS = 17_000  # Plus a slot for each earlier step. An attempt that is not late is shorter.
QUICK_MS = 700  # So that a command fits into each attempt.
LATE_MS = 32_000  # Longer than any deadline.
TIMEOUT_MS = 35_000
BUSY_MS_MAX = 20 * programs.MINUTE_MS  # After this time of a round, only retries are left.
ROUNDS_MAX = 12
# An exception is retried twice within the default period, and a step without an answer has a limit.
PAUSES = {"retry_delay_min": 6 * programs.HOUR_MS, "retry_delay_max": 6 * programs.HOUR_MS}
OPTIONS = {"exception": PAUSES, "no answer": {"retries": 0, "timeout": TIMEOUT_MS}}
SETTINGS = programs.generate(0, set()) | {"shards": 1, "option_sets": [{}, *OPTIONS.values(), {}]}
REPAIRS = ["retry now", "resume", "retry"]


def flows_of(case: Case, index: int, run_type: str) -> dict[str, list[dict]]:
    """In the form of programs.py. Its IDs are the case's index and a step's number, as in "7-1"."""
    flows: dict[str, list[dict]] = {}
    numbers, outcomes = itertools.count(1), dict(case.outcomes)

    def action(kind: str, number: int) -> dict:
        if kind == "call":
            return {"handler": "ask", "actor": f"{index}:{number}"}
        return {"options": OPTIONS.get(outcomes.get(number, ""), {})}

    def step(part: Part) -> dict:
        kind, _, undo = part.name.partition("_")
        number = next(numbers)
        made = {"id": f"{index}-{number}", "do": "effect" if kind == "step" else kind}
        if kind == "child":
            flows[made["id"]], made["type"] = block(part.parts), run_type
        undo_step = {"undo": action(kind, -number) | {"cleanup": False}} if undo else {}
        return made | action(kind, number) | undo_step

    def statement(part: Part) -> dict:
        scope = {"id": f"{index}-0"}
        match part.name:
            case "unawaited":
                return step(*part.parts) | {"no_wait": True}
            case "deadline":
                made = step(*part.parts)
                within_ms = DEADLINE_MS + SLOT_MS * numbers_in(made["id"])[1]
                return made | {"within_ms": within_ms, "throws_timeout": True}
            case "parallel" | "gather" | "race":
                kind = "in order" if part.name == "parallel" else part.name
                return scope | {"do": kind, "body": block(part.parts)}
            case "shield":
                return scope | {"do": "shielded", "body": block(part.parts)}
            case "catch":
                return scope | {"do": "try", "body": block(part.parts), "catch": [],
                                "rethrow": False, "blanket": True}
        return step(part)

    def block(parts: Program) -> list[dict]:
        return [statement(each) for each in parts]

    flows[f"{index}-0"] = block(case.program)
    return flows


def numbers_in(name: str) -> tuple[int, int]:
    """The case's index and the step's number in a run's key, a step's name or a call's message."""
    index, number = name.rpartition(" ")[2].rpartition(".")[2].split("-")
    return int(index), -int(number) if "undo " in name else int(number)


class Batch:
    """Like stages.Trial, it has a method for each kind of event."""

    def __init__(self, cases: list[Case], has_workers: bool) -> None:
        self.ledgers = [Ledger(each) for each in cases]
        # A worker gets only a few runs of one type at first, so cases would delay each other.
        self.types = [f"job{index}" if has_workers else "job" for index in range(len(cases))]
        self.program = SETTINGS | {"further_types": self.types, "flows": {
            name: flow for index, each in enumerate(cases)
            for name, flow in flows_of(each, index, self.types[index]).items()}}
        self.deadlines = {each["id"]: each["within_ms"] for flow in self.program["flows"].values()
                          for each, _ in programs.walk(flow) if "within_ms" in each}
        self.now = 0.0  # The stage's clock.
        self.round = 0
        self.round_began = 0.0
        self.busy_until = 0.0
        self.agenda: dict[float, list[tuple[int, str, int]]] = defaultdict(list)  # By time.
        # A handler in C++ takes no time, so each call waits for its slot in a paused actor.
        self.paused_calls = {(index, step.number) for index, each in enumerate(self.ledgers)
                             for step in each.steps.values() if step.kind == "call"}
        self.task = self.script()

    @property
    def time(self) -> float:
        return self.round * ROUND_MS + self.now - self.round_began

    def next(self, task: str, result: dict | None) -> dict | None:
        try:
            return self.task.send(result)
        except StopIteration:
            return None

    # The mock service.

    def outcome(self, ledger: Ledger, step: int) -> str:
        """A trouble ends with the round in which it began."""
        earlier = ledger.entries_of(step)
        is_over = earlier and earlier[0].began < self.round * ROUND_MS
        return "ok" if is_over else ledger.outcomes.get(step, "ok")

    def slot(self, ledger: Ledger, step: int, outcome: str) -> float:
        """When a step ends that begins now."""
        earliest = self.time + (LATE_MS if outcome == "late" else QUICK_MS)
        cycle_ms = SLOT_MS * len(ledger.steps)
        return earliest + (SLOT_MS * abs(step) - earliest % ROUND_MS) % cycle_ms

    def attempt(self, run: str, step: str, key: str, undone_key: str = "") -> dict:
        index, number = numbers_in(step)
        ledger = self.ledgers[index]
        outcome = self.outcome(ledger, number)
        reply = {"rejection": "reject", "exception": "lost", "no answer": "lost"}.get(outcome, "ok")
        if outcome == "exception" and number < 0:  # So only a later attempt undoes the step.
            reply = "error"
        ended = self.slot(ledger, number, outcome)
        if outcome == "no answer":
            ended = self.time + TIMEOUT_MS
        elif self.time % ROUND_MS > BUSY_MS_MAX:
            ended = self.time + 100
        ledger.entries.append(Entry(number, reply, self.time, ended, key, undone_key))
        self.busy_until = max(self.busy_until, ended)
        # A worker abandons an attempt at its timeout, whereas a node waits for the exception.
        return {"reply": reply, "ms": ended - self.time + 50 * (outcome == "no answer")}

    def handle(self, message: str) -> str:
        index, number = numbers_in(message)
        ledger = self.ledgers[index]
        outcome = self.outcome(ledger, number)
        reply = {"rejection": "reject", "exception": "error"}.get(outcome, "ok")
        ledger.entries.append(Entry(number, reply, self.time, self.time))
        self.busy_until = max(self.busy_until, self.time)
        return reply

    def note(self, run: str, step: str, what: str, value: object) -> None:
        index, number = numbers_in(run)
        ledger = self.ledgers[index]
        self.busy_until = max(self.busy_until, self.time)
        if what in ("returns", "throws", "catches"):
            event = what if what == "returns" else f"{what} {value}"
            ledger.events.setdefault((number, event), self.time)
            return
        number = numbers_in(step)[1]
        ledger.seen.setdefault((number, what), self.time)
        if what == "waits" and step in self.deadlines:
            self.busy_until = max(self.busy_until, self.time + self.deadlines[step])
        if what == "started" and (index, number) in self.paused_calls:
            outcome = ledger.outcomes.get(number, "ok")
            time = self.slot(ledger, number, outcome)
            if outcome == "no answer":  # After the commands that begin the next round.
                time = (self.round + 1) * ROUND_MS + SLOT_MS * number
            self.agenda[time].append((index, "resume actor", number))

    # The operator.

    def key_of(self, index: int, run: int) -> str:
        return ".".join(f"{index}-{each}" for each in reversed(self.ledgers[index].lineage(run)))

    def request(self, index: int, name: str, target: int) -> dict:
        if name.endswith(" actor"):
            return admin(name.replace(" ", "-"), type="ledger", key=f"{index}:{target}")
        kind, key = self.types[index], self.key_of(index, target)
        if name == "start":
            return call(kind, key, name, flow={"name": key})
        if name == "unpause":
            return admin("resume-actor", type=kind, key=key)
        return admin(ROUTES[name], type=kind, key=key) if name in ROUTES else call(kind, key, name)

    def send(self, commands: list[tuple[int, str, int]]) -> Task:
        """At once, and returns their results."""
        if not commands:
            return []
        time = self.time
        results = yield from required(
            {"do": "all", "actions": [self.request(*each) for each in commands]})
        for (index, name, run), result in zip(commands, results):
            if result.get("error", {}).get("code", "refused") not in ("refused", "not_found"):
                self.ledgers[index].error = f"{name} gives {result}"
            if name != "status" and not name.endswith(" actor"):
                self.ledgers[index].commands.append(Command(name, run, time, "error" not in result))
        self.busy_until = max(self.busy_until, time)
        return results

    def script(self) -> Task:
        yield from self.send([(index, "pause actor", step) for index, step in self.paused_calls])
        for index, ledger in enumerate(self.ledgers):
            if order := ledger.case.order:
                for at, name in enumerate(REPAIRS if order.name == "repair" else [order.name]):
                    self.agenda[order.time + at].append((index, name, order.run))  # In turn.
                if order.name == "pause":
                    next_round = (order.time // ROUND_MS + 1) * ROUND_MS
                    self.agenda[next_round].append((index, "unpause", order.run))
        unfinished = set(range(len(self.ledgers)))
        repairs = [(index, "start", 0) for index in unfinished]
        for self.round in range(ROUNDS_MAX):
            self.round_began, self.busy_until = self.now, self.round * ROUND_MS
            yield from self.send(repairs)
            yield from self.follow_agenda()
            yield {"do": "wait", "ms": programs.LONG_WAIT_MS}
            yield from self.look(unfinished)
            next_round = (self.round + 1) * ROUND_MS
            # A case's own command comes in place of the repairs.
            busy = {index for index, _, _ in self.agenda.get(next_round, [])}
            repairs = [(index, name, run) for index in sorted(unfinished - busy)
                       for name, run in remedies(self.ledgers[index])]
            unfinished = {each[0] for due in (repairs, *self.agenda.values()) for each in due}
            if not unfinished:
                return

    def follow_agenda(self) -> Task:
        """Until the round's commands are sent, and no attempt or deadline is left."""
        while (due := min(self.agenda, default=math.inf)) < (self.round + 1) * ROUND_MS or (
                self.time < self.busy_until + SLOT_MS and self.time % ROUND_MS < BUSY_MS_MAX):
            if due <= self.time:
                yield from self.send(self.agenda.pop(due))
            else:
                pause_ms = min(due - self.time, TICK_MS - self.time % TICK_MS)
                yield {"do": "wait", "ms": int(pause_ms)}

    def look(self, cases: set[int]) -> Task:
        asked = [(index, "status", run) for index in sorted(cases)
                 for run in self.ledgers[index].runs]
        for index in cases:
            self.ledgers[index].looks.append(Look(self.time, {}, set()))
        for (index, _, run), result in zip(asked, (yield from self.send(asked))):
            self.ledgers[index].looks[-1].statuses[run] = result["value"]
        page = {"next": 0}
        while page.get("next") is not None:
            page = yield from required(admin("dead-letters", "GET", **{"from": page["next"]}))
            for letter in page["items"]:
                key = letter["actor"]["key"]
                index, number = map(int, key.split(":")) if ":" in key else numbers_in(key)
                self.ledgers[index].looks[-1].letters.add(number)


def stuck_anew_at(ledger: Ledger, run: int) -> float:
    """When its status last named another effect to repair, such as one whose retry is too late."""
    first_named: dict[int, float] = {}
    for look in [each for each in ledger.looks if each.phase(run) == "stuck"]:
        for step in look.statuses[run]["waiting_for"]:
            if step["kind"] == "effect":
                first_named.setdefault(step["number"], look.time)
    return max(first_named.values(), default=0)


def remedies(ledger: Ledger) -> list[tuple[str, int]]:
    """The operator resumes a stuck run, and cancels and then terminates it if nothing changes.
    Commands must not race: a round has only the mildest, and none that reaches a run twice."""
    due: dict[int, list[tuple[str, int]]] = defaultdict(list)
    progress = max([each.began for each in ledger.entries]
                   + [*ledger.seen.values(), *ledger.events.values(), 0])
    for run in ledger.runs:
        changed = max(progress, stuck_anew_at(ledger, run))
        tried = [each.name for each in ledger.commands
                 if each.run == run and each.time % ROUND_MS < TICK_MS
                 and each.time // ROUND_MS > changed // ROUND_MS]
        names = ["resume", "cancel", "terminate"]
        for name in tried:
            names = names[1:] if [name] == names[:1] else names
        if ledger.phase(run) == "stuck" and names:
            due[len(names)].append((names[0], run))
    mildest = due[max(due, default=0)]
    return [(name, run) for name, run in mildest if name == "resume"
            or not any((name, above) in mildest for above in ledger.lineage(run)[1:])]
