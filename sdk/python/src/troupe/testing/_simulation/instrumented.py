"""Versions of the user's functions that show what would differ in another process.

Two replays in one process may read the same date, and see a set of strings in the same order. So a
replay runs functions that are compiled again from their source, with two additions. Each call first
passes its callee to `Hooks.callee`, which reports a clock or a source of random numbers, and swaps
a function of the user for its own instrumented version. And a set is iterated in reverse, which
matters only if the workflow's steps depend on it. Libraries run unchanged, and so does code that
has no source.
"""

import ast
import builtins
import collections
import contextlib
import datetime
import decimal
import functools
import itertools
import linecache
import os
import random
import secrets
import sys
import time
import uuid
import warnings
from collections.abc import Callable, Iterator
from types import BuiltinFunctionType, CodeType, FunctionType, MethodType
from typing import Any

from ..._errors import _PACKAGE, _place, is_library
from .clock import ShiftedClock

_HOOKS = "<the hooks of troupe>"  # A constant that is replaced after the compilation.
_CLOCK, _RANDOM = "reads the clock", "draws a random value"


def _functions(module: object, names: str, what: str) -> dict[int, tuple[object, str]]:
    found = {name: getattr(module, name) for name in names.split() if hasattr(module, name)}
    return {id(each): (each, f"{what} with {getattr(module, '__name__')}.{name}()")
            for name, each in found.items()}


_FORBIDDEN = (
    _functions(time, "time time_ns monotonic monotonic_ns perf_counter perf_counter_ns "
                     "process_time process_time_ns clock_gettime clock_gettime_ns", _CLOCK)
    | _functions(uuid, "uuid1 uuid4 uuid6 uuid7", _RANDOM)
    | _functions(os, "urandom getrandom", _RANDOM)
    | _functions(secrets, "choice randbelow randbits token_bytes token_hex token_urlsafe", _RANDOM))
# These are forbidden only without an argument at this position.
_DEFAULTING: dict[int, tuple[int, str]] = {
    id(function): (position, f"{what} with {function.__module__}.{function.__name__}()")
    for function, position, what in (
        (time.localtime, 0, _CLOCK), (time.gmtime, 0, _CLOCK), (time.ctime, 0, _CLOCK),
        (time.asctime, 0, _CLOCK), (time.strftime, 1, _CLOCK), (random.Random, 0, _RANDOM))}
# These keep the order of what they are given.
_ORDERED = {id(each) for each in (
    list, tuple, iter, enumerate, zip, map, filter, sorted, min, max, collections.deque,
    itertools.chain, itertools.islice, itertools.product, itertools.combinations,
    itertools.permutations, itertools.cycle, itertools.zip_longest, functools.reduce)}
_ORDERED_METHODS = ("join", "extend", "fromkeys", "from_iterable")
_LOGGING = {"print", "log", "debug", "info", "warning", "error", "exception", "critical"}
_GLOBAL_GENERATOR = getattr(random.random, "__self__")


def _has_fixed_hash(value: object) -> bool:
    if isinstance(value, (tuple, frozenset)):
        return all(map(_has_fixed_hash, value))
    kind = type(value)
    if hasattr(kind, "__dataclass_fields__") and kind.__hash__ is not object.__hash__:
        return all(_has_fixed_hash(getattr(value, name))
                   for name in getattr(kind, "__dataclass_fields__"))
    return (kind in (int, bool, float, decimal.Decimal, uuid.UUID, datetime.timedelta)
            or kind.__module__.startswith("troupe._workflow.live."))  # Steps and tasks.


def _is_unordered(value: Any) -> bool:
    return type(value) in (set, frozenset) and len(value) > 1 and not all(
        map(_has_fixed_hash, value))


class Observer:
    """Collects what the instrumented code of one run does."""

    current: "Observer | None" = None

    def __init__(self, function: Callable[..., Any]) -> None:
        self.problem = ""
        self.sets: dict[str, None] = {}  # The places that have iterated over one.
        # The user's own package may be installed like a library.
        self.package = function.__module__.partition(".")[0]

    @contextlib.contextmanager
    def observing(self) -> Iterator[None]:
        before, Observer.current = Observer.current, self
        try:
            yield
        finally:
            Observer.current = before

    def suspicion(self) -> str:
        places = "".join(list(self.sets)[-3:])
        return places and f"; it uses the order of a set, which differs between processes{places}"


