// The rules of docs/concepts/workflows.md, in the forms that TypeScript gives them.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import * as troupe from "troupe";
import {
  actor, App, attempt, Reject, StepFailed, StepTimeout, workflow, type WorkflowContext,
} from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";
import { Transport } from "#lib/client/transport.js";
import { endpointOf, networkOf } from "#lib/testing/simulation/network.js";
import { useEarlierRule } from "./earlier-rule.js";

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];
const CANCELLED = "failed: the run was cancelled";
const Job = workflow("Job", { signals: { go: z.object({}) }, result: z.unknown() });
const Service = actor("Service", {
  api: { act: { params: z.object({ text: z.string() }) } },
  queries: { show: {} },
});
type Context = WorkflowContext<typeof Job.parts>;
type Body = (w: Context) => PromiseLike<unknown>;
type Fault = "down" | "declined" | "lost" | "slow";

// Reset by each test. They are no captured variables, which a simulation compares in replays.
const done: string[] = [];
const keys = new Set<string>();
const faults = new Map<string, Fault>();
let current: Simulation;

async function serve(text: string, key: string): Promise<void> {
  const fault = faults.get(text);
  if (fault === "down") throw new Error("503");
  if (fault === "declined") throw new Reject("declined");
  if (fault === "slow") await current.sleep(20_000);
  if (!keys.has(key)) done.push(text);
  keys.add(key);
  if (fault === "lost") throw new Error("no response");
}

const act = (text: string) => serve(text, attempt().key);
const plain = (w: Context, text: string) => w.step(text, act, text);
const step = (w: Context, text: string, undo: string) => plain(w, text).undo(act, undo);
const charge = (w: Context) => step(w, "charge", "refund");
const pay = async (w: Context) => await charge(w);
const ignore = () => null;
const briefly = (w: Context, work: unknown) => Promise.race([work, w.sleep(1000)]);

/** Starts the run `order`. Each child has the function for its key. */
async function start(
  t: TestContext, order: Body, given: Record<string, Fault> = {},
  children: Record<string, Body> = {},
) {
  done.length = 0;
  keys.clear();
  faults.clear();
  for (const [text, fault] of Object.entries(given)) faults.set(text, fault);
  const app = new App("shop")
    .workflow(Job, async (w) => await (children[w.key] ?? order)(w) ?? null)
    .actor(Service, { act: (c, { text }) => serve(text, c.idempotencyKey), show() {} });
  const sim = (current = await Simulation.start(app, { nodes: 1 }));
  t.after(() => sim.close());
  const run = sim.client.workflow(Job, "order");
  await run.start({});
  await sim.advance(5000);
  const after = async (ms = HOUR_MS, key = "order"): Promise<string> => {
    await sim.advance(ms);
    const { phase, error } = await sim.client.workflow(Job, key).status();
    return error ? `${phase}: ${error.split("\n", 1)[0]}` : phase;
  };
  const connection = { endpoints: [endpointOf(1)], token: "" };
  const transport = new Transport(connection, 10_000, networkOf(sim.world, 2));
  const letters = async (): Promise<string[]> => {
    const path = "/admin/v1/apps/shop/dead-letters";
    const { items } = (await transport.send({ path, query: {} })).json as { items: object[] };
    return items.map((item) => JSON.stringify(item));
  };
  const retry = () => transport.send(
    { path: "/admin/v1/apps/shop/retry-runs", query: { type: "Job", key: "order" }, body: "" });
  return { sim, run, after, letters, retry };
}

test("a program that names an earlier rule fails when it is defined", () => {
  const strict = { cancellation: "strict" } as const;
  new App("a", strict).workflow(Job, () => Promise.resolve(), strict);
  for (const cancellation of ["stop", "interrupt"] as never[]) {
    assert.throws(() => new App("a", { cancellation }), /every new run is strict/);
    assert.throws(() => new App("a").workflow(Job, () => Promise.resolve(), { cancellation }),
      /every new run is strict/);
  }
  assert.ok(!("Cancelled" in troupe));
});

