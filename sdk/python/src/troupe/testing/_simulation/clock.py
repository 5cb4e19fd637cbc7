"""Shifts the clock during a replay, which in production happens on another day.

That reaches code which `instrumented` does not: libraries, properties, constructors and files
without source. It covers the wall clocks of `time` and `datetime`, unless the caller has bound the
function earlier, as `from time import time` does.
"""

import contextlib
import gc
import threading
import time
from collections.abc import Callable, Iterator
from datetime import date, datetime, timedelta
from typing import Any

_SHIFT_SECONDS = ((402 * 24 + 13) * 60 + 37) * 60  # Changes every part of a date, and its weekday.
_replaying_threads: set[int] = set()


class ShiftedClock:
    """Other threads still get the real time, as does code that keeps this beyond the replay."""

    def __init__(self, real: Callable[..., Any], read_shifted: Callable[..., Any]) -> None:
        self.real = real
        self._read_shifted = read_shifted

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        if threading.get_ident() in _replaying_threads:
            return self._read_shifted(self.real, *args, **kwargs)
        return self.real(*args, **kwargs)


def _adding(shift: object) -> Callable[..., Any]:
    return lambda real, *args, **kwargs: real(*args, **kwargs) + shift


def _of_seconds(real: Callable[..., Any], seconds: float | None = None) -> Any:
    return real(time.time() if seconds is None else seconds)


_TIME_FUNCTIONS: dict[str, Callable[..., Any]] = {
    "time": _adding(_SHIFT_SECONDS),
    "time_ns": _adding(_SHIFT_SECONDS * 10**9),
    "localtime": _of_seconds, "gmtime": _of_seconds, "ctime": _of_seconds,
    "asctime": lambda real, at=None: real(at or time.localtime()),
    "strftime": lambda real, form, at=None: real(form, at or time.localtime())}


class _ClassMethod:
    """Takes the place of a clock in a built-in class."""

    def __init__(self, cls: type, name: str, read_shifted: Callable[..., Any]) -> None:
        self._cls, self._name, self._read_shifted = cls, name, read_shifted
        self._real = vars(cls)[name]

    def __get__(self, _: object, cls: type) -> ShiftedClock:
        return ShiftedClock(self._real.__get__(None, cls), self._read_shifted)

    def switch(self, is_on: bool) -> None:
        """`setattr` rejects such a class, and a subclass would not reach the modules that have
        imported it. So this changes the dictionary behind `vars`, and resets CPython's caches.
        Both methods stay alive, because another thread may use a cache in between."""
        with contextlib.suppress(ImportError):  # Some builds of Python have no such API.
            from ctypes import py_object, pythonapi
            gc.get_referents(vars(self._cls))[0][self._name] = self if is_on else self._real
            pythonapi.PyType_Modified(py_object(self._cls))


_METHODS = [_ClassMethod(date, "today", lambda real: real.__self__.fromtimestamp(time.time())),
            *(_ClassMethod(datetime, name, _adding(timedelta(seconds=_SHIFT_SECONDS)))
              for name in ("now", "utcnow") if name in vars(datetime))]


@contextlib.contextmanager
def shifted() -> Iterator[None]:
    real = {name: getattr(time, name) for name in _TIME_FUNCTIONS}
    vars(time).update({name: ShiftedClock(real[name], read)
                       for name, read in _TIME_FUNCTIONS.items()})
    for method in _METHODS:
        method.switch(True)
    _replaying_threads.add(threading.get_ident())
    try:
        yield
    finally:
        _replaying_threads.discard(threading.get_ident())
        for method in _METHODS:
            method.switch(False)
        vars(time).update(real)
