"""The records for what a function does. A step's `check` is stored, so it must never change for
equal arguments."""

import functools
import hashlib
from datetime import date, datetime, timedelta
from typing import Any

from pydantic_core import to_json

from ..._errors import bounded
from ..._values.codecs import REQUIRED, encode_untyped, fields_of, is_struct, milliseconds, time_ms
from ..._values.defaults import reads_changing_source
from ..._values.sizes import check_size
from ..arguments import digest, shown
from ..effects import Effect
from ..steps import UNDO_CHILD, Command
from .journal import Record

SDK_LEVEL = 7  # The feature level whose records this SDK reads and writes.
NAMED_STEPS_MAX = 2000  # In one record.
_NAME_BYTES_MAX = 256
_EFFECT = "="  # Starts the check of an effect.
_DUE_MAX_MS = 253_402_300_799_999  # The end of the year 9999, as for any timer.
_SIMPLE = frozenset({str, int, bool, type(None)})


def is_positional(effect: Record) -> bool:
    """Whether it has the form that SDKs up to 0.6.0 could record. Its key depends on its number,
    its check may omit data that the function captured, and its rejection has no details."""
    return not effect.get("check", "").startswith(_EFFECT)


def check_of_arguments(step: Record) -> str:
    """Without the hash of captured data that may follow in a positional effect."""
    check: str = step.get("check", "")
    return check.partition(".")[0]


def has_same_arguments(recorded: Record, step: Record) -> bool:
    if step["do"] == "effect" and is_positional(recorded):
        return True  # What its function captured has become arguments.
    check = check_of_arguments(recorded)
    return check == check_of_arguments(step) or (
        "earlier_check" in step and check == step["earlier_check"]())


def _checks(value: Any, encoded: Any) -> Record:
    """Earlier releases took a default such as the current year for constant. A replay also accepts
    their hash, which is not recorded."""
    return {"check": digest(_canonical(value, encoded, False)),
            "earlier_check": lambda: digest(_canonical(value, encoded, True))}


def recorded_name(name: str) -> str:
    if len(whole := name.encode()) <= _NAME_BYTES_MAX:
        return name
    return f"{whole[:200].decode(errors='ignore')}~{hashlib.sha256(whole).hexdigest()[:32]}"


def effect(name: str, given: Effect) -> Record:
    record: Record = {"kind": "step", "do": "effect", "name": recorded_name(name),
                      "check": _EFFECT + given.hash_of_arguments()}
    if given.args or given.kwargs:
        text = shown(given.args, given.kwargs)
        record |= {"truncated": True} if text is None else {"shown": text}
    if limit := given.limit:
        record["limit"] = {"name": limit.name, "key": limit.key, "max": limit.max}
        if limit.per:
            record["limit"]["per_ms"] = milliseconds(limit.per)
    return record


def command(given: Command) -> Record:
    record: Record = {"kind": "step", "do": given.kind, "name": given.name, "type": given.type,
                      "key": given.key}
    if (handler := given.handler) is None:
        return record
    params = handler.message(given.args, given.kwargs)
    values = dict(zip(handler._order, given.args)) | given.kwargs
    defaults = handler.params.with_defaults({})
    changed = {name: each for name, each in params.items()
               if name not in defaults or each != defaults[name]}
    return checked(record | {"params": params}) | _checks(values, changed)


def sleep(name: str, until: timedelta | datetime, now_ms: int) -> Record:
    record: Record = {"kind": "step", "do": "sleep", "name": name}
    if isinstance(until, datetime):
        return record | {"at_ms": min(max(time_ms(until), 0), _DUE_MAX_MS)}
    return record | {"after_ms": max(min(milliseconds(until), _DUE_MAX_MS - now_ms), 0)}


def failure(error: str) -> Record:
    return {"kind": "end", "phase": "failed", "error": bounded(error)}


def undo_of_child(child: Record) -> Record:
    return {"kind": "step", "do": "child", "name": UNDO_CHILD, "type": child["type"],
            "key": child["key"], "child": child["step"]}


def undoing(error: str, children: list[int]) -> list[Record]:
    """They show the run's error, and cancel these children."""
    return [{"kind": "undo", "error": error, "steps": children[first:first + NAMED_STEPS_MAX],
             "level": SDK_LEVEL}
            for first in range(0, len(children) or 1, NAMED_STEPS_MAX)]


def giving_up(children: list[int]) -> list[Record]:
    """They stop these children, although the run does not fail."""
    return [{"kind": "give_up", "steps": children[first:first + NAMED_STEPS_MAX]}
            for first in range(0, len(children), NAMED_STEPS_MAX)]


def checked(record: Record) -> Record:
    """Raises Mismatch if the server would reject a whole request for it."""
    check_size(record, to_json(record))
    return record


@functools.lru_cache(maxsize=1024)
def _constant_defaults(cls: type, is_earlier: bool) -> dict[str, Any] | None:
    if not is_struct(cls):
        return None
    found = {}
    for field in fields_of(cls):
        default = field.factory() if field.factory else field.default
        # Two readings of the clock may be equal.
        if (default is not REQUIRED if field.factory is None
                else not isinstance(default, date) and default == field.factory()
                and (is_earlier or not reads_changing_source(field.factory))):
            found[field.name] = default
    return found


def _canonical(value: Any, encoded: Any, is_earlier: bool) -> Any:
    """`encoded` with sorted members, and without the fields of `value` that are at their defaults,
    so that a later version may add one."""
    if isinstance(encoded, float):
        return int(encoded) if encoded.is_integer() else encoded
    if isinstance(encoded, list):
        if isinstance(value, (set, frozenset)):
            return sorted((_canonical(each, encode_untyped(each), is_earlier) for each in value),
                          key=repr)
        is_parallel = isinstance(value, (list, tuple)) and len(value) == len(encoded)
        return [one if type(one) in _SIMPLE else _canonical(each, one, is_earlier)
                for each, one in zip(value if is_parallel else encoded, encoded)]
    if not isinstance(encoded, dict):
        return encoded
    defaults = _constant_defaults(value.__class__, is_earlier)
    if defaults is not None:
        members = {name: getattr(value, name, None) for name in encoded}
    else:
        members = {str(key): each for key, each in value.items()} if isinstance(value, dict) else {}
    return {name: _canonical(members.get(name), encoded[name], is_earlier)
            for name in sorted(encoded)
            if not (defaults and name in defaults and members[name] == defaults[name])}