test("a version that an earlier SDK has registered must be raised", async (t) => {
  const typeOf = () => workflow("Job", {});
  const appOf = (type: ReturnType<typeof typeOf>, version: number) =>
    new App("shop", { version }).workflow(type, () => Promise.resolve());
  const earlier = typeOf();
  useEarlierRule(t, "interrupt", earlier);
  const sim = await Simulation.start(appOf(earlier, 1), { nodes: 1 });
  t.after(() => sim.close());
  await assert.rejects(sim.startWorker(appOf(typeOf(), 1)), /changelog, and raise the app's ver/);
  await sim.startWorker(appOf(typeOf(), 2));
});

test("a start says whether a run has begun", async (t) => {
  const { sim, run } = await start(t, (w) => w.signal("go"));
  const other = sim.client.workflow(Job, "other");
  assert.deepEqual([await run.start({}), await run.startAndSignal({}, "go", {})], [false, false]);
  assert.deepEqual([await other.start({}), await run.start({})], [true, false]);
});

for (const remedy of ["resume", "cancel"] as const) {
  test(`a handler's exception is not caught as a rejection, and waits for ${remedy}`, async (t) => {
    const { run, after } = await start(t, async (w) => {
      await charge(w);
      const taken = w.call(Service, "s", "act", { text: "take" }).catch(async (error) => {
        if (error instanceof StepFailed) await w.shielded(() => plain(w, "sold out"));
        throw error;
      });
      await Promise.all([taken, plain(w, "label").then(() => w.sleep(MINUTE_MS))]);
    }, { take: "down" });
    assert.match(await after(), /^stuck: step 2 \(call act .* has not succeeded: .*503/);
    if (remedy === "resume") faults.clear();
    await run[remedy]();
    assert.deepEqual([await after(), done.filter((text) => text !== "label")], remedy === "resume"
      ? ["completed", ["charge", "take"]] : [CANCELLED, ["charge", "refund"]]);
  });
}

const TROUBLES: Record<string, Body> = {
  "a child's key that is in use": (w) => w.child(Job, "order", {}).catch(ignore),
  "a run that does not exist": (w) => w.workflow(Job, "none").result().catch(ignore),
  "an uncaught deadline": (w) => w.signal("go").within(1000),
  async "an undo step on a child"(w) {
    try {
      await w.child(Job, "plain", {}).undo(act, "apology");
    } catch {
      w.log("no apology");
    }
  },
};
for (const [name, trouble] of Object.entries(TROUBLES)) {
  test(`only a cancellation undoes a run after trouble: ${name}`, async (t) => {
    const { run, after } = await start(t, async (w) => [await charge(w), await trouble(w)], {},
      { plain: (w) => w.sleep(1) });
    assert.deepEqual([(await after()).split(":", 1)[0], done], ["stuck", ["charge"]]);
    await run.cancel();
    assert.deepEqual([await after(), done], [CANCELLED, ["charge", "refund"]]);
  });
}

test("an undo step on a child that a cancellation has refused is ignored", async (t) => {
  const { run, after } = await start(t, async (w) => {
    await charge(w);
    await w.child(Job, "plain", {}).undo(act, "apology");
  }, { charge: "slow" });
  await run.cancel();
  assert.deepEqual([await after(), done], [CANCELLED, ["charge", "refund"]]);
});

test("a cancellation does not undo a run that is stuck in a shield", async (t) => {
  const { run, after } = await start(t, async (w) => {
    await charge(w);
    await w.shielded(() => plain(w, "ship").catch(ignore));
  }, { ship: "lost" });
  assert.match(await after(DAY_MS), /^stuck: .*effect ship/);
  await run.cancel();
  assert.match(await after(), /^stuck: .*effect ship/);
  faults.clear();
  await run.resume();
  assert.deepEqual([await after(), done], ["completed", ["charge", "ship"]]);
});

const SHIELDED_TROUBLES: Record<string, Body> = {
  "a lost response": (w) => plain(w, "ship"),
  "its own retry limit": (w) => w.options({ retries: 1 }).step("ship", act, "ship"),
};
for (const [name, ship] of Object.entries(SHIELDED_TROUBLES)) {
  test(`a cancelled stuck run that enters a shield is stuck there after ${name}`, async (t) => {
    const { run, after } = await start(t, async (w) => {
      await charge(w);
      if (faults.has("code")) throw new TypeError("bug");
      await w.shielded(() => ship(w));
    }, { code: "down", ship: "lost" });
    assert.match(await after(), /^stuck: .*bug/);
    faults.delete("code");
    for (const remedy of ["cancel", "resume"] as const) {
      await run[remedy]();
      assert.match(await after(DAY_MS), /^stuck: .*effect ship/);
    }
    faults.clear();
    await run.resume();
    assert.deepEqual([await after(), done], ["completed", ["charge", "ship"]]);
  });
}

const AFTER_THE_FIX: Record<string, Body> = {
  returns: () => Promise.resolve(),
  restarts: (w) => w.shielded(() => w.restart({})),
  ships: (w) => w.shielded(() => plain(w, "ship")),
};
for (const [name, rest] of Object.entries(AFTER_THE_FIX)) {
  test(`a cancelled stuck run goes on undoing, although its fixed code ${name}`, async (t) => {
    const { run, after } = await start(t, async (w) => {
      await charge(w);
      if (faults.has("code")) throw new TypeError("bug");
      await rest(w);
    }, { code: "down", refund: "declined" });
    await run.cancel();
    assert.match(await after(), /^stuck: step 3 .*declined/);
    faults.clear();
    await run.resume();
    assert.deepEqual([await after(), done], [CANCELLED, ["charge", "refund"]]);
  });
}

for (const waits of [false, true]) {
  const what = waits ? "waits for it" : "ships at once";
  test(`undoing that waits for a call goes on, although fixed code ${what}`, async (t) => {
    const { sim, run, after } = await start(t, async (w) => {
      const payment = w.call(Service, "s", "act", { text: "charge" }).undo(act, "refund");
      if (faults.has("code")) throw new TypeError("bug");
      if (waits) await payment;
      await w.shielded(() => plain(w, "ship"));
    }, { code: "down", charge: "slow" });
    await run.cancel();
    await sim.advance(1000);
    sim.killWorker();
    faults.clear();
    assert.deepEqual([await after(), done], [CANCELLED, ["charge", "refund"]]);
  });
}

test("undoing that waits for a call goes on, although new code catches the error", async (t) => {
  const { sim, after } = await start(t, async (w) => {
    void w.call(Service, "s", "act", { text: "charge" }).undo(act, "refund");
    await plain(w, "check").catch((error: unknown) => {
      if (faults.has("code")) throw error;
    });
    await plain(w, "ship");
  }, { code: "down", charge: "slow", check: "declined" });
  sim.killWorker();
  faults.clear();
  assert.deepEqual([await after(), done], ["failed: declined", ["charge", "refund"]]);
});

test("a retry continues a failed run whose undoing has found nothing to undo", async (t) => {
  const { after, retry } =
    await start(t, async (w) => [await charge(w), await plain(w, "ship")], { charge: "declined" });
  assert.equal(await after(), "failed: declined");
  faults.clear();
  await retry();
  assert.deepEqual([await after(), done], ["completed", ["charge", "ship"]]);
});

test("trouble whose wait has thrown RunCancelled is not reported as unread", async (t) => {
  const { run, after, letters } =
    await start(t, (w) => w.call(Service, "s", "act", { text: "take" }), { take: "down" });
  assert.match(await after(), /^stuck: /);
  const ofReceiver = await letters();
  await run.cancel();
  assert.deepEqual([await after(), await letters()], [CANCELLED, ofReceiver]);
});

test("the status of a stuck run names the later trouble that resume repeats too", async (t) => {
  const { run, after } = await start(t, async (w) => {
    const calls = ["a", "b"].map((text) => w.call(Service, "s", "act", { text }));
    for (const call of calls) await call;
  }, { a: "down", b: "down" });
  assert.match(await after(), /^stuck: /);
  assert.equal((await run.status()).waiting_for.length, 2);
  faults.clear();
  await run.resume();
  assert.deepEqual([await after(), done], ["completed", ["a", "b"]]);
});

test("a rejected undo step stops the undoing until it succeeds", async (t) => {
  const { run, after } = await start(t, async (w) => {
    await charge(w);
    await step(w, "ship", "recall");
    throw new Reject("returned");
  }, { recall: "declined" });
  for (const times of [1, 2]) {
    assert.match(await after(), /^stuck: .*\(effect undo ship\) has not succeeded: declined/);
    assert.deepEqual(done, ["charge", "ship"]);
    if (times === 2) faults.clear();
    await run.resume();
  }
  assert.deepEqual([await after(), done.slice(2)], ["failed: returned", ["recall", "refund"]]);
  assert.equal((await run.status()).undone, true);
});

test("a rejected cleanup step keeps a run from completing", async (t) => {
  const { run, after } =
    await start(t, (w) => plain(w, "lock").cleanup(act, "unlock"), { unlock: "declined" });
  assert.match(await after(), /^stuck: .*cleanup lock/);
  faults.clear();
  await run.resume();
  assert.deepEqual([await after(), done], ["completed", ["lock", "unlock"]]);
});

const GIVING_UP: Record<string, [Body, Fault]> = {
  within: [(w) => charge(w).within(1000).catch((e) => assert.ok(e instanceof StepTimeout)), "slow"],
  "w.race": [(w) => w.race([charge(w), w.sleep(1000)]), "lost"],
  "Promise.race": [(w) => Promise.race([charge(w), w.sleep(1000)]), "slow"],
  "a branch that still waits": [(w) => Promise.race([pay(w), w.sleep(1000)]), "lost"],
  "a branch that gets its result late": [(w) => briefly(w, pay(w)), "slow"],
  "a lost then": [(w) => briefly(w, charge(w).then(() => "paid")), "slow"],
  "a lost catch": [(w) => briefly(w, charge(w).catch(ignore)), "slow"],
  "a lost finally": [(w) => briefly(w, charge(w).finally(ignore)), "slow"],
  "a lost shield": [(w) => briefly(w, w.shielded(() => charge(w))), "slow"],
  "a lost within": [(w) => briefly(w, charge(w).within(HOUR_MS)), "slow"],
  "a lost w.race": [(w) => briefly(w, w.race([charge(w), w.sleep(DAY_MS)])), "slow"],
  "a lost Promise.race": [(w) => briefly(w, Promise.race([charge(w), w.sleep(DAY_MS)])), "slow"],
  "a lost Promise.all": [(w) => briefly(w, Promise.all([charge(w), w.sleep(DAY_MS)])), "slow"],
  "a lost Promise.allSettled": [
    (w) => briefly(w, Promise.allSettled([charge(w), w.sleep(DAY_MS)])), "slow",
  ],
  "a lost branch that goes on to wait": [
    (w) => briefly(w, pay(w).then(() => w.sleep(1000)).then(() => w.signal("go"))), "slow",
  ],
  "a lost branch with a child": [
    (w) => briefly(w, w.child(Job, "payment", {}).then(ignore)), "slow",
  ],
  "a lost branch with an error handler": [(w) => {
    const payment = pay(w);
    void payment.catch(ignore);
    return briefly(w, payment);
  }, "slow"],
  "a step with an error handler": [(w) => {
    const payment = charge(w);
    void payment.catch(ignore);
    return payment.within(1000).catch(ignore);
  }, "slow"],
  "Promise.any": [(w) => Promise.any([pay(w), w.sleep(1000)]), "slow"],
  "Promise.all": [
    (w) => Promise.all([charge(w), w.sleep(MINUTE_MS), Promise.reject(new Reject())]).catch(ignore),
    "slow",
  ],
  "Promise.all after its result": [(w) => Promise.all([
    charge(w), w.sleep(MINUTE_MS).then(() => Promise.reject(new Reject())),
  ]).catch(ignore), "slow"],
  StepUncertain: [
    (w) => w.options({ retries: 1 }).step("a", act, "charge").undo(act, "refund").catch(ignore),
    "lost",
  ],
  "a call": [(w) => w.call(Service, "s", "act", { text: "charge" }).undo(act, "refund")
    .within(1000).catch(ignore), "slow"],
  "a pending child": [(w) => w.child(Job, "payment", {}).within(1000).catch(ignore), "lost"],
  "a completed child": [(w) => w.child(Job, "payment", {}).within(1000).catch(ignore), "slow"],
};
for (const [name, [giveUp, fault]] of Object.entries(GIVING_UP)) {
  test(`a payment that is given up is undone: ${name}`, async (t) => {
    const { run, after, letters } = await start(t, async (w) => {
      await giveUp(w);
      await w.sleep(MINUTE_MS);
      await plain(w, "invoice");
    }, { charge: fault }, { payment: pay });
    assert.deepEqual([await after(), done], ["completed", ["charge", "invoice", "refund"]]);
    assert.deepEqual([(await run.status()).undone, await letters()], [undefined, []]);
  });
}

test("all that a lost branch has gone on to is undone, also by the next worker", async (t) => {
  const { sim, after, letters } = await start(t, async (w) => {
    const booking = Promise.all([step(w, "seat", "free"), step(w, "meal", "return")]);
    await briefly(w, booking.then(() => charge(w)));
    await w.sleep(MINUTE_MS);
    await plain(w, "invoice");
  }, { meal: "slow", return: "down" });
  await sim.advance(2 * MINUTE_MS);
  sim.killWorker();
  faults.clear();
  assert.deepEqual([await after(), done, await letters()],
    ["completed", ["seat", "meal", "charge", "invoice", "refund", "return", "free"], []]);
});

test("of several lost branches, those that the function does not use are undone", async (t) => {
  const { after, letters } = await start(t, async (w) => {
    let isPaid = false;
    await briefly(w, pay(w).then(() => (isPaid = true)));
    await briefly(w, step(w, "book", "cancel").then(ignore));
    await w.sleep(MINUTE_MS);
    await plain(w, isPaid ? "ship" : "invoice");
  }, { charge: "slow", book: "slow" });
  assert.deepEqual([await after(), done], ["completed", ["charge", "book", "ship", "cancel"]]);
  assert.deepEqual((await letters()).map((letter) => /effect charge/.test(letter)), [true]);
});

/** Each gives up a charge and a seat that is slow, and then goes on with the seat alone. */
const ONLY_THE_SEAT: Record<string, [Body, Record<string, Fault>]> = {
  "a Promise.all": [async (w) => {
    const seat = step(w, "seat", "free");
    await briefly(w, Promise.all([charge(w), seat]));
    await seat;
  }, {}],
  "a Promise.all that has ended since": [async (w) => {
    const seat = step(w, "seat", "free");
    await briefly(w, Promise.all([charge(w), seat]));
    await w.sleep(MINUTE_MS);
    await seat;
  }, {}],
  "a branch": [async (w) => {
    const payment = pay(w);
    const seat = w.sleep(10_000).then(() => step(w, "seat", "free"));
    await briefly(w, payment.then(() => seat));
    await seat;
  }, { charge: "slow" }],
};
for (const [name, [body, given]] of Object.entries(ONLY_THE_SEAT)) {
  test(`a payment is undone if the function awaits only another part of ${name}`, async (t) => {
    const { after, letters } = await start(t, body, { seat: "slow", ...given });
    assert.deepEqual([await after(), done, await letters()],
      ["completed", ["charge", "seat", "refund"], []]);
  });
}

test("a run does not wait for a query that it has given up", async (t) => {
  const { after } = await start(t, async (w) => {
    w.send(Service, "s", "act", { text: "block" });
    await w.call(Service, "s", "show").within(1000).catch(ignore);
  }, { block: "down" });
  assert.equal(await after(), "completed");
});

const KEEPING: Record<string, Body> = {
  "it is never awaited": (w) => Promise.resolve(void charge(w)),
  "it has only an error handler": (w) => Promise.resolve(void charge(w).catch(ignore)),
  "it wins a race": (w) => w.race([charge(w), w.sleep(DAY_MS)]),
  "it is awaited again": async (w) => {
    const payment = charge(w);
    await payment.within(1000).catch(() => payment);
  },
  "its branch is awaited again": async (w) => {
    const payment = pay(w);
    await Promise.race([payment, w.sleep(1000)]);
    await w.sleep(MINUTE_MS);
    await payment;
  },
  "it is awaited by another way than that which has lost": async (w) => {
    const payment = pay(w);
    await briefly(w, payment.then(() => "paid"));
    await payment;
  },
  "its lost Promise.all is awaited later": async (w) => {
    const all = Promise.all([charge(w)]);
    await briefly(w, all);
    await w.sleep(MINUTE_MS);
    await all;
  },
  "its lost Promise.all has another handler, which is awaited later": async (w) => {
    const all = Promise.all([charge(w)]);
    const handled = all.then(ignore);
    await briefly(w, all);
    await handled;
  },
  "its error handler is awaited later": async (w) => {
    const payment = charge(w);
    const handled = payment.catch(ignore);
    await payment.within(1000).catch(() => w.sleep(MINUTE_MS));
    await handled;
  },
  "it is among the values of Promise.allSettled": (w) =>
    Promise.allSettled([charge(w), Promise.reject(new Reject())]).then(ignore),
  "its branch wins a later race": async (w) => {
    const payment = pay(w).then(() => true);
    while (!await Promise.race([payment, w.sleep(1000)])) await w.sleep(MINUTE_MS);
  },
};
for (const [name, body] of Object.entries(KEEPING)) {
  test(`a payment stays if ${name}`, async (t) => {
    const { after, letters } = await start(t, body, { charge: "slow" });
    assert.deepEqual([await after(), done, await letters()], ["completed", ["charge"], []]);
  });
}

/** Each calls `wait` after it has given up, and may ship afterwards. */
const REPORTED: Record<string, [(w: Context, wait: () => unknown) => unknown, RegExp, string[]]> = {
  "has no undo step": [
    (w, wait) => plain(w, "charge").within(1000).catch(wait), /has no undo step/, ["charge"],
  ],
  "has none in a lost branch": [
    (w, wait) => briefly(w, plain(w, "charge").then(ignore)).then(wait),
    /has no undo step/, ["charge"],
  ],
  "lets its lost branch ship": [
    (w, wait) => briefly(w, pay(w).then(() => void plain(w, "ship"))).then(wait),
    /had lost its race/, ["charge", "ship"],
  ],
  "lets its lost branch wait twice": [async (w, wait) => {
    const idle = wait();
    await briefly(w, Promise.all([charge(w), w.sleep(MINUTE_MS)]).then(() => w.sleep(1000)));
    await idle;
  }, /had lost its race/, ["charge"]],
  "sets a flag for the function": [async (w, wait) => {
    let isPaid = false;
    await briefly(w, pay(w).then(() => (isPaid = true)));
    await wait();
    if (isPaid) await plain(w, "ship");
  }, /had lost its race/, ["charge", "ship"]],
  "is captured by a later step": [async (w, wait) => {
    let text = "invoice";
    await briefly(w, pay(w).then(() => (text = "ship")));
    await wait();
    const chosen = text;
    await w.step("finish", () => act(chosen));
  }, /had lost its race/, ["charge", "ship"]],
  "changes the result": [async (w, wait) => {
    let isPaid = false;
    await briefly(w, pay(w).then(() => (isPaid = true)));
    await wait();
    return isPaid;
  }, /had lost its race/, ["charge"]],
};
for (const [name, [body, reason, expected]] of Object.entries(REPORTED)) {
  test(`a late payment that ${name} stays, and is one dead letter`, async (t) => {
    const { after, letters } =
      await start(t, async (w) => await body(w, () => w.sleep(HOUR_MS)), { charge: "slow" });
    assert.deepEqual([await after(DAY_MS), done], ["completed", expected]);
    assert.deepEqual((await letters()).map((letter) => reason.test(letter)), [true]);
  });
}

test("a late payment is undone if only earlier steps have captured variables", async (t) => {
  const { after, letters } = await start(t, async (w) => {
    await briefly(w, pay(w));
    await w.step("invoice", () => act("invoice"));
    await w.sleep(MINUTE_MS);
  }, { charge: "slow" });
  assert.deepEqual([await after(), done, await letters()],
    ["completed", ["invoice", "charge", "refund"], []]);
});

test("a lost branch that ships after a further wait is reported", async (t) => {
  const { after, letters } = await start(t, async (w) => {
    await briefly(w, Promise.all([charge(w), w.sleep(MINUTE_MS)]).then(() => plain(w, "ship")));
    await w.sleep(HOUR_MS);
  }, { charge: "slow" });
  assert.deepEqual([await after(DAY_MS), done], ["completed", ["charge", "ship"]]);
  assert.match((await letters()).join(), /effect charge\) has ended in a branch that had lost/);
});

test("a pool of branches keeps those that end between its races", async (t) => {
  const { after, letters } = await start(t, async (w) => {
    const pool = new Set<Promise<unknown>>();
    for (const text of "abcd") {
      const job: Promise<unknown> = step(w, text, "undo").then(() => pool.delete(job));
      if (pool.add(job).size === 2) await Promise.race(pool).then(() => w.sleep(MINUTE_MS));
    }
    await Promise.all(pool);
  }, { a: "slow", c: "slow" });
  assert.deepEqual([await after(), done.join(""), await letters()], ["completed", "badc", []]);
});

test("a parent does not undo again what its child has given up", async (t) => {
  const { after } = await start(t, async (w) => {
    await w.child(Job, "checkout", {});
    throw new Reject("no stock");
  }, { charge: "slow" }, {
    async checkout(w) {
      await step(w, "reserve", "release");
      await charge(w).within(1000).catch(ignore);
    },
  });
  assert.deepEqual([await after(), done],
    ["failed: no stock", ["reserve", "charge", "refund", "release"]]);
});

test("a cancellation during the last step lets the run complete", async (t) => {
  const { run, after } =
    await start(t, async (w) => [await charge(w), await plain(w, "ship")], { ship: "slow" });
  await run.cancel();
  assert.deepEqual([await after(), done], ["completed", ["charge", "ship"]]);
});

test("a deadline does not expose a shielded step to a cancellation", async (t) => {
  const { run, after } = await start(t, async (w) => {
    await charge(w);
    const [shipment] = await w.shielded(() => [plain(w, "ship")] as const);
    await shipment.within(MINUTE_MS);
  }, { ship: "slow" });
  await run.cancel();
  assert.deepEqual([await after(), done], ["completed", ["charge", "ship"]]);
});

test("an uncertain step without an undo step is a dead letter of the undone run", async (t) => {
  const { run, after, letters } =
    await start(t, async (w) => [await charge(w), await plain(w, "ship")], { ship: "lost" });
  await run.cancel();
  assert.deepEqual([await after(), done], [CANCELLED, ["charge", "ship", "refund"]]);
  assert.match((await letters()).join(), /effect ship\) may have taken effect/);
});

