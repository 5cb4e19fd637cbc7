// The released engine, which serves the runs that are ordinary actors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  actor, App, Cancelled, Reject, StepFailed, StepUncertain, workflow, type Status,
  type WorkflowContext,
} from "troupe";
import * as z from "zod";
import { item, Turns, type Result } from "./turns.js";

const Flow = workflow("Flow", {
  input: z.object({ n: z.int().default(0) }),
  result: z.unknown(),
  signals: { go: z.object({ text: z.string().default("") }) },
});
type Body = (w: WorkflowContext<typeof Flow.parts>, input: { n: number }) => Promise<unknown>;
type StepView = Record<string, unknown>;

class Runs extends Turns {
  constructor(body: Body) {
    super(new App("a").workflow(Flow, body));
  }

  static async started(body: Body, n = 0): Promise<Runs> {
    const runs = new Runs(body);
    await runs.call("start", { n });
    return runs;
  }

  deploy(version: number, body: Body): void {
    this.app = new App("a", { version }).workflow(Flow, body);
  }

  call(name: string, params = {}): Promise<Result> {
    return this.deliver({ type: "Flow", key: "r", item: item("call", name, params) });
  }

  /** After delivering all messages. */
  async status(key = "r"): Promise<Status<typeof Flow.parts>> {
    await this.drain();
    return (await this.run("Flow", key, [item("query", "status")]))[0]!.value as never;
  }

  async steps(params = {}): Promise<{ next: number | null; steps: StepView[] }> {
    return (await this.run("Flow", "r", [item("query", "steps", params)]))[0]!.value as never;
  }
}

const once = { retries: 0 };
const boom = (): never => {
  throw new Error("boom");
};

test("each step runs once, and a replay repeats neither logs nor finally blocks", async () => {
  const ran: unknown[] = [];
  const runs = await Runs.started(async (w) => {
    try {
      for (const name of ["a", "b"]) {
        w.log(name);
        await w.run(name, () => ran.push(name));
      }
      const random = w.random();
      return (await w.run("c", () => random)) === random;
    } finally {
      ran.push("finally");
    }
  });
  assert.equal((await runs.status()).result, true);
  assert.deepEqual(ran, ["a", "b", "finally"]);
  assert.deepEqual(runs.log, ['Flow "r": a', 'Flow "r": b']);
  assert.deepEqual(runs.events,
    [{ phase: "running", error: "" }, { phase: "completed", error: "" }]);
});

test("concurrent branches replay alike in any order of arrival", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const runs = await Runs.started((w) => Promise.all([1, 2, 3].map(async (branch) => {
      let sum = 0;
      for (let i = 0; i < 3; i++) sum += await w.run(`${branch}-${i}`, () => branch);
      return sum;
    })));
    let random = seed;
    await runs.drain((count) => (random = (random * 48271) % 2147483647) % count);
    assert.deepEqual((await runs.status()).result, [3, 6, 9]);
  }
});

test("a start is repeatable with its first input only, also after a restart", async () => {
  const runs = new Runs(async (w, { n }) => (n > 0 ? w.restart({ n: n - 1 }) : "done"));
  assert.equal((await runs.status()).phase, "");
  assert.match((await runs.call("go")).reject!, /run Flow\/r has not been started/);
  await runs.call("start", { n: 3 });
  assert.equal((await runs.status()).result, "done");
  assert.deepEqual(await runs.call("start", { n: 3 }), { value: null });
  assert.match((await runs.call("start", { n: 0 })).reject!, /another input/);
  assert.match((await runs.call("cancel")).reject!, /has already completed/);
  assert.deepEqual((await runs.deliver(runs.timers[0]!)).actions, [{ do: "destroy" }]);
});

test("a wait that times out consumes no signal, and any other drops its timer", async () => {
  const runs = await Runs.started(async (w) => {
    const first = await w.signal("go").within(5);
    const second = await w.signal("go").within(7);
    return [first ?? null, second, await w.signal("go"), w.now.getTime()];
  });
  assert.deepEqual((await runs.status()).waiting_for, [
    { number: 1, kind: "signal", name: "go", target: "", due_ms: null },
    { number: 2, kind: "sleep", name: "deadline", target: "", due_ms: 1005 },
  ]);
  await runs.deliver(runs.timers[0]!);
  await runs.call("go", { text: "a" });
  assert.deepEqual(runs.timers, []);
  runs.nowMs = 2000;
  await runs.call("go", { text: "b" });
  assert.deepEqual((await runs.status()).result, [null, { text: "a" }, { text: "b" }, 2000]);
  assert.deepEqual((await runs.steps()).steps.map((step) => step.state),
    ["abandoned", "completed", "completed", "abandoned", "completed"]);
  assert.equal((await runs.steps({ from: 2, limit: 2 })).next, 4);
});

