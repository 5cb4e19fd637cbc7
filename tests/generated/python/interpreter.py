"""Turns a program into an app of the Python SDK. Uses only its public API."""

import asyncio
import contextlib
from dataclasses import dataclass
from datetime import timedelta

import troupe

from link import link

MS = timedelta(milliseconds=1)
OUTCOMES = {troupe.RunCancelled: "cancelled", troupe.Cancelled: "cancelled",
            troupe.StepUncertain: "uncertain", troupe.StepFailed: "failed"}


async def request(run: str, step: str) -> None:
    attempt = troupe.attempt()
    served = link.ask("attempt", run=run, step=step, key=attempt.key, undone_key=attempt.undone_key)
    response = asyncio.ensure_future(asyncio.sleep(served["ms"] / 1000))
    while not response.done():  # Like a blocking call, it cannot be cancelled.
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.shield(response)
    if served["reply"] == "reject":
        raise troupe.Reject("the service rejects it")
    if served["reply"] in ("error", "lost"):
        raise ConnectionError("no response")


def options_of(effect: dict) -> dict:
    return {"at_most_once": False} | {
        name: value if name in ("retries", "at_most_once") else value * MS
        for name, value in effect.get("options", {}).items()}


class Version:
    """The app and its types. Version 2 adds the field `extra` to items, signals and inputs."""

    def __init__(self, program: dict, version: int) -> None:
        lifetime = program["lifetimes_ms"][version - 1] * MS
        app = troupe.App("generated", version=version, shards=program["shards"],
                         workflow_retention=lifetime)

        @dataclass
        class Go:
            id: str = ""
            if version == 2:
                extra: str = ""

        @dataclass
        class Item:
            id: str
            version: int

        if version == 2:
            @dataclass
            class Item(Item):
                extra: str = ""

        @dataclass
        class Contents:
            items: list[Item]
            removed: list[str]

        def list_type() -> type:
            class ItemList:
                items: list[Item]
                removed: list[str]

                @troupe.api
                def add(self, c: troupe.Context, id: str, handler: str) -> None:
                    if handler == "later":
                        return c.set_timer(id, program["timer_ms"] * MS, ItemList.add, id, "ok")
                    link.note("", id, "handled", link.is_fixed)
                    if handler == "replace" and self.items:
                        self.removed.append(self.items.pop(0).id)
                    self.items.append(Item(id, 2, id) if version == 2 else Item(id, 1))
                    if handler == "reject":
                        raise troupe.Reject("the handler rejects it")
                    if handler == "throw" and not link.is_fixed:
                        raise KeyError("a handler's bug")

                @troupe.query
                def show(self, c: troupe.Context) -> Contents:
                    return Contents(self.items, self.removed)

            return ItemList

        async def first(w: troupe.Workflow, flow: str, id: str = "") -> list[str]:
            return await second(w, flow, id)

        async def second(w: troupe.Workflow, flow: str, id: str = "", extra: str = "") -> list[str]:
            if id:
                link.note(w.key, "input", "receives", {"id": id, "extra": extra})
            run = Run(self, w)
            await run.block(program["flows"][flow])
            link.note(w.key, "", "returns", run.trace)
            return run.trace

        self.app, self.signal, self.limit = app, Go, program["limit"]
        app.actor(name="cart", expiry=lifetime)(list_type())
        self.ledger = app.actor(name="ledger")(list_type())
        self.job = app.workflow(name="job", signals=[Go], cancellation=program["cancellation"])(
            second if version == 2 else first)


class Run:
    def __init__(self, code: Version, w: troupe.Workflow) -> None:
        self.code, self.w = code, w
        self.trace: list[str] = []

    def record(self, s: dict, outcome: str) -> None:
        self.trace.append(f"{s['id']} {outcome}")
        link.note(self.w.key, s["id"], outcome)

    async def block(self, statements: list[dict]) -> None:
        for s in statements:
            await self.statement(s)

    async def statement(self, s: dict) -> None:
        w = self.w
        match s["do"]:
            case "try":
                try:
                    await self.block(s["body"])
                except (troupe.StepFailed, troupe.StepUncertain):
                    await self.block(s["catch"])
                    if s["rethrow"]:
                        raise
            case "parallel":
                ends = await asyncio.gather(*map(self.statement, s["body"]), return_exceptions=True)
                for error in filter(None, ends):
                    raise error
            case "race":
                steps = [self.start(each) for each in s["body"]]
                winner = await w.race(*steps)
                await self.wait(s["body"][steps.index(winner)], winner)
            case "shielded":
                with w.shielded():
                    await self.block(s["body"])
            case "if version 2":
                if self.code.app.version == 2 and w.version == 2:
                    await self.block(s["body"])
            case "fail":
                raise troupe.StepFailed("the program fails")
            case "bug":
                if not link.is_fixed:
                    raise KeyError("a planted bug")
                link.note(w.key, s["id"], "reads the time", w.now.timestamp() * 1000)
            case "restart":
                link.note(w.key, s["id"], "restarts")
                w.restart(s["id"])
            case _:
                step = self.start(s)
                if step is not None and not s.get("no_wait"):
                    await self.wait(s, step)

    def start(self, s: dict) -> troupe.Step | None:
        w, code, name = self.w, self.code, s["id"]
        match s["do"]:
            case "effect":
                limit = (troupe.Limit("service", code.limit, key=s.get("limit_key", ""))
                         if s.get("limited") else None)
                step = w.run(name, request, w.key, name, limit=limit, **options_of(s))
            case "call" | "send":
                post = w.call if s["do"] == "call" else w.send
                step = post(code.ledger, "ledger", code.ledger.add, f"{w.key} {name}", s["handler"])
            case "sleep":
                step = w.sleep(s["ms"] * MS)
            case "signal":
                step = w.signal(code.signal)
            case "child":
                step = w.child(code.job, f"{w.key}.{name}", name)
        if handler := s.get("undo", {}).get("handler"):
            step.undo(code.ledger, "ledger", code.ledger.add, f"{w.key} undo {name}", handler)
        elif "undo" in s:
            step.undo(request, w.key, f"undo {name}", **options_of(s["undo"]))
        self.record(s, "started")
        return step

    async def wait(self, s: dict, step: troupe.Step) -> None:
        try:
            value = await (step.within(s["within_ms"] * MS) if "within_ms" in s else step)
        except troupe.StepTimeout:
            return
        except tuple(OUTCOMES) as error:
            self.record(s, next(name for kind, name in OUTCOMES.items() if isinstance(error, kind)))
            raise
        if s["do"] == "signal":
            link.note(self.w.key, s["id"], "receives",
                      {"id": value.id, "extra": getattr(value, "extra", "")})
        self.record(s, "ok")