test("a cancelled stuck run with nothing to undo reports its uncertain step", async (t) => {
  const { run, after, letters } = await start(t,
    (w) => w.options({ retries: 0, timeoutMs: 5000 }).step("ship", act, "ship").within(1000),
    { ship: "slow" });
  assert.match(await after(), /^stuck: .*StepTimeout/);
  await run.cancel();
  assert.deepEqual([await after(), (await letters()).length], [CANCELLED, 1]);
});

const SHIPMENTS: Record<string, Body> = {
  "a deadline": (w) => plain(w, "ship").within(1000).catch(ignore),
  "a lost branch": (w) => briefly(w, plain(w, "ship").then(ignore)).then(() => w.sleep(MINUTE_MS)),
};
for (const [name, ship] of Object.entries(SHIPMENTS)) {
  test(`an undone run reports a shipment that it has given up: ${name}`, async (t) => {
    const { after, letters } = await start(t, async (w) => {
      await charge(w);
      await plain(w, "label");
      await ship(w);
      throw new Reject("too late");
    }, { ship: "slow" });
    assert.deepEqual([await after(), done],
      ["failed: too late", ["charge", "label", "ship", "refund"]]);
    assert.deepEqual((await letters()).map((letter) => /effect ship/.test(letter)), [true]);
  });
}

