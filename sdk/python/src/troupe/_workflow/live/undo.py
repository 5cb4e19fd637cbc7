"""The undo and cleanup steps that a function has registered, and the order in which they run."""

from collections.abc import Callable, Sequence
from datetime import timedelta
from functools import partial
from typing import Any, NamedTuple, NoReturn, Protocol

from ..._definitions.workflows import WorkflowType
from ..._values.codecs import VOID, Codec
from .. import results
from ..effects import Effect
from ..steps import Command, UndoRequest
from . import records
from .executions import Plan, key_of
from .journal import Record
from .steps import CANCELLED, LiveStep

# The engine ends these sleeps once nothing runs in the run's tree, or only in its held children.
STOPPING_WAIT, CHILDREN_WAIT = "stopping", "children"


class Owner(Protocol):
    """What undoing needs from the function."""

    workflow: WorkflowType[..., Any]

    @property
    def has_rules_8(self) -> bool: ...
    def end_stuck(self, problem: str) -> NoReturn: ...
    def end_stuck_at(self, step: LiveStep[Any]) -> NoReturn: ...
    def wait(self, steps: Sequence[LiveStep[Any]], is_race: bool = False) -> Any: ...
    def start(self, record: Record, result: Codec) -> LiveStep[Any]: ...
    def sleep(self, name: str, until: timedelta) -> LiveStep[None]: ...
    def start_command(self, command: Command, record: Record) -> LiveStep[Any]: ...
    def skips_undo(self, child: LiveStep[Any]) -> bool: ...
    def plan_undo(self, record: Record, effect: Effect) -> Plan: ...
    def begin_undoing(self, steps: Sequence[LiveStep[Any]], error: str) -> None: ...
    def stop_waiting_for_permits(self) -> None: ...
    def blame(self, error: BaseException, is_retry: bool = False) -> None: ...

    def start_effect(self, record: Record, result: Codec, make_plan: Callable[[], Plan],
                     key_basis: list[Any] | None = None) -> LiveStep[Any]: ...


class Undo(NamedTuple):
    step: LiveStep[Any]
    start: Callable[[], LiveStep[Any]] | None  # None for the undo steps inside an owned child.
    is_cleanup: bool

    @property
    def runs_after_success(self) -> bool:
        return self.is_cleanup or self.step._is_unwanted

    @property
    def has_own_work(self) -> bool:
        """Whether a failure may take an undo step for it that a success would not."""
        entry = self.step._entry
        return (self.start is not None and not self.runs_after_success
                and (self.step._needs_undo if entry.result else entry.number > 0))

    @property
    def is_due(self) -> bool:
        """For a step that has ended, whether there is anything to undo."""
        return self.step._needs_undo if self.start else self.step._reports("held")

    def begin(self, function: Owner) -> LiveStep[Any]:
        return (self.start() if self.start
                else function.start(records.undo_of_child(self.step._entry.record), VOID))


def prepare(function: Owner, step: LiveStep[Any], request: UndoRequest) -> Undo:
    """Takes the arguments and the context as they are now."""
    kind, action, args, kwargs = request
    undone, index = step._entry.record, step._undos
    if undone["do"] not in ("effect", "call", "child"):
        raise TypeError("only the steps of w.step, w.call and w.child can have an undo step")
    has_started = step._entry.number > 0  # A cancellation may have refused it.
    if function.has_rules_8 and has_started and (undone["do"], kind) == ("child", "undo"):
        function.end_stuck("a child undoes itself; move this undo step into the child")
    link: Record = {}
    if function.has_rules_8 and has_started:
        link["cleans_up" if kind == "cleanup" else "undoes"] = step._entry.number
    if isinstance(action, type) and hasattr(action, "__troupe_type__"):
        command = Command.of("call", function.workflow._app, action, *args, **kwargs)
        if command.is_read:
            raise TypeError(f"{command.name} is a query, which cannot undo a step")
        call = records.command(command) | link
        return Undo(step, lambda: function.start_command(command, call), kind == "cleanup")
    effect = Effect.of(action, args, kwargs, step._undo_options or {})
    record = records.effect(f"{kind} {undone['name']}", effect) | link
    plan = function.plan_undo(record, effect)

    def start() -> LiveStep[Any]:
        key_basis = None
        if undone["do"] == "effect":
            plan.undone_key = key_of(step._entry)
            key_basis = [plan.undone_key, "undo", index]
        if step._state == "completed":
            plan.undone_result = step._read
        return function.start_effect(record, results.IGNORED, lambda: plan, key_basis)

    return Undo(step, start, kind == "cleanup")


async def _complete(function: Owner, step: LiveStep[Any]) -> LiveStep[Any]:
    """No later step may follow one that has not succeeded: a refund needs its recall."""
    await function.wait([step])
    if step._state != "completed":
        function.end_stuck_at(step)
    return step


def _blocks_undoing(step: LiveStep[Any]) -> bool:
    """Whether the engine must first look at this child's tree."""
    return step._reports("held") or step._reports("left_work")


