// Runs a workflow's function against its history, until it ends or must wait. Changes nothing.
//
// Whenever the function can go no further, the wait whose result arrived first is woken. Later
// arrivals have higher numbers, so a longer history repeats the choices of a shorter one, however
// many branches wait at once. A wait without a result never settles, so no `catch` or `finally`
// sees a suspension.

import { createHash } from "node:crypto";
import type * as z from "zod";
import type { Actor } from "../actor.js";
import { Cancelled, StepFailed, StepUncertain } from "../errors.js";
import { Codec } from "../values/codec.js";
import { parseJson, writeJson } from "../values/json.js";
import { checkText, milliseconds } from "../worker/context.js";
import { describe } from "../worker/location.js";
import type { Workflow } from "../workflow.js";
import type { Attempt, RetryOptions, Step, WorkflowFunction } from "./context.js";
import { STEPS_MAX, targetOf, type Arrival, type History, type StepRecord } from "./journal.js";

export interface WorkflowCode {
  readonly type: Workflow;
  readonly run: WorkflowFunction;
  readonly retentionMs: number;
  readonly stepTimeoutMs: number;
  readonly location: string | undefined;
  /** Whether the app has this type. */
  readonly has: (type: { name: string }) => boolean;
}

export interface Effect {
  name: string;
  action: (attempt: Attempt) => unknown;
  options: RetryOptions;
  encode: (result: unknown) => string;
}

export interface ReplayOptions {
  key: string;
  version: number;
  /** The start time of new steps. */
  nowMs: number;
  /** Gets the log lines that follow arrivals after `loggedUpTo`. */
  log?: (text: string) => void;
  loggedUpTo?: number;
  /** The replay ends at this effect, and calls `found` where the function starts it. */
  find?: { number: number; found: (effect: Effect) => void };
}

export type Ending =
  | { kind: "waiting" }
  | { kind: "completed"; text: string }
  | { kind: "failed"; text: string }
  | { kind: "restarted"; text: string }
  | { kind: "stuck"; text: string; isMismatch?: boolean; retry?: number };

interface Wait {
  steps: readonly ReplayedStep[];
  resolve(index: number): void;
  reject(error: unknown): void;
}

const SLEEP_MS_MAX = 36_500 * 86_400_000;

const codecs = new WeakMap<z.ZodType, Codec>();

export function resultCodec(schema: z.ZodType): Codec {
  let codec = codecs.get(schema);
  if (!codec) codecs.set(schema, (codec = new Codec(schema, "result")));
  return codec;
}

/** Resolves when no promise callback is left to run. Cheaper than a turn of the event loop. */
function quiet(): Promise<void> {
  return new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));
}

function never(): Promise<never> {
  return new Promise(() => undefined);
}

function label(step: Pick<StepRecord, "kind" | "name" | "to" | "args">): string {
  return [step.kind, step.name, targetOf(step), step.args?.slice(0, 200)].filter(Boolean).join(" ");
}

class ReplayedStep implements Step<unknown> {
  constructor(
    readonly replay: Replay,
    readonly number: number,
    readonly record: StepRecord,
    readonly decode: (text: string) => unknown,
  ) {}

  then<A, B>(
    resolved?: ((value: unknown) => A | PromiseLike<A>) | null,
    rejected?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    return this.replay.wait([this]).then(() => this.replay.resultOf(this)).then(resolved, rejected);
  }

  async within(ms: number): Promise<unknown> {
    const deadline = this.replay.sleep(ms, "deadline");
    try {
      const winner = await this.replay.wait([this, deadline]);
      return winner === 0 ? this.replay.resultOf(this) : undefined;
    } finally {
      if (!deadline.record.end) deadline.record.isAbandoned = true;
    }
  }
}

export class Replay {
  /** Copies of the history's steps, followed by new ones. */
  readonly steps: StepRecord[] = [];
  /** The signals that remain queued. */
  readonly signals: History["signals"];
  /** The numbers of the steps whose results the function has seen. */
  readonly seen = new Set<number>();
  /** How many steps started before the cancellation interrupted a wait. 0 without one. */
  stepsBeforeCancelled: number;
  readonly #code: WorkflowCode;
  readonly #history: History;
  readonly #options: ReplayOptions;
  #waits: Wait[] = [];
  #ending: Ending | undefined;
  #lastOrder = 0;
  #nowMs: number;
  #randoms = 0;
  /** For each StepUncertain: its step, and how many steps there were when it was thrown. */
  readonly #uncertain = new Map<unknown, { number: number; steps: number }>();

  constructor(code: WorkflowCode, history: History, options: ReplayOptions) {
    this.#code = code;
    this.#history = history;
    this.#options = options;
    this.#nowMs = history.beganMs;
    this.signals = [...history.signals];
    this.stepsBeforeCancelled = history.cancellation ? Infinity : 0;
  }

