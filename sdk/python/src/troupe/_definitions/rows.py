"""One turn's view of its actor's tables: the stored rows under the writes of its handlers.

Keys and values are in their JSON form. A read is a generator that yields its requests and gets
their results, so that plain and `async` handlers share it.
"""

import functools
import inspect
from collections import Counter
from collections.abc import Coroutine, Generator, Iterable
from typing import Any, NamedTuple, Protocol, TypeVar

from .held_rows import HeldRows, RowType

T = TypeVar("T")
Steps = Generator[dict[str, Any], dict[str, Any], T]
ABSENT: Any = object()
_PAGE_ROWS_MAX = 1000
_COUNTED_KEYS_MAX = 128


class Reader(Protocol):
    def wait(self, read: dict[str, Any]) -> dict[str, Any]: ...
    async def ask(self, read: dict[str, Any]) -> dict[str, Any]: ...


class Stale(BaseException):
    """The rows of this turn cannot be read any more. The handler runs again in another turn."""


class Range(NamedTuple):
    start: Any = None
    after: Any = None
    before: Any = None
    prefix: Any = None

    def has(self, key: Any) -> bool:
        return ((self.start is None or key >= self.start)
                and (self.after is None or key > self.after)
                and (self.before is None or key < self.before)
                and (self.prefix is None or key.startswith(self.prefix)))


class _Writes:
    def __init__(self, is_cleared: bool = False) -> None:
        self.is_cleared = is_cleared
        self.rows: dict[Any, Any] = {}  # An erased one is ABSENT.
        # A put alone would keep the fields that a later version has stored in the row.
        self.erased: set[Any] = set()


