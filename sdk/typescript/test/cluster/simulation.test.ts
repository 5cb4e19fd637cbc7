// The simulation. TROUPE_SIMULATOR names its program, which is otherwise beside TROUPED.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID, randomUUIDv7 } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { runInThisContext } from "node:vm";
import { actor, App, attempt, Reject, workflow, type Client, type WorkflowContext } from "troupe";
import { Simulation, TestCluster, type SimulationOptions } from "troupe/testing";
import * as z from "zod";
import { findSimulator } from "#lib/testing/server.js";
import * as trips from "../examples/trips.js";
import { app as bank } from "./bank-app.js";
import { Account, Transfer } from "./bank.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const Flow = workflow("Flow", { result: z.unknown(), signals: { go: z.object({}) } });
const Job = actor("Job", {
  state: z.object({ runs: z.int(), at: z.date().optional() }),
  event: z.int(),
  api: {
    repeat: { params: z.object({ ms: z.int() }) },
    run: { params: z.object({ id: z.string().default(() => randomUUID()) }) },
    check: {},
  },
  queries: { runs: { result: z.int() } },
});
type Body = (w: WorkflowContext<typeof Flow.parts>) => PromiseLike<unknown>;

function appOf(body: Body, version = 1): App {
  return new App("flows", { version }).workflow(Flow, async (w) => body(w)).actor(Job, {
    repeat: (c, { ms }) => c.setTimer("next", { everyMs: ms }, "run"),
    run(c) {
      c.state.at = new Date();
      c.publish(++c.state.runs);
    },
    check: () => assert.equal(1, 2),
    runs: (c) => c.state.runs,
  });
}

async function simulate(t: TestContext, body: Body, options?: SimulationOptions) {
  const sim = await Simulation.start(appOf(body), { nodes: 1, ...options });
  t.after(() => sim.close());
  const run = sim.client.workflow(Flow, "r");
  return { sim, run, outcome: () => run.start({}).then(() => run.result()) };
}

test("an unapproved trip is undone after the worker and the leader are killed", async (t) => {
  const sim = await Simulation.start(trips.app);
  t.after(() => sim.close());
  const run = sim.client.workflow(trips.Trip, "t1");
  await run.start({ guest: "Ann", cents: 250_000 });
  await sim.until(() => trips.agency.held.size === 2);
  sim.killWorker();
  const killed = await sim.killLeader();
  const before = sim.now;
  await sim.advance(49 * HOUR_MS, { settle: false });
  assert.ok(Math.abs(+sim.now - +before - 49 * HOUR_MS) <= 1);
  assert.notEqual(await sim.leader(), killed);
  await assert.rejects(run.result(), { code: "refused", message: "not approved" });
  assert.equal(trips.agency.held.size, 0);
});

test("waiting for a result, an event or a query lets days pass, up to its timeout", async (t) => {
  const { sim, run } = await simulate(t, async (w) => (await w.sleep(3 * DAY_MS), +w.now));
  const days = () => Math.round((+sim.now - Date.UTC(2030, 0)) / DAY_MS);
  await run.start({});
  await assert.rejects(run.result({ timeoutMs: DAY_MS }), { code: "read_timed_out" });
  assert.equal(days(), 1);
  await run.result();
  assert.equal(days(), 3);
  const job = sim.client.ref(Job, "j");
  await job.call("repeat", { ms: DAY_MS });
  for await (const { value } of job.watch()) if (value === 2) break;
  await job.waitUntil("runs", (runs) => runs === 3, {}, { timeoutMs: 9 * DAY_MS });
  const { runs, at } = await sim.state(Job, "j");
  assert.deepEqual([runs, days(), at?.getUTCDate()], [3, 6, 7]);
  assert.deepEqual([...(await sim.actors(Job)).keys()], ["j"]);
  assert.equal((await sim.state(Job, "other")).runs, 0);
  await job.call("repeat", { ms: HOUR_MS });
  await sim.advance(HOUR_MS);
  assert.equal((await sim.state(Job, "j")).runs, 4);
  assert.ok(Math.abs(+new Date() - performance.timeOrigin) < DAY_MS);
  assert.equal(new Date().constructor, Date);
});

