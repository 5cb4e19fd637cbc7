// Runs the attempts of one live run's effects, and decides when their retries end.
//
// An effect is *startable* while it may have an attempt, *granted* from the append of that attempt
// until its confirmation, and then *confirmed* until its action is called.
//
// An action must see the variables as they were when the function passed it. If the function has
// moved on since, a second execution replays up to that point, and calls its own copy of the
// action. That execution is kept, so it follows the first at the cost of one replay in all. Only
// an action that it has already passed needs a new one: a retry, an undo step, or one that has
// waited for a permit. Once that is frequent, a replay also compares the variables of the other
// actions with those of the first execution. While they stay equal, those actions need no replay.

import { AsyncResource } from "node:async_hooks";
import { inspect } from "node:util";
import type { Clock } from "../../clock.js";
import { Reject, Retry } from "../../errors.js";
import { errorTypeOf, type Span, startWork, within } from "../../tracing.js";
import { shorten } from "../../values/json.js";
import { writeUntyped } from "../../values/tagged.js";
import { describe } from "../../worker/location.js";
import type { FailureCause } from "../../worker/protocol.js";
import { origin, type RunScope } from "../../worker/rejections.js";
import {
  hash, HOUR_MS, LATE_MS, outcomeWith, randomOf, RESULT_BYTES_MAX, type StepEnd,
} from "../code.js";
import type { UndoAttempt } from "../context.js";
import { watchIfEqual } from "./closures.js";
import { Execution, type RunView } from "./execution.js";
import type { Entry } from "./journal.js";
import { lostChange, watchChanges } from "./lost-changes.js";
import { rejectionOf } from "./rejection.js";
import { repairOf } from "./repairs.js";
import type { Action, Effect, LiveStep } from "./step.js";

/** A step that has an effect and a record. */
type EffectStep = LiveStep & { entry: Entry; plan: { effect: Effect } };

interface Running {
  controller?: AbortController;
  cancelTimer?: () => void;
  span?: Span;
  /** It has been aborted, but keeps its permit. This records its end once its action returns. */
  overdue?: () => void;
}

const TIMEOUTS_MAX = 5;
/** An aborted action with a permit has this long to return. One that hangs must not keep it. */
const GRACE_MS = 600_000;
/** Comparing an action's variables costs about as much as this many replays of its step. */
const REPLAYS_BEFORE_COMPARING = 20;
/** Per slice, because comparing holds the event loop. */
const COMPARING_MS_MAX = 200;
const RETRY_PERIOD_MS = 12 * HOUR_MS;
const UNSENT_CHARACTERS_MAX = 16 * 1024 * 1024;

function abort(running: Running, reason: string): void {
  (running.controller ??= new AbortController()).abort(new Error(reason));
}

export class Effects {
  readonly #run: RunView;
  readonly #clock: Clock;
  /** Learns by how much the number of attempts has changed. */
  readonly #count: (change: number) => void;
  /** All that have no result. */
  readonly #pending = new Set<EffectStep>();
  readonly #unreviewed = new Set<EffectStep>();
  readonly #startable = new Set<EffectStep>();
  #granted: EffectStep[] = [];
  /** The last is called first. */
  #confirmed: EffectStep[] = [];
  /** Those that wait for the second execution, by the index of their action. */
  readonly #sought = new Map<number, EffectStep>();
  /** From the grant to the end of the attempt. */
  readonly #attempts = new Map<EffectStep, Running>();
  #follower: Execution | undefined;
  #replays = 0;
  #comparingEndMs = 0;
  #isCancelNoted = false;

  constructor(run: RunView, clock: Clock, count: (change: number) => void) {
    this.#run = run;
    this.#clock = clock;
    this.#count = count;
  }

  get hasPending(): boolean {
    return this.#pending.size > 0;
  }

  get hasStartable(): boolean {
    return this.#startable.size > 0;
  }

  get hasAttempts(): boolean {
    return this.#attempts.size > 0;
  }

