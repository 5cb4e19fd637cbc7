"""Predicts whether the exception for which a `finally` or `with` block runs will end the function.

If a bug will, the run gets stuck before that block starts a step. Otherwise the step would release
what the repaired run still needs, and the repaired code would not fit the journal. The prediction
reads the source of the waiting functions. In any doubt it is no, so a correct program is unchanged.
"""

import ast
import asyncio
import contextlib
import functools
import inspect
import linecache
import sys
import traceback
from collections import ChainMap
from collections.abc import Iterator
from types import CodeType, FrameType
from typing import Any

from ..._errors import parsing
from .endings import leaves
from .loop import RunLoop, Task
from .snapshots import nested

_JUMPS = (ast.Return, ast.Break, ast.Continue, ast.Raise)
# Any other call that is made for its effect may restart the run, or raise another exception.
_PLAIN_CALLS = frozenset({"run", "call", "send", "child", "sleep", "within", "gather", "log",
                          "print", "debug", "info", "warning", "error"})
_WITH = (ast.With, ast.AsyncWith)
Block = tuple[Any, str]  # A statement, and the name of one of its parts.


def will_escape(error: BaseException, top: CodeType) -> bool:
    """Whether the error that is being handled will reach a frame of `top`."""
    if isinstance(error, (StopIteration, StopAsyncIteration)):  # A loop catches these.
        return False
    task: Any = asyncio.current_task()
    frames = [frame for frame, _ in traceback.walk_stack(sys._getframe())]
    try:
        assert error.__traceback__
        handling = error.__traceback__.tb_frame
        blocks = list(_blocks(handling.f_code, handling.f_lineno))
        if any(part == "handlers" for _, part in blocks):
            return False
        while blocks[-1][1] not in ("finalbody", "items"):
            blocks.pop()
        frames = frames[frames.index(handling):frames.index(task.get_coro().cr_frame) + 1]
        return (not any(_may_stop(block, handling, error) for block in blocks)
                and _passes(error, frames[1:], task, top))
    except Exception:  # The source, a name or the receiver is unknown.
        return False


def will_escape_group(error: BaseException, parent: Task, top: CodeType) -> bool:
    """The same for the error of a task group's child, before the group cancels the others."""
    try:
        return _passes(error, _waiting_frames(parent), parent, top)
    except Exception:
        return False


def _passes(error: BaseException, frames: list[FrameType], task: Task, top: CodeType) -> bool:
    for frame in frames:
        code = frame.f_code
        if code is top:
            return True
        if frame.f_globals is vars(contextlib) and code.co_name.endswith("exit__"):
            continue  # The `with` statement in the next frame decides.
        if any(_may_stop(block, frame, error) for block in _blocks(code, frame.f_lineno)):
            return False
    task = _receiver(task)
    return _passes(error, _waiting_frames(task), task, top)


def _waiting_frames(task: Task) -> list[FrameType]:
    work: Any = task.get_coro()
    while inspect.iscoroutine(work):
        work = work.cr_await
    if type(work).__name__ != "FutureIter":  # Such as a generator, which hides further frames.
        raise LookupError
    return [frame for frame, _ in task.frames()]


def _receiver(future: Any) -> Task:
    """The task in which the future's exception will be raised."""
    (callback,) = (each for each, _ in future._callbacks
                   if not isinstance(getattr(each, "__self__", None), RunLoop))
    owner = getattr(callback, "__self__", None)
    if isinstance(task := getattr(owner, "_parent_task", owner), Task):  # Also of a task group.
        return task
    gather = inspect.getclosurevars(callback).nonlocals
    if gather["return_exceptions"]:
        raise LookupError
    return _receiver(gather["outer"])


@functools.lru_cache(maxsize=64)
def _definitions(path: str) -> dict[CodeType, ast.AST]:
    """Code objects compare by content, so a function that was edited since is not found."""
    try:
        with parsing.lock:
            tree = ast.parse("".join(linecache.getlines(path)))
        codes = nested(compile(tree, path, "exec", dont_inherit=True))
    except (SyntaxError, ValueError):
        return {}
    nodes = {(node.name, (node.decorator_list[0] if node.decorator_list else node).lineno): node
             for node in ast.walk(tree)
             if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))}
    return {code: nodes[key] for code in codes
            if (key := (code.co_name, code.co_firstlineno)) in nodes}


@functools.lru_cache(maxsize=1024)
def _blocks(code: CodeType, line: int) -> tuple[Block, ...]:
    """Those around the line, from the outermost."""
    def inside(node: ast.AST) -> Iterator[Block]:
        if isinstance(node, _WITH) and line < node.body[0].lineno:
            yield node, "items"
        for part in ("body", "handlers", "orelse", "finalbody", "cases"):
            for child in getattr(node, part, ()):
                if part == "cases" or child.lineno <= line <= child.end_lineno:
                    yield node, part
                    yield from inside(child)

    return tuple(inside(_definitions(code.co_filename)[code]))


def _is_unknown_call(node: ast.AST) -> bool:
    if not (isinstance(node, (ast.Expr, ast.Await)) and isinstance(node.value, ast.Call)):
        return False
    called = node.value.func
    return getattr(called, "attr", getattr(called, "id", "")) not in _PLAIN_CALLS


def _may_jump(nodes: list[ast.AST], kinds: tuple[type, ...]) -> bool:
    return any(isinstance(each, kinds) or _is_unknown_call(each)
               for node in nodes for each in ast.walk(node))


def _may_stop(block: Block, frame: FrameType, error: BaseException) -> bool:
    node, part = block
    if isinstance(node, _WITH):
        return any(_may_suppress(each.context_expr, frame) for each in node.items)
    # A task group on the way would wrap the error.
    kinds = [*map(type, (error, *leaves(error))), frame.f_builtins.get("ExceptionGroup", Exception)]
    return _may_jump(getattr(node, "finalbody", []), _JUMPS) or part == "body" and any(
        handler.type is None or issubclass(kind, _value(handler.type, frame))
        for handler in getattr(node, "handlers", ()) for kind in kinds)


def _may_suppress(node: ast.expr, frame: FrameType) -> bool:
    maker = _value(node.func, frame) if isinstance(node, ast.Call) else type(_value(node, frame))
    if maker.__module__.partition(".")[0] in ("asyncio", "troupe"):
        return False
    if isinstance(maker, type):
        exits = [getattr(maker, name) for name in ("__aexit__", "__exit__") if hasattr(maker, name)]
    elif maker.__globals__ is vars(contextlib):
        exits = [maker.__wrapped__]
    else:
        return True
    return _may_jump([_definitions(each.__code__.co_filename)[each.__code__] for each in exits],
                     (*_JUMPS, *_WITH, ast.ExceptHandler))


def _value(node: Any, frame: FrameType) -> Any:
    """Runs none of the user's code."""
    if isinstance(node, ast.Tuple):
        return tuple(_value(each, frame) for each in node.elts)
    if isinstance(node, ast.Attribute):
        return inspect.getattr_static(_value(node.value, frame), node.attr)
    return ChainMap(frame.f_locals, frame.f_globals, frame.f_builtins)[node.id]
