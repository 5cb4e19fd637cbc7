// Ordinary JavaScript in a workflow either works, or fails a simulation with its cause.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test, type TestContext } from "node:test";
import { App, Reject, workflow, type WorkflowContext } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";

const HOUR_MS = 3_600_000;
const Flow = workflow("Flow", { result: z.unknown(), signals: { paid: z.object({ n: z.int() }) } });
type Context = WorkflowContext<typeof Flow.parts>;
type Body = (w: Context) => PromiseLike<unknown>;

async function simulate(t: TestContext, body: Body) {
  const app = new App("flows").workflow(Flow, async (w) => body(w));
  const sim = await Simulation.start(app, { nodes: 1 });
  t.after(() => sim.close());
  const run = sim.client.workflow(Flow, "r");
  await run.start({});
  return { sim, run, logged: () => sim.logs.filter((line) => line.includes('"r"')).join("\n") };
}

const resultOf = async (t: TestContext, body: Body) => (await simulate(t, body)).run.result();
const pay = async (w: Context) => (await w.signal("paid")).n;

async function paidAfter(t: TestContext, hours: number, body: Body) {
  const { sim, run, logged } = await simulate(t, body);
  await sim.advance(hours * HOUR_MS);
  await run.signal("paid", { n: 7 });
  return [await run.result(), logged()];
}

test("the losers of earlier races take no signal from a later one, and log nothing", async (t) => {
  const branches: Body[] = [
    pay,
    (w) => w.signal("paid").then(({ n }) => n),
    (w) => w.signal("paid").within(99 * HOUR_MS).then((paid) => paid.n),
    (w) => Promise.race([pay(w), w.sleep(99 * HOUR_MS)]),
    async (w) => {
      await w.step("ask", () => 1);
      const n = await pay(w);
      return w.step("receipt", () => n);
    },
  ];
  for (const branch of branches) {
    assert.deepEqual(await paidAfter(t, 2.5, async (w) => {
      for (let round = 0; round < 4; round++) {
        const n = await Promise.race([branch(w), w.sleep(HOUR_MS).then(() => 0)]);
        if (n) return [round, n];
      }
      return "unpaid";
    }), [[2, 7], ""], String(branch));
  }
});

test("a loser that sets a flag, or is awaited again, still gets its signal", async (t) => {
  const bodies: Body[] = [async (w) => {
    let seen = 0;
    await Promise.race([pay(w).then((n) => void (seen = n)), w.sleep(1)]);
    await w.sleep(2 * HOUR_MS);
    return await w.signal("paid").within(1).catch(() => seen);
  }, async (w) => {
    const first = pay(w);
    await Promise.race([first, w.sleep(1)]);
    await w.sleep(2 * HOUR_MS);
    return [await first, await w.signal("paid").within(1).catch(() => 0)][0];
  }, async (w) => {
    const first = pay(w);
    await Promise.race([first, w.sleep(1)]);
    return Promise.race([first, pay(w).then(() => "second")]);
  }];
  for (const body of bodies) assert.deepEqual(await paidAfter(t, 1, body), [7, ""]);
});

test("a signal that a loser takes between two races fails the simulation", async (t) => {
  await assert.rejects(paidAfter(t, 1, async (w) => {
    await Promise.race([pay(w), w.sleep(1)]);
    await w.sleep(2 * HOUR_MS);
    return Promise.race([pay(w), w.sleep(1)]);
  }), /step 1 \(signal paid\) has already taken.*same promise/);
});

/** Pays 1 after an hour, 2 after two, and so on. */
async function paidHourly(t: TestContext, count: number, body: Body) {
  const { sim, run } = await simulate(t, body);
  for (let n = 1; n <= count; n++) {
    await sim.advance(HOUR_MS);
    await run.signal("paid", { n });
  }
  return run.result();
}

test("branches that started before a race take their signals in order", async (t) => {
  for (const raced of [1, 7]) {
    assert.deepEqual(await paidHourly(t, 7, async (w) => {
      const all = Array.from({ length: 7 }, () => pay(w));
      await Promise.race([...all.slice(0, raced), w.sleep(1)]);
      await w.sleep(1.5 * HOUR_MS);
      return Promise.all(all);
    }), [1, 2, 3, 4, 5, 6, 7]);
  }
});

