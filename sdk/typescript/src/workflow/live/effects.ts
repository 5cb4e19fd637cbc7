// Runs the attempts of one live run's effects, and decides when their retries end.
//
// An effect is *startable* while it may have an attempt, *granted* from the append of that attempt
// until its confirmation, and then *confirmed* until its action is called. The first attempt of a
// new step with a limit is *offered* before it has its permit, and the engine may decline it.

import { AsyncResource } from "node:async_hooks";
import { inspect } from "node:util";
import { backoffMs } from "../../backoff.js";
import type { Clock } from "../../clock.js";
import { Reject, Retry } from "../../errors.js";
import { causesOf, describe, detailsOf, withDetails } from "../../handler/location.js";
import { origin, type RunScope, type UndoAttempt } from "../../handler/origin.js";
import type { FailureCause } from "../../handler/protocol.js";
import { errorTypeOf, type Span, startWork, within } from "../../tracing.js";
import { shorten } from "../../values/json.js";
import { writeUntyped } from "../../values/tagged.js";
import {
  findListed, hash, HOUR_MS, LATE_MS, outcomeWith, randomOf, type StepEnd,
} from "../code.js";
import type { RunView } from "./execution.js";
import { argumentsOf } from "./plans.js";
import { rejectionOf } from "./rejection.js";
import type { EffectStep, LiveStep } from "./step.js";

interface Running {
  controller?: AbortController;
  cancelTimer?: () => void;
  span?: Span;
  /** It has been aborted, but keeps its permit. This records its end once its action returns. */
  overdue?: () => void;
}

const TIMEOUTS_MAX = 5;
/** Of a rejection. It leaves room for the separator of its details. */
const MESSAGE_BYTES_MAX = 4000;
/** An aborted action with a permit has this long to return. One that hangs must not keep it. */
const GRACE_MS = 600_000;
const RETRY_PERIOD_MS = 12 * HOUR_MS;
const EVENT_KIB_MAX = 64;
const UNSENT_CHARACTERS_MAX = 16 * 1024 * 1024;

function abort(running: Running, reason: string): void {
  (running.controller ??= new AbortController()).abort(new Error(reason));
}

function hasNoAttemptLeft({ entry, plan: { effect } }: EffectStep): boolean {
  return entry.attempts > (effect.options.retries ?? Infinity);
}

/** The permit of a rate is spent when the attempt begins. */
function holdsPermit({ entry, plan }: EffectStep): boolean {
  return entry.isLimited && plan.effect.options.limit?.perMs === undefined;
}

/** What `publish` has thrown at an invalid value. No retry can pass that check. */
const invalidEvents = new WeakSet<object>();

