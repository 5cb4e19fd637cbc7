"""Validates a run's input and signals, which the cluster accepts without a worker.

That happens once. If it changes a value or generates a default, an `options` record keeps the
outcome for replays.
"""

import contextvars
from collections.abc import Callable
from typing import Any

from ..._definitions.actors import Handler
from ..._definitions.workflows import WorkflowType
from ..._errors import Reject, bounded
from ..._values import unstored
from ..._values.codecs import Mismatch, is_replaying, may_be_earlier
from ..._variables import fresh_context
from .journal import Journal, Record


def replaying(journal: Journal) -> contextvars.Context:
    variables = fresh_context()
    variables.run(is_replaying.set, True)
    variables.run(unstored.is_checked.set, journal.has_rules_8)
    return variables


def _differs(journal: Journal, valid: Any, given: Any, reread: Callable[[Any], Any]) -> bool:
    if valid == given:
        return False
    variables = replaying(journal)
    variables.run(may_be_earlier.set, False)
    try:
        return bool(valid != variables.run(reread, given))
    except Mismatch:
        return True


def validate_input(workflow: WorkflowType[..., Any], journal: Journal) -> None:
    handler, given = workflow._start, journal.start["input"]
    valid = replaying(journal).run(handler.params.encode, handler.validate(given))
    if _differs(journal, valid, given, handler.params.upgrade):
        journal.set_options(input=valid)


def check_message(handler: Handler, params: dict[str, Any]) -> str:
    """Why the receiver would find a step's arguments invalid; empty if it would not."""
    try:
        fresh_context().run(handler.validate, params, True)
    except Reject:  # A validator has chosen that outcome, so the receiver gives it.
        return ""
    except Exception as error:
        return bounded(str(error))
    return ""


def check_signal(workflow: WorkflowType[..., Any], journal: Journal, signal: Record) -> str:
    """Why it is invalid; empty if it is not."""
    if "unreadable" in signal:
        return ""  # Reading it makes the run stuck.
    kind = next(each for each, name in workflow._signals.items() if name == signal["name"])
    known = workflow._app._known
    plain = known.signals.struct(kind)
    try:
        received = known.receiving_signals.struct(kind).decode(signal["value"])
        valid = replaying(journal).run(plain.encode, received)
    except Exception as error:
        return bounded(f"the signal {signal['name']} is invalid: {error}")
    if _differs(journal, valid, signal["value"], lambda value: plain.encode(plain.decode(value))):
        journal.set_options(signal=signal["number"], value=valid)
    return ""