test("a race gives the first arrival, and does not throw its error", async () => {
  const runs = await Runs.started(async (w) => {
    const steps = [w.signal("go"), w.run("a", () => Promise.reject(new Reject("no")))];
    await w.sleep(1);
    return w.race(steps);
  });
  await runs.drain();
  await runs.call("go");
  await runs.deliver(runs.timers[0]!);
  const { result, queued_signals } = await runs.status();
  assert.deepEqual([result, queued_signals], [1, 1]);
});

test("a cancellation waits for an effect, and then interrupts one wait", async () => {
  const runs = await Runs.started(async (w) => {
    const made = await w.run("reserve", () => "made");
    try {
      return await w.signal("go");
    } catch (error) {
      return [made, error instanceof Cancelled, await w.signal("go")];
    }
  });
  await runs.call("go", { text: "early" });
  await runs.call("cancel");
  assert.deepEqual((await runs.status()).result, ["made", true, { text: "early" }]);
});

test("a cancellation reaches children, also those that start while it is pending", async () => {
  for (const isPending of [false, true]) {
    const runs = await Runs.started(async (w, { n }) => {
      if (n === 1) return w.sleep(1000);
      await w.run("a", () => 1);
      return w.child(Flow, "child", { n: 1 });
    });
    if (!isPending) await runs.drain();
    await runs.call("cancel");
    assert.equal((await runs.status()).error, "the run was cancelled");
    assert.equal((await runs.status("child")).phase, "failed");
  }
});

test("a child fails its step with its error, or if its key is taken", async () => {
  const runs = await Runs.started(async (w, { n }) => {
    if (n === 1) throw new StepFailed("sold out");
    const start = () => w.child(Flow, "child", { n: 1 }).then(null, (e: Error) => e.message);
    return [await start(), await start()];
  });
  assert.deepEqual((await runs.status()).result,
    ["sold out", "run Flow/child already exists; give the child another key"]);
});

test("an effect whose retries end makes the run stuck, and resume keeps its key", async () => {
  const keys: string[] = [];
  const runs = await Runs.started(async (w) =>
    w.run("pay", ({ key }) => (keys.push(key) <= 3 ? boom() : "paid"), { retries: 2 }));
  const { phase, error } = await runs.status();
  assert.equal(phase, "stuck");
  assert.match(error,
    /^step 1 \(effect pay\) .* attempt 3 failed: Error: boom \(.*test\.ts:\d+\)/);
  await runs.call("resume");
  assert.equal((await runs.status()).result, "paid");
  assert.deepEqual([keys.length, new Set(keys).size], [4, 1]);
});

test("resume does not repeat an effect that the run has compensated", async () => {
  let attempts = 0;
  const runs = await Runs.started(async (w) => {
    try {
      await w.run("pay", () => (attempts++, boom()), { retries: 0 });
    } catch (error) {
      if (error instanceof StepUncertain) await w.run("refund", () => 1);
      throw error;
    }
  });
  await runs.drain();
  await runs.call("resume");
  assert.deepEqual([(await runs.status()).phase, attempts], ["stuck", 1]);
});

/** Its effects are uncertain at their first attempt, and then give their name. */
function flaky(): { ran: string[]; effect: (name: string) => () => string } {
  const ran: string[] = [];
  const effect = (name: string) => () => {
    const isFirst = !ran.includes(name);
    ran.push(name);
    return isFirst ? boom() : name;
  };
  return { ran, effect };
}

test("resume retries the last batch, also if the code has replaced the exception", async () => {
  const { ran, effect } = flaky();
  const runs = await Runs.started(async (w) => {
    w.run("given up", effect("given up"), once);
    await w.run("compensation", () => 1);
    return Promise.all(["a", "b"].map((name) => w.run(name, effect(name), once))).catch(boom);
  });
  assert.match((await runs.status()).error, /^Error: boom/);
  await runs.call("resume");
  assert.deepEqual((await runs.status()).result, ["a", "b"]);
  assert.deepEqual(ran, ["given up", "a", "b", "a", "b"]);
});

