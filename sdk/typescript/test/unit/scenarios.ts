// What programs for the earlier engine rely on. Both engines run these scenarios.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  actor, App, attempt, Reject, RunCancelled, StepFailed, StepTimeout, StepUncertain, workflow,
  type Status, type WorkflowContext,
} from "troupe";
import * as z from "zod";

export const Flow = workflow("Flow", {
  input: z.object({ n: z.int().default(0) }),
  result: z.unknown(),
  signals: { go: z.object({ text: z.string().default("") }) },
});
export type Body =
  (w: WorkflowContext<typeof Flow.parts>, input: { n: number }) => Promise<unknown>;
export type StepView = Record<string, unknown>;
export type FlowStatus = Status<typeof Flow.parts>;

/** Serves an app with the run Flow/r. */
export interface Engine {
  readonly log: string[];
  call(name: string, params?: object): Promise<{ value?: unknown; reject?: string }>;
  /** Lets all work end that waits for no long timer. */
  drain(): Promise<void>;
  /** After `drain`. */
  status(key?: string): Promise<FlowStatus>;
  steps(params?: object): Promise<{ next: number | null; steps: StepView[] }>;
  passHour(): Promise<void>;
  deploy(app: App): Promise<void>;
}

const HOUR_MS = 3_600_000;
const scenarios = new Map<string, () => Promise<void>>();
const scenario = (name: string, body: () => Promise<void>): unknown => scenarios.set(name, body);
let serve: (app: App) => Promise<Engine>;

/** These have another outcome in a new live run. */
const ofStoredRuns = new Set<string>();
const stored = (name: string): string => (ofStoredRuns.add(name), name);

export function addScenarios(engine: typeof serve, asStored?: (t: TestContext) => void): void {
  serve = engine;
  for (const [name, body] of scenarios) {
    test(name, (t) => {
      if (ofStoredRuns.has(name)) asStored?.(t);
      return body();
    });
  }
}

const appOf = (body: Body, version = 1): App => new App("a", { version }).workflow(Flow, body);

async function started(body: Body): Promise<Engine> {
  const runs = await serve(appOf(body));
  await runs.call("start");
  return runs;
}

const once = { retries: 0 };
const late = (error: unknown) => (error instanceof StepTimeout ? "late" : boom());
export const boom = (): never => {
  throw new Error("boom");
};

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

/** An app whose run sends `params` to an actor and a child. Their schemas also have `added`. */
export function calling(added: z.ZodRawShape, params: object, version = 1): App {
  const input = z.object({ n: z.int(), ...added });
  const Stock = actor("Stock", { api: { take: { params: input, result: z.unknown() } } });
  const Child = workflow("Child", { input });
  return new App("a", { version }).actor(Stock, { take: () => 1 }).workflow(Child, async () => {})
    .workflow(Flow, async (w) => {
      w.send(Stock, "k", "take", { n: 1, ...params });
      await w.call(Stock, "k", "take", { n: 1, ...params });
      await w.child(Child, "k", { n: 1, ...params });
      return w.signal("go");
    });
}

scenario("each step runs once, and a replay repeats neither logs nor finally blocks", async () => {
  const ran: unknown[] = [];
  const runs = await started(async (w) => {
    try {
      for (const name of ["a", "b"]) {
        w.log(name);
        await w.step(name, () => ran.push(name));
      }
      const random = w.random();
      return (await w.step("c", () => random)) === random;
    } finally {
      ran.push("finally");
    }
  });
  assert.equal((await runs.status()).result, true);
  assert.deepEqual(ran, ["a", "b", "finally"]);
  assert.deepEqual(runs.log, ['Flow "r": a', 'Flow "r": b']);
});

scenario("a start is repeatable with its first input only, also after a restart", async () => {
  const runs = await serve(appOf(async (w, { n }) => (n > 0 ? w.restart({ n: n - 1 }) : "done")));
  assert.equal((await runs.status()).phase, "");
  assert.match((await runs.call("go")).reject!, /run Flow\/r has not been started/);
  await runs.call("start", { n: 3 });
  assert.equal((await runs.status()).result, "done");
  assert.deepEqual(await runs.call("start", { n: 3 }), { value: null });
  assert.match((await runs.call("start", { n: 0 })).reject!, /another input/);
  assert.match((await runs.call("cancel")).reject!, /has already completed/);
});

