"""Runs the attempts of effects, and decides what follows each."""

import asyncio
import contextlib
import contextvars
import logging
import random
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from dataclasses import dataclass
from datetime import timedelta
from inspect import isawaitable, iscoroutine, iscoroutinefunction
from typing import Any, Generic, Protocol, TypeVar

from pydantic_core import to_json

from ... import _tracing
from ..._errors import (Reject, Retry, bounded, causes_of, describe, details, log,
                        message_with_details)
from ..._lazy import lazy
from ..._values.codecs import (Codec, Mismatch, encode_untyped, from_time_ms, is_replaying,
                               milliseconds)
from ..._variables import await_through, copy_of_context
from .. import rejects
from ..arguments import digest
from ..attempts import Attempt, Link
from ..attempts import current as current_attempt
from ..context import current as current_workflow
from ..effects import LATENESS_MAX, Effect
from .journal import NOT_BEGUN, TIMED_OUT, Entry, Journal
from .records import is_positional
from .repairs import causes

_RESULT_BYTES_MAX = 1 << 20
_EVENT_BYTES_MAX = 1 << 16
_TIMEOUTS_MAX = 5
# After its timeout, code with a permit has this long to return. One that hangs must not keep it.
GRACE_MS = 600_000
_PAUSED = "its worker was paused for longer than its lease"


@dataclass
class Plan:
    """Everything that an attempt needs, as it was when the function started the effect."""

    effect: Effect
    result: Codec
    variables: contextvars.Context
    now_ms: int
    key: str = ""
    undone_key: str = ""
    undone_result: Callable[[], Any] | None = None


def variables_for_attempts() -> contextvars.Context:
    """The workflow's context variables, without those that mark its own code."""
    variables = copy_of_context()
    variables.run(is_replaying.set, False)
    variables.run(current_workflow.set, None)
    return variables


def key_of(entry: Entry) -> str:
    return digest([*entry.key_basis, entry.new_keys])


def final_error(entry: Entry, plan: Plan, now_ms: int) -> str:
    """Why an effect that is not running gets no further attempt; empty if it does."""
    if entry.is_stopped:
        return f"its retries were ended{entry.error and ' after: '}{entry.error}"
    if plan.effect.is_exhausted(entry.attempts):
        return "its worker was lost during its last attempt" if entry.is_lost else entry.error
    if entry.is_lost and plan.effect.is_at_most_once:
        return "its worker was lost, and the step has at_most_once"
    key_life = plan.effect.retry_period + LATENESS_MAX
    if not entry.attempts or now_ms - entry.began_ms <= milliseconds(key_life):
        return ""
    has_queued = plan.effect.limit and entry.queued_for_ms >= milliseconds(LATENESS_MAX)
    cause = "its limit" if has_queued else "a worker or a repair"
    return bounded(f"its retry has waited for {cause}, and comes over {key_life} after its first "
                   "attempt, when the service may have forgotten its idempotency key; if it keeps "
                   "keys for longer, raise the option retry_period; the last error: "
                   + ("its worker was lost" if entry.is_lost else entry.error))


class Run(Protocol):
    """What an attempt needs from its run."""

    address: tuple[str, str]
    traceparent: str | None

    @property
    def may_be_lost(self) -> bool: ...
    def now_ms(self) -> int: ...
    def publish(self, execution: "Execution", text: str) -> None: ...
    def report(self, execution: "Execution", record: Callable[[Journal], None]) -> None: ...


R = TypeVar("R", bound=Run, default=Any)


