"""Stores a value as the JSON that Pydantic makes of it, where the cluster has no type for it."""

import contextlib
import dataclasses
import enum
import inspect
import math
from collections import OrderedDict, deque
from collections.abc import Iterator
from datetime import datetime
from typing import Any

import pydantic
from pydantic_core import to_json

from .._errors import DefinitionError, Mismatch
from . import unstored

_CONFIG = pydantic.ConfigDict(ser_json_bytes="base64", val_json_bytes="base64",
                              ser_json_inf_nan="strings")


class SortedSet(set[Any]):
    """The order of a plain set differs between processes, and so would a workflow's replays."""

    def __iter__(self) -> Iterator[Any]:
        return iter(sorted(super().__iter__(), key=repr))


class SortedFrozenSet(frozenset[Any]):
    def __iter__(self) -> Iterator[Any]:
        return iter(sorted(super().__iter__(), key=repr))


def mismatch_of(error: pydantic.ValidationError) -> Mismatch:
    first = error.errors()[0]
    return Mismatch(first["msg"], ".".join(map(str, first["loc"])))


def _adapter(hint: Any) -> pydantic.TypeAdapter[Any]:
    try:
        return pydantic.TypeAdapter(hint, config=_CONFIG)
    except pydantic.PydanticUserError as error:
        if error.code != "type-adapter-config-unused":
            raise
    return pydantic.TypeAdapter(hint)  # A class with its own configuration.


def _without_unset_nulls(whole: Any, given: Any) -> Any:
    """Other defaults are kept, because a factory or a later version may give another."""
    if isinstance(whole, dict) and isinstance(given, dict):
        return {name: _without_unset_nulls(each, given.get(name)) for name, each in whole.items()
                if each is not None or name in given}
    if isinstance(whole, list) and isinstance(given, list) and len(whole) == len(given):
        return list(map(_without_unset_nulls, whole, given))
    return whole


def _sort_sets(encoded: Any, plain: Any) -> None:
    """Their order differs between processes. `plain` is the same value with its sets."""
    if isinstance(plain, (set, frozenset)) and isinstance(encoded, list):
        encoded.sort(key=repr)
    elif isinstance(plain, dict) and isinstance(encoded, dict):
        for pair in zip(encoded.values(), plain.values()):
            _sort_sets(*pair)
    elif isinstance(plain, (list, tuple)) and isinstance(encoded, list):
        for pair in zip(encoded, plain):
            _sort_sets(*pair)


def _with_sorted_sets(value: Any) -> Any:
    """Changes a value that was just loaded."""
    if type(value) in (set, frozenset):
        return (SortedSet if type(value) is set else SortedFrozenSet)(map(_with_sorted_sets, value))
    if isinstance(value, tuple):
        return getattr(value, "_make", tuple)(map(_with_sorted_sets, value))
    if isinstance(value, (list, deque, dict)):
        for key, each in list(value.items() if isinstance(value, dict) else enumerate(value)):
            value[key] = _with_sorted_sets(each)
    elif isinstance(value, pydantic.BaseModel):
        _with_sorted_sets(value.__dict__)
    elif dataclasses.is_dataclass(value):
        for field in dataclasses.fields(value):
            object.__setattr__(value, field.name, _with_sorted_sets(getattr(value, field.name)))
    return value


def _as_stored(encoded: Any) -> Any:
    if isinstance(encoded, dict):
        return {name: _as_stored(encoded[name]) for name in sorted(encoded)}
    return list(map(_as_stored, encoded)) if isinstance(encoded, list) else encoded


def _check_nothing_is_ignored(given: Any, kept: Any) -> None:
    if isinstance(given, dict) and isinstance(kept, dict):
        # The key of a dict, such as a date, may just have another spelling.
        if ignored := [name for name in given if name not in kept and name.isidentifier()]:
            raise Mismatch("is not a field", ignored[0])
        pairs = [(name, given[name], kept[name]) for name in given if name in kept]
    elif isinstance(given, list) and isinstance(kept, list) and len(given) == len(kept):
        pairs = list(zip(range(len(given)), given, kept))
    else:
        return
    for place, one, other in pairs:
        try:
            _check_nothing_is_ignored(one, other)
        except Mismatch as error:
            raise error.inside(place) from None


def _has_same_private_attributes(one: pydantic.BaseModel, other: pydantic.BaseModel) -> bool:
    return not unstored.is_checked.get() or not any(
        unstored.is_lost(one, other, name) for name in one.__private_attributes__)


