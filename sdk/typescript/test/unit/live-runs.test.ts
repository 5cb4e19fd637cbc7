// The owner's side of the protocol for live runs, with turns that a real node rarely sends.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setImmediate as immediate } from "node:timers/promises";
import { App, attempt, Reject, workflow, type WorkflowContext } from "troupe";
import * as z from "zod";
import { realClock } from "#lib/clock.js";
import type { RunTurn } from "#lib/worker/protocol.js";
import { hash, randomOf } from "#lib/workflow/code.js";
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
const STOP = { kind: "options", text: '{"cancellation":"stop"}' };
const effect = (step: number, name: string) => ({ kind: "step", step, do: "effect", name });
const done = (step: number) => [
  { kind: "result", step, state: "completed", text: "1" }, { kind: "deliver", step },
];
const kinds = (append?: Append) => append?.records?.map(({ kind }) => kind);

class Owner {
  capacity = 100;
  hasLease = true;
  nowMs = 1;
  clockMs = 0;
  readonly runs: LiveRuns = new LiveRuns({
    clock: { ...realClock, now: () => this.clockMs },
    log: recorder([]),
    schedule() {},
    blame() {},
    checkLease: () => void (this.hasLease || this.runs.abortAttempts("paused")),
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
    const turn = { id: "t", type: "Flow", key: "r", now_ms: this.nowMs, run };
    this.runs.accept(turn, this.#code, true);
    return this.flush();
  }

  /** Confirms each append. Returns the records. */
  async toEnd(history: Fields[] = [], level = 4): Promise<Fields[]> {
    const records = (await this.turn(0, [{ ...START, level }, ...history]))?.records ?? [];
    for (let appends = 1; records.at(-1)?.kind !== "end"; appends++) {
      records.push(...(await this.turn(appends))!.records!);
    }
    return records;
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

const endOf = async (body: Body) => (await new Owner(body).toEnd()).at(-1)!;

test("an undo action that uses a constant which is set later makes the run stuck", async () => {
  const { error } = await endOf(async (w) => {
    const id: number = await w.run("a", () => assert.fail(), { retries: 0 }).undo(() => id)
      .catch(() => Promise.reject(new Reject("no")));
  });
  assert.match(String(error), /'id' before initialization.*undo\(\(\{ result \}\)/);
});

test("an undo action may share names and objects with later results", async () => {
  const held = new Set<string>();
  let settings: object | undefined;
  const load = () => (settings ??= {}, settings);
  const { error } = await endOf(async (w) => {
    const order = { key: "o", payment: "" };
    const result = await w.run("a", () => (held.add("r7"), "r7"))
      .undo(({ result = "" }) => held.has(result) && held.delete(result));
    order.payment = await w.run("b", () => result).undo(() => ({ order: order.key, ...load() }));
    load();
    throw new Reject("no");
  });
  assert.deepEqual([error, held.size], ["no", 0]);
});

test("an action may change what all runs share, and make a client", async () => {
  let calls = 0;
  const { value } = await endOf(async (w) => {
    let client: URL | undefined;
    for (let i = 0; i < 2; i++) await w.run("a", () => [calls++, (client ??= new URL("a:b")).href]);
    return "done";
  });
  assert.deepEqual([value, calls], ["done", 2]);
});

test("a step that is kept before it is awaited always sees the earlier variables", async () => {
  const { value } = await endOf(async (w) => {
    for (let uses = 0; ; uses++) {
      let batch = ["a"];
      const saved = w.run("save", () => batch.join()).catch(() => "failed");
      if (uses > 100) return (batch = []), saved;
      await saved;
    }
  });
  assert.equal(value, "a");
});

test("an awaited w.run misses what its caller or another branch assigns next", async () => {
  const { value } = await endOf(async (w) => {
    const seen = [];
    for (let n = 0; n < 3; n++) {
      let to = "ann";
      void Promise.resolve().then(() => (to = "bob"));
      seen.push(await w.run("a", () => to));
      const branch = (async () => await w.run("b", () => to))();
      to = "cy";
      seen.push(await branch);
    }
    return seen.join("");
  });
  assert.equal(value, "annbob".repeat(3));
});

test("a step inside an action makes the run stuck at once, even if it is caught", async () => {
  const records = await new Owner((w) =>
    w.run("a", async () => w.run("b", () => 1)).catch(() => "caught")).toEnd();
  assert.deepEqual(records.slice(-2).map((one) => one.state ?? one.phase), ["uncertain", "stuck"]);
  assert.match(String(records.at(-1)?.error), /cannot start or await steps.*test\.ts:\d+/);
});

test("an owner whose lease has ended starts no attempt, and aborts the others", async () => {
  const signals: AbortSignal[] = [];
  const owner = new Owner((w) => Promise.all([
    w.run("a", ({ signal }) => new Promise(() => signals.push(signal))),
    w.run("b", () => 1).then(() => w.run("c", ({ signal }) => signals.push(signal))),
  ]));
  await owner.turn(0, [START]);
  assert.equal(kinds(await owner.turn(1))?.at(-1), "attempt");
  owner.hasLease = false;
  assert.equal((await owner.turn(2))?.release, true);
  assert.deepEqual(signals.map(({ aborted }) => aborted), [true]);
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

const about = (step: number, kind: string, members?: Fields) => ({ kind, step, ...members });

test("the retry period excludes waits for a permit", async () => {
  const hourMs = 3_600_000;
  const failure = about(1, "failure", { error: "reset", retry_ms: 6 * hourMs });
  const failedOnce = [about(1, "ready"), about(1, "attempt"), failure];
  const cases: [Fields[], number, number, string[]][] = [
    [[], 13, 13, ["attempt", "failure"]],
    [[], 99, 99, ["attempt", "failure"]],
    [failedOnce, 13, 13, ["attempt", "failure"]],
    [failedOnce, 7, 14, ["attempt", "result"]],
    [failedOnce, 24, 24, ["result", "deliver"]],  // The receiver may have forgotten the key.
  ];
  for (const [earlier, readyHour, hour, expected] of cases) {
    const owner = new Owner(async (w) =>
      w.run("a", () => Promise.reject(new Error("reset")), { limit: { name: "a", max: 1 } }));
    owner.nowMs = hour * hourMs;
    const step = { ...effect(1, "a"), limit: true };
    const ready = about(1, "ready", { time_ms: readyHour * hourMs });
    const appends = [await owner.turn(0, [START, step, ...earlier, ready]), await owner.turn(1)];
    assert.deepEqual(appends.flatMap(kinds).slice(0, 2), expected);
  }
});

test("a handler's bug fails the run once resume cannot repeat the call", async () => {
  const history = [STOP, effect(1, "take"), effect(2, "book"), ...done(2)];
  const threw = about(1, "result", { state: "failed", error: "a bug", threw: true });
  for (const alerts of [false, true]) {
    const records = await new Owner(async (w) => {
      const step = w.run("take", () => 1);  // The result's `threw` makes it stand for a call.
      await w.run("book", () => 1).undo(() => 1);
      try {
        await step;
      } catch (error) {
        if (alerts) await w.run("alert", () => 1);
        throw error;
      }
    }).toEnd([...history, threw, about(1, "deliver")]);
    assert.deepEqual(records.flatMap(({ name, phase }) => name ?? phase ?? []),
      alerts ? ["alert", "undo book", "failed"] : ["stuck"]);
  }
});

interface RetryCase {
  name: string;
  retries?: number;
  once?: boolean;
  level?: number;
  earlier: string[];
  attempt: string;
  expected: string;
}

test("what follows an attempt is the same in all SDKs", async () => {
  const url = new URL("../../../../../tests/sdk/retry_cases.json", import.meta.url);
  for (const one of JSON.parse(readFileSync(url, "utf8")) as RetryCase[]) {
    const act = () => Promise.reject(one.attempt === "reject" ? new Reject("no") : new Error());
    const options = { retries: one.retries, atMostOnce: one.once };
    const owner = new Owner(async (w) => w.run("a", act, options).undo(() => 1));
    const history: Fields[] = [{ ...START, level: one.level ?? 5 }, effect(1, "a")];
    for (const cause of one.earlier) {
      history.push({ kind: "attempt", step: 1 });
      const failure = { kind: "failure", step: 1, cause, error: "attempt 1 timed out" };
      if (cause !== "crash") history.push(failure, { kind: "ready", step: 1 });
    }
    let records = (await owner.turn(0, history))!.records!;
    if (records[0]?.kind === "attempt") records = (await owner.turn(1))!.records!;
    const isUndone = records.some(({ name }) => name === "undo a");
    const outcome = isUndone ? "undone" : records[0]?.state ?? records[0]?.kind;
    assert.equal(outcome, one.expected, one.name);
  }
});

test("a stuck run names atMostOnce steps only if their errors escape", async () => {
  const cases = [[true, true, [1, 2]], [true, false, []], [false, false, [1, 2]]] as const;
  for (const [atMostOnce, isCause, steps] of cases) {
    const records = await new Owner(async (w) => {
      const first = w.run("a", () => 1, { atMostOnce });
      void w.run("b", () => 1);
      void w.run("c", () => 1, { atMostOnce: true });
      await first.catch((cause) => Promise.reject(new Error("bug", isCause ? { cause } : {})));
    }).toEnd([
      effect(1, "a"), effect(2, "b"), effect(3, "c"),
      { kind: "result", step: 1, state: "uncertain" },
    ], 5);
    assert.deepEqual(records.at(-1)?.steps, steps);
  }
});

test("from level 5, the time catches up where a resumed function was stuck", async () => {
  for (const level of [4, 5]) {
    let isFixed = false;
    const body: Body = (w) => {
      const began = w.now.getTime();
      assert.ok(isFixed);
      return Promise.resolve(w.now.getTime() - began);
    };
    const history = [...await new Owner(body).toEnd([], level), { kind: "resume", time_ms: 61 }];
    isFixed = true;
    for (let replays = 0; replays < 2; replays++) {
      const records = await new Owner(body).toEnd(history, level);
      assert.equal(records.at(-1)?.value, level === 5 ? 60 : 0);
      history.push(...records);
    }
  }
});

test("a run that was cancelled while stuck only undoes", async () => {
  for (const rest of ["bug", "hang", "step", "return"]) {
    const body: Body = async (w) => {
      await w.run("a", () => 1).undo(() => 1);
      assert.notEqual(rest, "bug");
      if (rest === "hang") await new Promise(() => {});
      if (rest === "step") void w.run("b", () => 1);
    };
    const history: Fields[] = [
      STOP, effect(1, "a"), ...done(1),
      { kind: "cancel" }, { kind: "resume", undoes: true },
    ];
    for (let replays = 0; replays < 2; replays++) {
      history.push(...await new Owner(body).toEnd(history, 5));
      assert.deepEqual(history.flatMap(({ name }) => name ?? []), ["a", "undo a"]);
      assert.equal(history.at(-1)?.error, "the run was cancelled");
    }
  }
});

test("the owner of a terminated run keeps a permit until its action returns", async () => {
  let finish = (): void => assert.fail();
  const act = () => new Promise<void>((resolve) => (finish = resolve));
  const owner = new Owner(async (w) => w.run("a", act, { limit: { name: "db", max: 1 } }));
  await owner.turn(0, [{ ...START, level: 5 }]);
  await owner.turn(1, [{ kind: "wait", step: 1 }, { kind: "ready", step: 1 }]);
  await owner.turn(2);
  assert.deepEqual(await owner.turn(2, [{ kind: "terminate" }]), { position: "p", records: [] });
  finish();
  assert.equal((await owner.turn(3))?.release, true);
});

test("an offered attempt runs unless a wait declines it", async () => {
  const [wait, ready] = [{ kind: "wait", step: 1 }, { kind: "ready", step: 1 }];
  const attemptsIn = (append?: Append) =>
    append?.records?.filter(({ kind }) => kind === "attempt").map(({ offered }) => !!offered);
  const cases: [Fields[], number[], boolean[]][] =
    [[[], [1], [true]], [[wait], [], []], [[wait, ready], [], [false]]];
  for (const [records, expected, next] of cases) {
    const ran: number[] = [];
    const owner = new Owner(async (w) => {
      for (const name of "ab") {
        await w.run(name, () => ran.push(attempt().number), { limit: { name: "db", max: 1 } });
      }
    });
    assert.deepEqual(attemptsIn(await owner.turn(0, [{ ...START, level: 5 }])), [true]);
    await owner.turn(1, [], { more: true });
    assert.deepEqual(attemptsIn(await owner.turn(2, records)), next);
    assert.deepEqual([ran, owner.runs.attempts], [expected, next.length]);
    if (!records.includes(ready)) continue;
    assert.deepEqual([attemptsIn(await owner.turn(3)), ran], [[], [1]]);
  }
});

test("a rate is recorded with its period, and needs level 5", async () => {
  const rated = (perMs: number): Body =>
    async (w) => w.run("a", () => 1, { limit: { name: "a", max: 9, perMs } });
  const append = await new Owner(rated(60_000)).turn(0, [{ ...START, level: 5 }]);
  assert.deepEqual(append?.records?.[1]?.limit, { name: "a", max: 9, per_ms: 60_000 });
  const history = [{ ...effect(1, "a"), limit: true }, { kind: "ready", step: 1 }];
  const [begun] = await new Owner(rated(60_000)).toEnd(history, 5);
  assert.deepEqual([begun?.kind, begun?.holds_permit], ["attempt", undefined]);
  assert.match(String((await endOf(rated(60_000))).error), /needs feature level 5/);
  assert.match(String((await endOf(rated(0))).error), /perMs must be/);
});

test("the repeat of a lost attempt waits for its rate", async () => {
  const limit = { name: "a", max: 1, perMs: 60_000 };
  const owner = new Owner(async (w) => w.run("a", () => 1, { limit }));
  const ready = { kind: "ready", step: 1 };
  const history = [STOP, { ...effect(1, "a"), limit: true }, ready, { kind: "attempt", step: 1 }];
  assert.deepEqual(kinds(await owner.turn(0, [{ ...START, level: 5 }, ...history])), ["failure"]);
  assert.deepEqual(kinds(await owner.turn(1, [ready])), ["attempt"]);
});

test("a pause ages only a step that has run", async () => {
  for (const earlier of [[], [{ kind: "attempt", step: 1 }]]) {
    const owner = new Owner(async (w) => w.run("a", () => 1));
    owner.nowMs = 99 * 3_600_000;
    const resumed = { kind: "ready", step: 1, time_ms: owner.nowMs };
    const [first] = await owner.toEnd([STOP, effect(1, "a"), ...earlier, resumed], 5);
    assert.equal(first?.kind, earlier.length === 0 ? "attempt" : "result");
  }
});

const keyOf = (...names: string[]): string => `${attempt().key}${names.length}`;

test("a key follows a step's name and arguments, and not its position", async () => {
  const keysOf = async (...names: string[]) => (await endOf((w) =>
    Promise.all(names.map((name) => w.step("pay", keyOf, name))))).value as string[];
  const [ann, bob, again] = await keysOf("ann", "bob", "ann");
  assert.equal(new Set([ann, bob, again]).size, 3);
  assert.deepEqual(await keysOf("bob", "ann", "ann"), [bob, ann, again]);
});

test("a pending step keeps its key with the other method, but needs its arguments", async () => {
  const run: Body = async (w) => w.run("pay", () => keyOf("ann"));
  const step = (name: string): Body => async (w) => w.step("pay", keyOf, name);
  const change = async (before: Body, after: Body) =>
    (await new Owner(after).toEnd((await new Owner(before).turn(0, [START]))?.records)).at(-1);
  assert.deepEqual(await change(run, step("ann")), await endOf(run));
  assert.deepEqual(await change(step("ann"), run), await endOf(step("ann")));
  assert.match(String((await change(step("ann"), step("bob")))?.error), /other arguments/);
});

test("a lost attempt counts for the retries of w.step", async () => {
  for (const retries of [0, 1]) {
    const body: Body = async (w) => w.options({ retries }).step("a", () => 1);
    const records = await new Owner(body).toEnd([effect(1, "a"), about(1, "attempt")]);
    assert.equal(records.at(-1)?.phase, retries ? "completed" : "stuck");
  }
});

test("a cancelled step that completes unread and has no undo step is one dead letter", async () => {
  const body: Body = async (w) => {
    const step = w.step("a", () => 1);
    await w.step("b", () => 1);
    step.cancel();
  };
  const records = await new Owner(body).toEnd([], 5);
  assert.match(String(records.at(-2)?.error), /step 1 .* was cancelled but has completed/);
  assert.deepEqual(kinds({ records: await new Owner(body).toEnd(records, 5) }), ["end"]);
});

test("a slow replay asks for new turns, and does not begin again", async () => {
  const owner: Owner = new Owner(async (w) => {
    for (let i = 0; i < 3; i++) owner.clockMs += 20_000 * await w.step("a", () => 1);
    return owner.clockMs;
  });
  const history = [1, 2, 3].flatMap((step) => [effect(step, "a"), ...done(step)]);
  const appends =
    [await owner.turn(0, [START, ...history]), await owner.turn(1), await owner.turn(2)];
  assert.deepEqual(appends, Array(3).fill({ position: "p", records: [], more: true }));
  assert.equal((await owner.turn(3))?.records?.[0]?.value, 60_000);
});

test("below level 5, awaiting or querying another run names the level", async () => {
  for (const name of ["result", "status"] as const) {
    const { error } = await endOf(async (w) => w.workflow(Flow, "other")[name]());
    assert.match(String(error), /needs feature level 5/);
  }
});

test("hashes and random numbers are those that released workers have recorded", () => {
  assert.deepEqual([hash("é😀"), randomOf("seed", 7)],
    ["1184d1f608158eea09d2975655758922", 0.05902693991175312]);
});
