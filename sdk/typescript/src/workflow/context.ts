// What a workflow's function can do.

import type * as z from "zod";
import type {
  Actor, ActorDeclaration, Args, Given, Names, ResultOut,
} from "../declarations/actor.js";
import type {
  InputIn, OutcomeOut, ProgressIn, Signals, Status, Workflow, WorkflowDeclaration,
} from "../declarations/workflow.js";

type Commands<D> = Names<D, "api" | "internal">;

/**
 * Work that has started. Awaiting it waits for its result, and throws StepFailed, StepUncertain or
 * RunCancelled. Steps that start before the first `await` run in parallel. If the function waits
 * for a step but ends without its result, as after a `Promise.all` that has failed, the step is
 * stopped and undone.
 *
 * A branch that loses a `Promise.race` keeps running until the function ends. Unless you await it
 * again, the steps whose results it gets after its loss are undone too. They stay, and become dead
 * letters, if the branch has gone on to a step without an undo step or has changed what the
 * function does. They also do if a later step runs a closure, which may have captured the result.
 *
 * If such a branch waits for a signal, a wait that has started since its loss gets that signal
 * first. Without such a wait, the loser takes it. A `w.signal` that is passed directly to
 * `Promise.race` or `Promise.any` takes no signal if it loses.
 *
 * On Bun, while a loser is pending, every wait from before its loss leaves its signal to a later
 * wait. Of the loser's later results, only the one that ends it is undone.
 */
export interface BaseStep<T> extends Pick<Promise<T>, "then" | "catch" | "finally"> {
  /**
   * Registers a function that undoes this step if the run fails or is cancelled. It also runs if
   * this step's outcome is unknown, but not if this step has failed or never began. A child undoes
   * itself, so its step takes none.
   *
   * @example
   * await w.step("charge", charge, card, 500).undo(refund, card);
   */
  undo<A extends unknown[]>(fn: (...args: A) => unknown, ...args: A): this;
  /** The same with a call, which takes the arguments of `w.call`. */
  undo<D extends ActorDeclaration, N extends Commands<D>>(
    type: Actor<D>, key: string, name: N, ...args: Args<D, N>
  ): this;
  /** Like `undo`, but it also runs after success and before `restart`. */
  cleanup<A extends unknown[]>(fn: (...args: A) => unknown, ...args: A): this;
  cleanup<D extends ActorDeclaration, N extends Commands<D>>(
    type: Actor<D>, key: string, name: N, ...args: Args<D, N>
  ): this;
  /** Sets the options of the functions that a later `undo` or `cleanup` gets. */
  undoOptions(options?: StepOptions): this;
}

/** A step of `w.step`. */
export interface FunctionStep<T> extends BaseStep<T> {
  /**
   * Waits for at most this long, and then throws StepTimeout. The step goes on until the function
   * ends, so you can wait again. A result of `undefined` becomes null here.
   */
  within(ms: number): Promise<T extends void ? null : T>;
  /**
   * Ends the retries, and aborts the attempt's `signal`. Awaiting the step still gives its real
   * outcome, or StepFailed if it never began. If nothing reads its result, it is undone even if the
   * run completes.
   */
  cancel(): void;
}

/** Any other step. */
export interface Step<T> extends BaseStep<T> {
  /** Waits for at most this long, and then throws StepTimeout. You can wait again. */
  within(ms: number): Promise<T>;
}

export interface RetryOptions {
  /** Further attempts, however they end. Default: no limit. */
  retries?: number;
  /**
   * The first pause, which doubles each time. Default: 1 s. Outside simulations, each pause varies
   * by up to half, so that steps which failed together do not return together.
   */
  retryDelayMinMs?: number;
  /** The longest pause. Default: 10 minutes. */
  retryDelayMaxMs?: number;
  /** An exception is final once the step is this old. Default: 12 hours. */
  retryPeriodMs?: number;
}

/**
 * At most `max` attempts with the same `name` and `key` run at once, in the whole app. Retries get
 * permits first. An attempt keeps its permit until its code returns, but for at most 10 minutes
 * after its timeout.
 */
export interface Limit {
  name: string;
  max: number;
  /** Such as a tenant. */
  key?: string;
  /**
   * Makes it a rate: at most `max` attempts begin within any period of this length, which is up
   * to 31 days. For example, `{ name: "mail", max: 100, key: tenant, perMs: 60_000 }`.
   * Network delays vary, so leave a margin. Changing the period starts a new count.
   */
  perMs?: number;
}

export type ErrorClass = abstract new (...args: never[]) => Error;

export interface StepOptions extends RetryOptions {
  /** Limits one attempt, up to 24 hours. Default: the workflow's `stepTimeoutMs`. */
  timeoutMs?: number;
  /**
   * A crash or timeout makes the step uncertain instead of repeating it. `retries` is then 0
   * by default.
   */
  atMostOnce?: boolean;
  limit?: Limit;
  /**
   * These errors end the retries like a Reject, and the wait throws them again, with their message
   * and fields. The journal has the class's name and position, so add new classes at the end, and
   * keep their names.
   */
  rejects?: readonly ErrorClass[];
}

