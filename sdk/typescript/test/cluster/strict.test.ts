// Runs under the rule "strict" of 0.6.0: stored ones, and those that begin at feature level 7.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { actor, App, Reject, workflow, type WorkflowContext } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";
import { useEarlierRule } from "./earlier-rule.js";

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];
const UNDONE = ["failed", "the run was cancelled", true];
const Job = workflow("Job", { signals: { go: z.object({}) }, result: z.unknown() });
const Clock = actor("Clock", {
  state: z.object({}), api: { tick: {}, read: { result: z.number() } },
});
type Context = WorkflowContext<typeof Job.parts>;
type Bodies = Record<string, (w: Context) => Promise<unknown>>;

// Reset by each test. They are no captured variables, which a simulation compares in replays.
const done: string[] = [];
const down = new Set<string>();

function note(text: string): void {
  if (down.has(text)) throw new Error("503");
  if (text.startsWith("bad ")) throw new Reject("declined");
  done.push(text);
}

const step = (w: Context, text: string, undo: string) => w.step(text, note, text).undo(note, undo);
const pay = async (w: Context) => await step(w, "charge", "refund");

async function shipLater(w: Context): Promise<void> {
  await w.sleep(2 * DAY_MS);
  await w.step("ship", note, "ship");
}

/** Starts the run `order`. Each run has the function for its key. */
async function start(
  t: TestContext, bodies: Bodies, failing = "", cancellation: "strict" | "stop" = "strict",
) {
  done.length = 0;
  down.clear();
  down.add(failing);
  useEarlierRule(t, cancellation, Job);
  const app = new App("shop", { workflowRetentionMs: 5 * DAY_MS });
  app.workflow(Job, async (w) => await bodies[w.key]?.(w) ?? null);
  app.actor(Clock, {
    tick: (c) => c.send(Job, "order", "start", {}, { reuseKey: true }),
    read: () => Temporal.Now.instant().epochMilliseconds,
  });
  const sim = await Simulation.start(app, { nodes: 1 });
  t.after(() => sim.close());
  const run = sim.client.workflow(Job, "order");
  await run.start({});
  await sim.advance(MINUTE_MS);
  const end = async (ms = MINUTE_MS, key = "order") => {
    await sim.advance(ms);
    const { phase, error, undone = false } = await sim.client.workflow(Job, key).status();
    return [phase, error, undone];
  };
  return { sim, run, end };
}

void test("an undone run fails although its function swallows the cancellation", async (t) => {
  const { run, end } = await start(t, {
    async order(w) {
      await pay(w);
      await Promise.allSettled([w.step("receipt", note, "receipt")]);
      return "paid";
    },
  }, "receipt");
  await run.cancel();
  assert.deepEqual([await end(), done], [UNDONE, ["charge", "refund"]]);
});

void test("a cancellation reaches a finished child's children, but no detached one", async (t) => {
  const { run, end } = await start(t, {
    async order(w) {
      await pay(w);
      await w.child(Job, "dispatch", {});
      await w.sleep(14 * DAY_MS);
    },
    async dispatch(w) {
      void w.child(Job, "parcel", {});
      await w.detachedChild(Job, "survey", {});
    },
    parcel: shipLater,
    async survey(w) {
      await w.sleep(DAY_MS);
      await w.step("survey", note, (await w.workflow(Job, "order").status()).undone ? "sorry" : "");
    },
  });
  await run.cancel();
  assert.deepEqual([await end(3 * DAY_MS), done], [UNDONE, ["charge", "refund", "sorry"]]);
});

void test("a completed child outlasts its retention, and is undone once in order", async (t) => {
  const { end } = await start(t, {
    async order(w) {
      await step(w, "reserve", "release");
      await w.child(Job, "payment", {}).undoOptions().undo(note, "second refund");
      await w.child(Job, "plain", {}).undoOptions().undo(note, "apology");
      await step(w, "ship", "recall");
      await w.sleep(14 * DAY_MS);
      throw new Reject("returned");
    },
    payment: pay,
  });
  assert.deepEqual(await end(14 * DAY_MS), ["failed", "returned", true]);
  assert.deepEqual(done.slice(3), ["recall", "apology", "refund", "release"]);
  assert.deepEqual(await end(MINUTE_MS, "payment"), UNDONE);
});

void test("an outage makes a run stuck whatever its function catches", async (t) => {
  const { run, end } = await start(t, {
    async order(w) {
      await pay(w);
      await step(w, "ship", "recall").catch(() => Promise.reject(new Reject("not shipped")));
    },
  }, "ship");
  assert.match((await end(DAY_MS)).join(), /^stuck,step 2 .* has an unknown outcome/);
  down.clear();
  await run.resume();
  assert.deepEqual([(await end())[0], done], ["completed", ["charge", "ship"]]);
});

