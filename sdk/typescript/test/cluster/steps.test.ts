// The rules of `w.step`, and what a simulation finds in its functions.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import { runInThisContext } from "node:vm";
import {
  App, attempt, currentWorkflow, Reject, StepFailed, workflow, type WorkflowContext,
} from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";

const HOUR_MS = 3_600_000;
const Flow = workflow("Flow", {
  input: z.object({ round: z.int().default(0) }),
  result: z.unknown(),
  signals: { add: z.object({ n: z.int() }), pay: z.object({}) },
});
type Context = WorkflowContext<typeof Flow.parts>;
type Tools = { note: (what: unknown) => void; sim: Simulation; round: number };
type Body = (w: Context, tools: Tools) => PromiseLike<unknown>;

const one = () => 1;
const boom = () => Promise.reject(new Error("boom"));
const decline = () => Promise.reject(new Reject("no"));

async function simulate(t: TestContext, body: Body) {
  const notes: unknown[] = [];
  const note = (what: unknown): void => void notes.push(what);
  const app = new App("flows")
    .workflow(Flow, async (w, { round }) => body(w, { note, sim, round }));
  const sim: Simulation = await Simulation.start(app, { nodes: 1 });
  t.after(() => sim.close());
  const run = sim.client.workflow(Flow, "r");
  await run.start({});
  return { sim, run, notes };
}

const resultOf = async (t: TestContext, body: Body) => (await simulate(t, body)).run.result();

test("each attempt gets the arguments and the context as they were at the call", async (t) => {
  const tenants = new AsyncLocalStorage<string>();
  const { run, notes } = await simulate(t, async (w, { note }) => {
    const send = (batch: string[]) => {
      note(`${tenants.getStore()} ${batch.splice(0).join()}`);
      tenants.enterWith("other");
      return attempt().number > 1 || boom();
    };
    const batch = ["a"];
    const step = tenants.run("acme", () => w.step("send", send, batch).cleanup(send, batch));
    batch.push("b");
    await step;
    return tenants.run("acme", async () => await w.step("last", () => tenants.getStore()));
  });
  assert.deepEqual([await run.result(), notes], ["acme", Array(4).fill("acme a")]);
  assert.equal((await run.call("steps")).steps[0]?.arguments, '[["a"]]');
  assert.throws(attempt, /only in the function/);
});

test("an argument or result comes back equal, or is rejected", async (t) => {
  const values = [undefined, null, Buffer.from("a"), Uint8Array.of(1), { a: undefined }, 2n ** 70n,
    Object.assign([1], { count: 0 }), new Map([[1, new Date(5)]]), "x".repeat(1_040_000)];
  assert.equal(await resultOf(t, async (w) => {
    const echo = (value: unknown) => w.step("é".repeat(200), (same) => same, value);
    assert.deepEqual(await Promise.all(values.map(echo)), values);
    assert.throws(() => echo(new URL("a:b")), /arguments of é+\.0: this URL/);
    assert.throws(() => echo({ [Symbol("id")]: 1 }), /the key Symbol\(id\)/);
    return await echo(undefined).within(HOUR_MS) === null;
  }), true);
  await assert.rejects(resultOf(t, (w) => w.step("rows", () => new class Rows extends Array {}())),
    /stuck: .*this Rows would not come back equal/);
});

test("a listed class ends the retries, and is thrown again with its fields", async (t) => {
  class CardError extends Error {}
  class Declined extends CardError {
    constructor(readonly code: number) {
      super(`declined with ${code}`);
    }
  }
  const { run, notes } = await simulate(t, async (w, { note }) => {
    const charge = w.options({ rejects: [CardError, Declined] })
      .step("charge", () => Promise.reject(new Declined(attempt().number)));
    const error = await charge.catch((thrown: unknown) => thrown);
    await w.step("a", one)
      .undo(note, [error instanceof Declined && error.code, error instanceof StepFailed]);
    throw error;
  });
  await assert.rejects(run.result(), { message: "declined with 1" });
  assert.deepEqual(notes, [[1, false]]);
});

