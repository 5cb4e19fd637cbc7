// Mistakes in the use of a context or a client, in the simulation.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { actor, App, type Context, Reject, workflow } from "troupe";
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

test("a handler may call its own actor, but not await that", async (t) => {
  const add = async (sim: Simulation, key: string) => sim.client.ref(Counter, key).call("add");
  const sim = await simulate(t, [
    (c, sim) => sim.client.ref(Counter, c.key).call("add"),
    async (c, sim) => void await Promise.all([add(sim, c.key)]),
    (c, sim) => (void add(sim, c.key), add(sim, "b")),
  ]);
  const act = (how: number) => sim.client.ref(Counter, "a").call("act", { how });
  for (const how of [0, 1]) await assert.rejects(act(how), /call to itself/);
  await act(2);
  await sim.advance(1000);
  assert.equal(await add(sim, "a"), 2);
});

test("a workflow uses a client only in a step, and a timeout names the cause", async (t) => {
  const Flow = workflow("Flow", {});
  const add = () => sim.client.ref(Counter, "a").call("add");
  const sim: Simulation = await simulate(t, [], new App("a").workflow(Flow, async (w) => {
    if (w.key === "awaited") await add();
    if (w.key === "unawaited") void add();
    await w.sleep(10);
    await w.run("add", add);
    await w.run("parse", () => BigInt("many"));
  }));
  const misuse = /stuck.*w\.call.*misuse\.test\.ts/;
  const causes = { awaited: misuse, unawaited: misuse, retried: /parse.*many/ };
  for (const [key, cause] of Object.entries(causes)) {
    await sim.client.workflow(Flow, key).start({});
    await assert.rejects(sim.client.workflow(Flow, key).result({ timeoutMs: 3000 }), cause);
  }
  assert.equal(await add(), 2);
});
