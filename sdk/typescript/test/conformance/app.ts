// The app of tests/sdk/README.md.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { appendFile, readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import {
  actor, App, attempt, double, Reject, Retry, RunCancelled, StepTimeout, StepUncertain, workflow,
  type FunctionStep, type Step, type StepOptions, type WorkflowContext,
} from "troupe";
import * as z from "zod";

const version = Number(process.env.CONFORMANCE_VERSION ?? 1);

const state = z.object({ count: z.int(), label: z.string(), answer: z.string() });

const Counter = actor("Counter", {
  state: version === 1 ? state : state.extend({ migrated_from: z.int() }),
  event: z.object({ count: z.int() }),
  indexes: ["label"],
  api: {
    add: { params: z.object({ by: z.int().default(1) }), result: z.int() },
    take: { params: z.object({ by: z.int() }), result: z.int() },
    fail: {},
    retry: { params: z.object({ times: z.int() }), result: z.int() },
    wait: { params: z.object({ ms: z.int(), path: z.string().default("") }), result: z.int() },
    crash: {},
    set_label: { params: z.object({ label: z.string() }) },
    destroy: {},
    forward: { params: z.object({ to: z.string(), by: z.int(), delay_ms: z.int().default(0) }) },
    ask: { params: z.object({ to: z.string(), by: z.int() }) },
    schedule: { params: z.object({ ms: z.int(), repeat: z.boolean().default(false) }) },
    unschedule: {},
  },
  internal: { tick: {} },
  queries: { get: { result: z.int() } },
  responses: { taken: z.int() },
});

const Sample = z.object({
  flag: z.boolean().default(false),
  big: z.int64().default(0n),
  real: double().default(0),
  text: z.string().default(""),
  data: z.instanceof(Uint8Array).default(new Uint8Array()),
  color: z.enum(["red", "green"]).default("red"),
  maybe: z.string().optional(),
  numbers: z.array(z.int64()).default([]),
  names: z.record(z.string(), z.string()).default({}),
}).meta({ id: "Sample" });

const Store = actor("Store", {
  state: z.object({ sample: Sample.optional() }),
  expiryMs: 2000,
  api: { put: { params: z.object({ sample: Sample }) } },
  queries: { get: { result: Sample.optional() } },
});

const counted = { input: z.object({ count: z.int() }), result: z.int() };
const Sum = workflow("Sum", counted);
const Parent = workflow("Parent", counted);
const Fan = workflow("Fan", { input: z.object({ count: z.int(), ms: z.int() }), result: z.int() });
const signals = { approve: z.object({ ok: z.boolean() }) };
const Approval = workflow("Approval", {
  input: z.object({ timeout_ms: z.int() }), result: z.string(), signals,
});
const reading = { input: z.object({ path: z.string() }), result: z.string() };
const Effect = workflow("Effect", reading);
const Batch = workflow("Batch", reading);
const Race = workflow("Race", { ...reading, signals });
const Changing = workflow("Changing", { ...reading, result: z.boolean(), signals });
const Guardian = workflow("Guardian", {
  input: z.object({ path: z.string().default("") }), result: z.string(),
});
const Loop = workflow("Loop", { input: z.object({ left: z.int() }), result: z.string() });

const app = new App("conformance", { version, shards: 4 });

app.actor(Counter, {
  add(c, { by }) {
    c.state.count += by;
    c.publish({ count: c.state.count });
    return c.state.count;
  },
  get: (c) => c.state.count,
  take(c, { by }) {
    c.state.count -= by;
    if (c.state.count < 0) throw new Reject("too few");
    return c.state.count;
  },
  fail(c) {
    c.publish({ count: ++c.state.count });
    throw new Error("boom");
  },
  retry(c, { times }) {
    c.state.count++;
    if (c.attempt <= times) throw new Retry(20);
    return c.attempt;
  },
  async wait(c, { ms, path }) {
    if (path) await appendFile(path, `${process.pid} ${c.idempotencyKey}\n`);
    await sleep(ms, undefined, { signal: c.signal });
    c.state.count++;
    return process.pid;
  },
  crash: () => void process.kill(process.pid, "SIGKILL"),
  set_label(c, { label }) {
    c.state.label = label;
  },
  destroy: (c) => c.destroy(),
  forward: (c, { to, by, delay_ms }) =>
    c.send(Counter, to, "add", { by }, { delayMs: delay_ms || undefined }),
  ask: (c, { to, by }) => c.request(Counter, to, "take", { by }, { respondTo: "taken" }),
  taken(c, response) {
    c.state.answer = response.ok ? `value ${response.value}` : `error ${response.error.message}`;
  },
  schedule: (c, { ms, repeat }) =>
    c.setTimer("tick", repeat ? { everyMs: ms } : { afterMs: ms }, "tick"),
  unschedule: (c) => c.cancelTimer("tick"),
  tick(c) {
    c.state.count++;
  },
}, {
  migrate: (c, from) => void Object.assign(c.state, { migrated_from: from }),
});
app.onStart(Counter, "started", "add", { by: 7 });

app.actor(Store, {
  put(c, { sample }) {
    c.state.sample = sample;
  },
  get: (c) => c.state.sample,
});

app.workflow(Sum, async (w, { count }) => {
  let sum = 0;
  for (let i = 1; i <= count; i++) sum += await w.step("double", (n) => 2 * n, i);
  return sum;
});

app.workflow(Fan, async (w, { count, ms }) => {
  const steps = Array.from({ length: count }, () => w.step("wait", () => sleep(ms, 1)));
  return (await Promise.all(steps)).reduce((sum, one) => sum + one, 0);
});

