"""Finds mistakes in a workflow that a replay would repeat, so that comparing cannot show them.

A worker never looks for these. `suspect` fails the test. `warn` is for code that may be correct.
"""

import asyncio
import contextlib
import inspect
import sys
import traceback
from collections.abc import Callable, Generator, Sequence
from types import CellType, CodeType, FrameType, MethodType, coroutine
from typing import Any

from ..._errors import _PACKAGE, _place, locate
from ..._values.codecs import VOID
from ..._workflow.effects import Effect
from ..._workflow.live.executions import Plan
from ..._workflow.live.journal import Record
from ..._workflow.live.steps import LiveStep, Watcher
from .captured import Variable, variables
from .outlines import members, outline
from .replays import CapturingFunction


class _WatchedStep(LiveStep[Any]):
    """Notes a use in place of its result. `if step:` is correct for one that may also be None."""

    _function: "WatchedFunction"
    was_awaited = has_won = False
    __hash__ = LiveStep.__hash__

    def __bool__(self) -> bool:
        self._note_test()
        return True

    def __eq__(self, other: object) -> bool:
        if isinstance(other, LiveStep):
            return self is other
        is_colliding_key = type(other) is int and other == hash(self)
        if other is not None and not is_colliding_key and not self._was_read and outline(other, 0):
            self.was_awaited &= not self.has_won  # The race has not given its result.
            self._note_test()
        return NotImplemented

    def _note_test(self) -> None:
        if not self.was_awaited and self._codec is not VOID:
            caller = sys._getframe(2)
            self._function.tested[self] = _place(caller.f_code, caller.f_lineno)

    def add_done_callback(self, callback: Watcher) -> None:
        self.was_awaited = True
        super().add_done_callback(callback)

    def exception(self) -> Exception | None:
        self.was_awaited, self.has_won = True, False
        return super().exception()


class WatchedFunction(CapturingFunction):
    step_type = _WatchedStep

    def __init__(self, *given: Any) -> None:
        super().__init__(*given)
        self.tested: dict[_WatchedStep, str] = {}  # With the place.
        self._unstarted: dict[int, list[Variable]] = {}  # What steps captured, by their number.
        self._undo_checks: dict[int, Callable[[], None]] = {}  # By the object that they watch.

    def wait(self, steps: Sequence[Any], is_race: bool = False) -> Any:
        for step in steps:
            step.was_awaited = True
        return super().wait(steps, is_race)

    @coroutine
    def race(self, steps: Sequence[Any]) -> Generator[Any, None, Any]:
        winner: Any = yield from super().race(steps)
        winner.has_won = True
        return winner

    def note_task(self, work: Any) -> None:
        super().note_task(work)
        if (inspect.iscoroutine(work) and work.cr_code.co_name != "_wrap_awaitable"
                and _is_called_for_a_set()):
            self.suspect("as_completed and wait start coroutines in no fixed order"
                         f"{locate(traceback.walk_stack(sys._getframe()))}; wrap each in "
                         "asyncio.create_task")

    def effect(self, name: str, effect: Effect) -> LiveStep[Any]:
        step = super().effect(name, effect)
        if step._entry.plan and not step._entry.attempts:
            self._unstarted[step._entry.number] = list(variables(effect.function))
        return step

    def check_first_attempt(self, number: int, name: str) -> None:
        for variable, holder, value in self._unstarted.pop(number, ()):
            with contextlib.suppress(ValueError):  # The variable was deleted.
                if type(holder) is CellType and holder.cell_contents is not value:
                    self.warn(f"the step {name} captures {variable}, which is assigned between "
                              "w.step and its first attempt; pass it as an argument")

    def plan_undo(self, record: Record, effect: Effect) -> Plan:
        plan, action = super().plan_undo(record, effect), effect.function
        if type(action) is MethodType and inspect.isfunction(action.__func__):
            self._watch_self(action.__func__.__code__, action.__self__)
        return plan

    def _watch_self(self, code: CodeType, owner: object) -> None:
        before = {name: value for name, value in (members(owner) or {}).items()
                  if name in code.co_names}

        def check() -> None:
            for name, value in before.items():
                if getattr(owner, name, value) is not value:
                    self.warn(f"an undo step uses self.{name}, which is assigned after undo()"
                              f"{_place(code, code.co_firstlineno)}; if it needs the earlier "
                              "value, pass that as an argument")

        self._undo_checks.setdefault(id(owner), check)

    async def _undo(self, end: Record, has_failed: bool) -> Record:
        for check in self._undo_checks.values():
            check()
        for step, place in self.tested.items():
            if not has_failed and not step.was_awaited and not step._is_given_up:
                self.suspect(f"a step is tested but never awaited{place}; await the step to get "
                             "its result, or compare it with `is`")
        return await super()._undo(end, has_failed)


def _caller() -> FrameType:
    frame = sys._getframe(1)
    while frame.f_back and frame.f_code.co_filename.startswith(_PACKAGE):
        frame = frame.f_back
    return frame


def _is_called_for_a_set() -> bool:
    """Coroutines hash by their address, and these functions of asyncio put them into a set."""
    frame: FrameType | None = _caller()
    while frame and frame.f_globals is vars(asyncio.tasks):
        if frame.f_code.co_name in ("as_completed", "wait", "__init__"):
            return True
        frame = frame.f_back
    return False
