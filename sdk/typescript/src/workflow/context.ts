// What a workflow's function can do.

import type * as z from "zod";
import type { Actor, ActorDeclaration, Args, Given, Names, ResultOut } from "../actor.js";
import type { InputIn, OutcomeOut, Signals, Workflow, WorkflowDeclaration } from "../workflow.js";

/**
 * What `cancel` does. "stop" makes every further step throw RunCancelled, unless it is shielded.
 * "interrupt" makes one wait for sleeps, signals or children throw Cancelled.
 */
export type Cancellation = "stop" | "interrupt";

type Commands<D> = Names<D, "api" | "internal">;

/**
 * Work that has started. Awaiting it waits for its result, and throws StepFailed, StepUncertain,
 * RunCancelled or Cancelled. Steps that start before the first `await` run in parallel.
 */
export interface Step<T> extends Pick<Promise<T>, "then" | "catch" | "finally"> {
  /** Waits for at most this long, and gives `undefined` after that. The step goes on. */
  within(ms: number): Promise<T | undefined>;
  /**
   * Registers an action that undoes this step if the run fails or is cancelled. It also runs if
   * this step's outcome is unknown, but not if this step has failed or never began.
   */
  undo(action: (attempt: UndoAttempt<T>) => unknown, options?: RunOptions): Step<T>;
  /** The same with a call, which takes the arguments of `w.call`. */
  undo<D extends ActorDeclaration, N extends Commands<D>>(
    type: Actor<D>, key: string, name: N, ...args: Args<D, N>
  ): Step<T>;
}

/** One attempt of a `w.run`. */
export interface Attempt {
  /** The same for all attempts of this step, also after `resume`. Pass it to external systems. */
  readonly key: string;
  /** From 1. */
  readonly number: number;
  /** Aborted at the step's timeout, when the run is terminated, and by a "stop" cancellation. */
  readonly signal: AbortSignal;
  /** Sends an event to the run's watchers, such as progress. It is not part of the journal. */
  readonly publish: (value: unknown) => void;
}

/** One attempt of an undo action. */
export interface UndoAttempt<T> extends Attempt {
  /** The `key` that the undone action got, or "" for a call or child. */
  readonly undoneKey: string;
  /** Of the undone step. Undefined if its outcome is unknown. */
  readonly result: T | undefined;
}

export interface RetryOptions {
  /** Further attempts after exceptions. Default: no limit. */
  retries?: number;
  /** The first pause, which doubles each time. Default: 1 s. */
  retryDelayMinMs?: number;
  /** The longest pause. Default: 10 minutes. */
  retryDelayMaxMs?: number;
  /** An exception is final once the step is this old. Default: 12 hours. */
  retryPeriodMs?: number;
}

/** At most `max` attempts with the same `name` and `key` run at once, in the whole app. */
export interface Limit {
  name: string;
  max: number;
  /** Such as a tenant. */
  key?: string;
}

export interface RunOptions extends RetryOptions {
  /** Limits one attempt, up to 24 hours. Default: the workflow's `stepTimeoutMs`. */
  timeoutMs?: number;
  /**
   * A crash or timeout makes the step uncertain instead of repeating it. `retries` is then 0
   * by default.
   */
  atMostOnce?: boolean;
  limit?: Limit;
}

export interface WorkflowContext<W> {
  /** The run's key. */
  readonly key: string;
  /** The app's version when the run started, or was last resumed or restarted. */
  readonly version: number;
  /** Cluster time of the last result that the run has used. */
  readonly now: Date;
  /** The journal is nearly full, so a long loop should call `restart`. */
  readonly shouldRestart: boolean;
  /** From 0 to below 1, and the same in every replay. Not for secrets. */
  random(): number;
  /** Logs, except during a replay. */
  log(text: string): void;

  /**
   * Runs a function that does I/O, at least once, and records its result. An exception is retried,
   * and a Reject fails the step. An instance of your own class needs a codec as `result`.
   */
  run<S extends z.ZodType>(
    name: string,
    action: (attempt: Attempt) => Given<S> | Promise<Given<S>>,
    options: RunOptions & { result: S },
  ): Step<z.output<S>>;
  run<T>(
    name: string, action: (attempt: Attempt) => T | Promise<T>, options?: RunOptions,
  ): Step<T extends void ? null : T>;
  /** Calls an actor of this app, exactly once. */
  call<D extends ActorDeclaration, N extends Commands<D>>(
    type: Actor<D>, key: string, name: N, ...args: Args<D, N>
  ): Step<ResultOut<D, N>>;
  send<D extends ActorDeclaration, N extends Commands<D>>(
    type: Actor<D>, key: string, name: N, ...args: Args<D, N>
  ): void;
  sleep(ms: number): Step<null>;
  /** The oldest queued signal of this name. Only a wait that returns it consumes it. */
  signal<N extends keyof Signals<W> & string>(name: N): Step<z.output<Signals<W>[N]>>;
  /** Starts another run, whose key must be free. */
  child<C extends WorkflowDeclaration>(
    type: Workflow<C>, key: string, input: InputIn<C>,
  ): Step<OutcomeOut<C>>;
  /** Gives the index of the step that ended first, without throwing its error. */
  race(steps: readonly Step<unknown>[]): Promise<number>;
  /** Runs a function whose steps a cancellation does not affect. */
  shielded<T>(scope: () => T | PromiseLike<T>): Promise<T>;
  /** Continues with another input and an empty journal. Write `return w.restart(input)`. */
  restart(input: InputIn<W>): Promise<never>;
}

export type WorkflowFunction = (w: unknown, input: unknown) => Promise<unknown>;
