"""The result of a step whose function has no return hint, such as a lambda. It is plain JSON where
that holds it. Any other part is stored in the exact form, with the name of its class."""

import functools
import importlib
from collections.abc import Callable
from typing import Annotated, Any

from ..._errors import DefinitionError
from ..._values.codecs import JSON, Codec, Exact, Mismatch, codec_of, each_element, each_member
from ..results import CLASS_TAG, without_reserved_key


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
        if CLASS_TAG in value:
            raise Mismatch("is a reserved key", CLASS_TAG)
        return each_member(_encode, value)
    try:
        encoded = JSON.encode(value)
    except Mismatch as not_json:
        name = f"{type(value).__module__}:{type(value).__qualname__}"
        try:
            cls, codec = _codec_of(name)
        except (AttributeError, ImportError, DefinitionError):
            raise not_json from None
        if cls is not type(value):
            raise
        return {CLASS_TAG: name, "value": without_reserved_key(codec.encode(value))}
    return without_reserved_key(encoded)


def _decoder(is_strict: bool) -> Callable[[Any], Any]:
    def decode(encoded: Any) -> Any:
        if isinstance(encoded, list):
            return each_element(decode, encoded)
        if not isinstance(encoded, dict):
            return encoded
        if CLASS_TAG in encoded:
            return _codec_of(encoded[CLASS_TAG], is_strict)[1].decode(encoded["value"])
        return each_member(decode, encoded)

    return decode


UNHINTED = Codec("json", _encode, _decoder(is_strict=False))
STRICT_UNHINTED = Codec("json", _encode, _decoder(is_strict=True))
