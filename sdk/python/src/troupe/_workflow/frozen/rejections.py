"""Turns a step's Reject into an error that is both a StepFailed and of the class that was raised.

The error is always built from the journal, so a replay gets the same. A recorded name only selects
among the subclasses of Reject that exist: nothing is imported, and no constructor runs.

It is neither a Reject nor of the class's other exception bases, such as ValueError. Programs catch
those for the workflow's own errors, and rely on a step's failure reaching `except StepFailed`.
"""

import contextlib
import functools
import inspect
import json
from collections.abc import Callable, Iterable, Iterator
from types import FrameType
from typing import Any

from ..._errors import TEXT_BYTES_MAX, Reject, StepFailed

Record = dict[str, Any]
Frames = Callable[[], Iterable[FrameType]]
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


def describe(error: BaseException) -> Record:
    """Empty for Reject itself."""
    classes = [[each.__module__, each.__qualname__] for each in type(error).__mro__
               if issubclass(each, Reject) and each is not Reject]
    attributes = dict.fromkeys(vars(error), "")
    for name, value in vars(error).items():
        if name.startswith("_") and not hasattr(type(error), name[1:]):  # No property shows it.
            continue
        with contextlib.suppress(TypeError, ValueError, RecursionError):
            text = json.dumps(value, allow_nan=False, ensure_ascii=False).encode()
            if len(text) <= TEXT_BYTES_MAX and repr(json.loads(text)) == repr(value):
                attributes[name] = text.decode()
    return {"classes": classes, "attributes": attributes} if classes else {}


def rebuild(message: str, described: Record, frames: Frames) -> StepFailed:
    """`frames` gives those of the run's function."""
    for module, name in described["classes"]:
        if cls := _find(module, name, frames):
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


def _find(module: str, name: str, frames: Frames) -> type | None:
    found = [each for each in _subclasses(Reject) if each.__qualname__ == name]
    # The class may have moved, or its module may be `__main__` in only one worker.
    found = [each for each in found if each.__module__ == module] or found
    if len(found) > 1:  # A function defines it again in each call.
        for frame in frames():
            for scope in (frame.f_locals, frame.f_globals):
                if isinstance(cls := scope.get(found[0].__name__), type) and cls in found:
                    return cls
    return found[-1] if found else None
