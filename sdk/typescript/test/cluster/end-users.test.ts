// Tokens for end users, in the simulation.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { actor, App, Reject, workflow } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";
import { useEarlierRule } from "./earlier-rule.js";

const Order = actor("Order", {
  event: z.string(),
  api: { place: { result: z.string() }, refund: {} },
  queries: { show: { result: z.string() } },
});
const Plan = workflow("Plan", { result: z.string(), signals: { end: z.object({}) } });

async function simulate(t: TestContext): Promise<Simulation> {
  const sim = await Simulation.start(new App("shop").actor(Order, {
    place: (c) => (c.publish(c.caller), c.caller),
    refund() {},
    show: (c) => c.caller,
  }).workflow(Plan, async (w) => (await w.signal("end"), "ended")));
  t.after(() => sim.close());
  return sim;
}

test("an end user has a caller, only the token's permissions, and a watch that outlasts it",
  async (t) => {
    const sim = await simulate(t);
    const { client } = sim;
    const tokens: string[] = [];
    const ann = client.withToken(async () => {
      const { token } = await client.issueToken("ann", [
        { type: Order, keys: ["o-1"], actions: ["call:place", "call:show", "watch"] },
      ]);
      tokens.push(token);
      return token;
    });
    const order = ann.ref(Order, "o-1");
    const { value, cursor } = await order.read("show");
    const events = order.watch({ cursor });
    assert.deepEqual([value, await order.call("place")], ["user:ann", "user:ann"]);
    assert.equal((await events.next()).value?.value, "user:ann");

    const first = client.withToken(tokens[0] ?? "");
    await assert.rejects(first.ref(Order, "o-1").call("refund"), { code: "forbidden" });
    await assert.rejects(first.ref(Order, "o-2").watch().next(), { code: "forbidden" });
    await assert.rejects(first.issueToken("bob", [{ type: Order, keys: [], actions: ["r"] }]),
      { code: "forbidden" });

    const next = events.next();
    await sim.advance(16 * 60_000);
    await assert.rejects(first.ref(Order, "o-1").call("show"), /token expired/);
    await client.ref(Order, "o-1").call("place");
    assert.deepEqual([(await next).value?.value, tokens.length], ["", 2]);
  });

test("waiting for a run's result needs only its status", async (t) => {
  const sim = await simulate(t);
  const { token, caller, expires } = await sim.client.issueToken("ann", [
    { type: Plan, prefix: "ann/", actions: ["call:status", "call:end"] },
    // @ts-expect-error -- only Plan has this handler
    { type: Order, keys: [], actions: ["call:status"] },
  ], { lifetimeMs: 86_400_000 });
  assert.deepEqual([caller, expires.toISOString().slice(0, 10)], ["user:ann", "2030-01-02"]);
  const run = sim.client.withToken(token).workflow(Plan, "ann/1");
  await assert.rejects(run.start({}), { code: "forbidden" });
  await sim.client.workflow(Plan, "ann/1").start({});
  await assert.rejects(run.result({ timeoutMs: 500 }), { code: "read_timed_out" });
  await run.signal("end", {});
  assert.equal(await run.result(), "ended");
});

const Cart = actor("Cart", { api: { pay: {} } });
const Errand = workflow("Errand", { input: z.object({ way: z.string() }) });

function fail(): void {
  throw new Error("planted");
}

async function checkErrors(t: TestContext, isStored: boolean): Promise<void> {
  if (isStored) useEarlierRule(t, "stop", Errand);
  const app = new App("faulty");
  const sim = await Simulation.start(app.actor(Cart, { pay: fail })
    .workflow(Errand, async (w, { way }) => {
      if (way === "stuck") fail();
      if (way === "uncertain") await w.options({ retries: 0 }).step("save", fail).undo(() => {});
      if (way === "rejected") {
        await w.step("buy", () => {
          throw new Reject("sold out", { cause: new Error("planted") });
        });
      }
      try {
        await w.call(Cart, "a", "pay", {});
      } finally {
        await w.step("note", () => {});
      }
    }));
  t.after(() => sim.close());
  const { token } = await sim.client.issueToken("ann", [
    { type: Cart, prefix: "", actions: ["rw"] }, { type: Errand, prefix: "", actions: ["rw"] }]);
  const ann = sim.client.withToken(token);
  await assert.rejects(sim.client.ref(Cart, "a").call("pay"), /planted/);
  await assert.rejects(ann.ref(Cart, "a").call("pay"), (error: Error) =>
    error.message.includes("the handler failed") && !error.message.includes("planted"));

  const stuck = "the run is stuck;";
  for (const [way, start] of [
    ["stuck", stuck], ["rejected", "sold out"], ["thrown", isStored ? "the handler threw;" : stuck],
    ["uncertain", isStored ? "step 1 (effect save) has an unknown outcome;" : stuck],
  ] as const) {
    const [run, shown] = [sim.client.workflow(Errand, way), ann.workflow(Errand, way)];
    await run.start({ way });
    await sim.advance(60_000);
    const { error } = await shown.status();
    assert.ok(error.startsWith(start), error);
    assert.doesNotMatch(error, /planted|end-users/);
    assert.equal((await run.status()).error.includes("planted"), way !== "rejected");
  }
}

test("an end user gets rejections, but no exception", (t) => checkErrors(t, false));
test("an end user gets no exception that has failed a stored run", (t) => checkErrors(t, true));
