"""Runs programs in the Python SDK's explorer, and carries out the actions of ../users.py.

The explorer has no operator or proxy, so this file uses private members for them.
"""

import asyncio
import gc
import json
import logging
import os
from datetime import timedelta
from urllib.parse import urlencode

import troupe
from troupe.testing import Failure, Simulation, Trial, explore

from interpreter import Version
from link import link, result_of

TIMEOUT = timedelta(seconds=10)


class Stage:
    def __init__(self, job: dict) -> None:
        self.job, self.program = job, job["program"]
        self.codes = {each: Version(self.program, each) for each in self.program["versions"]}
        self.apps = {each: code.app for each, code in self.codes.items()}
        self.desks = [self.add_desk(app) for app in self.apps.values()]

    def add_desk(self, app: troupe.App) -> type:
        """A plan can only call actors, so it orders the users' commands from this one."""
        @app.actor(name="desk")
        class Desk:
            @troupe.api
            def order(_, c: troupe.Context, command: str) -> None:
                task = c.idempotency_key
                if link.ask("order", task=task, command=command, key=c.key):
                    self.t._stage.repeat_later(0, lambda: self.run_task(task))

        return Desk

    def explore(self) -> None:
        job = self.job
        os.environ["TROUPE_PLAN"] = job["plan"]
        explore("generated", self.apps[1], self.test, seeds=1, first_seed=self.program["seed"],
                actions=job["actions"], directory=job["directory"], horizon=timedelta(hours=1),
                allow_dead_letters=True, allow_stuck_workflows=True)

    def test(self, t: Trial) -> None:
        self.t, world = t, t._world
        self.version = 1
        self.pages: dict[str, int] = {}  # By the ID of the call whose response is replaced.
        self.forward, world.request = world.request, self.proxy
        self.fail, world.fail = world.fail, self.on_failure
        world.on_event = self.on_event
        link.begin(lambda: world.time_ms)
        for command in self.program["commands"]:
            t.may_call(self.desks[0], self.job["keys"], self.desks[0].order, command)
        try:
            world.block_on(self.run_task("opening"))
            t.run()
            world.block_on(self.run_task("ending"))
        except Exception as error:
            link.ask("error", text=repr(error))
            raise
        t.check("the rules", not link.ask("verdict"))

    def follow_script(self) -> None:
        with Simulation(self.apps[1], nodes=1, check_replays=False) as self.t:
            world = self.t._world
            self.forward = world.request
            link.begin(lambda: world.time_ms)
            world.block_on(link.run_task("script", self.perform))

    def on_event(self, event: dict) -> None:
        if event["kind"] in ("kill_worker", "pause_worker"):
            link.ask("crash")
        if event["kind"] == "start_worker":
            self.start_worker()
        # A plan's faults of steps would bypass the mock service, so only handlers get theirs.
        elif event["kind"] != "fault" or "." in event["name"]:
            self.t._on_event(event)

    def on_failure(self, error: BaseException) -> None:
        """An old worker that starts during an upgrade exits, as it should."""
        if getattr(error, "code", "") != "superseded":
            self.fail(error)

    def start_worker(self) -> None:
        has_spare = self.version == 1 and self.program["removes_type"]
        actors = ["cart", "ledger", "desk", *["spare"] * has_spare]
        for types in [["job"], actors] if self.program["splits_types"] else [None]:
            self.t._add_worker(self.apps[self.version], self.program["keep_runs"], types)

    async def proxy(self, request: dict, seconds: float | None, receive=None) -> dict:
        """Replaces responses by error pages, and notices the faults of nodes."""
        is_worker = request["target"].startswith("/workers")
        for call in [] if is_worker else list(self.pages):
            if f'"{call}"' in request["body"]:
                status = self.pages.pop(call)
                await self.forward(request, seconds)
                return {"kind": "response", "status": status, "headers": {}, "body": "<html>"}
        event = await self.forward(request, seconds, receive)
        if is_worker and event.get("status", 500) >= 500:
            link.ask("crash")
        return event

    async def run_task(self, task: str) -> None:
        try:
            await link.run_task(task, self.perform)
        except Exception as error:
            self.fail(error)

    async def perform(self, action: dict) -> object:
        match action["do"]:
            case "all":
                return await asyncio.gather(*map(result_of, map(self.perform, action["actions"])))
            case "call" if "input" in action:
                code = self.codes[2 if "extra" in action["body"] else 1]
                return await code.start_and_signal(self.t.async_client, action)
            case "call":
                if action.get("page"):
                    self.pages[action["body"]["id"]] = action["page"]
                actor = self.t.async_client.ref(f"generated/{action['type']}", action["key"])
                return await actor.options(timeout=TIMEOUT).call(action["name"], **action["body"])
            case "admin":
                target = f"/admin/v1/apps/generated/{action['route']}?{urlencode(action['query'])}"
                event = await self.forward({"node": 1, "client": "operator", "target": target,
                                            "method": action["method"]}, None)
                body = json.loads(event.get("body") or "{}")
                if event.get("status") != 200:
                    raise troupe.Error(body.get("code", "outcome_unknown"), body.get("message", ""))
                return body
            case "wait":
                await self.t._waits.advance(action["ms"])
            case "kill workers":
                for worker in self.t.workers:
                    worker.kill()
            case "start worker":
                self.version = action["version"]
                self.start_worker()
            case "fix":
                link.is_fixed = True


logging.getLogger("troupe").disabled = True  # The failing attempts would fill the log.
gc.set_threshold(100_000)  # Each collection would visit the hundreds of types of a batch.
stage = None
while job := link.read():
    types = job["program"].get("further_types")
    if stage and types and types == stage.program["further_types"]:  # Defining them is slow.
        stage.program["flows"] = job["program"]["flows"]
    else:
        stage = Stage(job)
    try:
        stage.follow_script() if "is_script" in job else stage.explore()
        link.end("")
    except Failure as failure:
        link.end(str(failure))
