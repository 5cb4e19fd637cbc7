"""Finds code that is probably wrong, because a step works on copies of the workflow's variables.

A correct program may do the same, so a worker only logs a warning. The simulation fails.
"""

import contextlib
import functools
import itertools
from collections.abc import Callable, Iterator
from types import CellType, CodeType, FunctionType
from typing import Any

from ..._errors import _place, log
from ..._values.outlines import members, outline
from .snapshots import Scopes

_SAMPLES = 5


@functools.lru_cache(maxsize=1024)
def warn_once(workflow: str, problem: str) -> None:
    log.warning("in the workflow %s, %s", workflow, problem)


def _code_of(function: Any) -> CodeType | None:
    while isinstance(function, functools.partial):
        function = function.func
    return getattr(function, "__code__", None)


@functools.lru_cache(maxsize=4096)
def _uses(code: CodeType | None) -> Iterator[int]:
    return itertools.count()


def is_sampled(function: object) -> bool:
    """A worker inspects only the first attempts of each function, because that takes time."""
    return next(_uses(_code_of(function))) < _SAMPLES


class AttemptInputs:
    """An attempt's copies of its arguments and variables."""

    def __init__(self, scopes: Scopes, function: Any, args: tuple[Any, ...]) -> None:
        self._code = _code_of(function)
        self._read: Callable[[], dict[str, Any]] = lambda: scopes.variables(function) | {
            f"its argument {number}": each for number, each in enumerate(args, 1)}
        self._before = {name: outline(value) for name, value in self._read().items()}

    def lost_change(self, result: Any) -> str:
        parts = result if isinstance(result, (tuple, list)) else (members(result) or {}).values()
        for name, value in self._read().items():
            if outline(value) != self._before.get(name) and not any(
                    value is each for each in (result, *parts)):
                place = _place(self._code, self._code.co_firstlineno) if self._code else ""
                return (f"a step changes {name}, which the workflow does not see{place}; return "
                        "the new value, or change a copy")
        return ""


class UndoVariables:
    """Only the last undo step that uses a variable counts, because a loop may reuse it."""

    def __init__(self) -> None:
        self._uses: dict[int, tuple[CodeType, str, CellType, Any, Any, bool]] = {}

    def add(self, action: FunctionType, copy: Any, assigned_below: frozenset[str]) -> None:
        code = action.__code__
        for name, cell, copied in zip(code.co_freevars, action.__closure__ or (),
                                      copy.__closure__ or ()):
            if cell is not copied:
                self._uses[id(cell)] = (code, name, cell, cell.cell_contents, copied.cell_contents,
                                        name in assigned_below)

    def missed_change(self) -> str:
        for code, name, cell, original, copy, is_assigned in self._uses.values():
            with contextlib.suppress(ValueError):  # The variable was deleted.
                value = cell.cell_contents
                if (is_assigned or value is original) and _differs_for(code, copy, value):
                    return (f"an undo step sees {name} as it was at undo(), but it changes later"
                            f"{_place(code, code.co_firstlineno)}; use troupe.attempt().result, "
                            "give each step its own undo step, or pass the earlier value as an "
                            "argument")
        return ""


def _differs_for(code: CodeType, before: Any, after: Any) -> bool:
    """Code that names some members, as in `order.id`, is taken to use only those."""
    old, new = members(before) or {}, members(after) or {}
    if used := [name for name in (*code.co_names, *code.co_consts)
                if isinstance(name, str) and name in new]:
        before, after = [old.get(name) for name in used], [new[name] for name in used]
    return outline(before) != outline(after)
