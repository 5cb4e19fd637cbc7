// The examples do what docs/concepts/workflows.md says.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Simulation } from "troupe/testing";
import { app, Order, Parcel, Subscription, Transfer } from "../examples/workflows/patterns.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** `calls` gets the arguments of the named steps. */
async function simulate(t: TestContext, ...names: string[]) {
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  const calls: string[] = [];
  sim.stub("ship", ({ args }) => `track-${args.join()}`);
  for (const name of names) sim.stub(name, ({ args }) => void calls.push(args.join(" ")));
  return { sim, calls };
}

test("children run in parallel and survive a worker", async (t) => {
  const { sim } = await simulate(t);
  const run = sim.client.workflow(Order, "o1");
  await run.start({ items: ["lamp", "desk"] });
  await sim.advance(DAY_MS);
  sim.killWorker();
  await sim.advance(DAY_MS + HOUR_MS);
  assert.deepEqual((await run.status()).result, ["track-lamp", "track-desk"]);
  assert.equal(await sim.client.workflow(Parcel, "o1-1").result(), "track-desk");
});

test("cancelling a parent undoes its children", async (t) => {
  const { sim, calls } = await simulate(t, "undo ship");
  const run = sim.client.workflow(Order, "o1");
  await run.start({ items: ["lamp", "desk"] });
  await sim.advance(HOUR_MS);
  await run.cancel();
  await sim.advance(HOUR_MS);
  assert.deepEqual([(await run.status()).phase, calls.sort()], ["failed", ["desk", "lamp"]]);
});

test("a restart empties the journal and bills each month once", async (t) => {
  const { sim, calls } = await simulate(t, "bill");
  const run = sim.client.workflow(Subscription, "ann");
  await run.start({ month: 10 });
  await sim.advance(61 * DAY_MS);
  const { phase, steps } = await run.status();
  assert.deepEqual([phase, steps, calls], ["running", 2, ["10", "11", "12"]]);
});

for (const [hours, phase, posted] of [
  [0.5, "failed", []], [2, "completed", ["ann -5", "bo 5"]],
] as const) {
  test(`a transfer that is cancelled after ${hours} hours has ${phase}`, async (t) => {
    const { sim, calls } = await simulate(t, "debit", "undo debit", "credit");
    const run = sim.client.workflow(Transfer, "t1");
    await run.start({ payer: "ann", payee: "bo", cents: 5 });
    await sim.advance(hours * HOUR_MS);
    await run.cancel();
    await sim.advance(2 * DAY_MS);
    assert.deepEqual([(await run.status()).phase, calls], [phase, posted]);
  });
}
