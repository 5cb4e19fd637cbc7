"""Describes the data in a variable as text, to compare it with another time or a replay."""

import dataclasses
import datetime
import decimal
import enum
import functools
import pathlib
import uuid
from collections import defaultdict, deque
from collections.abc import Callable
from typing import Any

from ..._values.codecs import is_struct

_SCALARS = (float, enum.Enum, decimal.Decimal, uuid.UUID, datetime.date, datetime.time,
            datetime.timedelta, pathlib.PurePath, type(None))


@functools.lru_cache(maxsize=1024)
def _fields(cls: Any) -> list[str] | None:
    if not is_struct(cls):
        return None
    names = ([each.name for each in dataclasses.fields(cls) if each.compare]
             if dataclasses.is_dataclass(cls) else cls.model_fields)
    return [name for name in names if not name.startswith("_")]


def members(value: Any) -> dict[Any, Any] | None:
    """Of a dict, dataclass or model."""
    if isinstance(value, dict):
        return value
    names = _fields(value.__class__)
    return None if names is None else {name: getattr(value, name, None) for name in names}


def outline(value: Any, parts_max: int = 10_000) -> str:
    """Empty for an object that is not data, such as a client. The elements of a collection share
    `parts_max`. If there are more, only their number counts, which also ends a cycle."""
    if isinstance(value, (str, bytes, bytearray)):
        return f"{len(value)}{value[:64 * (parts_max + 1)]!a}"
    if isinstance(value, int):
        return hex(value)
    if isinstance(value, _SCALARS):
        return ascii(str(value))
    parts = value if isinstance(value, (list, tuple, deque, set, frozenset)) else members(value)
    if parts is None:
        return ""
    has_default = isinstance(parts, defaultdict)  # Reading it adds members.
    if len(parts) > parts_max:
        return "..." if has_default else f"{len(parts)}..."
    share = parts_max // max(len(parts), 2)
    if isinstance(parts, dict):
        pairs = [(outline(key, share), outline(each, share)) for key, each in list(parts.items())]
        texts = sorted(f"{key}:{text}" for key, text in pairs
                       if not (has_default and text in _ZEROS))
    else:
        texts = [outline(each, share) for each in list(parts)]
    return f"[{','.join(sorted(texts) if isinstance(parts, (set, frozenset)) else texts)}]"


def watch(read: Callable[[], dict[str, Any]]) -> Callable[[Any], str]:
    """The returned function names a value that has changed since, and is not part of a result."""
    before = {name: outline(value) for name, value in read().items()}

    def changed(result: Any) -> str:
        parts = result if isinstance(result, (tuple, list)) else (members(result) or {}).values()
        return next((name for name, value in read().items() if outline(value) != before.get(name)
                     and not any(value is each for each in (result, *parts))), "")

    return changed


_ZEROS = {outline(zero()) for zero in (int, float, str, list, decimal.Decimal)}
