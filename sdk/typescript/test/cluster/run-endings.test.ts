// How a run ends, also a stored one of the rule "stop", and starting a finished run's key again.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { App, attempt, Reject, StepUncertain, workflow, type WorkflowContext } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";
import { useEarlierRule } from "./earlier-rule.js";

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];
const CANCELLED = ["failed", "the run was cancelled"];
const signals = { go: z.object({ text: z.string().default("") }) };
/** It waits for `go`. */
const Parcel = workflow("Parcel", { signals });
const Order = workflow("Order", {
  input: z.object({ round: z.int() }), signals, progress: z.int(), result: z.unknown(),
});
type Context = WorkflowContext<typeof Order.parts>;

// Reset by each test. They are no captured variables, which a simulation compares in replays.
const done: string[] = [];
const down = new Set<string>();

function note(text: string): void {
  if (down.has(text)) throw new Error("503");
  done.push(text);
}

const charge = (w: Context) => w.step("charge", note, "charge").undo(note, "refund");

async function start(
  t: TestContext, body: (w: Context, round: number) => Promise<unknown>, failing: string[] = [],
) {
  done.length = 0;
  down.clear();
  for (const text of failing) down.add(text);
  const app = new App("shop");
  app.workflow(Order, async (w, { round }) => await body(w, round) ?? null);
  app.workflow(Parcel, async (w) => {
    await w.step("ship", note, "ship").undo(note, "recall");
    await w.signal("go");
  });
  const sim = await Simulation.start(app, { nodes: 1 });
  t.after(() => sim.close());
  const run = sim.client.workflow(Order, "o");
  await run.start({ round: 0 });
  await sim.advance(10_000);
  const after = async (ms = MINUTE_MS): Promise<string[]> => {
    await sim.advance(ms);
    const { phase, error } = await run.status();
    return [phase, error];
  };
  return { sim, run, after };
}

function startStored(...[t, ...rest]: Parameters<typeof start>): ReturnType<typeof start> {
  useEarlierRule(t, "stop", Order, Parcel);
  return start(t, ...rest);
}

for (const endsInShield of [false, true]) {
  const where = endsInShield ? "inside a shield" : "outside a shield";

  test(`a cancelled run that catches a child's failure and ends ${where} is undone`, async (t) => {
    const { run, after } = await start(t, async (w) => {
      await charge(w);
      await w.child(Parcel, "p", {}).catch(() => undefined);
      if (endsInShield) await w.shielded(() => w.sleep(1000));
    });
    await run.cancel();
    assert.deepEqual(await after(), CANCELLED);
    assert.deepEqual(done, ["charge", "ship", "recall", "refund"]);
  });

  test(`a cancellation meets the cleanup of a stored run that has ended ${where}`, async (t) => {
    const { sim, run, after } = await startStored(t, async (w) => {
      await w.step("lock", note, "lock").cleanup(note, "unlock");
      await (endsInShield ? w.shielded(() => charge(w)) : charge(w));
    }, ["unlock", "refund"]);
    await run.cancel();
    down.delete("unlock");
    await after();
    sim.killWorker();
    down.clear();
    assert.deepEqual(await after(10 * MINUTE_MS), endsInShield ? ["completed", ""] : CANCELLED);
    assert.deepEqual(done, ["lock", "charge", "unlock", ...endsInShield ? [] : ["refund"]]);
  });
}

test("a refused step undoes a stored run although nothing awaits it", async (t) => {
  const { run, after } = await startStored(t, async (w) => {
    await w.shielded(async () => {
      await charge(w);
      await w.sleep(MINUTE_MS);
    });
    void w.step("mail", note, "mail");
  });
  await run.cancel();
  assert.deepEqual(await after(), CANCELLED);
  assert.deepEqual(done, ["charge", "refund"]);
});

test("a function that catches its cancellation cannot escape by a restart", async (t) => {
  const { run, after } = await start(t, async (w) => {
    await charge(w);
    await w.signal("go").catch(() => undefined);
    return w.shielded(() => w.restart({ round: 1 }));
  });
  await run.cancel();
  assert.deepEqual(await after(), CANCELLED);
  assert.deepEqual(done, ["charge", "refund"]);
});

test("a stored run's cancellation outlasts a restart, and reaches earlier children", async (t) => {
  const { run, after } = await startStored(t, async (w, round) => {
    if (round === 0) {
      void w.child(Parcel, "p", {});
      return w.restart({ round: 1 });
    }
    await w.step("bill", note, `bill ${round}`);
    return w.shielded(async () => {
      await w.sleep(30_000);
      return w.restart({ round: round + 1 });
    });
  });
  await run.cancel();
  assert.deepEqual(await after(), CANCELLED);
  assert.deepEqual([...done].sort(), ["bill 1", "recall", "ship"]);
});

test("a step ages only from its first attempt", async (t) => {
  const { run, after } = await start(t, async (w) => {
    const charged = charge(w);
    if (down.has("depot")) throw new TypeError("no depot");
    await charged;
  }, ["depot", "charge"]);
  assert.equal((await after(2 * DAY_MS))[0], "stuck");
  down.delete("depot");
  await run.resume();
  assert.equal((await after())[0], "running");
  down.clear();
  assert.equal((await after(10 * MINUTE_MS))[0], "completed");
  assert.deepEqual(done, ["charge"]);
});

