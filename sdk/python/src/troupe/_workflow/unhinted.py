"""The result of a step whose function has no return hint, such as a lambda. It is plain JSON where
that holds it. Any other part is stored in the exact form, with the name of its class."""

import functools
import importlib
from collections.abc import Callable
from typing import Annotated, Any

from .._errors import DefinitionError
from .._values.codecs import JSON, Codec, Exact, Mismatch, codec_of, each_element, each_member

_CLASS = "$troupe.class"


def _codec_of(name: str, is_strict: bool = False) -> tuple[Any, Codec]:
    module, _, path = name.partition(":")
    if module.startswith("troupe._"):  # Only the public name of such a class is stable.
        module = "troupe"
    cls = functools.reduce(getattr, path.split("."), importlib.import_module(module))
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
        name = f"{type(value).__module__}:{type(value).__qualname__}"
        try:
            cls, codec = _codec_of(name)
        except (AttributeError, ImportError, DefinitionError):
            raise not_json from None
        if cls is not type(value):
            raise
        return {_CLASS: name, "value": codec.encode(value)}


def _decoder(is_strict: bool) -> Callable[[Any], Any]:
    def decode(encoded: Any) -> Any:
        if isinstance(encoded, list):
            return each_element(decode, encoded)
        if not isinstance(encoded, dict):
            return encoded
        if _CLASS in encoded:
            return _codec_of(encoded[_CLASS], is_strict)[1].decode(encoded["value"])
        return each_member(decode, encoded)

    return decode


UNHINTED = Codec("json", _encode, _decoder(is_strict=False))
STRICT_UNHINTED = Codec("json", _encode, _decoder(is_strict=True))
