"""The core of the live engine: runs a workflow's function against its journal. Does no I/O.

Take `room = await w.step("reserve", reserve, guest)`:

1. `effect` gives the step the next number, and appends a `step` record to the journal.
2. The `await` ends up in `wait`, and the function stops there, as a task on the run's own loop.
3. `run` sends the record, has `reserve` called, and appends its `result`.
4. `deliver_next` appends a `deliver` record, wakes the task, and lets the function go on until all
   its branches wait again.

Another worker gets to the same state by a *replay*. It calls the function from its start, compares
each step with its record instead of appending one, and repeats the recorded deliveries in order.
That works because the function's state depends only on its deliveries and their order. So nothing
here that the function can observe may depend on a result before its delivery.

When the function returns or raises, `_conclude` runs the undo and cleanup steps, and sets `end`.
A bug or a difference from the journal makes the run *stuck* instead, which undoes nothing, so that
a replay with corrected code can continue it. One thread uses a `Function` at a time.

The manual describes the journals that have *rules 8*. Any other journal finishes under the earlier
rule that it has recorded.
"""

import asyncio
import inspect
import itertools
import random
import sys
import traceback
import types
from collections import defaultdict
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from datetime import datetime, timedelta
from typing import Any, NoReturn, cast

from ..._definitions.workflows import WorkflowType
from ..._errors import (Cancelled, Reject, RunCancelled, bounded, describe, details, leaves,
                        locate, log, warn_once)
from ..._values import unstored, validators
from ..._values.codecs import VOID, Codec, Mismatch
from ..._variables import fresh_context
from .. import results
from ..attempts import current as current_attempt
from ..context import Workflow
from ..context import current as current_workflow
from ..effects import Effect
from ..steps import Command, Step, UndoRequest
from . import records, repairs, undo, validation
from .arrivals import Arrivals
from .endings import DEADLINE_ADVICE, Endings
from .executions import Execution, Plan, key_of, variables_for_attempts
from .given_up import GivenUp
from .journal import Entry, Journal, Record, UndoPoint, is_deadline, label, only_waits
from .loop import ONLY_STEPS, Ended, Future, RunLoop, Task, is_shielded
from .receipts import WON, Receipts
from .records import check_of_arguments
from .steps import CANCELLED, LiveStep, Watcher
from .task_order import ORDER_ADVICE, TaskOrder

_CANCELLED_ERRORS_MAX = 100
_LAST_ROUNDS_MAX = 100
_IDENTITY = ("do", "name", "type", "key")
_OUTSIDE_SHIELD = ("a shield waits for a step that began outside it, and the cancellation has "
                   "stopped that step; start it inside the shield")
_ABANDONED = ("an abandoned async generator cannot await the steps of its cleanup; wrap it in "
              "contextlib.aclosing")