const mail = async (w: Context) => await plain(w, "mail");
const BESIDE_A_SHIELD: Record<string, [(w: Context) => unknown, string]> = {
  "a step": [(w) => void plain(w, "mail"), "completed"],
  "an error handler": [(w) => void plain(w, "mail").catch(ignore), "completed"],
  "a branch in the background": [(w) => void mail(w), "completed"],
  "the error handler of such a branch": [(w) => void mail(w).catch(ignore), "completed"],
  "the loser of a race": [(w) => Promise.race([mail(w), w.sleep(1)]), "completed"],
  "an awaited error handler": [(w) => plain(w, "mail").catch(ignore), CANCELLED],
  "an awaited Promise.allSettled": [(w) => Promise.allSettled([mail(w)]), CANCELLED],
  "an awaited branch": [(w) => mail(w).catch(ignore), CANCELLED],
};
for (const [name, [begin, outcome]] of Object.entries(BESIDE_A_SHIELD)) {
  test(`a cancellation that reaches only ${name} leaves the run ${outcome}`, async (t) => {
    const { sim, run, after } = await start(t, async (w) => {
      await charge(w).cleanup(act, "archive");
      await begin(w);
      await w.shielded(() => w.sleep(MINUTE_MS));
    }, { mail: "down", archive: "down" });
    await run.cancel();
    await sim.advance(2 * MINUTE_MS);
    sim.killWorker();
    faults.clear();
    assert.deepEqual([await after(), done],
      [outcome, ["charge", "archive", ...outcome === CANCELLED ? ["refund"] : []]]);
  });
}