app.workflow(Approval, async (w, { timeout_ms }) => {
  try {
    const answer = await w.signal("approve").within(timeout_ms);
    return answer.ok ? "approved" : "denied";
  } catch (error) {
    if (error instanceof StepTimeout) return "timed out";
    if (error instanceof RunCancelled) await w.shielded(() => w.step("undo", () => undefined));
    throw error;
  }
});

const RETRIED = { retryDelayMinMs: 20, retryDelayMaxMs: 20 };

function read<W>(w: WorkflowContext<W>, path: string): FunctionStep<string> {
  return w.options({ ...RETRIED, retries: 2 }).step("read", async () => {
    const text = await readFile(path, "utf8");
    await appendFile(`${path}.log`, `${process.pid} ${attempt().key}\n`);
    if (text === "throw") throw new Error("boom");
    if (text === "reject") throw new Reject("declined");
    if (text === "hang") await sleep(60_000);
    return text;
  });
}

function guard<W>(w: WorkflowContext<W>): Step<string> {
  return w.child(Approval, `${w.key}.child`, { timeout_ms: 3_600_000 });
}

app.workflow(Effect, async (w, { path }) => read(w, path));

app.workflow(Batch, async (w, { path }) => {
  try {
    await read(w, path);
  } catch (error) {
    if (!(error instanceof StepUncertain)) throw error;
  }
  const steps = [read(w, path), read(w, path)];
  await Promise.allSettled(steps);
  try {
    return (await Promise.all(steps)).join("");
  } catch (error) {
    throw error instanceof StepUncertain ? new Error("call support") : error;
  }
});

app.workflow(Race, async (w, { path }) => {
  const step = read(w, path);
  const winner = await w.race([step, w.signal("approve")]);
  w.send(Counter, w.key, "add", { by: winner + 1 });
  return step;
});

app.workflow(Changing, async (w, { path }) => {
  if (readFileSync(path, "utf8") === "old") {
    w.signal("approve");
    await guard(w);
  }
  return (await w.signal("approve")).ok;
});

app.workflow(Parent, async (w, { count }) => {
  const added = await w.call(Counter, w.key, "add", { by: 2 });
  w.send(Counter, w.key, "add", { by: 3 });
  await w.race([w.sleep(3_600_000), w.sleep(20)]);
  return added + (await w.child(Sum, `${w.key}.child`, { count }));
});

app.workflow(Guardian, async (w, { path }) => {
  if (path) await read(w, path);
  return guard(w);
});

app.workflow(Loop, async (w, { left }) => {
  if (left === 0) return "done";
  await w.sleep(1);
  return w.restart({ left: left - 1 });
});

async function working(path: string, name: string): Promise<string> {
  const { key, signal, publish } = attempt();
  const note = (text: string) => appendFile(`${path}.log`, `${process.pid} ${key} ${text}\n`);
  await note(name);
  let text: string;
  while ((text = await readFile(`${path}.${name}`, "utf8").catch(() => "")) === "hold") {
    await sleep(10);
  }
  if (text === "watch") {
    if (!signal.aborted) await once(signal, "abort");
    await note("aborted");
  }
  if (text === "throw" || text === "watch") throw new Error("boom");
  if (text === "reject") throw new Reject("declined");
  if (text === "publish") [1, 2].forEach(publish);
  return name;
}

const stoppable = { ...reading, signals };
type Scenario = (
  w: WorkflowContext<typeof stoppable>,
  steps: {
    path: string;
    work: (name: string, options?: StepOptions) => FunctionStep<string>;
    undoable: (name: string) => FunctionStep<string>;
  },
) => Promise<string>;

function scenario(name: string, run: Scenario) {
  const type = workflow(name, stoppable);
  app.workflow(type, (w, { path }) => {
    const work = (name: string, options?: StepOptions) =>
      w.options({ ...RETRIED, ...options }).step(name, working, path, name);
    const undoable = (name: string) =>
      work(name).undoOptions(RETRIED).undo(working, path, `undo_${name}`);
    return run(w, { path, work, undoable });
  });
  return type;
}

const Saga = scenario("Saga", async (w, { undoable }) => {
  for (const name of ["a", "b"]) await undoable(name);
  await w.signal("approve");
  return "done";
});

scenario("Stubborn", async (w, { undoable }) => {
  await undoable("a");
  for (;;) await w.sleep(3_600_000).catch(() => undefined);
});

scenario("Shield", async (w, { work }) => {
  try {
    await w.signal("approve");
    return "done";
  } finally {
    await w.shielded(async () => {
      await w.sleep(1);
      await work("cleanup");
    });
  }
});

scenario("Family", async (w, { path }) => w.child(Saga, `${w.key}.child`, { path }));

scenario("Branches", async (_, { work }) => {
  let order = "";
  await Promise.all(["a", "b"].map(async (name) => {
    await work(name);
    order += name;
    await work(`after_${name}`);
  }));
  return order;
});

scenario("Once", async (_, { work }) => work("a", { atMostOnce: true }));

scenario("Timed", async (_, { work }) => work("a", { timeoutMs: 100 }));

scenario("Limited", async (w, { work }) => {
  const limit = { name: "tests", max: 1, key: w.key };
  return (await Promise.all([work("a", { limit }), work("b", { limit })])).join("");
});

scenario("Buggy", async (w, { undoable }) => {
  await undoable("a");
  await w.call(Counter, w.key, "fail");
  return "done";
});

scenario("Agent", async (w) => {
  const history: string[] = [];
  const tool = (earlier: string[]) => earlier[0] ?? "x".repeat(50_000);
  while (history.length < 40) history.push(await w.step("tool", () => tool(history)));
  return String(history.length);
});

await app.run();
