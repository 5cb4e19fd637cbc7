"""The HTTP API and the page. This server has no state, so you can run several."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta
from pathlib import Path
from typing import Annotated, Any

from fastapi import Body, FastAPI, Request
from fastapi.responses import FileResponse, JSONResponse
from fastapi.sse import EventSourceResponse
from pydantic import Field

import troupe
from agent import Chat, View, reply

ChatKey = Annotated[str, Field(pattern=r"^[A-Za-z0-9_-]{1,64}$")]
RunKey = Annotated[str, Field(pattern=r"^[A-Za-z0-9_:-]{1,100}$")]

client = troupe.AsyncClient(timeout=timedelta(minutes=1))


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    async with client:
        yield


api = FastAPI(title="Troupe agent", lifespan=lifespan)


@api.exception_handler(troupe.Error)
async def report(_: Request, error: troupe.Error) -> JSONResponse:
    status = {"refused": 409, "invalid_argument": 422, "too_large": 413}.get(error.code, 503)
    return JSONResponse({"detail": error.message}, status)


@api.exception_handler(ValueError)  # The client raises it for an argument that it cannot send.
async def reject(_: Request, error: ValueError) -> JSONResponse:
    return JSONResponse({"detail": str(error)}, 422)


@api.get("/")
async def page() -> FileResponse:
    return FileResponse(Path(__file__).with_name("chat.html"))


@api.get("/chats/{chat}")
async def show(chat: ChatKey, before: int | None = None) -> View:
    return await client.ref(Chat, chat).call(Chat.show, before)


@api.post("/chats/{chat}/messages")
async def say(chat: ChatKey, text: Annotated[str, Body(embed=True)]) -> None:
    await client.ref(Chat, chat).call(Chat.say, text)


@api.post("/chats/{chat}/messages/{number}/decision")
async def decide(chat: ChatKey, number: int, ok: Annotated[bool, Body(embed=True)]) -> None:
    await client.ref(Chat, chat).call(Chat.decide, number, ok)


@api.get("/chats/{chat}/events", response_class=EventSourceResponse)
async def events(chat: ChatKey) -> AsyncIterator[View]:
    """The latest messages, and then every change. After an error, a browser reconnects."""
    latest = await client.ref(Chat, chat).read(Chat.show)
    yield latest.value
    async for event in client.ref(Chat, chat).watch(latest.cursor):
        yield event.value


@api.get("/runs/{run}/drafts", response_class=EventSourceResponse)
async def drafts(run: RunKey) -> AsyncIterator[dict[str, Any]]:
    """The message that the model is writing. Each draft replaces the previous one."""
    async for event in client.workflow(reply, run).watch():
        if event.value.step:
            yield event.value.data


@api.post("/chats/{chat}/stop")
async def stop(chat: ChatKey) -> None:
    await client.ref(Chat, chat).call(Chat.stop)
