"""Turns a program into an app of the Python SDK. Uses only its public API."""

import asyncio
import contextlib
import os
from dataclasses import dataclass, make_dataclass
from datetime import timedelta

import troupe

from link import link

if USES_AGENTS := "GENERATED_AGENTS" in os.environ:
    from agent import run_as_tool

MS = timedelta(milliseconds=1)
ROWS = 3
# These need the step's handle, which the caller of an agent does not get.
NEEDS_HANDLE = {"undo", "within_ms", "no_wait"}


class Declined(Exception):
    """Only the option `rejects` makes it final."""


OUTCOMES = {troupe.RunCancelled: "cancelled", troupe.StepTimeout: "timeout",
            troupe.StepUncertain: "uncertain", troupe.StepFailed: "failed", Declined: "failed"}


def outcome_of(error: Exception) -> str:
    return next((name for kind, name in OUTCOMES.items() if isinstance(error, kind)), "bug")


def ask_service(message: str) -> None:
    """The mock service decides how the handler ends, and keeps its ledger."""
    reply = link.ask("handle", message=message)
    if reply != "ok":
        raise (troupe.Reject if reply == "reject" else ConnectionError)(reply)


async def request(run: str, step: str, declines: bool = False) -> str:
    attempt = troupe.attempt()
    served = link.ask("attempt", run=run, step=step, key=attempt.key, undone_key=attempt.undone_key)
    response = asyncio.ensure_future(asyncio.sleep(served["ms"] / 1000))
    while not response.done():  # Like a blocking call, it cannot be cancelled.
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.shield(response)
    if served["reply"] == "reject":
        raise (Declined if declines else troupe.Reject)("the service rejects it")
    if served["reply"] in ("error", "lost"):
        raise ConnectionError("no response")
    return object() if served["reply"] == "unstorable" else step


def options_of(effect: dict) -> dict:
    return {"at_most_once": False} | {
        name: value if name in ("retries", "at_most_once") else value * MS
        for name, value in effect.get("options", {}).items()}


class Version:
    """The app and its types. Version 2 adds the field `extra` to items, signals and inputs."""

    def __init__(self, program: dict, version: int) -> None:
        lifetime = program["lifetimes_ms"][version - 1] * MS
        # Only 0.6.0 needs the rule, when the enumerator is tried on it.
        app = troupe.App("generated", version=version, shards=program["shards"],
                         workflow_retention=lifetime, cancellation="strict")
        retries = {"retry_exceptions": True} if program["retries_exceptions"] else {}
        Flow = make_dataclass("Route" if version == 2 and program["renames"] else "Flow",
                              [("name", str)])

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
                ids: troupe.Table[int, list[str]]

                def checked_rows(self, key: str) -> list[list[str] | None]:
                    """The rows repeat the IDs in the fields, which no worker caches."""
                    ids = self.removed + [item.id for item in self.items]
                    rows = [self.ids.get(row) for row in range(ROWS)]
                    if rows != [ids[row::ROWS] or None for row in range(ROWS)]:
                        link.note("", key, "wrong rows", f"{rows} beside {ids}")
                    return rows

                @troupe.api
                def add(self, c: troupe.Context, id: str, handler: str) -> None:
                    if handler == "ask":
                        return ask_service(id)
                    if handler == "later":
                        return c.set_timer(id, program["timer_ms"] * MS, ItemList.add, id, "flaky")
                    link.note("", id, "handled", link.is_fixed)
                    row = (len(self.removed) + len(self.items)) % ROWS
                    if stored := self.checked_rows(c.key)[row]:
                        stored.append(id)
                    else:
                        self.ids.put(row, [id])
                    if handler == "replace" and self.items:
                        self.removed.append(self.items.pop(0).id)
                    self.items.append(Item(id, 2, id) if version == 2 else Item(id, 1))
                    if handler == "reject":
                        raise troupe.Reject("the handler rejects it")
                    if handler == "throw" and not link.is_fixed:
                        raise KeyError("a handler's bug")
                    if handler == "flaky" and link.ask("is_down", message=id):
                        raise ConnectionError("no response")

                @troupe.query
                def show(self, c: troupe.Context) -> Contents:
                    self.checked_rows(c.key)
                    return Contents(self.items, self.removed)

            return ItemList

        async def first(w: troupe.Workflow, flow: Flow, id: str = "") -> list[str]:
            return await second(w, flow, id)

        async def second(w: troupe.Workflow, flow: Flow, id: str = "",
                         extra: str = "") -> list[str]:
            if id:
                link.note(w.key, "input", "receives", {"id": id, "extra": extra})
            return await Run(self, w).flow(program["flows"][flow.name])

        self.app, self.signal, self.limit = app, Go, program["limit"]
        self.period = program["period_ms"] * MS or None
        self.flow = Flow
        app.actor(name="cart", expiry=lifetime, **retries)(list_type())
        self.ledger = app.actor(name="ledger", **retries)(list_type())
        if version == 1 and program["removes_type"]:
            app.actor(name="spare")(list_type())
        function = second if version == 2 else first
        self.jobs = {name: app.workflow(name=name, signals=[Go], progress=str)(function)
                     for name in ["job", *program.get("further_types", [])]}
        self.job = self.jobs["job"]

    async def start_and_signal(self, client: troupe.AsyncClient, action: dict) -> bool | None:
        given = action["input"] | {"flow": self.flow(**action["input"]["flow"])}
        run = client.workflow(self.job, action["key"])
        if "reuse" in action:
            run = run.options(reuse_key=True, idempotency_key=action["reuse"])
        return await run.start_and_signal(self.signal(**action["body"]), **given)