test("timeouts count as attempts, and an uncertain step is undone only on request", async (t) => {
  const { run, notes } = await simulate(t, (w, { note, sim }) => w
    .options({ retries: 1, timeoutMs: 100 }).step("a", () => (note(attempt().key), sim.sleep(500)))
    .undo(() => note(attempt().undoneKey)));
  await assert.rejects(run.result(), /is stuck: .*attempt 2 timed out/);
  assert.equal(notes.length, 2);
  await run.cancel();
  await assert.rejects(run.result(), { reason: "run_failed" });
  assert.deepEqual(notes, Array(3).fill(notes[0]));
});

test("a stuck run shows the causes and the stack, which its function does not see", async (t) => {
  function charge(): never {
    throw new TypeError("fetch failed", { cause: new AggregateError([new Error("expired")]) });
  }
  const { sim, run, notes } = await simulate(t, (w, { note }) => w.options({ retries: 0 })
    .step("a", charge).catch((error: Error) => (note(error.message), Promise.reject(error))));
  const details = /fetch failed.*at charge \(steps\.test\.ts:\d+\).*caused by: Error: expired/s;
  await assert.rejects(run.result(), /is stuck/);
  const [step] = (await run.call("steps")).steps;
  for (const text of [(await run.status()).error, step!.error, sim.logs.join()]) {
    assert.match(text, details);
  }
  assert.doesNotMatch(notes.join(), /\n/);
});

test("a rejected step shows its causes, and its run gets exactly its message", async (t) => {
  for (const message of ["declined", "declined\n\nDetails:\nexpired"]) {
    const { run } = await simulate(t, async (w) => await w.step("a", () => {
      throw Object.assign(new Reject(message), { cause: new Error("no route\n\nDetails:\nnone") });
    }));
    await assert.rejects(run.result(), { message });
    assert.match((await run.call("steps")).steps[0]!.error, /caused by: Error: no route/);
  }
});

test("a cancelled step gives its real outcome, and is undone if nothing reads it", async (t) => {
  const { run, notes } = await simulate(t, async (w, { note }) => {
    const slow = () => once(attempt().signal, "abort").then(() => "done");
    const start = (name: string, fn: () => unknown) => w.step(name, fn).undo(note, name);
    const [read, unread, failing] = [start("read", slow), start("unread", slow), start("x", boom)];
    await w.sleep(2000);
    const early = start("early", one);
    for (const step of [read, unread, failing, early]) step.cancel();
    return Promise.all([read, failing, early].map((step) => step.catch((e: Error) => e.name)));
  });
  assert.deepEqual(await run.result(), ["done", "StepUncertain", "StepFailed"]);
  assert.deepEqual(notes, ["x", "unread"]);
});

test("cleanup runs before a restart, after success and after a failure", async (t) => {
  for (const fails of [false, true]) {
    const { run, notes } = await simulate(t, async (w, { note, round }) => {
      await w.step("a", () => round).cleanup(() => note(attempt().result)).undo(note, "undo");
      w.step("c", decline).cleanup(note, "never ran");
      await w.sleep(1000);
      return round === 0 ? w.restart({ round: 1 }) : fails && decline();
    });
    const end = await run.result().catch((error: Error) => error.message);
    assert.deepEqual([end, notes], fails ? ["no", [0, "undo", 1]] : [false, [0, 1]]);
  }
});

test("an uncertain cleanup makes the run stuck, and resume repeats it", async (t) => {
  let attempts = 0;
  const { run } = await simulate(t,
    (w) => w.step("a", one).undoOptions({ retries: 0 }).cleanup(() => ++attempts > 1 || boom()));
  await assert.rejects(run.result(), /stuck: step 2 \(effect cleanup a\)/);
  await run.resume();
  assert.deepEqual([await run.result(), attempts], [1, 2]);
});

