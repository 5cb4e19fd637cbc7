"""Decides what an exception that leaves a workflow's function means for its run."""

import asyncio

from ..._errors import Reject, RunCancelled, StepFailed, StepUncertain


def leaves(error: BaseException) -> list[BaseException]:
    """Of the exception group that a task group raises. Python 3.10 has no class for it."""
    if any(base.__name__ == "BaseExceptionGroup" for base in type(error).__mro__):
        return [leaf for each in getattr(error, "exceptions") for leaf in leaves(each)]
    return [error]


def fails_run(error: BaseException, steps: int) -> bool:
    """For a run that has started this many steps. Any other exception makes it stuck."""
    if isinstance(error, StepFailed):
        # `resume` repeats a call whose handler threw, but only until the next step starts.
        return error._bug_at_step != steps
    return is_outcome(error) and not isinstance(error, StepUncertain)


def bug_in(error: BaseException) -> BaseException | None:
    return next((each for each in leaves(error) if not is_outcome(each)), None)


def is_outcome(error: BaseException) -> bool:
    """Whether it comes from a step, rather than from a bug in the function."""
    # As `within` does, `asyncio.timeout` and `wait_for` fail the run.
    return isinstance(error, (Reject, RunCancelled, StepFailed, StepUncertain)) or (
        isinstance(error, asyncio.TimeoutError)
        and isinstance(error.__cause__, asyncio.CancelledError))
