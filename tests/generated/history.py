"""What the users of a program have observed in one trial. Independent of the rules and of the SDKs.

Times are milliseconds of the time of day. A run's key and a statement's ID identify a step.
"""

import math
from collections import defaultdict
from dataclasses import dataclass, field

from programs import SESSION, walk

RECOVERY_MS = 30_000  # Longer than any fault of a plan, with the election or lease that follows.


def waits_of(status: dict) -> set[str]:
    return {each["kind"] for each in status["waiting_for"]}


@dataclass
class Attempt:
    """A request at the mock service. After the reply "lost", it was applied but has thrown.
    After "unstorable", it was applied, but its function has returned something wrong."""

    run: str
    step: str  # "s1", or "undo s1" for its undo or cleanup step
    key: str
    reply: str
    began: float
    ended: float
    undone_key: str = ""

    @property
    def is_applied(self) -> bool:
        return self.reply in ("ok", "slow", "lost", "unstorable")


@dataclass
class Command:
    """A request of a client or an operator."""

    name: str
    key: str
    body: dict
    sent: float
    replied: float = math.inf
    error: dict | None = None  # The fields that a program can read, without the message.
    action: dict = field(default_factory=dict)  # What the stage was asked to do.
    value: object = None  # The response.
    subject: dict = field(default_factory=dict)  # What the operator had read about its target.

    @property
    def may_be_applied(self) -> bool:
        return not self.error or self.error["code"] == "outcome_unknown"


@dataclass
class Note:
    """What a workflow's code has seen. A crash may have kept that from being committed."""

    run: str
    step: str
    what: str
    value: object = None
    time: float = field(default=0, compare=False)


