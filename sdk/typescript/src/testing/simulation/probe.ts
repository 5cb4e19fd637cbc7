// Surrounds the handlers and actions of one simulated worker. It applies stubs and faults, checks
// replays, and passes what happens to an exploration.

import { AsyncResource } from "node:async_hooks";
import type { Actor } from "../../declarations/actor.js";
import { Reject, Retry } from "../../errors.js";
import type { Handler, ItemContext } from "../../handler/context.js";
import { describe } from "../../handler/location.js";
import type { UndoAttempt } from "../../handler/origin.js";
import { isRetried, type Implementation } from "../../worker/turn.js";
import type { Program } from "../../worker/worker.js";
import { never } from "../../workflow/code.js";
import type { Execution, Probe, RunView } from "../../workflow/live/execution.js";
import { argumentsOf } from "../../workflow/live/plans.js";
import { isAtMostOnce } from "../../workflow/live/repairs.js";
import type { Effect, EffectStep, LiveStep, Wait } from "../../workflow/live/step.js";
import { currentActivity, observing, type Activities } from "./activities.js";
import { noteReceivers } from "./captures.js";
import type { Fault, Faults } from "./faults.js";
import { ForgottenBranches } from "./forgotten-branches.js";
import { reportLeftovers } from "./leftovers.js";
import { thrownBy, watchFailure } from "./lost-errors.js";
import { Reader, type Read } from "./reads.js";
import { Budget, ReplayCheck } from "./replay-check.js";
import type { Process } from "./world.js";

type Attempt = UndoAttempt<unknown>;
export type Outcome = { value: unknown } | { error: unknown };

export interface Observer {
  /** Call the result when the handler has ended. */
  handler(type: Actor, name: string, c: ItemContext, input: unknown):
    (outcome: Outcome, remark: string) => void;
  /** Without an outcome, the action has not run. */
  attempt(step: LiveStep, outcome: Outcome | undefined, remark: string): void;
  run(execution: Execution): void;
}

/** A workflow's function would not take the same steps again. */
export class Nondeterminism extends Error {
  override name = "Nondeterminism";
}

/** A workflow loses a signal, a step or part of an error. */
export class WorkflowMistake extends Error {
  override name = "WorkflowMistake";
}

/** A library's clock shows another day, hour and second in a replay. */
const REPLAY_SHIFT_MS = 400 * 86_400_000 + 13 * 3_600_000 + 61_001;
const INJECTED = "a fault of the simulation";

/** An exploration must not print the same warning for each trial. */
const printed = new Set<string>();

/** As node:assert, Chai, Vitest and Jest throw them. */
export function isAssertion(error: unknown): error is Error {
  return error instanceof Error && (/Assertion/.test(error.name) || "matcherResult" in error);
}

/** In virtual time, on behalf of the current handler or attempt. */
export function sleepIn(process: Process, ms: number): Promise<void> {
  const activity = currentActivity();
  if (activity) activity.virtualWaits++;
  return new Promise((resolve) => process.after(ms, () => {
    if (activity) activity.virtualWaits--;
    resolve();
  }));
}

function warn({ label, log, code }: RunView, what: string): void {
  const text = `troupe: ${label} ${what} (${code.location})`;
  const kind = `${code.location} ${what.split(",", 1)[0]}`;
  log.warn(text);
  if (!printed.has(kind)) process.emitWarning(text);
  printed.add(kind);
}

export class WorkerProbe extends Reader implements Probe {
  readonly noteFailure = watchFailure;
  readonly #branches = new ForgottenBranches();
  readonly #process: Process;
  readonly #activities: Activities;
  readonly #faults: Faults;
  readonly #observer: Observer | undefined;
  readonly #checks = new WeakMap<Execution, ReplayCheck>();
  readonly #budget = new Budget();
  readonly #libraryReads = new WeakMap<RunView, Read>();

  constructor(process: Process, activities: Activities, faults: Faults, observer?: Observer) {
    super();
    this.#process = process;
    this.#activities = activities;
    this.#faults = faults;
    this.#observer = observer;
  }

