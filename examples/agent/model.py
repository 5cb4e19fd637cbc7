"""A mock language model. To use a real one, replace these two functions."""

import asyncio
import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Literal


@dataclass
class Message:
    role: Literal["user", "assistant", "call", "result", "notice"]
    text: str


@dataclass
class ToolCall:
    name: str
    argument: str


async def stream(history: list[Message]) -> AsyncIterator[str | ToolCall]:
    """Yields the tokens of the next message, and then the tools that it calls."""
    last = history[-1]
    calls = []
    if last.role == "result":
        text = f"That is all. The last tool returned:\n{last.text}"
    elif addresses := re.findall(r"[\w.+-]+@[\w.-]+\w", last.text):
        text = "I will send the report, if you approve."
        calls = [ToolCall("email", address) for address in addresses]
    elif found := re.match(r"(search|summarize)\b(?: for\b)?(.*)", last.text.lower()):
        text = "Let me look at the documents."
        calls = [ToolCall(found[1], found[2].strip())]
    else:
        text = (f"You said: {last.text}\nI am only a mock, but I can search the documents, "
                "summarize them, or email a report. I type slowly, so that you have time to reload "
                "this page, press Stop, or kill a node and a worker while I am still writing.")
    for token in re.findall(r"\S+\s*", text):
        await asyncio.sleep(0.08)
        yield token
    for call in calls:
        yield call


async def summarize(document: str) -> str:
    await asyncio.sleep(0.5)
    return document.partition(".")[0] + "."
