"""An effect is a step that calls the user's function. This holds its arguments and options."""

import functools
import types
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, Self, TypedDict

from .._backoff import pause_ms
from .._errors import DefinitionError, Reject, Retry, misdeclared
from .._values.codecs import Codec, milliseconds, text, untyped_signature
from . import arguments, columns, rejects, results
from .rejects import Classes

# No attempt starts this long after the retry period, so that a receiver may forget its keys.
LATENESS_MAX = timedelta(hours=11)
_DELAY_MIN, _DELAY_MAX = timedelta(milliseconds=1), timedelta(hours=6)
_TIMEOUT_MIN, _TIMEOUT_MAX = timedelta(milliseconds=100), timedelta(hours=24)
_PERIOD_MAX = timedelta(days=31)
_RETRY_PERIOD = timedelta(hours=12)


@dataclass(frozen=True)
class Limit:
    """At most `max` steps with this name and key run at once, across all workers of the app.

    With `per`, it is a rate instead: at most `max` attempts begin within any period of that
    length, as in `Limit("mail", 100, key=tenant, per=timedelta(minutes=1))`.
    An attempt counts from when it begins, so no larger burst follows an outage. Network delays
    vary, so leave a margin. Changing the period starts a new count.

    Retries get permits first, because their keys grow old, and a paused run loses its place.
    Without `per`, an attempt keeps its permit until its code returns, even after a timeout or
    `terminate`, and its retry waits that long. A worker gives up on such code at most 10 minutes
    after its timeout.
    """

    name: str
    max: int
    key: str = ""
    per: timedelta | None = None

    def __post_init__(self) -> None:
        if type(self.max) is not int or not 1 <= self.max <= 1_000_000:
            raise ValueError(f"a limit's max must be from 1 to 1,000,000, not {self.max!r}")
        size = len((text(self.name) + text(self.key)).encode())
        most = 255 if self.per is None else 240
        if not self.name or "/" in self.name or size > most:
            raise ValueError(f"a limit needs a name without /, of up to {most} bytes with its key")
        is_period = isinstance(self.per, timedelta) and _DELAY_MIN <= self.per <= _PERIOD_MAX
        if self.per is not None and not is_period:
            raise ValueError(f"per must be a timedelta from 1 ms to 31 days, not {self.per!r}")


class StepOptions(TypedDict, total=False):
    """For `Workflow.options`. `timeout` defaults to the workflow's `step_timeout`.

    Each pause before a retry varies at random by up to half, within its bounds, so that steps which
    failed together do not return together. Simulations have no such jitter.

    An exception of a class in `rejects` ends the retries like a Reject. The wait then raises the
    listed class, with the message and its plain JSON fields.
    """

    retries: int | None
    retry_delay_min: timedelta
    retry_delay_max: timedelta
    retry_period: timedelta
    timeout: timedelta | None
    at_most_once: bool
    limit: Limit | None
    rejects: Classes