function eventText(value: unknown): string {
  try {
    const text = writeUntyped(value);
    if (Buffer.byteLength(text) <= 1024 * EVENT_KIB_MAX) return text;
    throw new RangeError(`an event has at most ${EVENT_KIB_MAX} KiB`);
  } catch (error) {
    if (error instanceof Error) invalidEvents.add(error);
    throw error;
  }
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
  /** Until the next append. */
  readonly #offerable = new Set<EffectStep>();
  /** Those of `#granted` that are offers. */
  readonly #offered = new Set<LiveStep>();
  #makesOffers = true;
  #granted: EffectStep[] = [];
  /** The last is called first. */
  #confirmed: EffectStep[] = [];
  /** From the grant to the end of the attempt. */
  readonly #attempts = new Map<EffectStep, Running>();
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
      this.#offerable.delete(step);
      const mayOffer = step.entry.isNew && this.#makesOffers;
      step.entry.isNew = false;
      const running = this.#attempts.get(step);
      if (step.entry.outcome) {
        this.#pending.delete(step);
        if (running) this.#close(step, running, "the step has ended");
      } else if (running) {
        if (this.#isCancelled(step) || (step.isGivenUp && this.#run.journal.isStrict)) {
          abort(running, `the ${step.isWithdrawn ? "step" : "run"} was cancelled`);
        }
      } else {
        const end = this.#endWithoutAttempt(step);
        if (end) this.#end(step, end);
        else if (step.entry.isReady) this.#makeStartable(step);
        else if (mayOffer) this.#offerable.add(step);
        hasEnded ||= end !== undefined;
      }
    }
    return hasEnded;
  }

  /** A lost attempt has spent the permit of its rate, so its step must wait for another. */
  #makeStartable(step: EffectStep): void {
    const { entry } = step;
    if (entry.hasLostAttempt && entry.isLimited && !holdsPermit(step)) {
      const text = `attempt ${entry.attempts} was lost with its worker`;
      this.#run.journal.fail(entry, "lost", text, this.#run.clockMs(), 0);
    } else {
      this.#startable.add(step);
    }
  }

  /** Adds the records of up to `count` attempts. */
  grant(count: number, records: string[]): void {
    for (const steps of [this.#startable, this.#offerable]) {
      for (const step of steps) {
        if (count-- <= 0) break;
        steps.delete(step);
        records.push(this.#grant(step));
      }
    }
    this.#offerable.clear();
  }

  #grant(step: EffectStep): string {
    const { entry } = step;
    this.#granted.push(step);
    this.#attempts.set(step, {});
    this.#count(1);
    const timeoutMs = this.#timeoutOf(step) + (holdsPermit(step) ? GRACE_MS : 0);
    let rest = holdsPermit(step) ? ',"holds_permit":true' : "";
    if (!entry.isReady) {
      entry.isReady = true;
      this.#offered.add(step);
      rest += ',"offered":true';
    }
    return `{"kind":"attempt","step":${entry.number},"timeout_ms":${timeoutMs}${rest}}`;
  }

  /** For a `wait`. It voids an offer, even if a `ready` follows. */
  decline(step: LiveStep): void {
    if (!this.#offered.delete(step)) return;
    this.#makesOffers = false;
    this.#granted = this.#granted.filter((other) => other !== step);
    this.#close(step as EffectStep, this.#attempts.get(step as EffectStep));
  }

  /** The last append has committed. With `hasMore`, a later page may still decline an offer. */
  confirm(hasMore: boolean): void {
    if (hasMore && this.#offered.size > 0) return;
    this.#offered.clear();
    this.#confirmed = this.#granted.splice(0).reverse().concat(this.#confirmed);
  }

  /** Begins a slice with a confirmed attempt, or returns false if there is none. */
  next(): boolean {
    const step = this.#confirmed.pop();
    if (step) this.#attempt(step);
    return step !== undefined;
  }

  /** Aborts the attempts, and ignores their ends. */
  drop(reason: string): void {
    for (const [step, running] of this.#attempts) this.#close(step, running, reason);
    this.#confirmed = [];
  }

  /** The engine waits for the attempts that have permits. */
  terminate(): void {
    const text = "the run was terminated or deleted";
    for (const [step, running] of this.#attempts) {
      this.#abandon(step, running, text, () => this.#end(step, { state: "uncertain", text }));
    }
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
    if (!holdsPermit(step) || !running.cancelTimer) return finish();
    running.overdue = finish;
    running.cancelTimer();
    running.cancelTimer = this.#clock.after(GRACE_MS, () => {
      this.#run.log.warn(
        `troupe: ${this.#labelOf(step)} has not returned, and no longer counts for its limit`);
      finish();
    });
    abort(running, reason);
  }

  #timeoutOf({ plan }: EffectStep): number {
    return Math.ceil(plan.effect.options.timeoutMs ?? this.#run.code.stepTimeoutMs);
  }

  /**
   * The record decides, so a change of the code changes no key. With a hash, the key ignores the
   * step's number, because branches may start their steps in another order after a restore.
   */
  #keyOf({ entry, undoes }: EffectStep): string {
    const { number, ordinal, keyChanges, request: { name, check } } = entry;
    if (!entry.isHashed) return hash(`${this.#run.seed}:${number}:${keyChanges}:${name}`);
    return hash(undoes?.step.kind === "effect"
      ? `${this.#keyOf(undoes.step as EffectStep)}:undo:${undoes.index}:${keyChanges}`
      : `${this.#run.seed}:${check}:${ordinal}:${keyChanges}:${name}`);
  }

  #isCancelled({ isShielded, isWithdrawn, execution }: EffectStep): boolean {
    // A bug may have led to that `cancel`, and the repaired code needs the step.
    if (isWithdrawn && execution.ending?.kind !== "stuck") return true;
    const { stops, isCancelRequested } = this.#run.journal;
    return isCancelRequested && stops && !isShielded;
  }

  #endWithoutAttempt(step: EffectStep): StepEnd | undefined {
    const { attempts, hasLostAttempt, lastError, startedMs } = step.entry;
    const { atMostOnce, retryPeriodMs = RETRY_PERIOD_MS } = step.plan.effect.options;
    const isOver = step.isGivenUp || this.#isCancelled(step) || hasNoAttemptLeft(step);
    if (hasLostAttempt && (atMostOnce || isOver)) {
      return { state: "uncertain", text: `attempt ${attempts} was lost with its worker` };
    }
    if (isOver) return { state: lastError ? "uncertain" : "abandoned", text: lastError };
    if (step.mustNotBegin && attempts === 0 && !step.entry.ranBefore) {
      return { state: "failed", text: "its run was undone while it waited for a permit" };
    }
    const keyLifeMs = retryPeriodMs + LATE_MS;
    if (attempts === 0 || this.#run.clockMs() - startedMs <= keyLifeMs) return undefined;
    const hasQueued = step.entry.isLimited && step.entry.queuedForMs >= LATE_MS;
    this.#noteUnknown(step);
    const text = `its retry has waited for ${hasQueued ? "its limit" : "a worker or a repair"}, ` +
      `and comes over ${Math.floor(keyLifeMs / HOUR_MS)} hours after its first attempt, when the ` +
      "service may have forgotten its idempotency key; if it keeps keys for longer, raise the " +
      `option retryPeriodMs; the last error: ${hasLostAttempt ? "its worker was lost" : lastError}`;
    return { state: "uncertain", text: shorten(text) };
  }

  /**
   * Before the result of an effect whose retries end without the program having asked for that. A
   * strict run is then stuck, because its function might answer a mere outage by undoing its steps.
   */
  #noteUnknown({ entry }: EffectStep): void {
    const { journal } = this.#run;
    if (journal.isStrict && !entry.outcome) journal.fix({ unknown: entry.number });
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

  #attempt(step: EffectStep): void {
    const { entry, plan: { effect } } = step;
    this.#run.checkLease();
    const running = this.#attempts.get(step);
    if (!running) return;
    if (entry.outcome || !entry.isReady || step.isGivenUp || this.#isCancelled(step)) {
      this.#close(step, running);
      return this.review(step);
    }
    const number = entry.countAttempt(this.#run.clockMs());
    const attempt = this.#attemptOf(step, running, number);
    let randoms = 0;
    const scope: RunScope = {
      attempt: {
        given: attempt,
        nowMs: effect.nowMs,
        random: () => randomOf(attempt().key, randoms++),
        misuse: (error) => {
          if (this.#close(step, running, error.message)) this.#endAtBug(step, describe(error));
        },
      },
      rejected: (reason) => this.#run.log.error(`troupe: ${this.#labelOf(step)} did not await a ` +
        `promise that was rejected: ${inspect(reason)}`),
    };
    const conclude = (record: () => void): void => {
      if (running.overdue) return running.overdue();
      if (!this.#close(step, running)) return;
      record();
      this.#run.wake();
    };
    const succeed = (value: unknown): void => {
      const end = outcomeWith(value, effect.encode);
      running.span?.end(end.state === "completed" ? undefined : "InvalidValue");
      conclude(() =>
        (end.state === "completed" ? this.#end(step, end) : this.#endAtBug(step, end.text)));
    };
    const fail = (error: unknown): void => {
      running.span?.end(errorTypeOf(error));
      conclude(() => this.#afterException(step, error));
    };
    // A copy, so that no attempt sees what another has put into it with `enterWith`.
    const context = effect.context.runInAsyncScope(() => new AsyncResource("troupe"));
    context.runInAsyncScope(() => origin.run(scope, () => {
      try {
        const { probe } = this.#run.code;
        const { action } = effect;
        const returned = (probe ? probe.attempt(step, attempt())
          : within(this.#startSpan(step, running), () => action(...argumentsOf(effect)))) as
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

  /** Creates it on first use, because its key costs a hash, and many actions never ask for it. */
  #attemptOf(step: EffectStep, running: Running, number: number): () => UndoAttempt<unknown> {
    const undone = step.undoes?.step;
    const hasResult = undone?.entry?.outcome?.state === "completed";
    const result = hasResult ? step.execution.decode(undone) : undefined;
    let attempt: UndoAttempt<unknown> | undefined;
    return () => (attempt ??= {
      key: this.#keyOf(step),
      number,
      get signal() {
        return (running.controller ??= new AbortController()).signal;
      },
      publish: (value) => {
        const isRunning = this.#attempts.get(step) === running && !running.overdue;
        if (isRunning) this.#publish(step, number, value);
      },
      undoneKey: undone?.kind === "effect" ? this.#keyOf(undone as EffectStep) : "",
      result,
    });
  }

  #publish({ entry }: EffectStep, attempt: number, value: unknown): void {
    const { journal } = this.#run;
    const text = eventText(value);
    if (journal.unsentCharacters > UNSENT_CHARACTERS_MAX) {
      throw new RangeError("16 MiB of this run's events wait to be sent; publish less");
    }
    journal.publish(entry.number, attempt, text);
    this.#run.wake();
  }

  #labelOf({ plan }: EffectStep): string {
    return `step ${plan.request.name} of ${this.#run.label}`;
  }

  #reject(step: EffectStep, error: Error, listed: number | undefined): void {
    const { number, outcome, rejection: earlier } = step.entry;
    const { rejects } = step.plan.effect.options;
    const rejection = listed === undefined ? undefined : rejectionOf(error, listed, rejects);
    if (!outcome && (rejection ?? earlier)) this.#run.journal.fix({ step: number, rejection });
    if (error.cause !== undefined) {
      this.#run.log.warn(
        `troupe: ${this.#labelOf(step)} has failed: ${describe(error)}${detailsOf(error)}`);
    }
    let text = String(error.message ?? "");
    // Without a hash, a replay gives the whole text to the workflow.
    if (step.entry.isHashed) text = withDetails(shorten(text, MESSAGE_BYTES_MAX), error);
    this.#end(step, { state: "failed", text: shorten(text) });
  }

  #afterException(step: EffectStep, error: unknown): void {
    const { rejects } = step.plan.effect.options;
    const isMisuse = causesOf(error).some((one) => invalidEvents.has(one as object));
    if (isMisuse && !(error instanceof Reject)) {
      return this.#endAtBug(step, describe(error) + detailsOf(error));
    }
    const listed = error instanceof Retry ? undefined : findListed(error, rejects);
    if (error instanceof Reject || listed !== undefined) {
      return this.#reject(step, error as Error, listed);
    }
    const { attempts, startedMs, queuedForMs } = step.entry;
    const { atMostOnce, retries = atMostOnce ? 0 : Infinity, ...delays } = step.plan.effect.options;
    const { retryDelayMinMs = 1000, retryDelayMaxMs = 600_000 } = delays;
    const { retryPeriodMs = RETRY_PERIOD_MS } = delays;
    const text = shorten(`attempt ${attempts} failed: ${describe(error)}${detailsOf(error)}`);
    const ageMs = this.#run.clockMs() - startedMs - queuedForMs;
    const isFinal = attempts > retries || ageMs >= retryPeriodMs;
    const isAtOwnLimit = attempts > retries || retryPeriodMs !== RETRY_PERIOD_MS;
    if (isFinal && !isAtOwnLimit) this.#noteUnknown(step);
    const delayMs = backoffMs(attempts, retryDelayMinMs, retryDelayMaxMs, this.#clock);
    const pauseMs = error instanceof Retry ? error.afterMs : delayMs;
    const isExpected = error instanceof Retry || this.#isCancelled(step);
    if (!isExpected) this.#run.log.warn(`troupe: ${this.#labelOf(step)}: ${text}`);
    this.#retry(step, "error", text, isFinal, pauseMs);
  }

  /** For a mistake in an action. The step is uncertain, so that `resume` repeats it. */
  #endAtBug(step: EffectStep, text: string): void {
    if (!step.entry.outcome) this.#run.journal.fix({ faulty: step.entry.number });
    this.#end(step, { state: "uncertain", text: shorten(text) });
    this.#run.wake();
  }

  #timeOut(step: EffectStep, running: Running): void {
    const { attempts, timeouts } = step.entry;
    const text = `attempt ${attempts} timed out after ${this.#timeoutOf(step)} ms`;
    running.span?.end("timeout");
    if (this.#attempts.get(step) !== running) return;
    const { atMostOnce, retries } = step.plan.effect.options;
    this.#run.log.warn(`troupe: ${this.#labelOf(step)}: ${text}`);
    const isFinal = atMostOnce === true || timeouts + 1 >= TIMEOUTS_MAX;
    this.#abandon(step, running, text, () => {
      if (isFinal && !atMostOnce && attempts <= (retries ?? Infinity)) this.#noteUnknown(step);
      this.#retry(step, "timeout", text, isFinal, 0);
    });
  }

  /** Ends the step instead if it may have no further attempt. */
  #retry(
    step: EffectStep, cause: FailureCause, text: string, isFinal: boolean, pauseMs: number,
  ): void {
    const ends = isFinal || hasNoAttemptLeft(step) || step.isGivenUp || this.#isCancelled(step);
    const retryMs = Math.ceil(Math.min(pauseMs, 24 * HOUR_MS));
    if (ends) this.#end(step, { state: "uncertain", text });
    else this.#run.journal.fail(step.entry, cause, text, this.#run.clockMs(), retryMs);
    this.#run.wake();
  }
}