test("a run that completes after a cancellation reports an unread rejection", async (t) => {
  const { run, after, letters } = await start(t, async (w) => {
    void plain(w, "mail");
    await plain(w, "ship");
  }, { mail: "declined", ship: "slow" });
  await run.cancel();
  assert.equal(await after(), "completed");
  assert.deepEqual((await letters()).map((letter) => /effect mail.*declined/.test(letter)), [true]);
});

test("a cancelled function that returns does not wait for an unawaited step", async (t) => {
  const { run, after } = await start(t, async (w) => {
    void plain(w, "mail");
    await w.shielded(() => w.sleep(7000));
  }, { mail: "slow" });
  await run.cancel();
  assert.deepEqual([await after(5000), done], ["completed", []]);
});

test("a race throws RunCancelled if its first step to end was cut short", async (t) => {
  const { run, after } = await start(t, (w) => w.race([charge(w), step(w, "bill", "void")]),
    { charge: "lost", bill: "slow" });
  await run.cancel();
  assert.deepEqual([await after(), done], [CANCELLED, ["charge", "bill", "void", "refund"]]);
});

const STOPPED = "stuck: a shield waits for a step that began outside it, and the cancellation " +
  "has stopped that step; start it inside the shield";
const MAILS: Record<string, Body> = {
  "a step": (w) => plain(w, "mail"),
  "a branch": mail,
  "a Promise.all": (w) => Promise.all([plain(w, "mail")]),
  "a step beside a stopped branch": (w) => (void w.signal("go").catch(ignore), plain(w, "mail")),
};
const STOPS: Record<string, Record<string, Fault>> = {
  refused: { charge: "slow" },
  retried: { mail: "down" },
};
for (const [name, begin] of Object.entries(MAILS)) {
  for (const [how, given] of Object.entries(STOPS)) {
    for (const catches of [false, true]) {
      const what = `${name} that is ${how}${catches ? ", even with a catch" : ""}`;
      test(`a cancelled run is stuck if its shield waits for ${what}`, async (t) => {
        const { run, after } = await start(t, async (w) => {
          await charge(w);
          const mailed = begin(w);
          await w.shielded(async () => {
            await plain(w, "ship");
            try {
              if (faults.has("code")) await mailed;
            } catch (error) {
              if (!catches) throw error;
            }
          });
        }, { code: "down", ...given });
        for (const remedy of ["cancel", "cancel", "resume"] as const) {
          await run[remedy]();
          assert.deepEqual([await after(MINUTE_MS), done], [STOPPED, ["charge", "ship"]]);
        }
        faults.clear();
        await run.resume();
        assert.deepEqual([await after(MINUTE_MS), done], ["completed", ["charge", "ship"]]);
      });
    }
  }
}

