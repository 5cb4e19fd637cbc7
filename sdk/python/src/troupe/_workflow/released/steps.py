"""Runs the function of a workflow's step. Each step has its own actor, which stores nothing.

The request carries the journal up to the step, so any worker can find the function by a replay.
"""

from collections.abc import Awaitable
from datetime import timedelta
from inspect import isawaitable
from typing import Any

from pydantic_core import to_json

from ..._definitions.context import Context
from ..._definitions.workflows import WorkflowType
from ..._errors import Reject, Retry, bounded, describe, log
from ..._values.codecs import Mismatch, from_time_ms
from ..attempts import Attempt
from ..attempts import current as _attempt
from ..effects import LATENESS_MAX, Effect
from . import journal as _journal
from .replay import Outcome, Pass


def _reply(**outcome: Any) -> str:
    """The members to add to the step's entry in the journal."""
    return to_json(outcome).decode()


class StepActor:
    def __init__(self, workflow: WorkflowType[..., Any]) -> None:
        self._workflow = workflow

    def run(self, c: Context, key: str, version: int, journal: str, number: int) -> str:
        replay = Pass(self._workflow, key, version, _journal.read(journal), c._turn["now_ms"],
                      wanted=number).run()
        name = replay.journal["steps"][number - 1]["name"]
        if replay.outcome is not Outcome.FOUND:
            return _reply(uncertain=True, error=replay.value if replay.outcome is Outcome.STUCK
                          else f"the code no longer starts step {number}, {name}")
        execution = _Execution(c, replay.value, f"step {name} of {self._workflow.name} {key!r}")
        # The turn awaits a coroutine, so that an `async` function runs on the event loop.
        return execution.start()  # type: ignore[return-value]


class _Execution:
    def __init__(self, c: Context, effect: Effect, label: str) -> None:
        self._effect = effect
        self._label = label
        self._age = timedelta(milliseconds=c._turn["now_ms"] - c._item["time_ms"])
        self._attempt = Attempt(c.key, c.attempt,
                                from_time_ms(c._turn["now_ms"] + c._turn["timeout_ms"]),
                                c.traceparent)

    def start(self) -> str | Awaitable[str]:
        if self._age > self._effect.retry_period + LATENESS_MAX:
            return _reply(uncertain=True, error="the step waited too long for a worker")
        if self._effect.is_exhausted(earlier := self._attempt.number - 1):
            return _reply(uncertain=True, error=f"attempt {earlier} timed out or was lost")
        token = _attempt.set(self._attempt)
        try:
            value = self._effect.function(*self._effect.args, **self._effect.kwargs)
        except Exception as error:
            return self._failed(error)
        finally:
            _attempt.reset(token)
        return self._finish(value) if isawaitable(value) else self._returned(value)

    async def _finish(self, pending: Awaitable[Any]) -> str:
        _attempt.set(self._attempt)  # The task has its own copy.
        try:
            value = await pending
        except Exception as error:
            return self._failed(error)
        return self._returned(value)

    def _returned(self, value: Any) -> str:
        try:
            reply = _reply(value=self._effect.result().encode(value))
            if len(reply.encode()) > _journal.BYTES_MAX:
                raise Mismatch("it exceeds the size of a run")
        except Mismatch as error:
            return _reply(uncertain=True,
                          error=bounded(f"the result of {self._label} does not fit: {error}"))
        return reply

    def _failed(self, error: Exception) -> str:
        if isinstance(error, Reject):
            return _reply(error=bounded(str(error)))
        effect, number = self._effect, self._attempt.number
        log.warning("attempt %d of %s failed", number, self._label, exc_info=error)
        if not effect.has_retry(number, self._age):
            return _reply(uncertain=True, error=describe(error))
        if isinstance(error, Retry):
            raise error
        raise Retry(effect.delay(number))
