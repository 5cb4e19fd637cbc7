// The programs of docs/concepts/workflows.md, under cancellations and outages.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Reject } from "troupe";
import { Simulation } from "troupe/testing";
import {
  app, Billing, Invoice, Order, services, Subscription,
} from "../examples/workflows/jobs.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

type Fault = "down" | "declined" | "rejected" | "lost";

/** The services ignore repeats. `faults` has the beginnings of the requests that go wrong. */
async function simulate(t: TestContext, initial: Record<string, Fault> = {}) {
  const faults = new Map(Object.entries(initial));
  const done = new Map<string, string[]>();
  services.post = (request, { idempotencyKey, cancels }) => {
    const fault = [...faults].find(([start]) => request.startsWith(start))?.[1];
    if (fault === "down") return Promise.reject(new Error("the service is down"));
    if (fault === "declined") return Promise.resolve("declined");
    if (fault === "rejected") return Promise.reject(new Reject("rejected"));
    if (cancels === undefined || done.has(cancels)) done.set(idempotencyKey, request.split(" "));
    return fault ? Promise.reject(new Error("the response was lost")) : Promise.resolve("ok");
  };
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  const of = (customer: string): string =>
    [...done.values()].filter((words) => words[1] === customer).map((words) => words[0]).join(" ");
  return { sim, faults, of };
}

async function order(sim: Simulation, isConfirmed: boolean) {
  const run = sim.client.workflow(Order, "r1");
  assert.equal(await run.start({ customer: "ann", cents: 500 }), true);
  if (isConfirmed) await run.signal("confirm", { address: "Oslo" });
  await sim.advance(HOUR_MS);
  return run;
}

test("an unconfirmed order is refunded", async (t) => {
  const { sim, of } = await simulate(t);
  const run = await order(sim, false);
  await assert.rejects(run.result(), { message: "not confirmed" });
  assert.equal(of("ann"), "charge refund");
});

test("a cancellation does not refund a shipment whose response was lost", async (t) => {
  const { sim, faults, of } = await simulate(t, { ship: "lost" });
  const run = await order(sim, true);
  await run.cancel();
  await sim.advance(HOUR_MS);
  faults.clear();
  await sim.advance(HOUR_MS);
  assert.deepEqual([(await run.status()).phase, of("ann")], ["completed", "charge ship mail"]);
});

test("a rejected mail does not refund the order", async (t) => {
  const { sim, of } = await simulate(t, { mail: "rejected" });
  const run = await order(sim, true);
  assert.deepEqual([await run.result(), of("ann")], ["ok", "charge ship"]);
});

test("an outage makes an order stuck until it is resumed", async (t) => {
  const { sim, faults, of } = await simulate(t, { ship: "down" });
  const run = await order(sim, true);
  await sim.advance(DAY_MS);
  assert.deepEqual([(await run.status()).phase, of("ann")], ["stuck", "charge"]);
  faults.clear();
  await run.resume();
  await sim.advance(HOUR_MS);
  assert.deepEqual([(await run.status()).phase, of("ann")], ["completed", "charge ship mail"]);
});

test("a rejected refund is repeated by resume", async (t) => {
  const { sim, faults, of } = await simulate(t, { refund: "rejected" });
  const run = await order(sim, false);
  await run.cancel();
  await sim.advance(HOUR_MS);
  assert.equal((await run.status()).phase, "stuck");
  faults.clear();
  await run.resume();
  await sim.advance(HOUR_MS);
  assert.deepEqual([(await run.status()).phase, of("ann")], ["failed", "charge refund"]);
});

test("a cancelled subscription grants each paid month and can begin again", async (t) => {
  const { sim, faults, of } = await simulate(t);
  const run = sim.client.workflow(Subscription, "r1");
  await run.start({ customer: "ann" });
  await sim.advance(HOUR_MS);
  faults.set("charge", "lost");
  await sim.advance(30 * DAY_MS);
  await run.cancel();
  faults.clear();
  await sim.advance(DAY_MS);
  assert.equal((await run.status()).phase, "failed");
  assert.equal(of("ann"), "charge extend charge extend");
  assert.equal(await run.start({ customer: "ann" }), false);
  assert.equal(await run.start({ customer: "ann" }, { reuseKey: true }), true);
});

test("a batch survives a declined card and an outage", async (t) => {
  const { sim, faults, of } = await simulate(t, { "charge bo": "declined", "charge cy": "down" });
  const run = sim.client.workflow(Billing, "r1");
  await run.start({ customers: ["ann", "bo", "cy"] });
  await sim.advance(DAY_MS);
  const child = sim.client.workflow(Invoice, "r1-cy");
  assert.equal((await run.status()).phase, "running");
  assert.equal((await child.status()).phase, "stuck");
  faults.clear();
  await child.resume();
  assert.deepEqual(await run.result(), ["bo"]);
  assert.deepEqual(["ann", "bo", "cy"].map(of), ["charge mail", "", "charge mail"]);
});

test("a cancelled batch refunds each charge once", async (t) => {
  const { sim, of } = await simulate(t, { "charge bo": "lost" });
  const run = sim.client.workflow(Billing, "r1");
  await run.start({ customers: ["ann", "bo"] });
  await sim.advance(HOUR_MS);
  await run.cancel();
  await sim.advance(HOUR_MS);
  assert.equal((await run.status()).phase, "failed");
  assert.deepEqual(["ann", "bo"].map(of), ["charge mail refund", "charge refund"]);
});
