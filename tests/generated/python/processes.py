"""A stage with a real node and troupectl, because the simulator cannot restore a backup.

It runs a program's script without a plan. The worker is in this process, on real threads.
"""

import asyncio
import json
import logging
import os
import subprocess
import tempfile
import time
import urllib.request
from datetime import timedelta
from pathlib import Path

import troupe
from troupe.testing import Cluster, wait_until

from interpreter import Version
from link import link

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
TROUPECTL = Path(os.environ["TROUPED"]).with_name("troupectl")


class Stage:
    def __init__(self, program: dict, endpoint: str) -> None:
        self.app, self.endpoint = Version(program, 1).app, endpoint

    async def run(self) -> None:
        self.start_worker()
        await asyncio.to_thread(wait_until, lambda: any(
            app["workers"] for app in self.get("/admin/v1/apps")["apps"]))
        self.client = troupe.AsyncClient(endpoints=self.endpoint, timeout=timedelta(minutes=1))
        async with self.client:
            for task in ("opening", "ending"):
                await link.run_task(task, self.perform)
        await self.stop_worker()

    def start_worker(self) -> None:
        self.worker = asyncio.create_task(self.app.serve(endpoints=self.endpoint))

    async def stop_worker(self) -> None:
        self.worker.cancel()
        await asyncio.wait([self.worker])

    def get(self, path: str) -> dict:
        with DIRECT.open(f"http://{self.endpoint}{path}", timeout=60) as response:
            return json.load(response)

    def restore(self, cart: str) -> None:
        """Backs up and restores the app, once a call waits in the cart's inbox."""
        wait_until(lambda: self.get(f"/actors/v1/generated/cart/{cart}").get("inbox_items"))
        with tempfile.TemporaryDirectory() as folder:
            for words in ("backup --group generated saved", "restore --replace saved",
                          "app start generated"):
                subprocess.run([TROUPECTL.resolve(), "--endpoints", self.endpoint, *words.split()],
                               cwd=folder, check=True, input="", stdout=subprocess.DEVNULL)

    async def perform(self, action: dict) -> object:
        match action["do"]:
            case "call":
                actor = self.client.ref(f"generated/{action['type']}", action["key"])
                return await actor.call(action["name"], **action["body"])
            case "call during a restore":
                await self.stop_worker()
                call = asyncio.create_task(self.perform(action | {"do": "call"}))
                await asyncio.to_thread(self.restore, action["key"])
                self.start_worker()
                return await call
            case "admin":
                return self.get(f"/admin/v1/apps/generated/{action['route']}")
            case "wait":  # Real time cannot jump, so it waits until the runs have ended.
                running = "/actors/v1/generated/job?runs=list&phase=running"
                await asyncio.to_thread(wait_until, lambda: not self.get(running)["runs"],
                                        timedelta(minutes=5))


logging.getLogger("troupe").disabled = True  # The failing attempts would fill the log.
while job := link.read():
    link.begin(lambda: time.time() * 1000)
    with Cluster(nodes=1) as cluster:
        asyncio.run(Stage(job["program"], cluster.endpoints[0]).run())
    link.end("")
