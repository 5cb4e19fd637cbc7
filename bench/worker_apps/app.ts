// The TypeScript worker of bench/workers, with the same actors and workflows as app.py.

import { setTimeout as sleep } from "node:timers/promises";
import { actor, App, attempt, workflow } from "troupe";
import * as z from "zod";

const Counter = actor("counter", {
  state: z.object({ total: z.int() }),
  api: { increment: { params: z.object({ by: z.int() }), result: z.int() } },
});

const Sleeper = actor("sleeper", {
  api: { wait: { params: z.object({ ms: z.int() }), result: z.int() } },
});

const app = new App("bench");

app.actor(Counter, {
  increment: (c, { by }) => (c.state.total += by),
});

app.actor(Sleeper, {
  async wait(c, { ms }) {
    if (c.attempt === 1) await sleep(ms);
    return c.attempt;
  },
});

const result = z.int();
const Chain = workflow("chain", { input: z.object({ value: z.int(), steps: z.int() }), result });
const Held = workflow("held", { input: z.object({ steps: z.int() }), result });
const Agent = workflow("agent", { input: z.object({ calls: z.int() }), result });
const Documents = workflow("documents", { input: z.object({ texts: z.array(z.string()) }), result });

const addOne = (value: number) => value + 1;

app.workflow(Chain, async (w, { value, steps }) => {
  for (let i = 0; i < steps; i++) value = await w.step("add_one", addOne, value);
  return value;
});

app.workflow(Held, async (w, { steps }) => {
  let value = 0;
  for (let i = 0; i < steps; i++) value = await w.step("add_one", addOne, value);
  await w.step("hang", () => sleep(attempt().number === 1 ? 25_000 : 0));  // until it is killed
  return value;
});

app.workflow(Agent, async (w, { calls }) => {
  const history: string[] = [];
  while ((await w.step("model", () => history.length)) < calls) {
    history.push(await w.step("tool", () => String(history.length).padStart(5).repeat(1000)));
  }
  return history.length;
});

app.workflow(Documents, async (w, { texts }) => {
  const lengths = await Promise.all(texts.map((text) => w.step("measure", () => text.length)));
  return lengths.reduce((sum, length) => sum + length, 0);
});

await app.run();
