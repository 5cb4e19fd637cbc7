// How a run works with clients, actors and other runs.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { actor, App, workflow, type WorkflowContext } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";

const Stock = actor("Stock", { queries: { free: { result: z.int() } } });
const Cart = workflow("Cart", {
  input: z.object({ items: z.int().min(1) }),
  signals: { add: z.object({ cents: z.int().min(1) }) },
  progress: z.object({ cents: z.int() }),
  result: z.int(),
});
const Flow = workflow("Flow", { result: z.unknown() });
type Body = (w: WorkflowContext<typeof Flow.parts>) => PromiseLike<unknown>;

async function simulate(t: TestContext, body?: Body) {
  const app = new App("shop").actor(Stock, { free: () => 7 });
  app.workflow(Flow, async (w) => body?.(w)).workflow(Cart, async (w, { items }) => {
    let cents = 0;
    while (items-- > 0) w.setProgress({ cents: (cents += (await w.signal("add")).cents) });
    return cents;
  });
  const sim = await Simulation.start(app, { nodes: 1 });
  t.after(() => sim.close());
  return { sim, cart: sim.client.workflow(Cart, "c"), flow: sim.client.workflow(Flow, "f") };
}

test("one request starts and signals, and a replay repeats no progress", async (t) => {
  const { sim, cart } = await simulate(t);
  const { cursor } = await cart.read("status");
  for (const cents of [5, 10, 15]) {
    await cart.startAndSignal({ items: 3 }, "add", { cents: 5 });
    await sim.advance(20_000);
    sim.killWorker({ replace: false });
    assert.deepEqual((await cart.status()).progress, { cents });
    if (cents < 15) await sim.startWorker();
  }
  await assert.rejects(cart.startAndSignal({ items: 3 }, "add", { cents: 5 }),
    { reason: "run_finished" });
  const seen = [];
  for await (const { value: { phase, progress } } of cart.watch({ cursor })) {
    if (phase === "completed") break;
    if (progress) seen.push(progress.cents);
  }
  assert.deepEqual(seen, [5, 10, 15]);
});

test("a workflow queries an actor, and signals, cancels and awaits other runs", async (t) => {
  const { sim, cart, flow } = await simulate(t, async (w) => {
    const [first, second] = [w.workflow(Cart, "c"), w.workflow(Cart, "d")];
    const { phase } = await first.status();
    await first.signal("add", { cents: await w.call(Stock, "nut", "free") });
    await second.cancel();
    return [phase, await first.result(), await second.result().catch((e: Error) => e.message)];
  });
  for (const one of [cart, sim.client.workflow(Cart, "d")]) await one.start({ items: 1 });
  await flow.start({});
  assert.deepEqual(await flow.result(), ["running", 7, "the run was cancelled"]);
});

test("a cancellation ends the wait for another run, which goes on", async (t) => {
  const { sim, cart, flow } = await simulate(t, (w) => w.workflow(Cart, "c").result());
  await cart.start({ items: 1 });
  await flow.start({});
  await sim.advance(1000);
  await flow.cancel();
  await assert.rejects(flow.result(), { message: "the run was cancelled" });
  assert.equal((await cart.status()).phase, "running");
});

test("an invalid start or signal is rejected, and takes no key", async (t) => {
  const { sim } = await simulate(t);
  const Unchecked = workflow("Cart",
    { input: z.object({ items: z.int() }), signals: { add: z.object({ cents: z.int() }) } });
  const cart = sim.client.workflow(Unchecked, "c");
  await sim.advance(1000);
  await assert.rejects(cart.start({ items: 0 }), { code: "invalid_argument" });
  for (const [items, cents] of [[0, 1], [2, 0]] as const) {
    await assert.rejects(cart.startAndSignal({ items }, "add", { cents }),
      { code: "invalid_argument" });
  }
  await cart.start({ items: 1 });
  await assert.rejects(cart.signal("add", { cents: 0 }), { code: "invalid_argument" });
});

test("w.call and w.send reach a run, and a signal for a missing run fails", async (t) => {
  const { flow } = await simulate(t, async (w) => {
    const cart = w.workflow(Cart, "c");
    const missing = await cart.signal("add", { cents: 1 }).catch((error: Error) => error.name);
    await w.call(Cart, "c", "start", { items: 2 });
    await w.call(Cart, "c", "add", { cents: 2 });
    w.send(Cart, "c", "add", { cents: 3 });
    return [missing, await cart.result(), (await cart.status()).progress];
  });
  await flow.start({});
  assert.deepEqual(await flow.result(), ["StepFailed", 5, { cents: 5 }]);
});

test("retryExceptions repeats a command and a timer, with a growing pause", async (t) => {
  const Job = actor("Job",
    { state: z.object({ done: z.int() }), api: { plan: {} }, internal: { work: {} } });
  const times: number[] = [];
  const connect = (): void => {
    if (times.push(Date.now()) % 7 !== 0) throw new Error("connection reset");
  };
  const sim = await Simulation.start(new App("jobs").actor(Job, {
    plan: (c) => (c.setTimer("next", { afterMs: 10 }, "work"), connect()),
    work: (c) => (c.state.done++, connect()),
  }, { retryExceptions: true }), { nodes: 1 });
  t.after(() => sim.close());
  await sim.client.ref(Job, "j").call("plan", {}, { timeoutMs: 60_000 });
  await sim.advance(60_000);
  assert.deepEqual([times.length, await sim.state(Job, "j")], [14, { done: 1 }]);
  for (const first of [0, 7]) {
    const pause = (index: number) => times[first + index + 1]! - times[first + index]!;
    assert.ok(pause(0) < 1000 && pause(5) >= 3000, times.join());
  }
});

test("a version may rename an input's struct, and remove a type that has no runs", async (t) => {
  const shipping = (id: string) => workflow("Ship", {
    input: z.object({ to: z.object({ town: z.string() }).meta({ id }) }),
    signals: { go: z.object({}) },
    result: z.string(),
  });
  const appOf = (version: number, id: string) => new App("post", { version })
    .workflow(shipping(id), async (w, { to }) =>
      (await Promise.all([w.step("label", ({ town }) => town, to), w.signal("go")]))[0]);
  const first = appOf(1, "Address").actor(Stock, { free: () => 7 }).workflow(Flow, async () => {});
  const sim = await Simulation.start(first, { nodes: 1 });
  t.after(() => sim.close());
  const run = sim.client.workflow(shipping("Address"), "s");
  await run.start({ to: { town: "Oslo" } });
  await sim.advance(1000);
  await sim.startWorker(appOf(2, "Destination"));
  await sim.advance(20_000);
  await assert.rejects(sim.client.workflow(Flow, "f").start({}), /Flow/);
  const last = new App("post", { version: 3 }).actor(actor("Van", { api: { a: {} } }), { a() {} });
  await assert.rejects(sim.startWorker(last), /Ship/);
  await run.signal("go", {});
  assert.equal(await run.result(), "Oslo");
});