class Execution(Link, Generic[R]):
    """One attempt. It runs on a pool thread or on the handlers' loop, and reports to its run."""

    is_simulated = False

    def __init__(self, run: R, entry: Entry, plan: Plan, timeout_ms: int,
                 place: int) -> None:
        super().__init__()
        self.run = run
        self.entry = entry
        self.plan = plan
        self.timeout_ms = timeout_ms
        self.place = place  # It may begin once this many records of its owner have committed.
        self.number = entry.attempts + 1
        self.deadline: float | None = None  # Once it has begun.
        self.is_async = iscoroutinefunction(plan.effect.function)
        self.is_over = False  # Its outcome no longer counts.
        self.has_run_code = False
        # The permit of a rate is spent when the attempt begins.
        self.has_permit = bool(entry.record.get("limit")) and not plan.effect.has_rate
        self.is_overdue = False  # It is over, but keeps its permit until its code returns.
        self._is_in_code = False
        self._held: Callable[[Journal], None] | None = None  # Its outcome, until then.
        self._lock = threading.Lock()  # For the last three.
        self._is_interrupted = False
        self._misuse: BaseException | None = None  # The last error that the SDK has raised in it.
        self.task: asyncio.Task[None] | None = None
        self._variables = plan.variables.copy().run(copy_of_context)
        self._pending: Awaitable[Any] | None = None
        self._span: _tracing.Span | None = None

    def __str__(self) -> str:
        return f"step {self.entry.record['name']} of {self.run}"

    @lazy
    def generator(self) -> random.Random:
        return random.Random(self.plan.key)

    def begin(self, now: float) -> None:
        self.deadline = now + self.timeout_ms / 1000

    def abort(self) -> None:
        """Thread-safe. A plain function cannot be stopped, but can ask whether it should."""
        self.is_over = True
        self._end_span("aborted")
        self.cancel()
        if task := self.task:
            with contextlib.suppress(RuntimeError):  # The program has closed its loop.
                task.get_loop().call_soon_threadsafe(task.cancel)

    def publish(self, value: object) -> None:
        with self.detecting_misuse():
            text = to_json(encode_untyped(value, is_sent=True))
            if len(text) > _EVENT_BYTES_MAX:
                raise ValueError(f"an event has up to {_EVENT_BYTES_MAX} bytes, not {len(text)}")
        self.run.publish(self, text.decode())

    @contextlib.contextmanager
    def detecting_misuse(self) -> Iterator[None]:
        """Around the SDK's own checks. No retry can pass them, so their errors are bugs."""
        try:
            yield
        except Exception as error:
            self._misuse = error
            raise

    def _is_misuse(self, error: BaseException) -> bool:
        return self._misuse is not None and any(each is self._misuse for each in causes(error))

    def run_plain(self) -> bool:
        """Returns whether it has ended. Otherwise it continues in `run_async`."""
        if not self._may_run():
            return True
        # They will refer to this attempt. A cycle would keep its arguments until a full collection.
        variables = self._variables.copy()
        try:
            value = variables.run(self._call)
        except BaseException as error:
            self.leave_code()
            self._failed(error)
            return True
        if isawaitable(value):
            self._pending, self._variables = value, variables
            return False
        self.leave_code()
        self._returned(value)
        return True

    def start_task(self, loop: asyncio.AbstractEventLoop, work: Coroutine[Any, Any, None]) -> None:
        self.task = self._variables.run(loop.create_task, work)

    async def run_async(self) -> None:
        if not self._may_run():
            self.discard()
            return
        try:
            value = await await_through(self._resume, self._pending or self._call())
        except BaseException as error:  # Also a CancelledError of its own.
            self.leave_code()
            self._failed(error)
        else:
            self.leave_code()
            self._returned(value)

    def _resume(self, resume: Any, given: Any) -> Any:
        """After a pause, this task may wake before the worker has noticed."""
        if self.is_over or not self.run.may_be_lost:
            return resume(given)
        self.task = None
        self.time_out(f"because {_PAUSED}")
        return resume.__self__.throw(asyncio.CancelledError())

    def discard(self) -> None:
        """In place of `run_async`. Python would warn about a coroutine that is never awaited."""
        if iscoroutine(self._pending):
            self._pending.close()
        self.leave_code()

    def leave_code(self) -> None:
        """Its code has returned, or has had its time to."""
        with self._lock:
            held, self._held = self._held, None
            self._is_in_code = self.is_overdue = False
        if held:
            self.run.report(self, held)

    def _may_run(self) -> bool:
        if not self.is_over and self.run.may_be_lost:
            if self.has_run_code:
                self.time_out(f"because {_PAUSED}")
            else:
                self.give_back(_PAUSED)
        return not self.is_over

    def interrupt(self) -> None:
        """A plain function may have caused the pause itself, by holding the interpreter. So its
        outcome still counts, unless it has seen the request to stop."""
        self._is_interrupted = True
        if self.task:
            self.time_out(f"because {_PAUSED}")
        self.cancel()

    def _was_cut_short(self) -> bool:
        if self._is_interrupted and self.has_noticed and not self.is_over:
            self.time_out(f"because {_PAUSED}")
        return self.is_over

    def _call(self) -> Any:
        self.has_run_code = self._is_in_code = True
        plan = self.plan
        effect = self._own_effect()
        traceparent = self.run.traceparent
        if not self.is_simulated and (tracer := _tracing.tracer()):
            workflow, key = self.run.address
            name = f"{workflow}.{self.entry.record['name']}"
            self._span = _tracing.start_work(tracer, "step", name, key, self.number, traceparent)
            traceparent = self._span.traceparent
            if self.is_over:  # Another thread has just aborted it.
                self._end_span("aborted")
        undone_result = None
        if plan.undone_result:
            with self.detecting_misuse():
                undone_result = plan.undone_result()
        current_attempt.set(Attempt(
            plan.key, self.number, from_time_ms(self.run.now_ms() + self.timeout_ms),
            traceparent, plan.undone_key, undone_result, self))
        return effect.function(*effect.args, **effect.kwargs)

    def _own_effect(self) -> Effect:
        return self.plan.effect.copied()

    def _complete(self, value: Any, text: str) -> None:
        self._end("completed", text=text)

    def _end_span(self, error: BaseException | str | None = None) -> None:
        if self._span:
            self._span.end(error)

    def _returned(self, value: Any) -> None:
        if self._was_cut_short():
            return
        try:
            text = to_json(self.plan.result.encode(value))
            if len(text) > _RESULT_BYTES_MAX:
                raise Mismatch(f"it has {len(text)} bytes as JSON, and the limit is 1 MiB")
        except Exception as error:
            self._end_span(error)
            self._end_at_bug(f"the result of {self} does not fit: {error}")
        else:
            self._end_span()
            self._complete(value, text.decode())

    def _failed(self, error: BaseException) -> None:
        if self._was_cut_short():
            return
        self._end_span(error)
        if self._is_misuse(error) and not isinstance(error, Reject):
            self._end_at_bug(describe(error) + details(error))
            return
        if self.plan.effect.is_rejection(error):
            self._reject(error)
            return
        log.warning("attempt %d of %s failed", self.number, self, exc_info=error)
        effect, entry = self.plan.effect, self.entry
        age = timedelta(milliseconds=self.run.now_ms() - entry.began_ms - entry.queued_for_ms)
        text = bounded(describe(error) + details(error))
        may_retry = isinstance(error, (Exception, asyncio.CancelledError))
        if may_retry and effect.has_retry(self.number, age):
            self._retry("error", text, error.after if isinstance(error, Retry)
                        else effect.delay(self.number, has_jitter=not self.is_simulated))
        else:
            self._give_up(text, effect.is_at_limit(self.number, age))

    def time_out(self, cause: str = "") -> None:
        error = f"{TIMED_OUT} {cause or f'after {timedelta(milliseconds=self.timeout_ms)}'}"
        self._end_span("timeout")
        log.warning("attempt %d of %s was abandoned: %s", self.number, self, error)
        effect = self.plan.effect
        if effect.is_at_most_once or self.entry.timeouts + 1 >= _TIMEOUTS_MAX:
            self._give_up(error, effect.is_at_most_once or effect.is_at_limit(self.number))
        else:
            self._retry("timeout", error, timedelta(0))
        self.abort()

    def terminate(self) -> None:
        self._end("uncertain", error="the run was terminated")
        self.abort()

    def give_back(self, cause: str) -> None:
        self._retry("not_begun", f"{NOT_BEGUN}, because {cause}", timedelta(0))

    def _end(self, state: str, **members: str) -> None:
        self._report(lambda journal: journal.end(self.entry, state, self.run.now_ms(), **members))

    def _give_up(self, error: str, is_at_limit: bool) -> None:
        self._report(
            lambda journal: journal.give_up(self.entry, error, self.run.now_ms(), is_at_limit))

    def _end_at_bug(self, problem: str) -> None:
        """The step is uncertain, so that `resume` repeats it with its key."""
        def record(journal: Journal) -> None:
            journal.set_options(faulty=self.entry.number)
            journal.end(self.entry, "uncertain", self.run.now_ms(), error=bounded(problem))

        self._report(record)

    def _reject(self, error: BaseException) -> None:
        described = rejects.describe(error, self.plan.effect.rejects)
        log.log(logging.WARNING if causes_of(error) else logging.INFO, "%s was rejected", self,
                exc_info=error)
        is_plain = is_positional(self.entry.record)
        message = bounded(str(error)) if is_plain else message_with_details(error)

        def record(journal: Journal) -> None:
            if described:
                journal.set_options(step=self.entry.number, rejection=described)
            journal.end(self.entry, "failed", self.run.now_ms(), error=message,
                        may_have_run=self.number > 1 or self.entry.ran_before)

        self._report(record)

    def _retry(self, cause: str, error: str, pause: timedelta) -> None:
        def record(journal: Journal) -> None:
            is_last = self.entry.is_stopped or self.plan.effect.is_exhausted(self.number)
            if is_last and cause != "not_begun":
                journal.end(self.entry, "uncertain", self.run.now_ms(), error=error)
            else:
                journal.fail(self.entry, cause, error, self.run.now_ms(), milliseconds(pause))

        self._report(record)

    def _report(self, record: Callable[[Journal], None]) -> None:
        """Recording the outcome returns the permit."""
        with self._lock:
            if self.is_over:
                return
            self.is_over = True
            if self.has_permit and self._is_in_code:
                self._held, self.is_overdue = record, True
                return
        self.run.report(self, record)
