// How a run works with clients, actors and other runs from feature level 5.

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
  const app = new App("shop", { cancellation: "stop" }).actor(Stock, { free: () => 7 });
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
    sim.killWorker();
    assert.deepEqual((await cart.status()).progress, { cents });
  }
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
  await cart.start({ items: 1 });
  await assert.rejects(cart.signal("add", { cents: 0 }), { code: "invalid_argument" });
});