@dataclass
class History:
    program: dict
    language: str = ""
    now: float = 0
    attempts: list[Attempt] = field(default_factory=list)
    commands: list[Command] = field(default_factory=list)
    notes: list[Note] = field(default_factory=list)
    handled: list[tuple[str, float]] = field(default_factory=list)  # Messages' IDs, with the time.
    wrong_rows: list[tuple[str, str]] = field(default_factory=list)  # Actors, and what they read.
    listed_letters: list[dict] = field(default_factory=list)  # Those seen before the end.
    crashes: list[float] = field(default_factory=list)  # Also pauses and partitions.
    waiting: list[tuple[str, float]] = field(default_factory=list)  # Runs seen awaiting an effect.
    errors: list[str] = field(default_factory=list)  # These have ended the trial early.
    # The operator collects the remaining fields at the end.
    fixed: float = math.inf  # When the program's bugs were fixed.
    statuses: dict[str, list[dict]] = field(default_factory=dict)  # Before each repair, by run.
    uncertain: list[tuple[str, str]] = field(default_factory=list)  # Effects in the journals.
    actors: dict[str, dict] = field(default_factory=dict)
    dead_letters: list[dict] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.statements: dict[str, dict] = {}
        for flow, block in self.program["flows"].items():
            for each, around in walk(block):
                self.statements[each["id"]] = each | {"flow": flow, "around": around}
                if "undo" in each:
                    self.statements["undo " + each["id"]] = each["undo"] | {"around": ()}

    def options(self, step: str) -> dict:
        return self.statements[step].get("options", {})

    def blocks(self, step: str, kind: str) -> list[dict]:
        """The statements of this kind around the step."""
        return [each for each in self.statements[step]["around"] if each["do"] == kind]

    def is_handled(self, step: str) -> bool:
        """Whether its failure cannot stop the run."""
        return "no_wait" in self.statements[step] or any(
            not block["rethrow"] for block in self.blocks(step, "try"))

    def attempts_of(self, run: str, step: str) -> list[Attempt]:
        return self.by_step()[run, step]

    def by_step(self) -> dict[tuple[str, str], list[Attempt]]:
        steps = defaultdict(list)
        for each in self.attempts:
            steps[each.run, each.step].append(each)
        return steps

    def counts_all_attempts(self) -> bool:
        """The `retries` of `w.step` do. Those of C++ apply only after an exception."""
        return self.language != "cpp"

    def final_steps(self, run: str) -> list[Attempt]:
        """The attempts of its undo and cleanup steps."""
        return [each for each in self.attempts if each.run == run and each.step.startswith("undo")]

    def undoing(self, run: str) -> list[Attempt]:
        """Those of them that only a failure explains."""
        read = set() if self.crashes else {note.step for note in self.noted("ok", run)}
        # A rejection after an attempt with an unknown outcome is undone too.
        given_up = {note.step for note in self.noted("waits", run)} - read
        return [each for each in self.final_steps(run) if not (
            self.statements[each.step].get("cleanup") or each.step.split()[1] in given_up)]

    def noted(self, what: str, run: str = "") -> list[Note]:
        return [each for each in self.notes if each.what == what and run in ("", each.run)]

    def sent(self, *names: str, run: str = "") -> list[Command]:
        """The commands that may have been applied; with `run`, to it or to its parent."""
        return [each for each in self.commands if each.name in names and each.may_be_applied
                and (not run or each.key in (run, run.partition(".")[0]))]

    def pauses_of_all_runs(self) -> list[Command]:
        """Also those that have failed, because they may have reached some shards."""
        return [each for each in self.commands
                if each.name == "pause all" and each.subject.get("type", "job") == "job"]

    def purged(self, key: str) -> float:
        """How many items an operator may have removed from the inbox of this actor or run."""
        return sum(math.inf if each.error else each.value["count"]
                   for each in self.sent("purge") if each.key == key)

    def has_crash(self, first: float, last: float) -> bool:
        return any(first - RECOVERY_MS <= each <= last + RECOVERY_MS for each in self.crashes)

    def runs(self) -> list[str]:
        """Those that have their keys to themselves."""
        return sorted({each.key for each in self.commands if each.name == "start"}
                      | {each.run for each in self.notes if not each.run.startswith(SESSION)})

    def may_be_cancelled(self, run: str) -> bool:
        """A parent also cancels a child when it fails, or gives up on it."""
        return bool(self.sent("cancel", run=run)) or "." in run and any(
            status["cancel_requested"] or not status["phase"] for status in self.statuses[run])

    def is_disturbed(self, run: str, first: float, last: float) -> bool:
        """Whether a fault or an operator may have held up the run's steps between these times."""
        commands = self.sent("pause", "purge", "resume", "retry", "cancel effect", run=run)
        commands += self.sent("go back") + self.pauses_of_all_runs()
        return self.has_crash(first, last) or any(
            each.sent <= last and first <= each.replied + 5 * RECOVERY_MS for each in commands)

    def phase(self, run: str) -> str:
        return self.statuses[run][-1]["phase"]

    def live_runs(self) -> list[str]:
        """Those that no operator has ended by force."""
        return [run for run in self.statuses if not self.sent("terminate", "delete", run=run)]

    def restarted_flows(self, run: str) -> set[str]:
        """Those that the run has left with a restart."""
        return {self.statements[note.step]["flow"] for note in self.noted("restarts", run)}

    def has_taken_effect(self, run: str, step: str) -> bool:
        if self.statuses.get(f"{run}.{step}", [{}])[-1].get("phase") == "completed":
            return True
        return f"{run} {step}" in self.stored("ledger") or any(
            each.is_applied for each in self.attempts_of(run, step))

    def is_undone(self, run: str, undo: str) -> bool:
        if "handler" in self.statements[undo]:
            return f"{run} {undo}" in self.stored("ledger")
        return any(each.is_applied for each in self.attempts_of(run, undo))

    def is_left_applied(self, run: str, step: str) -> bool:
        """For a step with an undo or cleanup step."""
        return self.has_taken_effect(run, step) and not self.is_undone(run, "undo " + step)

    def result(self, run: str) -> list[str]:
        """A completed run's trace. If the run was deleted, the one that its code has returned."""
        returned = self.noted("returns", run)
        if not self.phase(run) and len(returned) == 1:
            return returned[0].value
        return self.statuses[run][-1]["result"] or []

    def stored(self, actor: str) -> list[str]:
        """The IDs of the calls that the actor has applied."""
        state = self.actors.get(actor, {"items": [], "removed": []})
        return state["removed"] + [item["id"] for item in state["items"]]

    def letters(self, run: str) -> list[dict]:
        """Also those that an operator has resolved."""
        return [each for each in self.dead_letters + self.listed_letters
                if run in ((each.get(role) or {}).get("key") for role in ("actor", "sender"))]

    def timeline(self) -> str:
        lines = [(each.sent, f"{each.key or 'the app'} gets {each.name} {each.body or ''} "
                  f"{each.action.get('page', '')} {each.error or ''}") for each in self.commands]
        lines += [(each.time, f"{each.run} {each.step} {each.what} {each.value or ''}")
                  for each in self.notes]
        lines += [(each.began, f"{each.run} {each.step} reaches the service: {each.reply}")
                  for each in self.attempts]
        lines += [(each, "a node or worker is unavailable")
                  for last, each in zip([0, *self.crashes], self.crashes) if each > last + 1000]
        lines += [(self.now, f"{run} is {self.phase(run) or 'absent'} {statuses[-1]['error']}")
                  for run, statuses in self.statuses.items()]
        lines.sort(key=lambda line: line[0])
        return "\n".join(f"{(time - lines[0][0]) / 1000:10.3f} s  {' '.join(text.split())}"
                         for time, text in lines)
