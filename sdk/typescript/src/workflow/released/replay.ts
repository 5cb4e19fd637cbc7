// Runs a workflow's function against its history, until it ends or must wait. Changes nothing.
//
// Whenever the function can go no further, the wait whose result arrived first is woken. Later
// arrivals have higher numbers, so a longer history repeats the choices of a shorter one, however
// many branches wait at once. A wait without a result never settles, so no `catch` or `finally`
// sees a suspension.

import type { Actor } from "../../declarations/actor.js";
import type { Workflow } from "../../declarations/workflow.js";
import { Interrupted, Reject, StepFailed, StepUncertain } from "../../errors.js";
import { checkKey, checkReceiver, milliseconds } from "../../handler/context.js";
import { describe } from "../../handler/location.js";
import type { Codec } from "../../values/codec.js";
import { isPlainObject, parseJson } from "../../values/json.js";
import { readUntyped, writeExactly } from "../../values/tagged.js";
import {
  checkEffect, DEADLINE, divergence, DUE_MS_MAX, needsLiveRuns, never, randomOf, resultCodec,
  timeoutOf, type EffectOptions, type WorkflowCode,
} from "../code.js";
import type { Step, StepOptions } from "../context.js";
import {
  describeRequest, STEPS_MAX, targetOf,
  type Arrival, type History, type StepRecord, type StepRequest,
} from "./journal.js";

export interface Effect {
  name: string;
  /** With its arguments. */
  action: () => unknown;
  options: StepOptions;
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

export interface Ending {
  kind: "waiting" | "completed" | "failed" | "stuck" | "restarted";
  /** The result, the error or the next input. */
  text: string;
}

interface Winner {
  step: ReplayedStep;
  arrival: Arrival;
}

interface Wait {
  steps: readonly ReplayedStep[];
  /** The step whose result arrived first, if any has. */
  winner: () => Winner | undefined;
  resolve(index: number): void;
  reject(error: unknown): void;
}

export function unavailable(feature: string): () => never {
  return () => {
    throw needsLiveRuns(feature);
  };
}

/** Resolves when no promise callback is left to run. Cheaper than a turn of the event loop. */
function quiet(): Promise<void> {
  return new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));
}

class ReplayedStep implements Step<unknown> {
  /** A wait has returned it. */
  isReturned = false;
  /** How many steps had started when it first threw StepUncertain. */
  uncertainAt: number | undefined;

  constructor(
    readonly replay: Replay,
    readonly number: number,
    readonly record: StepRecord,
    /** How many waits had ended when it started. */
    readonly batch: number,
    readonly decode: (text: string) => unknown,
  ) {}

  get label(): string {
    return `step ${this.number} (${describeRequest(this.record)})`;
  }

  then<A, B>(
    resolved?: ((value: unknown) => A | PromiseLike<A>) | null,
    rejected?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    return this.replay.wait([this], false).then(() => this.#result()).then(resolved, rejected);
  }

  catch<B>(rejected?: ((error: unknown) => B | PromiseLike<B>) | null): Promise<unknown> {
    return this.then(null, rejected);
  }

  finally(settled?: (() => void) | null): Promise<unknown> {
    return this.then().finally(settled);
  }

  undo(): never {
    this.replay.reject("undo");
  }

  cleanup(): never {
    this.replay.reject("cleanup");
  }

  undoOptions(): never {
    this.replay.reject("undoOptions");
  }

  cancel(): never {
    this.replay.reject("cancel");
  }

  async within(ms: number): Promise<unknown> {
    const deadline = this.replay.sleep(ms, DEADLINE);
    const winner = await this.replay.wait([this, deadline], true)
      .finally(() => this.replay.abandon(deadline));
    if (winner > 0) throw timeoutOf(this.label, ms);
    return this.record.kind === "effect" ? this.then((value) => value ?? null) : this;
  }

  #result(): unknown {
    const { end } = this.record;
    if (end?.state === "completed") return this.decode(end.text);
    if (end?.state === "failed") throw new StepFailed(end.text);
    this.uncertainAt ??= this.replay.steps.length;
    throw new StepUncertain(`${this.label} has an unknown outcome: ${end?.text}`);
  }
}

export class Replay {
  /** Their records are copies of those in the history, followed by new ones. */
  readonly steps: ReplayedStep[] = [];
  /** The signals that remain queued. */
  readonly signals: History["signals"];
  /** How many steps started before the cancellation interrupted a wait. 0 without one. */
  stepsBeforeCancelled: number;
  readonly #code: WorkflowCode;
  readonly #history: History;
  readonly #options: ReplayOptions;
  #waits: Wait[] = [];
  #ending: Ending | undefined;
  #batch = 0;
  #lastOrder = 0;
  #nowMs: number;
  #randoms = 0;
  /** Only the function of the effect that was found can be running. */
  #isInEffect = false;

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

  /** The function did not repeat all steps of the history. */
  get hasDiverged(): boolean {
    return this.steps.length < this.#history.steps.length;
  }