scenario("a wait that times out consumes no signal", async () => {
  const runs = await started(async (w) => {
    const began = +w.now;
    const first = await w.signal("go").within(HOUR_MS).catch(late);
    const second = await w.signal("go").within(HOUR_MS);
    return [first, second, await w.signal("go"), +w.now - began >= HOUR_MS];
  });
  assert.deepEqual((await runs.status()).waiting_for.map(({ name }) => name), ["go", "deadline"]);
  await runs.passHour();
  await runs.call("go", { text: "a" });
  await runs.call("go", { text: "b" });
  assert.deepEqual((await runs.status()).result, ["late", { text: "a" }, { text: "b" }, true]);
  assert.deepEqual((await runs.steps()).steps.map((step) => step.state),
    ["abandoned", "completed", "completed", "abandoned", "completed"]);
  assert.equal((await runs.steps({ from: 2, limit: 2 })).next, 4);
});

scenario("a race gives the first arrival, and does not throw its error", async () => {
  const runs = await started(async (w) => {
    const steps = [w.signal("go"), w.step("a", () => Promise.reject(new Reject("no")))];
    await w.sleep(HOUR_MS);
    return w.race(steps);
  });
  await runs.drain();
  await runs.call("go");
  await runs.passHour();
  const { result, queued_signals } = await runs.status();
  assert.deepEqual([result, queued_signals], [1, 1]);
});

scenario(stored("a cancellation waits for an effect, and then interrupts one wait"), async () => {
  const runs = await started(async (w) => {
    const made = await w.step("reserve", () => (attempt().number > 1 ? "made" : boom()));
    try {
      return await w.signal("go");
    } catch (error) {
      return [made, error instanceof RunCancelled && error instanceof StepFailed,
        await w.signal("go")];
    }
  });
  await runs.call("go", { text: "early" });
  await runs.call("cancel");
  assert.deepEqual((await runs.status()).result, ["made", true, { text: "early" }]);
});

scenario(stored("a cancellation reaches children, also those that start after it"), async () => {
  for (const isPending of [false, true]) {
    const runs = await started(async (w, { n }) => {
      if (n === 1) return w.sleep(HOUR_MS);
      await w.step("a", () => attempt().number > 1 || boom());
      return w.child(Flow, "child", { n: 1 });
    });
    if (!isPending) await runs.drain();
    await runs.call("cancel");
    assert.equal((await runs.status()).error, "the run was cancelled");
    assert.equal((await runs.status("child")).phase, "failed");
  }
});

scenario(stored("a child fails its step with its error, or if its key is taken"), async () => {
  const runs = await started(async (w, { n }) => {
    if (n === 1) throw new StepFailed("sold out");
    const start = () => w.child(Flow, "child", { n: 1 }).then(null, (e: Error) => e.message);
    return [await start(), await start()];
  });
  assert.deepEqual((await runs.status()).result,
    ["sold out", "run Flow/child already exists; give the child another key"]);
});

scenario("an effect whose retries end makes the run stuck, and resume keeps its key", async () => {
  const keys: string[] = [];
  const runs = await started(async (w) =>
    w.options({ retries: 2 }).step("pay", () => (keys.push(attempt().key) <= 3 ? boom() : "paid")));
  const { phase, error } = await runs.status();
  assert.equal(phase, "stuck");
  assert.match(error,
    /^step 1 \(effect pay\) .* attempt 3 failed: Error: boom \(.*scenarios\.ts:\d+\)/);
  await runs.call("resume");
  assert.equal((await runs.status()).result, "paid");
  assert.deepEqual([keys.length, new Set(keys).size], [4, 1]);
});

scenario("resume does not repeat an effect that the run has compensated", async () => {
  let attempts = 0;
  const runs = await started(async (w) => {
    try {
      await w.options({ retries: 0 }).step("pay", () => (attempts++, boom()));
    } catch (error) {
      if (error instanceof StepUncertain) await w.step("refund", () => 1);
      throw error;
    }
  });
  await runs.drain();
  await runs.call("resume");
  assert.deepEqual([(await runs.status()).phase, attempts], ["stuck", 1]);
});

