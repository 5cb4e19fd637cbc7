// The owner's side of the protocol for live runs, with turns that a real node rarely sends.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setImmediate as immediate } from "node:timers/promises";
import { App, attempt, Reject, workflow, type WorkflowContext } from "troupe";
import * as z from "zod";
import { realClock } from "#lib/clock.js";
import type { RunTurn } from "#lib/handler/protocol.js";
import { LiveRuns } from "#lib/worker/live-runs.js";
import { hash, randomOf } from "#lib/workflow/code.js";
import { driver } from "#lib/workflow/live/driver.js";
import { appWith } from "../stored/programs.js";
import type { Transcript } from "../stored/record.js";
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

  constructor(given: Body | App) {
    const app = given instanceof App ? given : new App("a").workflow(Flow, given);
    this.#code = [...app.program().types.values()].find((type) => type.workflow)!.workflow!;
  }

  /** Returns the append that finishes it. */
  turn(appends: number, given: Fields[] = [], more: Partial<RunTurn["run"]> = {}) {
    const records = given.map((one) => ({ kind: "", number: ++this.#records, time_ms: 1, ...one }));
    const run = { owner: "o", appends, records, position: "p", seed: "s", version: 2, ...more };
    return this.take({ id: "t", type: "Flow", key: "r", now_ms: this.nowMs, run });
  }

  take(turn: RunTurn) {
    this.runs.accept(turn, this.#code, true);
    return this.flush();
  }

  /** Confirms each append. Returns the records. */
  async toEnd(history: Fields[] = []): Promise<Fields[]> {
    const records = (await this.turn(0, [START, ...history]))?.records ?? [];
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
  const owner = new Owner(async (w) => w.step("a", () => ++attempts));
  await owner.turn(0, [START]);
  const last = await owner.turn(1);
  assert.deepEqual(kinds(last), ["result", "deliver", "end"]);
  assert.deepEqual(await owner.turn(1), last);
  assert.deepEqual(kinds(await owner.turn(0, [START])), ["options", "step", "attempt"]);
  assert.deepEqual(await owner.turn(1, [], { owner: "other" }), { release: true });
  assert.deepEqual([attempts, owner.runs.attempts], [1, 0]);
});

test("an attempt that is confirmed together with a cancellation does not run", async () => {
  const owner = new Owner(async (w) => w.step("a", () => assert.fail()).undo(() => assert.fail()));
  await owner.turn(0, [START]);
  const { records = [] } = (await owner.turn(1, [{ kind: "cancel" }]))!;
  assert.equal(records.find(({ kind }) => kind === "result")?.state, "abandoned");
  assert.equal(records.at(-1)?.error, "the run was cancelled");
});

const endOf = async (body: Body) => (await new Owner(body).toEnd()).at(-1)!;

test("a step inside an action makes the run stuck at once, even if it is caught", async () => {
  const records = await new Owner((w) =>
    w.step("a", async () => w.step("b", () => 1)).catch(() => "caught")).toEnd();
  assert.deepEqual(records.slice(-2).map((one) => one.state ?? one.phase), ["uncertain", "stuck"]);
  assert.match(String(records.at(-1)?.error), /cannot start or await steps.*test\.ts:\d+/);
});

test("an owner whose lease has ended starts no attempt, and aborts the others", async () => {
  const signals: AbortSignal[] = [];
  const owner = new Owner((w) => Promise.all([
    w.step("a", () => new Promise(() => signals.push(attempt().signal))),
    w.step("b", () => 1).then(() => w.step("c", () => signals.push(attempt().signal))),
  ]));
  await owner.turn(0, [START]);
  assert.equal(kinds(await owner.turn(1))?.at(-1), "attempt");
  owner.hasLease = false;
  assert.equal((await owner.turn(2))?.release, true);
  assert.deepEqual(signals.map(({ aborted }) => aborted), [true]);
});

test("attempts are appended only for free capacity, and a starved run is released", async () => {
  const owner = new Owner((w) => Promise.all([1, 2, 3].map(() => w.step("a", () => 1))));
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
    return w.step(w.version < 2 ? "old" : "new", () => 2);
  });
  const first = await owner.turn(0, [START, effect(1, "old")], { more: true, earlier_version: 1 });
  assert.deepEqual([kinds(first), versions], [[], []]);
  const second = await owner.turn(1, done(1));
  assert.deepEqual(second?.records, [{ kind: "end", phase: "completed", value: 1 }]);
  assert.deepEqual([second.keeps_version, versions], [true, [2, 1]]);
});

test("a divergence appends nothing but the end", async () => {
  const owner = new Owner((w) => Promise.all([w.step("a", () => 1), w.step("b", () => 1)]));
  const append = await owner.turn(0, [START, effect(1, "a"), effect(2, "c")]);
  assert.deepEqual(kinds(append), ["end"]);
  assert.match(String(append?.records?.[0]?.error), /step 2 \(effect c\) is now effect b/);
});

test("a notice near the limit sets shouldRestart, also in a replay", async () => {
  const body: Body = async (w) => [w.shouldRestart, await w.step("a", () => 1), w.shouldRestart];
  const journal = [START, effect(1, "a"), { kind: "near_limit" }];
  const live = new Owner(body);
  await live.turn(0, journal);
  const deliveries = [{ kind: "deliver", record: 3 }, ...done(1)];
  const replayed = new Owner(body).turn(0, [...journal, ...deliveries]);
  for (const append of [await live.turn(1), await replayed]) {
    assert.deepEqual(append?.records?.at(-1)?.value, [false, 1, true]);
  }
});

test("branches that overtake each other run in one execution", async () => {
  let executions = 0;
  const owner = new Owner((w) => {
    executions++;
    return Promise.all([1, 2].map(async () => {
      for (let i = 0; i < 20; i++) await w.step("a", () => i);
    }));
  });
  let append = await owner.turn(0, [START]);
  for (let appends = 1; !kinds(append)?.includes("end"); appends++) {
    append = await owner.turn(appends);
  }
  assert.equal(executions, 1);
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
    const owner = new Owner(async (w) => w.options({ limit: { name: "a", max: 1 } })
      .step("a", () => Promise.reject(new Error("reset"))));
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
      const step = w.step("take", () => 1);  // The result's `threw` makes it stand for a call.
      await w.step("book", () => 1).undo(() => 1);
      try {
        await step;
      } catch (error) {
        if (alerts) await w.step("alert", () => 1);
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
  earlier: string[];
  attempt: string;
  expected: string;
}

test("what follows an attempt is the same in all SDKs", async () => {
  const url = new URL("../../../../../tests/sdk/retry_cases.json", import.meta.url);
  for (const one of JSON.parse(readFileSync(url, "utf8")) as RetryCase[]) {
    const act = () => Promise.reject(one.attempt === "reject" ? new Reject("no") : new Error());
    const options = { retries: one.retries, atMostOnce: one.once };
    const owner = new Owner(async (w) => w.options(options).step("a", act).undo(() => 1));
    const history: Fields[] = [START, effect(1, "a")];
    for (const cause of one.earlier) {
      history.push({ kind: "attempt", step: 1 });
      const failure = { kind: "failure", step: 1, cause, error: "attempt 1 timed out" };
      if (cause !== "crash") history.push(failure, { kind: "ready", step: 1 });
    }
    let records = (await owner.turn(0, history))!.records!;
    if (records[0]?.kind === "attempt") records = (await owner.turn(1))!.records!;
    const isUndone =
      records[0]?.state === "failed" && records.some(({ name }) => name === "undo a");
    const outcome = isUndone ? "undone" : records[0]?.state ?? records[0]?.kind;
    assert.equal(outcome, one.expected, one.name);
  }
});

test("a stuck run names atMostOnce steps only if their errors escape", async () => {
  const cases = [[true, true, [1, 2]], [true, false, []], [false, false, [1, 2]]] as const;
  for (const [atMostOnce, isCause, steps] of cases) {
    const records = await new Owner(async (w) => {
      const first = w.options({ atMostOnce }).step("a", () => 1);
      void w.step("b", () => 1);
      void w.options({ atMostOnce: true }).step("c", () => 1);
      await first.catch((cause) => Promise.reject(new Error("bug", isCause ? { cause } : {})));
    }).toEnd([
      effect(1, "a"), effect(2, "b"), effect(3, "c"),
      { kind: "result", step: 1, state: "uncertain" },
    ]);
    assert.deepEqual(records.at(-1)?.steps, steps);
  }
});

test("the time catches up where a resumed function was stuck", async () => {
  let isFixed = false;
  const body: Body = (w) => {
    const began = w.now.getTime();
    assert.ok(isFixed);
    return Promise.resolve(w.now.getTime() - began);
  };
  const history = [...await new Owner(body).toEnd(), { kind: "resume", time_ms: 61 }];
  isFixed = true;
  for (let replays = 0; replays < 2; replays++) {
    const records = await new Owner(body).toEnd(history);
    assert.equal(records.at(-1)?.value, 60);
    history.push(...records);
  }
});

test("a run that was cancelled while stuck only undoes", async () => {
  for (const rest of ["bug", "hang", "step", "return"]) {
    const body: Body = async (w) => {
      await w.step("a", () => 1).undo(() => 1);
      assert.notEqual(rest, "bug");
      if (rest === "hang") await new Promise(() => {});
      if (rest === "step") void w.step("b", () => 1);
    };
    const history: Fields[] = [
      STOP, effect(1, "a"), ...done(1),
      { kind: "cancel" }, { kind: "resume", undoes: true },
    ];
    for (let replays = 0; replays < 2; replays++) {
      history.push(...await new Owner(body).toEnd(history));
      assert.deepEqual(history.flatMap(({ name }) => name ?? []), ["a", "undo a"]);
      assert.equal(history.at(-1)?.error, "the run was cancelled");
    }
  }
});

test("the owner of a terminated run keeps a permit until its action returns", async () => {
  let finish = (): void => assert.fail();
  const act = () => new Promise<void>((resolve) => (finish = resolve));
  const owner = new Owner(async (w) => w.options({ limit: { name: "db", max: 1 } }).step("a", act));
  await owner.turn(0, [START]);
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
        await w.options({ limit: { name: "db", max: 1 } })
          .step(name, () => ran.push(attempt().number));
      }
    });
    assert.deepEqual(attemptsIn(await owner.turn(0, [START])), [true]);
    await owner.turn(1, [], { more: true });
    assert.deepEqual(attemptsIn(await owner.turn(2, records)), next);
    assert.deepEqual([ran, owner.runs.attempts], [expected, next.length]);
    if (!records.includes(ready)) continue;
    assert.deepEqual([attemptsIn(await owner.turn(3)), ran], [[], [1]]);
  }
});