test("a wait that cannot end fails with the reason, and the simulation goes on", async (t) => {
  let isBroken = true;
  const { sim, run } = await simulate(t, async (w) => {
    await w.signal("go");
    if (isBroken) throw new Error("boom");
  }, { busyMsMax: 300_000 });
  await assert.rejects(run.result(), /nothing left to do.*has not started/s);
  await run.start({});
  await assert.rejects(run.result(), /result of Flow\/r.*nothing left to do.*for: signal go/s);
  await sim.client.ref(Job, "j").call("repeat", { ms: DAY_MS });
  await assert.rejects(run.result(), /repeats for ever.*signal go/s);
  await run.signal("go", {});
  await assert.rejects(run.result(), /is stuck: Error: boom \(simulation\.test\.ts:\d+\)/);
  isBroken = false;
  await run.resume();
  await run.result();
});

test("a step can be replaced, failed and repeated", async (t) => {
  const keys: string[] = [];
  const { sim, outcome } = await simulate(t, async (w) => [
    await w.step("replaced", () => assert.fail()),
    await w.step("flaky", () => attempt().number),
    await w.step("twice", () => keys.push(attempt().key)),
    await w.step("declined", () => assert.fail()).catch((error: Error) => error.name),
  ]);
  sim.stub("replaced", async ({ run }) => (await sim.sleep(20_000), run));
  sim.failStep("flaky", { error: new Error("down"), times: 2 });
  sim.repeatStep("twice");
  sim.failStep("declined");
  assert.deepEqual(await outcome(), ["r", 3, 2, "StepFailed"]);
  assert.equal(keys[0], keys[1]);
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  sim.failStep("decilned");
  sim.repeatStep("twcie");
  await sim.close();
  assert.match(String(mock.calls[0]?.arguments[0]), /no step named decilned, twcie, so/);
});

test("a worker that wakes from a pause aborts its attempt", async (t) => {
  const signals: AbortSignal[] = [];
  const { sim, run } = await simulate(t, (w) => w.step("a", () => {
    const { number, signal } = attempt();
    signals.push(signal);
    return number > 1 ? "second" : once(signal, "abort").then(String);
  }));
  await run.start({});
  await sim.until(() => signals.length > 0);
  const paused = sim.pauseWorker();
  await sim.startWorker();
  assert.equal(await run.result(), "second");
  await sim.advance(1000);
  paused.resume();
  await sim.advance(0, { settle: false });
  assert.match(String(signals[0]?.reason), /was paused/);
});

test("an old worker keeps its runs beside a new version, until it stops", async (t) => {
  const body = (version: number): Body => async (w) => (await w.signal("go"), version);
  const { sim, run } = await simulate(t, body(1));
  const old = await sim.startWorker(undefined, { keepRuns: true });
  const other = sim.client.workflow(Flow, "other");
  for (const one of [run, other]) await one.start({});
  await sim.startWorker(appOf(body(2), 2));
  await sim.client.workflow(Flow, "new").start({});
  assert.equal((await sim.client.workflow(Flow, "new").status()).version, 2);
  await sim.advance(5000);
  assert.deepEqual(sim.workers.map(({ version }) => version), [1, 2]);
  await run.signal("go", {});
  assert.equal(await run.result(), 1);
  await old.stop();
  await other.signal("go", {});
  assert.equal(await other.result(), 2);
});

test("after going back, a running step finishes and no other begins", async (t) => {
  const ended: string[] = [];
  const body: Body = async (w) => {
    for (const name of "ab") await w.step(name, () => sim.sleep(5000).then(() => ended.push(name)));
  };
  const { sim, run } = await simulate(t, body);
  const { world } = sim;
  const activate = (version: number) => world.wait({}, () => new Promise((done) => {
    const target = `/admin/v1/apps/flows/activate?version=${version}`;
    world.request(world.test, { node: 1, method: "POST", target, headers: {} }, done);
  }));
  await sim.startWorker(undefined, { keepRuns: true });
  await sim.startWorker(appOf(body, 2));
  await run.start({});
  await sim.advance(1000, { settle: false });
  await activate(1);
  await sim.advance(60_000);
  assert.deepEqual(ended, ["a"]);
  await activate(2);
  await run.result();
  assert.deepEqual(ended, ["a", "b"]);
});