def _caller() -> str:
    frame = sys._getframe(1)
    while frame.f_back and frame.f_code.co_filename.startswith(_PACKAGE):
        frame = frame.f_back
    return _place(frame.f_code, frame.f_lineno)


def _report(what: str) -> None:
    if (observer := Observer.current) and not observer.problem:
        observer.problem = f"it {what} outside a step{_caller()}"


def _ignore(*_: object, **__: object) -> None:
    pass


class Hooks:
    """Instrumented code calls these."""

    @staticmethod
    def ordered(value: Any) -> Any:
        if not _is_unordered(value):
            return value
        if Observer.current:
            Observer.current.sets[_caller()] = None
        return list(value)[::-1]

    @staticmethod
    def callee(function: Any) -> Any:
        if type(function) is ShiftedClock:
            function = function.real
        kind, identity = type(function), id(function)
        if identity in _FORBIDDEN:
            _report(_FORBIDDEN[identity][1])
        elif kind is FunctionType:
            return version_of(function)
        elif kind is MethodType or kind is BuiltinFunctionType:
            if method := _method(function, function.__self__):
                return method
        elif kind is functools.partial:
            return functools.partial(Hooks.callee(function.func), *function.args,
                                     **function.keywords)
        if identity in _ORDERED:
            return functools.partial(_call_in_order, function)
        if identity in _DEFAULTING:
            return functools.partial(_call_with_argument, function)
        return _REPLACED.get(identity, function)


def _method(function: Any, owner: Any) -> Any:
    """Its replacement, if it needs one."""
    name = getattr(function, "__name__", "")
    if owner is _GLOBAL_GENERATOR or isinstance(owner, random.SystemRandom):
        _report(f"{_RANDOM} with random.{name}()")
    elif name in ("now", "utcnow", "today") and type(function) is BuiltinFunctionType:
        if isinstance(owner, type) and issubclass(owner, datetime.date):
            _report(f"{_CLOCK} with {owner.__name__}.{name}()")
    elif type(function) is MethodType:
        if (inner := version_of(function.__func__)) is not function.__func__:
            return MethodType(inner, owner)
    elif name in _ORDERED_METHODS:
        return functools.partial(_call_in_order, function)
    elif name == "pop" and _is_unordered(owner):
        return functools.partial(_pop_last, owner)
    return None


def _call_in_order(function: Any, /, *args: Any, **kwargs: Any) -> Any:
    if function in (map, filter) and args:
        args = (Hooks.callee(args[0]), *args[1:])
    if function is sorted and not kwargs.get("key"):
        return function(*args, **kwargs)
    if function in (min, max) and (len(args) > 1 or not kwargs.get("key")):
        return function(*args, **kwargs)
    return function(*map(Hooks.ordered, args), **kwargs)


def _call_with_argument(function: Any, /, *args: Any, **kwargs: Any) -> Any:
    position, what = _DEFAULTING[id(function)]
    if [*args, *kwargs.values(), None, None][position] is None:
        _report(what)
    return function(*args, **kwargs)


def _pop_last(values: set[Any]) -> Any:
    values.remove(value := Hooks.ordered(values)[0])
    return value


def _other_hash(value: object) -> int:
    return hash(value) if _has_fixed_hash(value) else ~hash(value)


# The live function has already printed, and stopped at its breakpoints.
_REPLACED: dict[int, Any] = {id(hash): _other_hash, id(builtins.print): _ignore,
                             id(builtins.breakpoint): _ignore}


