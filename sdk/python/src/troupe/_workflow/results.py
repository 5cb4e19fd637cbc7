"""How a step's result is stored: by its function's return hint, or else as plain JSON."""

import functools
import importlib
import inspect
from collections.abc import Awaitable, Callable, Coroutine
from types import FunctionType, MethodType
from typing import Annotated, Any, get_args, get_origin
from weakref import WeakKeyDictionary

from pydantic_core import from_json, to_json

from .._errors import Mismatch
from .._values import unstored
from .._values.codecs import (Codec, Exact, codec_of, each_element, each_member, is_struct,
                              return_hint)
from .._values.exact import is_same

# SDKs up to 0.6.0 could record a result without a hint as {_CLASS_TAG: "module:name", "value": …}.
_CLASS_TAG = "$troupe.class"
# A result that has lost private attributes is {_DROPPED_TAG: [their names], "value": …}.
_DROPPED_TAG = "$troupe.dropped"
IGNORED = Codec("json", lambda _: None, lambda _: None)
_hints: WeakKeyDictionary[FunctionType, Any] = WeakKeyDictionary()


def _has_tag(encoded: Any) -> bool:
    return isinstance(encoded, (dict, list)) and f'"{_CLASS_TAG}":'.encode() in to_json(encoded)


def _without_reserved_key(encoded: Any) -> Any:
    """Data from outside must not be able to make a worker import a module."""
    if _has_tag(encoded):
        raise Mismatch("is a reserved key", _CLASS_TAG)
    return encoded


def _is_wrapped(encoded: Any) -> bool:
    return isinstance(encoded, dict) and _DROPPED_TAG in encoded


def _untagged(encoded: Any) -> Any:
    if isinstance(encoded, dict):
        return (encoded["value"] if _CLASS_TAG in encoded
                else {name: _untagged(each) for name, each in encoded.items()})
    return list(map(_untagged, encoded)) if isinstance(encoded, list) else encoded


def _by_tags(encoded: Any, is_strict: bool) -> Any:
    """Gives each tagged part the class that it names."""
    if isinstance(encoded, list):
        return each_element(lambda each: _by_tags(each, is_strict), encoded)
    if not isinstance(encoded, dict):
        return encoded
    if _CLASS_TAG not in encoded:
        return each_member(lambda each: _by_tags(each, is_strict), encoded)
    module, _, path = encoded[_CLASS_TAG].partition(":")
    if module.startswith("troupe._"):  # Only the public name of such a class is stable.
        module = "troupe"
    cls = functools.reduce(getattr, path.split("."), importlib.import_module(module))
    exact: Any = Annotated[cls, Exact]
    return codec_of(exact, is_strict).decode(encoded["value"])


def hint_of(function: Callable[..., Any]) -> Any:
    """Resolving a hint such as "list[Room]" costs as much as the rest of a step."""
    plain = function.__func__ if isinstance(function, MethodType) else function
    if type(plain) is not FunctionType:
        return _resolve_hint(function)
    if plain not in _hints:
        _hints[plain] = _resolve_hint(plain)
    return _hints[plain]


def _resolve_hint(function: Callable[..., Any]) -> Any:
    if inspect.isclass(function):
        return function if is_struct(function) else Any
    is_object = not inspect.isroutine(function) and not hasattr(function, "__wrapped__")
    hint = return_hint(type(function).__call__ if is_object else function)
    return get_args(hint)[-1] if get_origin(hint) in (Awaitable, Coroutine) else hint


@functools.lru_cache(maxsize=1024)
def codec_for(hint: Any, is_strict: bool) -> Codec:
    usual = codec_of(hint, is_strict)

    def encode(value: Any) -> Any:
        if type(value) is hint and hint in (str, int, bool):  # It is its own JSON.
            return usual.encode(value)
        with unstored.dropping() as dropped:
            encoded = _without_reserved_key(usual.encode(value))
            if hint is Any:  # A member of an enum would pass for its value.
                encoded = from_json(to_json(encoded))
            if not is_same(value, usual.decode(encoded)):
                raise Mismatch(f"this {type(value).__name__} would not come back equal; give the "
                               "function a return hint that describes all of it")
        if _is_wrapped(encoded):
            raise Mismatch("is a reserved key", _DROPPED_TAG)
        return {_DROPPED_TAG: sorted(dropped), "value": encoded} if dropped else encoded

    def decode(encoded: Any) -> Any:
        if not _is_wrapped(encoded):
            return load(encoded)
        unstored.remove(value := load(encoded["value"]), encoded[_DROPPED_TAG])
        return value

    def load(encoded: Any) -> Any:
        if hint is Any and _has_tag(encoded):
            return _by_tags(encoded, is_strict)
        try:
            return usual.decode(encoded)
        except Exception:
            if not _has_tag(encoded):
                raise
        exact: Any = Annotated[hint, Exact]  # The function has gained its hint since.
        return codec_of(exact, is_strict).decode(_untagged(encoded))

    return Codec(usual.type, encode, decode)