scenario("resume retries the last batch, also if the code has replaced the exception", async () => {
  const { ran, effect } = flaky();
  const runs = await started(async (w) => {
    const brief = w.options({ retryPeriodMs: 0 });  // `retries: 0` would forbid the repeat.
    brief.step("given up", effect("given up"));
    await w.step("compensation", () => 1);
    return Promise.all(["a", "b"].map((name) => brief.step(name, effect(name)))).catch(boom);
  });
  assert.match((await runs.status()).error, /^Error: boom/);
  await runs.call("resume");
  assert.deepEqual((await runs.status()).result, ["a", "b"]);
  assert.deepEqual(ran, ["given up", "a", "b", "a", "b"]);
});

scenario("resume retries nothing if the code has seen no uncertain effect", async () => {
  const { ran, effect } = flaky();
  const runs = await started(async (w) =>
    w.race([w.options(once).step("a", effect("a"))]).then(boom));
  await runs.drain();
  await runs.call("resume");
  assert.deepEqual([(await runs.status()).phase, ran], ["stuck", ["a"]]);
});

scenario("a retried effect stays the winner of an earlier race", async () => {
  const { effect } = flaky();
  const runs = await started(async (w) => {
    const step = w.options(once).step("a", effect("a"));
    const winner = await w.race([step, w.signal("go")]);
    await w.step(`after ${winner}`, () => 1);
    return [winner, await step.within(HOUR_MS), await w.step("last", () => 2)];
  });
  await runs.drain();
  await runs.call("go");
  await runs.call("resume");
  assert.deepEqual((await runs.status()).result, [0, "a", 2]);
});

scenario("a stuck replay keeps its steps and signals, unless it has diverged", async () => {
  const outcome = async (runs: Engine) => {
    await runs.call("go");
    const { phase, steps, queued_signals } = await runs.status();
    return [phase, steps, queued_signals];
  };
  const failing = await started(async (w) => (await w.signal("go"), w.sleep(5), boom()));
  assert.deepEqual(await outcome(failing), ["stuck", 2, 0]);
  const changed = await started(async (w) => w.signal("go").within(HOUR_MS));
  await changed.drain();
  await changed.deploy(appOf(async (w) => w.signal("go"), 2));
  assert.deepEqual(await outcome(changed), ["stuck", 2, 1]);
  assert.match((await changed.status()).error, /did not reach step 2 \(sleep deadline\)/);
});

scenario("a Reject fails a run, and a StepFailed fails a step at once", async () => {
  const runs = await started(async (w) =>
    w.step("a", () => Promise.reject(new StepFailed("no"))).then(null, (error: Error) => {
      throw new Reject(`${error.message}!`);
    }));
  const { phase, error } = await runs.status();
  assert.deepEqual([phase, error], ["failed", "no!"]);
});

scenario("changed steps make a run stuck, and resume finds the version that matches", async () => {
  const runs = await started(async (w) => [await w.step("a", () => 1), await w.signal("go")]);
  await runs.drain();
  await runs.deploy(appOf(async (w) => w.step("b", () => 1), 2));
  await runs.call("go");
  assert.match((await runs.status()).error,
    /step 1 \(effect a\) is now effect b.*scenarios\.ts:\d+/);
  await runs.deploy(
    appOf(async (w) => [await w.step(w.version < 2 ? "a" : "b", boom), await w.signal("go")], 3));
  await runs.call("resume");
  const { result, version } = await runs.status();
  assert.deepEqual([result, version], [[1, { text: "" }], 1]);
});

scenario("resume moves a run to the version that fixes it", async () => {
  const runs = await started(async (w) => (await w.step("a", () => 1), boom()));
  assert.equal((await runs.status()).phase, "stuck");
  await runs.deploy(appOf(async (w) => (await w.step("a", boom), w.version), 2));
  await runs.call("resume");
  assert.equal((await runs.status()).result, 2);
});

scenario("a mistake or a limit makes the run stuck, with its cause", async () => {
  const cases: [Body, RegExp][] = [
    [() => sleep(1), /not a step/],
    [async (w) => w.step("a", () => new Date()), /a Date is not a JSON value/],
    [async (w) => w.step("a", () => "x".repeat(1_100_000)), /size of a run/],
    [async (w) => w.child(workflow("Other", {}), "a", {}), /no type Other/],
    [async (w) => w.options({ retries: -1 }).step("a", boom), /retries must be/],
    [async (w) => w.sleep(NaN), /milliseconds/],
    [async (w) => w.sleep(new Date(5) as never), /milliseconds/],
    [async (w) => w.options({ retry: 1 } as object).step("a", () => 1), /"retry" is unknown/],
    [async (w) => w.options(once).step("a", async () => w.sleep(1)), /cannot start or await steps/],
    [async (w) => w.options(once).step("a", async () => (await sleep(1), w.sleep(1))),
      /cannot start/],
  ];
  for (const [body, cause] of cases) {
    const { phase, error } = await (await started(body)).status();
    assert.equal(phase, "stuck");
    assert.match(error, cause);
  }
});