  get waiting(): number[] {
    const numbers = this.#waits.flatMap((wait) => wait.steps.map((step) => step.number));
    return [...new Set(numbers)].sort((a, b) => a - b);
  }

  /**
   * The uncertain effects on which the function has not acted. A step that started after the
   * exception may depend on it. Likewise, the function may have given up on an effect at any wait,
   * and compensated in a later step.
   */
  get retriable(): ReplayedStep[] {
    const isUnanswered = (step: ReplayedStep): boolean => step.uncertainAt === this.steps.length;
    if (!this.steps.some(isUnanswered)) return [];
    const lastBatch = this.steps.at(-1)?.batch;
    return this.steps
      .filter(({ record }) => record.kind === "effect" && record.end?.state === "uncertain")
      .filter((step) => isUnanswered(step) || step.batch === lastBatch);
  }

  async play(): Promise<Ending> {
    void this.#runFunction();
    do await quiet(); while (!this.#ending && this.#wakeNext());
    if (this.#waits.length === 0) {
      this.#stick(`the workflow awaits something that is not a step; do I/O in w.step, and wait ` +
        `with w.sleep (${this.#code.location ?? this.#code.type.name})`);
    }
    this.#ending ??= { kind: "waiting", text: "" };
    this.#isInEffect = this.#options.find !== undefined;
    const missing = this.#history.steps[this.steps.length];
    if (this.#ending.kind === "stuck" || !missing) return this.#ending;
    const step = `step ${this.steps.length + 1} (${describeRequest(missing)})`;
    return { kind: "stuck", text: divergence(`it did not reach ${step}`) };
  }

  /** A race needs no result, only the step that ended first. */
  wait(steps: readonly ReplayedStep[], isRace: boolean): Promise<number> {
    this.#checkCaller();
    if (this.#ending) return never();
    // Only a queued signal can go to another wait meanwhile.
    const known = this.#earliest(steps, isRace);
    const hasSignal = steps.some((step) => step.record.kind === "signal");
    const winner = hasSignal ? () => this.#earliest(steps, isRace) : () => known;
    return new Promise((resolve, reject) => this.#waits.push({ steps, winner, resolve, reject }));
  }

  sleep(ms: number, name = ""): ReplayedStep {
    // A time that has already passed is a natural result of subtracting w.now.
    const bounded = typeof ms === "number" ? Math.min(Math.max(ms, 0), DUE_MS_MAX) : ms;
    const delayMs = milliseconds(bounded, "a sleep");
    const step = this.#start({ kind: "sleep", name, args: String(delayMs) }, () => null);
    step.record.dueMs = Math.min(step.record.startedMs + delayMs, DUE_MS_MAX);
    return step;
  }

  /** Makes the run stuck without starting the steps of this replay, which may rely on it. */
  reject(feature: string): never {
    const error = needsLiveRuns(feature);
    this.#stick(describe(error));
    this.steps.length = Math.min(this.steps.length, this.#history.steps.length);
    throw error;
  }

  abandon({ record }: ReplayedStep): void {
    record.end ??= { order: 0, timeMs: this.#options.nowMs, state: "abandoned", text: "" };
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
      if (error instanceof Reject) this.#ending ??= { kind: "failed", text: error.message };
      else this.#stick(error instanceof StepUncertain ? error.message : describe(error, location));
    }
  }

  #stick(text: string): void {
    this.#ending ??= { kind: "stuck", text };
  }

  #checkCaller(): void {
    if (!this.#isInEffect) return;
    throw new Error("the function of a step cannot start or await steps; move them out of it");
  }

  /** `params` has encoded the arguments of a message or child. */
  #start(wanted: StepRequest, decode: (text: string) => unknown, params?: Codec): ReplayedStep {
    this.#checkCaller();
    const number = this.steps.length + 1;
    const known = this.#history.steps[number - 1];
    const record = known ? { ...known } : { ...wanted, startedMs: this.#options.nowMs };
    const step = new ReplayedStep(this, number, record, this.#batch, decode);
    if (this.#ending) return step;
    const isSame = record.kind === wanted.kind && record.name === wanted.name &&
      targetOf(record) === targetOf(wanted);
    const [recorded = "", args = ""] = [record.args, wanted.args];
    if (number > STEPS_MAX) {
      this.#stick(describe(new RangeError(
        `${step.label} exceeds the limit of ${STEPS_MAX} steps; continue with w.restart`)));
    } else if (!isSame || !(params?.matches(recorded, args) ?? recorded === args)) {
      const change = isSame ? "now has other arguments" : `is now ${describeRequest(wanted)}`;
      this.#stick(describe(new Error(divergence(`${step.label} ${change}`))));
    } else {
      this.steps.push(step);
    }
    return step;
  }

  #arrivalFor({ kind, name, end, place }: StepRecord, isRace: boolean): Arrival | undefined {
    if (isRace && place) return place;
    if (end) return end.state === "abandoned" ? undefined : end;
    return kind === "signal" ? this.signals.find((signal) => signal.name === name) : undefined;
  }

  #earliest(steps: readonly ReplayedStep[], isRace: boolean): Winner | undefined {
    let first: Winner | undefined;
    for (const step of steps) {
      const arrival = this.#arrivalFor(step.record, isRace);
      if (arrival && arrival.order < (first?.arrival.order ?? Infinity)) first = { step, arrival };
    }
    return first;
  }

