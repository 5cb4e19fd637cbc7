"""The capability that attaches an agent to the calling workflow.

The agent's loop is workflow code, so it follows the workflow's rule: its timestamps come from
`w.now`, its IDs from `w.random`, and everything else that varies from steps.
"""

import uuid
from collections.abc import AsyncIterable, Awaitable, Callable, Mapping
from datetime import datetime, timedelta
from typing import Any

from pydantic_ai import AgentRunResult, AgentStreamEvent, RunContext, UserError
from pydantic_ai import durable_exec as durable
from pydantic_ai.capabilities import WrapRunHandler
from pydantic_ai.models import Model
from pydantic_ai.tools import AgentDepsT

from .._workflow.context import current_workflow
from .._workflow.effects import StepOptions
from . import _failures, _private, _steps

_MODEL_TIMEOUT = timedelta(minutes=10)  # A long response exceeds a step's usual minute.
# Pydantic AI's `EventStreamHandler` has a forward reference that pdoc cannot resolve.
_Handler = Callable[[RunContext[AgentDepsT], AsyncIterable[AgentStreamEvent]], Awaitable[None]]


class TroupeDurability(_private.Durability[AgentDepsT]):
    """Makes an agent's model requests and tool calls steps of the workflow that runs it. Anywhere
    else, also inside a step, the agent works as it does without this capability.

        agent = Agent(model, name="support", capabilities=[TroupeDurability()])

        @app.workflow
        async def ticket(w: troupe.Workflow, question: str) -> str:
            return (await agent.run(question)).output

    The tool calls of one response run in parallel. A step records only what is new in the
    conversation. To carry the history across `w.restart` or to another run, pass
    `result.all_messages()` in a parameter with the hint `list[ModelMessage]`. In that history, a
    Pydantic model that a tool has returned is a dictionary, whose keys are the fields' aliases.

    The agent's timestamps come from `w.now` and its run IDs from `w.random`. The framework's other
    IDs, such as the `record_id` of a `StatePart`, differ in a replay, so do not pass those to a
    step or return them.

    **Toolsets.** Function, dynamic and MCP toolsets each need an ID, and each step opens its
    toolset itself. One that you pass to `agent.run` is rejected, because its tools would not be
    steps. Wrap your own subclass of `AbstractToolset` in a `DynamicToolset`, or it runs as workflow
    code.

    **An agent inside a tool** is part of that tool's step, and starts again if the tool repeats. It
    counts towards the outer agent's limits if you pass `usage=ctx.usage`. To record its requests
    separately, give it this capability too, and declare the `async` tool with `durable=False`. That
    tool is then workflow code, so it can also call actors or wait for a signal through
    `troupe.current_workflow()`.

    **Failures.** These add to the table in the manual:

    - An exhausted quota at the provider is not retried. Nor is a command in the agent's workspace
      that times out or prints too much, or a workspace that is read-only or lost, because a retry
      could repeat the command's effects. `agent.run` raises Pydantic AI's error, which keeps the
      first 4 KiB of `stdout` and of `stderr`.
    - If a tool raises a class in its `rejects`, `agent.run` raises that class.
    - A `UserError` in a step, or a result without a JSON form, makes the run stuck without a retry.
    - When a step's retries end, the run is stuck, or `agent.run` raises `troupe.StepUncertain` if
      you have set `retries`. A wait for `Retry-After` lasts at most `retry_delay_max`.
    - An agent with `ModelFallback` or `RetryOnModelErrors` gets a model's errors at once, and
      Troupe does not retry the request.
    - Cancelling a run aborts a model request. A tool may be halfway through a payment, so it
      finishes unless it tests `troupe.attempt().cancelled`.

    **In a workflow,** these do not work:

    - `agent.run_sync`, which would need an event loop of its own. Await `agent.run`.
    - `max_concurrency`, because runs cannot share a lock. Use a `limit` in `model_options`.
    - Cancellation tokens, waits for Pydantic AI's external events, and realtime sessions.
    - Leaving a loop over `stream_text()` early, unless the stream is in `contextlib.aclosing`. The
      run is then stuck with "Attempted to exit a cancel scope".
    """

    engine_spec = durable.DurabilityEngineSpec(
        engine_name="Troupe", durable_unit_noun="step", durable_container_noun="workflow",
        codec=durable.JSON_CODEC, thread_wakeable_loop=False,
        toolset_lifecycles={"function": "enter-outside-durable", "mcp": "enter-outside-durable",
                            "dynamic": "enter-never"},
        unsupported_runtime_toolset_kinds=frozenset({"function", "mcp", "dynamic"}))
    """@private"""

    def __init__(self, *, model_options: StepOptions | None = None,
                 tool_options: StepOptions | None = None, models: Mapping[str, Model] | None = None,
                 event_stream_handler: _Handler[AgentDepsT] | None = None,
                 name: str | None = None) -> None:
        """`model_options` and `tool_options` take the keywords of `Workflow.options`, and a tool's
        `metadata={"troupe": {…}}` overrides the latter. A model request's default `timeout` is 10
        minutes. `models` names further models for `agent.run(model=…)`. `event_stream_handler` runs
        inside steps. It gets a model's events as they arrive, and each other event in a step of its
        own. `name=` starts the steps' names, and defaults to the agent's."""
        super().__init__(models=models, event_stream_handler=event_stream_handler, name=name)
        self._model_options = _steps.checked({"timeout": _MODEL_TIMEOUT, **(model_options or {})},
                                             "model_options")
        self._tool_options = _steps.checked(tool_options or {}, "tool_options")

    # Only Pydantic AI calls the rest, so "@private" keeps it out of the API reference.

    @property
    def in_durable_context(self) -> bool:
        """@private"""
        return current_workflow() is not None

    def get_durable_operation_backend(self) -> _steps.Backend:
        """@private"""
        return _steps.Backend(self.name, self._model_options, self._tool_options)

    def get_default_run_id(self) -> str | None:
        """@private"""
        w = current_workflow()
        return str(uuid.UUID(int=w.random.getrandbits(128), version=4)) if w else None

    def get_default_conversation_id(self, run_id: str) -> str | None:
        """@private"""
        return durable.conversation_id_from_run_id(run_id) if self.in_durable_context else None

    def get_run_clock(self) -> Callable[[], datetime] | None:
        """@private"""
        w = current_workflow()
        return (lambda: w.now) if w else None

    async def wrap_run(self, ctx: RunContext[AgentDepsT], *,
                       handler: WrapRunHandler) -> AgentRunResult[Any]:
        """@private"""
        if (w := current_workflow()) is None:
            return await handler()
        if _private.has_max_concurrency(ctx):
            raise UserError(f"the agent {self.name!r} has max_concurrency, but runs cannot share a "
                            "lock; use model_options={'limit': troupe.Limit(…)}")
        try:
            with (_private.in_workflow(lambda: w.now),
                  durable.replay_scope(is_replaying=lambda: w.is_replaying)):
                return await super().wrap_run(ctx, handler=handler)
        except Exception as error:
            _failures.mark_as_outcome(error)
            raise
