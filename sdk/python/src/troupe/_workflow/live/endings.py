"""Decides what an exception that leaves a workflow's function means for its run."""

import asyncio
from typing import Any

from ..._errors import Reject, RunCancelled, StepFailed, StepTimeout, StepUncertain, leaves
from .journal import Journal
from .steps import LiveStep


DEADLINE_ADVICE = ("a deadline has passed, and time never starts an undo; cancel the run, or "
                   "deploy code that catches this exception and then resume it")


def is_deadline(error: BaseException) -> bool:
    """Whether it comes from `within`, `asyncio.timeout` or `asyncio.wait_for`."""
    return isinstance(error, StepTimeout) or (
        isinstance(error, TimeoutError) and isinstance(error.__cause__, asyncio.CancelledError))


class Endings:
    def __init__(self) -> None:
        self._raised: dict[int, tuple[BaseException, LiveStep[Any]]] = {}

    def note_error(self, error: BaseException, step: LiveStep[Any]) -> None:
        """A StepUncertain or a class in `rejects` can fail the run only if a step has raised it."""
        if step._is_from_w_step and not isinstance(error, StepFailed):
            self._raised[id(error)] = error, step

    def fails_run(self, error: BaseException, steps: int, has_stop_rule: bool,
                  journal: Journal) -> bool:
        """For a run that has started this many steps. Any other exception makes it stuck."""
        if journal.is_strict and self.is_uncaught_deadline(error):
            return False
        if journal.has_rules_8 and isinstance(error, StepUncertain):
            return False
        if isinstance(error, StepFailed):
            # `resume` repeats a call whose handler threw, but only until the next step starts.
            return not has_stop_rule or error._bug_at_step != steps
        if isinstance(error, StepUncertain):
            return id(error) in self._raised and self._raised[id(error)][1]._undos > 0
        return self.is_outcome(error)

    def is_uncaught_deadline(self, error: BaseException) -> bool:
        """A step's own TimeoutError is a rejection, if `rejects` lists it."""
        return is_deadline(error) and id(error) not in self._raised

    def bug_in(self, error: BaseException) -> BaseException | None:
        return next((each for each in leaves(error) if not self.is_outcome(each)), None)

    def is_outcome(self, error: BaseException) -> bool:
        """Whether it comes from a step, rather than from a bug in the function."""
        return id(error) in self._raised or is_deadline(error) or isinstance(
            error, (Reject, RunCancelled, StepFailed, StepUncertain))