const OWN_STEPS: Record<string, Body> = {
  "its": (w) => plain(w, "ship"),
  "an inner shield's": (w) => w.shielded(() => plain(w, "ship")),
};
for (const [name, begin] of Object.entries(MAILS)) {
  for (const [whose, ship] of Object.entries(OWN_STEPS)) {
    test(`a shield that waits for ${name} is stuck if a sleep follows ${whose} step`, async (t) => {
      const { run, after } = await start(t, async (w) => {
        await charge(w);
        const mailed = begin(w);
        void w.sleep(1000).then(() => w.sleep(DAY_MS));
        await w.shielded(async () => {
          await ship(w);
          await mailed;
        });
      }, { mail: "down" });
      for (const remedy of ["cancel", "cancel", "resume"] as const) {
        await run[remedy]();
        assert.deepEqual([await after(MINUTE_MS), done], [STOPPED, ["charge", "ship"]]);
      }
    });
  }
}

test("a race that was cut short ignores the later rejection of a shielded step", async (t) => {
  const { run, after } = await start(t, async (w) => {
    const charged = charge(w);
    void plain(w, "bill");
    await w.shielded(async () => {
      await w.sleep(10_000);
      await w.race([charged, plain(w, "ship")]);
    });
  }, { charge: "lost", bill: "slow", ship: "declined" });
  await run.cancel();
  assert.deepEqual([await after(), done], [STOPPED, ["charge", "bill"]]);
});

