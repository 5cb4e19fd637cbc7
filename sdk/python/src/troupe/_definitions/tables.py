"""An actor's tables as its handlers use them: checks keys, and converts rows."""

import asyncio
from collections.abc import Coroutine
from typing import TYPE_CHECKING, Any, Generic, NoReturn, TypeVar, cast, get_args, get_origin

from pydantic_core import core_schema

from .._errors import DefinitionError
from .._values.codecs import VOID, Mismatch, Types, check_name, text
from .held_rows import HeldRows
from .rows import ABSENT, Range, Rows, Steps

K = TypeVar("K", int, str)
V = TypeVar("V")
T = TypeVar("T")
_KEY_BYTES_MAX = 1024


def is_table(hint: Any) -> bool:
    return Table in (hint, get_origin(hint))


class TableType:
    def __init__(self, name: str, hint: Any, known: Types) -> None:
        self.name = check_name(name)
        self.key, value = get_args(hint) or (None, None)
        if self.key not in (int, str):
            raise DefinitionError(f"{name}: write troupe.Table[str, T] or troupe.Table[int, T]")
        try:
            key, row = known.codec(self.key), known.codec(value, name)
        except DefinitionError as error:
            raise DefinitionError(f"{name}: {error}") from None
        if row is VOID:
            raise DefinitionError(f"{name}: only a result can have the type None")
        self.schema = {"key": key.type, "value": row.type}
        self.decode = Types(reads_retired=True).codec(value).decode
        self.detached: Table[Any, Any] = Table(self, None)
        self._check_key = key.encode
        self._encode = row.encode
        self._validate = known.validating.codec(value).decode

    def checked_key(self, key: Any) -> Any:
        try:
            self._check_key(key)
            if self.key is str and len(text(key).encode()) > _KEY_BYTES_MAX:
                raise Mismatch(f"has more than {_KEY_BYTES_MAX} bytes")
        except Mismatch as error:
            raise error.inside(f"a key of {self.name}") from None
        return key

    def encode(self, key: Any, value: Any, validates: bool = True) -> Any:
        try:
            encoded = self._encode(value)
            if validates:
                self._validate(encoded)
        except Mismatch as error:
            raise error.inside(f"{self.name}[{key!r:.60}]") from None
        return encoded