class Rows:
    def __init__(self, turn: dict[str, Any], reader: Reader | None) -> None:
        self.is_stale = False
        self.is_running = False
        self.may_write = False
        self.is_destroyed = False
        self.reads_in_flight = 0
        self._turn = turn
        self._reader = reader
        self._kept: dict[str, _Writes] = {}  # Of the handlers that have succeeded.
        self._own: dict[str, _Writes] = {}
        self._held: dict[str, HeldRows] = {}
        self._counts: dict[str, int] = {}  # Of the stored rows.
        self._is_stored: dict[tuple[str, Any], bool] = {}
        self._awaitables: list[tuple[str, Coroutine[Any, Any, Any]]] = []

    def copy(self, reader: Reader | None) -> "Rows":
        """As the next handler would see them."""
        other = Rows(self._turn, reader)
        for table, writes in self._kept.items():
            other._kept[table] = _Writes(writes.is_cleared)
            other._kept[table].rows = dict(writes.rows)
        return other

    # One handler.

    def begin(self) -> None:
        self.is_running = self.may_write = True
        self.is_destroyed = False

    def unfinished_read(self, has_returned: bool) -> str:
        """A handler that raises may leave reads behind, if it has awaited them."""
        for what, read in self._awaitables:
            state = inspect.getcoroutinestate(read)
            if state == inspect.CORO_CREATED or has_returned and state != inspect.CORO_CLOSED:
                return f"the handler has not awaited {what}"
        return ""

    def held(self, table: str, declared: RowType) -> HeldRows:
        if table not in self._held:
            self._held[table] = HeldRows(declared, functools.partial(self.change, table))
        return self._held[table]

    def store_changes(self, fields: Iterable[object]) -> None:
        """A change after a `put` may be meant only for another row or field with that object."""
        changed = [(table, key) for table, held in self._held.items()
                   for key in held.store_changes() if key in held.put_keys]
        if not changed:
            return
        uses = Counter(id(value) for held in self._held.values() for value, _ in held.rows.values())
        uses.update(map(id, fields))
        for table, key in changed:
            if uses[id(self._held[table].rows[key][0])] > 1:
                raise RuntimeError(f"{table}[{key!r:.60}] has changed since its put, and is the "
                                   "same object as another row or a field; put a copy")

    def actions(self) -> list[dict[str, Any]]:
        actions: list[dict[str, Any]] = []
        for table, writes in self._own.items():
            if writes.is_cleared:
                actions.append({"do": "clear", "table": table})
            for key, value in writes.rows.items():
                if key in writes.erased:
                    actions.append({"do": "erase", "table": table, "row": key})
                if value is not ABSENT:
                    actions.append({"do": "put", "table": table, "row": key, "value": value})
        return actions

    def keep(self) -> None:
        for table, writes in self._own.items():
            if writes.is_cleared or table not in self._kept:
                self._kept[table] = writes
            else:
                self._kept[table].rows.update(writes.rows)

    def end(self) -> None:
        self.is_running = self.may_write = False
        self._own, self._held = {}, {}
        for _, read in self._awaitables:
            if inspect.getcoroutinestate(read) == inspect.CORO_CREATED:
                read.close()
        self._awaitables.clear()

    # Writes.

    def change(self, table: str, key: Any, value: Any) -> None:
        writes = self._own.get(table) or self._own.setdefault(table, _Writes())
        writes.rows[key] = value
        if value is ABSENT:
            writes.erased.add(key)

    def clear(self, table: str) -> None:
        self._own[table] = _Writes(is_cleared=True)

    # Reads.

    def get(self, table: str, key: Any) -> Steps[Any]:
        layers, has_stored = self._layers(table)
        for rows in reversed(layers):
            if key in rows:
                return rows[key]
        if not has_stored:
            return ABSENT
        found = (yield {"do": "get", "table": table, "row": key})["rows"]
        self._is_stored[table, key] = bool(found)
        return found[0][1] if found else ABSENT

    def count(self, table: str, read_key: type) -> Steps[int]:
        written, has_stored = self._written(table)
        count = sum(value is not ABSENT for value in written.values())
        if not has_stored:
            return count
        unknown = [key for key in written if (table, key) not in self._is_stored]
        while unknown or table not in self._counts:
            keys, unknown = unknown[:_COUNTED_KEYS_MAX], unknown[_COUNTED_KEYS_MAX:]
            page = yield {"do": "count", "table": table, "rows": keys}
            found = {read_key(key) for key, in page["rows"]}
            self._is_stored.update({(table, key): key in found for key in keys})
            self._counts[table] = page["count"]
        return count + self._counts[table] - sum(self._is_stored[table, key] for key in written)

    def scan(self, table: str, read_key: type, wanted: Range, reverse: bool,
             limit: int | None) -> Steps[list[tuple[Any, Any]]]:
        written, has_more = self._written(table)
        written = {key: value for key, value in written.items() if wanted.has(key)}
        rows: list[tuple[Any, Any]] = []
        while has_more and (limit is None or len(rows) < limit):
            count = _PAGE_ROWS_MAX if limit is None else limit - len(rows) + len(written)
            page = yield {"do": "scan", "table": table, **wanted._asdict(), "reverse": reverse,
                          "limit": min(count, _PAGE_ROWS_MAX)}
            found = [(read_key(key), value) for key, value in page["rows"]]
            rows += [row for row in found if row[0] not in written]
            if has_more := page["more"]:
                wanted = wanted._replace(**{"before" if reverse else "after": found[-1][0]})
        rows += [row for row in written.items() if row[1] is not ABSENT]
        return sorted(rows, key=lambda row: row[0], reverse=reverse)[:limit]

    def run(self, steps: Steps[T]) -> T:
        try:
            read = next(steps)
            while True:
                assert self._reader
                read = steps.send(self._checked(self._reader.wait(self._addressed(read))))
        except StopIteration as returned:
            result: T = returned.value
            return result

    def start(self, what: str, steps: Steps[T]) -> Coroutine[Any, Any, T]:
        """It sees the writes so far, whenever it is awaited."""
        async def proceed(read: dict[str, Any] | None, result: Any) -> Any:
            try:
                while read:
                    assert self._reader
                    read = steps.send(self._checked(await self._reader.ask(self._addressed(read))))
            except StopIteration as returned:
                return returned.value
            return result

        try:
            awaitable = proceed(next(steps), None)
        except StopIteration as returned:
            awaitable = proceed(None, returned.value)
        self._awaitables.append((what, awaitable))
        return awaitable

    def _layers(self, table: str) -> tuple[list[dict[Any, Any]], bool]:
        """The writes, the oldest first, and whether there may be stored rows under them."""
        layers: list[dict[Any, Any]] = []
        has_stored = "stamp" in self._turn
        for writes in self._kept.get(table), self._own.get(table):
            if writes and writes.is_cleared:
                layers, has_stored = [], False
            if writes:
                layers.append(writes.rows)
        return layers, has_stored

    def _written(self, table: str) -> tuple[dict[Any, Any], bool]:
        layers, has_stored = self._layers(table)
        return {key: value for rows in layers for key, value in rows.items()}, has_stored

    def _addressed(self, read: dict[str, Any]) -> dict[str, Any]:
        if self.is_stale:
            raise Stale
        return read | {name: self._turn[name] for name in ("type", "key", "stamp")}

    def _checked(self, result: dict[str, Any]) -> dict[str, Any]:
        if "error" in result:
            raise RuntimeError(f"a table cannot be read: {result['error']}")
        if "rows" not in result:
            self.is_stale = True
            raise Stale
        return result
