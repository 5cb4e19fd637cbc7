// A step, as one execution of a workflow's function holds it.

import { callSites } from "../../worker/location.js";
import type { Attempt, RunOptions, Step } from "../context.js";
import { Contender } from "./driver.js";
import type { Execution } from "./execution.js";
import { describeRequest, type Entry, type Request } from "./journal.js";
import type { Wait } from "./waits.js";

export type Action = (attempt: Attempt) => unknown;

/** An action, where the function has passed it. */
export interface Effect {
  readonly action: Action;
  readonly options: RunOptions;
  readonly encode: (result: unknown) => string;
  /** Counts the actions of an execution, from 1. */
  readonly index: number;
  /** The execution's `moves` and time at that point. */
  readonly moves: number;
  readonly nowMs: number;
  /** Whether the action's variables are still as they were. Unset until they were compared. */
  isUnchanged?: () => boolean;
}

/** What is needed to start a step. */
export interface Plan {
  readonly request: Request;
  /** Further members of its record, each after a comma. */
  readonly members: string;
  readonly decode: (text: string) => unknown;
  readonly effect?: Effect;
}

/** The frames in which a step is still the value of the expression that has started it. */
const FRAMES = 3;

type Settled<T> = ((value: unknown) => T | PromiseLike<T>) | null;

export class LiveStep extends Contender implements Step<unknown> {
  readonly waits = new Set<Wait>();
  /** Counts the execution's deliveries, from 1. 0 until its result is delivered. */
  deliveredAs = 0;
  /** The same for the first delivery that has shown its end, if only to a race. */
  endedAs = 0;
  /** How many steps had started when its result was delivered. */
  stepsAtDelivery = 0;
  /** The engine waits for it, even if the function does not. */
  isWatched = false;
  /** Awaiting it throws RunCancelled. */
  isCancelled = false;
  /** An effect that gets no further attempt. */
  isGivenUp = false;
  /** An effect that gets no first one. */
  mustNotBegin = false;
  /** A signal that has lost a race. If it is awaited again, `successor` takes its place. */
  isAbandoned = false;
  successor: LiveStep | undefined;
  /** The step that this one undoes. */
  undone: LiveStep | undefined;
  /** None of the function's code ran between the start of this effect and the wait for it. */
  isAwaitedAtOnce = false;
  #startSites: number[] | undefined;

  /** A step without an entry was started too late, and has no record. */
  constructor(
    readonly execution: Execution,
    readonly plan: Plan,
    readonly isShielded: boolean,
    readonly entry?: Entry,
  ) {
    super();
  }

  get kind(): Request["do"] {
    return this.plan.request.do;
  }

  get label(): string {
    return `step ${this.entry?.number} (${describeRequest(this.plan.request)})`;
  }

  /** `await` reads this at once, but calls it later. */
  get then(): <A, B>(resolved?: Settled<A>, rejected?: Settled<B>) => Promise<A | B> {
    if (this.#startSites) {
      this.isAwaitedAtOnce = this.#startSites.includes(callSites(readThen, 1)[0] ?? -1);
      this.#startSites = undefined;
    }
    return (resolved, rejected) => this.execution.resultOf(this).then(resolved, rejected);
  }

  /** `callee` is the function that the user has called. */
  noteStart(callee: (...args: never[]) => unknown): void {
    this.#startSites = callSites(callee, FRAMES);
  }

  catch<B>(rejected?: Settled<B>): Promise<unknown> {
    this.#noteChained();
    return this.execution.resultOf(this).catch(rejected);
  }

  finally(settled?: (() => void) | null): Promise<unknown> {
    this.#noteChained();
    return this.execution.resultOf(this).finally(settled);
  }

  async within(ms: number): Promise<unknown> {
    this.#noteChained();
    return this.execution.within(this, ms);
  }

  undo(...args: unknown[]): this {
    this.execution.addUndo(this, args);
    // eslint-disable-next-line @typescript-eslint/unbound-method -- only marks a frame
    if (this.#startSites) this.noteStart(this.undo);
    return this;
  }

  contend(stops: (() => void)[]): Promise<unknown> {
    return this.execution.resultOf(this, stops);
  }

  #noteChained(): void {
    this.isAwaitedAtOnce ||= this.#startSites !== undefined;
    this.#startSites = undefined;
  }
}

// eslint-disable-next-line @typescript-eslint/unbound-method -- only marks a frame
const readThen = Object.getOwnPropertyDescriptor(LiveStep.prototype, "then")?.get as () => unknown;