test("a loser that adds to a total, or is awaited last, has swallowed nothing", async (t) => {
  assert.equal(await paidHourly(t, 2, async (w) => {
    let total = 0;
    while (total < 3) {
      await Promise.race([pay(w).then((n) => (total += n)), w.sleep(1)]);
      await w.sleep(1.5 * HOUR_MS);
    }
    return total;
  }), 3);
  assert.equal(await paidHourly(t, 1, async (w) => {
    const first = pay(w);
    await Promise.race([first, w.sleep(1)]);
    await w.sleep(1.5 * HOUR_MS);
    return await w.signal("paid").within(1).catch(() => first);
  }), 1);
});

test("reminders and results that are no longer needed were not forgotten", async (t) => {
  assert.equal(await paidHourly(t, 1, (w) => {
    const remind = async (ms: number) => [await w.sleep(ms), await w.step("remind", () => 1)];
    [1, 2 * HOUR_MS].forEach((ms) => void remind(ms));
    return pay(w);
  }), 1);
  assert.equal(await resultOf(t, async (w) => {
    const quotes = [1, 9].map(async (steps) => {
      for (let n = 0; n < steps; n++) await w.step("ask", () => 1);
      return steps;
    });
    for (const quote of quotes) if (await quote < 5) return quote;
    return 0;
  }), 1);
});

test("a cancellation may come before a late catch", async (t) => {
  class Declined extends Error {}
  const body: Body = async (w) => {
    const branch = w.step("a", () => 1).then(() => Promise.reject(new Declined("declined")));
    await w.sleep(HOUR_MS);
    return branch.catch(() => "caught");
  };
  for (const replays of [false, true]) {
    const { sim, run } = await simulate(t, body);
    await sim.advance(1000);
    if (replays) sim.killWorker();
    await run.cancel();
    await assert.rejects(run.result(), { message: "the run was cancelled" });
  }
});

test("a forgotten branch fails the simulation, and one in the background does not", async (t) => {
  const ship = async (w: Context) => [await w.step("a", () => 1), await w.step("b", () => 1)];
  const remind = async (w: Context) => [await w.sleep(HOUR_MS), await w.step("b", () => 1)];
  const forgotten: Body[] = [
    (w) => Promise.resolve(void ship(w)),
    (w) => Promise.resolve([w, w].forEach((one) => void ship(one))),
    (w) => Promise.resolve([w, w].forEach((one) => void remind(one))),
    (w) => ([w, w].forEach((one) => void ship(one)), w.step("z", () => 1)),
  ];
  for (const body of forgotten) await assert.rejects(resultOf(t, body), /will never continue/);
  assert.equal(await resultOf(t, async (w) => {
    void [remind(w), pay(w), w.step("c", () => 1).catch(() => 0)];
    await Promise.all([ship(w), Promise.reject(new Reject("no"))]).catch(() => 0);
    return Promise.race([ship(w), Promise.resolve("first"), Promise.resolve("second")]);
  }), "first");
});

test("a branch's declared error may be caught later, but must be caught", async (t) => {
  class Declined extends Error {}
  const body = (catches: boolean): Body => async (w) => {
    const branch = w.step("a", () => 1).then(() => Promise.reject(new Declined("declined")));
    await w.sleep(1000);
    try {
      return catches && await branch;
    } catch {
      return "caught";
    }
  };
  assert.equal(await resultOf(t, body(true)), "caught");
  await assert.rejects(resultOf(t, body(false)), /is stuck: Error: declined/);
});

