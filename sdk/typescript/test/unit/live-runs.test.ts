// The owner's side of the protocol for live runs, with turns that a real node rarely sends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as immediate } from "node:timers/promises";
import { App, Reject, workflow, type WorkflowContext } from "troupe";
import * as z from "zod";
import type { RunTurn } from "#lib/worker/protocol.js";
import { driver } from "#lib/workflow/live/driver.js";
import { LiveRuns } from "#lib/workflow/live/runs.js";
import { recorder } from "./turns.js";

const Flow = workflow("Flow", { result: z.unknown() });
type Body = (w: WorkflowContext<typeof Flow.parts>) => Promise<unknown>;
type Fields = Record<string, unknown>;
interface Append {
  records?: Fields[];
  release?: boolean;
  more?: boolean;
  keeps_version?: boolean;
}

const START = { kind: "start", input: {} };
const effect = (step: number, name: string) => ({ kind: "step", step, do: "effect", name });
const done = (step: number) => [
  { kind: "result", step, state: "completed", text: "1" }, { kind: "deliver", step },
];
const kinds = (append?: Append) => append?.records?.map(({ kind }) => kind);

class Owner {
  capacity = 100;
  readonly runs = new LiveRuns({
    log: recorder([]),
    schedule() {},
    blame() {},
    finish: (_, append) => (this.#append = JSON.parse(append) as Append),
  });
  readonly #code;
  #append: Append | undefined;
  #records = 0;

  constructor(body: Body) {
    const app = new App("a").workflow(Flow, body, { cancellation: "stop" });
    this.#code = app.program().types.get("Flow")!.workflow!;
  }

  /** Returns the append that finishes it. */
  turn(appends: number, given: Fields[] = [], more: Partial<RunTurn["run"]> = {}) {
    const records = given.map((one) => ({ kind: "", number: ++this.#records, time_ms: 1, ...one }));
    const run = { owner: "o", appends, records, position: "p", seed: "s", version: 2, ...more };
    this.runs.accept({ id: "t", type: "Flow", key: "r", now_ms: 1, run }, this.#code, true);
    return this.flush();
  }

  async flush(): Promise<Append | undefined> {
    do await immediate(); while (!driver.isIdle);
    this.runs.flush(this.capacity, false);
    const append = this.#append;
    this.#append = undefined;
    return append;
  }
}

test("an attempt runs only once its append is confirmed, and a lost one is repeated", async () => {
  let attempts = 0;
  const owner = new Owner(async (w) => w.run("a", () => ++attempts));
  await owner.turn(0, [START]);
  const last = await owner.turn(1);
  assert.deepEqual(kinds(last), ["result", "deliver", "end"]);
  assert.deepEqual(await owner.turn(1), last);
  assert.deepEqual(kinds(await owner.turn(0, [START])), ["options", "step", "attempt"]);
  assert.deepEqual(await owner.turn(1, [], { owner: "other" }), { release: true });
  assert.deepEqual([attempts, owner.runs.attempts], [1, 0]);
});

test("an attempt that is confirmed together with a cancellation does not run", async () => {
  const owner = new Owner(async (w) => w.run("a", () => assert.fail()).undo(() => assert.fail()));
  await owner.turn(0, [START]);
  const { records = [] } = (await owner.turn(1, [{ kind: "cancel" }]))!;
  assert.equal(records.find(({ kind }) => kind === "result")?.state, "abandoned");
  assert.equal(records.at(-1)?.error, "the run was cancelled");
});

test("an undo action that reads its step's variable is told where the result is", async () => {
  const owner = new Owner(async (w) => {
    const id: number = await w.run("a", () => 1).undo(() => id);
    throw new Reject("no");
  });
  await owner.turn(0, [START]);
  await owner.turn(1);
  const failure = (await owner.turn(2))?.records?.find(({ kind }) => kind === "failure");
  assert.match(String(failure?.error), /'id' before initialization.*undo\(\(\{ result \}\)/);
});

test("attempts are appended only for free capacity, and a starved run is released", async () => {
  const owner = new Owner((w) => Promise.all([1, 2, 3].map(() => w.run("a", () => 1))));
  owner.capacity = 2;
  assert.equal(kinds(await owner.turn(0, [START]))?.filter((one) => one === "attempt").length, 2);
  owner.capacity = 0;
  assert.deepEqual(kinds(await owner.turn(1)), ["result", "result", "deliver", "deliver"]);
  assert.equal(await owner.turn(2), undefined);
  for (let i = 0; i < 20; i++) owner.runs.tick();
  assert.equal((await owner.flush())?.release, true);
});

test("many records are sent in several appends, and an idle run is dropped", async () => {
  const owner = new Owner((w) => Promise.all(Array.from({ length: 1500 }, () => w.sleep(1))));
  const [first, second] = [await owner.turn(0, [START]), await owner.turn(1)];
  assert.deepEqual([first?.records?.length, first?.more], [999, true]);
  assert.deepEqual([second?.records?.length, second?.more], [502, undefined]);
  for (let i = 0; i < 41; i++) owner.runs.tick();
  assert.deepEqual(await owner.turn(2), { release: true });
});

test("a journal in several turns is replayed once, with the version that fits", async () => {
  const versions: number[] = [];
  const owner = new Owner(async (w) => {
    versions.push(w.version);
    return w.run(w.version < 2 ? "old" : "new", () => 2);
  });
  const first = await owner.turn(0, [START, effect(1, "old")], { more: true, earlier_version: 1 });
  assert.deepEqual([kinds(first), versions], [[], []]);
  const second = await owner.turn(1, done(1));
  assert.deepEqual(second?.records, [{ kind: "end", phase: "completed", value: 1 }]);
  assert.deepEqual([second.keeps_version, versions], [true, [2, 1]]);
});

test("a divergence appends nothing but the end", async () => {
  const owner = new Owner((w) => Promise.all([w.run("a", () => 1), w.run("b", () => 1)]));
  const append = await owner.turn(0, [START, effect(1, "a"), effect(2, "c")]);
  assert.deepEqual(kinds(append), ["end"]);
  assert.match(String(append?.records?.[0]?.error), /step 2 \(effect c\) is now effect b/);
});

test("a notice near the limit sets shouldRestart, also in a replay", async () => {
  const body: Body = async (w) => [w.shouldRestart, await w.run("a", () => 1), w.shouldRestart];
  const journal = [START, effect(1, "a"), { kind: "near_limit" }];
  const live = new Owner(body);
  await live.turn(0, journal);
  const deliveries = [{ kind: "deliver", record: 3 }, ...done(1)];
  const replayed = new Owner(body).turn(0, [...journal, ...deliveries]);
  for (const append of [await live.turn(1), await replayed]) {
    assert.deepEqual(append?.records?.at(-1)?.value, [false, 1, true]);
  }
});

test("branches that overtake each other cost one further execution in all", async () => {
  let executions = 0;
  const owner = new Owner((w) => {
    executions++;
    return Promise.all([1, 2].map(async () => {
      for (let i = 0; i < 20; i++) await w.run("a", () => i);
    }));
  });
  let append = await owner.turn(0, [START]);
  for (let appends = 1; !kinds(append)?.includes("end"); appends++) {
    append = await owner.turn(appends);
  }
  assert.equal(executions, 2);
});

test("actions that wait for capacity stop causing replays, unless a variable changes", async () => {
  for (const changes of ["nothing", "a variable", "an object", "an object later"]) {
    let executions = 0;
    const owner = new Owner((w) => {
      executions++;
      const shared = { list: [0] };
      let last = 0;
      return Promise.all(Array.from({ length: 60 }, async (_, index) => {
        if (changes === "a variable") last = index;
        if (changes === "an object") shared.list[0] = index;
        const read = () => last + shared.list[0]!;
        const result = await w.run("a", () => [w.key, index, read()]);
        if (changes === "an object later" && index === 40) shared.list[0] = 7;
        return result;
      }));
    });
    owner.capacity = 1;
    let append = await owner.turn(0, [START]);
    for (let appends = 1; !kinds(append)?.includes("end"); appends++) {
      append = await owner.turn(appends);
    }
    assert.deepEqual(append?.records?.at(-1)?.value, Array.from({ length: 60 }, (_, index) =>
      ["r", index, /nothing|later/.test(changes) ? 0 : index]));
    if (changes === "nothing") assert.ok(executions < 60, `${executions} executions`);
  }
});
