// Live runs on one real node, with the worker in this process. The conformance test has the
// scenarios that all languages share.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  actor, App, attempt, Reject, RunCancelled, StepFailed, StepUncertain, workflow,
  type WorkflowContext,
} from "troupe";
import { TestCluster } from "troupe/testing";
import * as z from "zod";
import { recorder } from "../unit/turns.js";
import { useEarlierRule } from "./earlier-rule.js";

const parts = {
  input: z.object({ n: z.int().min(0).default(0), id: z.string().default(randomUUID) }),
  result: z.unknown(),
  signals: { go: z.object({ text: z.string().max(9).default("") }) },
};
const Flow = workflow("Flow", parts);
const Stored = workflow("Stored", parts);
const Stock = actor("Stock", {
  state: z.object({ taken: z.int() }),
  api: { take: { params: z.object({ count: z.int() }), result: z.int() } },
});
type Body = (w: WorkflowContext<typeof parts>, input: z.output<typeof parts.input>) => unknown;

const HOUR_MS = 3_600_000;
const noRetry = { retries: 0 };
const boom = (): never => {
  throw new Error("boom");
};
const decline = (): never => {
  throw new Reject("no");
};

test("live runs", async (t) => {
  const cluster = await TestCluster.start({ nodes: 1 });
  const client = cluster.client("flows", { timeoutMs: 30_000 });
  const log: string[] = [];
  /** By the run's key, which a child extends after a dot. */
  const bodies = new Map<string, Body>();
  const dispatch = async (...[w, input]: Parameters<Body>) =>
    await bodies.get(w.key.split(".")[0]!)!(w, input);
  useEarlierRule(t, "interrupt", Stored);
  const app = new App("flows")
    .actor(Stock, { take: (c, { count }) => (c.state.taken += count) })
    .workflow(Flow, dispatch)
    .workflow(Stored, dispatch);
  const serve = () => app.start({ endpoints: cluster.endpoints, token: "", logger: recorder(log) });
  let worker = await serve();
  t.after(() => worker.stop().finally(() => cluster.stop()));

  /** The next worker must replay every run. */
  async function replaceWorker(): Promise<void> {
    await worker.stop();
    worker = await serve();
  }

  function prepare(body: Body, type = Flow) {
    const run = client.workflow(type, String(bodies.size));
    bodies.set(run.key, body);
    return Object.assign(run, {
      settled: () => run.waitUntil("status", ({ phase }) => phase !== "running"),
      /** Unlike `result`, it also returns the error of a stuck run. */
      outcome: async () => {
        const { phase, error } = await run.waitUntil("status", (now) => now.phase !== "running");
        return phase === "stuck" ? error : run.result();
      },
      reached: (count: number) => run.waitUntil("status", ({ steps }) => steps >= count),
      states: async () => (await run.call("steps")).steps.map(({ state }) => state),
      logged: () => log.filter((line) => line.includes(`${type.name} "${run.key}"`)).join("\n"),
      /** Like a client without the SDK, which checks no rule and makes no default. */
      post: (name: string, params: object) =>
        fetch(`${cluster.endpoints[0]}/actors/v1/flows/${type.name}/${run.key}/${name}`,
          { method: "POST", body: JSON.stringify(params) }).then((response) => response.text()),
    });
  }

  async function start(body: Body, type = Flow) {
    const run = prepare(body, type);
    await run.start({});
    return run;
  }

  const resultOf = async (body: Body) => (await start(body)).outcome();

  await t.test("a replay repeats no step, log line or finally block", async () => {
    const ran: unknown[] = [];
    const run = await start(async (w) => {
      try {
        w.log("first");
        const random = w.random();
        const seen = await w.step("a", () => (ran.push("a", w.random() === random), random));
        w.log("second");
        const next = w.random();
        await w.step("b", () => void ran.push(next));
        await w.signal("go");
        w.log("third");
        return [seen === random, ran.includes(next)];
      } finally {
        ran.push("finally");
      }
    });
    await run.reached(3);
    await replaceWorker();
    await run.signal("go", {});
    assert.deepEqual(await run.outcome(), [true, true]);
    assert.deepEqual(ran.filter((one) => typeof one !== "number"), ["a", false, "finally"]);
    assert.deepEqual(run.logged().match(/\w+$/gm), ["first", "second", "third"]);
  });

  await t.test("the function gets a copy of a step's result", async () => {
    const own = { a: 1 };
    assert.equal(await resultOf(async (w) => (await w.step("a", () => own)) === own), false);
  });

  await t.test("the combinators of Promise, catch and finally work on steps", async () => {
    const result = await resultOf(async (w) => {
      const steps = [w.step("a", decline), w.step("b", () => 2)];
      const seen: unknown[] = [];
      seen.push((await Promise.allSettled(steps)).map(({ status }) => status));
      seen.push(await Promise.any([w.step("c", decline), w.signal("go"), w.step("d", () => 4)]));
      seen.push(await w.step("e", decline).catch((error) => error instanceof StepFailed));
      seen.push(await w.step("f", () => 6).finally(() => seen.push("finally")));
      return [...seen, await w.race([w.sleep(HOUR_MS), w.step("g", decline)])];
    });
    assert.deepEqual(result, [["rejected", "fulfilled"], 4, true, "finally", 6, 1]);
    await assert.rejects(resultOf((w) => Promise.any([w.step("a", decline)])), { message: "no" });
  });

  await t.test("a signal that loses a race takes nothing, and can be awaited again", async () => {
    const run = await start(async (w) => {
      const first = w.signal("go");
      await Promise.race([first, (async () => w.sleep(1))()]);
      await w.signal("go").within(1).catch(() => null);
      return [await w.signal("go"), await first];
    });
    await run.reached(5);
    await run.signal("go", { text: "a" });
    await run.reached(6);
    await replaceWorker();
    await run.signal("go", { text: "b" });
    assert.deepEqual(await run.outcome(), [{ text: "a" }, { text: "b" }]);
    assert.deepEqual(await run.states(),
      ["abandoned", "completed", "abandoned", "completed", "completed", "completed"]);
    assert.equal(run.logged(), "");
  });

  await t.test("a mistake makes the run stuck, with the user's line", async (t) => {
    // The test runner would take the workflows' rejections for its own.
    const listeners = process.listeners("unhandledRejection")
      .filter((one) => one.name !== "report");
    for (const one of listeners) process.off("unhandledRejection", one);
    t.after(() => listeners.forEach((one) => process.on("unhandledRejection", one)));
    const cases: [Body, RegExp][] = [
      [() => sleep(1), /not a step/],
      [(w) => Promise.all([sleep(1).then(() => w.sleep(1)), w.step("a", () => sleep(50))]),
        /not a/],
      [async (w) => [w.step("a", () => 1).then(boom), await w.sleep(HOUR_MS)], /boom/],
      [async (w) => void await w.sleep(1).then(() => void Promise.resolve().then(boom)), /boom/],
      [(w) => w.child(workflow("Other", {}), "a", {}), /no type Other/],
      [(w) => w.sleep(NaN), /milliseconds/],
      [(w) => w.sleep(1).undo(boom), /nothing to undo/],
      [(w) => w.options({ retry: 1 } as object).step("a", () => 1), /"retry" is unknown/],
      [(w) => w.options({ limit: { name: "a", max: 0 } }).step("a", () => 1), /max must be/],
      [(w) => w.options(noRetry).step("a", async () => (await sleep(1), w.sleep(1))),
        /cannot start/],
    ];
    await Promise.all(cases.map(async ([body, cause]) => {
      const { phase, error } = await (await start(body)).settled();
      assert.equal(phase, "stuck");
      assert.match(error, cause);
      assert.match(error, /\(workflow\.test\.ts:\d+\)$/m);
    }));

    const run = await start(async (w) => {
      const [early, never] = ["a", "b"].map(async (name) => w.step(name, decline));
      void [never, w.signal("go").then(boom)];
      await w.step("c", () => 1);
      return early?.catch(() => "caught");
    });
    assert.equal(await run.outcome(), "caught");
    assert.equal(run.logged().match(/without awaiting a branch that failed: no/g)?.length, 1);

    const stored = await start(async (w) => {
      const early = w.step("a", () => 1).then(boom);
      await w.step("b", () => 1).then(() => w.sleep(1));
      return early.catch(() => "caught");
    }, Stored);
    assert.equal(await stored.outcome(), "caught");
  });

  await t.test("a result that the code cannot read is kept until it can", async () => {
    let result: z.ZodType = z.object({ cents: z.int() });
    let attempts = 0;
    const run = await start(async (w) => [
      await w.options({ result }).step("a", () => ({ cents: 500 * ++attempts })),
      await w.signal("go"),
    ][0]);
    await run.reached(2);
    result = z.object({ amount: z.int().default(0) });
    await replaceWorker();
    await run.signal("go", {});
    assert.match((await run.settled()).error, /step 1 .* cannot be read: .*cents: was recorded/);
    result = z.object({ cents: z.int(), note: z.string().default("") });
    await run.resume();
    assert.deepEqual(await run.outcome(), { cents: 500, note: "" });
  });

  await t.test("a client's values are checked, and their defaults are made once", async () => {
    const invalid = prepare(boom);
    await worker.stop();  // It would have the node reject them.
    await invalid.post("start", { n: -1 });
    worker = await serve();
    await assert.rejects(invalid.outcome(), /the input is invalid: Flow.start.n/);
    const run = prepare(async (w, { id }) =>
      [await w.step("a", () => id) === id, await w.signal("go")]);
    await run.post("start", {});
    await run.reached(2);
    await worker.stop();
    for (const text of ["far too long", "short"]) await run.post("go", { text });
    worker = await serve();
    assert.deepEqual(await run.outcome(), [true, { text: "short" }]);
    assert.match(run.logged(), /dropped an invalid signal/);
  });

  await t.test("resume does not repeat an effect that the run has compensated", async () => {
    let attempts = 0;
    const run = await start((w) => w.options(noRetry).step("pay", () => (attempts++, boom()))
      .catch(async (error: Error) => {
        if (error instanceof StepUncertain) await w.step("refund", () => 1);
        throw error;
      }));
    await run.settled();
    await run.resume();
    assert.deepEqual([(await run.settled()).phase, attempts], ["stuck", 1]);
  });

  await t.test("a restart waits for effects, and keeps queued signals", async () => {
    const ran: number[] = [];
    const run = await start(async (w, { n }) => {
      if (n === 2) return w.signal("go");
      w.step("a", () => ran.push(n));
      return w.restart({ n: n + 1 });
    });
    await run.signal("go", { text: "a" });
    assert.deepEqual([await run.outcome(), ran], [{ text: "a" }, [0, 1]]);
  });

  await t.test("a stored run's interruption waits for an effect, and ends one wait", async () => {
    const gate = new EventEmitter();
    const started = once(gate, "started");
    const run = await start(async (w) => {
      const isAborted = await w.step("a", async () => {
        gate.emit("started");
        await once(gate, "open");
        return attempt().signal.aborted;
      });
      await w.shielded(() => w.sleep(1));
      const isCancelled = await w.signal("go")
        .catch((error) => error instanceof RunCancelled && error instanceof StepFailed);
      return [isAborted, isCancelled, await w.signal("go")];
    }, Stored);
    await started;
    await run.signal("go", { text: "early" });
    await run.cancel();
    gate.emit("open");
    assert.deepEqual(await run.outcome(), [false, true, { text: "early" }]);
  });

  await t.test("after a stop, outcomes in flight come first, and nothing else starts", async () => {
    const gate = new EventEmitter();
    const started = once(gate, "started");
    let seenAtEnd: unknown[] = [];
    const run = await start(async (w) => {
      const seen: unknown[] = [];
      const note = (step: PromiseLike<unknown>) => step.then(
        (value) => seen.push(value), (error) => seen.push(error instanceof RunCancelled));
      await Promise.all([note(w.sleep(HOUR_MS)), note(w.step("a", () => {
        gate.emit("started");
        return once(attempt().signal, "abort").then(() => "done");
      }))]);
      await note(w.call(Stock, w.key, "take", { count: 1 }));
      assert.throws(() => w.send(Stock, w.key, "take", { count: 1 }), RunCancelled);
      assert.throws(() => void w.restart({}), RunCancelled);
      seenAtEnd = seen;
    });
    await started;
    await run.cancel();
    await assert.rejects(run.outcome(), { message: "the run was cancelled" });
    assert.deepEqual(seenAtEnd, ["done", true, true]);
    assert.deepEqual(await run.states(), ["abandoned", "completed"]);
  });

  await t.test("undo steps get the key, result and arguments of their steps", async () => {
    const keys = new Map<string, string>();
    const undone: unknown[] = [];
    const run = await start(async (w) => {
      await w.call(Stock, w.key, "take", { count: 5 }).undo(Stock, w.key, "take", { count: -5 });
      let name = "";
      for (const action of [() => "made", boom, decline]) {
        name += "x";
        await w.options(noRetry).step(name, () => (keys.set(attempt().key, name), action()))
          .undo((as) => undone.push([as, keys.get(attempt().undoneKey), attempt().result]), name)
          .catch((error) => error instanceof StepUncertain || decline());
      }
    });
    await assert.rejects(run.outcome(), { message: "no" });
    assert.deepEqual(undone, [["xx", "xx", undefined], ["x", "x", "made"]]);
    assert.equal(await client.ref(Stock, run.key).call("take", { count: 0 }), 0);
  });

  await t.test("an uncertain undo step makes the run stuck, and resume repeats it", async () => {
    let attempts = 0;
    const run = await start(async (w) => {
      await w.step("a", () => 1).undoOptions(noRetry).undo(() => ++attempts > 1 || boom());
      decline();
    });
    assert.match((await run.settled()).error, /^step 3 \(effect undo a\) has not succeeded/);
    await run.resume();
    await assert.rejects(run.outcome(), { message: "no" });
    assert.equal(attempts, 2);
  });

  await t.test("a cancelled step that completes unread becomes a dead letter", async () => {
    const attempts = new EventEmitter();
    const begun = once(attempts, "begun");
    const run = await start(async (w) => {
      const step = w.step("book", async () => {
        attempts.emit("begun");
        await once(attempt().signal, "abort");
      });
      await w.signal("go");
      step.cancel();
      return 0;
    });
    await begun;
    await run.signal("go", {});
    assert.equal(await run.outcome(), 0);
    const letters = await fetch(`${cluster.endpoints[0]}/admin/v1/apps/flows/dead-letters`);
    assert.match(await letters.text(), /effect book\) was cancelled but has completed/);
  });

  await t.test("a watcher gets what an attempt publishes", async () => {
    const run = prepare((w) => w.step("a", () => attempt().publish({ at: new Date(5) })));
    const { cursor } = await run.read("status");
    await run.start({});
    const seen = [];
    for await (const { value: { phase, step, attempt, data } } of run.watch({ cursor })) {
      if (phase === "completed") break;
      if (step) seen.push([step, attempt, data]);
    }
    assert.deepEqual(seen, [[1, 1, { at: new Date(5) }]]);
  });

  await t.test("a worker with keepRuns serves the runs of its version", async (t) => {
    const serveVersion = async (version: number) => {
      const one = await new App("kept", { version })
        .workflow(Flow, async (w) => (await w.signal("go"), w.step("a", () => version)))
        .start({ endpoints: cluster.endpoints, token: "", logger: recorder(log), keepRuns: true });
      t.after(() => one.stop());
    };
    const kept = cluster.client("kept", { timeoutMs: 30_000 });
    const run = kept.workflow(Flow, "old");
    await serveVersion(1);
    await run.start({});
    await serveVersion(2);
    // A run that starts with version 2 shows that it has become active.
    for (let i = 0, version = 1; version < 2; i++) {
      await kept.workflow(Flow, String(i)).start({});
      ({ version } = await kept.workflow(Flow, String(i)).status());
    }
    await run.signal("go", {});
    assert.equal(await run.result({ timeoutMs: 30_000 }), 1);
  });

  await t.test("a stopping worker reports its attempt, and starts no other", async () => {
    const gate = new EventEmitter();
    const started = once(gate, "started");
    const ran: string[] = [];
    const run = await start(async (w) => {
      await w.step("a", () => (ran.push("a"), gate.emit("started"), once(gate, "open")));
      await w.step("b", () => ran.push("b"));
    });
    await started;
    const stopped = worker.stop();
    gate.emit("open");
    await stopped;
    assert.deepEqual([ran, await run.states()], [["a"], ["completed", "pending"]]);
    worker = await serve();
    await run.outcome();
    assert.deepEqual(ran, ["a", "b"]);
  });
});
