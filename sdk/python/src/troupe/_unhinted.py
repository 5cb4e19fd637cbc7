"""The result of a step whose function has no return hint, such as a lambda. It is plain JSON where
that holds it. Any other part is stored in the exact form, with the name of its class."""

import contextlib
import enum
import functools
import importlib
from collections.abc import Callable
from typing import Annotated, Any

from ._errors import DefinitionError
from ._values import JSON, Codec, Exact, Mismatch, codec_of, each_element, each_member

_CLASS = "$troupe.class"
_TUPLE = "$tuple"  # Short, because a query may return thousands of rows.


def _name_of(cls: type) -> str:
    return f"{cls.__module__}:{cls.__qualname__}"


def _class_of(name: str) -> Any:
    module, _, path = name.partition(":")
    return functools.reduce(getattr, path.split("."), importlib.import_module(module))


@functools.lru_cache(maxsize=1024)
def _can_be_found(cls: type) -> bool:
    try:
        return _class_of(_name_of(cls)) is cls
    except (AttributeError, ImportError):
        return False


def _codec_of(name: str, is_strict: bool = False) -> tuple[Any, Codec]:
    cls = _class_of(name)
    hint: Any = Annotated[cls, Exact]
    return cls, codec_of(hint, is_strict)


def _encode(value: Any) -> Any:
    if isinstance(value, list):
        return each_element(_encode, value)
    if isinstance(value, dict):
        if _CLASS in value:
            raise Mismatch("is a reserved key", _CLASS)
        return each_member(_encode, value)
    try:
        return JSON.encode(value)
    except Mismatch as not_json:
        name = _name_of(type(value))
        try:
            cls, codec = _codec_of(name)
        except (AttributeError, ImportError, DefinitionError):
            raise not_json from None
        if cls is not type(value):
            raise
        return {_CLASS: name, "value": codec.encode(value)}


def _encode_strictly(value: Any) -> Any:
    """Also keeps tuples and enums, which the released engine reads as plain JSON."""
    cls = value.__class__
    if isinstance(value, list):
        return each_element(_encode_strictly, value)
    if isinstance(value, dict) and _CLASS not in value:
        members = each_member(_encode_strictly, value)
        return {_CLASS: _name_of(dict), "value": members} if _TUPLE in members else members
    if isinstance(value, tuple):
        named = {_CLASS: _name_of(cls)} if hasattr(cls, "_make") and _can_be_found(cls) else {}
        return {**named, _TUPLE: each_element(_encode_strictly, value)}
    if isinstance(value, enum.Enum) and _can_be_found(cls):
        with contextlib.suppress(DefinitionError, Mismatch):
            return {_CLASS: _name_of(cls), "value": _codec_of(_name_of(cls))[1].encode(value)}
    return _encode(value)


def _decoder(is_strict: bool) -> Callable[[Any], Any]:
    def decode(encoded: Any) -> Any:
        if isinstance(encoded, list):
            return each_element(decode, encoded)
        if not isinstance(encoded, dict):
            return encoded
        if is_strict and _TUPLE in encoded:
            parts = each_element(decode, encoded[_TUPLE])
            return _class_of(encoded[_CLASS])._make(parts) if _CLASS in encoded else tuple(parts)
        if _CLASS in encoded:
            if encoded[_CLASS] == _name_of(dict):
                return each_member(decode, encoded["value"])
            return _codec_of(encoded[_CLASS], is_strict)[1].decode(encoded["value"])
        return each_member(decode, encoded)

    return decode


UNHINTED = Codec("json", _encode, _decoder(is_strict=False))
STRICT_UNHINTED = Codec("json", _encode_strictly, _decoder(is_strict=True))
