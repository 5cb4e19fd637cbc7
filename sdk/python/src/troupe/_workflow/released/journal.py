"""What a workflow run has recorded. It is stored as JSON text in one field of the run's actor, so
the names here are a stored format."""

import hashlib
from typing import Any, TypedDict

from pydantic_core import from_json, to_json

STEPS_MAX = 1000
# Leaves room within 1 MiB for every pending step to record that its result did not fit.
BYTES_MAX = 900 << 10

Arrival = list[int]  # The position among everything that has reached the run, and the time.


class Entry(TypedDict, total=False):
    """One step. It is pending until it has `ended`. In the request to a step's actor, it is empty
    if the replay does not need it."""

    kind: str
    name: str
    to: str  # "type/key"
    args: Any
    check: str  # Of a `w.step`: the hash of its arguments. `args` is then only for display.
    began: int
    due: int
    ended: Arrival
    place: Arrival  # After a retry: the earlier end, which still decides races.
    value: Any
    error: str
    uncertain: bool
    abandoned: bool  # A deadline that is no longer needed.
    live: bool  # A child that is a live run.
    unsent: bool  # Its message does not exist yet.
    cancelled: bool  # A child that is cancelled as soon as it has started.


class Signal(TypedDict):
    name: str
    value: Any
    arrived: Arrival


class Journal(TypedDict, total=False):
    id: str  # Differs for every start and restart, so that earlier results are ignored.
    first: dict[str, Any]  # The first input. Only after a restart.
    input: dict[str, Any]
    started: int
    began: int  # The start, or the last restart.
    ended: int
    arrivals: int
    steps: list[Entry]
    signals: list[Signal]
    waiting: list[int]
    logged: int
    wake: int  # When the run's only timer is due.
    cancel: Arrival
    parent: list[str]  # Its type, key and tag.
    result: Any


def read(stored: str) -> Journal:
    journal: Journal = from_json(stored) if stored else {}
    return journal


def arrive(journal: Journal, now_ms: int) -> Arrival:
    journal["arrivals"] += 1
    return [journal["arrivals"], now_ms]


def label(entry: Entry) -> str:
    """Such as "effect reserve" or "call hold to Seat/a1"."""
    if entry["kind"] == "child":
        return f"child {entry['to']}"
    receiver = f" to {entry['to']}" if "to" in entry else ""
    return f"{entry['kind']} {entry['name']}{receiver}".strip()


def tag_of(journal: Journal, number: int) -> str:
    return f"{journal['id']}-{number}"


def digest(*values: Any) -> str:
    """Equal for equal values, whatever the order of their members."""
    def ordered(value: Any) -> Any:
        if isinstance(value, dict):
            return {name: ordered(value[name]) for name in sorted(value)}
        return [ordered(each) for each in value] if isinstance(value, list) else value

    return hashlib.blake2b(to_json(ordered(list(values))), digest_size=16).hexdigest()
