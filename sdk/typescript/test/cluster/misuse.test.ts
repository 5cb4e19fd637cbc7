// Mistakes in the use of a context or a client.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { actor, App, type Context, Reject, workflow } from "troupe";
import { Simulation, TestCluster } from "troupe/testing";
import * as z from "zod";
import { recorder } from "../unit/turns.js";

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
    if (w.key === "unawaited") void add();
    await w.sleep(10);
    await w.step("add", add);
    await w.step("parse", () => BigInt("many"));
  }));
  const result = async (key: string) => {
    await sim.client.workflow(Flow, key).start({});
    await sim.client.workflow(Flow, key).result({ timeoutMs: 3000 });
  };
  await assert.rejects(result("retried"), /parse.*many/);
  await assert.rejects(result("unawaited"), /every replay.*w\.call.*misuse\.test\.ts/);
});

test("a real worker only warns of a workflow's use of a client", async (t) => {
  const cluster = await TestCluster.start({ nodes: 1 });
  t.after(() => cluster.stop());
  const client = cluster.client("a", { timeoutMs: 60_000 });
  const Flow = workflow("Flow", {});
  const [calls, log] = [[] as Promise<number>[], [] as string[]];
  const app = new App("a").actor(Counter, { act() {}, add: (c) => ++c.state.n });
  const worker = await app.workflow(Flow, async (w) => {
    for (const key of "ab") {
      calls.push(client.ref(Counter, key).call("add", {}, { idempotencyKey: w.key }));
    }
    await w.sleep(1);
  }).start({ endpoints: cluster.endpoints, logger: recorder(log) });
  try {
    await client.workflow(Flow, "a").start({});
    await client.workflow(Flow, "a").result({ timeoutMs: 60_000 });
    assert.deepEqual(new Set(await Promise.all(calls)), new Set([1]));
    assert.equal(log.filter((line) => line.includes("every replay")).length, 1);
  } finally {
    await worker.stop();
  }
});
