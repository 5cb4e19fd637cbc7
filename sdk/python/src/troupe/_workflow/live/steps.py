"""The handle of a live run's step: waiting for its result, and reading that."""

import asyncio
import sys
from collections.abc import Callable, Generator
from datetime import timedelta
from typing import Any, TypeVar

from pydantic_core import from_json

from ..._errors import RunCancelled, StepFailed, StepTimeout, StepUncertain, _place
from ..._values.codecs import VOID, Codec
from ..._values.outlines import outline
from ..steps import Step
from . import call_sites, rejections
from .journal import Entry

T = TypeVar("T", covariant=True)
CANCELLED = "the run was cancelled"
AWAIT_IT = "await the step to get its result"
Watcher = Callable[[Any], object]


class LiveStep(Step[T]):
    def __init__(self, function: Any, entry: Entry, result: Codec) -> None:
        self._function = function
        self._entry = entry
        self._codec = result
        self._is_shielded = False
        self._order = 0  # Among the steps that the function has seen end.
        self._is_delivered = False  # The function may also see how it has ended.
        self._races = 0  # The watchers that need not see that.
        self._steps_at_delivery = 0
        self._steps_at_last_wait = 0
        self._is_at_most_once = False
        self._is_cancelled = False  # The run was cancelled before the delivery.
        self._has_raised = False
        self._has_won = False  # A race.
        self._was_awaited = False
        self._was_read = False
        self._watchers: list[Watcher] = []

    def __repr__(self) -> str:
        return str(self._entry)

    def __hash__(self) -> int:
        return self._entry.number

    def __bool__(self) -> bool:
        """`if step:` is correct for a variable that may also be None."""
        if self._call_site and call_sites.is_condition(*self._call_site):
            self._function.end_stuck(f"{self} is used as a condition; {AWAIT_IT}")
        self._note_test()
        return True

    def __eq__(self, other: object) -> bool:
        """Searching a list of steps and results also compares them, so this is only suspect."""
        if type(other) is LiveStep:
            return self is other
        is_colliding_key = type(other) is int and other == hash(self)
        if other is not None and not is_colliding_key and not self._was_read and outline(other, 0):
            if self._has_won:
                self._was_awaited = False  # The race has not given its result.
            self._note_test()
        return NotImplemented

    def _note_test(self) -> None:
        if not self._was_awaited and self._codec is not VOID:
            caller = sys._getframe(2)
            self._function.tested[self] = _place(caller.f_code, caller.f_lineno)

    def __await__(self) -> Generator[Any, None, T]:
        yield from self._function.wait([self])
        if self._ends_with_cancellation():
            yield from self._function.raise_cancelled(self)
        return self.result()

    async def within(self, timeout: timedelta) -> T:
        deadline = self._function.sleep("deadline", timeout)
        try:
            if await self._function.wait([self, deadline]) is deadline:
                raise StepTimeout(f"{self} took longer than {timeout}")
        finally:
            self._function.abandon(deadline)
        return await self

    def _add_undo(self, action: Any, args: tuple[Any, ...], kwargs: Any) -> None:
        self._function.add_undo(self, action, args, kwargs)

    @property
    def _state(self) -> str:
        return str(self._entry.result["state"]) if self._entry.result else "abandoned"

    @property
    def _needs_undo(self) -> bool:
        result = self._entry.result or {}
        return self._state not in ("failed", "abandoned") or bool(result.get("may_have_run"))

    def _is_repeatable(self, is_retry: bool) -> bool:
        if self._state == "failed":
            return is_retry or bool((self._entry.result or {}).get("threw"))
        return self._state == "uncertain" and self._entry.record["do"] == "effect"

    def _ends_with_cancellation(self) -> bool:
        return self._is_cancelled and self._is_delivered and (
            self._entry.record["do"] in ("sleep", "signal")
            or self._state in ("uncertain", "abandoned"))

    def _needs_only_peek(self) -> bool:
        """A failure that a race has only returned is still unread, and `resume` may repeat it."""
        return (self._races == len(self._watchers) and not self._is_cancelled
                and self._state in ("failed", "uncertain"))

    def _read(self) -> Any:
        result = self._entry.result or {}
        if "unreadable" in result:
            raise ValueError(result["unreadable"])
        return self._codec.decode(from_json(result["text"]) if "text" in result
                                  else result.get("value"))

    # `asyncio.wait` uses these, as it does those of a future.

    def done(self) -> bool:
        return self._is_delivered

    def cancelled(self) -> bool:
        return False

    def add_done_callback(self, callback: Watcher) -> None:
        if self.done():
            asyncio.get_running_loop().call_soon(callback, self)
        else:
            self._function.watch(self, callback)

    def remove_done_callback(self, callback: Watcher) -> None:
        self._function.unwatch(self, callback)

    def exception(self) -> Exception | None:
        if not self.done():
            raise asyncio.InvalidStateError(f"{self} has no result yet; await it")
        self._was_awaited = self._was_read = True
        if self._ends_with_cancellation():
            return RunCancelled(CANCELLED)
        if (error := self._error()) is not None:
            self._function.failures.note_error(error, self)
        return error

    def _error(self) -> Exception | None:
        result = self._entry.result or {}
        if self._state == "uncertain":
            return StepUncertain(f"{self} has an unknown outcome: {result['error']}")
        if self._state != "failed":
            return None
        if self._entry.rejection:
            return rejections.rebuild(result["error"], self._entry.rejection, self._function.frames)
        error = StepFailed(result["error"])
        if result.get("threw"):
            error._bug_at_step = self._steps_at_delivery
        return error

    def result(self) -> T:
        if error := self.exception():
            raise error
        try:
            value: T = self._read()
        except Exception as mismatch:
            self._function.end_stuck(f"the result of {self} does not fit: {mismatch}")
        return value
