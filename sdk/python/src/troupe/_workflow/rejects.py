"""Records an exception whose class a step lists in `rejects`, and builds it again for the workflow.

It is always built from the journal, so a replay gets the same. The record only selects among the
listed classes: nothing is imported, and no constructor runs.
"""

import contextlib
import functools
import inspect
import json
from collections.abc import Sequence
from typing import Any

_FIELDS_BYTES_MAX = 1 << 16
Classes = Sequence[type[Exception]]


def _blank(cls: Any) -> Exception:
    """Raises TypeError for a class of an extension that only its own code can create."""
    native = cls
    while not inspect.isbuiltin(native.__new__):
        native = native.__base__
    made: Exception = native.__new__(cls)
    return made


def checked(classes: Classes) -> Classes:
    if isinstance(classes, (type, set, frozenset)) or not all(
            isinstance(each, type) and issubclass(each, Exception) for each in classes):
        raise TypeError(f"rejects must be a list of exception classes, not {classes!r:.60}")
    for each in classes:
        try:
            _blank(each)
        except TypeError:
            raise TypeError(f"a {each.__name__} cannot be raised again in the workflow; list its "
                            f"base {each.__mro__[1].__name__} in rejects") from None
    return tuple(classes)


def _fields(error: BaseException) -> dict[str, Any]:
    cls = type(error)
    found = {name: getattr(error, name) for base in cls.__mro__ for name, slot in vars(base).items()
             if inspect.ismemberdescriptor(slot) and hasattr(error, name)
             and (base is not OSError or getattr(error, name) is not None)} | vars(error)
    if not inspect.isfunction(cls.__str__):  # Otherwise they may hold what the message hides.
        found["args"] = list(error.args)
    return {name: value for name, value in found.items()  # A property may show a private one.
            if not name.startswith("_") or hasattr(cls, name[1:])}


def describe(error: BaseException, classes: Classes) -> dict[str, Any]:
    """Empty if its class is not listed."""
    cls = next((each for each in type(error).__mro__ if each in classes), None)
    if cls is None:
        return {}
    attributes, size = {}, 0
    for name, value in _fields(error).items():
        with contextlib.suppress(TypeError, ValueError, RecursionError):
            text = json.dumps(value, allow_nan=False, ensure_ascii=False).encode()
            if size + len(text) <= _FIELDS_BYTES_MAX and repr(json.loads(text)) == repr(value):
                attributes[name] = text.decode()
                size += len(text)
    return {"listed": classes.index(cls), "name": cls.__qualname__, "attributes": attributes}


def rebuild(message: str, described: dict[str, Any], classes: Classes) -> Exception | None:
    """A later version may have reordered the list, or renamed the class."""
    placed = classes[described["listed"]:][:1]
    named = [each for each in (*placed, *classes) if each.__qualname__ == described["name"]]
    found: list[Any] = [*named, *placed]
    if not found:
        return None
    error = _filled(found[0], message, described["attributes"])
    with contextlib.suppress(Exception):  # Its `__str__` may need a field that was not recorded.
        if str(error) == message:
            return error
    return _filled(_with_plain_message(found[0]), message,
                   described["attributes"] | {"args": json.dumps([message])})


def _filled(cls: type, message: str, attributes: dict[str, str]) -> Exception:
    error = _blank(cls)
    BaseException.__init__(error, message)
    for name, text in attributes.items():
        with contextlib.suppress(AttributeError):  # It is read-only.
            BaseException.__setattr__(error, name, json.loads(text))
    return error


@functools.lru_cache(maxsize=256)
def _with_plain_message(cls: type) -> type:
    return type(cls.__name__, (cls,), {"__str__": Exception.__str__, "__repr__": Exception.__repr__,
                                       "__module__": cls.__module__})
