"""Reports a client call in a workflow's function, and one that waits for its own handler's end."""

import asyncio
import sys
import threading
import traceback
from collections.abc import Sequence
from contextvars import ContextVar
from typing import Any

from .._definitions.context import Context
from .._errors import locate
from .._workflow.live.loop import RunLoop

# With the task or thread that runs it. A call from another may just run after the handler.
_handler: ContextVar[tuple[Context, object]] = ContextVar("troupe.handler")
_is_reporting = ContextVar("troupe.is_reporting", default=False)  # A logger may use a client.
_REMEDY = "use w.call or w.send, or use the client inside w.step"


def _runner() -> object:
    loop = asyncio._get_running_loop()
    return loop and asyncio.current_task(loop) or threading.get_ident()


def note_handler(context: Context) -> None:
    _handler.set((context, _runner()))


def check_not_in_workflow() -> None:
    if isinstance(asyncio._get_running_loop(), RunLoop):
        raise RuntimeError(f"a workflow's function cannot await a client; {_REMEDY}")


def warn_in_workflow() -> None:
    """A blocking call works there, and may be harmless to repeat."""
    loop = asyncio._get_running_loop()
    if isinstance(loop, RunLoop) and loop.is_open and not _is_reporting.get():
        function: Any = loop._owner
        _is_reporting.set(True)
        try:
            function.suspect("every replay repeats a client's request"
                             f"{locate(traceback.walk_stack(sys._getframe()))}; {_REMEDY}")
        finally:
            _is_reporting.set(False)


def check_not_own_command(endpoints: Sequence[str], path: str, key: str, method: object) -> None:
    """`path` is that of the actor's type."""
    c, runner = _handler.get((None, None))
    if not (c and c._is_open and c.key == key and runner == _runner()
            and path.endswith(f"/{c._app.name}/{c._type.name}")
            and c._app._endpoints.intersection(endpoints)):
        return
    handler = c._type.handlers.get(str(getattr(method, "__name__", method)))
    if handler and handler.kind != "query":
        raise RuntimeError(f"{c._type.name}/{key} waits for a call to itself, but runs one command "
                           f"at a time; use c.send, or self.{handler.name}(c)")
