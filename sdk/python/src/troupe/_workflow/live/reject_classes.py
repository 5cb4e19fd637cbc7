"""Reads a rejection that a journal has with its `classes`, as SDKs up to 0.6.0 could record it.

The workflow got an error that was both a StepFailed and of the class that its step had raised, so a
replay must get the same. That error is neither a Reject nor of the class's other exception bases,
such as ValueError. A recorded name only selects among the subclasses of Reject that exist: nothing
is imported, and no constructor runs.
"""

import contextlib
import functools
import inspect
import json
from collections.abc import Iterator
from typing import Any

from ..._errors import TEXT_BYTES_MAX, Reject, StepFailed
from ..rejects import Classes
from .journal import Record

_LOST = object()


class _WithChosenBases(type):
    """`except` ignores `__instancecheck__`, and tests only the method resolution order."""

    def mro(cls) -> list[type]:
        return [cls, _Rejected, StepFailed, *vars(cls)["_chosen"], *Exception.__mro__]


class _Rejected(StepFailed):
    """The user's own methods might need attributes that were not recorded."""

    __new__: Any = Exception.__new__
    __str__ = Exception.__str__
    __repr__ = Exception.__repr__
    __eq__ = Exception.__eq__
    __hash__ = Exception.__hash__

    def __init_subclass__(cls) -> None:
        """Keeps that of the user's class from running."""

    def __getattribute__(self, name: str) -> Any:
        if (value := super().__getattribute__(name)) is _LOST:
            raise AttributeError(f"the step's rejection has lost its attribute {name}, which is "
                                 f"private, or not plain JSON of up to {TEXT_BYTES_MAX} bytes")
        return value


def rebuild(message: str, described: Record, listed: Classes) -> StepFailed:
    """`listed` is the step's option `rejects`."""
    for module, name in described["classes"]:
        if cls := _find(module, name, listed):
            with contextlib.suppress(TypeError):  # Its layout differs, as OSError's does.
                return _instance(cls, message, described["attributes"])
    return _instance(Reject, message, described["attributes"])


def _instance(cls: type, message: str, attributes: dict[str, str]) -> StepFailed:
    error: StepFailed = Exception.__new__(_as_step_failed(cls))
    BaseException.__init__(error, message)
    vars(error).update({name: json.loads(text) if text else _LOST
                        for name, text in attributes.items()})
    return error


@functools.lru_cache(maxsize=256)
def _as_step_failed(cls: type) -> Any:
    chosen = [each for each in cls.__mro__ if each not in Reject.__mro__
              and (issubclass(each, Reject) or not issubclass(each, BaseException))]
    inherited = {name: inspect.getattr_static(cls, name) for name in dir(cls)
                 if not name.startswith("__") and not hasattr(_Rejected, name)}
    return _WithChosenBases("StepFailed", (_Rejected,),
                            {**inherited, "__module__": StepFailed.__module__, "_chosen": chosen})


def _subclasses(cls: type) -> Iterator[type]:
    each: type
    for each in cls.__subclasses__():
        yield each
        yield from _subclasses(each)


def _find(module: str, name: str, listed: Classes) -> type | None:
    found = [each for each in _subclasses(Reject) if each.__qualname__ == name]
    # The class may have moved, or its module may be `__main__` in only one worker.
    found = [each for each in found if each.__module__ == module] or found
    # A function may define it again in each call.
    found = [each for each in found if issubclass(each, tuple(listed))] or found
    return found[-1] if found else None
