// The `w` of a live run: the untyped implementation of WorkflowContext.

import type { Actor } from "../../declarations/actor.js";
import type { Workflow } from "../../declarations/workflow.js";
import { isPlainObject } from "../../values/json.js";
import { never, resultCodec, type EffectOptions } from "../code.js";
import {
  planChild, planDetachedChild, planMessage, planResult, planSignal, planSleep, planStep,
} from "./plans.js";
import { currentScope } from "./scope.js";
import { LiveStep, type Effect, type Plan, type RunInfo } from "./step.js";

/** The execution, as its `w` sees it. */
export interface ContextHost {
  readonly run: RunInfo;
  readonly shouldRestart: boolean;
  readonly isReplaying: boolean;
  readonly nextPlace: Pick<Effect, "index" | "nowMs">;
  readTime(): number;
  random(): number;
  log(text: string): void;
  checkNotInStep(action: string): void;
  setProgress(text: string): void;
  start(plan: Plan): LiveStep;
  race(steps: readonly LiveStep[]): Promise<number>;
  shielded(scope: () => unknown): Promise<unknown>;
  restart(input: string): void;
  throwCancelled(): void;
}

const PROGRESS_BYTES_MAX = 16 * 1024;

/** Its members need no `this`, so that it can be destructured, spread or wrapped in a Proxy. */
export class LiveContext {
  readonly key: string;
  readonly version: number;
  readonly #execution: ContextHost;

  constructor(execution: ContextHost) {
    this.#execution = execution;
    this.key = execution.run.key;
    this.version = execution.run.version;
    const now = (): Date => new Date(currentScope()?.attempt?.nowMs ?? execution.readTime());
    Object.defineProperties(this, {
      now: { get: now, enumerable: true },
      shouldRestart: { get: () => execution.shouldRestart },
      isReplaying: { get: () => execution.isReplaying },
    });
  }

  readonly random = (): number => (currentScope()?.attempt ?? this.#execution).random();

  readonly log = (text: string): void => this.#execution.log(text);

  readonly setProgress = (value: unknown): void => {
    this.#execution.checkNotInStep("set the run's progress; use attempt().publish");
    const { name, parts: { progress } } = this.#execution.run.code.type;
    if (!progress) throw new TypeError(`${name} declares no progress`);
    const text = resultCodec(progress).encode(value);
    if (Buffer.byteLength(text) > PROGRESS_BYTES_MAX) {
      throw new RangeError("a run's progress has at most 16 KiB");
    }
    this.#execution.setProgress(text);
  };

  readonly options = (options: EffectOptions) => ({
    step: (name: string, action: unknown, ...args: unknown[]): LiveStep =>
      this.#execution.start(planStep(name, action, args, options, this.#execution.nextPlace)),
  });

  readonly step = this.options({}).step;

  readonly call = (to: Actor, key: string, name: string, params?: unknown): LiveStep =>
    this.#execution.start(planMessage(this.#execution.run.code, "call", to, key, name, params));

  readonly send = (to: Actor, key: string, name: string, params: unknown): void => {
    const plan = planMessage(this.#execution.run.code, "send", to, key, name, params);
    if (this.#execution.start(plan).isCancelled) this.#execution.throwCancelled();
  };

  readonly sleep = (ms: number): LiveStep => this.#execution.start(planSleep(ms));

  readonly signal = (name: string): LiveStep =>
    this.#execution.start(planSignal(this.#execution.run.code, name));

  readonly child = (child: Workflow, key: string, input: unknown): LiveStep =>
    this.#execution.start(planChild(this.#execution.run.code, child, key, input));

  readonly detachedChild = (child: Workflow, key: string, input: unknown): LiveStep =>
    this.#execution.start(planDetachedChild(this.#execution.run.code, child, key, input));

  readonly workflow = (type: Workflow & Actor, key: string) => ({
    signal: (name: string, value: unknown): LiveStep => this.call(type, key, name, value),
    cancel: (): LiveStep => this.call(type, key, "cancel"),
    status: (): LiveStep => this.call(type, key, "status"),
    result: (): LiveStep => this.#execution.start(planResult(this.#execution.run.code, type, key)),
  });

  readonly race = (given: object): Promise<unknown> => {
    const [names, steps] = [Object.keys(given), Object.values(given) as unknown[]];
    if (steps.length === 0 || !steps.every((step) => step instanceof LiveStep)) {
      throw new TypeError("w.race needs at least one step, and takes no promises");
    }
    const winner = this.#execution.race(steps);
    if (!isPlainObject(given)) return winner;
    return winner.then(async (index) => ({ name: names[index], value: await steps[index] }));
  };

  readonly shielded = (scope: () => unknown): Promise<unknown> => this.#execution.shielded(scope);

  readonly restart = (input: unknown): Promise<never> => {
    const { params } = this.#execution.run.code.type.message("start", "api");
    this.#execution.restart(params.encode(input ?? {}));
    return never();
  };
}
