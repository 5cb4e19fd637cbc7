"""The context variables with which a handler, a workflow or a step starts."""

import contextvars
import decimal
import types
from collections.abc import Awaitable, Callable, Generator
from typing import Any

_decimal: decimal.Context | None = None


def adopt_settings() -> None:
    """Takes the caller's Decimal context as the program's, if it has one."""
    global _decimal
    if any(isinstance(each, decimal.Context) for each in contextvars.copy_context().values()):
        settings = decimal.getcontext().copy()
        settings.clear_flags()
        _decimal = settings


def fresh_context() -> contextvars.Context:
    """Empty, except for its own copy of the program's Decimal context."""
    variables = contextvars.Context()
    if _decimal is not None:
        variables.run(decimal.setcontext, _decimal.copy())
    return variables


def copy_of_context() -> contextvars.Context:
    """Python's own copy would share the Decimal context, which is changed in place."""
    variables = contextvars.copy_context()
    for each in variables.values():
        if type(each) is decimal.Context:
            variables.run(decimal.setcontext, decimal.getcontext().copy())
    return variables


@types.coroutine
def await_through(call: Callable[[Any, Any], Any],
                  awaited: Awaitable[Any]) -> Generator[Any, Any, Any]:
    """Continues it through `call`, which gets its `send` or `throw` and the argument. Unlike a
    task, that needs no further round of the event loop."""
    async def run() -> Any:
        return await awaited

    steps = run()
    resume: Callable[[Any], Any] = steps.send
    given: Any = None
    while True:
        try:
            waited_for = call(resume, given)
        except StopIteration as returned:
            return returned.value
        try:
            resume, given = steps.send, (yield waited_for)
        except BaseException as error:
            resume, given = steps.throw, error
