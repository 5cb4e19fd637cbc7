"""Replays the runs that `troupectl workflow export` has written against the current code."""

import copy
import os
from dataclasses import dataclass
from typing import Any

from pydantic_core import from_json

from ..._app import App
from ..._definitions.workflows import WorkflowType
from ..._errors import describe
from ..._network.saved_text import decode
from ..._values.unstored import unchecked
from ..._workflow.live.function import Function
from ..._workflow.live.journal import Journal
from .loops import outside_any_loop, without_logging


@dataclass(frozen=True)
class StuckRun:
    """A run that the code could not continue, or that could not be checked."""

    type: str
    key: str
    version: int
    reason: str


def check_runs(app: App, path: str | os.PathLike[str]) -> list[StuckRun]:
    """Replays each exported run with this app's workflows, and returns those that would get stuck.
    It runs no step, and needs no cluster."""
    app.schema()
    found = []
    with open(path, "rb") as file, without_logging(), outside_any_loop():
        for number, content in enumerate(file, 1):
            try:
                line = decode(content)
            except ValueError as error:
                raise ValueError(f"{path}: {error}") from None
            if not line.strip():
                continue
            try:
                run = from_json(line)
                identity = run["type"], run["key"], run["version"]
            except (ValueError, KeyError, TypeError) as error:
                raise ValueError(f"{path}:{number}: this is not a line of `troupectl workflow "
                                 f"export`: {error}") from None
            if reason := _check(app, run):
                found.append(StuckRun(*identity, reason))
    return found


def _check(app: App, run: dict[str, Any]) -> str:
    if run.get("app") != app.name:
        return f"it belongs to the app {run.get('app')}, not to {app.name}"
    workflow = app._workflows.get(run["type"])
    if workflow is None:
        return f"the app has no workflow {run['type']}"
    if "unreadable" in run:
        return f"it cannot be checked: {run['unreadable']}"
    if "next" in run:
        return "it cannot be checked, because the export has only the first page of its journal"
    if "records" not in run and "state" not in run:
        return "it cannot be checked, because the export has no journal of a worker for it"
    replay = _replay_live if "records" in run else _replay_released
    try:
        # After `resume`, a run takes the current version if that fits its journal.
        version = app.version if run["phase"] == "stuck" else run["version"]
        earlier = run.get("earlier_version", run["version"])
        if version != earlier:
            reason, has_diverged = replay(workflow, copy.deepcopy(run), version)
            if not has_diverged:
                return reason
        return replay(workflow, run, earlier)[0]
    except Exception as error:
        return f"it cannot be checked: {describe(error)}"


def _replay_live(workflow: WorkflowType[..., Any], run: dict[str, Any],
                 version: int) -> tuple[str, bool]:
    """Also makes the deliveries that the next worker would make."""
    now_ms = max(record["time_ms"] for record in run["records"])
    journal = Journal(run["records"])
    function = Function(workflow, run["key"], version, run["seed"], journal, lambda: now_ms)
    try:
        function.replay()
        while True:
            while journal.changed:
                entry = journal.changed.popleft()
                if entry.result and entry.step is not None:
                    function.offer(entry.step)
            if not function.deliver_next():
                break
    finally:
        function.drop()
    reason = function.end["error"] if function.end and function.is_stuck else ""
    return reason, function.has_diverged


def _replay_released(workflow: WorkflowType[..., Any], run: dict[str, Any],
                     version: int) -> tuple[str, bool]:
    from ..._workflow.released.journal import read
    from ..._workflow.released.replay import Outcome, Pass

    journal = read(run["state"]["journal"])
    with unchecked():
        done = Pass(workflow, run["key"], version, journal, journal["began"]).run()
    return done.value if done.outcome is Outcome.STUCK else "", done.has_diverged
