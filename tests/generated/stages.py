"""Serves a *stage*: the process that runs programs in one language's simulator.

The stage writes an event as a line of JSON, with its `kind` and `time`, and reads one in reply
unless it is a note. So the mock service, the users and the checker exist once, for all languages.
"""

import json
import subprocess
from collections.abc import Callable
from pathlib import Path

from batches import Batch
from history import Attempt, Command, History, Note
from programs import FLOWS
from users import Task, Unavailable, Users

PLAN_ACTIONS_MAX = 16
SERVICE_MS, SLOW_SERVICE_MS = 200, 4000
FLAKY_MS = 250  # Long enough for two attempts of a handler.


class Trial:
    """Has a method for each kind of event, which returns the reply."""

    def __init__(self, history: History) -> None:
        self.history = history
        self.users = Users(self.history)
        self.tasks: dict[str, Task] = {"opening": self.users.opening(),
                                       "ending": self.users.ending()}
        self.first_attempts: dict[str, float] = {}
        self.cancellations: dict[tuple[str, str], Command] = {}

    def order(self, task: str, command: str, key: str) -> bool:
        """Makes a task of a plan's call. Returns false for a repeat."""
        is_new = task not in self.tasks
        self.tasks.setdefault(task, self.users.perform(command, key))
        return is_new

    def next(self, task: str, result: dict | None) -> dict | None:
        """Takes the result of the task's last action, and returns its next one."""
        try:
            return self.tasks[task].send(result)
        except Unavailable as error:
            return self.error(str(error))
        except StopIteration:
            return None

    def attempt(self, run: str, step: str, key: str, undone_key: str = "") -> dict:
        """The mock service."""
        history = self.history
        replies = history.statements[step].get("replies", [])
        reply = [*replies[len(history.attempts_of(run, step)):], "ok"][0]
        if reply == "ok" and "unstorable" in history.statements[step] and (
                history.now < history.fixed):
            reply = "unstorable"
        ms = SLOW_SERVICE_MS if reply == "slow" else SERVICE_MS
        history.attempts.append(
            Attempt(run, step, key, reply, history.now, history.now + ms, undone_key))
        return {"reply": reply, "ms": ms}

    def is_down(self, message: str, cluster_time: float = 0) -> bool:
        """Whether a flaky handler throws. C++ gives its entry's time, so that replicas agree."""
        now = cluster_time or self.history.now
        return now < self.first_attempts.setdefault(message, now) + FLAKY_MS

    def note(self, run: str, step: str, what: str, value: object) -> None:
        if what == "handled":
            self.handled(step)
        elif what == "wrong rows":
            self.history.wrong_rows.append((step, str(value)))
        else:
            self.history.notes.append(Note(run, step, what, value, self.history.now))
        if self.history.statements.get(step, {}).get("do") == "cancel run":
            self.cancels(run, step, what)

    def cancels(self, run: str, step: str, what: str) -> None:
        """A step that cancels a run counts as a command, so that the same rules apply to it."""
        history = self.history
        if what == "started":
            self.cancellations[run, step] = Command("cancel", history.statements[step]["run"], {},
                                                    history.now, error={"code": "outcome_unknown"})
            history.commands.append(self.cancellations[run, step])
        elif what == "ok":
            command = self.cancellations[run, step]
            command.error, command.replied = None, history.now

    def handled(self, message: str) -> None:
        """An undo call counts as an attempt, so that the rules on undoing apply to it."""
        history, now = self.history, self.history.now
        history.handled.append((message, now))
        run, _, step = message.partition(" ")
        if step.startswith("undo") and not history.attempts_of(run, step):
            reply = history.statements[step]["handler"]
            history.attempts.append(Attempt(run, step, message, reply, now, now))

    def crash(self) -> None:
        self.history.crashes.append(self.history.now)

    def error(self, text: str) -> None:
        self.history.errors.append(text)


class Stage:
    def __init__(self, language: str, command: list[str | Path], directory: Path) -> None:
        self.language = language
        self.command = command
        self.directory = directory
        self.process: subprocess.Popen | None = None

    def close(self) -> None:
        """A stage exits at the end of its input."""
        if self.process:
            self.process.communicate()
            self.process = None

    def write(self, value: object) -> None:
        print(json.dumps(value), file=self.process.stdin, flush=True)

    def begin(self, job: dict) -> None:
        self.process = self.process or subprocess.Popen(
            [*self.command, self.directory.resolve()],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.write(job)

    def answer(self, listener: Trial | Batch, kind: str, event: dict) -> None:
        reply = getattr(listener, kind)(**event)
        if kind != "note":
            self.write(reply)

    def follow(self, batch: Batch) -> str:
        """Runs its script on one node, without a plan. Returns the simulation's failure, if any."""
        self.begin({"program": batch.program, "is_script": True})
        for line in self.process.stdout:
            event = json.loads(line)
            kind, batch.now = event.pop("kind"), event.pop("time")
            if kind == "end":
                return event["report"]
            if kind == "begin":
                self.write(None)
            else:
                self.answer(batch, kind, event)
        raise RuntimeError(f"the stage {self.language} exits with {self.process.wait()}")

    def explore(self, program: dict, plan: Path | None,
                fails: Callable[[History], bool] | None = None) -> History:
        """Runs this plan, or that of the program's seed, and returns the last history. If `fails`
        is true of it, the explorer shrinks the plan, and writes generated-SEED.plan."""
        self.begin({"program": program, "keys": FLOWS, "actions": PLAN_ACTIONS_MAX,
                    "plan": str(plan or ""), "directory": str(self.directory)})
        trial = None
        for line in self.process.stdout:
            event = json.loads(line)
            kind, time = event.pop("kind"), event.pop("time")
            if kind == "begin" and trial and not fails:  # It has begun to shrink by itself.
                trial.error("the test kit has found a failure")
                self.close()
                return trial.history
            if kind == "begin":
                trial = Trial(History(program, self.language))
                self.write(None)
            elif kind == "verdict":
                # The explorer prints the timeline of a given plan unless it fails.
                self.write(fails(trial.history) if fails else bool(plan))
            elif kind == "end" and not trial:
                raise RuntimeError(event["report"])
            elif kind == "end":
                if trial.history.errors:
                    trial.error(event["report"].partition("\n")[0])
                return trial.history
            else:
                trial.history.now = time
                self.answer(trial, kind, event)
        raise RuntimeError(f"seed {program['seed']}: the stage exits with {self.process.wait()}")
