"""The package's exceptions, and how a failure is described and logged."""

import contextlib
import functools
import inspect
import logging
import os
import re
import sysconfig
import traceback
from collections.abc import Iterable
from datetime import timedelta
from types import CodeType, FrameType
from typing import Any

log = logging.getLogger("troupe")

TEXT_BYTES_MAX = 4096
# In a recorded error, the stack and the causes follow this. No workflow sees them.
DETAILS = "\n\nDetails:\n"
_MESSAGE_BYTES_MAX = 4000  # Leaves room for that.
_CAUSES_MAX = _FRAMES_MAX = 8
_PACKAGE = os.path.dirname(__file__) + os.sep
_LIBRARIES = (_PACKAGE, "<", sysconfig.get_path("stdlib"), sysconfig.get_path("purelib"))
# As in a node's log: control characters, line separators, and overrides of the text's direction.
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
_CONTINUATION = "  | "


def _escape(found: re.Match[str]) -> str:
    if found[0] == "\n":
        return "\n" + _CONTINUATION
    code = ord(found[0])
    return f"\\x{code:02x}" if code < 0x100 else f"\\u{code:04x}"


def _formats_stacks_itself(logger: logging.Logger | None) -> bool:
    """Whether this logger's records reach a formatter that overrides `formatException`."""
    if logger is None:
        return False
    usual = logging.Formatter.formatException
    return (any(getattr(type(each.formatter), "formatException", usual) is not usual
                for each in logger.handlers)
            or logger.propagate and _formats_stacks_itself(logger.parent))


def _escape_record(record: logging.LogRecord) -> bool:
    """Records quote users' text, which must not pass for another record or control a terminal.
    Line breaks are marked instead of escaped, so that a stack stays readable."""
    # A handler reports a record that cannot be formatted; a filter would raise in the caller.
    with contextlib.suppress(Exception):
        if _CONTROL.search(message := record.getMessage()):
            record.msg, record.args = _CONTROL.sub(_escape, message), ()
        # With `exc_text`, no formatter calls its `formatException`, which may be hiding secrets.
        if record.exc_info and not _formats_stacks_itself(log):
            stack = logging.Formatter().formatException(record.exc_info)
            record.exc_text = _CONTINUATION + _CONTROL.sub(_escape, stack)
    return True


log.addFilter(_escape_record)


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

    # Under an earlier rule, if the called handler threw: the run's steps at the delivery.
    _bug_at_step: int | None = None


class RunCancelled(Exception):
    """The run was cancelled. Raised by every step that is not shielded. A run whose function has
    received this is undone and fails, whatever the function returns. A loop that catches it is
    ended after 100 times."""


class StepTimeout(TimeoutError):
    """The deadline of `Step.within` came first. The step continues until the function ends, and is
    then stopped and undone unless a later wait has received it. If nothing catches this, the run is
    stuck."""


class Cancelled(RunCancelled, StepFailed):
    """In a stored run of the rule "interrupt", one wait for a sleep, signal or child raises it."""


# In a stored run of an earlier rule, `except StepFailed` also catches a deadline.
EarlierStepTimeout = type("StepTimeout", (StepTimeout, StepFailed), {"__module__": __name__})


class StepUncertain(Exception):
    """A step has reached its own retry limit, and may or may not have run. If the function catches
    this, the step's undo step runs when the function ends. Otherwise the run is stuck."""

    _details = ""  # The stack and causes of the step's last error.


def needs_live_runs(feature: str) -> RuntimeError:
    return RuntimeError(f"{feature} needs a run that started in an app version with live runs; "
                        "raise the version, and test w.version for earlier runs")


@functools.lru_cache(maxsize=1024)
def warn_once(workflow: str, problem: str) -> None:
    log.warning("in the workflow %s, %s", workflow, problem)


def is_library(path: str) -> bool:
    return path.startswith(_LIBRARIES) or "site-packages" in path


def leaves(error: BaseException) -> list[BaseException]:
    """Of the exception group that a task group raises."""
    if isinstance(error, BaseExceptionGroup):
        return [leaf for each in error.exceptions for leaf in leaves(each)]
    return [error]


def bounded(text: str) -> str:
    """Valid UTF-8 within the limit for error texts."""
    return text.encode(errors="replace")[:TEXT_BYTES_MAX].decode(errors="ignore")


def _place(code: CodeType, line: int) -> str:
    return f" ({os.path.basename(code.co_filename)}:{line} in {code.co_name})"


def _places(frames: Iterable[tuple[FrameType, int]]) -> list[str]:
    """Those in the user's code, or else those in other libraries."""
    others = [(frame.f_code, line) for frame, line in frames
              if not frame.f_code.co_filename.startswith(_PACKAGE)]
    own = [each for each in others if not each[0].co_filename.startswith(_LIBRARIES)] or others
    return [_place(*each) for each in own[:_FRAMES_MAX]]


def locate(frames: Iterable[tuple[FrameType, int]]) -> str:
    """Such as " (shop.py:12 in pay)", for the first frame of the user's code."""
    return next(iter(_places(frames)), "")


def describe(error: BaseException, function: object = None) -> str:
    """Such as "KeyError: 'a' (shop.py:12 in pay)". If the user's code has already returned, as when
    its result does not fit, the place is that of `function`."""
    place = locate(reversed(list(traceback.walk_tb(error.__traceback__))))
    if not place and (code := getattr(function, "__code__", None)):
        place = _place(code, code.co_firstlineno)
    return bounded(bounded(f"{type(error).__name__}: {error}")[:900] + place)


def causes_of(error: BaseException) -> list[BaseException]:
    """Those that Python would print directly above it, or inside it."""
    cause = error.__cause__ if error.__suppress_context__ else error.__context__
    return [each for each in (*leaves(error), cause) if each is not None and each is not error]


def details(error: BaseException) -> str:
    """The user's frames and the causes, to append to `describe`. Empty if they add nothing."""
    lines, errors = [], [error]
    for each in errors:
        if each is not error:
            lines.append(f"caused by: {traceback.format_exception_only(each)[0].strip():.300}")
        frames = reversed(list(traceback.walk_tb(each.__traceback__)))
        lines += [f"  at {place.strip(' ()')}" for place in _places(frames)]
        if isinstance(each, StepUncertain) and each._details:
            lines += ["caused by the step's error:", each._details]
        errors += causes_of(each)[:_CAUSES_MAX - len(errors)]
    return DETAILS + "\n".join(lines) if len(lines) > 1 or len(errors) > 1 else ""


def message_with_details(error: BaseException) -> str:
    """The message ends at the last separator, even if it or a cause has one of its own."""
    message = bounded(str(error)).encode()[:_MESSAGE_BYTES_MAX].decode(errors="ignore")
    lines = [line for line in details(error).removeprefix(DETAILS).split("\n") if line]
    return bounded(message + DETAILS + "\n".join(lines)) if lines or DETAILS in message else message


def misdeclared(declared: Any, problem: object) -> DefinitionError:
    """An error that starts with the file and line of a class or function."""
    try:
        place = f"{inspect.getsourcefile(declared)}:{inspect.getsourcelines(declared)[1]}: "
    except (OSError, TypeError):
        place = ""
    return DefinitionError(f"{place}{declared.__qualname__}: {problem}")
