"""What a workflow run has recorded. It is stored as JSON text in one field of the run's actor, so
the names here are a stored format."""

from typing import Any, TypedDict

from pydantic_core import from_json, to_json

STEPS_MAX = 1000
# Leaves room within 1 MiB for every pending step to record that its result did not fit.
BYTES_MAX = 900 << 10


class Entry(TypedDict, total=False):
    """One step. It is pending until it has an `order`."""

    kind: str
    name: str
    to: str  # "type/key"
    args: Any
    began: int
    due: int
    order: int  # The position of its result among everything that has arrived.
    ended: int
    value: Any
    error: str
    uncertain: bool
    abandoned: bool
    unsent: bool  # Its message or timer does not exist yet.


class Signal(TypedDict):
    name: str
    value: Any
    order: int
    ended: int


class Journal(TypedDict, total=False):
    id: str  # Differs for every start and restart, so that earlier results are ignored.
    first: str  # The digest of the first input.
    input: dict[str, Any]
    started: int
    began: int  # The start, or the last restart.
    ended: int
    arrivals: int
    steps: list[Entry]
    signals: list[Signal]
    waiting: list[int]
    logged: int
    cancel_requested: bool
    cancel: list[int]  # The order and time of a cancellation.
    cancel_raised: bool
    parent: list[str]  # Its type, key and tag.
    result: Any


def read(stored: str) -> Journal:
    journal: Journal = from_json(stored) if stored else {}
    return journal


def tag_of(journal: Journal, number: int) -> str:
    return f"{journal['id']}-{number}"


def canonical(value: Any) -> bytes:
    """Equal for equal values, whatever the order of their members."""
    def ordered(value: Any) -> Any:
        if isinstance(value, dict):
            return {name: ordered(value[name]) for name in sorted(value)}
        return [ordered(each) for each in value] if isinstance(value, list) else value

    return to_json(ordered(value))
