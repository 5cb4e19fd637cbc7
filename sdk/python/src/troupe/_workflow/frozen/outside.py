"""Finds objects that do not belong to a run, such as a module's pool, so that steps share them.

They are those that the globals of the run's functions or the workflow's closure lead to. The search
is bounded, and happens once for a run. If it misses one, a step gets a copy, and a change of that
copy is logged.
"""

import functools
import gc
import itertools
import sys
from collections import deque
from collections.abc import Iterable
from types import CellType, ModuleType, SimpleNamespace
from typing import Any

from ..._errors import _PACKAGE, is_library
from ..._values.codecs import is_struct

_OBJECTS_MAX = 2000
_ELEMENTS_MAX = 256  # Of one collection.
_HOLDERS = (CellType, SimpleNamespace, type(functools.cache(int)))


def _variables(namespace: Any) -> list[Any]:
    return [value for name, value in list(namespace.items()) if not name.startswith("__")]


class Outside:
    def __init__(self, workflow: Any) -> None:
        self._package = workflow.__module__.partition(".")[0]  # It may be installed like a library.
        self._found: dict[int, Any] = {}
        self._modules: dict[int, dict[str, Any]] = {}
        self._searched_modules = 0
        self._pending: list[Any] = list(getattr(workflow, "__closure__", None) or ())

    def add_module(self, namespace: dict[str, Any]) -> None:
        if self._is_own(namespace):
            self._modules.setdefault(id(namespace), namespace)

    def __contains__(self, value: object) -> bool:
        if self._pending or self._searched_modules < len(self._modules):
            self._search()
        return id(value) in self._found

    def _search(self) -> None:
        pending, self._pending = self._pending, []
        for namespace in list(self._modules.values())[self._searched_modules:]:
            pending += _variables(namespace)
        self._searched_modules = len(self._modules)
        for each in pending:
            if id(each) not in self._found:
                self._found[id(each)] = each
                if len(pending) < _OBJECTS_MAX:
                    pending += self._parts(each)

    def _is_own(self, namespace: dict[str, Any]) -> bool:
        path = namespace.get("__file__") or "<built-in>"
        return not path.startswith(_PACKAGE) and (
            not is_library(path) or namespace.get("__name__", "").split(".")[0] == self._package)

    def _is_own_class(self, cls: type) -> bool:
        return self._is_own(getattr(sys.modules.get(cls.__module__), "__dict__", {}))

    def _parts(self, value: Any) -> Iterable[Any]:
        """Runs no code of the value, which may be a lazy proxy."""
        kind = type(value)
        if kind is ModuleType:
            return _variables(vars(value)) if self._is_own(vars(value)) else ()
        if issubclass(kind, type):
            return _variables(vars(value)) if self._is_own_class(value) else ()
        if issubclass(kind, dict) or kind in (list, tuple, deque):
            try:
                return list(itertools.islice(
                    dict.values(value) if issubclass(kind, dict) else value, _ELEMENTS_MAX))
            except RuntimeError:  # Another thread has changed it.
                return ()
        if kind.__module__ != "builtins" and (self._is_own_class(kind) or is_struct(kind)) or (
                kind in _HOLDERS):
            return gc.get_referents(value)[:_ELEMENTS_MAX]
        return ()