def is_same(one: Any, other: Any) -> bool:
    """`==` takes an enum member for its text, and finds no time in a repeated hour equal."""
    if isinstance(one, enum.Enum) or isinstance(other, enum.Enum):
        return one is other
    if isinstance(one, datetime) and isinstance(other, datetime):
        return one.isoformat() == other.isoformat()
    if isinstance(one, dict) and isinstance(other, dict):
        return (one.keys() == other.keys() and all(is_same(one[key], other[key]) for key in one)
                and not (isinstance(one, OrderedDict) and list(one) != list(other)))
    if type(one) is type(other):
        if isinstance(one, (list, tuple, deque)):
            return (len(one) == len(other) and all(map(is_same, one, other))
                    and getattr(one, "maxlen", None) == getattr(other, "maxlen", None))
        if isinstance(one, pydantic.BaseModel):
            names = [*type(one).model_fields, "__pydantic_extra__"]
            return (all(is_same(getattr(one, name), getattr(other, name)) for name in names)
                    and _has_same_private_attributes(one, other))
        if dataclasses.is_dataclass(one):
            return all(is_same(getattr(one, field.name), getattr(other, field.name))
                       for field in dataclasses.fields(one) if field.init or field.compare)
    if isinstance(one, float) and isinstance(other, float) and math.isnan(one):
        return math.isnan(other)
    return bool(one == other)


class ExactForm:
    def __init__(self, hint: Any) -> None:
        try:
            self._adapter = _adapter(hint)
            # This fails for a function, for example.
            self.json_schema = self._adapter.json_schema(mode="serialization", by_alias=False)
        except (pydantic.PydanticUserError, TypeError) as error:
            name = inspect.formatannotation(hint)
            why = "" if isinstance(error, pydantic.PydanticSchemaGenerationError) else (
                f" ({str(error).splitlines()[0]})")
            raise DefinitionError(f"Troupe cannot store {name}; use a type that Pydantic can "
                                  f"write as JSON and read again{why}") from None
        self._has_sets = "uniqueItems" in str(self.json_schema)
        # It has no computed fields, which are not stored. Some validators have no schema.
        with contextlib.suppress(pydantic.PydanticUserError):
            self.json_schema = self._adapter.json_schema(mode="validation", by_alias=False)

    def dump(self, value: Any, keeps_order: bool = False) -> Any:
        """Unless it `keeps_order`, members are sorted, as the cluster stores a JSON value."""
        def dumped(**how: Any) -> Any:
            return self._adapter.dump_python(value, round_trip=True, by_alias=False, warnings=False,
                                             **how)

        try:
            encoded = dumped(mode="json")
            given = dumped(mode="json", exclude_unset=True)
        except (ValueError, TypeError, AttributeError) as error:
            raise Mismatch(f"{value!r:.60} has no JSON form: {error}") from None
        if self._has_sets:
            with contextlib.suppress(TypeError):  # A set of models has no such form.
                _sort_sets(encoded, dumped())
                _sort_sets(given, dumped(exclude_unset=True))
        encoded = _without_unset_nulls(encoded, given)
        return encoded if keeps_order else _as_stored(encoded)

    def load(self, encoded: Any) -> Any:
        try:
            value = self._adapter.validate_json(to_json(encoded), by_name=True, by_alias=False)
        except pydantic.ValidationError as error:
            raise mismatch_of(error) from None
        return _with_sorted_sets(value) if self._has_sets else value

    def load_all(self, encoded: Any) -> Any:
        """Pydantic would ignore a misspelt field."""
        value = self.load(encoded)
        if isinstance(encoded, (dict, list)):
            _check_nothing_is_ignored(encoded, self.dump(value))
        return value

    def verify(self, value: Any, encoded: Any) -> None:
        loaded = self.load(encoded)
        if not is_same(value, loaded):
            raise Mismatch(f"{value!r:.100} would come back as {loaded!r:.100}; "
                           + self._advice(encoded))

    def _advice(self, encoded: Any) -> str:
        schema = str(self.json_schema)
        if "'writeOnly': True" in schema and "**********" in str(encoded):
            return ("Pydantic writes a secret as asterisks, so pass its name instead, or a plain "
                    "str if the cluster may store it")
        advice = "use a type hint that describes all of it"
        if "'anyOf': [{'$ref'" in schema:
            advice += ', and give each class of a union a tag, such as kind: Literal["paid"]'
        return advice
