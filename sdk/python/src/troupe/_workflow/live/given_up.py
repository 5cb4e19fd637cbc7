"""Knows which steps the function has given up on, and reports the work that nothing undoes."""

from collections.abc import Iterable, Iterator
from typing import Any

from ..._errors import DETAILS
from .receipts import is_abandoned
from .steps import LiveStep


class GivenUp:
    def __init__(self) -> None:
        # Under rules 8, the effects, commands and children whose outcome the function lacks.
        self._unreceived: dict[LiveStep[Any], None] = {}
        self._uncertain: set[LiveStep[Any]] = set()  # The function has got their StepUncertain.
        self._cancelled: list[LiveStep[Any]] = []  # Until they have ended, and been reported.
        self._doubtful: list[LiveStep[Any]] = []  # They count if their outcome is unknown.
        self._drained: list[LiveStep[Any]] = []  # Delivered only because of a cancellation.
        self._is_kept = False  # The run has completed or restarted.
        self._readers: dict[LiveStep[Any], set[Any]] = {}  # The tasks, if a step can be undone.
        self._stranded: dict[LiveStep[Any], str] = {}  # With the reason to doubt that it may stay.

    def note_start(self, step: LiveStep[Any]) -> None:
        self._unreceived[step] = None

    def note_awaited(self, step: LiveStep[Any]) -> None:
        step._is_awaited = True

    def note_read(self, step: LiveStep[Any], task: Any) -> None:
        if step._is_certain:
            if step._undos or step._reports("held"):
                self._readers.setdefault(step, set()).add(task)
            step._is_received = True
            self._unreceived.pop(step, None)
        elif step._is_delivered and not step._ends_with_cancellation():
            step._is_received = False
            self._uncertain.add(step)

    def note_win(self, step: LiveStep[Any], task: Any) -> None:
        """The function may act on a race's winner without reading whether it has failed."""
        if step._is_certain:
            self.note_read(step, task)
        elif not (step._is_given_up or step in self._uncertain):
            step._is_received = True

    def note_cancelled(self, step: LiveStep[Any]) -> None:
        if not step._is_given_up:
            step._is_given_up = True
            self._cancelled.append(step)

    def note_drained(self, step: LiveStep[Any]) -> None:
        """After a cancellation, each step is delivered, so the engine takes it for read."""
        if step in self._unreceived and step._state in ("failed", "uncertain"):
            self._drained.append(step)

    def steps(self) -> list[LiveStep[Any]]:
        """For a function that has ended. A step that it has never awaited continues."""
        return [step for step in self._unreceived
                if step._is_awaited and not step._is_received or step._is_given_up]

    def take_at_end(self) -> list[LiveStep[Any]]:
        """For a function that has returned or restarted."""
        steps = self.steps()
        for step in steps:
            self.note_cancelled(step)
        self._doubtful += steps
        return steps

    def note_kept(self, steps: Iterable[LiveStep[Any]], is_cancellation_caught: bool) -> None:
        """The run has ended without undoing these. A task that the function has given up on may
        have acted on one, and a task that has caught the cancellation may have told the function.
        So only an operator can tell whether they must be undone."""
        self._is_kept = True
        known: dict[Any, bool] = {}
        for step in steps:
            if step._state != "completed" or step not in self._readers:
                continue
            if all(is_abandoned(task, known) for task in self._readers[step]):
                self._stranded[step] = "only a task that was given up has its result"
            elif is_cancellation_caught:
                self._stranded[step] = "a background task has caught the run's cancellation"

    def note_undone(self) -> None:
        """The run has undone its steps, although one without an undo step may have run."""
        for step in self.steps():
            self.note_cancelled(step)
        self._doubtful += [step for step in self._unreceived if step not in self._uncertain]

    def take_problems(self, cancel_position: int) -> Iterator[tuple[LiveStep[Any], str]]:
        """After the run's end. The engine reports a failure that was never delivered."""
        cancelled, doubtful = self._cancelled, self._doubtful
        self._cancelled, self._doubtful = [each for each in cancelled if not each._entry.result], []
        for step in cancelled:
            if (step._is_unwanted and step._state == "completed"
                    and not (step._undos or step._reports("held"))):
                yield step, f"{step} was cancelled but has completed, and has no undo step"
        drained, self._drained = self._drained, []
        for step in drained if self._is_kept else ():
            entry = step._entry  # A cancellation is meant to fail children, and to end retries.
            is_stopped = entry.position > cancel_position and (
                step._state == "uncertain" or entry.record["do"] == "child")
            if not (step._is_awaited or step._is_given_up or is_stopped):
                error = (entry.result or {}).get("error", "").partition(DETAILS)[0]
                yield step, f"the workflow has ended without reading the failure of {step}: {error}"
        stranded, self._stranded = self._stranded, {}
        for step, reason in stranded.items():
            yield step, f"{step} is not undone, but {reason}"
        for step in doubtful:
            if step._is_delivered and step._state == "uncertain" and not step._undos:
                yield step, f"{step} may have taken effect, and has no undo step"
