"""The handle of a live run's step: waiting for its result, and reading that."""

import asyncio
from collections.abc import Callable, Generator, Sequence
from datetime import timedelta
from typing import Any, NoReturn, Protocol, TypeVar

from pydantic_core import from_json

from ..._errors import (DETAILS, EarlierStepTimeout, RunCancelled, StepFailed, StepTimeout,
                        StepUncertain)
from ..._values.codecs import Codec
from .. import rejects
from ..steps import FunctionStep, UndoRequest
from . import reject_classes
from .journal import Entry, only_waits
from .receipts import Receipts, is_returned_by_wait
from .records import is_positional

T = TypeVar("T", covariant=True)
CANCELLED = "the run was cancelled"
Watcher = Callable[[Any], object]


class Owner(Protocol):
    """What a step needs from the function that has started it."""

    receipts: Receipts

    @property
    def has_rules_8(self) -> bool: ...
    @property
    def is_cancelled(self) -> bool: ...
    def wait(self, steps: "Sequence[LiveStep[Any]]", is_race: bool = False) -> Any: ...
    def watch(self, step: "LiveStep[Any]", watcher: Watcher) -> None: ...
    def unwatch(self, step: "LiveStep[Any]", watcher: Watcher) -> None: ...
    def sleep(self, name: str, until: timedelta) -> "LiveStep[None]": ...
    def abandon(self, step: "LiveStep[Any]") -> None: ...
    def cancel_step(self, step: "LiveStep[Any]") -> None: ...
    def give_up(self, awaited: object) -> None: ...
    def raise_cancelled(self, step: "LiveStep[Any]") -> Generator[Any, None, None]: ...
    def add_undo(self, step: "LiveStep[Any]", request: UndoRequest) -> None: ...
    def note_error(self, error: Exception, step: "LiveStep[Any]") -> None: ...
    def note_cancelled_child(self, entry: Entry) -> None: ...
    def end_stuck(self, problem: str) -> NoReturn: ...