class Table(Generic[K, V]):
    """`messages: troupe.Table[int, Message]` in an actor declares ordered rows, for state that is
    too large for its fields. Reads see the handler's own writes, which commit with its other
    changes. As in a dict, a row that is changed in place after `get`, `scan` or `put` is stored
    too. An `async` handler awaits `aget`, `acount` and `ascan` instead.

    A command fails if a row has changed since its `put`, and is the same object as another row or a
    field. Nested objects may be shared. Beyond about 16 MiB for each table, the rows that the
    handler no longer refers to are released. After `c.destroy()`, a `put` fails."""

    _is_table = True

    def __init__(self, declared: TableType, rows: Rows | None) -> None:
        self._type = declared
        self._rows = rows

    @classmethod
    def __get_pydantic_core_schema__(cls, *_: object) -> core_schema.CoreSchema:
        return core_schema.is_instance_schema(Table)

    def __repr__(self) -> str:
        return f"<table {self._type.name}>"

    def __bool__(self) -> NoReturn:
        raise TypeError(f"to test whether {self._type.name} is empty, use its count")

    if not TYPE_CHECKING:  # Type checkers still reject these.
        def _not_a_dict(self, *_: object) -> NoReturn:
            raise TypeError(f"{self._type.name} is a table, not a dict; use get, which returns "
                            "None for a missing key, or put, erase, count or scan")

        __contains__ = __getitem__ = __setitem__ = __delitem__ = __iter__ = __len__ = _not_a_dict

    def put(self, key: K, value: V) -> None:
        declared, rows = self._type, self._writable()
        if rows.is_destroyed:
            raise RuntimeError(f"c.destroy() would also delete this row of {declared.name}; to "
                               "start again, use clear instead")
        encoded = declared.encode(declared.checked_key(key), value)
        rows.change(declared.name, key, encoded)
        self._held().replace(key, value, encoded)

    def erase(self, key: K) -> None:
        """Does nothing if there is no such row."""
        self._writable().change(self._type.name, self._type.checked_key(key), ABSENT)
        self._held().replace(key)

    def clear(self) -> None:
        """Erases all rows in constant time."""
        self._writable().clear(self._type.name)
        self._held().clear()

    def get(self, key: K) -> V | None:
        return self._run("get", self._get(key))

    def count(self) -> int:
        """The number of rows, without reading them."""
        return self._run("count", self._open().count(self._type.name, self._type.key))

    def scan(self, *, start: K | None = None, after: K | None = None, before: K | None = None,
             prefix: str | None = None, reverse: bool = False,
             limit: int | None = None) -> list[tuple[K, V]]:
        """The rows whose keys meet all conditions, in the order of the keys, or from the last one
        down. Only `start` is inclusive. There are fewer than `limit` only if no more match."""
        return self._run("scan", self._scan(Range(start, after, before, prefix), reverse, limit))

    def aget(self, key: K) -> Coroutine[Any, Any, V | None]:
        return self._start("aget", self._get(key))

    def acount(self) -> Coroutine[Any, Any, int]:
        return self._start("acount", self._open().count(self._type.name, self._type.key))

    def ascan(self, *, start: K | None = None, after: K | None = None, before: K | None = None,
              prefix: str | None = None, reverse: bool = False,
              limit: int | None = None) -> Coroutine[Any, Any, list[tuple[K, V]]]:
        return self._start("ascan", self._scan(Range(start, after, before, prefix), reverse, limit))

    def _get(self, key: K) -> Steps[V | None]:
        rows, held = self._open(), self._held()
        began = held.writes
        if row := held.rows.get(self._type.checked_key(key)):
            return cast(V, row[0])
        value = yield from self._fetch(rows.get(self._type.name, key))
        return None if value is ABSENT else held.read(key, value, began, rows.may_write)

    def _scan(self, wanted: Range, reverse: bool, limit: int | None) -> Steps[list[tuple[K, V]]]:
        declared = self._type
        if wanted.prefix is not None and declared.key is not str:
            raise TypeError(f"a prefix needs str keys, which {declared.name} does not have")
        if limit is not None and (type(limit) is not int or limit < 0):
            raise ValueError(f"limit must be an int from 0, not {limit!r}")
        for bound in wanted:
            if bound is not None:
                declared.checked_key(bound)
        rows, held = self._open(), self._held()
        began = held.writes
        found = yield from self._fetch(
            rows.scan(declared.name, declared.key, wanted, bool(reverse), limit))
        return [(key, held.read(key, value, began, rows.may_write)) for key, value in found]

    def _fetch(self, steps: Steps[T]) -> Steps[T]:
        rows = self._open()
        if not rows.reads_in_flight:
            self._held().trim()
        rows.reads_in_flight += 1
        try:
            return (yield from steps)
        finally:
            rows.reads_in_flight -= 1

    def _held(self) -> HeldRows:
        return self._open().held(self._type.name, self._type)

    def _run(self, method: str, steps: Steps[T]) -> T:
        rows = self._open()
        if asyncio._get_running_loop():
            raise RuntimeError(f"{self._type.name}.{method}() would block the event loop; in an "
                               f"async handler, await {self._type.name}.a{method}()")
        return rows.run(steps)

    def _start(self, method: str, steps: Steps[T]) -> Coroutine[Any, Any, T]:
        return self._open().start(f"{self._type.name}.{method}()", steps)

    def _open(self) -> Rows:
        if not (self._rows and self._rows.is_running):
            raise RuntimeError(f"the table {self._type.name} is available only while a handler "
                               "runs; from elsewhere, read it through a query")
        return self._rows

    def _writable(self) -> Rows:
        if not self._open().may_write:
            raise RuntimeError(f"a query cannot change the table {self._type.name}")
        return self._open()
