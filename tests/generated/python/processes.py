"""A stage with real nodes and troupectl, for the commands and faults that the simulator lacks.

It runs a program's script without a plan. The workers are in this process, on real threads.
"""

import asyncio
import json
import logging
import os
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from datetime import timedelta
from pathlib import Path
from urllib.parse import urlencode

import troupe
from troupe.testing import Cluster, wait_until

from interpreter import Version
from link import link

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
TROUPECTL = Path(os.environ["TROUPED"]).with_name("troupectl")
RUNS = "/actors/v1/generated/job"
PAUSE_SECONDS = 3  # Longer than an election.
SLEEP_MS_MAX = 60_000
TREE_WAITS = ("stopping", "troupe_run_undo")


class Stage:
    def __init__(self, program: dict, cluster: Cluster, folder: str) -> None:
        self.program, self.cluster, self.folder = program, cluster, folder
        self.endpoint = cluster.endpoints[0]  # This node survives a rescue.
        self.version = 1
        self.workers: list[asyncio.Task] = []

    async def run(self) -> None:
        await self.start_worker(1)
        self.client = troupe.AsyncClient(endpoints=self.endpoint, timeout=timedelta(minutes=1))
        async with self.client:
            if "restore a" in self.program["script"]:
                await self.discard_cached_rows()
            for task in ("opening", "ending"):
                await link.run_task(task, self.perform)
        await self.stop_workers()

    async def start_worker(self, version: int) -> None:
        app = Version(self.program, version).app
        self.workers.append(asyncio.create_task(app.serve(endpoints=self.endpoint)))
        await asyncio.to_thread(wait_until, lambda: any(
            worker["version"] == version
            for app in self.request("/admin/v1/apps")["apps"] for worker in app["workers"]))

    async def stop_workers(self) -> None:
        for worker in self.workers:
            worker.cancel()
        await asyncio.gather(*self.workers, return_exceptions=True)
        self.workers.clear()

    def request(self, path: str, method: str = "GET") -> dict:
        sent = urllib.request.Request(f"http://{self.endpoint}{path}", method=method)
        try:
            with DIRECT.open(sent, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            body = json.load(error)
            raise troupe.Error(body["code"], body["message"]) from None

    async def troupectl(self, *commands: str) -> None:
        for words in commands:
            ended = await asyncio.to_thread(
                subprocess.run, [TROUPECTL.resolve(), "--endpoints", self.endpoint, *words.split()],
                cwd=self.folder, input="", capture_output=True, text=True)
            if ended.returncode:
                raise RuntimeError(f"troupectl {words}: {ended.stderr}")

    async def discard_cached_rows(self) -> None:
        """The script begins with a worker that has cached rows which a restore has discarded."""
        kept = self.client.ref("generated/ledger", "kept")
        carts = [self.client.ref("generated/cart", flow) for flow in self.program["flows"]]
        await kept.call("add", id="saved", handler="ok")
        await self.troupectl("backup --group generated first")
        for actor in kept, self.client.ref("generated/ledger", "ledger"), *carts:
            for name in "lost", "also-lost":
                await actor.call("add", id=name, handler="ok")
            await actor.call("show")
        await self.troupectl("restore --replace first", "app start generated")
        await kept.call("show")

    async def call_during_a_restore(self, action: dict) -> object:
        """Backs up and restores the app, once the call waits in the cart's inbox."""
        await self.stop_workers()
        call = asyncio.create_task(self.perform(action | {"do": "call"}))
        cart = f"/actors/v1/generated/cart/{action['key']}"
        await asyncio.to_thread(wait_until, lambda: self.request(cart).get("inbox_items"))
        await self.troupectl("backup --group generated saved", "restore --replace saved",
                             "app start generated")
        await self.start_worker(self.version)
        return await call

    async def reshard(self) -> None:
        link.ask("crash")  # Attempts in flight are repeated, as after a failover.
        self.program["shards"] = 2 if self.program["shards"] == 1 else 1
        await self.troupectl(f"app reshard generated {self.program['shards']}")

    async def rescue(self) -> None:
        """Loses no write: a commit in each shard without node 3 gives node 1 the whole log."""
        link.ask("crash")
        self.cluster.nodes[2].kill()
        await asyncio.to_thread(wait_until, self.commits_in_each_shard)
        self.cluster.nodes[1].kill()
        await asyncio.sleep(PAUSE_SECONDS)  # A rescue skips a group that still has a leader.
        await self.troupectl("rescue --yes")

    def commits_in_each_shard(self) -> bool:
        try:
            return bool(self.request("/admin/v1/apps/generated/resume", "POST"))
        except troupe.Error:
            return False

    def is_quiet(self) -> bool:
        """Whether no run is running, apart from those that may be waiting for a stuck one."""
        runs = self.request(f"{RUNS}?runs=list")["runs"]
        has_stuck = any(run["phase"] == "stuck" for run in runs)
        return all(has_stuck and self.awaits_a_run(run["key"])
                   for run in runs if run["phase"] == "running")

    def has_no_retry(self) -> bool:
        try:
            ledger = self.request("/actors/v1/generated/ledger/ledger")
        except troupe.Error as error:
            return error.code == "not_found"
        return not ledger.get("inbox_items") or bool(ledger.get("pause"))

    def awaits_a_run(self, key: str) -> bool:
        return any(step["kind"] == "child" or step["name"] in ("troupe_run_result", *TREE_WAITS)
                   for step in self.request(f"{RUNS}/{key}/status", "POST")["waiting_for"])

    async def perform(self, action: dict) -> object:
        match action["do"]:
            case "call" if "input" in action:
                await Version(self.program, self.version).start_and_signal(self.client, action)
            case "call":
                actor = self.client.ref(f"generated/{action['type']}", action["key"])
                return await actor.call(action["name"], **action["body"])
            case "call during a restore":
                return await self.call_during_a_restore(action)
            case "admin":
                path = f"/admin/v1/apps/generated/{action['route']}?{urlencode(action['query'])}"
                return await asyncio.to_thread(self.request, path, action["method"])
            case "reshard":
                await self.reshard()
            case "erase":
                await self.troupectl("erase")
            case "rescue":
                await self.rescue()
            case "pause node":
                link.ask("crash")
                leader = await asyncio.to_thread(self.cluster.leader, "generated")
                leader.pause()
                await asyncio.sleep(PAUSE_SECONDS)
                leader.resume()
            case "pin":
                await self.troupectl("group pin generated 1")
                await self.start_worker(2)
            case "kill workers":
                await self.stop_workers()
            case "start worker":
                self.version = action["version"]
                await self.start_worker(self.version)
            case "fix":
                link.is_fixed = True
                # A run may end before the retry of a message that it has sent.
                await asyncio.to_thread(wait_until, self.has_no_retry, timedelta(minutes=5))
            case "wait" if action["ms"] <= SLEEP_MS_MAX:
                await asyncio.sleep(action["ms"] / 1000)
            case "wait":  # Real time cannot jump, so it waits for the runs.
                await asyncio.to_thread(wait_until, self.is_quiet, timedelta(minutes=5))


logging.getLogger("troupe").disabled = True  # The failing attempts would fill the log.
while job := link.read():
    link.begin(lambda: time.time() * 1000)
    with Cluster() as cluster, tempfile.TemporaryDirectory() as folder:
        asyncio.run(Stage(job["program"], cluster, folder).run())
    link.end("")
