"""A workflow's steps: what the function asks for, and the handle that it awaits."""

import abc
import functools
import inspect
import types
from collections.abc import Callable, Generator
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Concatenate, Generic, NamedTuple, ParamSpec, TypeVar, overload

from typing_extensions import Self, TypedDict, TypeVarTuple, Unpack

from .._definitions.actors import Catalog, Handler, target_of
from .._definitions.context import Context, checked_key
from .._errors import DefinitionError, misdeclared
from .._values.codecs import Codec, codec_of, hints_of, text
from .unhinted import STRICT_UNHINTED, UNHINTED

A = TypeVar("A")
P = ParamSpec("P")
T = TypeVar("T", covariant=True)
Ts = TypeVarTuple("Ts")
# No attempt starts this long after the retry period, so that a receiver may forget its keys.
LATENESS_MAX = timedelta(hours=11)
_DELAY_MIN, _DELAY_MAX = timedelta(milliseconds=1), timedelta(hours=6)
_TIMEOUT_MIN, _TIMEOUT_MAX = timedelta(milliseconds=100), timedelta(hours=24)


@dataclass(frozen=True)
class Limit:
    """At most `max` steps with this name and key run at once, across all workers of the app."""

    name: str
    max: int
    key: str = ""

    def __post_init__(self) -> None:
        if type(self.max) is not int or not 1 <= self.max <= 1_000_000:
            raise ValueError(f"a limit's max must be from 1 to 1,000,000, not {self.max!r}")
        size = len((text(self.name) + text(self.key)).encode())
        if not self.name or "/" in self.name or size > 255:
            raise ValueError("a limit needs a name without /, of up to 255 bytes with its key")


class StepOptions(TypedDict, total=False):
    retries: int | None
    retry_delay_min: timedelta
    retry_delay_max: timedelta
    retry_period: timedelta
    timeout: timedelta | None
    at_most_once: bool
    limit: Limit | None


@dataclass
class Effect:
    """The arguments of `Workflow.run`."""

    function: Callable[..., Any]
    args: tuple[Any, ...]
    retries: int | None = None
    retry_delay_min: timedelta = timedelta(seconds=1)
    retry_delay_max: timedelta = timedelta(minutes=10)
    retry_period: timedelta = timedelta(hours=12)
    timeout: timedelta | None = None
    at_most_once: bool = False
    limit: Limit | None = None

    @staticmethod
    def of(function: Callable[..., Any], args: tuple[Any, ...], options: StepOptions) -> "Effect":
        if not callable(function):
            raise TypeError("pass the function and its arguments, as in w.run(name, f, x)")
        if not options:
            return Effect(function, args)
        if unknown := options.keys() - StepOptions.__optional_keys__:
            raise TypeError(f"a step has no option {min(unknown)!r}; pass the function's "
                            "arguments by position")
        made = Effect(function, args, **options)
        if not _DELAY_MIN <= made.retry_delay_min <= made.retry_delay_max <= _DELAY_MAX:
            raise ValueError("the retry delays must be in order, from 1 ms to 6 hours")
        if made.timeout is not None and not _TIMEOUT_MIN <= made.timeout <= _TIMEOUT_MAX:
            raise ValueError(f"the timeout must be from 100 ms to 24 hours, not {made.timeout}")
        if not isinstance(made.limit, Limit | None):
            raise TypeError(f"the limit must be a troupe.Limit, not {made.limit!r:.60}")
        if made.retries == 0 and made.timeout is not None and "at_most_once" not in options:
            raise TypeError("retries=0 does not keep a timeout or crash from repeating the step; "
                            "add at_most_once=True, or at_most_once=False to allow that")
        if made.at_most_once and made.retries is None:
            made.retries = 0
        return made

    def result(self, is_strict: bool = False) -> Codec:
        function = self.function
        while isinstance(function, functools.partial):
            function = function.func
        hint = getattr(function, "__annotations__", {}).get("return", Any)
        try:
            hint = _resolved(function) if isinstance(hint, str) else hint
            if hint is Any:
                return STRICT_UNHINTED if is_strict else UNHINTED
            return codec_of(hint, is_strict)
        except DefinitionError as error:
            raise misdeclared(function, f"result: {error}") from None

    def mismatch(self) -> str:
        """Why the function cannot take the arguments; empty if it can, or if that is unknown."""
        function = self.function
        if (isinstance(function, types.FunctionType) and not function.__code__.co_kwonlyargcount
                and function.__code__.co_argcount == len(self.args)):
            return ""  # A signature would cost more than the rest of the step.
        try:  # A decorator may supply arguments of the function that it wraps.
            signature = inspect.signature(function, follow_wrapped=False)
        except (TypeError, ValueError):  # Many built-in functions have none.
            return ""
        try:
            signature.bind(*self.args)
        except TypeError as error:
            return str(error)
        return ""

    def has_retry(self, attempts: int, age: timedelta) -> bool:
        return age < self.retry_period and (self.retries is None or attempts <= self.retries)

    def delay(self, attempts: int) -> timedelta:
        return min(self.retry_delay_max, self.retry_delay_min * (1 << min(attempts - 1, 25)))


@functools.lru_cache(maxsize=1024)
def _resolved(function: Callable[..., Any]) -> Any:
    return hints_of(function)["return"]


class Command(NamedTuple):
    """The arguments of `Workflow.call`, `send` or `child`."""

    kind: str
    name: str
    type: str
    key: str
    handler: Handler
    args: tuple[Any, ...]
    kwargs: dict[str, Any]
    result: Codec

    @staticmethod
    def of(kind: str, app: Catalog, actor: Any, key: str, method: Callable[..., Any], /,
           *args: Any, **kwargs: Any) -> "Command":
        target = target_of(app, actor)
        handler = target.command(method)
        return Command(kind, handler.name, target.name, checked_key(key), handler, args, kwargs,
                       handler.result)


def _unassigned_variable(function: object) -> str | None:
    if isinstance(function, types.FunctionType):
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
            try:
                _ = cell.cell_contents
            except ValueError:
                return name
    return None


class Step(abc.ABC, Generic[T]):
    """Work that has started. Await it for its result."""

    _call_site: tuple[types.CodeType, int] | None = None

    @abc.abstractmethod
    def __await__(self) -> Generator[Any, None, T]: ...

    @abc.abstractmethod
    async def within(self, timeout: timedelta) -> T:
        """Waits for the result, or raises StepTimeout."""

    @overload
    def undo(self, actor: type[A], key: str, handler: Callable[Concatenate[A, Context, P], object],
             /, *args: P.args, **kwargs: P.kwargs) -> Self: ...

    @overload
    def undo(self, function: Callable[[Unpack[Ts]], object], /, *args: Unpack[Ts],
             **options: Unpack[StepOptions]) -> Self: ...

    def undo(self, action: Any, /, *args: Any, **kwargs: Any) -> Self:  # type: ignore[misc]
        """Registers a step that undoes this one if the run fails or is cancelled, unless this one
        has failed. It takes the arguments of `w.call`, or those of `w.run` after the name."""
        if name := _unassigned_variable(action):
            raise TypeError(f"an undo step sees the variables as they are at undo(), where {name} "
                            "has no value; use troupe.attempt().result for the step's result")
        self._add_undo(action, args, kwargs)
        return self

    @abc.abstractmethod
    def _add_undo(self, action: Any, args: tuple[Any, ...], kwargs: Any) -> None: ...