class _Instrument(ast.NodeTransformer):
    @staticmethod
    def _through(hook: str, value: ast.expr) -> ast.expr:
        call = ast.Call(ast.Attribute(ast.Constant(_HOOKS), hook, ast.Load()), [value], [])
        for node in (call, call.func, getattr(call.func, "value")):
            ast.copy_location(node, value)
        return call

    def visit_Expr(self, node: ast.Expr) -> ast.AST:
        """A line of a log may show the time."""
        call = node.value
        if isinstance(call, ast.Call) and _LOGGING & {getattr(call.func, "attr", ""),
                                                      getattr(call.func, "id", "")}:
            call.func = self._through("callee", call.func)
            return node
        return self.generic_visit(node)

    def generic_visit(self, node: ast.AST) -> ast.AST:
        """Leaves type hints alone, because their text may be evaluated later."""
        hints = {name: getattr(node, name) for name in ("annotation", "returns")
                 if getattr(node, name, None)}
        for name in hints:
            setattr(node, name, None)
        super().generic_visit(node)
        for name, hint in hints.items():
            setattr(node, name, hint)
        if isinstance(node, ast.Call):
            node.func = self._through("callee", node.func)
        elif isinstance(node, (ast.For, ast.comprehension)):
            node.iter = self._through("ordered", node.iter)
        elif isinstance(node, ast.Starred) and isinstance(node.ctx, ast.Load) or (
                isinstance(node, ast.YieldFrom)) or isinstance(node, ast.Assign) and all(
                isinstance(each, (ast.Tuple, ast.List)) for each in node.targets):
            node.value = self._through("ordered", node.value)
        return node


def _identity(code: CodeType) -> tuple[object, ...]:
    return (code.co_name, code.co_firstlineno, code.co_freevars,
            code.co_varnames[:code.co_argcount + code.co_kwonlyargcount])


@functools.lru_cache(maxsize=256)
def _compiled(path: str, source: str) -> dict[tuple[object, ...], CodeType | None]:
    """The functions of a file. Two lambdas on one line cannot be told apart."""
    found: dict[tuple[object, ...], CodeType | None] = {}

    def link(code: CodeType) -> CodeType:
        code = code.replace(co_consts=tuple(
            link(each) if isinstance(each, CodeType)
            else Hooks if isinstance(each, str) and each == _HOOKS else each
            for each in code.co_consts))
        found[_identity(code)] = None if _identity(code) in found else code
        return code

    with warnings.catch_warnings(), contextlib.suppress(SyntaxError, ValueError, RecursionError):
        warnings.simplefilter("ignore")  # The import has shown them.
        link(compile(_Instrument().visit(ast.parse(source)), path, "exec", dont_inherit=True))
    return found


@functools.lru_cache(maxsize=4096)
def _code_of(path: str, code: CodeType) -> CodeType | None:
    linecache.checkcache(path)
    return _compiled(path, "".join(linecache.getlines(path))).get(_identity(code))


def version_of(function: Any) -> Any:
    """The instrumented version of a function of the user. Anything else is returned as it is."""
    if type(function) is not FunctionType or (observer := Observer.current) is None:
        return function
    path = function.__code__.co_filename
    module = function.__globals__.get("__name__", "")
    is_own = not is_library(path) or (
        module.partition(".")[0] == observer.package and not path.startswith(_PACKAGE))
    code = _code_of(path, function.__code__) if is_own else None
    if code is None or code is function.__code__:
        return _rewrapped(function)
    return _copy(function, code, function.__closure__)


def _rewrapped(function: FunctionType) -> FunctionType:
    """A library's decorator is given the instrumented version of the function that it wraps."""
    wrapped = function.__dict__.get("__wrapped__")
    if wrapped is None or (inner := version_of(wrapped)) is wrapped:
        return function
    cells = []
    for cell in function.__closure__ or ():
        with contextlib.suppress(ValueError):  # It is empty.
            cell = type(cell)(inner) if cell.cell_contents is wrapped else cell
        cells.append(cell)
    return _copy(function, function.__code__, tuple(cells))


def _copy(function: FunctionType, code: CodeType, closure: Any) -> FunctionType:
    twin = FunctionType(code, function.__globals__, function.__name__, function.__defaults__,
                        closure)
    twin.__kwdefaults__ = function.__kwdefaults__
    return twin
