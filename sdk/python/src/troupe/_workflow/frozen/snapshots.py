"""Copies a step's function with the workflow's variables that it uses.

The workflow goes on while its steps run, and a replay must not depend on which of them ran. So an
attempt neither sees later changes of those variables, nor changes them. Data is copied. Any other
object, such as a client or a lock, is shared, and so is whatever belongs to the outside.
"""

import contextlib
import copy
import functools
import random
from collections import deque
from collections.abc import Iterator
from types import CellType, CodeType, FunctionType
from typing import Any

from ..._values.codecs import is_struct
from .outside import Outside

Callers = dict[CodeType, dict[str, Any]]  # With their globals.
_IMMUTABLE = frozenset({str, int, float, bool, bytes, type(None)})


@functools.lru_cache(maxsize=1024)
def nested(code: CodeType) -> tuple[CodeType, ...]:
    inner = [each for each in code.co_consts if isinstance(each, CodeType)]
    return (*inner, *(deeper for each in inner for deeper in nested(each)))


def _slots(value: object) -> list[str]:
    return [name for name in getattr(value, "__dataclass_fields__", ())
            if name in getattr(value, "__slots__", ())]


def _is_data(value: object) -> bool:
    return (isinstance(value, (list, dict, set, deque, bytearray)) or type(value) is random.Random
            or is_struct(type(value)))


class Scopes:
    """The functions that a run has been seen in. Closures defined in them belong to the run."""

    def __init__(self, workflow: Any) -> None:
        self._outside = Outside(workflow)
        self._seen: set[CodeType] = set()
        self._own: dict[CodeType, set[str]] = {}  # The run's variables, for each closure.

    def note_callers(self, callers: Callers) -> None:
        for code, namespace in callers.items():
            if code not in self._seen:
                self._seen.add(code)
                self._outside.add_module(namespace)
                for inner in nested(code):
                    self._own.setdefault(inner, set()).update(code.co_cellvars)

    def _copy(self, value: Any, made: dict[int, Any]) -> Any:
        if type(value) in _IMMUTABLE:
            return value
        if id(value) in made:
            return made[id(value)]
        if isinstance(value, FunctionType):
            return self._copy_function(value, made)
        if type(value) is functools.partial:
            return functools.partial(self._copy(value.func, made), *self._copy(value.args, made),
                                     **self._copy(value.keywords, made))
        if isinstance(value, tuple):
            parts = [self._copy(each, made) for each in value]
            is_same = all(one is other for one, other in zip(parts, value))
            return value if is_same else getattr(value, "_make", tuple)(parts)
        if not _is_data(value) or value in self._outside:
            return value
        try:
            return self._copy_data(value, made)
        except TypeError:  # It is read-only.
            made[id(value)] = value
            return value

    def _copy_data(self, value: Any, made: dict[int, Any]) -> Any:
        if isinstance(value, (set, bytearray)) or type(value) is random.Random:
            return made.setdefault(id(value), copy.copy(value))
        if isinstance(value, (list, deque, dict)):
            twin: Any = made.setdefault(id(value), copy.copy(value))
            for key, each in value.items() if isinstance(value, dict) else enumerate(value):
                if type(each) not in _IMMUTABLE:
                    twin[key] = self._copy(each, made)
            return twin
        twin = made[id(value)] = copy.copy(value)
        for name in [*getattr(value, "__dict__", ()), *_slots(value)]:
            object.__setattr__(twin, name, self._copy(getattr(value, name), made))
        return twin

    def _copy_function(self, function: FunctionType, made: dict[int, Any]) -> FunctionType:
        code = function.__code__
        own = self._own.get(code)
        if own is None:
            return function
        cells, fresh = [], []
        for name, cell in zip(code.co_freevars, function.__closure__ or ()):
            if name in own and id(cell) not in made:
                made[id(cell)] = CellType()
                fresh.append(cell)
            cells.append(made.get(id(cell), cell))
        twin = made[id(function)] = FunctionType(code, function.__globals__, function.__name__,
                                                 None, tuple(cells))
        twin.__dict__.update(function.__dict__)
        twin.__defaults__ = self._copy(function.__defaults__, made)
        twin.__kwdefaults__ = self._copy(function.__kwdefaults__, made)
        for cell in fresh:
            try:
                value = cell.cell_contents
            except ValueError:  # The variable is not assigned yet.
                continue
            made[id(cell)].cell_contents = self._copy(value, made)
        return twin

    def variables(self, function: Any) -> dict[str, Any]:
        """The values that a snapshot of the function copies, by name."""
        found: dict[str, Any] = {}
        functions = [function]
        for each in functions:
            for name, value in self._bound(each):
                if type(value) not in (FunctionType, functools.partial):
                    found.setdefault(name, value)
                elif value not in functions:
                    functions.append(value)
        return found

    def copied_variables(self, function: Any) -> dict[str, Any]:
        return {name: value for name, value in self.variables(function).items()
                if not (_is_data(value) and value in self._outside)}

    def _bound(self, function: Any) -> Iterator[tuple[str, Any]]:
        if type(function) is functools.partial:
            yield from function.keywords.items()
            for number, value in enumerate(function.args, 1):
                yield f"argument {number} of partial()", value
            if type(function.func) is FunctionType:
                yield "", function.func
        elif type(function) is FunctionType:
            code = function.__code__
            if (own := self._own.get(code)) is None:
                return
            if defaults := function.__defaults__:
                yield from zip(code.co_varnames[code.co_argcount - len(defaults):], defaults)
            yield from (function.__kwdefaults__ or {}).items()
            for name, cell in zip(code.co_freevars, function.__closure__ or ()):
                if name in own:
                    with contextlib.suppress(ValueError):  # It is not assigned yet.
                        yield name, cell.cell_contents

    def snapshot(self, function: Any, args: tuple[Any, ...]) -> tuple[Any, tuple[Any, ...]]:
        if not all(type(each) in _IMMUTABLE for each in args):
            args = copy.deepcopy(args)
        return self._copy(function, {}), args