class LiveStep(FunctionStep[T]):
    def __init__(self, function: Owner, entry: Entry, result: Codec) -> None:
        self._function = function
        self._entry = entry
        self._codec = result
        self._is_from_w_step = False  # Unlike an effect that undoes or cleans up.
        self._is_shielded = False
        self._order = 0  # Among the steps that the function has seen end.
        self._is_delivered = False  # The function may also see how it has ended.
        self._races = 0  # The watchers that need not see that.
        self._steps_at_delivery = 0
        self._steps_at_last_wait = 0
        self._is_at_most_once = False
        self._is_cancelled = False  # The run was cancelled before the delivery.
        self._has_raised = False
        self._rejects: rejects.Classes = ()
        self._undos = 0  # Its undo and cleanup steps.
        self._is_given_up = False  # The function has cancelled it, or has ended without it.
        self._was_read = False  # A wait has returned its value.
        self._is_awaited = False  # This and the next count only under rules 8.
        self._is_received = False  # The function has got its outcome, and may rely on it.
        self._leaves_rejection_unread = False  # A race reads only its other outcomes.
        self._watchers: list[Watcher] = []

    def __repr__(self) -> str:
        return str(self._entry)

    def __hash__(self) -> int:
        return self._entry.number

    def __await__(self) -> Generator[Any, None, T]:
        self._function.receipts.note_wait(self)
        try:
            yield from self._function.wait([self])
        except asyncio.CancelledError:
            self._function.give_up(self)
            raise
        if self._ends_with_cancellation():
            yield from self._function.raise_cancelled(self)
        return self.result()

    async def within(self, timeout: timedelta) -> T:
        self._function.receipts.note_wait(self)
        deadline = self._function.sleep("deadline", timeout)
        try:
            has_passed = await self._function.wait([self, deadline]) is deadline
            # A step that the cancellation has stopped is about to give its real outcome.
            if has_passed and not (self._function.has_rules_8 and self._is_cancelled
                                   and not deadline._is_shielded):
                if deadline._entry.is_troubled:  # It has not passed, and the run is cancelled.
                    await deadline
                kind = StepTimeout if self._function.has_rules_8 else EarlierStepTimeout
                raise kind(f"{self} took longer than {timeout}")
        except asyncio.CancelledError:
            self._function.give_up(self)
            raise
        finally:
            self._function.abandon(deadline)
        return await self

    def cancel(self) -> None:
        if not self._is_from_w_step:
            raise TypeError(f"only a step of w.step can be cancelled, and {self} is none")
        self._function.cancel_step(self)

    def _add_undo(self, request: UndoRequest) -> None:
        self._function.add_undo(self, request)

    @property
    def _is_effect(self) -> bool:
        return bool(self._entry.record["do"] == "effect")

    @property
    def _is_unwanted(self) -> bool:
        is_read = self._is_received if self._function.has_rules_8 else self._was_read
        return self._is_given_up and not is_read

    @property
    def _is_certain(self) -> bool:
        """Whether the function can know if it has taken effect."""
        return self._is_delivered and (
            self._state == "completed" or self._is_rejected and not self._needs_undo)

    @property
    def _is_troubled(self) -> bool:
        """Under rules 8, whether its outcome must not pass for a value or a rejection."""
        return self._entry.is_troubled or (
            self._entry.record["do"] == "child" and self._state == "abandoned")

    @property
    def _is_rejected(self) -> bool:
        return self._state == "failed" and not (self._entry.result or {}).get("threw")

    @property
    def _state(self) -> str:
        return str(self._entry.result["state"]) if self._entry.result else "abandoned"

    @property
    def _needs_undo(self) -> bool:
        result = self._entry.result or {}
        return self._state not in ("failed", "abandoned") or bool(result.get("may_have_run"))

    def _reports(self, flag: str) -> bool:
        """Whether a child's result has this member."""
        return bool((self._entry.result or {}).get(flag))

    def _is_repeatable(self, is_retry: bool) -> bool:
        if self._is_given_up:
            return False
        if self._state == "failed":
            return is_retry or not self._is_rejected
        return self._state == "uncertain" and self._is_effect

    def _ends_with_cancellation(self) -> bool:
        if not self._is_delivered:
            return False
        return self._is_troubled and self._function.is_cancelled or self._is_cancelled and (
            only_waits(self._entry.record) or self._state in ("uncertain", "abandoned"))

    def _needs_only_peek(self) -> bool:
        """A failure that a race has only returned is still unread, and `resume` may repeat it."""
        if self._leaves_rejection_unread:
            return self._is_rejected
        return (self._races == len(self._watchers) and not self._is_cancelled
                and not (self._is_troubled and self._function.is_cancelled)
                and self._state in ("failed", "uncertain"))

    def _read(self) -> Any:
        result = self._entry.result or {}
        if "unreadable" in result:
            raise ValueError(result["unreadable"])
        encoded = from_json(result["text"]) if "text" in result else result.get("value")
        return self._codec.decode(encoded)

    # `asyncio.wait` uses these, as it does those of a future.

    def done(self) -> bool:
        if self._is_delivered and is_returned_by_wait():
            self._function.receipts.note_read(self, self._cancellation())
        return self._is_delivered

    def cancelled(self) -> bool:
        return False

    def add_done_callback(self, callback: Watcher) -> None:
        self._function.receipts.note_wait(self)
        if self.done():
            asyncio.get_running_loop().call_soon(callback, self)
        else:
            self._function.watch(self, callback)

    def remove_done_callback(self, callback: Watcher) -> None:
        self._function.unwatch(self, callback)

    def exception(self) -> Exception | None:
        if not self.done():
            raise asyncio.InvalidStateError(f"{self} has no result yet; await it")
        if (error := self._cancellation()) is None:
            if self._is_cancelled and self._entry.record["do"] == "child":
                self._function.note_cancelled_child(self._entry)
            if (error := self._error()) is not None:
                self._function.note_error(error, self)
        self._function.receipts.note_read(self, error)
        return error

    def _cancellation(self) -> Exception | None:
        return RunCancelled(CANCELLED) if self._ends_with_cancellation() else None

    def _error(self) -> Exception | None:
        result = self._entry.result or {}
        if self._state == "uncertain" or self._is_troubled:
            summary, _, details = result.get("error", "it was stopped").partition(DETAILS)
            uncertain = StepUncertain(f"{self} has an unknown outcome: {summary}")
            uncertain._details = details
            return uncertain
        if self._state == "abandoned" and self._is_given_up:
            return StepFailed(f"{self} was cancelled before it began")
        if self._state == "abandoned" and self._is_effect:
            return StepFailed(f"{self} was stopped before it began")
        if self._state != "failed":
            return None
        message, described = result["error"], self._entry.rejection or {}
        if self._is_effect and not is_positional(self._entry.record):
            message = message.rsplit(DETAILS, 1)[0]
        if "classes" in described:
            return reject_classes.rebuild(message, described, self._rejects)
        if described and (listed := rejects.rebuild(message, described, self._rejects)) is not None:
            return listed
        error = StepFailed(message)
        if result.get("threw"):
            error._bug_at_step = self._steps_at_delivery
        return error

    def result(self) -> T:
        if (error := self.exception()) is not None:
            raise error
        self._was_read = True
        try:
            value: T = self._read()
        except Exception as mismatch:
            self._function.end_stuck(f"the result of {self} does not fit: {mismatch}")
        return value