test("a rate is recorded with its period", async () => {
  const rated = (perMs: number): Body =>
    async (w) => w.options({ limit: { name: "a", max: 9, perMs } }).step("a", () => 1);
  const append = await new Owner(rated(60_000)).turn(0, [START]);
  assert.deepEqual(append?.records?.[1]?.limit, { name: "a", max: 9, per_ms: 60_000 });
  const history = [{ ...effect(1, "a"), limit: true }, { kind: "ready", step: 1 }];
  const [begun] = await new Owner(rated(60_000)).toEnd(history);
  assert.deepEqual([begun?.kind, begun?.holds_permit], ["attempt", undefined]);
  assert.match(String((await endOf(rated(0))).error), /perMs must be/);
});

test("the repeat of a lost attempt waits for its rate", async () => {
  const limit = { name: "a", max: 1, perMs: 60_000 };
  const owner = new Owner(async (w) => w.options({ limit }).step("a", () => 1));
  const ready = { kind: "ready", step: 1 };
  const history = [STOP, { ...effect(1, "a"), limit: true }, ready, { kind: "attempt", step: 1 }];
  assert.deepEqual(kinds(await owner.turn(0, [START, ...history])), ["failure"]);
  assert.deepEqual(kinds(await owner.turn(1, [ready])), ["attempt"]);
});