/** Each gets a mail that the cancellation stops. */
const AROUND_A_SHIELD: Record<string, [
  (w: Context, mailed: ReturnType<typeof plain>) => Promise<unknown>, string, string[],
]> = {
  "has started no step": [(w, mailed) => w.shielded(() => mailed), CANCELLED, ["refund"]],
  "has started only a deadline": [
    (w, mailed) => w.shielded(() => mailed.within(DAY_MS)), CANCELLED, ["refund"],
  ],
  "follows a RunCancelled": [
    (w, mailed) => w.signal("go").catch(() => w.shielded(async () => {
      await plain(w, "notify");
      await mailed;
    })), CANCELLED, ["notify", "refund"],
  ],
  "is beside the wait that is stopped": [
    (w, mailed) => Promise.all([mailed, w.shielded(() => w.sleep(DAY_MS))]), CANCELLED, ["refund"],
  ],
  "only adds an error handler": [(w, mailed) => w.shielded(async () => {
    void mailed.catch(ignore);
    await w.sleep(MINUTE_MS);
  }), "completed", []],
  "hides the RunCancelled of a branch and restarts": [(w, mailed) => {
    const sent = mailed.then(ignore);
    return w.shielded(async () => {
      await plain(w, "ship");
      await sent.catch(ignore);
      return w.restart({});
    });
  }, STOPPED, ["ship"]],
  "would compensate in a catch block": [(w, mailed) => w.shielded(async () => {
    await plain(w, "ship");
    await mailed.within(DAY_MS).catch(() => plain(w, "refund"));
  }), STOPPED, ["ship"]],
};
for (const [name, [body, outcome, expected]] of Object.entries(AROUND_A_SHIELD)) {
  test(`a cancelled run whose shield ${name} is ${outcome.split(":", 1)[0]}`, async (t) => {
    const { run, after } = await start(t, async (w) => {
      await charge(w);
      await body(w, plain(w, "mail"));
    }, { mail: "down" });
    await run.cancel();
    assert.deepEqual([await after(), done], [outcome, ["charge", ...expected]]);
  });
}