test("resume retries nothing if the code has seen no uncertain effect", async () => {
  const { ran, effect } = flaky();
  const runs = await Runs.started(async (w) =>
    w.race([w.run("a", effect("a"), once)]).then(boom));
  await runs.drain();
  await runs.call("resume");
  assert.deepEqual([(await runs.status()).phase, ran], ["stuck", ["a"]]);
});

test("a retried effect stays the winner of an earlier race", async () => {
  const { effect } = flaky();
  const runs = await Runs.started(async (w) => {
    const step = w.run("a", effect("a"), once);
    const winner = await w.race([step, w.signal("go")]);
    await w.run(`after ${winner}`, () => 1);
    return [winner, await step.within(5), await w.run("last", () => 2)];
  });
  await runs.drain();
  await runs.call("go");
  await runs.call("resume");
  assert.deepEqual((await runs.status()).result, [0, "a", 2]);
});

test("resume asks pending children for their results", async () => {
  for (const isDeleted of [false, true]) {
    const runs = await Runs.started(async (w, { n }) =>
      n === 1 ? "done" : w.child(Flow, "child", { n: 1 }).then(null, (e: Error) => e.message));
    await runs.deliver(runs.messages[0]!);
    runs.messages = [];
    if (isDeleted) runs.states.delete("Flow/child");
    await runs.call("resume");
    assert.equal((await runs.status()).result, isDeleted ? "run Flow/child was deleted" : "done");
  }
});

test("resume sets a cancelled timer again, and leaves a running child alone", async () => {
  const runs = await Runs.started(async (w, { n }) =>
    n === 1 ? w.signal("go") : w.child(Flow, "child", { n: 1 }).within(5));
  await runs.drain();
  runs.timers = [];
  await runs.call("resume");
  assert.equal((await runs.status()).phase, "running");
  assert.deepEqual(runs.timers.map((one) => one.item.time_ms), [1005]);
});

test("a stuck replay keeps its steps and signals, unless it has diverged", async () => {
  const outcome = async (runs: Runs) => {
    await runs.call("go");
    const { phase, steps, queued_signals } = await runs.status();
    return [phase, steps, queued_signals];
  };
  const failing = await Runs.started(async (w) => (await w.signal("go"), w.sleep(5), boom()));
  assert.deepEqual(await outcome(failing), ["stuck", 2, 0]);
  const changed = await Runs.started(async (w) => w.signal("go").within(5));
  changed.deploy(2, async (w) => w.signal("go"));
  assert.deepEqual(await outcome(changed), ["stuck", 2, 1]);
  assert.match((await changed.status()).error, /did not reach step 2 \(sleep deadline\)/);
});

test("a Reject fails a run, and a StepFailed fails a step at once", async () => {
  const runs = await Runs.started(async (w) =>
    w.run("a", () => Promise.reject(new StepFailed("no"))).then(null, (error: Error) => {
      throw new Reject(`${error.message}!`);
    }));
  const { phase, error } = await runs.status();
  assert.deepEqual([phase, error], ["failed", "no!"]);
});

test("changed steps make a run stuck, and resume finds the version that matches", async () => {
  const runs = await Runs.started(async (w) => [await w.run("a", () => 1), await w.signal("go")]);
  await runs.drain();
  runs.deploy(2, async (w) => w.run("b", () => 1));
  await runs.call("go");
  assert.match((await runs.status()).error, /step 1 \(effect a\) is now effect b.*test\.ts:\d+/);
  runs.deploy(3, async (w) => [await w.run(w.version < 2 ? "a" : "b", boom), await w.signal("go")]);
  await runs.call("resume");
  const { result, version } = await runs.status();
  assert.deepEqual([result, version], [[1, { text: "" }], 1]);
});

test("resume moves a run to the version that fixes it", async () => {
  const runs = await Runs.started(async (w) => (await w.run("a", () => 1), boom()));
  assert.equal((await runs.status()).phase, "stuck");
  runs.deploy(2, async (w) => (await w.run("a", boom), w.version));
  await runs.call("resume");
  assert.equal((await runs.status()).result, 2);
});