test("a pause ages only a step that has run", async () => {
  for (const earlier of [[], [{ kind: "attempt", step: 1 }]]) {
    const owner = new Owner(async (w) => w.step("a", () => 1));
    owner.nowMs = 99 * 3_600_000;
    const resumed = { kind: "ready", step: 1, time_ms: owner.nowMs };
    const [first] = await owner.toEnd([STOP, effect(1, "a"), ...earlier, resumed]);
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

test("a pending step needs the arguments that it was recorded with", async () => {
  const step = (name: string): Body => async (w) => w.step("pay", keyOf, name);
  const started = (await new Owner(step("ann")).turn(0, [START]))?.records;
  const endWith = async (name: string) => (await new Owner(step(name)).toEnd(started)).at(-1);
  assert.deepEqual(await endWith("ann"), await endOf(step("ann")));
  assert.match(String((await endWith("bob"))?.error), /other arguments/);
});

// The former `w.run` recorded its steps without a `check`, as `effect` does.
const repeated = (what: string): unknown => assert.fail(`the step with ${what} ran again`);

test("steps that w.run recorded keep their results, errors and keys in w.step", async () => {
  class Declined extends Reject {}
  const rejection = { fields: [{ name: "fee", text: "7" }] };
  const records = await new Owner(async (w) => {
    const nothing = await w.step("reserve", repeated, "seat");
    const fee = await w.options({ rejects: [Declined] }).step("charge", repeated, "card")
      .catch((error: { fee: number }) => error.fee);
    return [String(nothing), fee, await w.step("pay", keyOf, "ann")];
  }).toEnd([
    effect(1, "reserve"), about(1, "result", { state: "completed", text: "null" }),
    about(1, "deliver"),
    effect(2, "charge"), { kind: "options", text: JSON.stringify({ step: 2, rejection }) },
    about(2, "result", { state: "failed", error: "declined" }), about(2, "deliver"),
    effect(3, "pay"), about(3, "attempt"),
  ]);
  assert.deepEqual(records.at(-1)?.value, ["null", 7, `${hash("s:3:0:pay")}1`]);
});

test("an undo step that w.run recorded continues as an ordinary function", async () => {
  const seen: unknown[] = [];
  const release = (seat: string) => seen.push(seat, attempt().key, attempt().undoneKey);
  const records = await new Owner(async (w) => {
    await w.step("reserve", repeated, "a1").undo(release, "a1");
    throw new Reject("no");
  }).toEnd([effect(1, "reserve"), ...done(1), effect(2, "undo reserve"), about(2, "attempt")]);
  assert.deepEqual([records.at(-1)?.error, seen],
    ["no", ["a1", hash("s:2:0:undo reserve"), hash("s:1:0:reserve")]]);
});

test("a function that undoes a child gets its arguments, with or without options", async () => {
  for (const hasOptions of [false, true]) {
    const seen: unknown[] = [];
    const body: Body = async (w) => {
      const child = w.child(Flow, "child", {});
      await (hasOptions ? child.undoOptions() : child)
        .undo((...args) => seen.push(args, attempt().result), "ann");
      throw new Reject("no");
    };
    const started = (await new Owner(body).turn(0, [START]))?.records ?? [];
    await new Owner(body).toEnd([...started, about(1, "result", { state: "completed", value: 5 })]);
    assert.deepEqual(seen, [["ann"], 5]);
  }
});

test("a rejection whose class has moved or was renamed makes the run stuck", async () => {
  class Declined extends Error {}
  class Fraud extends Error {}
  const body = (...rejects: (typeof Fraud)[]): Body => (w) =>
    w.options({ rejects }).step("charge", () => Promise.reject(new Declined("no")))
      .catch((error: Error) => error.constructor.name);
  const history = await new Owner(body(Declined, Fraud)).toEnd();
  const endWith = async (one: Body) => (await new Owner(one).toEnd(history)).at(-1);
  assert.equal((await endWith(body(Declined)))?.value, "Declined");
  for (const [one, now] of [[body(Fraud, Declined), "Fraud"], [body(), "missing"]] as const) {
    const { phase, error } = (await endWith(one))!;
    assert.equal(phase, "stuck");
    assert.ok(String(error).includes(`the class Declined, but rejects[0] is now ${now};`));
  }
});

test("the short names of a minifier are checked too, because they may hide a move", async () => {
  const body = (...names: string[]): Body => {
    const rejects = names.map((name) => Object.defineProperty(class extends Error {}, "name",
      { value: name }));
    return (w) => w.options({ rejects }).step("charge", () => Promise.reject(new rejects[0]!()))
      .catch((error: unknown) => rejects.findIndex((type) => error instanceof type));
  };
  const history = await new Owner(body("t", "r")).toEnd();
  const endWith = async (one: Body) => (await new Owner(one).toEnd(history)).at(-1);
  assert.equal((await endWith(body("t", "e")))?.value, 0);
  for (const names of [["e", "t"], ["Fraud", "Declined"], ["r", "t"]]) {
    assert.equal((await endWith(body(...names)))?.phase, "stuck");
  }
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
  const records = await new Owner(body).toEnd();
  assert.match(String(records.at(-2)?.error), /step 1 .* was cancelled but has completed/);
  assert.deepEqual(kinds({ records: await new Owner(body).toEnd(records) }), ["end"]);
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

test("a stored run gets the same records as from the SDK of 0.6.0, under each rule", async () => {
  const url = new URL("../../../test/stored/runs.json", import.meta.url);
  const essence = (append?: Append) => append?.records?.map(({ error, ...record }) =>
    ({ ...record, time_ms: 0, error: String(error).replace(/ \(\S+:\d+\)|\n.*/gs, "") }));
  for (const { rule, key, exchanges } of JSON.parse(readFileSync(url, "utf8")) as Transcript[]) {
    const owner = new Owner(appWith({}));
    for (const { turn, append } of exchanges) {
      assert.deepEqual(essence(await owner.take(turn)), essence(append), `${key} under ${rule}`);
    }
    assert.ok(exchanges.some(({ append }) => append?.records.at(-1)?.kind === "end"), key);
  }
});

test("hashes and random numbers are those that released workers have recorded", () => {
  assert.deepEqual([hash("é😀"), randomOf("seed", 7)],
    ["1184d1f608158eea09d2975655758922", 0.05902693991175312]);
});
