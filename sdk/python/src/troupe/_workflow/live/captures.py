"""Finds a replay that gives the captured values of one step to another, as a loop over a set does.

A captured value may differ without harm: a password may change, and a fix may use other variables.
So a difference alone is no divergence. But if all the values of a recorded step have moved to
another of the same name, the run would repeat work or mix up results.

A step's `check` has the hash of these values after a dot. It includes the function's bytecode,
because the same values may mean something else to other code.
"""

import hashlib
from typing import Any, NamedTuple

from ..._values.outlines import outline
from .journal import Entry, Record

_PARTS_MAX = 64  # Keeps a replay linear if each step captures a growing list.


def check_of_arguments(step: Record) -> str:
    check: str = step.get("check", "")
    return check.partition(".")[0]


class _Step(NamedTuple):
    number: int
    result_hash: int | None  # If it has completed.


class Captures:
    def __init__(self, seed: str) -> None:
        self._seed = seed
        self._left: dict[str, _Step] = {}  # The recorded checks that their steps no longer have.
        self._came: dict[str, _Step] = {}  # Those that they have instead.

    def add(self, number: int, record: Record, variables: dict[str, Any], code: bytes,
            recorded: Entry | None) -> str:
        """Extends the step's check. Returns the divergence, if there is one."""
        data = {name: text for name, value in variables.items()
                if (text := outline(value, _PARTS_MAX))}
        if not data:
            return ""
        digest = hashlib.sha256(f"{self._seed} {record['name']} {data}".encode() + code)
        check = record["check"] = f"{record.get('check', '')}.{digest.hexdigest()[:16]}"
        if recorded is None:
            moves = [(self._left.get(check), _Step(number, None))]
        elif (before := recorded.record.get("check", "")) == check:
            return ""
        else:
            result = recorded.result or {}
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
