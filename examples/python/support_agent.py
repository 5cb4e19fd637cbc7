"""An agent of Pydantic AI that refunds an order once a person has approved that."""

import os
from collections.abc import AsyncIterable
from dataclasses import dataclass

from pydantic_ai import (Agent, AgentStreamEvent, DeferredToolRequests, DeferredToolResults,
                         PartDeltaEvent, PartStartEvent, RunContext, TextPart, TextPartDelta)

import troupe
from troupe.pydantic_ai import TroupeDurability

MODEL = os.environ.get("MODEL", "test")  # Pydantic AI's test model needs no account.
refunds: dict[str, str] = {}  # In place of a payment service, which does each key once.


async def publish_text(ctx: RunContext[str], events: AsyncIterable[AgentStreamEvent]) -> None:
    async for event in events:
        match event:
            case (PartStartEvent(part=TextPart(content=text))
                  | PartDeltaEvent(delta=TextPartDelta(content_delta=text))):
                troupe.attempt().publish(text)


app = troupe.App("helpdesk")
durability = TroupeDurability(event_stream_handler=publish_text)
agent = Agent[str, str | DeferredToolRequests](
    MODEL, name="support", deps_type=str, output_type=[str, DeferredToolRequests],
    capabilities=[durability])


@agent.tool
async def last_order(ctx: RunContext[str]) -> str:
    """Finds the customer's last order."""
    return f"order 17 of {ctx.deps}"


@agent.tool_plain(requires_approval=True, metadata={"troupe": {"retries": 5}})
async def refund(order: str) -> str:
    """Refunds an order."""
    refunds.setdefault(troupe.attempt().key, order)
    return "refunded"


@dataclass
class Approve:
    ok: bool


@app.workflow(signals=[Approve])
async def ticket(w: troupe.Workflow, customer: str, question: str) -> str:
    result = await agent.run(question, deps=customer)
    while isinstance(result.output, DeferredToolRequests):
        decisions = DeferredToolResults()
        for call in result.output.approvals:
            decisions.approvals[call.tool_call_id] = (await w.signal(Approve)).ok
        result = await agent.run(deps=customer, message_history=result.all_messages(),
                                 deferred_tool_results=decisions)
    return result.output


if __name__ == "__main__":
    app.run()
