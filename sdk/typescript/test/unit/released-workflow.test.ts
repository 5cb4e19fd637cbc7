// The released engine, which serves the runs that are ordinary actors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { App, attempt } from "troupe";
import { hash } from "#lib/workflow/code.js";
import {
  addScenarios, boom, calling, Flow, type Body, type Engine, type FlowStatus, type StepView,
} from "./scenarios.js";
import { item, Turns, type Result } from "./turns.js";

class Runs extends Turns implements Engine {
  static async started(body: Body, n = 0): Promise<Runs> {
    const runs = new Runs(new App("a").workflow(Flow, body));
    await runs.call("start", { n });
    return runs;
  }

  deploy(app: App): Promise<void> {
    return Promise.resolve(void (this.app = app));
  }

  passHour(): Promise<void> {
    this.nowMs += 3_600_000;
    return this.drain();
  }

  call(name: string, params = {}): Promise<Result> {
    return this.deliver({ type: "Flow", key: "r", item: item("call", name, params) });
  }

  /** After delivering all messages. */
  async status(key = "r"): Promise<FlowStatus> {
    await this.drain();
    return (await this.run("Flow", key, [item("query", "status")]))[0]!.value as never;
  }

  async steps(params = {}): Promise<{ next: number | null; steps: StepView[] }> {
    return (await this.run("Flow", "r", [item("query", "steps", params)]))[0]!.value as never;
  }
}

addScenarios((app) => Promise.resolve(new Runs(app)));

test("a run publishes its phases, and keeps only the timers that it needs", async () => {
  const runs = await Runs.started((w) => w.signal("go").within(5).then(() => w.signal("go")));
  assert.deepEqual((await runs.status()).waiting_for.map(({ due_ms }) => due_ms), [null, 1005]);
  await runs.call("go");
  assert.equal(runs.timers.length, 0);
  await runs.call("go");
  assert.deepEqual(runs.events,
    [{ phase: "running", error: "" }, { phase: "completed", error: "" }]);
  assert.deepEqual((await runs.deliver(runs.timers[0]!)).actions, [{ do: "destroy" }]);
});

test("a run is stuck beyond 1 MiB or 1,000 steps", async () => {
  const cases: [Body, RegExp][] = [
    [async (w) => Promise.all([1, 2].map(() => w.step("a", () => "x".repeat(600_000)))), /1 MiB/],
    [async (w) => Promise.all(Array.from({ length: 1001 }, () => w.sleep(1))), /1000 steps/],
  ];
  for (const [body, cause] of cases) {
    assert.match((await (await Runs.started(body)).status()).error, cause);
  }
});

test("concurrent branches replay alike in any order of arrival", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const runs = await Runs.started((w) => Promise.all([1, 2, 3].map(async (branch) => {
      let sum = 0;
      for (let i = 0; i < 3; i++) sum += await w.step(`${branch}-${i}`, () => branch);
      return sum;
    })));
    let random = seed;
    await runs.drain((count) => (random = (random * 48271) % 2147483647) % count);
    assert.deepEqual((await runs.status()).result, [3, 6, 9]);
  }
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

test("a feature of live runs makes the run stuck before its step starts", async () => {
  const bodies: Body[] = [
    async (w) => w.step("a", () => 1).undo(boom),
    async (w) => w.options({ atMostOnce: true }).step("a", () => 1),
    (w) => Promise.resolve(w.step("a", () => 1).cancel()),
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
    const text = await w.step("load", () => "x".repeat(200_000));
    return Promise.all(Array.from({ length: 10 }, () => w.step("a", () => text.length)));
  });
  for (let i = 0; i < 2; i++) await runs.deliver(runs.messages[0]!);
  assert.deepEqual(runs.messages.map((one) => one.item.name), ["run", "run", "run"]);
  assert.deepEqual((await runs.status()).result, Array(10).fill(200_000));
  assert.equal((await runs.steps()).steps[0]!.truncated, true);
});

test("a call whose result cannot be stored is uncertain", async () => {
  const runs = new Runs(calling({}, {}));
  await runs.call("start");
  await runs.deliver(runs.messages[1]!);
  runs.messages[1]!.item.value = 2n ** 64n;
  const { phase, error } = await runs.status();
  assert.equal(phase, "stuck");
  assert.match(error, /step 2 .* unknown outcome: its result cannot be stored/);
});

test("a journal that w.run recorded finishes through w.step", async () => {
  const pay = (cents: number) => [cents, attempt().key];
  const runs = new Runs(new App("a").workflow(Flow, async (w) =>
    [String(await w.step("reserve", boom)), await w.step("pay", pay, 5)]));
  const step = { kind: "effect", startedMs: 1 };
  const journal = JSON.stringify({
    id: "j", input: '{"n":0}', startedMs: 1, beganMs: 1, signals: [], waiting: [2], arrivals: 1,
    replayed: 1,
    steps: [
      { ...step, name: "reserve", end: { order: 1, timeMs: 1, state: "completed", text: "null" } },
      { ...step, name: "pay", isUnsent: true },
    ],
  });
  runs.states.set("Flow/r", { phase: "running", version: 1, error: "", journal });
  await runs.call("resume");
  assert.deepEqual((await runs.status()).result, ["null", [5, hash("j:2:pay")]]);
});

test("a step without retries is not repeated after a lost attempt", async () => {
  const runs = await Runs.started(async (w) => w.options({ retries: 0 }).step("a", () => 1));
  runs.messages[0]!.item.attempt = 2;
  assert.match((await runs.status()).error, /unknown outcome: attempt 1 timed out or was lost/);
});

test("in a version with live runs, its children are live runs", async () => {
  const runs = new Runs(new App("a").workflow(Flow, async (w) =>
    [await w.child(Flow, "first", {}), await w.child(Flow, "second", {})]));
  const sent = () => runs.messages.splice(0).map(({ key, item }) => [key, item.name]);
  runs.hasLiveRuns = true;
  await runs.call("start");
  const { tag } = runs.messages[0]!.item;
  assert.deepEqual(sent(), [["first", "troupe_run_child"]]);
  const response = { ...item("response", "troupe_run_child"), tag, value: 1 };
  await runs.deliver({ type: "Flow", key: "r", item: response });
  assert.deepEqual(sent(), [["second", "troupe_run_child"]]);
  await runs.call("cancel");
  assert.deepEqual(sent(), [["second", "troupe_run_cancel"]]);
});
