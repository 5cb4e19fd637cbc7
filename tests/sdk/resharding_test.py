#!/usr/bin/env python3
"""No call of an SDK fails or runs twice while its app is resharded: resharding_test.py
python|typescript. TROUPE_RESHARDINGS sets their number. Run it with a Python that has the SDK.
"""

import os
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))

from cluster import Cluster  # noqa: E402  (these need the path above)
from ctl import ctl_json  # noqa: E402
from programs import ROOT  # noqa: E402
from waiting import wait_until  # noqa: E402

ROUNDS = int(os.environ.get("TROUPE_RESHARDINGS", "4"))
CALLERS = 24
language = None

WORKER = """
import troupe
app = troupe.App("shop", shards=2)

@app.actor
class Counter:
    count: int = 0

    @troupe.api
    def add(self, c: troupe.Context) -> int:
        self.count += 1
        return self.count

app.run()
"""

# Each caller has its own actor. It ends the process if a call fails, or if the count is wrong.
PYTHON_CALLERS = """
import asyncio, itertools, sys, troupe
from datetime import timedelta

async def call_often(client, key):
    for count in itertools.count(1):
        assert await client.ref("shop/Counter", key).call("add") == count
        print(key, flush=True)

async def main():
    async with troupe.AsyncClient(timeout=timedelta(seconds=60)) as client:
        await asyncio.gather(*(call_often(client, f"k{n}") for n in range(int(sys.argv[1]))))

asyncio.run(main())
"""

TYPESCRIPT_CALLERS = """
import assert from "node:assert";
import { actor, Client } from "troupe";
import { z } from "zod";

const Counter = actor("Counter", {
  state: z.object({ count: z.int() }),
  api: { add: { result: z.int() } },
});
const client = new Client("shop", { timeoutMs: 60_000 });
await Promise.all(Array.from({ length: Number(process.argv[1]) }, async (_, n) => {
  for (let count = 1; ; count++) {
    assert.equal(await client.ref(Counter, `k${n}`).call("add"), count);
    console.log(`k${n}`);
  }
}));
"""


class ReshardingTest(unittest.TestCase):
    def start(self, *command, **how):
        process = self.enterContext(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command], cwd=ROOT / "sdk/typescript", **how))
        self.addCleanup(process.kill)
        return process

    def test_every_call_succeeds_once(self):
        cluster = self.enterContext(Cluster(3))
        cluster.start()
        node = cluster.nodes[0]
        variables = {key: text for key, text in os.environ.items() if not key.startswith("TROUPE_")}
        variables["TROUPE_ENDPOINTS"] = cluster.endpoints()
        self.start(sys.executable, "-c", WORKER, env=variables)
        wait_until(lambda: (node.get_json("/actors/v1") or {}).get("apps"), "the app")
        command = {"python": [sys.executable, "-c", PYTHON_CALLERS],
                   "typescript": ["node", "--input-type=module", "-e", TYPESCRIPT_CALLERS]}
        log = node.directory / "callers"
        with log.open("w") as output:
            callers = self.start(*command[language], str(CALLERS), env=variables, stdout=output)
        succeeded = self.enterContext(log.open())

        def wait_for_every_caller():
            succeeded.read()
            keys = set()

            def has_heard_from_all():
                self.assertIsNone(callers.poll())
                keys.update(key for key in succeeded if key.startswith("k") and key[-1] == "\n")
                return len(keys) == CALLERS

            wait_until(has_heard_from_all, "a further call of each caller")

        wait_for_every_caller()
        for number in range(ROUNDS):
            ctl_json(node.http_address, "app", "reshard", "shop", str((4, 8, 1, 2)[number % 4]))
            wait_for_every_caller()


if __name__ == "__main__":
    language = sys.argv.pop(1)
    unittest.main()