test("a change through this or a wrapper fails the simulation once it matters", async (t) => {
  const step = (w: Context, action: () => unknown) => w.step("a", () => action());
  class Order {
    id = 0;
    readonly #ids: number[] = [];
    next() {
      return ++this.id;
    }
    async go(w: Context, way: number) {
      await w.sleep(1);
      if (way === 0) await w.step("a", () => ++this.id);
      if (way === 1) await w.step("a", () => this.next());
      if (way === 2) await step(w, () => ++this.id);
      if (way === 3) await Promise.all([1, 2].map((n) => w.step("a", () => (this.id += n))));
      if (way === 4) await w.step("a", () => this.#ids.push(1));
      await step(w, () => this.id + this.#ids.length);
    }
  }
  const ways = [0, 1, 2, 3, 4];
  for (const way of ways) {
    await assert.rejects(resultOf(t, (w) => new Order().go(w, way)), /this\.#?id/, `${way}`);
  }
  await assert.rejects(resultOf(t, async (w) => {
    let id = 0;
    await step(w, () => ++id);
    return id;
  }), /completed with 1, but completed with 0/);
  const shared = new Order();
  await resultOf(t, async (w) => {
    for (const way of ways) await shared.go(w, way);
  });
});

test("an action's helper may fill a cache", async (t) => {
  class Session {
    token: string | undefined;
    readonly prices = new Map<string, number>();
    price(item: string) {
      this.token ??= "secret";
      if (!this.prices.has(item)) this.prices.set(item, 3);
      return this.prices.get(item) ?? 0;
    }
    async go(w: Context) {
      return await w.step("a", () => this.price("a")) + await w.step("b", () => this.price("a"));
    }
  }
  assert.equal(await resultOf(t, (w) => new Session().go(w)), 6);
});

test("a generated default that an action captures fails the simulation", async (t) => {
  await assert.rejects(resultOf(t, (w) => {
    const order = z.object({ id: z.string().default(randomUUID) }).parse({});
    return w.step("a", () => order.id.length);
  }), { name: "Nondeterminism" });
});

class Refused extends Reject {
  at = new Date(5);
  url = new URL("a:b");
}

const refusal = (w: Context, rejects = [Refused]) => w.options({ rejects })
  .step("a", () => Promise.reject(new Refused("no")))
  .catch((thrown: unknown) => thrown) as Promise<Refused>;

test("a step's error keeps its fields, and matches no class by its name", async (t) => {
  const namesake = class Refused extends Reject {};
  const { sim, run } = await simulate(t, async (w) => {
    const error = await refusal(w);
    await pay(w);
    return [+error.at, ...[Reject, Refused, namesake].map((type) => error instanceof type)];
  });
  await sim.advance(1000);
  sim.killWorker();
  await run.signal("paid", { n: 1 });
  assert.deepEqual(await run.result(), [5, true, true, false]);
});

test("relying on what a step's error has lost fails only the simulation", async (t) => {
  let seen: unknown;
  await assert.rejects(
    resultOf(t, async (w) => (seen = await refusal(w, []) instanceof Refused)), /option rejects/);
  assert.equal(seen, false);
  await assert.rejects(resultOf(t, async (w) => (seen = (await refusal(w)).url)), /reads url/);
  assert.equal(seen, undefined);
});

test("a step's result keeps the order of its keys, and undefined in arrays", async (t) => {
  assert.deepEqual(await resultOf(t, async (w) => {
    const plain = await w.step("a", () => ({ z: 1, a: 2 }));
    const tagged = await w.step("b", () => ({ z: [undefined], a: 2 }));
    await w.sleep(HOUR_MS);
    return [Object.keys(plain).join(), Object.keys(tagged).join(), typeof tagged.z[0]];
  }), ["z,a", "z,a", "undefined"]);
});

test("a cleanup that a cancellation skips is logged with the remedy", async (t) => {
  const { run, logged } = await simulate(t, (w) => pay(w).finally(() => w.step("clean", () => 1)));
  await run.cancel();
  await assert.rejects(run.result(), { message: "the run was cancelled" });
  assert.match(logged(), /skips effect clean.*w\.shielded.*habits\.test\.ts:\d+/);
});

test("a divergence after a bug under finally names that bug", async (t) => {
  let isBroken = true;
  const { run } = await simulate(t, async (w) => {
    try {
      if (isBroken) throw new TypeError("typo");
      await w.step("pay", () => 1);
    } finally {
      await w.step("release", () => 1);
    }
  });
  await assert.rejects(run.result(), /typo/);
  isBroken = false;
  await run.resume();
  await assert.rejects(run.result(), /first stuck on TypeError: typo.*the cleanup has run/);
});
