"""The context variables with which a handler, a workflow or a step starts."""

import contextvars
import decimal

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
