"""The package's exceptions, and how a failure is described with the user's line."""

import inspect
import logging
import os
import sysconfig
import traceback
from collections.abc import Iterable
from datetime import timedelta
from types import CodeType, FrameType
from typing import Any

from ._forks import ProcessLock

log = logging.getLogger("troupe")
# In Python 3.11.7, `ast.parse` can raise SystemError if two threads call it at once.
parsing = ProcessLock()

TEXT_BYTES_MAX = 4096
_PACKAGE = os.path.dirname(__file__) + os.sep
_LIBRARIES = (_PACKAGE, "<", sysconfig.get_path("stdlib"), sysconfig.get_path("purelib"))


class Reject(Exception):
    """Raise this in a handler or a step to fail permanently. The caller gets the text."""


class CodedReject(Reject):
    """A rejection that a caller gets with another code than "refused"."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


class Retry(Exception):
    """Raise this in a handler to discard its changes and run it again after a pause."""

    def __init__(self, after: timedelta = timedelta(seconds=1)) -> None:
        if not timedelta(0) <= after <= timedelta(hours=24):
            raise ValueError(f"the pause must be from 0 to 24 hours, not {after}")
        super().__init__(after)
        self.after = after


class Error(Exception):
    """A failed request. `code` is one of Troupe's error codes, such as "refused". `reason` tells
    refusals apart, such as "rejected" and "handler_failed", and is empty if there is none."""

    _status = 0  # Of the HTTP response, if there was one.
    _is_from_node = False  # Otherwise it is from a proxy, or there was no response.
    _is_result = False  # The command's own result, which is the same for all of its attempts.

    def __init__(self, code: str, message: str, retriable: bool = False, reason: str = "") -> None:
        super().__init__(code, message, retriable)
        self.code = code
        self.message = message
        self.retriable = retriable
        self.reason = reason

    @property
    def _is_foreign(self) -> bool:
        """A response that is not a node's. A proxy may have forwarded the request before it."""
        return self._status != 0 and not self._is_from_node

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class DefinitionError(TypeError):
    """An actor or workflow is declared in a way that Troupe cannot store or run."""


class Mismatch(ValueError):
    """A value does not fit its type. The text starts with the path to it."""

    def __init__(self, problem: str, path: str = "") -> None:
        super().__init__(f"{path}: {problem}" if path else problem)
        self.problem = problem
        self.path = path

    def inside(self, name: object) -> "Mismatch":
        return Mismatch(self.problem, f"{name}.{self.path}" if self.path else str(name))


class StepFailed(Exception):
    """A step of a workflow was rejected. If nothing catches this, the run has failed."""

    # If the called handler threw: the number of steps that the run had at the delivery.
    _bug_at_step: int | None = None


class Cancelled(StepFailed):
    """The run was cancelled. Raised once, by a wait for a sleep, a signal or a child, unless the
    workflow has `cancellation="stop"`."""


class RunCancelled(Exception):
    """A run with `cancellation="stop"` was cancelled. Raised by every step that is not shielded."""


class StepTimeout(StepFailed, TimeoutError):
    """The deadline of `Step.within` came first. The step itself continues."""


class StepUncertain(Exception):
    """A step may or may not have run. If nothing catches this, the run is stuck."""


def needs_live_runs(feature: str) -> RuntimeError:
    return RuntimeError(f"{feature} needs a run that started in an app version with live runs; "
                        "raise the version, and test w.version for earlier runs")


def bounded(text: str) -> str:
    """Valid UTF-8 within the limit for error texts."""
    return text.encode(errors="replace")[:TEXT_BYTES_MAX].decode(errors="ignore")


def _place(code: CodeType, line: int) -> str:
    return f" ({os.path.basename(code.co_filename)}:{line} in {code.co_name})"


def locate(frames: Iterable[tuple[FrameType, int]]) -> str:
    """Such as " (shop.py:12 in pay)", for the first frame of the user's code, or else the first of
    another library."""
    others = [(frame.f_code, line) for frame, line in frames
              if not frame.f_code.co_filename.startswith(_PACKAGE)]
    own = [each for each in others if not each[0].co_filename.startswith(_LIBRARIES)] or others
    return _place(*own[0]) if own else ""


def describe(error: BaseException, function: object = None) -> str:
    """Such as "KeyError: 'a' (shop.py:12 in pay)". If the user's code has already returned, as when
    its result does not fit, the place is that of `function`."""
    place = locate(reversed(list(traceback.walk_tb(error.__traceback__))))
    if not place and (code := getattr(function, "__code__", None)):
        place = _place(code, code.co_firstlineno)
    return bounded(bounded(f"{type(error).__name__}: {error}")[:900] + place)


def misdeclared(declared: Any, problem: object) -> DefinitionError:
    """An error that starts with the file and line of a class or function."""
    try:
        with parsing.lock:
            place = f"{inspect.getsourcefile(declared)}:{inspect.getsourcelines(declared)[1]}: "
    except (OSError, TypeError, SystemError):  # The user's threads may parse too.
        place = ""
    return DefinitionError(f"{place}{declared.__qualname__}: {problem}")
