"""The undo steps that a function has registered, and the order in which they run."""

import sys
from collections.abc import Callable
from types import FunctionType
from typing import Any

from ..._errors import _PACKAGE, StepFailed
from ..steps import Command, Effect
from . import call_sites, records
from .journal import Record
from .steps import CANCELLED, LiveStep

Undo = tuple[LiveStep[Any], Callable[[], LiveStep[Any]]]  # A step, and what starts its undo step.


def prepare(function: Any, step: LiveStep[Any], action: Any, args: tuple[Any, ...],
            kwargs: Any) -> Undo:
    """Takes the arguments and variables as they are now."""
    undone = step._entry.record
    if undone["do"] not in ("effect", "call", "child"):
        raise TypeError("only the steps of w.run, w.call and w.child can have an undo step")
    if isinstance(action, type) and hasattr(action, "__troupe_type__"):
        command = Command.of("call", function.workflow._app, action, *args, **kwargs)
        call = records.command(command)
        return step, lambda: function.start(call, command.result)
    effect = Effect.of(action, args, kwargs)
    record = records.effect(f"undo {undone['name']}", effect)
    function.note_callers()
    plan = function.plan(record, effect)
    if isinstance(action, FunctionType) and action.__closure__:
        function.undo_variables.add(action, plan.effect.function, _assigned_below(action))

    def start() -> Any:
        if undone["do"] == "effect":
            plan.undone_key = function.key_of(step._entry)
        if step._state == "completed":
            plan.undone_result = step._read
        return function.start_effect(record, plan.result, lambda: plan)

    return step, start


def _assigned_below(action: FunctionType) -> frozenset[str]:
    """The variables that the caller of `undo` assigns later. Rejects that of the step's result."""
    caller = sys._getframe(1)
    while caller.f_back and caller.f_code.co_filename.startswith(_PACKAGE):
        caller = caller.f_back
    code, offset = caller.f_code, caller.f_lasti
    if action.__code__ not in code.co_consts:
        return frozenset()
    cells = dict(zip(action.__code__.co_freevars, action.__closure__ or ()))
    name = call_sites.assigned_by(code, offset)
    if name in cells and cells[name].cell_contents is None:  # It may restore any other value.
        raise TypeError(f"an undo step sees the variables as they are at undo(), before {name} is "
                        "assigned; use troupe.attempt().result for the step's result, or pass the "
                        "earlier value as an argument")
    return call_sites.assigned_below(code, offset)


async def run_all(function: Any, undos: list[Undo], end: Record) -> Record:
    """Returns the run's end, with the errors of rejected undo steps."""
    for step, _ in undos:
        function.end_retries(step._entry)
    has_begun = False
    for step, start in reversed(undos):
        await function.wait([step])
        if not step._needs_undo:
            continue
        if not has_begun:
            has_begun = True
            function.stop_waiting_for_permits()
        undo = await function.wait([start()])
        error = undo.exception()
        if isinstance(error, StepFailed) and error._bug_at_step is None:
            end = records.failure(f"{end.get('error', CANCELLED)}; {undo} failed: {error}")
            function.blame(error, is_retry=True)
        elif error:
            raise error
    return end