export interface StepStarter {
  /**
   * Runs an ordinary function that does I/O, at least once, and records its result. It starts
   * later, may repeat, and is skipped in a replay. So pass data that changes as arguments, and
   * return what the workflow needs. An exception is retried, and a Reject fails the step.
   *
   * A replay compares a hash of the arguments. That ignores the order of an object's keys, and
   * members that are `undefined` or an empty collection. It also ignores a field at its literal
   * default, in an object that the workflow got through a schema, but not in a copy of it.
   *
   * @example
   * const room = await w.step("reserve", reserve, guest, 2).undo(release, guest);
   */
  step<A extends unknown[], T>(
    name: string, fn: (...args: A) => T, ...args: A
  ): FunctionStep<Awaited<T>>;
}

/** Another run of this app. If it does not exist, `signal` fails and `result` gets stuck. */
export interface OtherRun<W> {
  signal<N extends keyof Signals<W> & string>(name: N, value: Given<Signals<W>[N]>): Step<null>;
  cancel(): Step<null>;
  status(): Step<Status<W>>;
  /**
   * Waits until it has ended, also while it is stuck or restarts, and fails with its error. This
   * run is stuck if that one is terminated or deleted. Up to 10,000 steps may await one run.
   */
  result(): Step<OutcomeOut<W>>;
}

export interface WorkflowContext<W> extends StepStarter {
  /** The run's key. */
  readonly key: string;
  /** The app's version when the run started, or was last resumed or restarted. */
  readonly version: number;
  /** Cluster time of the last result that the run has used. */
  readonly now: Date;
  /** The journal is nearly full, so a long loop should call `restart`. */
  readonly shouldRestart: boolean;
  /** This code has run before. Use it for logs and metrics, and never to choose a step. */
  readonly isReplaying: boolean;
  /** From 0 to below 1, and the same in every replay. Not for secrets. */
  random(): number;
  /** Logs, except during a replay. */
  log(text: string): void;
  /** Stores a value of up to 16 KiB, which `status` returns and watchers get. It is no step. */
  setProgress(value: ProgressIn<W>): void;

  /**
   * Starts steps with these options. An instance of your own class needs a codec as `result`.
   *
   * @example
   * await w.options({ retries: 3, rejects: [CardDeclined] }).step("charge", charge, card, 500);
   */
  options<S extends z.ZodType>(options: StepOptions & { result: S }): {
    step<A extends unknown[]>(
      name: string, fn: (...args: A) => Given<S> | PromiseLike<Given<S>>, ...args: A
    ): FunctionStep<z.output<S>>;
  };
  options(options: StepOptions): StepStarter;
  /** Calls or queries an actor of this app, exactly once. */
  call<D extends ActorDeclaration, N extends Commands<D> | Names<D, "queries">>(
    type: Actor<D>, key: string, name: N, ...args: Args<D, N>
  ): Step<ResultOut<D, N>>;
  send<D extends ActorDeclaration, N extends Commands<D>>(
    type: Actor<D>, key: string, name: N, ...args: Args<D, N>
  ): void;
  sleep(ms: number): Step<null>;
  /** The oldest queued signal of this name. Only a wait that returns it consumes it. */
  signal<N extends keyof Signals<W> & string>(name: N): Step<z.output<Signals<W>[N]>>;
  /**
   * Starts another run, whose key must be free. This run owns the child: if it is undone, so is the
   * child, even after completing.
   */
  child<C extends WorkflowDeclaration>(
    type: Workflow<C>, key: string, input: InputIn<C>,
  ): Step<OutcomeOut<C>>;
  /**
   * Like `child`, but the new run belongs to no other, and the step ends once it has started.
   * `w.workflow(type, key).result()` waits for its result.
   */
  detachedChild<C extends WorkflowDeclaration>(
    type: Workflow<C>, key: string, input: InputIn<C>,
  ): Step<null>;
  workflow<C extends WorkflowDeclaration>(type: Workflow<C>, key: string): OtherRun<C>;
  /** Gives the index of the step that ended first, without throwing its error. */
  race(steps: readonly BaseStep<unknown>[]): Promise<number>;
  /**
   * Gives the name and result of the step that ended first, or throws its error. The others go on
   * until the function ends, and are then stopped and undone. A signal that loses stays queued.
   *
   * @example
   * const { name, value } = await w.race({ paid: w.signal("paid"), late: w.sleep(60_000) });
   */
  race<S extends Record<string, BaseStep<unknown>>>(
    steps: S,
  ): Promise<{ [N in keyof S]: { name: N; value: Awaited<S[N]> } }[keyof S & string]>;
  /** Runs a function whose steps a cancellation does not affect. */
  shielded<T>(scope: () => T | PromiseLike<T>): Promise<T>;
  /**
   * Continues with another input and an empty journal. Write `return w.restart(input)`. It first
   * waits for pending effects and children, and runs the cleanup steps. Outside a shield, a
   * cancellation during that time undoes the round. Queued signals are kept.
   */
  restart(input: InputIn<W>): Promise<never>;
}

export type WorkflowFunction = (w: unknown, input: unknown) => Promise<unknown>;
