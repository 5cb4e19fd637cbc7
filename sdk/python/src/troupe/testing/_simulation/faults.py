"""The test's stubs, and the faults that wait for an attempt of a step or handler."""

from collections import defaultdict, deque
from collections.abc import Callable
from typing import Any, NamedTuple


class Fault(NamedTuple):
    """`kind` is one of a plan's effect faults, or `twice` for an attempt whose worker is lost."""

    kind: str
    amount: float = 1  # Attempts, or milliseconds.
    error: BaseException | None = None
    follows_step: bool = True  # Otherwise its attempts may be those of any steps with the name.


class Faults:
    def __init__(self) -> None:
        self.stubs: dict[str, Callable[..., Any]] = {}
        self.attempted: set[str] = set()
        self._waiting: defaultdict[str, deque[Fault]] = defaultdict(deque)
        self._lasting: dict[str, Fault | None] = {}  # By the step's key.

    def add(self, name: str, fault: Fault) -> None:
        self._waiting[name].append(fault)

    def clear(self, name: str) -> None:
        self._waiting.pop(name, None)

    def for_handler(self, name: str, kind: str) -> Fault | None:
        waiting = self._waiting.get(name)
        return waiting.popleft() if waiting and waiting[0].kind == kind else None

    def for_step(self, name: str, key: str) -> Fault | None:
        """A service does not reject a repeat of what it has done, or do what it has rejected."""
        self.attempted.add(name)
        is_first = key not in self._lasting
        fault, waiting = self._lasting.get(key), self._waiting.get(name)
        if not fault and waiting and (is_first or waiting[0].kind != "reject"):
            fault = waiting.popleft()
        rest = fault if fault and fault.kind == "reject" else None
        if fault and fault.kind in ("error", "lost", "twice") and fault.amount > 1:
            rest = fault._replace(amount=fault.amount - 1)
            if not fault.follows_step:
                self._waiting[name].appendleft(rest)
                rest = None
        self._lasting[key] = rest
        return fault
