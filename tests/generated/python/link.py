"""The stage's end of the protocol in ../stages.py."""

import json
import os
import sys
import threading
from collections.abc import Awaitable, Callable
from typing import Any

import troupe


async def result_of(action: Awaitable) -> dict:
    try:
        return {"value": await action}
    except troupe.Error as error:
        fields = {name: value for name, value in vars(error).items() if name[0] != "_"}
        return {"message": fields.pop("message"), "error": fields}


class Link:
    lock = threading.Lock()

    def begin(self, clock: Callable[[], float]) -> None:
        self.clock = clock
        self.is_fixed = False  # Stands for a deployment that fixes the program's bugs.
        self.noted: set[str] = set()
        self.ask("begin")

    def read(self) -> Any:
        # The SDK would catch SystemExit. The simulator ends with its input too.
        return json.loads(sys.stdin.readline() or os._exit(0))

    def end(self, report: str) -> None:
        print(json.dumps({"kind": "end", "time": 0, "report": report}), flush=True)

    def write(self, kind: str, **members: object) -> None:
        # A simulation silences `print` during a replay.
        sys.stdout.write(json.dumps({"kind": kind, "time": self.clock(), **members}) + "\n")

    def ask(self, kind: str, **members: object) -> Any:
        with self.lock:
            self.write(kind, **members)
            sys.stdout.flush()
            return self.read()

    def note(self, run: str, step: str, what: str, value: object = None) -> None:
        """Leaves out what a replay repeats. A note gets no reply."""
        if (text := repr((run, step, what, value))) not in self.noted:
            self.noted.add(text)
            with self.lock:
                self.write("note", run=run, step=step, what=what, value=value)

    async def run_task(self, task: str, perform: Callable[[dict], Awaitable]) -> None:
        result = None
        while action := self.ask("next", task=task, result=result):
            result = await result_of(perform(action))


link = Link()
