"""Notices a value in an attribute that is no field of its struct, and so would be lost.

Storing such an attribute would change the schema of a released app.
"""

import dataclasses
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any

import pydantic

from .._errors import Mismatch, log

is_strict = ContextVar("troupe.is_strict", default=False)  # In a simulated handler.
_PLAIN = (list, dict, set, int, float, str)


def _defaults_of(cls: Any) -> dict[str, Any]:
    """Another factory may make a resource, such as a lock."""
    if issubclass(cls, pydantic.BaseModel):
        found: dict[str, Any] = cls.__private_attributes__
    else:
        found = {each.name: each for each in dataclasses.fields(cls)
                 if not each.init and each.compare}
    return {name: each.default_factory() if each.default_factory in _PLAIN else each.default
            for name, each in found.items()
            if each.default_factory in (None, dataclasses.MISSING, *_PLAIN)}


def _equals(found: Any, default: Any) -> bool:
    try:
        return found is default or bool(found == default)
    except Exception:  # As with an array of NumPy.
        return False


def check_for(cls: type) -> Callable[[Any], None] | None:
    """It may be a cache, so only a simulation rejects it, unless it is private or derived."""
    defaults = _defaults_of(cls)
    warned: set[str] = set()

    def check(value: Any) -> None:
        for name, default in defaults.items():
            if _equals(getattr(value, name, default), default):
                continue
            if is_strict.get() and not (name.startswith("_") or hasattr(cls, "__post_init__")):
                raise Mismatch("would be lost, because a field with init=False is not stored; "
                               "remove that, or add compare=False if it is a cache", name)
            if name not in warned:
                warned.add(name)
                log.warning("%s.%s is not stored or sent; to keep its value, make it an ordinary "
                            "field or a property", cls.__name__, name)

    return check if defaults else None
