"""Notices a value in an attribute that is no field of its struct, and so would be lost.

Storing such an attribute would change the schema of a released app.
"""

import dataclasses
from collections.abc import Callable
from typing import Any

import pydantic

from ._errors import Mismatch, log

LOST = "would be lost"  # Starts the problem with a field that earlier releases dropped.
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


def check_for(cls: type) -> Callable[[Any], None] | None:
    """An attribute that is private, or may be derived, can be a cache. It only gets a warning."""
    defaults = _defaults_of(cls)

    def check(value: Any) -> None:
        for name, default in list(defaults.items()):
            found = getattr(value, name, default)
            if found is default or (found == default) is True:
                continue
            if not (name.startswith("_") or hasattr(cls, "__post_init__")):
                raise Mismatch(f"{LOST}, because a field with init=False is not stored; remove "
                               "that, or add compare=False if it is a cache", name)
            defaults.pop(name, None)
            log.warning("%s.%s is not stored or sent; to keep its value, make it an ordinary "
                        "field or a property", cls.__name__, name)

    return check if defaults else None