async def after_failure(function: Owner, undos: list[Undo], end: Record) -> Record:
    """Stops all that the run has started, and then undoes it in reverse order."""
    if not undos:
        return end
    steps = [each.step for each in undos]
    function.begin_undoing(steps, end.get("error", CANCELLED))
    if not all(step._entry.result for step in steps):
        function.stop_waiting_for_permits()
    for step in steps:
        await function.wait([step])
    due = [each for each in undos if each.is_due]
    if due or any(map(_blocks_undoing, steps)):
        function.stop_waiting_for_permits()
        await _complete(function, function.sleep(STOPPING_WAIT, timedelta(0)))
    has_undone = any(step._reports("undone") for step in steps)
    for each in reversed(due):
        undo = await _complete(function, each.begin(function))
        has_undone |= not each.is_cleanup if each.start else undo._reports("undone")
    return end | {"undone": True} if has_undone else end


async def after_success(function: Owner, undos: list[Undo], given_up: list[LiveStep[Any]],
                        is_cancelled: Callable[[], bool]) -> list[Undo] | None:
    """Runs the cleanup steps, and undoes the stopped steps in `given_up`. If the run is cancelled
    before its end, returns the undo and cleanup steps that remain."""
    for step in given_up:
        await function.wait([step])
    if any(map(_blocks_undoing, given_up)):
        if is_cancelled():
            return undos
        await _complete(function, function.sleep(STOPPING_WAIT, timedelta(0)))
    remaining = dict(enumerate(undos))
    for index, each in reversed([pair for pair in remaining.items() if pair[1].runs_after_success]):
        # A race does not read a failure, so the engine reports that as a dead letter.
        await function.wait([each.step], is_race=True)
        if not each.is_due:
            continue
        if is_cancelled():
            return list(remaining.values())
        del remaining[index]
        await _complete(function, each.begin(function))
    return list(remaining.values()) if is_cancelled() else None


# The same for a stored run of an earlier rule.


async def after_earlier_failure(function: Owner, undos: list[Undo], end: Record,
                                is_strict: bool) -> Record:
    """Returns the run's end, whose error says what was not undone."""
    if undos:
        function.begin_undoing([each.step for each in undos], end.get("error", CANCELLED))
    has_begun = has_undone = is_rejected = False

    async def take(start: Callable[[], LiveStep[Any]]) -> LiveStep[Any]:
        nonlocal end, has_begun, is_rejected
        if not has_begun:
            has_begun = True
            function.stop_waiting_for_permits()
        undo: LiveStep[Any] = await function.wait([start()])
        error = undo.exception()
        if error and undo._is_rejected:
            is_rejected = True
            end = records.failure(f"{end.get('error', CANCELLED)}; {undo} failed: {error}")
            function.blame(error, is_retry=True)
        elif error:
            raise error
        return undo

    for each in undos:
        if each.start is None:  # A shielded child must not ship after the refund.
            await function.wait([each.step])
    if any(each.step._reports("held") for each in undos):
        await take(partial(function.sleep, CHILDREN_WAIT, timedelta(0)))
    asked: dict[LiveStep[Any], bool] = {}  # Held children, and whether they had steps to undo.
    left: dict[LiveStep[Any], None] = {}  # The children that have left work.
    for step, start, is_cleanup in reversed(undos):
        await function.wait([step])
        if step._reports("left_work"):
            left[step] = None
        if step._reports("held") and step not in asked:
            undo = await take(partial(function.start, records.undo_of_child(step._entry.record),
                                      VOID))
            if undo._reports("left_work") and not undo._is_rejected:
                left[step] = None
            asked[step] = undo._is_rejected or undo._reports("undone") or undo._reports("left_work")
        has_undone |= asked.get(step) or step._reports("undone")
        if start is None or not step._needs_undo:
            continue
        if is_cleanup or not (asked.get(step) or function.skips_undo(step)):
            await take(start)
            has_undone |= not is_cleanup
    for child in left if is_strict else ():
        end = records.failure(f"{end.get('error', CANCELLED)}; {child} was not fully undone")
    if is_rejected or left:
        return end | {"left_work": True}
    return end | {"undone": True} if has_undone else end


async def after_earlier_success(function: Owner, undos: list[Undo],
                                is_cancelled: Callable[[], bool]) -> list[Undo] | None:
    remaining = dict(enumerate(undos))
    for index, each in reversed([pair for pair in remaining.items() if pair[1].runs_after_success]):
        # A race does not read a failure, so the engine reports that as a dead letter.
        await function.wait([each.step], is_race=not each.step._is_unwanted)
        if each.start is None or not each.step._needs_undo:
            continue
        if is_cancelled():
            return list(remaining.values())
        del remaining[index]
        undo = each.start()
        undo._leaves_rejection_unread = True
        await function.wait([undo], is_race=True)
        if undo.done() and (error := undo.exception()):
            raise error
    return list(remaining.values()) if is_cancelled() else None
