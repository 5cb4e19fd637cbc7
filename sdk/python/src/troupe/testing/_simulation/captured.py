"""Describes the data that a step's function captures, to compare it with a replay."""

import contextlib
import functools
import sys
from collections import defaultdict, deque
from collections.abc import Iterator
from types import BuiltinMethodType, FunctionType, MethodType
from typing import Any, NamedTuple

from ..._errors import is_library
from .outlines import members, outline

_PARTS_MAX = 256  # Of one variable.


class Variable(NamedTuple):
    name: str
    holder: Any  # Its cell, or the function that has it bound.
    value: Any


def _bound(function: Any) -> Iterator[Variable]:
    if type(function) is functools.partial:
        numbered = {f"argument {n} of partial()": each for n, each in enumerate(function.args, 1)}
        bound = {"self": function.func, **numbered, **function.keywords}
    elif type(function) is FunctionType:
        code = function.__code__
        for name, cell in zip(code.co_freevars, function.__closure__ or ()):
            with contextlib.suppress(ValueError):  # It is not assigned yet.
                yield Variable(name, cell, cell.cell_contents)
        bound = dict(zip(reversed(code.co_varnames[:code.co_argcount]),
                         reversed(function.__defaults__ or ()))) | (function.__kwdefaults__ or {})
    else:
        is_method = type(function) in (MethodType, BuiltinMethodType)
        bound = {"self": function.__self__ if is_method else function}
    yield from (Variable(name, function, value) for name, value in bound.items())


def variables(function: Any) -> Iterator[Variable]:
    """Also those of the functions that it captures."""
    functions = [function]
    for each in functions:
        for variable in _bound(each):
            if type(variable.value) not in (FunctionType, MethodType, functools.partial):
                yield variable
            elif variable.value not in functions:
                functions.append(variable.value)


class Picture(NamedTuple):
    """An object, and its content at one time."""

    source: Any
    content: "int | dict[Any, Picture]"


def _picture(value: Any, parts_max: int) -> Picture:
    parts = value if isinstance(value, (list, tuple, deque)) else members(value)
    if not parts or len(parts) > parts_max or isinstance(parts, defaultdict):
        return Picture(value, hash(outline(value, parts_max)))
    pairs = list(parts.items() if isinstance(parts, dict) else enumerate(parts))
    share = parts_max // max(len(parts), 2)
    return Picture(value, {outline(key): _picture(each, share) for key, each in pairs})


def pictures(function: Any) -> dict[str, Picture]:
    return {name: Picture(holder, {name: _picture(value, _PARTS_MAX)})
            for name, holder, value in reversed(list(variables(function)))}


def differences(one: Picture, other: Picture, in_library: bool = False) -> Iterator[bool]:
    """For each, whether it is inside a library's object. What both share is not the run's."""
    if one.source is other.source:
        return
    if not isinstance(one.source, dict) and members(one.source) is not None:
        module = sys.modules.get(type(one.source).__module__)
        in_library |= is_library(getattr(module, "__file__", None) or "")
    if isinstance(one.content, int) or isinstance(other.content, int):
        if one.content != other.content:
            yield in_library
    elif one.content.keys() != other.content.keys():
        yield in_library
    else:
        for key, each in one.content.items():
            yield from differences(each, other.content[key], in_library)
