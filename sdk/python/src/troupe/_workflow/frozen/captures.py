"""Finds a replay that gives the captured values of one step to another, as a loop over a set does.

A captured value may differ without harm: a password may change, and a fix may use other variables.
So a difference alone is no divergence. But if all the values of a recorded step have moved to
another of the same name, the run would repeat work or mix up results.

A step's `check` has the hash of these values after a dot. It includes the function's bytecode,
because the same values may mean something else to other code.
"""

import hashlib
from collections.abc import Callable
from types import FunctionType
from typing import Any, NamedTuple

from ..._values.outlines import outline
from ..effects import Effect
from .effects import CopyingEffect
from .snapshots import Callers, Scopes

Record = dict[str, Any]
_PARTS_MAX = 64  # Keeps a replay linear if each step captures a growing list.


class _Step(NamedTuple):
    number: int
    result_hash: int | None  # If it has completed.


class Captures:
    def __init__(self, seed: str, workflow: Any) -> None:
        self._seed = seed
        self._scopes = Scopes(workflow)
        self._left: dict[str, _Step] = {}  # The recorded checks that their steps no longer have.
        self._came: dict[str, _Step] = {}  # Those that they have instead.

    def adopt(self, effect: Effect, callers: Callable[[], Callers], is_undo: bool) -> None:
        """Lets the effect copy this run's variables."""
        assert isinstance(effect, CopyingEffect)
        effect.scopes, function = self._scopes, effect.function
        if (is_undo or not isinstance(function, FunctionType) or function.__closure__
                or function.__defaults__ or function.__kwdefaults__):
            self._scopes.note_callers(callers())

    def add(self, number: int, record: Record, function: Any, recorded: Record | None,
            result: Record) -> str:
        """Extends the step's check. Returns the divergence, if there is one."""
        variables = self._scopes.variables(function)
        code = function.__code__.co_code if isinstance(function, FunctionType) else b""
        data = {name: text for name, value in variables.items()
                if (text := outline(value, _PARTS_MAX))}
        if not data:
            return ""
        digest = hashlib.sha256(f"{self._seed} {record['name']} {data}".encode() + code)
        check = record["check"] = f"{record.get('check', '')}.{digest.hexdigest()[:16]}"
        if recorded is None:
            moves = [(self._left.get(check), _Step(number, None))]
        elif (before := recorded.get("check", "")) == check:
            return ""
        else:
            step = _Step(number, hash(result["text"]) if "text" in result else None)
            self._left[before] = self._came[check] = step
            moves = [(self._left.get(check), step)]
            if before in self._came:
                moves.append((step, self._came[before]))
        for source, target in moves:
            # Completed steps with equal results may change places.
            if source and (source.result_hash is None or source.result_hash != target.result_hash):
                return (f"step {target.number} (effect {record['name']}) now has the same "
                        f"{', '.join(data)} as step {source.number} had, as in a loop over a set")
        return ""