const MISTAKES = {
  result: () => () => 1,
  progress: (w: Context) => w.setProgress(1),
  event: () => attempt().publish("x".repeat(70_000)),
};
for (const [bug, remedy] of [
  ["result", "resume"], ["result", "cancel"], ["progress", "resume"], ["event", "resume"],
] as const) {
  test(`a step with a wrong ${bug} is neither retried nor undone before ${remedy}`, async (t) => {
    const { run, after } = await start(t, async (w) => {
      const action = () => {
        done.push(attempt().key);
        return down.has("bug") ? MISTAKES[bug](w) : undefined;
      };
      await w.step("charge", action).undo(note, "refund").catch((error: unknown) => {
        throw error instanceof StepUncertain ? new Reject("the bank is down") : error;
      });
    }, ["bug"]);
    const [phase, error = ""] = await after();
    assert.deepEqual([phase, done.length], ["stuck", 1]);
    assert.match(error, /^step 1 \(effect charge\) has a bug: /);
    down.clear();
    await run[remedy]();
    assert.deepEqual(await after(), remedy === "resume" ? ["completed", ""] : CANCELLED);
    assert.deepEqual(done, [done[0], remedy === "resume" ? done[0] : "refund"]);
  });
}

test("a stored run cancels a child with an undo step, and shows its error", async (t) => {
  const { after } = await startStored(t, async (w) => {
    await charge(w);
    await w.child(Parcel, "p", {}).undo(note, "revoke").within(1000).catch(() => null);
    throw new Reject("not approved");
  }, ["recall"]);
  assert.deepEqual(await after(), ["running", "not approved"]);
  down.clear();
  assert.deepEqual(await after(10 * MINUTE_MS), ["failed", "not approved"]);
  assert.deepEqual(done, ["charge", "ship", "recall", "refund"]);
});

test("a failed stored run starts no queued effect, and can be cancelled", async (t) => {
  const { run, after } = await startStored(t, async (w) => {
    const limited = w.options({ limit: { name: "mail", max: 1, perMs: MINUTE_MS } });
    for (const text of "abc") void limited.step("mail", note, text);
    void w.step("log", note, "log");
    void w.child(Parcel, "p", {});
    await w.sleep(1000);
    void w.options({ limit: { name: "alerts", max: 1 } }).step("alert", note, "alert");
    throw new Reject("wrong template");
  }, ["log"]);
  assert.deepEqual(await after(3 * MINUTE_MS), ["failed", "wrong template"]);
  assert.deepEqual([...done].sort(), ["a", "alert", "ship"]);
  await run.cancel();
  down.clear();
  assert.deepEqual(await after(20 * MINUTE_MS), ["failed", "wrong template"]);
  assert.deepEqual(done.slice(3), ["recall"]);
  await assert.rejects(run.cancel(), { reason: "run_finished" });
});

for (const retryPeriodMs of [DAY_MS / 2, 3 * DAY_MS]) {
  const outcome = retryPeriodMs > DAY_MS ? "gets the next permit" : "names its option";
  test(`a retry under a daily rate ${outcome}`, async (t) => {
    const { after } = await start(t, async (w) => {
      const limited = w.options({ limit: { name: "mail", max: 1, perMs: DAY_MS }, retryPeriodMs });
      for (const step of [..."abc"].map((text) => limited.step("mail", note, text))) await step;
    }, ["a"]);
    down.clear();
    const [phase, error = ""] = await after(DAY_MS + MINUTE_MS);
    if (retryPeriodMs > DAY_MS) return assert.deepEqual([phase, done], ["running", ["a"]]);
    assert.equal(phase, "stuck");
    assert.match(error, /waited for its limit.*retryPeriodMs/);
  });
}

test("shouldRestart comes before the limit of pending sleeps", async (t) => {
  const { after } = await start(t, async (w, round) => {
    while (round === 0) {
      for (let count = 0; count < 1000; count++) void w.sleep(DAY_MS);
      await w.sleep(1000);
      if (w.shouldRestart) return w.restart({ round: 1 });
    }
    return null;
  });
  assert.deepEqual(await after(), ["completed", ""]);
});

test("reuseKey replaces only a run that has ended, along with its children", async (t) => {
  const { sim, run, after } = await start(t, async (w, round) => {
    if (round === 0) return w.setProgress(1);
    const { text } = await w.signal("go");
    await w.signal("go"); // Unread, it would start the next run.
    await w.child(Parcel, `${w.key}-0`, {});
    return `${round} ${text}`;
  });
  assert.equal(await run.start({ round: 0 }), false);
  assert.equal((await run.status()).progress, 1);
  const reuseKey = true;
  for (const round of [1, 2]) {
    const request = () => run.startAndSignal(
      { round }, "go", { text: "first" }, { reuseKey, idempotencyKey: `request ${round}` });
    assert.equal(await request(), true);
    await assert.rejects(run.startAndSignal({ round: 9 }, "go", {}, { reuseKey }),
      { reason: "run_exists" });
    assert.equal(await run.startAndSignal({ round }, "go", {}, { reuseKey }), false);
    assert.equal(await run.start({ round }, { reuseKey }), false);
    await after();
    await sim.client.workflow(Parcel, "o-0").signal("go", {});
    assert.equal(await run.result(), `${round} first`);
    assert.equal(await request(), true);
    const { phase, progress } = await run.status();
    assert.deepEqual([phase, progress], ["completed", null]);
  }
  assert.equal(await run.start({ round: 0 }, { reuseKey }), true);
});
