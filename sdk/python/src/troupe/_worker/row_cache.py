"""A worker's cache of what the nodes have returned for its tables' reads. Does no I/O.

It never holds a handler's writes or objects, so the outcome of a turn cannot affect it.
docs/internals/durable.md#the-cache-of-rows has the whole argument.
"""

import threading
from collections.abc import Hashable
from dataclasses import dataclass
from typing import Any, NamedTuple

from pydantic_core import from_json, to_json

from .._definitions.rows import Reader

_Json = dict[str, Any]
_BYTES_MAX = 32 << 20
_ENTRY_BYTES_MAX = 1 << 18
_ENTRY_BYTES = 400  # Besides its key and JSON.


class RowCache:
    """Entries that are set or used join the newer half. When that is full, the older is dropped.
    Callers hold `lock`."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self._newer: dict[Hashable, tuple[Any, int]] = {}
        self._older: dict[Hashable, tuple[Any, int]] = {}
        self._newer_bytes = 0

    def get(self, key: Hashable) -> Any:
        entry = self._newer.get(key)
        if not entry and (entry := self._older.get(key)):
            self.set(key, *entry)
        return entry and entry[0]

    def set(self, key: Hashable, value: Any, size: int) -> None:
        """A value that is too large still removes the earlier one."""
        self._older.pop(key, None)
        if replaced := self._newer.pop(key, None):
            self._newer_bytes -= _ENTRY_BYTES + replaced[1]
        if size > _ENTRY_BYTES_MAX:
            return
        if self._newer_bytes + _ENTRY_BYTES + size > _BYTES_MAX // 2:
            self._older, self._newer, self._newer_bytes = self._newer, {}, 0
        self._newer[key] = value, size
        self._newer_bytes += _ENTRY_BYTES + size


@dataclass(eq=False, slots=True)
class _View:
    """Of one actor's table. Every row that is cached under this object is as it was at `stamp`."""

    stamp: str
    is_moving: bool = False  # One read has asked for the changes, and only it may set `stamp`.


class _Miss(NamedTuple):
    request: _Json
    view: _View | None = None  # Only for a row.

    def end(self) -> None:
        if self.view and "since" in self.request:
            self.view.is_moving = False


def _key_text(key: Any) -> bytes:
    """A node returns a large integer as a string."""
    text = to_json(key)
    return text if text.startswith(b'"') else b'"%b"' % text


class CachedReader:
    """The reader of one turn. The result of a `get` may have only `rows`."""

    def __init__(self, cache: RowCache, reader: Reader, lists_changes: bool,
                 is_query: bool = False) -> None:
        self._cache = cache
        self._reader = reader
        self._lists_changes = lists_changes
        self._is_query = is_query
        self._used_tables: set[str] = set()

    def wait(self, read: _Json) -> _Json:
        found = self._find(read)
        if not isinstance(found, _Miss):
            return found
        try:
            return self._store(found, self._reader.wait(found.request))
        finally:
            found.end()

    async def ask(self, read: _Json) -> _Json:
        found = self._find(read)
        if not isinstance(found, _Miss):
            return found
        try:
            return self._store(found, await self._reader.ask(found.request))
        finally:
            found.end()

    def _find(self, read: _Json) -> _Json | _Miss:
        with self._cache.lock:
            found = (self._find_row(read) if read["do"] == "get"
                     else self._cache.get(to_json(read)) or _Miss(read))
        return found if isinstance(found, _Miss) else from_json(found)

    def _find_row(self, read: _Json) -> bytes | _Miss:
        view = self._cache.get((read["type"], read["key"], read["table"])) or self._new_view(read)
        # Otherwise a slow query would keep taking the view back from the commands.
        may_move = not (self._is_query and read["table"] in self._used_tables)
        self._used_tables.add(read["table"])
        if view.stamp == read["stamp"]:
            return self._cache.get((view, _key_text(read["row"]))) or _Miss(read, view)
        if view.is_moving or not may_move:
            return _Miss(read, view)
        if not (self._lists_changes and view.stamp):
            return _Miss(read, self._new_view(read))
        view.is_moving = True
        return _Miss(read | {"do": "changes", "since": view.stamp}, view)

    def _new_view(self, read: _Json) -> _View:
        view, name = _View(read["stamp"]), (read["type"], read["key"], read["table"])
        self._cache.set(name, view, sum(map(len, name)))
        return view

    def _store(self, miss: _Miss, result: _Json) -> _Json:
        """Returns the result of the handler's own read."""
        if "rows" not in result:
            return result
        (request, view), rows = miss, result["rows"]
        with self._cache.lock:
            if not view:
                key, text = to_json(request), to_json(result)
                self._cache.set(key, text, len(key) + len(text))
            elif "since" in request:
                view = self._new_view(request) if result["more"] else view
                view.stamp = ""  # An exception, such as a RecursionError, leaves it unusable.
                for row in rows:
                    self._store_row(view, row)
                view.stamp = request["stamp"]
                return _result_of(rows[0])
            elif view.stamp == request["stamp"]:
                self._store_row(view, rows[0] if rows else [request["row"]])
        return result

    def _store_row(self, view: _View, row: list[Any]) -> None:
        key, text = _key_text(row[0]), to_json(_result_of(row))
        self._cache.set((view, key), text, len(key) + len(text))


def _result_of(row: list[Any]) -> _Json:
    """A key without a value stands for a row that does not exist."""
    return {"rows": [row] if len(row) == 2 else []}
