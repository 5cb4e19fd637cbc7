"""Makes the validators of a message's class take effect once.

A Python sender has run them when it made the object, and a sender of JSON has not. Nothing in a
client's message says which it was. But that does not matter if a further run changes nothing, as
when a validator lowers the case. Any other output is discarded, such as a price with tax added.
"""

import contextlib
import copy
import dataclasses
from collections import deque
from collections.abc import Callable
from typing import Any

import pydantic

from .exact import is_same
from .unstored import names_of_fields

Constructor = Callable[[dict[str, Any]], Any]


def once(validate: Constructor, restore: Constructor, is_from_python: bool) -> Constructor:
    """`validate` makes an object of its fields as the class does, and `restore` as they are."""
    def construct(sent: dict[str, Any]) -> Any:
        made = validate(_copied(sent))
        fields = {name: getattr(made, name, None) for name in sent}
        if is_same(fields, sent):
            return made
        with contextlib.suppress(Exception):
            if not is_from_python:
                again = validate(_copied(fields))
                if is_same({name: getattr(again, name, None) for name in sent}, fields):
                    return made
        return restore(sent)

    return construct


def _copied(value: Any) -> Any:
    """A validator may change its input in place. An attribute that is no field may be a lock."""
    kind = type(value)
    if kind in (str, int, float, bool):
        return value
    if kind in (list, tuple):
        return kind(map(_copied, value))
    if kind is dict:
        return {key: _copied(each) for key, each in value.items()}
    if not (isinstance(value, pydantic.BaseModel) or dataclasses.is_dataclass(kind)):
        return copy.copy(value) if isinstance(value, (set, dict, deque)) else value
    made = copy.copy(value)
    for name in names_of_fields(kind):
        object.__setattr__(made, name, _copied(getattr(value, name)))
    return made