test("simulations with one seed have one history, also side by side", async (t) => {
  const historyOf = async (seed: number) => {
    const history: unknown[] = [];
    const { sim, outcome } = await simulate(t, (w) => Promise.all([1, 2, 3].map(async (n) => {
      await w.sleep(w.random() * 1000);
      await w.step("a", async () => {
        if (history.push([n, attempt().key, Date.now()]) === 2) sim.killWorker();
        await sleep(Math.random() * 5);
      });
    })), { seed, nodes: 3 });
    await outcome();
    return history;
  };
  const [first, second, other] = await Promise.all([7, 7, 8].map(historyOf));
  assert.deepEqual(first, second);
  assert.notDeepEqual(first, other);
});

test("virtual time waits for real I/O, but not for a long real timer", async (t) => {
  const ended = new AbortController();
  t.after(() => ended.abort());
  const { outcome: sleeping } = await simulate(t,
    (w) => w.step("a", () => sleep(HOUR_MS, undefined, ended)), { ioTimeoutMs: 60_000 });
  await assert.rejects(sleeping(), /step a .* real timer of 3600000 ms.*simulation\.test\.ts:\d+/);
  const server = createServer((_, response) => setTimeout(() => response.end("ok"), 60));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => (server.closeAllConnections(), server.close()));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const get = async () => (await fetch(url)).text();
  const once1ms = { timeoutMs: 1, atMostOnce: true };
  const { outcome } = await simulate(t,
    async (w) => [await w.options(once1ms).step("a", get), await w.options(once1ms).step("b", get)],
    { ioTimeoutMs: 60_000 });
  assert.deepEqual(await outcome(), ["ok", "ok"]);
});

test("the time at a breakpoint does not count as a wait for real I/O", async (t) => {
  const { outcome } = await simulate(t, (w) => w.step("a", async () => {
    await sleep(1);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
    return sleep(10, "ok");
  }), { ioTimeoutMs: 300 });
  assert.equal(await outcome(), "ok");
});

test("a failed assertion in a handler or stub fails the test", async (t) => {
  const first = await simulate(t, (w) => w.step("a", () => 1));
  first.sim.stub("a", () => assert.fail("wrong amount"));
  await assert.rejects(first.outcome(), { name: "AssertionError", message: "wrong amount" });
  const second = await simulate(t, () => Promise.resolve());
  await assert.rejects(second.sim.client.ref(Job, "j").call("check"), { name: "AssertionError" });
});

test("a function that a replay would not repeat fails the test with its line", async (t) => {
  const library = runInThisContext("() => Date.now()", "node_modules/a.js") as () => number;
  const append = (list: number[]) => list.push(1);
  let executions = 0;
  const cases: [Body, RegExp][] = [
    [async (w) => w.sleep(Date.now() > 0 ? 1 : 2), /calls Date.now\(\) outside a step/],
    [async (w) => [await w.sleep(1), new Date().getDay() > 9], /calls new Date\(\)/],
    [async (w) => w.sleep(Math.random() < 2 ? 1 : 2), /calls Math.random\(\)/],
    [(w) => w.step(randomUUID(), () => 1), /calls randomUUID\(\)/],
    [(w) => w.step(randomUUIDv7(), () => 1), /calls randomUUIDv7\(\)/],
    [(w) => ((at) => w.step("a", () => at))(library()), /at is \d+, but.*It reaches Date/],
    [(w) => w.sleep(++executions).then(), /step 1 \(sleep\) now has other arguments/],
    [async (w) => {
      const list: number[] = [];
      await w.step("a", () => append(list));
      await w.step("b", () => list.length);
    }, /for the step b, list is \[ 1 \], but \[\] in the replay/],
  ];
  for (const [body, cause] of cases) {
    const { outcome } = await simulate(t, body);
    await assert.rejects(outcome(), ({ message }: Error) =>
      cause.test(message) && /simulation\.test\.ts:\d+/.test(message));
  }
});

