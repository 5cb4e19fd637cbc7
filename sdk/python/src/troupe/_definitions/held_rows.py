"""The row objects that one handler has got from a table or put into it, and may still change."""

import enum
import gc
import sys
from collections.abc import Callable
from datetime import date, timedelta
from decimal import Decimal
from typing import Any, Protocol
from uuid import UUID

from pydantic_core import to_json

# Beyond this, the rows that the handler no longer refers to are released.
_BYTES_MAX = 16 << 20
_ROW_BYTES = 400  # Besides its JSON.
_IMMUTABLE = (str, int, float, type, type(None), bytes, enum.Enum, date, timedelta, Decimal, UUID)


class RowType(Protocol):
    decode: Callable[[Any], Any]

    def encode(self, key: Any, value: Any, validates: bool = True) -> Any: ...


def _is_shared(owner: object, references_max: int) -> bool:
    """Whether anything else refers to a mutable object inside it. A weak reference would not do:
    it misses the parts of a row, and loses a change together with the object."""
    for part in gc.get_referents(owner):
        if type(part) not in (dict, list) and (isinstance(part, _IMMUTABLE) or part is tuple()):
            continue
        if sys.getrefcount(part) > references_max or _is_shared(part, references_max):
            return True
    return False


# How many references the check itself adds depends on the interpreter.
_UNSHARED = hasattr(sys, "getrefcount") and next(
    (count for count in range(1, 10) if not _is_shared([[]], count)), 0)


class HeldRows:
    def __init__(self, declared: RowType, store: Callable[[Any, Any], None]) -> None:
        # Each object with its last known JSON, which is empty if a query has read it.
        self.rows: dict[Any, tuple[Any, bytes]] = {}
        self.put_keys: set[Any] = set()
        self.writes = 0
        self._type = declared
        self._store = store
        self._replaced_at: dict[Any, int] = {}  # In `writes`.
        self._cleared_at = 0
        self._bytes_left = _BYTES_MAX

    def read(self, key: Any, encoded: Any, began: int, may_write: bool) -> Any:
        """The row's one object. A row that was replaced since the read `began` gives a copy."""
        if not isinstance(encoded, (dict, list)) or began < self.writes and began < max(
                self._cleared_at, self._replaced_at.get(key, 0)):
            return self._type.decode(encoded)
        if key in self.rows:
            return self.rows[key][0]
        value = self._type.decode(encoded)
        text = to_json(self._type.encode(key, value, False) if may_write else encoded)
        self.rows[key] = value, text if may_write else b""
        self._bytes_left -= _ROW_BYTES + len(text)
        return value

    def replace(self, key: Any, value: Any = None, encoded: Any = None) -> None:
        before = self.rows.pop(key, None)
        if not before or before[0] is not value:
            self.writes = self._replaced_at[key] = self.writes + 1
        if isinstance(encoded, (dict, list)):
            self.rows[key] = value, to_json(encoded)
            self.put_keys.add(key)

    def clear(self) -> None:
        self.rows.clear()
        self.writes = self._cleared_at = self.writes + 1

    def store_changes(self) -> list[Any]:
        """Returns their keys."""
        return [key for key in self.rows if self._store_if_changed(key)]

    def trim(self) -> None:
        """No read may be in flight, because it would miss the changes that this stores."""
        if self._bytes_left < 0 and _UNSHARED:
            for key in [key for key, row in self.rows.items()
                        if not (row[1] and _is_shared(row, _UNSHARED))]:
                self._store_if_changed(key)
                del self.rows[key]
                self.put_keys.discard(key)
            kept = sum(_ROW_BYTES + len(text) for _, text in self.rows.values())
            self._bytes_left = max(_BYTES_MAX, kept)

    def _store_if_changed(self, key: Any) -> bool:
        value, text = self.rows[key]
        if text and to_json(self._type.encode(key, value, False)) != text:
            self._store(key, self._type.encode(key, value))
            return True
        return False
