"""The rules of `w.run`, where they differ from those of `w.step`."""

import dataclasses
import types
from collections.abc import Callable
from typing import Any

from typing_extensions import Self

from ..._values.codecs import Codec, return_hint
from ..._values.outlines import watch
from .. import results
from ..effects import Effect, RetryOptions
from . import rejections
from .snapshots import Scopes
from .unhinted import STRICT_UNHINTED, UNHINTED


@dataclasses.dataclass
class CopyingEffect(Effect):
    is_ordinary = False
    scopes: Scopes | None = None  # Of its live run.

    @classmethod
    def of_run(cls, function: Any, args: tuple[Any, ...], options: RetryOptions) -> Self:
        if not callable(function):
            raise TypeError("pass the function and its arguments, as in w.run(name, f, x)")
        if unknown := options.keys() - RetryOptions.__optional_keys__:
            raise TypeError(f"a step has no option {min(unknown)!r}; pass the function's "
                            "arguments by position, or use w.step")
        made = cls(function, args, {}, **options)
        made._check_options()
        if made.retries == 0 and made.timeout is not None and "at_most_once" not in options:
            raise TypeError("retries=0 does not keep a timeout or crash from repeating the step; "
                            "add at_most_once=True, or at_most_once=False to allow that")
        return made

    @classmethod
    def of_undo(cls, function: Any, args: tuple[Any, ...], options: RetryOptions) -> Self:
        if name := _unassigned_variable(function):
            raise TypeError(f"an undo step sees the variables as they are at undo(), where {name} "
                            "has no value; use troupe.attempt().result for the step's result")
        return cls.of_run(function, args, options)

    def saved(self) -> Self:
        return self.copied()

    def copied(self) -> Self:
        assert self.scopes
        function, args = self.scopes.snapshot(self.function, self.args)
        return dataclasses.replace(self, function=function, args=args)

    def watch_copies(self) -> Callable[[Any], str]:
        """A copy may be that of an outside object, which the program means to share."""
        scopes = self.scopes
        assert scopes
        return watch(lambda: scopes.copied_variables(self.function))

    def _result(self, is_strict: bool) -> Codec:
        if (hint := return_hint(self.target)) is Any:
            return STRICT_UNHINTED if is_strict else UNHINTED
        return results.codec_for(hint, is_strict, must_be_equal=False)

    def describe_rejection(self, error: BaseException) -> dict[str, Any]:
        return rejections.describe(error)


def _unassigned_variable(function: object) -> str | None:
    if isinstance(function, types.FunctionType):
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
            try:
                _ = cell.cell_contents
            except ValueError:
                return name
    return None
