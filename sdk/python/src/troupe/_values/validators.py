"""Makes the validators of a message's class take effect once.

A Python sender has run them when it made the object, and a sender of JSON has not. Nothing in a
client's message says which it was. But that does not matter if a further run changes nothing, as
when a validator lowers the case. Any other output is discarded, such as a price with tax added.

That rule would repeat a discount that stops at 0, so a Python sender rejects such an object.
"""

import contextlib
import copy
import dataclasses
import functools
from collections import deque
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any, TypeVar

import pydantic

from .._errors import Mismatch
from .exact import is_same
from .unstored import names_of_fields

Constructor = Callable[[dict[str, Any]], Any]
T = TypeVar("T")
is_sending = ContextVar("troupe.is_sending", default=False)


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


def sending(encode: Callable[..., T], *args: Any) -> T:
    """Calls `encode` so that it rejects an object that `once` would change."""
    token = is_sending.set(True)
    try:
        return encode(*args)
    finally:
        is_sending.reset(token)


def check_unchanged(cls: type, encoded: dict[str, Any],
                    receive: Callable[[], dict[str, Any]]) -> None:
    """`receive` gives the encoded fields of the object that the worker would make."""
    token = is_sending.set(False)  # The objects in its fields have been checked.
    try:
        received = receive()
    except Exception:  # The worker reports what a validator rejects.
        return
    finally:
        is_sending.reset(token)
    for name, each in received.items():
        if each != encoded[name]:
            raise Mismatch(f"would arrive changed, because the worker runs the validators of "
                           f"{cls.__name__} again; move the change out of the class, as in "
                           f"Annotated[{cls.__name__}, AfterValidator(…)] on the parameter", name)


@functools.lru_cache(maxsize=1024)
def has_any(cls: type) -> bool:
    """Whether making an object of this class runs the user's code."""
    return (hasattr(cls, "__post_init__") or bool(getattr(cls, "__pydantic_post_init__", None))
            or _has_function(getattr(cls, "__pydantic_core_schema__", None)))


def _has_function(schema: Any) -> bool:
    if isinstance(schema, dict):
        return "function" in schema or any(map(_has_function, schema.values()))
    return isinstance(schema, (list, tuple)) and any(map(_has_function, schema))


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
