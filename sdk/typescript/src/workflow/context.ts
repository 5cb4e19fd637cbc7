// What a workflow's function can do.

import type * as z from "zod";
import type { Actor, ActorDeclaration, Args, Given, Names, ResultOut } from "../actor.js";
import type { InputIn, OutcomeOut, Signals, Workflow, WorkflowDeclaration } from "../workflow.js";

/**
 * Work that has started. Awaiting it waits for its result, and throws StepFailed, Cancelled or
 * StepUncertain. Steps that start before the first `await` run in parallel.
 */
export interface Step<T> extends PromiseLike<T> {
  /** Waits for at most this long, and gives `undefined` after that. The step goes on. */
  within(ms: number): Promise<T | undefined>;
}

/** One attempt of a `w.run`. */
export interface Attempt {
  /** The same for all attempts of this step, also after `resume`. Pass it to external systems. */
  readonly key: string;
  /** From 1. A new leader counts from 1 again. */
  readonly number: number;
  /** Aborted at the step timeout. */
  readonly signal: AbortSignal;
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

type Commands<D> = Names<D, "api" | "internal">;

export interface WorkflowContext<W> {
  /** The run's key. */
  readonly key: string;
  /** The app's version when the run started, or was last resumed or restarted. */
  readonly version: number;
  /** Cluster time of the last result that the run has used. */
  readonly now: Date;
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
    options: RetryOptions & { result: S },
  ): Step<z.output<S>>;
  run<T>(
    name: string, action: (attempt: Attempt) => T | Promise<T>, options?: RetryOptions,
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
  /**
   * Gives the index of the step that ended first, without throwing its error. Unlike
   * Promise.race, it stops waiting for the others, so they consume no signal.
   */
  race(steps: readonly Step<unknown>[]): Promise<number>;
  /** Continues with another input and an empty journal. Write `return w.restart(input)`. */
  restart(input: InputIn<W>): Promise<never>;
}

export type WorkflowFunction = (w: unknown, input: unknown) => Promise<unknown>;
