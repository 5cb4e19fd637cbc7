"""The queries `status` and `steps` of a run, in the form that workflows in C++ have."""

from typing import Any

from pydantic_core import to_json

from ..._definitions.workflows import PAGE_MAX, RunFields, WorkflowStep, WorkflowSteps, WorkflowWait
from ..._errors import CodedReject
from . import journal as _journal
from .journal import Entry, Journal, label

_TEXT_BYTES_MAX = 4096


def read_status(run: RunFields, status: type) -> Any:
    journal = _journal.read(run.journal)
    steps = journal.get("steps", [])
    waiting = journal.get("waiting", [])
    return status(run.phase, run.version, journal.get("result"), run.error,
                  "cancel" in journal, journal.get("started"),
                  journal.get("ended"), len(steps), len(journal.get("signals", ())),
                  [_wait(number, steps[number - 1]) for number in waiting[:PAGE_MAX]])


def _wait(number: int, entry: Entry) -> WorkflowWait:
    return WorkflowWait(number, entry["kind"], entry["name"], entry.get("to", ""), entry.get("due"))


def _text(value: Any) -> str | None:
    encoded = to_json(value)
    return None if value is None or len(encoded) > _TEXT_BYTES_MAX else encoded.decode()


def _progress(journal: Journal, number: int) -> tuple[str, int | None]:
    """A step's state, and when it ended."""
    entry, *following = journal["steps"][number - 1:number + 1]
    ended = entry.get("ended")
    if ended:
        state = ("abandoned" if entry.get("abandoned") else "uncertain" if entry.get("uncertain")
                 else "failed" if "error" in entry else "completed")
    else:
        if (entry["kind"] == "signal" and number not in journal["waiting"] and following
                and label(following[0]) == "sleep deadline"):
            ended = following[0].get("ended")
        is_unused = ended or "ended" in journal and entry["kind"] in ("sleep", "signal")
        state = "abandoned" if is_unused else "pending"
    # A signal may have arrived before its step started.
    return state, max(ended[1], entry["began"]) if ended else None


def read_steps(run: RunFields, first: int, limit: int) -> WorkflowSteps:
    if first < 1 or not 1 <= limit <= PAGE_MAX:
        raise CodedReject("invalid_argument",
                          f"from must be at least 1, and limit from 1 to {PAGE_MAX}")
    journal = _journal.read(run.journal)
    entries = journal.get("steps", [])
    steps = []
    for number, entry in enumerate(entries[first - 1:first - 1 + limit], first):
        arguments, result = _text(entry.get("args")), _text(entry.get("value"))
        state, ended_ms = _progress(journal, number)
        steps.append(WorkflowStep(
            **vars(_wait(number, entry)), state=state, started_ms=entry["began"], ended_ms=ended_ms,
            arguments=arguments, result=result, error=entry.get("error", ""),
            truncated=(arguments is None and "args" in entry
                       or result is None and entry.get("value") is not None)))
    return WorkflowSteps(_text(journal.get("input")),
                         first + limit if first + limit <= len(entries) else None, steps)
