"""The hash of a step's arguments. It is stored, so it must not change for equal arguments."""

import functools
import hashlib
from datetime import date
from typing import Any

from pydantic_core import to_json

from .._values import REQUIRED, encode_untyped, fields_of, is_struct

_SIMPLE = frozenset({str, int, bool, type(None)})


def digest(value: Any) -> str:
    return hashlib.sha256(to_json(value)).hexdigest()[:32]


@functools.lru_cache(maxsize=1024)
def _constant_defaults(cls: type) -> dict[str, Any] | None:
    if not is_struct(cls):
        return None
    found = {}
    for field in fields_of(cls):
        default = field.factory() if field.factory else field.default
        # Two readings of the clock may be equal.
        if (default is not REQUIRED if field.factory is None
                else not isinstance(default, date) and default == field.factory()):
            found[field.name] = default
    return found


def canonical(value: Any, encoded: Any) -> Any:
    """`encoded` with sorted members, and without the fields of `value` that are at their defaults,
    so that a later version may add one."""
    if isinstance(encoded, float):
        return int(encoded) if encoded.is_integer() else encoded
    if isinstance(encoded, list):
        if isinstance(value, (set, frozenset)):
            return sorted((canonical(each, encode_untyped(each)) for each in value), key=repr)
        is_parallel = isinstance(value, (list, tuple)) and len(value) == len(encoded)
        return [one if type(one) in _SIMPLE else canonical(each, one)
                for each, one in zip(value if is_parallel else encoded, encoded)]
    if not isinstance(encoded, dict):
        return encoded
    defaults = _constant_defaults(value.__class__)
    if defaults is not None:
        members = {name: getattr(value, name, None) for name in encoded}
    else:
        members = {str(key): each for key, each in value.items()} if isinstance(value, dict) else {}
    return {name: canonical(members.get(name), encoded[name]) for name in sorted(encoded)
            if not (defaults and name in defaults and members[name] == defaults[name])}