  /** For an effect that has started or changed. */
  review(step: LiveStep): void {
    this.#pending.add(step as EffectStep);
    this.#unreviewed.add(step as EffectStep);
  }

  /** Returns true if it has ended an effect. */
  reviewAll(): boolean {
    if (this.#run.journal.isCancelRequested && !this.#isCancelNoted) {
      this.#isCancelNoted = true;
      for (const step of this.#pending) this.#unreviewed.add(step);
    }
    let hasEnded = false;
    for (const step of this.#unreviewed) {
      this.#unreviewed.delete(step);
      this.#startable.delete(step);
      const running = this.#attempts.get(step);
      if (step.entry.outcome) {
        this.#pending.delete(step);
        if (running) this.#close(step, running, "the step has ended");
      } else if (running) {
        if (this.#isCancelled(step)) abort(running, "the run was cancelled");
      } else {
        const end = this.#endWithoutAttempt(step);
        if (end) this.#end(step, end);
        else if (step.entry.isReady) this.#startable.add(step);
        hasEnded ||= end !== undefined;
      }
    }
    return hasEnded;
  }

  /** Adds the records of up to `count` attempts. */
  grant(count: number, records: string[]): void {
    for (const step of this.#startable) {
      if (count-- <= 0) return;
      this.#startable.delete(step);
      this.#granted.push(step);
      this.#attempts.set(step, {});
      this.#count(1);
      const { number, isLimited } = step.entry;
      const timeoutMs = this.#timeoutOf(step) + (isLimited ? GRACE_MS : 0);
      const holds = isLimited && this.#run.journal.hasLevel5 ? ',"holds_permit":true' : "";
      records.push(`{"kind":"attempt","step":${number},"timeout_ms":${timeoutMs}${holds}}`);
    }
  }

  /** The last append has committed. */
  confirm(): void {
    if (this.#granted.length === 0) return;
    this.#confirmed = this.#granted.reverse().concat(this.#confirmed);
    this.#granted = [];
  }

  /** Begins a slice that leads to a confirmed attempt, or returns false if there is none. */
  next(): boolean {
    for (let step; (step = this.#confirmed.at(-1));) {
      // Of parallel steps, only the last needs no replay. It should not overtake the others.
      if (this.#confirmed.length === 1 && this.#sought.size > 0 && this.#isUnchanged(step)) break;
      this.#confirmed.pop();
      const { action, index } = step.plan.effect;
      if (this.#isUnchanged(step)) {
        this.#attempt(step, action);
        return true;
      }
      this.#sought.set(index, step);
      if (this.#follower && this.#follower.actions >= index) this.#dropFollower();
    }
    const [first] = this.#sought.values();
    return first !== undefined && (this.#seek(first.execution) || this.next());
  }

  /** Aborts the attempts, and ignores their ends. */
  drop(reason: string): void {
    for (const [step, running] of this.#attempts) this.#close(step, running, reason);
    this.#sought.clear();
    this.#confirmed = [];
    this.#dropFollower();
  }

  /** The engine waits for the attempts that have permits. */
  terminate(): void {
    const text = "the run was terminated or deleted";
    for (const [step, running] of this.#attempts) {
      this.#abandon(step, running, text, () => this.#end(step, { state: "uncertain", text }));
    }
    this.#sought.clear();
    this.#granted = [];
    this.#confirmed = [];
  }

  /** Aborts an attempt. Recording its end returns its permit, so that waits for its action. */
  #abandon(step: EffectStep, running: Running, reason: string, record: () => void): void {
    if (running.overdue) return;
    const finish = (): void => {
      if (!this.#close(step, running, reason)) return;
      record();
      this.#run.wake();
    };
    if (!step.entry.isLimited || !running.cancelTimer) return finish();
    running.overdue = finish;
    running.cancelTimer();
    running.cancelTimer = this.#clock.after(GRACE_MS, () => {
      this.#run.log.warn(
        `troupe: ${this.#labelOf(step)} has not returned, and no longer counts for its limit`);
      finish();
    });
    abort(running, reason);
  }

  #isUnchanged({ isAwaitedAtOnce, plan, execution }: EffectStep): boolean {
    const { moves, isUnchanged } = plan.effect;
    return (isAwaitedAtOnce && moves === execution.moves) || isUnchanged?.() === true;
  }

  #dropFollower(): void {
    this.#follower?.drop();
    this.#follower = undefined;
  }

  #follow(leader: Execution): Execution {
    this.#replays++;
    return new Execution(this.#run, (index, name, action) => {
      const effect = leader.openEffects.get(index);
      const step = this.#sought.get(index);
      const isLater = !step || step.entry.attempts > 0;
      if (effect && !effect.isUnchanged && isLater && this.#mayCompare()) {
        effect.isUnchanged = watchIfEqual(effect.action, action) ?? (() => false);
      }
      if (step?.plan.request.name !== name) return;
      this.#sought.delete(index);
      this.#attempt(step, action);
    });
  }

  #mayCompare(): boolean {
    if (this.#replays <= REPLAYS_BEFORE_COMPARING) return false;
    const nowMs = this.#clock.now();
    return nowMs < (this.#comparingEndMs ||= nowMs + COMPARING_MS_MAX);
  }

  #seek(leader: Execution): boolean {
    this.#comparingEndMs = 0;
    this.#follower ??= this.#follow(leader);
    if (this.#follower.next()) return true;
    const { ending } = this.#follower;
    const reason = ending?.kind === "stuck" ? ending.text : "the code no longer starts this step";
    for (const step of this.#sought.values()) {
      this.#close(step, this.#attempts.get(step));
      this.#end(step, { state: "uncertain", text: shorten(reason) });
    }
    this.#sought.clear();
    this.#dropFollower();
    return false;
  }

  #timeoutOf({ plan }: EffectStep): number {
    return Math.ceil(plan.effect.options.timeoutMs ?? this.#run.code.stepTimeoutMs);
  }

  #keyOf({ entry, plan }: LiveStep): string {
    return hash(`${this.#run.seed}:${entry?.number}:${entry?.keyChanges}:${plan.request.name}`);
  }

  #isCancelled({ isShielded }: EffectStep): boolean {
    const { cancellation, isCancelRequested } = this.#run.journal;
    return isCancelRequested && cancellation === "stop" && !isShielded;
  }