test("logging, defaults and a branch that fails early are no mistakes", async (t) => {
  const logger = { info: (line: string) => line };
  const { outcome } = await simulate(t, async (w) => {
    logger.info(`${new Date().toISOString()} (${Math.round(Date.now() / 1000)})`);
    console.log();
    const early = (async () => w.step("a", () => Promise.reject(new Reject("no"))))();
    await w.call(Job, "j", "run");
    await w.sleep(HOUR_MS);
    return early.catch(() => "caught");
  });
  assert.equal(await outcome(), "caught");
});

test("a long run is not begun again for each step", async (t) => {
  let executions = 0;
  const { outcome } = await simulate(t, async (w) => {
    executions++;
    for (let i = 0; i < 100; i++) await w.step("a", () => i);
  });
  await outcome();
  assert.ok(executions > 10 && executions < 30, `${executions} executions`);
});

test("a missing simulator is reported, and a forgotten close keeps no process alive", async () => {
  await assert.rejects(Simulation.start(trips.app, { simulator: "./none" }), /TROUPE_SIMULATOR/);
  const script = `import { Simulation } from "troupe/testing";
    import { app } from "${new URL("../examples/trips.js", import.meta.url).href}";
    await Simulation.start(app, { nodes: 1 });`;
  await promisify(execFile)(process.execPath, ["--input-type=module", "-e", script],
    { cwd: new URL(".", import.meta.url) });
});

test("the simulator has time to remove its files", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "troupe-"));
  t.after(() => rm(folder, { recursive: true }));
  const simulator = join(folder, "simulator");
  await writeFile(simulator, `#!/bin/sh\n"${findSimulator()}" && rm "$0"`, { mode: 0o700 });
  await (await Simulation.start(trips.app, { nodes: 1, simulator })).close();
  assert.deepEqual(await readdir(folder), []);
});

test("a scenario has the same results in a simulation and on real processes", async (t) => {
  async function scenario(client: Client, replaceWorker: () => Promise<unknown>) {
    const [account, run] = [client.ref(Account, "a"), client.workflow(Transfer, "t")];
    const seen: unknown[] = [];
    const note = (call: Promise<unknown>) => call.then(
      (value) => seen.push(value), ({ code, message }) => seen.push([code, message]));
    const { cursor } = await account.read("balance");
    for (const cents of [5n, 5n, 6n]) {
      await note(account.call("deposit", { cents }, { idempotencyKey: "k" }));
    }
    await note(account.call("deposit", { cents: -9n }));
    await run.start({ from: "a", to: "b", cents: 3n });
    await note(run.start({ from: "a", to: "b", cents: 4n }));
    await run.waitUntil("status", ({ steps }) => steps === 2);
    await replaceWorker();
    await run.signal("approve", { by: "Ann" });
    await note(run.result());
    await note(run.cancel());
    seen.push((await run.call("steps")).steps.map((one) => [one.name, one.state, one.result]));
    for await (const { value } of account.watch({ cursor })) {
      if (seen.push(value) && value.cents === 2n) break;
    }
    for await (const key of client.keys(Account)) seen.push(key);
    return seen;
  }
  const sim = await Simulation.start(bank);
  t.after(() => sim.close());
  const cluster = await TestCluster.start({ nodes: 1 });
  t.after(() => cluster.stop());
  const worker = await cluster.startWorker(new URL("app.js", import.meta.url));
  const simulated = await scenario(sim.client, () => Promise.resolve(sim.killWorker()));
  assert.ok(simulated.includes("approved by Ann"));
  const client = cluster.client("bank", { timeoutMs: 30_000 });
  assert.deepEqual(await scenario(client, () => worker.restart()), simulated);
});

test("batched calls take effect once while each node is killed", async (t) => {
  const Counter = actor("Counter", {
    state: z.object({ total: z.int() }),
    api: { add: { result: z.int() } },
  });
  const app = new App("counting", { shards: 4 }).actor(Counter, { add: (c) => ++c.state.total });
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  for (const total of [1, 2, 3]) {
    const calls =
      Array.from({ length: 40 }, (_, key) => sim.client.ref(Counter, `k${key}`).call("add"));
    await Promise.race(calls);
    await sim.killNode(total);
    assert.deepEqual(await Promise.all(calls), calls.map(() => total));
    await sim.startNode(total);
  }
});