  /** A result that the function has seen before involves no waiting. */
  #isInterruptible(): boolean {
    return this.#waits.length > 0 && this.#waits.every((wait) => wait.steps.every(
      ({ record: { kind }, isReturned }) => kind !== "call" && kind !== "effect" && !isReturned));
  }

  #wakeNext(): boolean {
    let first: Winner & { wait: Wait } | undefined;
    for (const wait of this.#waits) {
      const winner = wait.winner();
      if (winner && winner.arrival.order < (first?.arrival.order ?? Infinity)) {
        first = { wait, ...winner };
      }
    }
    const cancellation = this.isCancelPending && this.#history.cancellation;
    if (cancellation && this.#isInterruptible() &&
        cancellation.order < Math.max(this.#lastOrder, first?.arrival.order ?? Infinity)) {
      this.stepsBeforeCancelled = this.steps.length;
      this.#consume(cancellation);
      for (const wait of this.#waits.splice(0)) wait.reject(new Interrupted());
      return true;
    }
    if (!first) return false;
    const { wait, step, arrival } = first;
    if (step.record.kind === "signal" && !step.record.end) {
      const index = this.signals.findIndex((signal) => signal === arrival);
      const text = this.signals.splice(index, 1)[0]?.text ?? "";
      step.record.end = { order: arrival.order, timeMs: arrival.timeMs, state: "completed", text };
    }
    step.isReturned = true;
    this.#consume(arrival);
    this.#waits.splice(this.#waits.indexOf(wait), 1);
    wait.resolve(wait.steps.indexOf(step));
    return true;
  }

  #consume({ order, timeMs }: Arrival): void {
    this.#batch++;
    this.#lastOrder = Math.max(this.#lastOrder, order);
    this.#nowMs = Math.max(this.#nowMs, timeMs);
  }

  #message(kind: "call" | "send", type: Actor, key: string, name: string, params: unknown) {
    const { params: codec, result } = type.message(name, "api", "internal");
    checkReceiver(this.#code.types, type, key);
    const [to, args] = [{ type: type.name, key }, codec.encode(params ?? {})];
    return this.#start({ kind, name, to, args }, (text) => result.decodeText(text), codec);
  }

  #effect(name: string, fn: unknown, args: unknown[], options: EffectOptions): ReplayedStep {
    checkKey(name, "a step's name");
    checkEffect(fn, options);
    for (const option of ["timeoutMs", "atMostOnce", "limit"]) {
      if (option in options) this.reject(option);
    }
    const codec = options.result && resultCodec(options.result);
    const step = this.#start({ kind: "effect", name },
      (text) => (codec ? codec.decodeText(text) : readUntyped(parseJson(text))));
    const { find } = this.#options;
    if (find?.number === step.number && !this.#ending) {
      this.#ending = { kind: "waiting", text: "" };
      const encode = (result: unknown): string => codec?.encode(result) ?? writeExactly(result);
      const action = (): unknown => (fn as (...args: unknown[]) => unknown)(...args);
      this.#isInEffect = true;
      find.found({ name, action, options, encode });
      this.#isInEffect = false;
    }
    return step;
  }

  /** The untyped implementation of WorkflowContext. */
  #context(): object {
    const { key, version, log, loggedUpTo = 0 } = this.#options;
    const { type } = this.#code;
    const now = (): Date => new Date(this.#nowMs);
    const reject = (feature: string): never => this.reject(feature);
    const options = (given: EffectOptions) => ({
      step: (name: string, fn: unknown, ...args: unknown[]) => this.#effect(name, fn, args, given),
    });
    return {
      key,
      version,
      get now() {
        return now();
      },
      // Inherited, so that `{ ...w }` does not read them.
      __proto__: {
        get shouldRestart() {
          return reject("w.shouldRestart");
        },
        get isReplaying() {
          return reject("w.isReplaying");
        },
      },
      ...Object.fromEntries(["shielded", "setProgress", "workflow"]
        .map((name) => [name, () => reject(`w.${name}`)])),
      random: () => randomOf(this.#history.id, this.#randoms++),
      log: (text: string) => {
        if (this.#lastOrder > loggedUpTo && !this.#ending) log?.(text);
      },
      options,
      step: options({}).step,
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
        checkReceiver(this.#code.types, child, key);
        const to = { type: child.name, key };
        const { params } = child.message("start", "api");
        const args = params.encode(input ?? {});
        const { result } = child.parts;
        return this.#start({ kind: "child", name: child.name, to, args },
          (text) => (result ? resultCodec(result).decodeText(text) : null), params);
      },
      detachedChild: () => reject("w.detachedChild"),
      race: (steps: readonly unknown[]) => {
        if (isPlainObject(steps)) reject("w.race with names");
        if (steps.length > 0 && steps.every((step) => step instanceof ReplayedStep)) {
          return this.wait([...steps], true);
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