  get isCancelPending(): boolean {
    return this.stepsBeforeCancelled === Infinity;
  }

  get waiting(): number[] {
    const numbers = this.#waits.flatMap((wait) => wait.steps.map((step) => step.number));
    return [...new Set(numbers)].sort((a, b) => a - b).slice(0, 100);
  }

  async play(): Promise<Ending> {
    void this.#runFunction();
    do await quiet(); while (!this.#ending && this.#wakeNext());
    if (this.#waits.length === 0) {
      this.#stick(`the workflow awaits something that is not a step; do I/O in w.run, and wait ` +
        `with w.sleep (${this.#code.location ?? this.#code.type.name})`);
    }
    const ending = (this.#ending ??= { kind: "waiting" });
    const missing = this.#history.steps[this.steps.length];
    if (ending.kind === "stuck" || !missing || this.#options.find) return ending;
    const text = `the journal has step ${this.steps.length + 1}, ${label(missing)}, which the ` +
      "code does not start; keep the old steps for runs with an older w.version";
    return { kind: "stuck", text, isMismatch: true };
  }

  wait(steps: readonly ReplayedStep[]): Promise<number> {
    if (this.#ending) return never();
    return new Promise((resolve, reject) => this.#waits.push({ steps, resolve, reject }));
  }

  resultOf({ record: { end }, number, decode }: ReplayedStep): unknown {
    if (end?.state === "completed") return decode(end.text);
    if (end?.state === "failed") throw new StepFailed(end.text);
    const error = new StepUncertain(end?.text);
    this.#uncertain.set(error, { number, steps: this.steps.length });
    throw error;
  }

  sleep(ms: number, name = ""): ReplayedStep {
    // A time that has already passed is a natural result of subtracting w.now.
    const delayMs = milliseconds(ms < 0 ? 0 : ms, "a sleep");
    if (delayMs > SLEEP_MS_MAX) throw new RangeError(`a sleep of ${ms} ms exceeds 100 years`);
    const step = this.#start({ kind: "sleep", name, args: String(delayMs) }, () => null);
    step.record.dueMs = step.record.startedMs + delayMs;
    return step;
  }

  async #runFunction(): Promise<void> {
    const { type, run, location } = this.#code;
    try {
      const input = type.message("start", "api").params.decodeText(this.#history.input);
      const result = await run(this.#context(), input);
      const schema = type.parts.result;
      const text = schema ? resultCodec(schema).encode(result) : "null";
      this.#ending ??= { kind: "completed", text };
    } catch (error) {
      if (error instanceof StepFailed) this.#ending ??= { kind: "failed", text: error.message };
      const thrown = this.#uncertain.get(error);
      const isLast = thrown !== undefined && thrown.steps >= this.#history.steps.length;
      const retry = isLast ? thrown.number : undefined;
      this.#ending ??= { kind: "stuck", text: describe(error, location), retry };
    }
  }

  #stick(text: string, more?: { isMismatch: boolean }): void {
    this.#ending ??= { kind: "stuck", text, ...more };
  }

  #start(
    wanted: Pick<StepRecord, "kind" | "name" | "to" | "args">, decode: (text: string) => unknown,
  ): ReplayedStep {
    const number = this.steps.length + 1;
    const known = this.#history.steps[number - 1];
    if (number > STEPS_MAX) {
      this.#stick(describe(new RangeError(`a run has at most ${STEPS_MAX} steps; use w.restart`)));
    } else if (known && (known.kind !== wanted.kind || known.name !== wanted.name ||
        known.args !== wanted.args || targetOf(known) !== targetOf(wanted))) {
      const text = `step ${number} is ${label(wanted)}, but the journal has ${label(known)}; ` +
        "keep the old steps for runs with an older w.version";
      this.#stick(describe(new Error(text)), { isMismatch: true });
    }
    const record = known ? { ...known } : { ...wanted, startedMs: this.#options.nowMs };
    if (!this.#ending) this.steps.push(record);
    return new ReplayedStep(this, number, record, decode);
  }

  #arrivalFor({ record }: ReplayedStep): Arrival | undefined {
    if (record.end || record.kind !== "signal") return record.end;
    return this.signals.find((signal) => signal.name === record.name);
  }

  #wakeNext(): boolean {
    let first: { wait: Wait; step: ReplayedStep; arrival: Arrival } | undefined;
    let isInterruptible = this.#waits.length > 0;
    for (const wait of this.#waits) {
      for (const step of wait.steps) {
        const arrival = this.#arrivalFor(step);
        if (arrival && arrival.order < (first?.arrival.order ?? Infinity)) {
          first = { wait, step, arrival };
        }
        const { kind, end } = step.record;
        // A result that the function has seen before involves no waiting.
        if (kind === "call" || kind === "effect" || (end && this.seen.has(step.number))) {
          isInterruptible = false;
        }
      }
    }
    const cancellation = this.isCancelPending && isInterruptible && this.#history.cancellation;
    if (cancellation &&
        cancellation.order < Math.max(this.#lastOrder, first?.arrival.order ?? Infinity)) {
      this.stepsBeforeCancelled = this.steps.length;
      this.#consume(cancellation);
      for (const wait of this.#waits.splice(0)) wait.reject(new Cancelled());
      return true;
    }
    if (!first) return false;
    const { wait, step, arrival } = first;
    if (!step.record.end) {
      const index = this.signals.findIndex((signal) => signal === arrival);
      const text = this.signals.splice(index, 1)[0]?.text ?? "";
      step.record.end = { order: arrival.order, timeMs: arrival.timeMs, state: "completed", text };
    } else if (step.record.end.state === "unfit") {
      this.#stick(`step ${step.number}, ${label(step.record)}: ${step.record.end.text}`);
      return false;
    }
    this.seen.add(step.number);
    this.#consume(arrival);
    this.#waits = this.#waits.filter((other) => other !== wait);
    wait.resolve(wait.steps.indexOf(step));
    return true;
  }

  #consume({ order, timeMs }: Arrival): void {
    this.#lastOrder = Math.max(this.#lastOrder, order);
    this.#nowMs = Math.max(this.#nowMs, timeMs);
  }

  #message(kind: "call" | "send", type: Actor, key: string, name: string, params: unknown) {
    const { params: codec, result } = type.message(name, "api", "internal");
    const to = this.#receiver(type, key);
    const args = codec.encode(params ?? {});
    return this.#start({ kind, name, to, args }, (text) => result.decodeText(text));
  }

  /** A message that the cluster rejects would take the run's own progress with it. */
  #receiver(type: { name: string }, key: string): StepRecord["to"] {
    if (!this.#code.has(type)) throw new TypeError(`the app has no type ${type.name}; add it`);
    writeJson(checkText(key, "a key"));
    if (Buffer.byteLength(key) > 256) throw new RangeError("a key has at most 256 bytes");
    return { type: type.name, key };
  }

  #effect(
    name: string, action: Effect["action"], options: RetryOptions & { result?: z.ZodType } = {},
  ): ReplayedStep {
    writeJson(checkText(name, "a step's name"));
    if (typeof action !== "function") throw new TypeError("w.run needs a function, not its result");
    for (const option of ["retryDelayMinMs", "retryDelayMaxMs", "retryPeriodMs"] as const) {
      milliseconds(options[option] ?? 0, option);
    }
    const codec = options.result && resultCodec(options.result);
    const step = this.#start(
      { kind: "effect", name }, codec ? (text) => codec.decodeText(text) : parseJson);
    const { find } = this.#options;
    if (find?.number === step.number && !this.#ending) {
      this.#ending = { kind: "waiting" };
      const encode = (result: unknown): string => codec?.encode(result) ?? writeJson(result);
      find.found({ name, action, options, encode });
    }
    return step;
  }

  /** The untyped implementation of WorkflowContext. */
  #context(): object {
    const { key, version, log, loggedUpTo = 0 } = this.#options;
    const { type } = this.#code;
    const now = (): Date => new Date(this.#nowMs);
    return {
      key,
      version,
      get now() {
        return now();
      },
      random: () => createHash("sha256").update(`${this.#history.id}:${this.#randoms++}`).digest()
        .readUIntBE(0, 6) / 2 ** 48,
      log: (text: string) => {
        if (this.#lastOrder > loggedUpTo && !this.#ending) log?.(text);
      },
      run: this.#effect.bind(this),
      call: (to: Actor, key: string, name: string, params: unknown) =>
        this.#message("call", to, key, name, params),
      send: (to: Actor, key: string, name: string, params: unknown) =>
        void this.#message("send", to, key, name, params),
      sleep: (ms: number) => this.sleep(ms),
      signal: (name: string) => {
        if (!Object.hasOwn(type.parts.signals ?? {}, name)) {
          throw new TypeError(`${type.name} has no signal "${name}"`);
        }
        const codec = type.message(name, "api").params;
        return this.#start({ kind: "signal", name }, (text) => codec.decodeText(text));
      },
      child: (child: Workflow, key: string, input: unknown) => {
        const to = this.#receiver(child, key);
        const args = child.message("start", "api").params.encode(input ?? {});
        const { result } = child.parts;
        return this.#start({ kind: "child", name: child.name, to, args },
          (text) => (result ? resultCodec(result).decodeText(text) : null));
      },
      race: (steps: readonly unknown[]) => {
        if (steps.length > 0 && steps.every((step) => step instanceof ReplayedStep)) {
          return this.wait([...steps]);
        }
        throw new TypeError("w.race needs at least one step, and takes no promises");
      },
      restart: (input: unknown) => {
        const text = type.message("start", "api").params.encode(input ?? {});
        this.#ending ??= { kind: "restarted", text };
        return never();
      },
    };
  }
}
