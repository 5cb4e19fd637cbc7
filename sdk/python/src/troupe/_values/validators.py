"""Makes the validators of a message's class take effect once.

A Python sender has run them when it made the object, and a sender of JSON has not. Nothing in a
call, a query, or a run's input or signal says which it was. So the worker always keeps their
output, and a Python sender rejects an object that they would change again. A mark in the message
would be no better, because any caller could set it to skip them.

Only an actor's items of the other kinds are known to come from the app, and arrive as they were
sent.
"""

import copy
import dataclasses
import functools
from collections import deque
from collections.abc import Callable, Iterable
from contextvars import ContextVar
from typing import Any, TypeVar

import pydantic

from .._errors import Mismatch
from .exact import is_same
from .unstored import names_of_fields

Constructor = Callable[[dict[str, Any]], Any]
T = TypeVar("T")
is_sending = ContextVar("troupe.is_sending", default=False)


def as_sent(validate: Constructor, restore: Constructor) -> Constructor:
    """For a message from the app, which validators may reject but not change. `validate` makes an
    object of its fields as the class does, and `restore` as they are."""
    def construct(sent: dict[str, Any]) -> Any:
        made = validate(_copied(sent))
        return made if is_same(_attributes(made, sent), sent) else restore(sent)

    return construct


def of_json(cls: type, validate: Constructor) -> Constructor:
    """For a message that may come from any client."""
    def construct(sent: dict[str, Any]) -> Any:
        if hasattr(cls, "__pydantic_validator__") and has_any(cls):
            check_nested(sent)
        return validate(sent)

    return construct


def check_nested(value: Any) -> None:
    """For a value that Pydantic is about to validate. It runs the model validators of the objects
    in it again, although they have run when those were decoded."""
    cls: type = type(value)
    if isinstance(value, (dict, list, tuple, set, frozenset, deque)):
        for each in value.values() if isinstance(value, dict) else value:
            check_nested(each)
    elif (validator := getattr(cls, "__pydantic_validator__", None)) and has_any(cls):
        try:
            again = validator.validate_python(_copied(value))
        except pydantic.ValidationError:  # The caller's own validation reports it.
            return
        names = names_of_fields(cls)
        if not is_same(_attributes(again, names), _attributes(value, names)):
            raise Mismatch(f"the validators of {cls.__name__} would change it twice, because "
                           "Pydantic runs them again inside a model or an Annotated hint; make "
                           "the change in a field's validator, or in the code that receives it")


def sending(encode: Callable[..., T], *args: Any) -> T:
    """Calls `encode` so that it rejects an object that the worker would change."""
    token = is_sending.set(True)
    try:
        return encode(*args)
    finally:
        is_sending.reset(token)


def check_unchanged(cls: type, encoded: dict[str, Any],
                    receive: Callable[[], dict[str, Any]]) -> None:
    """`receive` gives the encoded fields that the worker's validators would change. One that is
    missing in `encoded` has its default, which no validator has seen yet."""
    token = is_sending.set(False)  # The objects in its fields have been checked.
    try:
        received = receive()
    except Exception:  # The worker reports what a validator rejects.
        return
    finally:
        is_sending.reset(token)
    for name, each in received.items():
        if each != encoded.get(name, each):
            raise Mismatch(f"would arrive changed, because the worker runs the validators of "
                           f"{cls.__name__} again; make the change in the code that receives it, "
                           f"or in the parameter's hint, as in Annotated[{cls.__name__}, "
                           "AfterValidator(…)]", name)


@functools.lru_cache(maxsize=1024)
def has_any(cls: type) -> bool:
    """Whether making an object of this class runs the user's code."""
    return (hasattr(cls, "__post_init__") or bool(getattr(cls, "__pydantic_post_init__", None))
            or _has_function(getattr(cls, "__pydantic_core_schema__", None)))


def _has_function(schema: Any) -> bool:
    if isinstance(schema, dict):
        return "function" in schema or any(map(_has_function, schema.values()))
    return isinstance(schema, (list, tuple)) and any(map(_has_function, schema))


def _attributes(value: Any, names: Iterable[str]) -> dict[str, Any]:
    return {name: getattr(value, name, None) for name in names}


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
