// A step, as one execution of a workflow's function holds it.

import type { AsyncResource } from "node:async_hooks";
import { withoutDetails } from "../../handler/location.js";
import type { Logger } from "../../handler/log.js";
import { RUN_RESULT, type WorkflowCode } from "../code.js";
import type { Step, StepOptions } from "../context.js";
import { watchHandlers } from "./awaiters.js";
import { Contender, type Group } from "./driver.js";
import type { Ending } from "./ending.js";
import { describeRequest, type Entry, type Journal, type Request } from "./journal.js";

/** A step's function, its *action*, where the workflow has passed it. */
export interface Effect {
  readonly name: string;
  readonly action: (...args: unknown[]) => unknown;
  /** As JSON, for as long as an attempt may need them. */
  args?: string;
  readonly options: StepOptions;
  readonly encode: (result: unknown) => string;
  /** Counts the actions of an execution, from 1. */
  readonly index: number;
  /** The function's time at that point, and the values of its AsyncLocalStorages. */
  readonly nowMs: number;
  readonly context: AsyncResource;
}

/** What is needed to start a step. */
export interface Plan {
  readonly request: Request;
  /** Further members of its record, each after a comma. */
  readonly members: string;
  /** `isHashed` is that of the step's record. */
  readonly decode: (text: string, isHashed: boolean) => unknown;
  readonly effect?: Effect;
  readonly isQuery?: boolean;
}

/** A step that has an effect and a record. */
export type EffectStep = LiveStep & { entry: Entry; plan: { effect: Effect } };

/** Ends with the first of its steps. */
export interface Wait {
  readonly steps: readonly LiveStep[];
  /** It needs only the index of that step, and no result. */
  readonly isRace: boolean;
  /** It was made in a shield, and not only for an error handler. */
  readonly isShielded: boolean;
  /** The function that resolves its promise. */
  readonly settle: (value: never) => void;
  resolve(index: number): void;
  reject(error: unknown): void;
}

/** The run, as the parts of an execution see it. */
export interface RunInfo {
  readonly code: WorkflowCode;
  readonly key: string;
  readonly version: number;
  readonly journal: Journal;
  /** Such as `Trip "t1"`. */
  readonly label: string;
  readonly log: Logger;
}

/** The execution, as a step and the code that holds one see it. */
export interface StepHost {
  readonly run: RunInfo;
  readonly steps: readonly LiveStep[];
  readonly ending: Ending | undefined;
  readonly hasRules8: boolean;
  readonly nowMs: number;
  resultOf(step: LiveStep): Promise<unknown>;
  memberOf(step: LiveStep, group: Group): Promise<unknown>;
  observe(step: LiveStep): Promise<unknown>;
  within(step: LiveStep, ms: number): Promise<unknown>;
  addUndo(step: LiveStep, kind: "undo" | "cleanup", args: unknown[], options: StepOptions): void;
  withdraw(step: LiveStep): void;
  offer(number: number): void;
  decode(step: LiveStep): unknown;
  suspect(what: string): void;
}

type Settled<T> = ((value: unknown) => T | PromiseLike<T>) | null;

export class LiveStep extends Contender implements Step<unknown> {
  readonly waits = new Set<Wait>();
  /** Counts the execution's deliveries, from 1. 0 until its result is delivered. */
  deliveredAs = 0;
  /** The same for the first delivery that has shown its end, if only to a race. */
  endedAs = 0;
  /** How many steps had started when its result was delivered. */
  stepsAtDelivery = 0;
  /** The engine waits for it, even if the function does not. A peek leaves a failure unread. */
  watch: "read" | "peek" | undefined;
  /** A wait has included it. */
  isAwaited = false;
  /** What had woken the branch that has started it. */
  cause: LiveStep | "cancellation" | undefined;
  /** Only a branch that had lost its race has got its result. */
  isUnseen = false;
  /** A wait has thrown its error. */
  hasThrown = false;
  /** `w.race` has returned its index. */
  hasWon = false;
  /** Awaiting it throws RunCancelled. */
  isCancelled = false;
  /** The function has called its `cancel`, or has ended and given it up. */
  isWithdrawn = false;
  /** An effect that gets no further attempt. */
  isGivenUp = false;
  /** An effect that gets no first one. */
  mustNotBegin = false;
  /** A signal that has lost a race. If it is awaited again, `successor` takes its place. */
  isAbandoned = false;
  successor: LiveStep | undefined;
  /** How many undo and cleanup steps it has. */
  undoSteps = 0;
  /** One of them is an undo step. */
  hasUndo = false;
  /** For one of those: that step, and which of them this is. */
  undoes: { step: LiveStep; index: number } | undefined;
  #undoOptions: StepOptions = {};

  /** A step without an entry was started too late, and has no record. */
  constructor(
    readonly execution: StepHost,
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

  /** It may change something outside the run. */
  get isWork(): boolean {
    return !this.isPassive && !this.plan.isQuery;
  }

  /** It only waits, so nothing is left behind if it is abandoned. */
  get isPassive(): boolean {
    const { do: kind, name } = this.plan.request;
    return kind === "sleep" || kind === "signal" || (kind === "call" && name === RUN_RESULT);
  }

  /** It has failed, and not because of a handler's bug. */
  get isRejected(): boolean {
    return this.entry?.outcome?.state === "failed" && !this.entry.outcome.threw;
  }

  /** It has ended in a way that needs an operator. */
  get isTroubled(): boolean {
    const { entry, execution } = this;
    if (!entry?.outcome || !execution.run.journal.faulty.has(entry)) return false;
    return entry.outcome.state === "uncertain" || entry.outcome.threw === true;
  }

  /** Of a step that has failed, without what only operators see. */
  get failureMessage(): string {
    const text = this.entry?.outcome?.text ?? "";
    return this.entry?.isHashed ? withoutDetails(text) : text;
  }

  then<A, B>(resolved?: Settled<A>, rejected?: Settled<B>): Promise<A | B> {
    if (!resolved && rejected && this.execution.hasRules8) {
      return this.catch(rejected) as Promise<A | B>;
    }
    return this.execution.resultOf(this).then(resolved, rejected);
  }

  /** It waits for the step only if its own promise is awaited, unlike in `void step.catch(log)`. */
  catch<B>(rejected?: Settled<B>): Promise<unknown> {
    const { execution } = this;
    if (!execution.hasRules8 || !rejected) return execution.resultOf(this).catch(rejected);
    let isAwaited = false;
    let hasValue = false;
    const caught = execution.observe(this).then((value) => {
      hasValue = true;
      this.isRead ||= isAwaited;
      return value;
    }, rejected);
    watchHandlers(caught, () => {
      isAwaited = this.isAwaited = true;
      this.isRead ||= hasValue;
    });
    return caught;
  }

  finally(settled?: (() => void) | null): Promise<unknown> {
    return this.execution.resultOf(this).finally(settled);
  }

  async within(ms: number): Promise<unknown> {
    return this.execution.within(this, ms);
  }

  undo(...args: unknown[]): this {
    this.execution.addUndo(this, "undo", args, this.#undoOptions);
    return this;
  }

  cleanup(...args: unknown[]): this {
    this.execution.addUndo(this, "cleanup", args, this.#undoOptions);
    return this;
  }

  undoOptions(options: StepOptions = {}): this {
    this.#undoOptions = options;
    return this;
  }

  cancel(): void {
    if (!this.plan.effect) throw new TypeError("only a w.step can be cancelled");
    this.execution.withdraw(this);
  }

  contend(group: Group): Promise<unknown> {
    return this.execution.memberOf(this, group);
  }
}
