// The `w` of a live run: the untyped implementation of WorkflowContext.

import type { Actor } from "../../actor.js";
import { checkKey } from "../../worker/context.js";
import type { Workflow } from "../../workflow.js";
import { never } from "../code.js";
import { currentAttempt, type Execution } from "./execution.js";
import { planChild, planMessage, planSignal, planSleep, type EffectOptions } from "./plans.js";
import { LiveStep, type Action } from "./step.js";

/** Its functions need no `this`, so that they can be destructured. */
export class LiveContext {
  readonly key: string;
  readonly version: number;
  readonly #execution: Execution;

  constructor(execution: Execution) {
    this.#execution = execution;
    this.key = execution.run.key;
    this.version = execution.run.version;
  }

  get now(): Date {
    return new Date(currentAttempt()?.nowMs ?? this.#execution.readTime());
  }

  get shouldRestart(): boolean {
    return this.#execution.shouldRestart;
  }

  readonly random = (): number => (currentAttempt() ?? this.#execution).random();

  readonly log = (text: string): void => this.#execution.log(text);

  readonly run = (name: string, action: Action, options: EffectOptions = {}): LiveStep => {
    checkKey(name, "a step's name");
    const step = this.#execution.start(this.#execution.planEffect(name, action, options));
    if (this.#execution.mayAttempt(step)) step.noteStart(this.run);
    return step;
  };

  readonly call = (to: Actor, key: string, name: string, params: unknown): LiveStep =>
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

  readonly race = (steps: readonly unknown[]): Promise<number> => {
    if (steps.length > 0 && steps.every((step) => step instanceof LiveStep)) {
      return this.#execution.race(steps);
    }
    throw new TypeError("w.race needs at least one step, and takes no promises");
  };

  readonly shielded = async (scope: () => unknown): Promise<unknown> =>
    await this.#execution.shielded(scope);

  readonly restart = (input: unknown): Promise<never> => {
    const { params } = this.#execution.run.code.type.message("start", "api");
    this.#execution.restart(params.encode(input ?? {}));
    return never();
  };
}
