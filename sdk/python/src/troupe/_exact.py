"""Stores a value as the JSON that Pydantic makes of it, where the cluster has no type for it."""

import inspect
from typing import Any

import pydantic
from pydantic_core import to_json

from ._errors import DefinitionError, Mismatch

_CONFIG = pydantic.ConfigDict(ser_json_bytes="base64", val_json_bytes="base64",
                              ser_json_inf_nan="strings")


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


class ExactForm:
    def __init__(self, hint: Any) -> None:
        try:
            self._adapter = _adapter(hint)
            self._adapter.json_schema(mode="serialization")  # Fails for a function, for example.
        except (pydantic.PydanticUserError, TypeError) as error:
            name = inspect.formatannotation(hint)
            why = "" if isinstance(error, pydantic.PydanticSchemaGenerationError) else (
                f" ({str(error).splitlines()[0]})")
            raise DefinitionError(f"Troupe cannot store {name}; use a type that Pydantic can "
                                  f"write as JSON and read again{why}") from None

    def dump(self, value: Any) -> Any:
        try:
            return _without_unset_nulls(*(
                self._adapter.dump_python(value, mode="json", round_trip=True, by_alias=False,
                                          warnings=False, exclude_unset=is_sparse)
                for is_sparse in (False, True)))
        except (ValueError, TypeError, AttributeError) as error:
            raise Mismatch(f"{value!r:.60} has no JSON form: {error}") from None

    def load(self, encoded: Any) -> Any:
        try:
            return self._adapter.validate_json(to_json(encoded), by_name=True, by_alias=False)
        except pydantic.ValidationError as error:
            raise mismatch_of(error) from None

    def verify(self, value: Any, encoded: Any) -> None:
        loaded = self.load(encoded)
        if loaded != value:
            raise Mismatch(f"{value!r:.100} would come back as {loaded!r:.100}; use a type hint "
                           "that describes all of it")
