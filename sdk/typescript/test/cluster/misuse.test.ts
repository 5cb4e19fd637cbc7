// Mistakes in the use of a context or a client, in the simulation.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { actor, App, type Context, Reject } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";

const Counter = actor("Counter", {
  state: z.object({ n: z.int() }),
  api: { act: { params: z.object({ how: z.int().default(0) }) }, add: { result: z.int() } },
});
type Act = (c: Context<typeof Counter.declaration>, sim: Simulation) => unknown;

async function simulate(t: TestContext, acts: Act[], app = new App("a")): Promise<Simulation> {
  const sim: Simulation = await Simulation.start(app.actor(Counter, {
    act: (c, { how }) => acts[how]!(c, sim) as undefined,
    add: (c) => ++c.state.n,
  }));
  t.after(() => sim.close());
  return sim;
}

test("work that outlives its handler fails the test only if its effect is lost", async (t) => {
  const cases: [Act, RegExp][] = [
    [({ state }, sim) => void sim.sleep(20).then(() => state.n++), /a change is lost/],
    [(c, sim) => void sim.sleep(20).then(() => c.send(Counter, "b", "add")), /an action is lost/],
    [() => void Promise.reject(new Reject("too low")), /has succeeded.*too low/],
  ];
  for (const [act, text] of cases) {
    const sim = await simulate(t, [(c, sim) => void sim.sleep(20).then(() => c.state.n), act]);
    const call = (how: number) =>
      sim.client.ref(Counter, "a").call("act", { how }).then(() => sim.advance(100));
    await call(0);
    await assert.rejects(call(1), text);
  }
});