test("a mistake or a limit makes the run stuck, with its cause", async () => {
  const cases: [Body, RegExp][] = [
    [() => sleep(1), /not a step/],
    [async (w) => w.run("a", () => new Date()), /a Date is not a JSON value/],
    [async (w) => w.run("a", () => "x".repeat(1_100_000)), /size of a run/],
    [async (w) => Promise.all([1, 2].map(() => w.run("a", () => "x".repeat(600_000)))), /1 MiB/],
    [async (w) => Promise.all(Array.from({ length: 1001 }, () => w.sleep(1))), /1000 steps/],
    [async (w) => w.child(workflow("Other", {}), "a", {}), /no type Other/],
    [async (w) => w.sleep(NaN), /milliseconds/],
    [async (w) => w.sleep(new Date() as never), /milliseconds/],
    [async (w) => w.run("a", () => 1, { retry: 1 } as object), /"retry" is unknown/],
    [async (w) => w.run("a", async () => w.sleep(1), once), /cannot start or await steps/],
    [async (w) => w.run("a", async () => (await sleep(1), w.sleep(1)), once), /cannot start/],
  ];
  for (const [body, cause] of cases) {
    const { phase, error } = await (await Runs.started(body)).status();
    assert.equal(phase, "stuck");
    assert.match(error, cause);
  }
});

test("a feature of live runs makes the run stuck before its step starts", async () => {
  const bodies: Body[] = [
    async (w) => w.run("a", () => 1).undo(boom),
    async (w) => w.run("a", () => 1, { atMostOnce: true }),
    (w) => w.shielded(() => w.sleep(1)),
  ];
  for (const body of bodies) {
    const { phase, error, steps } = await (await Runs.started(body)).status();
    assert.deepEqual([phase, steps], ["stuck", 0]);
    assert.match(error, /needs live runs.*raise the app's version \(.*test\.ts:\d+\)/);
  }
});

test("many effects after a large result start over several handlers", async () => {
  const runs = await Runs.started(async (w) => {
    const text = await w.run("load", () => "x".repeat(200_000));
    return Promise.all(Array.from({ length: 10 }, () => w.run("a", () => text.length)));
  });
  for (let i = 0; i < 2; i++) await runs.deliver(runs.messages[0]!);
  assert.deepEqual(runs.messages.map((one) => one.item.name), ["run", "run", "run"]);
  assert.deepEqual((await runs.status()).result, Array(10).fill(200_000));
  assert.equal((await runs.steps()).steps[0]!.truncated, true);
});

test("a result for the journal before a restart is ignored", async () => {
  const runs = await Runs.started(async (w, { n }) => {
    const step = w.run("a", () => n);
    return n === 0 ? w.restart({ n: 1 }) : step;
  });
  assert.equal((await runs.status()).result, 1);
});

/** An app whose run sends `params` to an actor and a child. Their schemas also have `added`. */
function calling(added: z.ZodRawShape, params: object): App {
  const input = z.object({ n: z.int(), ...added });
  const Stock = actor("Stock", { api: { take: { params: input, result: z.unknown() } } });
  const Child = workflow("Child", { input });
  return new App("a").actor(Stock, { take: () => 1 }).workflow(Child, async () => {})
    .workflow(Flow, async (w) => {
      w.send(Stock, "k", "take", { n: 1, ...params });
      await w.call(Stock, "k", "take", { n: 1, ...params });
      await w.child(Child, "k", { n: 1, ...params });
      return w.signal("go");
    });
}

test("a new field changes the arguments of a step only if it is not at its default", async () => {
  const added = { note: z.string().default(""), tag: z.int().optional() };
  const cases = [[{}, "completed"], [{ note: "x" }, "stuck"], [{ n: 2 }, "stuck"]] as const;
  for (const [params, phase] of cases) {
    const runs = Object.assign(new Runs(boom), { app: calling({}, {}) });
    await runs.call("start");
    await runs.drain();
    runs.app = calling(added, params);
    await runs.call("go");
    assert.equal((await runs.status()).phase, phase);
  }
});

test("a call whose result cannot be stored is uncertain", async () => {
  const runs = Object.assign(new Runs(boom), { app: calling({}, {}) });
  await runs.call("start");
  await runs.deliver(runs.messages[1]!);
  runs.messages[1]!.item.value = 2n ** 64n;
  const { phase, error } = await runs.status();
  assert.equal(phase, "stuck");
  assert.match(error, /step 2 .* unknown outcome: its result cannot be stored/);
});
