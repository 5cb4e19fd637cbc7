"""An attribute that is computed at its first use, and has the same value in every thread."""

from collections.abc import Callable
from typing import Any, Generic, TypeVar

T = TypeVar("T")


class lazy(Generic[T]):
    """Several threads may compute the value, but all get the one that was complete first.

    With `functools.cached_property`, each gets its own. There is no lock, because the user's hints
    and default factories run here, and may wait for another thread's import.
    """

    def __init__(self, compute: Callable[[Any], T]) -> None:
        self._compute = compute
        self.__doc__ = compute.__doc__

    def __get__(self, instance: object, owner: type | None = None) -> T:
        if instance is None:
            return self  # type: ignore[return-value]
        value: T = vars(instance).setdefault(self._compute.__name__, self._compute(instance))
        return value
