"""Which exceptions fail a test, although a worker would catch them."""

import asyncio
import bdb
import unittest


class Failure(AssertionError):
    """The simulation or the explorer has found a bug, or a wait that cannot end."""

    _what = ""  # For the explorer: continues "seed 7", and is the same for every plan.


def finding(what: str, message: str) -> Failure:
    failure = Failure(message)
    failure._what = what
    return failure


def ends_test(error: BaseException) -> bool:
    """Also true for `pytest.fail`, Ctrl-C and leaving the debugger."""
    if isinstance(error, Exception):
        return (isinstance(error, (AssertionError, bdb.BdbQuit, unittest.SkipTest))
                or type(error).__module__ == "_pytest.outcomes"
                or isinstance(error, ExceptionGroup) and any(map(ends_test, error.exceptions)))
    return not isinstance(error, (asyncio.CancelledError, SystemExit, GeneratorExit, Abandoned))


class Abandoned(BaseException):
    """Unwinds a handler or step that blocks on the simulation when the test has ended."""