test("an error handler that tells the function of a cancellation undoes the run", async (t) => {
  const { run, after } = await start(t, async (w) => {
    let isStopped = false;
    await charge(w);
    void w.signal("go").catch(() => (isStopped = true));
    await w.shielded(() => w.sleep(MINUTE_MS));
    if (!isStopped) await plain(w, "ship");
  });
  await run.cancel();
  assert.deepEqual([await after(), done], [CANCELLED, ["charge", "refund"]]);
});

test("a background error handler that changes only the result undoes no shipment", async (t) => {
  const { run, after } = await start(t, async (w) => {
    let isMailed = true;
    await charge(w);
    void plain(w, "mail").catch(() => (isMailed = false));
    await w.shielded(() => w.sleep(MINUTE_MS).then(() => plain(w, "ship")));
    return { isMailed };
  }, { mail: "down" });
  await run.cancel();
  assert.deepEqual([await after(), done], ["completed", ["charge", "ship"]]);
});

test("a random number in a background error handler does not undo the run", async (t) => {
  const { run, after } = await start(t, async (w) => {
    await charge(w);
    void mail(w).catch(() => w.sleep(w.random() * 1000)).catch(ignore);
    await w.shielded(async () => {
      await w.sleep(MINUTE_MS);
      await w.sleep(w.random() * 1000);
      await plain(w, "ship");
    });
  }, { mail: "down" });
  await run.cancel();
  assert.deepEqual([await after(), done], ["completed", ["charge", "ship"]]);
});

test("a step that is refused in a run that completes is a dead letter", async (t) => {
  const { run, after, letters } = await start(t, async (w) => {
    await charge(w);
    await w.shielded(() => w.sleep(MINUTE_MS));
    void plain(w, "mail");
  });
  await run.cancel();
  assert.deepEqual([await after(), done, (await letters()).length], ["completed", ["charge"], 1]);
});

test("a cancellation undoes a round that waits for its children to restart", async (t) => {
  const { run, after } = await start(t, async (w) => {
    void w.child(Job, "parcel", {});
    await charge(w);
    return w.restart({});
  }, {}, { parcel: (w) => w.sleep(DAY_MS) });
  await run.cancel();
  assert.deepEqual([await after(), done], [CANCELLED, ["charge", "refund"]]);
});

test("no undo step begins while a step without one is running", async (t) => {
  const { after } = await start(t, async (w) => {
    await step(w, "create", "delete");
    await Promise.all([plain(w, "import"), plain(w, "check")]);
  }, { import: "slow", check: "declined" });
  assert.deepEqual([await after(), done], ["failed: declined", ["create", "import", "delete"]]);
});

test("children are all stopped first, and then undone in reverse order", async (t) => {
  const { run, after } = await start(t, async (w) => {
    await Promise.all([w.child(Job, "parcel", {}), w.child(Job, "payment", {})]);
  }, {}, {
    parcel: (w) => w.shielded(() => w.sleep(HOUR_MS).then(() => step(w, "ship", "recall"))),
    payment: async (w) => [await charge(w), await w.signal("go")],
  });
  await run.cancel();
  await after(MINUTE_MS);
  assert.deepEqual(done, ["charge"]);
  assert.deepEqual([await after(), done], [CANCELLED, ["charge", "ship", "refund", "recall"]]);
});

test("a send whose handler throws is retried, and one that is rejected is kept", async (t) => {
  const { sim, letters } = await start(t, (w) => w.sleep(1), { a: "down", b: "declined" });
  for (const text of "abc") await sim.client.ref(Service, "s").send("act", { text });
  await sim.advance(MINUTE_MS);
  await assert.rejects(sim.until(() => done.length > 0), /Service\/s retries Service\.act.*503/);
  faults.delete("a");
  await sim.advance(2 * MINUTE_MS);
  assert.deepEqual([done, (await letters()).length], [["a", "c"], 1]);
});