scenario("a result for the journal before a restart is ignored", async () => {
  const runs = await started(async (w, { n }) => {
    const step = w.step("a", () => n);
    return n === 0 ? w.restart({ n: 1 }) : step;
  });
  assert.equal((await runs.status()).result, 1);
});

scenario("a new field changes a step's arguments only if it is not at its default", async () => {
  const added = { note: z.string().default(""), tag: z.int().optional() };
  const cases = [[{}, "completed"], [{ note: "x" }, "stuck"], [{ n: 2 }, "stuck"]] as const;
  for (const [params, phase] of cases) {
    const runs = await serve(calling({}, {}));
    await runs.call("start");
    await runs.drain();
    await runs.deploy(calling(added, params, 2));
    await runs.call("go");
    assert.equal((await runs.status()).phase, phase);
  }
});

scenario("an action may change its arguments, and a retry gets them as they were", async () => {
  const runs = await started(async (w) => {
    const mails = ["a", "b"];
    return await w.step("send", (all) => [all.splice(0), attempt().number > 1 || boom()][0], mails);
  });
  assert.deepEqual((await runs.status()).result, ["a", "b"]);
});

scenario(stored("a called handler's exception fails the run, after its finally"), async () => {
  const Stock = actor("Stock", { api: { take: {} } });
  for (const cleansUp of [false, true]) {
    const runs = await serve(appOf(async (w) => {
      try {
        await w.call(Stock, "k", "take");
      } finally {
        if (cleansUp) await w.step("release", () => 1);
      }
    }).actor(Stock, { take: boom }));
    await runs.call("start");
    const { phase, steps } = await runs.status();
    assert.deepEqual([phase, steps], ["failed", cleansUp ? 2 : 1]);
  }
});

scenario("branches run concurrently, also many after a large result", async () => {
  const runs = await started(async (w) => {
    const text = await w.step("load", () => "x".repeat(200_000));
    return Promise.all([1, 2, 3, 4].map(async (branch) => {
      let sum = 0;
      for (let i = 0; i < 2; i++) sum += await w.step(`${branch}-${i}`, () => branch + text.length);
      return sum;
    }));
  });
  assert.deepEqual((await runs.status()).result, [400_002, 400_004, 400_006, 400_008]);
  assert.equal((await runs.steps()).steps[0]!.truncated, true);
});

scenario("a run may have a result of 990,000 bytes", async () => {
  const runs = await started(async (w) => "x".repeat(await w.step("size", () => 990_000)));
  const { error, result } = await runs.status();
  assert.deepEqual([error, String(result).length], ["", 990_000]);
});

scenario("resume leaves a running child and its deadline alone", async () => {
  const runs = await started(async (w, { n }) =>
    (n === 1 ? w.signal("go") : w.child(Flow, "child", { n: 1 }).within(HOUR_MS).catch(late)));
  await runs.drain();
  assert.equal((await runs.call("resume")).reject, undefined);
  assert.equal((await runs.status()).phase, "running");
  await runs.passHour();
  assert.equal((await runs.status()).result, "late");
});

scenario("a step may return nothing, and a class in rejects ends its retries", async () => {
  const runs = await started(async (w) => [
    typeof await w.step("a", () => undefined),
    await w.step("b", () => null),
    await w.step("c", () => undefined).within(HOUR_MS) === null,
    await w.options({ rejects: [Error] }).step("d", boom).catch((error: Error) => error.message),
  ]);
  assert.deepEqual((await runs.status()).result, ["undefined", null, true, "boom"]);
});

scenario("a helper may wrap w", async () => {
  const runs = await started((w) =>
    Promise.all([{ ...w }, new Proxy(w, {}), Object.create(w) as typeof w]
      .map(async (wrapped) => await wrapped.step("a", () => true) && +wrapped.now > 0)));
  assert.deepEqual((await runs.status()).result, [true, true, true]);
});
