"""The queries `status` and `steps` of a run, in the form that workflows in C++ have."""

from dataclasses import dataclass, make_dataclass
from typing import TYPE_CHECKING, Annotated, Any

from pydantic_core import to_json

from . import _journal
from ._actors import Handler
from ._context import Context
from ._errors import CodedReject
from ._journal import Entry, Journal, label
from ._values import JSON, VOID, Codec, Field, Types, or_null, same

if TYPE_CHECKING:
    from ._runs import RunActor

_PAGE_MAX = 100
_TEXT_BYTES_MAX = 4096
_Count = Annotated[int, Codec("uint32", same, int)]


@dataclass
class WorkflowWait:
    number: _Count
    kind: str
    name: str
    target: str
    due_ms: int | None


@dataclass
class WorkflowStep(WorkflowWait):
    state: str
    started_ms: int
    ended_ms: int | None
    arguments: str | None
    result: str | None
    error: str
    truncated: bool


@dataclass
class WorkflowSteps:
    input: str | None
    next: _Count | None
    steps: list[WorkflowStep]


def queries(known: Types, workflow: str, result: Codec) -> list[Handler]:
    is_nullable = result in (VOID, JSON) or "optional" in result.type
    # The journal has the result in its encoded form.
    stored = Codec({"optional": result.type} if not is_nullable
                   else "json" if result is VOID else result.type, same, same,
                   or_null(result.json_schema))
    status = make_dataclass(f"{workflow}_run_status", [
        ("phase", str), ("version", _Count), ("result", Annotated[Any, stored]), ("error", str),
        ("cancel_requested", bool), ("started_ms", int | None), ("ended_ms", int | None),
        ("steps", _Count), ("queued_signals", _Count), ("waiting_for", list[WorkflowWait])])

    def read_status(run: "RunActor", c: Context) -> Any:
        journal = _journal.read(run.journal)
        steps = journal.get("steps", [])
        waiting = journal.get("waiting", [])
        return status(run.phase, run.version, journal.get("result"), run.error,
                      "cancel" in journal, journal.get("started"),
                      journal.get("ended"), len(steps), len(journal.get("signals", ())),
                      [_wait(number, steps[number - 1]) for number in waiting[:_PAGE_MAX]])

    page = [Field("from", _Count, 1), Field("limit", _Count, _PAGE_MAX)]
    return [Handler("status", "query", read_status, known, [], known.codec(status)),
            Handler("steps", "query", _read_steps, known, page, known.codec(WorkflowSteps))]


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


def _read_steps(run: "RunActor", c: Context, **page: int) -> WorkflowSteps:
    first, limit = page["from"], page["limit"]
    if first < 1 or not 1 <= limit <= _PAGE_MAX:
        raise CodedReject("invalid_argument",
                          f"from must be at least 1, and limit from 1 to {_PAGE_MAX}")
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
