"""Pydantic AI's private names, for what its public interface does not offer.

Any minor release may change them, so pyproject.toml accepts only the one that the tests use.
"""

import asyncio
import contextlib
import copy
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import datetime
from typing import Any

from pydantic_ai import ModelResponse, RunContext
from pydantic_ai._enqueue import _UNIT_BODIES_RUN_HERE
from pydantic_ai._model_request_attempts import AttemptTiming
from pydantic_ai._utils import _disable_threads, _now_utc_clock, disable_threads, override_now_utc
from pydantic_ai.durable_exec import BaseDurabilityCapability
from pydantic_ai.messages import ModelRequestAttempt
from pydantic_ai.tools import AgentDepsT

# The attributes of a model's error from which the agent builds its history and usage.
ERROR_ATTRIBUTES: dict[str, Any] = {
    "_pydantic_ai_attempt_timing": AttemptTiming,
    "_pydantic_ai_failed_attempts": list[ModelRequestAttempt],
    "_pydantic_ai_partial_response": ModelResponse,
    "_pydantic_ai_resolved_output_mode": str,
    "_pydantic_ai_streamed_before_failing": ModelResponse,
}


class Durability(BaseDurabilityCapability[AgentDepsT]):
    _records_wrapper_toolset_leaves = True  # The tools that a capability adds are steps too.
    _times_streamed_responses = True  # Otherwise a replay would measure them again.


@contextlib.contextmanager
def in_workflow(clock: Callable[[], datetime]) -> Iterator[None]:
    """Messages get their timestamps from `clock`, and plain functions run without a thread."""
    loop: Any = asyncio.get_running_loop()
    loop.on_unwound = _forget_task
    with override_now_utc(clock), disable_threads():
        yield


def _forget_task(task: object) -> None:
    """AnyIO, which the agent uses, keeps a task in a global table until it is done. The tasks of a
    run that the worker drops are never done, so they would keep the whole run in memory.

    The table is private and AnyIO's version is not pinned, so a change there may only cost memory.
    """
    with contextlib.suppress(Exception):
        del sys.modules["anyio._backends._asyncio"]._task_states[task]


def enter_attempt() -> None:
    """Undoes `in_workflow` in an attempt's copy of the context variables."""
    _now_utc_clock.set(None)
    _disable_threads.set(False)
    _UNIT_BODIES_RUN_HERE.set(None)  # Emitted events arrive with the result, as in a replay.


def detached(context: RunContext[Any]) -> RunContext[Any]:
    """A copy for one attempt, which must affect the workflow only through its result."""
    return replace(context, usage=copy.copy(context.usage), messages=list(context.messages),
                   _event_stream_buffer=[])


def arguments_as_sent(context: RunContext[Any]) -> dict[str, Any]:
    """Of a tool call. The validated ones may have defaults that vary, such as a new UUID."""
    return context._tool_call.args_as_dict() if context._tool_call else {}


def has_max_concurrency(context: RunContext[Any]) -> bool:
    return getattr(context.agent, "_concurrency_limiter", None) is not None
