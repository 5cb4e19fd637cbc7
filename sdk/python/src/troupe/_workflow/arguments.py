"""The arguments of a step are values: this hashes and shows them.

A history of thousands of models may pass through here for every step, so the common types do not
go through a codec.
"""

import dataclasses
import enum
import functools
import hashlib
from collections import deque
from datetime import datetime, timedelta
from typing import Any

import pydantic
from pydantic_core import to_json

from .._errors import DefinitionError
from .._values.codecs import encode_untyped, is_struct

_SIMPLE = frozenset({str, int, bool, type(None)})
_COLLECTIONS = (list, dict, tuple, set, frozenset, deque)
_GENERATED = object()  # In place of a default that a factory makes.
_SHOWN_BYTES_MAX = 4096


def digest(value: Any) -> str:
    return hashlib.sha256(to_json(value)).hexdigest()[:32]


@functools.lru_cache(maxsize=1024)
def _defaults(cls: Any) -> list[tuple[str, Any]] | None:
    """The sorted fields of a model or dataclass."""
    if not is_struct(cls):
        return None
    fields = (cls.model_fields if issubclass(cls, pydantic.BaseModel)
              else {each.name: each for each in dataclasses.fields(cls) if each.init})
    return [(name, _GENERATED if callable(fields[name].default_factory) else fields[name].default)
            for name in sorted(fields)]


def canonical(value: Any) -> Any:
    """JSON that is equal for equal values. Journals store its hash, so it must never change.

    It omits a field at its literal default, and an empty collection in a field with a factory, so
    that a later version may add such fields. It calls no factory, whose value could vary."""
    kind = value.__class__
    if kind in _SIMPLE:
        return value
    if (fields := _defaults(kind)) is not None:
        extra = getattr(value, "__pydantic_extra__", None)
        members = canonical(extra) if extra else {}
        for name, default in fields:
            each = getattr(value, name)
            if default is _GENERATED and isinstance(each, _COLLECTIONS) and not each:
                continue
            if type(each) is not type(default) or each != default:
                members[name] = each if type(each) in _SIMPLE else canonical(each)
        return members
    if isinstance(value, (list, tuple, deque)):
        return list(map(canonical, value))
    if isinstance(value, (set, frozenset)):
        return sorted(map(canonical, value), key=to_json)
    if isinstance(value, dict):
        members = {key if type(key) is str else f"${to_json(canonical(key)).decode()}": each
                   for key, each in value.items()}
        return {key: canonical(members[key]) for key in sorted(members)}
    return _canonical_scalar(value)


def _canonical_scalar(value: Any) -> Any:
    if isinstance(value, enum.Enum):
        return canonical(value.value)
    if isinstance(value, (pydantic.Secret, pydantic.SecretStr, pydantic.SecretBytes)):
        return canonical(value.get_secret_value())  # Its JSON is the same for all secrets.
    if isinstance(value, float):
        return int(value) if value.is_integer() else float(value)
    if isinstance(value, datetime):
        return value.isoformat()
    if isinstance(value, timedelta):
        return [value.days, value.seconds, value.microseconds]
    try:
        return encode_untyped(value)
    except DefinitionError:
        raise TypeError(f"a step's arguments must be values, and a {type(value).__name__} is none; "
                        "let the function reach it through self, a closure or a global") from None


@functools.lru_cache(maxsize=1024)
def _adapter(cls: type) -> pydantic.TypeAdapter[Any]:
    return pydantic.TypeAdapter(cls)


def _serialised(value: Any) -> Any:
    if type(value) in _SIMPLE:
        return value
    if isinstance(value, _COLLECTIONS):
        if len(value) > _SHOWN_BYTES_MAX // 2:
            raise OverflowError
        if isinstance(value, dict):
            return {str(_serialised(key)): _serialised(each) for key, each in value.items()}
        parts = list(map(_serialised, value))
        return sorted(parts, key=repr) if isinstance(value, (set, frozenset)) else parts
    if is_struct(type(value)) or isinstance(value, datetime) and value.tzinfo is None:
        return _adapter(value.__class__).dump_python(value, mode="json", warnings=False)
    return encode_untyped(value)


def shown(args: tuple[Any, ...], kwargs: dict[str, Any]) -> str | None:
    """What their own serialisers write, which may hide a field. None if that fails or is long."""
    try:
        text = to_json(_serialised((*args, kwargs) if kwargs else args), inf_nan_mode="strings")
    except Exception:
        return None
    return text.decode() if len(text) <= _SHOWN_BYTES_MAX else None
