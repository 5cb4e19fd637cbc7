// The cache of rows under faults. TROUPECTL names the program that restores a backup.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { actor, App, Reject } from "troupe";
import { Simulation, TestCluster } from "troupe/testing";
import * as z from "zod";
import { Link } from "#lib/worker/link.js";

/** Its rows repeat its field. */
const Ring = actor("Ring", {
  state: z.object({ added: z.array(z.int()) }),
  tables: { rows: { key: "int", value: z.array(z.int()) } },
  api: { add: { params: z.object({ number: z.int() }), result: z.int() }, remove: {} },
});
const app = new App("rings").actor(Ring, {
  async add({ state: { added }, tables: { rows } }, { number }) {
    for (const key of [0, 1, 2, 3]) {
      assert.deepEqual(await rows.get(key) ?? [], added.filter((_, index) => index % 4 === key));
    }
    const row = await rows.get(added.length % 4);
    if (row) row.push(number);
    else rows.put(added.length, [number]);
    if (number < 0) throw new Reject("negative");
    return added.push(number);
  },
  remove: (c) => c.destroy(),
});

test("nodes list the changes since the cached rows", async (t) => {
  const { mock } = t.mock.method(Link.prototype, "read");
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  for (const number of [0, 1, 2, 3]) await sim.client.ref(Ring, "a").call("add", { number });
  const verbs = mock.calls.flatMap((call) => call.arguments[1])
    .map((read) => (JSON.parse(read) as { do: string }).do);
  assert.equal(verbs.join(), "get,get,get,get,changes,changes");
});

test("cached rows follow rejections, other workers, failovers and deletions", async (t) => {
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  await sim.startWorker(app);
  const ring = sim.client.ref(Ring, "a");
  for (const first of [10, 20]) {
    for (let number = first; number < first + 6; number++) await ring.call("add", { number });
    await assert.rejects(ring.call("add", { number: -1 }), /negative/);
    for (const worker of sim.workers) {
      worker.pause();
      await sim.advance(60_000);
      await ring.call("add", { number: first });
      worker.resume();
    }
    await sim.startNode(await sim.killLeader());
    assert.equal(await ring.call("add", { number: first }), 9);
    await ring.call("remove");
  }
});

test("a worker that outlives a restore reads no discarded row", async (t) => {
  const cluster = await TestCluster.start({ nodes: 1 });
  const cwd = await mkdtemp(join(tmpdir(), "troupe-"));
  t.after(() => Promise.all([cluster.stop(), rm(cwd, { recursive: true })]));
  const troupectl = (words: string) => promisify(execFile)(process.env.TROUPECTL ?? "troupectl",
    ["--endpoints", cluster.endpoints.join(), ...words.split(" ")], { cwd });
  const worker = await app.start({ endpoints: cluster.endpoints });
  try {
    const ring = cluster.client("rings", { timeoutMs: 60_000 }).ref(Ring, "a");
    await ring.call("add", { number: 0 });
    await troupectl("backup --group rings saved");
    for (const number of [10, 11, 12, 13, 14]) await ring.call("add", { number });
    await troupectl("restore --replace saved");
    await troupectl("app start rings");
    for (const number of [2, 3, 4, 5, 6]) assert.equal(await ring.call("add", { number }), number);
  } finally {
    await worker.stop();
  }
});