void test("a step that reaches its own retry limit undoes the run", async (t) => {
  const { end } = await start(t, {
    order: async (w) =>
      await w.options({ retries: 2 }).step("ship", note, "ship").undo(note, "recall"),
  }, "ship");
  assert.deepEqual([(await end())[0], done], ["failed", ["recall"]]);
});

void test("a child that has undone itself gets no undo step under the rule stop", async (t) => {
  const { run, end } = await start(t, {
    order: async (w) => await w.child(Job, "payment", {}).undoOptions().undo(note, "second refund"),
    async payment(w) {
      await pay(w);
      await w.signal("go").catch(() => "cancelled");
    },
  }, "", "stop");
  await run.cancel();
  assert.deepEqual([await end(), done], [UNDONE, ["charge", "refund"]]);
});

void test("a child whose undoable step was rejected gets its parent's undo step", async (t) => {
  const { end } = await start(t, {
    async order(w) {
      await w.child(Job, "payment", {}).undoOptions().undo(note, "refund");
      throw new Reject("no stock");
    },
    async payment(w) {
      await step(w, "bad coupon", "restore").catch(() => "declined");
      await w.step("charge", note, "charge");
    },
  });
  assert.deepEqual([await end(), done], [["failed", "no stock", true], ["charge", "refund"]]);
  assert.equal((await end(MINUTE_MS, "payment"))[0], "completed");
});

void test("a run whose only step was rejected is not undone", async (t) => {
  const { end } = await start(t, { order: async (w) => await step(w, "bad charge", "refund") });
  assert.deepEqual(await end(), ["failed", "declined", false]);
});

for (const first of ["parcel", "dispatch"]) {
  void test(`undoing begins only after a shielded step below a ${first} has ended`, async (t) => {
    const { end } = await start(t, {
      async order(w) {
        void w.child(Job, first, {});
        await pay(w);
        await w.sleep(MINUTE_MS / 2);
        throw new Reject("fraud");
      },
      async dispatch(w) {
        void w.child(Job, "parcel", {});
        await w.sleep(1);
      },
      parcel: async (w) => await w.shielded(() => shipLater(w)),
    });
    assert.deepEqual([(await end(3 * DAY_MS))[0], done], ["failed", ["charge", "ship", "refund"]]);
  });
}

void test("a restart waits for a child, and a cancellation then undoes the round", async (t) => {
  const { run, end } = await start(t, {
    async order(w) {
      await w.shielded(async () => {
        void w.child(Job, "parcel", {});
        await w.sleep(1);
      });
      await pay(w);
      return w.restart({});
    },
    parcel: shipLater,
  });
  assert.match((await end()).join(), /^running,the run restarts once/);
  await run.cancel();
  assert.deepEqual([(await end(3 * DAY_MS))[0], done], ["failed", ["charge", "refund"]]);
});

for (const [state, sleepMs] of [["completed", 1], ["running", DAY_MS]] as const) {
  void test(`a run is not undone if the refund of a ${state} child is rejected`, async (t) => {
    const { run, end } = await start(t, {
      async order(w) {
        await step(w, "reserve", "release");
        void w.child(Job, "payment", {});
        await w.sleep(DAY_MS);
      },
      async payment(w) {
        await step(w, "charge", "bad refund");
        await w.sleep(sleepMs);
      },
    });
    await run.cancel();
    assert.match((await end()).join(), /^failed,.*child Job\/payment.*,false$/s);
    assert.deepEqual(done, ["reserve", "charge", "release"]);
  });
}

void test("a child cannot restart while it has something to undo", async (t) => {
  const { end } = await start(t, {
    order: async (w) => await w.child(Job, "payment", {}),
    async payment(w) {
      await pay(w);
      await w.sleep(MINUTE_MS);
      return w.restart({});
    },
  });
  assert.match((await end(MINUTE_MS, "payment")).join(), /^stuck,.*cannot restart/);
});

for (const [isHeld, phase] of [[false, "completed"], [true, "failed"]] as const) {
  void test(`a run whose child is ${isHeld ? "held" : "final"} is ${phase} after a late cancel`,
    async (t) => {
      const { run, end } = await start(t, {
        async order(w) {
          await w.child(Job, "payment", {});
          await w.step("lock", note, "lock").cleanup(note, "unlock");
        },
        payment: async (w) => isHeld && await pay(w),
      }, "unlock");
      await run.cancel();
      down.clear();
      assert.equal((await end(DAY_MS))[0], phase);
    });
}

void test("a handler starts a run again after its end", async (t) => {
  const { sim, end } = await start(t, { order: pay });
  await sim.client.ref(Clock, "c").call("tick", {});
  assert.deepEqual([(await end())[0], done], ["completed", ["charge", "charge"]]);
});

void test("a handler reads the virtual time from Temporal.Now", async (t) => {
  const { sim } = await start(t, {});
  await sim.advance(2 * DAY_MS);
  const readMs = await sim.client.ref(Clock, "c").call("read", {});
  assert.ok(Math.abs(readMs - sim.now.getTime()) < MINUTE_MS);
});