class Run:
    def __init__(self, code: Version, w: troupe.Workflow) -> None:
        self.code, self.w = code, w
        self.trace: list[str] = []

    def record(self, s: dict, outcome: str) -> None:
        self.trace.append(f"{s['id']} {outcome}")
        link.note(self.w.key, s["id"], outcome)

    async def flow(self, statements: list[dict]) -> list[str]:
        try:
            await self.block(statements)
        except Exception as error:
            link.note(self.w.key, "", "throws", outcome_of(error))
            raise
        link.note(self.w.key, "", "returns", self.trace)
        return self.trace

    async def block(self, statements: list[dict]) -> None:
        for s in statements:
            await self.statement(s)

    async def statement(self, s: dict) -> None:
        w = self.w
        match s["do"]:
            case "try":
                try:
                    await self.block(s["body"])
                except Exception as error:
                    if outcome_of(error) not in ("failed", "uncertain") and "blanket" not in s:
                        raise
                    link.note(w.key, s["id"], "catches", outcome_of(error))
                    await self.block(s["catch"])
                    if s["rethrow"]:
                        raise
            case "parallel":
                ends = await asyncio.gather(*map(self.statement, s["body"]), return_exceptions=True)
                for error in filter(None, ends):
                    raise error
            case "in order":
                for each, step in zip(s["body"], [self.start(each) for each in s["body"]]):
                    await self.wait(each, step)
            case "gather":
                await asyncio.gather(*self.start_awaited(s["body"]))
                for each in s["body"]:
                    self.record(each, "ok")
            case "race":
                steps = self.start_awaited(s["body"])
                winner = await self.race(s, steps)
                await self.wait(s["body"][winner], steps[winner])
            case "progress":
                w.set_progress(s["id"])
                self.record(s, "progress")
            case "shielded":
                with w.shielded():
                    await self.block(s["body"])
            case "if version 2":
                if self.code.app.version == 2 and w.version == 2:
                    await self.block(s["body"])
            case "fail":
                link.note(w.key, s["id"], "fails")
                raise troupe.StepFailed("the program fails")
            case "bug":
                if not link.is_fixed:
                    raise KeyError("a planted bug")
                link.note(w.key, s["id"], "reads the time", w.now.timestamp() * 1000)
            case "restart":
                link.note(w.key, s["id"], "restarts")
                w.restart(self.code.flow(s["id"]))
            case "effect" if USES_AGENTS and NEEDS_HANDLE.isdisjoint(s):
                await self.ask_agent(s)
            case _:
                step = self.start(s)
                if step is not None and not s.get("no_wait"):
                    await self.wait(s, step)

    async def ask_agent(self, s: dict) -> None:
        run = self.w.key

        async def tool() -> str:
            return await request(run, s["id"], "rejects" in s)

        async def observe(step):
            self.record(s, "started")
            return await self.wait(s, step)

        options = {"limit": self.limit_of(s), "rejects": [Declined], **options_of(s)}
        await run_as_tool(s["id"], tool, options, observe)

    def limit_of(self, s: dict) -> troupe.Limit | None:
        return (troupe.Limit("service", self.code.limit, key=s.get("limit_key", ""),
                             per=self.code.period) if s.get("limited") else None)

    async def race(self, s: dict, steps: list[troupe.Step]) -> int:
        """A named race raises its winner's error, and the other form then shows whose that is."""
        if s.get("named"):
            try:
                name, value = await self.w.race(**{str(at): each for at, each in enumerate(steps)})
            except (troupe.StepFailed, troupe.StepUncertain, Declined):
                pass
            else:
                assert value == await steps[int(name)], "a race gives another step's value"
                return int(name)
        return steps.index(await self.w.race(*steps))

    def start_awaited(self, statements: list[dict]) -> list[troupe.Step]:
        steps = [self.start(each) for each in statements]
        for each in statements:
            link.note(self.w.key, each["id"], "waits")
        return steps

    def start(self, s: dict) -> troupe.Step | None:
        w, code, name = self.w, self.code, s["id"]
        match s["do"]:
            case "effect":
                step = w.options(limit=self.limit_of(s), rejects=[Declined], **options_of(s)).step(
                    name, request, w.key, name, declines="rejects" in s)
            case "call" | "send":
                post = w.call if s["do"] == "call" else w.send
                step = post(code.ledger, s.get("actor", "ledger"), code.ledger.add,
                            f"{w.key} {name}", s["handler"])
            case "sleep":
                step = w.sleep(s["ms"] * MS)
            case "signal":
                step = w.signal(code.signal)
            case "child":
                step = w.child(code.jobs[s.get("type", "job")], f"{w.key}.{name}",
                               code.flow(name))
            case "query":
                step = w.call(code.ledger, "ledger", code.ledger.show)
            case "signal run":
                step = w.workflow(code.job, w.key).signal(code.signal(f"{w.key} {name}"))
            case "await run":
                step = w.workflow(code.job, s.get("run") or f"{w.key}.{s['child']}").result()
            case "cancel run":
                step = w.workflow(code.job, s["run"]).cancel()
        if "undo" in s:
            self.add_undo(step, s["undo"], f"undo {name}")
        self.record(s, "started")
        return step

    def add_undo(self, step: troupe.Step, undo: dict, name: str) -> None:
        code, run = self.code, self.w.key
        register = step.cleanup if undo["cleanup"] else step.undo
        if "handler" in undo:
            register(code.ledger, undo.get("actor", "ledger"), code.ledger.add, f"{run} {name}",
                     undo["handler"])
        else:
            step.undo_options(**options_of(undo))
            register(request, run, step=name)

    async def give_up(self, s: dict, step: troupe.FunctionStep) -> None:
        step.cancel()
        self.record(s, "withdrawn")
        if s["give_up"] == "read":
            await self.wait({"id": s["id"], "do": "effect"}, step)

    async def wait(self, s: dict, step: troupe.Step) -> object:
        link.note(self.w.key, s["id"], "waits")
        try:
            value = await (step.within(s["within_ms"] * MS) if "within_ms" in s else step)
        except troupe.StepTimeout:
            if "throws_timeout" in s:
                self.record(s, "timeout")
                raise
            if "give_up" in s:
                await self.give_up(s, step)
            return None
        except tuple(OUTCOMES) as error:
            self.record(s, outcome_of(error))
            raise
        assert s["do"] != "effect" or value == s["id"], "a step gives another's result"
        if s["do"] == "signal":
            link.note(self.w.key, s["id"], "receives",
                      {"id": value.id, "extra": getattr(value, "extra", "")})
        self.record(s, "ok")
        return value