@dataclass
class Effect:
    """The arguments of `Workflow.step`."""

    function: Callable[..., Any]
    args: tuple[Any, ...]
    kwargs: dict[str, Any]
    retries: int | None = None
    retry_delay_min: timedelta = timedelta(seconds=1)
    retry_delay_max: timedelta = timedelta(minutes=10)
    retry_period: timedelta = _RETRY_PERIOD
    timeout: timedelta | None = None
    at_most_once: bool = False
    limit: Limit | None = None
    rejects: Classes = ()
    copies: columns.Copies | None = None  # Once it is saved, in place of `args` and `kwargs`.

    @staticmethod
    def of(function: Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any],
           options: StepOptions) -> "Effect":
        if not callable(function):
            raise TypeError("pass the function and its arguments, as in w.step(name, f, x)")
        if options and (unknown := options.keys() - StepOptions.__optional_keys__):
            raise TypeError(f"a step has no option {min(unknown)!r}; its options are "
                            + ", ".join(StepOptions.__annotations__))
        made = Effect(function, args, kwargs, **options)
        if getattr(made.target, "__name__", "") == "<lambda>":
            raise TypeError("a lambda has no return hint, and reads its variables too late; pass "
                            "the function and its arguments, as in w.step(name, charge, card, "
                            "cents=500) or step.undo(refund, card)")
        if not options:
            return made
        if made.retries is not None and (type(made.retries) is not int or made.retries < 0):
            raise ValueError(f"retries must be None or an integer from 0, not {made.retries!r}")
        made.rejects = rejects.checked(made.rejects)
        made._check_options()
        return made

    def _check_options(self) -> None:
        if not _DELAY_MIN <= self.retry_delay_min <= self.retry_delay_max <= _DELAY_MAX:
            raise ValueError("the retry delays must be in order, from 1 ms to 6 hours, but "
                             f"retry_delay_min is {self.retry_delay_min} and retry_delay_max is "
                             f"{self.retry_delay_max}")
        if self.timeout is not None and not _TIMEOUT_MIN <= self.timeout <= _TIMEOUT_MAX:
            raise ValueError(f"the timeout must be from 100 ms to 24 hours, not {self.timeout}")
        if not (self.limit is None or isinstance(self.limit, Limit)):
            raise TypeError(f"the limit must be a troupe.Limit, not {self.limit!r:.60}")
        if self.at_most_once and self.retries is None:
            self.retries = 0

    @property
    def target(self) -> Callable[..., Any]:
        """The function inside any `partial`."""
        function = self.function
        while isinstance(function, functools.partial):
            function = function.func
        return function

    def hash_of_arguments(self) -> str:
        named = arguments.canonical(self.kwargs) if self.kwargs else {}
        return arguments.digest([list(map(arguments.canonical, self.args)), named])

    @property
    def is_at_most_once(self) -> bool:
        return bool(self.at_most_once) or self.retries == 0

    @property
    def has_rate(self) -> bool:
        return self.limit is not None and self.limit.per is not None

    def saved(self) -> Self:
        """With the arguments as they are now."""
        if columns.IMMUTABLE.issuperset(map(type, (*self.args, *self.kwargs.values()))):
            return self
        return replace(self, args=(), kwargs={}, copies=columns.save([self.args, self.kwargs]))

    def copied(self) -> Self:
        """A saved effect with its own copy of the arguments, for one attempt."""
        if self.copies is None:
            return self
        args, kwargs = self.copies()
        return replace(self, args=args, kwargs=kwargs, copies=None)

    def result(self, is_strict: bool = False) -> Codec:
        try:
            return results.codec_for(results.hint_of(self.target), is_strict)
        except DefinitionError as error:
            named = self.target if hasattr(self.target, "__qualname__") else type(self.target)
            raise misdeclared(named, f"result: {error}") from None

    def is_rejection(self, error: BaseException | None) -> bool:
        return isinstance(error, (Reject, *self.rejects)) and not isinstance(error, Retry)

    def mismatch(self) -> str:
        """Why the function cannot take the arguments; empty if it can, or if that is unknown."""
        function = self.function
        if (isinstance(function, types.FunctionType) and not function.__code__.co_kwonlyargcount
                and function.__code__.co_argcount == len(self.args) and not self.kwargs):
            return ""  # A signature would cost more than the rest of the step.
        try:  # A decorator may supply arguments of the function that it wraps.
            signature = untyped_signature(function, follow_wrapped=False)
        except (TypeError, ValueError):  # Many built-in functions have none.
            return ""
        try:
            signature.bind(*self.args, **self.kwargs)
        except TypeError as error:
            return str(error)
        return ""

    def is_exhausted(self, attempts: int) -> bool:
        """Whether no attempt may follow these, however they have ended."""
        return self.retries is not None and attempts > self.retries

    def is_at_limit(self, attempts: int, age: timedelta = timedelta(0)) -> bool:
        """Whether its retries have reached a limit that the program has set."""
        return self.is_exhausted(attempts) or _RETRY_PERIOD != self.retry_period <= age

    def has_retry(self, attempts: int, age: timedelta) -> bool:
        return age < self.retry_period and (self.retries is None or attempts <= self.retries)

    def delay(self, attempts: int, has_jitter: bool = False) -> timedelta:
        least_ms, most_ms = milliseconds(self.retry_delay_min), milliseconds(self.retry_delay_max)
        return timedelta(milliseconds=pause_ms(attempts, least_ms, most_ms, has_jitter))