test("a stuck run cleans up only when it is cancelled, with the current variables", async (t) => {
  const { run, notes } = await simulate(t, async (w, { note }) => {
    let isCaptured = false;
    await w.step("a", one).cleanup(() => note(isCaptured));
    isCaptured = true;
    await boom();
  });
  await assert.rejects(run.result(), /is stuck/);
  assert.equal(notes.length, 0);
  await run.cancel();
  await assert.rejects(run.result(), { message: "the run was cancelled" });
  assert.deepEqual(notes, [true]);
});

test("a cancellation undoes a run that is stuck because its result is too large", async (t) => {
  for (const size of [1_030_000, 2_000_000]) {
    const { run, notes } = await simulate(t,
      async (w, { note }) => "x".repeat(await w.step("a", () => size).undo(note, "undo")));
    await assert.rejects(run.result(), /is stuck/);
    await run.cancel();
    // The node has rejected that whole append, and so does not know that the run can be undone.
    if (size > 2 ** 20) await run.resume();
    await assert.rejects(run.result(), { message: "the run was cancelled" });
    assert.deepEqual(notes, ["undo"]);
  }
});

test("a named race loses no signal, and a simulation fails if another race does", async (t) => {
  const shop = async (race: (w: Context) => Promise<string>) => {
    const { run } = await simulate(t, async (w, { sim }) => {
      for (let name; ; await w.step("price", () => sim.sleep(5000))) {
        if ((name = await race(w)) !== "add") return name;
      }
    });
    await run.signal("add", { n: 1 });
    await run.signal("pay", {});
    return run.result();
  };
  const rivals = (w: Context) =>
    ({ add: w.signal("add"), pay: w.signal("pay"), late: w.sleep(HOUR_MS) });
  assert.equal(await shop(async (w) => (await w.race(rivals(w))).name), "pay");
  await assert.rejects(shop((w) => Promise.race(Object.entries(rivals(w))
    .map(([name, step]) => step.then(() => name)))), /has already taken/);
});

test("a library finds the current workflow, and whether it is replaying", async (t) => {
  const { sim, run, notes } = await simulate(t, async (w, { note }) => {
    const count = (what: string) => currentWorkflow()?.isReplaying === false && note(what);
    count("first");
    await w.step("a", count, "in a step");
    await w.signal("pay");
    count("last");
  });
  await sim.advance(1000);
  sim.killWorker();
  await run.signal("pay", {});
  await run.result();
  assert.deepEqual(notes, ["first", "last"]);
});

const library = runInThisContext(
  "({ id: () => Math.random(), Client: class { calls = 0; get() { return ++this.calls; } } })",
  "node_modules/a.js") as { id(): number; Client: new () => { get(): number } };

test("a simulation fails if a step captures what a replay lacks", async (t) => {
  await assert.rejects(resultOf(t, (w) => {
    const key = library.id();
    return w.step("a", () => key);
  }), /for the step a, key is/);
  await assert.rejects(resultOf(t, async (w) => {
    let cents = 0;
    await w.step("a", () => (cents = 500));
    await w.step("a", () => cents);
  }), /cents is 500, but 0 in the replay/);
  await assert.rejects(resultOf(t, async (w) => {
    let id = 0;
    await w.step("a", () => (id = 7)).undo(() => id);
  }), /for the step undo a, id is 7/);
});

test("a simulation only warns of a library's object, and of a late assignment", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  assert.equal(await resultOf(t, async (w) => {
    const client = new library.Client();
    let to = "ann";
    await w.step("a", () => client.get()).undo(() => to);
    const mail = w.step("mail", () => (client.get(), to));
    to = "bob";
    return mail;
  }), "bob");
  const warnings = mock.calls.map((call) => String(call.arguments[0])).join();
  assert.match(warnings, /assigns to before the step mail.*client\.calls is 1/);
  assert.doesNotMatch(warnings, /before the step undo/);
});
