"""The worker: an actor stores each conversation, and a workflow writes each reply."""

import asyncio
from dataclasses import dataclass
from datetime import timedelta
from typing import Annotated

from pydantic import Field

import model
import tools
import troupe
from model import Message, ToolCall

app = troupe.App("agent")

MODEL_LIMIT = troupe.Limit("model", 3)  # Across all chats and workers.
PAGE_MESSAGES = 20
ROUNDS_MAX = 10


@dataclass
class Decision:
    ok: bool


@dataclass
class View:
    """Consecutive messages, of which the first has the number `first`, and the chat's state."""

    first: int
    messages: list[Message]
    run: str
    pending: int | None


@app.actor(event=View)
class Chat:
    messages: troupe.Table[int, Message]
    run: str = ""  # The key of the reply that is in progress.
    pending: int | None = None  # The number of the message that waits for approval.

    @troupe.api
    def say(self, c: troupe.Context,
            text: Annotated[str, Field(min_length=1, max_length=4000)]) -> None:
        if self.run:
            raise troupe.Reject("a reply is in progress; wait for it, or stop it")
        self.run = f"{c.key}:{self.messages.count()}"
        c.start(reply, self.run, chat=c.key)
        self.add(c, Message("user", text))

    @troupe.api
    def decide(self, c: troupe.Context, number: int, ok: bool) -> None:
        # Signals are queued, so without this check a double click would approve the next call too.
        if number != self.pending:
            raise troupe.Reject(f"message {number} is not waiting for approval")
        self.pending = None
        c.signal(reply, self.run, Decision(ok))
        c.publish(self._view(self.messages.count(), []))

    @troupe.api
    def stop(self, c: troupe.Context) -> None:
        if self.run:
            c.cancel(reply, self.run)

    @troupe.query
    def show(self, c: troupe.Context, before: int | None = None) -> View:
        rows = self.messages.scan(before=before, reverse=True, limit=PAGE_MESSAGES)[::-1]
        return self._view(rows[0][0] if rows else 0, [message for _, message in rows])

    @troupe.internal
    def recent(self, c: troupe.Context) -> View:
        return self.show(c)

    @troupe.internal
    def add(self, c: troupe.Context, message: Message, needs_approval: bool = False) -> None:
        number = self.messages.count()
        self.messages.put(number, message)
        self.pending = number if needs_approval else None
        c.publish(self._view(number, [message]))

    @troupe.internal
    def finish(self, c: troupe.Context, message: Message) -> None:
        self.run = ""
        self.add(c, message)

    def _view(self, first: int, messages: list[Message]) -> View:
        return View(first, messages, self.run, self.pending)


@app.workflow(signals=[Decision])
async def reply(w: troupe.Workflow, chat: str) -> None:
    try:
        last = Message("assistant", await converse(w, chat))
    except troupe.RunCancelled:
        last = Message("notice", "Stopped.")
    except troupe.StepTimeout:
        last = Message("notice", "The request for approval has expired.")
    except (troupe.StepFailed, troupe.StepUncertain) as error:
        last = Message("notice", f"Error: {error}")
    with w.shielded():
        await w.call(Chat, chat, Chat.finish, last)


async def converse(w: troupe.Workflow, chat: str) -> str:
    """Calls the model and its tools in turn, until the model needs no more tools."""
    for _ in range(ROUNDS_MAX):
        recent = await w.call(Chat, chat, Chat.recent)
        text, calls = await w.options(limit=MODEL_LIMIT, retries=5).step("model", generate, recent)
        if not calls:
            return text
        w.send(Chat, chat, Chat.add, Message("assistant", text))
        for call in calls:
            is_dangerous = call.name == "email"
            await w.call(Chat, chat, Chat.add, Message("call", f"{call.name} {call.argument}"),
                         needs_approval=is_dangerous)
            if is_dangerous and not (await w.signal(Decision).within(timedelta(days=1))).ok:
                result = "Denied by the user."
            else:
                result = await use_tool(w, call)
            with w.shielded():  # The tool has run, so record that even after Stop.
                w.send(Chat, chat, Chat.add, Message("result", result))
    raise troupe.StepFailed(f"the model still calls tools after {ROUNDS_MAX} rounds")


async def use_tool(w: troupe.Workflow, call: ToolCall) -> str:
    if call.name == "email":
        return await w.options(retries=5).step("email", tools.email, call.argument)
    if call.name not in ("search", "summarize"):
        return f"There is no tool named {call.name}."
    found = await w.options(retries=5).step("search", tools.search, call.argument)
    if call.name == "summarize":
        summaries = await asyncio.gather(*(
            w.options(limit=MODEL_LIMIT, retries=5).step("summarize", model.summarize, document)
            for document in found), return_exceptions=True)
        found = [each if isinstance(each, str) else f"No summary: {each}" for each in summaries]
    return "\n".join(found) or "No document matches."


async def generate(recent: View) -> tuple[str, list[ToolCall]]:
    attempt = troupe.attempt()
    text, calls = "", []
    async for part in model.stream(recent.messages):
        if attempt.cancelled:
            raise InterruptedError("the reply was stopped")
        if isinstance(part, ToolCall):
            calls.append(part)
        else:
            text += part
            # The whole draft, because a watcher may have joined late or seen a failed attempt.
            attempt.publish({"number": recent.first + len(recent.messages), "text": text})
    return text, calls


if __name__ == "__main__":
    app.run()