  #endWithoutAttempt(step: EffectStep): StepEnd | undefined {
    const { attempts, hasLostAttempt, lastError, startedMs } = step.entry;
    const { atMostOnce, retryPeriodMs = RETRY_PERIOD_MS } = step.plan.effect.options;
    const isOver = step.isGivenUp || this.#isCancelled(step);
    if (hasLostAttempt && (atMostOnce || isOver)) {
      return { state: "uncertain", text: `attempt ${attempts} was lost with its worker` };
    }
    if (isOver) return { state: lastError ? "uncertain" : "abandoned", text: lastError };
    if (step.mustNotBegin && attempts === 0 && !step.entry.ranBefore) {
      return { state: "failed", text: "its run was undone while it waited for a permit" };
    }
    // An effect may wait for its first permit for any time.
    const mayHaveRun = attempts > 0 || !step.entry.isLimited;
    if (mayHaveRun && this.#run.clockMs() - startedMs > retryPeriodMs + LATE_MS) {
      return { state: "uncertain", text: "it is too old for another attempt" };
    }
    return undefined;
  }

  #end(step: EffectStep, end: StepEnd): void {
    this.#pending.delete(step);
    this.#run.journal.end(step.entry, end, this.#run.clockMs());
    step.execution.offer(step.entry.number);
  }

  /** Returns false if that attempt has already ended. With a `reason`, aborts it. */
  #close(step: EffectStep, running: Running | undefined, reason?: string): boolean {
    if (!running || this.#attempts.get(step) !== running) return false;
    this.#attempts.delete(step);
    this.#count(-1);
    running.cancelTimer?.();
    running.span?.end("aborted");
    if (reason) abort(running, reason);
    return true;
  }

  #attempt(step: EffectStep, action: Action): void {
    const { entry, plan: { effect } } = step;
    this.#run.checkLease();
    const running = this.#attempts.get(step);
    if (!running) return;
    if (entry.outcome || !entry.isReady || step.isGivenUp || this.#isCancelled(step)) {
      this.#close(step, running);
      return this.review(step);
    }
    const number = ++entry.attempts;
    const attempt = this.#attemptOf(step, running, number);
    let randoms = 0;
    const scope: RunScope = {
      attempt: {
        nowMs: effect.nowMs,
        random: () => randomOf(attempt.key, randoms++),
        misuse: (error) => {
          if (this.#close(step, running, error.message)) this.#stick(step, describe(error));
        },
      },
      rejected: (reason) => this.#run.log.error(`troupe: ${this.#labelOf(step)} did not await a ` +
        `promise that was rejected: ${inspect(reason)}`),
    };
    const findChange = watchChanges(this.#run, effect, action, () => step.label);
    const conclude = (record: () => void): void => {
      if (running.overdue) return running.overdue();
      const close = (lost?: string): void => {
        if (!this.#close(step, running)) return;
        record();
        const { location = "unknown" } = this.#run.code;
        if (lost) step.execution.stick(`${step.label} ${lostChange(lost)} (${location})`);
        this.#run.wake();
      };
      if (findChange && this.#attempts.get(step) === running) findChange(close);
      else close();
    };
    const succeed = (value: unknown): void => {
      const end = outcomeWith(value, effect.encode);
      running.span?.end(end.state === "completed" ? undefined : "InvalidValue");
      conclude(() => this.#end(step, end));
    };
    const fail = (error: unknown): void => {
      running.span?.end(errorTypeOf(error));
      conclude(() => this.#afterException(step, error));
    };
    // No attempt sees what another has put into an AsyncLocalStorage with `enterWith`.
    new AsyncResource("troupe").runInAsyncScope(() => origin.run(scope, () => {
      try {
        const { probe } = this.#run.code;
        const returned = (probe ? probe.attempt(step, attempt, action)
          : within(this.#startSpan(step, running), () => action(attempt))) as
          Partial<PromiseLike<unknown>> | undefined;
        if (typeof returned?.then !== "function") return succeed(returned);
        Promise.resolve(returned).then(succeed, fail);
        if (this.#attempts.get(step) !== running) return;
        running.cancelTimer =
          this.#clock.after(this.#timeoutOf(step), () => this.#timeOut(step, running));
      } catch (error) {
        fail(error);
      }
    }));
  }

  #startSpan({ entry, plan }: EffectStep, running: Running): Span | undefined {
    const { code, key, traceparent } = this.#run;
    const work = { kind: "step", name: plan.request.name, attempt: entry.attempts, traceparent };
    return (running.span = startWork(code.type.name, key, work));
  }

  #attemptOf(step: EffectStep, running: Running, number: number): UndoAttempt<unknown> {
    const { undone } = step;
    const hasResult = undone?.entry?.outcome?.state === "completed";
    return {
      key: this.#keyOf(step),
      number,
      get signal() {
        return (running.controller ??= new AbortController()).signal;
      },
      publish: (value) => {
        const isRunning = this.#attempts.get(step) === running && !running.overdue;
        if (isRunning) this.#publish(step, number, value);
      },
      undoneKey: undone?.kind === "effect" ? this.#keyOf(undone) : "",
      result: hasResult ? step.execution.decode(undone) : undefined,
    };
  }

  #publish({ entry }: EffectStep, attempt: number, value: unknown): void {
    const { journal } = this.#run;
    const text = writeUntyped(value);
    if (Buffer.byteLength(text) > RESULT_BYTES_MAX) {
      throw new RangeError("an event has at most 1,000 KiB");
    }
    if (journal.unsentCharacters > UNSENT_CHARACTERS_MAX) {
      throw new RangeError("16 MiB of this run's events wait to be sent; publish less");
    }
    journal.publish(entry.number, attempt, text);
    this.#run.wake();
  }

  #labelOf({ plan }: EffectStep): string {
    return `step ${plan.request.name} of ${this.#run.label}`;
  }

  #afterException(step: EffectStep, error: unknown): void {
    if (error instanceof Reject) {
      const { number, outcome, rejection: earlier } = step.entry;
      const rejection = rejectionOf(error);
      step.entry.thrownClass = error.constructor;
      if (!outcome && (rejection ?? earlier)) this.#run.journal.fix({ step: number, rejection });
      return this.#end(step, { state: "failed", text: shorten(error.message) });
    }
    if (step.undone && error instanceof ReferenceError && /before init/.test(error.message)) {
      return this.#stick(step, `${describe(error)}; an undo action sees the variables as they ` +
        "were at undo(), so take the step's result from its argument: undo(({ result }) => …)");
    }
    const { attempts, startedMs, queuedForMs } = step.entry;
    const { atMostOnce, retries = atMostOnce ? 0 : Infinity, ...delays } = step.plan.effect.options;
    const { retryDelayMinMs = 1000, retryDelayMaxMs = 600_000 } = delays;
    const { retryPeriodMs = RETRY_PERIOD_MS } = delays;
    const text = shorten(`attempt ${attempts} failed: ${describe(error)}`);
    const ageMs = this.#run.clockMs() - startedMs - queuedForMs;
    const isFinal = attempts > retries || ageMs >= retryPeriodMs;
    const delayMs = retryDelayMinMs * 2 ** Math.min(attempts - 1, 40);
    const pauseMs = error instanceof Retry ? error.afterMs : Math.min(delayMs, retryDelayMaxMs);
    if (this.#retry(step, "error", text, isFinal, pauseMs) && !(error instanceof Retry)) {
      this.#run.log.warn(`troupe: ${this.#labelOf(step)}: ${text}`);
    }
  }

  /** For a mistake in an action. The step is uncertain, so that `resume` repeats it. */
  #stick(step: EffectStep, text: string): void {
    this.#end(step, { state: "uncertain", text: shorten(text) });
    step.execution.stick(`${step.label} has failed: ${text}`, repairOf([step]));
    this.#run.wake();
  }

  #timeOut(step: EffectStep, running: Running): void {
    const { attempts, timeouts } = step.entry;
    const text = `attempt ${attempts} timed out after ${this.#timeoutOf(step)} ms`;
    running.span?.end("timeout");
    if (this.#attempts.get(step) !== running) return;
    const { atMostOnce, retries } = step.plan.effect.options;
    const advice = retries === 0 && atMostOnce === undefined
      ? "; retries counts only exceptions, so set atMostOnce if it must not be repeated" : "";
    this.#run.log.warn(`troupe: ${this.#labelOf(step)}: ${text}${advice}`);
    const isFinal = atMostOnce === true || timeouts + 1 >= TIMEOUTS_MAX;
    this.#abandon(step, running, text, () => this.#retry(step, "timeout", text, isFinal, 0));
  }

  /** Returns false if it has ended the step instead. */
  #retry(
    step: EffectStep, cause: FailureCause, text: string, isFinal: boolean, pauseMs: number,
  ): boolean {
    const ends = isFinal || step.isGivenUp || this.#isCancelled(step);
    const retryMs = Math.ceil(Math.min(pauseMs, 24 * HOUR_MS));
    if (ends) this.#end(step, { state: "uncertain", text });
    else this.#run.journal.fail(step.entry, cause, text, this.#run.clockMs(), retryMs);
    this.#run.wake();
    return !ends;
  }
}