class Function:
    """The `Engine` of a live run, and the `Owner` of its loop."""

    step_type: type[LiveStep[Any]] = LiveStep  # The simulation observes steps through a subclass.

    def __init__(self, workflow: WorkflowType[..., Any], key: str, version: int, seed: str,
                 journal: Journal, clock: Callable[[], int]) -> None:
        self.workflow = workflow
        self.key = key
        self.version = version
        self.end: Record | None = None  # `end` or `restart`. Nothing starts after it.
        self.cause: BaseException | None = None
        self.has_diverged = False
        self.effects = 0  # That are pending.
        self._seed = seed
        self._journal = journal
        self._clock = clock
        self._given_up = GivenUp()
        self.receipts = Receipts(self._given_up)
        self._loop = RunLoop(self, self.receipts)
        self._arrivals = Arrivals(journal)
        self._endings = Endings()
        self._task_order = TaskOrder(journal)
        self._equal_effects: dict[tuple[str, str], int] = defaultdict(int)  # By name and check.
        self._cancelling: list[Entry] = []  # Until all branches wait.
        self._time_ms: int = journal.start["time_ms"]
        self._steps = 0
        self._orders = itertools.count(1)
        self._is_repeating = not journal.is_new
        self._random: random.Random | None = None
        self._is_near_limit = False
        self._progress: Record | None = None  # Until it is written.
        self._undos: list[undo.Undo] = []
        self._handled: tuple[BaseException, int] | None = None  # A bug, and the next step.
        self._unread: list[Task] = []
        self._interruptible: dict[asyncio.Future[Any], None] = {}
        self._stops = False  # Its rule for cancellation is "stop" or "strict".
        self._is_cancelled = False  # This and the next five are used only if `_stops`.
        self._in_flight: set[LiveStep[Any]] = set()
        self._held: list[Callable[[], object]] = []  # Until no step is in flight.
        self._overdue: list[Callable[[], object]] = []  # Deadlines, which must come after those.
        self._has_raised_cancelled = False
        self._cancelled_errors = 0
        self._has_refused = False  # The cancellation has kept a step from starting.
        self._is_in_shield = False  # Its last step is shielded.
        self._has_cut_child = False  # It has read a child that was pending at the cancellation.
        self._is_restart_shielded = False
        self._has_shield_held = False  # A shielded step has ended since the cancellation.
        self._is_cancellation_caught = False  # By any task, before the function's end.
        self.failures = repairs.Failures()
        self._repair: Record = {}  # Further members of a stuck or failed `end`.
        self._deliveries = 0
        self._time_reads = 0  # Since the last step or delivery.
        self._must_undo = False  # Under an earlier rule, a `resume` has brought a cancellation.
        self._may_stick = True
        self._is_undoing = False  # Also while it cleans up.
        self._is_cleaning_up = False  # It has returned or restarted, and gets no cancellation.
        self._is_ending = False  # The function has returned, and its other tasks are cancelled.
        self._restart: Record | None = None  # Until its cleanup steps have run.

    # The run calls these.

    def replay(self) -> None:
        self.begin()
        self.catch_up()

    def begin(self) -> None:
        journal = self._journal
        rule = ("strict" if journal.is_new or journal.is_strict
                else journal.options.get("cancellation"))
        self._stops, journal.is_strict = rule in ("stop", "strict"), rule == "strict"
        if self._read_input():
            if journal.is_new:  # Only now, or a replay would skip the validation.
                journal.set_options(cancellation=rule)
            journal.record_resume(self._stops)
            self._spawn(self._main())

    def catch_up(self, must_pause: Callable[[], bool] = bool) -> bool:
        """Makes the recorded deliveries. Returns whether it has made them all."""
        journal = self._journal
        while journal.deliveries and not self.end:
            delivery = journal.deliveries.popleft()
            if "is_void" in delivery:
                self._deliveries += 1
            else:
                self._deliver(delivery, delivery.get("taken"))
            if journal.deliveries and must_pause():
                return False
        self._is_repeating = False
        if self._steps < journal.recorded_steps:
            missed = journal.entries[self._steps + 1]
            self._diverge(f"it did not reach {missed}")
        return True

    def deliver_next(self) -> bool:
        """Returns whether there was an arrival for the function."""
        self._write_progress()
        if self.end or self._is_cleaning_up:
            self._stop_remaining_effects()
        if self.end:
            self._report_unwanted_results()
            return False
        if self._journal.faulty and self._stick_at_faulty_step():
            return False
        # `_is_cancelled_by_now` finds a cancellation during the cleanup steps.
        may_cancel = not self._is_cleaning_up
        arrival = self._arrivals.choose(may_cancel and self._stops,
                                        may_cancel and bool(self._interruptible))
        if arrival is None:
            if not self._arrivals.watched:
                self._stick(f"{ONLY_STEPS}; no step can end this wait{self._loop.place()}")
                if not self.end:  # It is undone instead.
                    self._run()
                    return True
            return False
        _, step, record = arrival
        delivery: Record = {"kind": "deliver"}
        if record:
            delivery["record"] = record["number"]
            self._journal.take(record["number"])
            if step is not None and (
                    problem := validation.check_signal(self.workflow, self._journal, record)):
                log.error("%s %r drops a signal: %s", self.workflow.name, self.key, problem)
                step, delivery["error"] = None, problem
        elif step is not None and step._needs_only_peek():
            delivery["peek"] = True
        if step is not None:
            delivery["step"] = step._entry.number
        arrived = record or step is not None and step._entry.result or {}
        delivery["time_ms"] = max(self._time_ms, arrived["time_ms"])
        written = len(self._journal.unconfirmed)
        self._journal.write(delivery)
        self._deliver(delivery, record)
        if self.is_stuck:
            self._keep_sleeps(written)
        return True

    def offer(self, step: LiveStep[Any]) -> None:
        self._arrivals.offer(step)

    @property
    def has_rules_8(self) -> bool:
        return self._journal.has_rules_8

    @property
    def is_cancelled(self) -> bool:
        return self._is_cancelled

    @property
    def is_stuck(self) -> bool:
        return self.end is not None and self.end.get("phase") == "stuck"

    def drop(self) -> None:
        self._loop.unwind()
        self._undos.clear()

    # Deliveries.

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        validation.replaying(self._journal).run(self._loop.create_task, work)
        self._run()

    def _deliver(self, delivery: Record, taken: Record | None) -> None:
        self._time_ms = delivery["time_ms"]
        self._deliveries += 1
        self._time_reads = 0
        if "step" in delivery:
            entry = self._journal.entries.get(delivery["step"])
            if entry is None or entry.step is None:
                self._diverge(f"it did not reach {entry or 'a recorded step'}")
                return
            if taken:
                entry.position = taken["position"]
                entry.result = {**taken, "state": "completed"}
                if taken["number"] in self._journal.validated:
                    entry.result["value"] = self._journal.validated.pop(taken["number"])
            self._wake(entry.step, is_peek=bool(delivery.get("peek")))
        elif taken and taken["kind"] == "near_limit":
            self._is_near_limit = True
        elif taken and taken["kind"] == "cancel":
            if self._stops:
                self._stop()
            else:
                self._interrupt()
        self._run()

    def _wake(self, step: LiveStep[Any], is_peek: bool = False) -> None:
        step._order = step._order or next(self._orders)
        self._has_shield_held |= self._is_cancelled and step._is_shielded
        if not is_peek:
            step._is_delivered, step._entry.step = True, None
            step._steps_at_delivery = self._steps
            self._journal.entries.pop(step._entry.number, None)
            self._in_flight.discard(step)
        self._arrivals.wake(step)

    def _run(self) -> None:
        """Until all branches wait."""
        loop = self._loop
        loop.run_until_idle()
        while (queue := self._held or self._overdue) and not self._in_flight:
            held = queue.copy()
            queue.clear()
            for release in held:
                release()
            loop.run_until_idle()
        while loop.failed:
            task = loop.failed.pop(0)
            if not task.is_awaited:
                self._check_branch(task)
            elif task._log_traceback:  # `gather` and `wait` may read its exception later.
                self._unread.append(task)
        if self._is_cancelled and all(not step._is_shielded and is_deadline(step._entry.record)
                                      for step in self._arrivals.watched):
            loop.is_open = False  # It waits for a lock or queue, where no error can reach it.
        if self._is_where_undoing_began(is_waiting=True):
            self._undo_instead()
        # A bug in a task group cancels the other tasks, but a repair still needs their steps.
        while self._cancelling and not self.is_stuck:
            self._cancel_attempts(self._cancelling.pop(0))
        if not loop.is_open:
            loop.unwind()
            if not self.end:  # It restarts, or has not obeyed the cancellation.
                self._loop = RunLoop(self, self.receipts)
                self._held.clear()
                self._overdue.clear()
                self._spawn(self._conclude(self._restart or records.failure(CANCELLED)))

    def _check_branch(self, task: Task) -> None:
        if not task._log_traceback:  # Something has read its exception.
            return
        for error in leaves(getattr(task, "_exception")):
            if not self._endings.is_outcome(error) or (
                    self._journal.is_strict and self._endings.is_uncaught_deadline(error)):
                self.crash(error)
            elif not isinstance(error, RunCancelled):
                self.log("a task has ended with %s", (describe(error),))

    def _keep_sleeps(self, first: int) -> None:
        """The exception has cancelled the sleeps of other branches. They count after `resume`."""
        def is_kept(record: Record) -> bool:
            entry = self._journal.entries.get(record.get("step", 0))
            return not (record.get("state") == "abandoned" and entry
                        and label(entry.record) == "sleep")

        self._journal.unconfirmed[first:] = filter(is_kept, self._journal.unconfirmed[first:])

    def _read_input(self) -> bool:
        if "unreadable" in self._journal.start:
            self._stick(f"the input does not fit: {self._journal.start['unreadable']}")
        elif self._journal.is_new:
            try:
                validation.validate_input(self.workflow, self._journal)
            except (ValueError, OverflowError, Reject) as error:
                self._decide(records.failure(str(error)))
            except BaseException as error:
                self.crash(error)
        return not self.end

    # The end.

    async def _main(self) -> None:
        cast(Task, asyncio.current_task()).is_function = True
        try:
            params = self.workflow._start.params
            given: Any = self._journal.options.get("input", self._journal.start["input"])
            current_workflow.set(w := Workflow(self))
            value = await self.workflow._function(w, **params.decode(params.with_defaults(given)))
            end = self._completion(value)
        except BaseException as error:  # Even sys.exit().
            if not self._is_open():
                return
            errors = leaves(error)
            if bugs := [each for each in errors if not self._endings.fails_run(
                    each, self._steps, self._stops, self._journal)]:
                self.crash(bugs[0], error)
                return
            self.blame(error, is_retry=True)
            self._has_raised_cancelled |= isinstance(errors[0], RunCancelled)
            end = records.failure(str(errors[0]) or describe(errors[0]))
        if self._is_open():
            await self._conclude(end)

    def _completion(self, value: Any) -> Record:
        try:
            return records.checked({"kind": "end", "phase": "completed",
                                    "value": self.workflow._result.encode(value)})
        except Mismatch as error:
            advice = ("write `return await …`" if isinstance(value, Step)
                      else "check the workflow's return type hint")
            raise Mismatch(f"{error}; {advice}", "result") from None

    async def _conclude(self, end: Record) -> None:
        """Ends the other branches as `asyncio.run` does, and runs the undo steps."""
        phase = end.get("phase")  # A restart has none.
        try:
            for _ in range(_LAST_ROUNDS_MAX if phase == "completed" else 0):
                if self._loop.is_idle:
                    break
                await asyncio.sleep(0)  # A task that was just created runs until it waits.
            self._is_ending = True
            self._settle()
            is_interrupted = self._has_received_cancellation()
            cast(Task, asyncio.current_task()).become_relay()  # The user's code has left it.
            while len(self._loop.tasks) > 1:
                others = [task for task in self._loop.tasks if task is not asyncio.current_task()]
                for task in others:
                    task.cancel()
                await asyncio.wait(others)
            for task in self._unread + self._loop.failed:
                self._check_branch(task)
            self._pass_resume_points()
            if self.has_rules_8:  # What its other tasks have got since does not count.
                self._has_raised_cancelled = is_interrupted
            # Only under the rule "stop" may a function answer its cancellation with a result.
            is_cut = self._journal.is_strict if self._has_raised_cancelled else self._must_undo
            if undone_at := self._journal.undone_at:
                end, phase = records.failure(undone_at.error), "failed"
            elif is_cut and phase != "failed":
                end, phase = records.failure(CANCELLED), "failed"
            if self._is_open():
                end = await self._undo(
                    end, phase == "failed" or phase == "completed" and self._has_raised_cancelled)
        except BaseException as error:
            if self._is_open():
                self.crash(error)
        if self._is_open():
            self._decide(end)

    async def _undo(self, end: Record, has_failed: bool) -> Record:
        undos = self._undos
        with self._loop.shielded():
            if not has_failed:
                if (remaining := await self._clean_up()) is None:
                    return end
                undos, end = remaining, records.failure(CANCELLED)
            self._is_undoing |= bool(undos)
            if not self.has_rules_8:
                return await undo.after_earlier_failure(self, undos, end, self._journal.is_strict)
            steps = self._steps
            if has_failed and undos and not self._journal.undone_at:
                self._journal.set_undone_at(UndoPoint(self._deliveries, steps, end["error"]))
            end = await undo.after_failure(self, undos, end)
            if self._journal.undone_at and self._steps == steps:  # `retry` may continue it.
                self._journal.set_undone_at(None)
            if end.get("undone"):
                self._given_up.note_undone()
            return end

    def _is_where_undoing_began(self, is_waiting: bool) -> bool:
        """Changed code may get further than the function that has failed, and ship before the
        refund. A function that only waits still gets the deliveries that it had."""
        point = self._journal.undone_at
        return (point is not None and not self._is_undoing and self._steps == point.steps
                and (not is_waiting or self._deliveries >= point.deliveries))

    def _undo_instead(self) -> None:
        self._loop.is_open = False  # `_run` goes on as for any function that does not stop.
        self._repair.clear()
        self._unread.clear()

    async def _clean_up(self) -> list[undo.Undo] | None:
        """Returns what remains to be undone if a cancellation overtakes the run's end."""
        self._is_cleaning_up = True
        given_up = self._given_up.take_at_end()
        self._stop_given_up(given_up)
        self._is_undoing = any(each.runs_after_success for each in self._undos)
        is_exposed = self._is_exposed()

        def is_cancelled() -> bool:
            return is_exposed and self._is_cancelled_by_now()

        if self.has_rules_8:
            return await undo.after_success(self, self._undos, given_up, is_cancelled)
        return await undo.after_earlier_success(self, self._undos, is_cancelled)

    def _stop_given_up(self, steps: list[LiveStep[Any]]) -> None:
        children = []
        for step in steps:
            entry = step._entry
            if step._is_effect and not entry.result:
                self._cancel_attempts(entry)
            elif entry.record["do"] == "child" and (not entry.result or step._reports("held")):
                children.append(entry.number)
        if not self._journal.has_ended:
            for record in records.giving_up(children):
                self._journal.write(record)

    def _settle(self) -> None:
        self.receipts.settle()
        self._is_cancellation_caught = self.receipts.has_cancellation(counts_background=True)

    def _has_received_cancellation(self) -> bool:
        """A background task that logs its errors must not refund what a shield has shipped."""
        return self._is_cancelled and self.receipts.has_cancellation(not self._has_shield_held)

    def _is_exposed(self) -> bool:
        """Whether a cancellation undoes the function, which has returned or restarted."""
        journal = self._journal
        # In a replay, a child that was pending at this point may have ended.
        is_demanded = journal.is_strict and (journal.is_undo_demanded
                                             or "undone_from" in journal.options)
        if self.has_rules_8:  # A restart is a wait, which lasts until it has committed.
            return (is_demanded or not self._is_ending and self._has_received_cancellation()
                    or self._restart is not None and not self._is_restart_shielded)
        has_undo = any(not each.runs_after_success if each.start else self._is_at_stake(each.step)
                       for each in self._undos)
        return self._stops and (self._has_raised_cancelled or self._has_refused or is_demanded
                                or self._has_cut_child or has_undo and not self._is_in_shield)

    def _is_at_stake(self, child: LiveStep[Any]) -> bool:
        """Whether an owned child is pending or held, or the cancellation may have failed it."""
        entry = child._entry
        return not entry.result or child._reports("held") or (
            child._state != "completed" and 0 < self._journal.cancel_position < entry.position)

    def _is_cancelled_by_now(self) -> bool:
        """Recorded cleanup steps must repeat, so the journal says after which one undoing began."""
        journal = self._journal
        is_open = not journal.has_ended and self._steps >= journal.recorded_steps
        if is_open and journal.is_cancel_requested and "undone_from" not in journal.options:
            journal.set_options(undone_from=self._steps)
        return journal.options.get("undone_from") == self._steps

    def begin_undoing(self, steps: Sequence[LiveStep[Any]], error: str) -> None:
        """Undoing waits for these steps, so each must be about to end."""
        journal, children = self._journal, []
        for step in dict.fromkeys(steps):
            self._name_if_dropped(step)
            self._end_retries(step._entry)
            if only_waits(step._entry.record):
                self.abandon(step)
            elif step._entry.record["do"] == "child" and not step._is_delivered:
                children.append(step._entry.number)
        if journal.is_strict and any(not journal.entries[each].result for each in children):
            self.stop_waiting_for_permits()  # A child may take long to undo itself.
        if not journal.has_ended:
            for record in records.undoing(error, children):
                journal.write(record)

    def _name_if_dropped(self, step: LiveStep[Any]) -> None:
        """If no undo step begins, `retry` must also repeat the effects that were stopped."""
        entry, named = step._entry, self._repair.get("steps")
        if (named and len(named) < records.NAMED_STEPS_MAX and entry.record["do"] == "effect"
                and entry.number and step._state == "abandoned"  # A refused step has no number.
                and not (step._is_given_up or entry.may_have_run)):
            named.append(entry.number)

    def skips_undo(self, child: LiveStep[Any]) -> bool:
        """For a child that has undone itself. An earlier SDK may have recorded its undo step."""
        journal, place = self._journal, (self._steps, child._entry.number)
        if (child._reports("undone") and self._steps >= journal.recorded_steps
                and place not in journal.skipped):
            journal.set_options(skipped=place[0], child=place[1])
        return place in journal.skipped

    def add_undo(self, step: LiveStep[Any], request: UndoRequest) -> None:
        if self._is_running():
            self._undos.append(undo.prepare(self, step, request))
            step._undos += 1

    def _report_unwanted_results(self) -> None:
        """As dead letters."""
        if self.is_stuck:
            return
        for step, problem in self._given_up.take_problems(self._journal.cancel_position):
            if (number := step._entry.number) not in self._journal.reported:
                log.warning("in %s %r, %s", self.workflow.name, self.key, problem)
                self._journal.set_options(reported=number)
                self._journal.write({"kind": "deliver", "step": number, "peek": True,
                                     "time_ms": self._time_ms, "error": problem})

    def restart(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> NoReturn:
        given = self.workflow._input(args, kwargs)
        if self._is_running():
            self._refuse_if_cancelled()
            if self._is_open():
                self._check_sending(self.workflow._input, args, kwargs)
                self._restart = records.checked({"kind": "restart", "input": given})
                self._is_restart_shielded = is_shielded.get()
                if isinstance(task := asyncio.current_task(), Task):
                    task.is_function = True
                self._settle()
                self._loop.is_open = False  # `_run` goes on with the cleanup steps.
                may_be_undone = self._journal.is_cancel_requested and self._is_exposed()
                if not (may_be_undone or self._journal.undone_at or self._given_up.steps()
                        or any(each.runs_after_success for each in self._undos)):
                    self._decide(self._restart)
        raise Ended

    def _decide(self, end: Record) -> None:
        """Whatever the function does after the first decision is ignored."""
        if self.end is None:
            self.end = end
            if end.get("phase") in ("stuck", "failed"):
                end |= {"steps": [], **self._repair}
            elif end.get("phase") == "completed" and self._stops and not self._is_undoing:
                # The node makes the run stuck if its result is too large.
                end["can_undo"] = True
            if self._journal.is_strict and end.get("phase") not in ("stuck", "failed"):
                if any(each.has_own_work for each in self._undos):
                    end["has_undo"] = True
                if self.has_rules_8:
                    kept = [each.step for each in self._undos if not each.runs_after_success]
                    self._given_up.note_kept(kept, self._is_cancellation_caught)
                    if self._has_refused:
                        end["refused"] = True
                elif end["kind"] == "end" and any(each.step._reports("left_work")
                                                  for each in self._undos):
                    end["left_work"] = True
        self._loop.is_open = False

    def note_error(self, error: Exception, step: LiveStep[Any]) -> None:
        """For the error of a step, before a wait raises it."""
        self.failures.note_error(error, step)
        self._endings.note_error(error, step)

    def blame(self, error: BaseException, is_retry: bool = False) -> None:
        """For the exception that stops the run."""
        unread = () if self._is_undoing else self._journal.entries.values()
        self._repair = self.failures.describe(error, unread, is_retry)

    def _stick(self, problem: str) -> None:
        if self.end is None and self._is_undone_instead():
            self._undo_instead()
            return
        can_undo = self._stops or self._repair.get("can_undo", False)
        self._repair["can_undo"] = can_undo and not self._is_undoing
        if self._time_reads:
            self._journal.set_options(time_reads=self._time_reads)
        self._decide({"kind": "end", "phase": "stuck", "error": bounded(problem)})

    def _stick_at_faulty_step(self) -> bool:
        """A step that the function no longer needs is merely uncertain."""
        journal = self._journal
        if self._is_ending or journal.is_undo_requested and not self._has_moved_on():
            return False
        is_stopping = self._stops and journal.is_cancel_requested
        faulty = [entry for entry in journal.faulty.values()
                  if entry.step is not None and not entry.is_stopped
                  and (entry.is_troubled or (entry.result or {}).get("state") == "uncertain")
                  and (entry.step._is_shielded or not is_stopping)]
        if faulty:
            self._repair = self.failures.describe_bugs(faulty, journal.entries.values())
            first, result = faulty[0], faulty[0].result or {}
            problem = ("not succeeded" if result.get("threw")
                       else "an unknown outcome" if first.is_unknown else "a bug")
            self._stick(f"{first} has {problem}: {result['error']}")
        return bool(faulty)

    def end_stuck_at(self, step: LiveStep[Any]) -> NoReturn:
        """For a step that undoes or cleans up, which `resume` then repeats."""
        self._is_undoing = True
        self._repair = {"steps": [step._entry.number], "caught": False}
        problem = (step._entry.result or {}).get("error", "it was stopped")
        self._stick(f"{step} has not succeeded: {problem}")
        raise Ended

    def stick(self, problem: str, place: str = "") -> None:
        """The place is the calling line of the user's code, unless it is given."""
        if self._is_open():
            self._stick(problem + (place or locate(traceback.walk_stack(inspect.currentframe()))))

    def suspect(self, problem: str) -> None:
        warn_once(self.workflow.name, problem)

    def end_stuck(self, problem: str) -> NoReturn:
        self.stick(problem)
        raise Ended

    def crash(self, error: BaseException, group: BaseException | None = None) -> None:
        if self._is_open():
            self.blame(group or error)
            self.cause = error
            if self._handled and self._handled[0] is error:
                self._journal.set_options(bug=[describe(error), self._handled[1], self._steps])
            is_foreign = isinstance(error, RuntimeError) and any(
                text in str(error) for text in ("different loop", "event loop", "bad yield"))
            advice = f"{ONLY_STEPS}; " if is_foreign else ""
            if self._endings.is_uncaught_deadline(error):
                advice = f"{DEADLINE_ADVICE}; "
            self._stick(advice + describe(error, self.workflow._function) + details(error))

    def _diverge(self, difference: str) -> None:
        self.has_diverged = True
        if not self.is_stuck:
            self.end, self._repair = None, {}
            advice = "it must be deterministic, and test w.version before it changes a step"
            bug, first, last = self._journal.options.get("bug", ("", 0, 0))
            if first <= self._steps + 1 <= last:
                advice = (f"that step was started to handle {bug}, and may have undone earlier "
                          "steps; keep it in the code for this run, or terminate the run")
            elif self._task_order.may_differ:
                advice = f"if the code is unchanged: {ORDER_ADVICE}"
            self._stick(f"the code differs from the journal: {difference}; {advice}")

    # Resuming.

    def _pass_resume_points(self) -> None:
        """A resumed function continues in the middle of its code, where no delivery can tell it
        of a cancellation."""
        for point in self._journal.resume_points:
            if (self._deliveries, self._steps) < point[:2]:
                return
            if point.undoes:
                self._must_undo, self._may_stick = not self.has_rules_8, False
            if point.stops and not self._is_cancelled and not self._is_undoing:
                self._must_undo = not self.has_rules_8
                self._stop()

    def _is_undone_instead(self) -> bool:
        """Whether the run was cancelled while it was stuck here, or earlier."""
        if self.has_diverged or self._is_undoing:
            return False
        self._pass_resume_points()
        return not self._may_stick and not self._has_moved_on()

    def _has_moved_on(self) -> bool:
        """Since that cancellation. It has then entered a shield, which may have shipped."""
        return self.has_rules_8 and not any(point.undoes and point.steps == self._steps
                                            for point in self._journal.resume_points)

    # Cancellation.

    def _interrupt(self) -> None:
        if not self._interruptible:
            self._diverge("it no longer waits where it was cancelled")
            return
        next(iter(self._interruptible)).set_exception(Cancelled(CANCELLED))

    def _stop(self) -> None:
        if self._is_cancelled:
            return
        self._is_cancelled = True
        for entry in list(self._journal.entries.values()):
            step = entry.step
            if step is None or step._is_shielded or is_deadline(entry.record):
                continue
            step._is_cancelled = True
            if only_waits(entry.record):
                self.abandon(step)
                self._wake(step)
                continue
            self._in_flight.add(step)
            self._arrivals.watch(step, self._given_up.note_drained)
            self._cancel_attempts(entry)

    def _stop_remaining_effects(self) -> None:
        """A function that has ended gets no cancellation, but `restart` waits for its effects."""
        is_due = self._stops and self._journal.is_cancel_requested and not self._is_cancelled
        if is_due and not self.is_stuck:
            self._is_cancelled = True
            for entry in self._journal.entries.values():
                if entry.plan and entry.step is not None and not entry.step._is_shielded:
                    self._cancel_attempts(entry)

    def cancel_step(self, step: LiveStep[Any]) -> None:
        if self._is_running() and step._entry.number and not step._is_given_up:
            self._given_up.note_cancelled(step)
            self._cancelling.append(step._entry)

    def give_up(self, awaited: object) -> None:
        """The task that awaited this was cancelled. At the function's end, `_undo` decides."""
        if isinstance(awaited, LiveStep) and awaited._is_from_w_step and not self._is_ending:
            self.cancel_step(awaited)

    def _cancel_attempts(self, entry: Entry) -> None:
        self._end_retries(entry)
        if entry.execution:
            entry.execution.cancel()

    def _end_retries(self, entry: Entry) -> None:
        entry.is_stopped = True
        self._journal.changed.append(entry)

    def stop_waiting_for_permits(self) -> None:
        """No forward step may begin once undoing has. In a strict run, none gets a retry either."""
        for entry in self._journal.entries.values():
            if entry.step is not None and entry.plan and self._journal.is_strict:
                self._cancel_attempts(entry)
            elif entry.step is not None and entry.record.get("limit"):
                entry.must_not_begin = True
                self._journal.changed.append(entry)

    def note_cancelled_child(self, entry: Entry) -> None:
        """The function reads the outcome of a child that was pending at the cancellation."""
        self._has_cut_child |= entry.position > self._journal.cancel_position

    def _is_refused(self) -> bool:
        self._pass_resume_points()
        return self._is_cancelled and not is_shielded.get()

    def _refuse_if_cancelled(self) -> None:
        if self._is_refused() and (error := self._cancelled_error(None)):
            self.receipts.note_read(None, error)
            raise error

    def _cancelled_error(self, step: LiveStep[Any] | None) -> RunCancelled | None:
        """None once the function must stop. Any number of steps may have been pending."""
        self._has_raised_cancelled = True
        if step is not None and step._entry.number and not step._has_raised:
            step._has_raised = True
        elif self._cancelled_errors < _CANCELLED_ERRORS_MAX:
            self._cancelled_errors += 1
        else:
            self._loop.is_open = False
            return None
        return RunCancelled(CANCELLED)

    def _cancel_later(self, step: LiveStep[Any], future: "asyncio.Future[Any]") -> None:
        def cancel() -> None:
            if not future.done() and (error := self._cancelled_error(step)):
                future.set_exception(error)

        self._held.append(cancel)

    def raise_cancelled(self, step: LiveStep[Any]) -> Generator[Any, None, None]:
        """Once the other branches have seen the outcomes of all steps in flight."""
        future = self._loop.create_future()
        self._cancel_later(step, future)
        yield from future.__await__()

    def shielded(self) -> AbstractContextManager[None]:
        return self._loop.shielded() if self._is_running() else nullcontext()

    def stick_in_shield(self, task: Task) -> None:
        """A RunCancelled in this task's shield would undo what the shield has shipped."""
        if self.has_rules_8 and not self._is_ending and (self._is_in_shield or task.is_in_shield):
            self.stick(_OUTSIDE_SHIELD)
            if self.end and self.is_stuck:  # Another task's step may hide the shield from the node.
                self.end["can_undo"] = False
            raise Ended

    # Waits.

    def _is_open(self) -> bool:
        return self._loop.is_open and asyncio._get_running_loop() in (self._loop, None)

    def _is_running(self) -> bool:
        """Whether the caller may start a step. What an unwinding function starts is ignored."""
        if self._loop.is_open and asyncio._get_running_loop() is self._loop:
            return True
        self.check_not_in_step("use the workflow's steps")
        return False

    def check_not_in_step(self, action: str) -> None:
        if current_attempt.get(None):
            execution = _current_execution()
            with execution.detecting_misuse() if execution else nullcontext():
                raise RuntimeError(f"the function of a step cannot {action}")

    def watch(self, step: LiveStep[Any], watcher: Watcher) -> None:
        self._arrivals.watch(step, watcher)

    def unwatch(self, step: LiveStep[Any], watcher: Watcher) -> None:
        self._arrivals.unwatch(step, watcher)

    @types.coroutine
    def wait(self, steps: Sequence[LiveStep[Any]],
             is_race: bool = False) -> Generator[Any, None, LiveStep[Any]]:
        """Returns the step that is delivered first."""
        while not self._is_running():
            yield
        if ended := [step for step in steps if step._is_delivered or is_race and step._order]:
            return min(ended, key=lambda step: step._order)
        future = Future(self._loop)

        def wake(step: LiveStep[Any]) -> None:
            if not future.done():
                future.set_result(step)

        for step in steps:
            step._races += is_race
            self._arrivals.watch(step, wake)
        if all(map(_is_interruptible, steps)):
            self._allow_interruption(future)
        try:
            winner: LiveStep[Any] = yield from future
            return winner
        finally:
            for step in steps:
                step._races -= is_race
                step._steps_at_last_wait = self._steps
                self._arrivals.unwatch(step, wake)

    def _allow_interruption(self, future: "asyncio.Future[Any]") -> None:
        if not self._stops and not is_shielded.get():
            self._interruptible[future] = None
            future.add_done_callback(self._interruptible.pop)

    @types.coroutine
    def race(self, steps: Sequence[LiveStep[Any]]) -> Generator[Any, None, LiveStep[Any]]:
        for step in steps:
            self.receipts.note_wait(step)
        winner = yield from self.wait(steps, is_race=True)
        if winner._ends_with_cancellation():
            yield from self.raise_cancelled(winner)
        self.receipts.note_read(winner, WON)
        return winner

    def start_timer(self, delay_ms: int, ring: Callable[[], None],
                    sleeper: "asyncio.Future[Any] | None") -> Callable[[], None]:
        step = self.sleep("deadline" if sleeper is None else "", timedelta(milliseconds=delay_ms))

        def wake(_: object) -> None:
            if sleeper is not None and (step._is_cancelled or step._is_troubled):
                self._cancel_later(step, sleeper)
            elif self.has_rules_8 and self._in_flight and not step._is_shielded:
                self._overdue.append(ring)  # A cancelled run's waits get their real outcomes.
            else:
                ring()

        def stop() -> None:
            self._arrivals.unwatch(step, wake)
            self.abandon(step)

        if step._order:
            wake(step)
        else:
            self._arrivals.watch(step, wake)
        if sleeper is not None:
            self._allow_interruption(sleeper)
        return stop

    def abandon(self, step: LiveStep[Any]) -> None:
        entry = step._entry
        if self._is_open() and entry.number and not entry.result:
            self._journal.end(entry, "abandoned", self._time_ms)

    # Steps.

    def start(self, record: Record, result: Codec) -> LiveStep[Any]:
        is_running = self._is_running()
        if not is_running or self._is_refused() and not is_deadline(record):
            step = self.step_type(self, Entry({**record, "step": 0}, 0), result)
            step._is_cancelled = step._is_delivered = True
            step._order = next(self._orders)
            self._has_refused |= is_running and not (self.has_rules_8 and only_waits(record))
            return step
        if self._is_where_undoing_began(is_waiting=False):
            self._undo_instead()
            raise Ended
        journal = self._journal
        number = record["step"] = self._steps + 1
        if isinstance(error := sys.exc_info()[1], Exception):
            self._note_handled(error, number)
        if number <= journal.recorded_steps:
            entry = journal.entries[number]
            self._compare(entry, record)
        else:
            self._is_repeating = False
            if is_shielded.get():
                record["shielded"] = True
            if self._loop.most_tasks > 1 or journal.pythons:
                self._task_order.record_side(number)
            record.pop("earlier_check", None)
            journal.write(record)
            kept = {name: record[name] for name in (*_IDENTITY, "check", "step", "limit")
                    if name in record}
            entry = journal.entries[number] = Entry(kept, self._clock())
        self._steps, self._time_reads = number, 0
        self._repair.clear()
        self.failures.note_step(number, self._deliveries)
        step = entry.step = self.step_type(self, entry, result)
        step._is_shielded = is_shielded.get()
        if not is_deadline(record):
            self._is_in_shield = step._is_shielded
            if isinstance(task := asyncio.current_task(), Task):
                task.is_in_shield = step._is_shielded
        if record["do"] == "send":
            del journal.entries[number]
        return step

    def note_task(self, work: Any) -> None:
        """Before the function creates a task."""
        if self._loop.most_tasks == 1:
            # The SDKs that recorded no side had an empty `asyncio.all_tasks()`.
            self._loop.hides_tasks = (self._steps < self._journal.recorded_steps
                                      and self._task_order.side_at(self._steps + 1) is None)

    def close_abandoned(self, generator: AsyncGenerator[Any, Any]) -> None:
        """Runs its cleanup until that first waits, which earlier journals have recorded. asyncio
        would finish it in a task, but the garbage collector would decide when that task starts."""
        steps = self._steps
        with suppress(StopIteration):
            generator.aclose().send(None)
            is_own = asyncio._get_running_loop() is self._loop
            if self.has_rules_8 and is_own and self._steps > steps:
                self.stick(_ABANDONED)

    def _note_handled(self, error: Exception, number: int) -> None:
        """For a step in an `except` or `finally` block. It only serves the text of `_diverge`."""
        bug = self._endings.bug_in(error)
        if bug is not None and (not self._handled or self._handled[0] is not bug):
            self._handled = bug, number

    def _compare(self, entry: Entry, record: Record) -> None:
        if any(entry.record.get(name, "") != record.get(name, "") for name in _IDENTITY):
            self._diverge_here(f"{entry} is now {label(record)}")
        if not records.has_same_arguments(entry.record, record):
            self._diverge_here(f"{entry} now has other arguments")
        if self._task_order.may_differ:
            task = hash(asyncio.current_task())
            if self._loop.most_tasks <= 2:  # The further tasks have run one after another.
                task = min(task, 2)
            if confusion := self._task_order.confusion(entry, record, task):
                self._diverge_here(confusion)

    def _diverge_here(self, difference: str) -> NoReturn:
        self._diverge(difference + locate(traceback.walk_stack(inspect.currentframe())))
        raise Ended

    def effect(self, name: str, effect: Effect) -> LiveStep[Any]:
        record, result = records.effect(name, effect), effect.result(is_strict=True)
        step = self.start_effect(record, result, lambda: self._plan(record, effect, result))
        step._is_from_w_step, step._rejects = True, effect.rejects
        step._is_at_most_once = effect.is_at_most_once
        self._note_work(step)
        return step

    def _note_work(self, step: LiveStep[Any]) -> None:
        if self.has_rules_8 and step._entry.number:
            self._given_up.note_start(step)

    def plan_undo(self, record: Record, effect: Effect) -> Plan:
        return self._plan(record, effect, results.IGNORED)

    def _plan(self, record: Record, effect: Effect, result: Codec) -> Plan:
        if mismatch := effect.mismatch():
            self.end_stuck(f"the arguments of step {self._steps + 1} ({label(record)}) do not "
                           f"fit: {mismatch}")
        if not self.has_rules_8:
            result = result._replace(encode=unstored.unchecked()(result.encode))
        return Plan(effect.saved(), result, variables_for_attempts(), self._now_ms())

    def start_effect(self, record: Record, result: Codec, make_plan: Callable[[], Plan],
                     key_basis: list[Any] | None = None) -> LiveStep[Any]:
        if not self._is_running() or self._is_refused():
            return self.start(record, result)
        recorded = self._journal.entries.get(self._steps + 1)
        plan = None if recorded and recorded.result else make_plan()
        step = self.start(record, result)
        entry = step._entry
        look = entry.record["name"], check_of_arguments(entry.record)
        if records.is_positional(entry.record):  # A pending step must keep its key.
            entry.key_basis = [self._seed, entry.number, *look]
        else:
            entry.key_basis = key_basis or [self._seed, *look, self._equal_effects[look]]
            self._equal_effects[look] += 1
        if plan:
            plan.key = key_of(entry)
            entry.plan = plan
            self.effects += 1
            self._journal.changed.append(entry)
        return step

    def command(self, command: Command) -> LiveStep[Any]:
        record = records.command(command)
        if command.kind == "send" and self._is_running():
            self._refuse_if_cancelled()
        step = self.start_command(command, record)
        if command.kind != "send" and not command.is_read:
            self._note_work(step)
        if command.kind == "child" and self._journal.is_strict and step._entry.number:
            self._undos.append(undo.Undo(step, None, False))
        return step

    def start_command(self, command: Command, record: Record) -> LiveStep[Any]:
        """An invalid argument is a bug of this function, and no rejection by the receiver."""
        is_new = self._steps >= self._journal.recorded_steps
        if (is_new and command.handler and self._is_running() and not self._is_refused()
                and (problem := validation.check_message(command.handler, record["params"]))):
            self.end_stuck(f"the arguments of step {self._steps + 1} ({label(record)}) are "
                           f"invalid: {problem}")
        run = self.workflow._app._workflows.get(command.type)
        if ((run or command.is_read) and command.handler and self._is_running()
                and not self._is_refused()):
            if run and command.signal is not None:
                self._check_sending(run._signal, command.signal)
            else:
                self._check_sending(command.handler.message, command.args, command.kwargs)
        return self.start(record, command.result)

    def _check_sending(self, encode: Callable[..., object], *args: Any) -> None:
        """A worker cannot tell a run's query, or its input or signal for a run, from JSON."""
        if self.has_rules_8 and self._steps >= self._journal.recorded_steps:
            try:
                fresh_context().run(validators.sending, encode, *args)
            except Mismatch as error:
                self.end_stuck(str(error))

    def sleep(self, name: str, until: timedelta | datetime) -> LiveStep[None]:
        return self.start(records.sleep(name, until, self._clock()), VOID)

    def signal(self, name: str, codec: Codec) -> LiveStep[Any]:
        return self.start({"kind": "step", "do": "signal", "name": name}, codec)

    def set_progress(self, encoded: Any) -> None:
        if self._is_running():
            self._progress = records.checked({"kind": "progress", "value": encoded})

    def _write_progress(self) -> None:
        """Never during a replay, in which watchers would see the run go backwards."""
        if self._progress and not self.has_diverged:
            self._journal.write(self._progress)
        self._progress = None

    # What the function reads. Inside an attempt, it gets that attempt's own.

    def now_ms(self) -> int:
        if execution := _current_execution():
            return execution.plan.now_ms
        now_ms = self._now_ms()
        self._time_reads += 1
        return now_ms

    def _now_ms(self) -> int:
        """A time that the function had read before it was stuck stays the same."""
        for point in reversed(self._journal.resume_points):
            if (self._deliveries, self._steps, self._time_reads) >= point[:3]:
                return max(self._time_ms, point.time_ms)
        return self._time_ms

    def generator(self) -> random.Random:
        if execution := _current_execution():
            return execution.generator
        self._random = self._random or random.Random(self._seed)
        return self._random

    def is_replaying(self) -> bool:
        return not _current_execution() and (self._is_repeating or not self._loop.is_open)

    def is_near_limit(self) -> bool:
        return self._is_near_limit

    def log(self, message: str, args: tuple[object, ...]) -> None:
        if self._is_open() and not self._is_repeating:
            log.info("%s %r: %s", self.workflow.name, self.key, message % args if args else message)


def _is_interruptible(step: LiveStep[Any]) -> bool:
    record = step._entry.record
    return (only_waits(record) or record["do"] == "child") and not step._order


def _current_execution() -> Execution | None:
    attempt = current_attempt.get(None)
    return attempt._link if attempt and isinstance(attempt._link, Execution) else None
