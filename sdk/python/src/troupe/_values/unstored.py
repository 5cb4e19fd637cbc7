"""Rejects a value in an attribute that is no field of its class, and so would be lost.

Storing such an attribute would change the schema of a released app. A `cached_property` and a field
with `compare=False` declare that they are no part of the value.

A step's result often has a library's class, whose private attributes the user cannot change. It may
lose those, if reading them afterwards raises an error instead of giving a default.
"""

import contextlib
import dataclasses
import enum
import functools
from collections import deque
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from typing import Any

import pydantic

from .._errors import Mismatch

# False in a run of an earlier rule, which may have recorded such values without the attribute.
is_checked = ContextVar("troupe.is_checked", default=True)
_dropped: ContextVar[set[str] | None] = ContextVar("troupe.dropped", default=None)
_MISSING = object()
_LEVELS_MAX = 16


@contextlib.contextmanager
def unchecked() -> Iterator[None]:
    token = is_checked.set(False)
    try:
        yield
    finally:
        is_checked.reset(token)


@contextlib.contextmanager
def dropping() -> Iterator[set[str]]:
    """Accepts the loss of private attributes, and gives the names that `remove` then needs."""
    token = _dropped.set(names := set[str]())
    try:
        yield names
    finally:
        _dropped.reset(token)


def names_of_fields(cls: Any) -> set[str]:
    """The stored ones, of a model or dataclass."""
    if issubclass(cls, pydantic.BaseModel):
        return set(cls.model_fields)
    return {each.name for each in dataclasses.fields(cls) if each.init}


def remove(value: Any, names: list[str]) -> None:
    """From all objects in a value that was just loaded."""
    if isinstance(value, pydantic.BaseModel) or dataclasses.is_dataclass(type(value)):
        fields = names_of_fields(type(value))
        for holder in "__dict__", "__pydantic_private__":
            for name in set(names) - fields:
                (getattr(value, holder, None) or {}).pop(name, None)
        remove([getattr(value, name, None) for name in (*fields, "__pydantic_extra__")], names)
    elif isinstance(value, (dict, list, tuple, deque, set, frozenset)):
        for each in value.values() if isinstance(value, dict) else value:
            remove(each, names)


def is_lost(value: Any, loaded: Any, name: str) -> bool:
    """Whether the attribute would silently differ after a load."""
    found, cls = getattr(value, name, _MISSING), type(loaded)
    if found is _MISSING or _is_equivalent(found, getattr(loaded, name, _MISSING)):
        return False
    has_fallback = hasattr(cls, name) and name not in getattr(cls, "__private_attributes__", ())
    if (dropped := _dropped.get()) is None or has_fallback or not name.startswith("_"):
        return True
    if hasattr(loaded, name):
        dropped.add(name)
    return False


class Unstored:
    """The attributes of one class's objects, other than its stored `fields`."""

    def __init__(self, cls: type, fields: set[str]) -> None:
        own = dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else ()
        self._cls = cls
        self._declared = [each.name for each in own if not each.init and each.compare]
        self._declared += getattr(cls, "__private_attributes__", ())
        # Python itself sets the last one in an object of a generic class.
        self._known = fields | {each.name for each in own} | {"__orig_class__"}

    def of(self, value: Any) -> dict[str, Any]:
        names, own = self._declared, getattr(value, "__dict__", {})
        if not self._known.issuperset(own):
            names = names + [name for name in own if name not in self._known and not isinstance(
                getattr(self._cls, name, None), functools.cached_property)]
        return {name: getattr(value, name, _MISSING) for name in names} if names else {}

    def snapshot(self, value: Any) -> dict[str, Any]:
        """For `check`, which then also sees the changes that were made in place."""
        return {name: _copied(each, _LEVELS_MAX) for name, each in self.of(value).items()}

    def check(self, value: Any, load: Callable[[], Any],
              before: dict[str, Any] | None = None) -> None:
        """`load` gives the value as it would come back. An attribute may also be as `before`."""
        found = self.of(value)
        if before is not None:
            found = {name: each for name, each in found.items() if name not in before
                     or not _is_equivalent(_copied(each, _LEVELS_MAX), before[name])}
        if not found or not is_checked.get():
            return
        loaded = load()
        for name in found:
            if is_lost(value, loaded, name):
                raise Mismatch(f"would be lost, because it is not a stored field of "
                               f"{self._cls.__name__}; make it a field with a type hint, without a "
                               "leading _ or init=False, or else a property", name)


def _copied(value: Any, levels: int) -> Any:
    """Only data is copied, because a resource such as a client may not allow that."""
    if not levels:
        return None
    if isinstance(value, dict):
        return {key: _copied(each, levels - 1) for key, each in list(value.items())}
    if isinstance(value, (list, tuple, deque)):
        return [_copied(each, levels - 1) for each in list(value)]
    if isinstance(value, pydantic.BaseModel) or dataclasses.is_dataclass(type(value)):
        return _copied(getattr(value, "__dict__", None), levels)
    return value.copy() if isinstance(value, (set, bytearray)) else value


def _is_equivalent(found: Any, loaded: Any) -> bool:
    """An object without a value of its own, such as a lock, stands for any other of its class."""
    has_value = (getattr(type(found), "__eq__") is not object.__eq__
                 or isinstance(found, enum.Enum) or callable(found))
    if found is loaded or type(found) is type(loaded) and not has_value:
        return True
    try:
        return bool(found == loaded)
    except Exception:  # As with an array of NumPy.
        return False
