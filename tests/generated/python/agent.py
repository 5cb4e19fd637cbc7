"""Runs an effect as the tool call of a Pydantic AI agent, between two model requests."""

from collections.abc import Awaitable, Callable

import pydantic_ai as ai
from pydantic_ai.capabilities import Hooks
from pydantic_ai.models.function import FunctionModel

from troupe.pydantic_ai import TroupeDurability


async def respond(messages: list[ai.ModelMessage], info) -> ai.ModelResponse:
    """Calls the only tool, and then repeats its result."""
    last = messages[-1].parts[-1]
    if isinstance(last, ai.ToolReturnPart):
        return ai.ModelResponse([ai.TextPart(last.content)])
    return ai.ModelResponse([ai.ToolCallPart(info.function_tools[0].name, {}, "call")])


async def run_as_tool(name: str, function: Callable[[], Awaitable[str]], options: dict,
                      observe: Callable[[Awaitable[str]], Awaitable[str]]) -> None:
    """`observe` awaits the tool's step in the workflow."""
    async def around_tool(context, *, args, handler, **_):
        return await observe(handler(args))

    agent = ai.Agent(FunctionModel(respond), name="agent", tools=[ai.Tool(function, name=name)],
                     capabilities=[Hooks(tool_execute=around_tool),
                                   TroupeDurability(tool_options=options)])
    assert (await agent.run(name)).output == name, "an agent gives another tool's result"