  instrument(program: Program): Program {
    const types = [...program.types].map(([name, one]) => [name, this.#implement(one)] as const);
    return { ...program, types: new Map(types) };
  }

  noteRead({ run, isReplica }: Execution, read: Read | undefined): number {
    const { world } = this.#process;
    if (read?.isMistake) {
      world.fail(new Nondeterminism(`${run.label} calls ${read.what} outside a step, so a replay ` +
        `would differ; use w.now or w.random(), or move it into w.step (${read.location})`));
    } else if (read) {
      this.#libraryReads.set(run, read);
    }
    return world.timeMs + (read && isReplica ? REPLAY_SHIFT_MS : 0);
  }

  noteAction({ action }: Effect): void {
    if (this.#budget.take("this", action)) noteReceivers(action);
  }

  noteStart(step: LiveStep): void {
    this.#branches.noteStart(step);
  }

  noteLeftovers(execution: Execution, waits: Wait[], stepsBeforeSlice: number): void {
    void reportLeftovers(execution, waits, stepsBeforeSlice, this.#branches);
  }

  fail(text: string): void {
    this.#process.world.fail(new WorkflowMistake(text));
  }

  review(execution: Execution): boolean {
    const { run } = execution;
    this.#process.world.activeMs = this.#process.world.nowMs;
    this.#observer?.run(execution);
    const check = this.#checks.get(execution) ??
      new ReplayCheck(execution, this.#budget, (what) => warn(run, what));
    this.#checks.set(execution, check);
    if (check.next()) return true;
    if (!check.difference) return false;
    const read = this.#libraryReads.get(run);
    const cause = read ? `It reaches ${read.what} outside a step (${read.location}).`
      : "Look for a step that changes the function's variables, and for a clock, random " +
        `number or shared variable outside a step (${run.code.location}).`;
    this.#process.world.fail(
      new Nondeterminism(`${run.label} differs from its replay: ${check.difference}. ${cause}`));
    return false;
  }

  attempt(step: EffectStep, attempt: Attempt): unknown {
    // A late repeat needs the arguments after the step has ended.
    const effect = { ...step.plan.effect };
    const { name } = effect;
    const label = `the step ${name} of ${step.execution.run.label}`;
    return this.#asActivity(label, () => {
      const failure = this.#faults.takeFailure(name);
      if (failure) throw failure;
      const fault = this.#faults.takeForStep(name, attempt.key);
      if (fault) return this.#attemptWith(fault, step, attempt, effect, label);
      if (!this.#faults.repeated.has(name)) return this.#call(step, attempt, effect, "");
      return (async () => {
        await this.#call(step, attempt, effect, "");
        if (isAtMostOnce(step)) throw new Error(INJECTED);
        return this.#call(step, attempt, effect, "");
      })();
    });
  }

  #implement(given: Implementation): Implementation {
    const { type, handlers, migrate, workflow, isReplay } = given;
    if (isReplay) return { ...given, workflow: workflow && { ...workflow, probe: this } };
    const wrap = (name: string, handler: Handler): Handler => (c, input) => this.#asActivity(
      `${type.name}.${name} of ${JSON.stringify(c.key)}`,
      () => this.#handle(given, name, handler, c, input));
    return {
      ...given,
      handlers: new Map([...handlers].map(([name, handler]) => [name, wrap(name, handler)])),
      migrate: migrate && wrap("migrate", migrate),
    };
  }

  #asActivity(label: string, body: () => unknown): unknown {
    const process = this.#process;
    // The code that has killed its own worker may have had more to run.
    if (process.state === "ended") return never();
    process.world.activeMs = process.world.nowMs;
    return this.#activities.run(label, process, body);
  }

  #check(outcome: Outcome): void {
    if ("error" in outcome && isAssertion(outcome.error)) this.#process.world.fail(outcome.error);
  }

  #noteThrowing(code: Implementation, name: string, c: ItemContext, outcome: Outcome): void {
    const { throwing } = this.#process.world;
    const actor = `${code.type.name}/${c.key}`;
    if (c.item.kind !== "query") throwing.delete(actor);
    if (!("error" in outcome) || !isRetried(c.item, code.retryExceptions)) return;
    const { error } = outcome;
    if (error instanceof Reject || error instanceof Retry || c.signal.aborted) return;
    throwing.set(actor, { handler: `${code.type.name}.${name}`, problem: describe(error) });
  }

  #handle(
    code: Implementation, name: string, handler: Handler, c: ItemContext, input: unknown,
  ): unknown {
    const { type } = code;
    const call = (remark: string): unknown => {
      const note = this.#observer?.handler(type, name, c, input);
      return observing(() => handler(c, input), (outcome) => {
        note?.(outcome, remark);
        this.#noteThrowing(code, name, c, outcome);
        this.#check(outcome);
      });
    };
    const fault = c.item.kind !== "query" && this.#faults.takeForHandler(`${type.name}.${name}`);
    if (!fault) return call("");
    if (fault.kind === "late") {
      return sleepIn(this.#process, fault.amount).then(() => call(`${fault.amount} ms late`));
    }
    return observing(() => call("but its result is lost, so it runs again"), () => {
      throw new Retry(fault.amount);
    });
  }

  #call(step: EffectStep, attempt: Attempt, effect: Effect, remark: string): unknown {
    const { name, action } = effect;
    const stub = this.#faults.stubs.get(name);
    const { key: run } = step.execution.run;
    const call = (): unknown => {
      const args = argumentsOf(effect);
      return stub ? stub({ ...attempt, run, args }) : action(...args);
    };
    return observing(call, (outcome) => {
      if ("error" in outcome) thrownBy.set(step.entry, outcome.error);
      this.#observer?.attempt(step, outcome, remark);
      this.#check(outcome);
    });
  }

  async #attemptWith(
    { kind, amount }: Fault, step: EffectStep, attempt: Attempt, effect: Effect, label: string,
  ): Promise<unknown> {
    const { world } = this.#process;
    if (kind === "error" || kind === "reject") {
      const how = kind === "reject" ? "fails permanently" : "fails";
      this.#observer?.attempt(step, undefined, `${how} without running`);
      throw kind === "reject" ? new Reject(INJECTED) : new Error(INJECTED);
    }
    if (kind === "late") {
      await this.#delay(amount);
      return this.#call(step, attempt, effect, `${amount} ms late`);
    }
    if (kind === "slow") {
      try {
        return await this.#call(step, attempt, effect, `but the response takes ${amount} ms`);
      } finally {
        await this.#delay(amount);
      }
    }
    if (kind === "lost") {
      await this.#call(step, attempt, effect, "but the response is lost");
      throw new Error(INJECTED);
    }
    if (!isAtMostOnce(step)) {
      const call = async (): Promise<unknown> =>
        await this.#call(step, attempt, effect, "as a late repeat");
      const repeat = (): unknown =>
        this.#activities.run(label, world.test, () => call().catch(() => undefined));
      const context = new AsyncResource("troupe");
      world.chores++;
      world.test.after(amount, () => {
        world.chores--;
        context.runInAsyncScope(repeat);
      });
    }
    return this.#call(step, attempt, effect, "");
  }

  /** The trial does not end before it, even if the attempt times out. */
  #delay(ms: number): Promise<void> {
    const { world } = this.#process;
    world.chores++;
    world.test.after(ms, () => world.chores--);
    return sleepIn(this.#process, ms);
  }
}
