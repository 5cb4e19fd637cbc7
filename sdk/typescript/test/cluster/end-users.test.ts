// Tokens for end users, in the simulation.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { actor, App, workflow } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";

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
