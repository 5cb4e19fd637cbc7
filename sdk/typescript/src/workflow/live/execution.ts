// The workflow engine. Start reading here.
//
// A workflow is an async function that must survive its process. JavaScript cannot store a running
// function, so the cluster stores a *journal* (journal.ts): the steps that the function has
// started, their results, and the order in which it saw them. To continue a run, a worker calls the
// function from its start and gives it the same results in the same order. That is a *replay*.
//
// An Execution is one such call. Take `await w.step("charge", charge, 500)`:
//
// 1. `start` adds the step to the journal. In a replay, it compares the step with the one there.
// 2. The `await` registers a wait (waits.ts), and the function stops.
// 3. The worker sends the new records (run.ts). Once they have committed, it calls `charge` and
//    records the result (effects.ts). A replay skips this, because it has the result.
// 4. `next` records a *delivery* of the earliest result that something waits for, and resolves that
//    wait. A replay makes the recorded deliveries instead.
// 5. The function runs until all its branches wait again. That is one *slice* (driver.ts).
//
// Everything else that wakes the function, or starts a step, follows from the deliveries alone, and
// so repeats in a replay. A wait without a result never settles, so dropping an execution runs no
// `catch` or `finally`. When the function has ended, undoing.ts takes its undo and cleanup steps.
//
// A journal keeps the rules with which it began. A new one has *rules 8*, once the cluster is at
// that feature level. The conditions on `hasRules8`, `isStrict` and `stops` serve the others.
//
// The parts of an execution do not import this file. Each declares what it needs of the execution,
// such as `StepHost` in step.ts.
//
// An execution with a `finder` is a *replica*, which only replays. Simulations use it, as does
// unseen.ts.

import { AsyncResource } from "node:async_hooks";
import type { Actor } from "../../declarations/actor.js";
import {
  Interrupted, InvalidValue, Reject, RunCancelled, StepFailed, StepTimeout, StepUncertain,
} from "../../errors.js";
import { describe, detailsOf, locationIn, splitDetails } from "../../handler/location.js";
import { origin, type RunScope, type UndoAttempt } from "../../handler/origin.js";
import type { Codec } from "../../values/codec.js";
import { parseJson, shorten } from "../../values/json.js";
import {
  DEADLINE, divergence, never, randomOf, resultCodec, timeoutOf, type EffectOptions,
  type WorkflowCode,
} from "../code.js";
import { watchHandlers } from "./awaiters.js";
import { LiveContext, type ContextHost } from "./context.js";
import { driver, type Group } from "./driver.js";
import { EarlierUndoing } from "./earlier-undoing.js";
import { cancelledEnding, type Ending, type Repair } from "./ending.js";
import {
  describeRequest, type Delivery, type Notice, type Place, type Verdict,
} from "./journal.js";
import { planMessage, planSleep, planStep } from "./plans.js";
import { Races } from "./races.js";
import { errorOf, mismatchOf } from "./rejection.js";
import { Failures, hasReached } from "./repairs.js";
import { currentScope } from "./scope.js";
import { canTrace, SignalTakers } from "./signal-takers.js";
import {
  LiveStep, type Effect, type EffectStep, type Plan, type RunInfo, type StepHost, type Wait,
} from "./step.js";
import { Undoing, type UndoingHost } from "./undoing.js";
import { rehearse, Unseen, type Omission, type Original, type Replica } from "./unseen.js";
import { Waits, type Candidate } from "./waits.js";

/** Lets a simulation see and change what live runs do. All guessing at mistakes is behind it. */
export interface Probe {
  /** In place of the effect's action. */
  attempt(step: EffectStep, attempt: UndoAttempt<unknown>): unknown;
  /** The function must wait, or has ended. Returns true if this has begun a slice. */
  review(execution: Execution): boolean;
  /** Fails the test, for a mistake that a real worker only logs. */
  fail(text: string): void;
  /** These two are called while the code that passes the action or starts the step is running. */
  noteAction(effect: Effect): void;
  noteStart(step: LiveStep): void;
  /** Before a wait throws it. */
  noteFailure(step: LiveStep, error: Error): void;
  /** The function has returned, although some of its branches still wait. */
  noteLeftovers(execution: Execution, waits: Wait[], stepsBeforeSlice: number): void;
}

export interface LiveCode extends WorkflowCode {
  readonly probe?: Probe;
}

/** The run, as its executions see it. */
export interface RunView extends RunInfo {
  readonly code: LiveCode;
  readonly seed: string;
  readonly traceparent?: string;
  /** Cluster time. */
  clockMs(): number;
  /** Drops the run if another worker may have it by now. */
  checkLease(): void;
  /** An effect has started, or was given up. */
  review(step: LiveStep): void;
  /** Something has changed outside a slice. */
  wake(): void;
}

/** Gets each action where the function passes it. */
export type Finder = (effect: Effect, isUndo: boolean) => void;

/** A function that ignores this many RunCancelled is not woken again. */
const CANCELLATIONS_MAX = 100;

const STOPPED_IN_SHIELD = "a shield waits for a step that began outside it, and the cancellation " +
  "has stopped that step; start it inside the shield";

/** The errors that waits have thrown, with their steps. */
const sources = new WeakMap<object, LiveStep>();

/** The error that decides a run's phase. `Promise.any` wraps those of its steps. */
function causeOf(error: unknown): unknown {
  if (!(error instanceof AggregateError) || error.errors.length === 0) return error;
  const errors = error.errors.map(causeOf);
  return errors.find((one) => !failsRun(one)) ?? errors[0];
}

function failsRun(error: unknown): error is Error {
  const step = sources.get(error as object);
  if (!step) return error instanceof Reject || error instanceof RunCancelled;
  const { run, steps, hasRules8 } = step.execution;
  if (error instanceof StepUncertain) {
    return !hasRules8 && step.kind === "effect" && step.undoSteps > 0;
  }
  // `resume` repeats a call whose handler threw, but only until the next step starts.
  const isRepairable = run.journal.stops && steps.length === step.stepsAtDelivery;
  return !(step.entry?.outcome?.threw && isRepairable);
}

function isFromStep(error: unknown): error is Error {
  return sources.has(error as object) || error instanceof StepUncertain || failsRun(error);
}

/** Of a class that the app or a library has declared, and so probably meant to be caught. */
function isDeclared(error: unknown): boolean {
  return error instanceof Error && error.constructor !== Error && error.name !== "AssertionError" &&
    ![TypeError, RangeError, ReferenceError, SyntaxError].some((type) => error instanceof type);
}

export class Execution implements ContextHost, StepHost, UndoingHost, Original<Execution>, Replica {
  readonly steps: LiveStep[] = [];
  /** Of the run, after any undo steps. */
  ending: Ending | undefined;
  shouldRestart = false;
  /** The last one that the function has set, as JSON. */
  progress: string | undefined;
  /** How many actions the function has passed. */
  actions = 0;
  /** The actions that may still need an attempt, by their index. */
  readonly openEffects = new Map<number, Effect>();
  /** The cancellation has kept a step from starting that would have done something. */
  hasRefusedStep = false;
  /** How many random numbers it had drawn after each delivery that has led to one. */
  readonly randomsAfter = new Map<number, number>();
  readonly unseen = new Unseen();
  readonly races = new Races(() => this.steps.length, (loser, error) => {
    this.unseen.noteError(error, loser.promise);
    if (this.#cause instanceof LiveStep) this.unseen.noteLateResult(this.#cause, loser);
  });
  readonly #finder: Finder | undefined;
  readonly #omission: Omission | undefined;
  readonly #waits = new Waits();
  readonly #takers = new SignalTakers(this.races, this.#waits, (what, isLikely) => {
    if (this.#isLogging) this.suspect(what, isLikely);
  });
  readonly #undoing: Undoing;
  readonly #failures = new Failures(this.steps);
  readonly #scope: RunScope;
  readonly #recordedSteps: number;
  /** Failures of steps in branches that nothing has awaited yet. */
  readonly #unread = new Map<Promise<unknown>, Error>();
  /** The same for errors of declared classes. They are bugs if the function returns first. */
  readonly #uncaught = new Map<Promise<unknown>, string>();
  /** The steps whose outcomes are delivered before any RunCancelled. */
  readonly #inFlight = new Set<LiveStep>();
  /** The shields that have not ended, each with the position at which it began. */
  readonly #shields = new Set<{ position: number; hasStep: boolean }>();
  /** The index of the next delivery in the journal. */
  #position = 0;
  /** That of the last delivery. */
  #timeMs: number;
  /** Since the last step or delivery. */
  #timeReads = 0;
  /** Without rules 8: a `resume` has brought a cancellation. */
  #mustUndo = false;
  #hasBegun = false;
  /** None of the function's branches runs any more. */
  #isOver = false;
  #hasReturned = false;
  #hasFailed = false;
  #isLogging = false;
  #isStopping = false;
  /** After the function's end, until it is known what it has received. */
  #decision: Generator<void, void> | undefined;
  /** What has begun this slice. */
  #cause: LiveStep["cause"];
  #isBehindJournal = false;
  /** It has called `restart` outside a shield. */
  #isRestartExposed = false;
  /** The step whose waits were last examined. */
  #examined: LiveStep | undefined;
  /** Its last step, apart from deadlines, is shielded. */
  #isInShield = false;
  /** Without rules 8: the cancellation has refused a step, or cut short a child. */
  #hasLostWork = false;
  #hasSkipped = false;
  #cancellations = 0;
  #stepsBeforeSlice = 0;
  #lastOrder = 0;
  #randoms = 0;
  /** Has the stack of the last timer or I/O that the function has started. */
  #resource: Error | undefined;

  constructor(readonly run: RunView, finder?: Finder, omission?: Omission) {
    this.#finder = finder;
    this.#omission = omission;
    this.#undoing = this.hasRules8 ? new Undoing(this) : new EarlierUndoing(this);
    this.#timeMs = run.journal.startedMs;
    this.#recordedSteps = run.journal.steps.length;
    this.#scope = {
      workflow: new LiveContext(this),
      rejected: (reason, promise) => this.#noteRejection(reason, promise),
      noteResource: () => void (this.#resource = new Error()),
    };
  }

  get hasRules8(): boolean {
    return this.run.journal.hasRules8;
  }

  /** How often it has thrown RunCancelled. */
  get cancellations(): number {
    return this.#cancellations;
  }

  /** A time that the function had read before it was stuck stays the same. */
  get nowMs(): number {
    let timeMs = this.#timeMs;
    for (const point of this.run.journal.resumePoints) {
      if (this.#hasReached(point, this.#timeReads)) timeMs = Math.max(timeMs, point.timeMs);
    }
    return timeMs;
  }

  /** For its `end`. */
  get repair(): Repair {
    const { repair = { steps: [] } } = this.ending ?? {};
    // Another branch's step may hide the shield from the engine.
    const canUndo = this.ending?.text !== STOPPED_IN_SHIELD &&
      (this.run.journal.stops || repair.can_undo === true);
    return { ...repair, can_undo: canUndo && !this.#undoing.hasBegun };
  }

  /** The members of its `end` or `restart`, each after a comma. */
  get outcomeMembers(): string {
    const kind = this.ending?.kind;
    return kind === "stuck" ? "" : this.#undoing.membersOf(kind);
  }

  /** Of the next action that the function passes. */
  get nextPlace(): Pick<Effect, "index" | "nowMs"> {
    return { index: this.actions + 1, nowMs: this.nowMs };
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get isReplaying(): boolean {
    return !this.#isLogging && !currentScope()?.attempt;
  }

  get isReplica(): boolean {
    return this.#finder !== undefined;
  }

  /** The function did not repeat all steps of the journal. */
  get hasDiverged(): boolean {
    return this.ending !== undefined && this.steps.length < this.#recordedSteps;
  }

  /** The function waits for something that the journal does not give it at this point. */
  get hasStalled(): boolean {
    return !this.#isOver || this.#isBehindJournal;
  }

  /** No earlier owner has gone beyond this point. */
  get #mayDecide(): boolean {
    return !this.run.journal.hasEnded && !this.#finder && this.steps.length >= this.#recordedSteps;
  }

  /** A RunCancelled in a shield would be its first, and could undo the run after a shipment. */
  get #mustStickInShield(): boolean {
    return this.hasRules8 && this.#cancellations === 0 && !this.run.journal.undoneAt &&
      (this.#isInShield || [...this.#shields].some(({ hasStep }) => hasStep));
  }

  /** Begins the next slice, or returns false if the execution must wait. */
  next(): boolean {
    if (!this.#hasBegun) return this.#begin();
    this.#abandonLosers();
    while (!this.ending) {
      if (this.#throwCancellations()) return true;
      if (!this.#failAgain() && this.#waits.all.size === 0) this.#undoInstead();
      if (this.#decision?.next().done === false) return true;
      if (this.ending) break;
      const ending = this.#isOver && this.#inFlight.size === 0 && this.#undoing.proceed();
      this.ending ??= ending || undefined;
      if (this.ending) break;
      const isRecorded = this.#position < this.run.journal.deliveries.length;
      if (this.#examineLosers()) return true;
      if (!isRecorded && !this.#recordDelivery()) break;
      if (this.#deliver(this.run.journal.deliveries[this.#position++] as Delivery, isRecorded)) {
        return true;
      }
    }
    if (this.hasDiverged && this.ending?.kind !== "stuck") this.#stickBehindJournal();
    const hasEnded = this.ending && this.ending.kind !== "stuck";
    if (hasEnded && !this.#finder) this.#undoing.report();
    return false;
  }

  replicaWithout(omission: Omission): Execution {
    return new Execution(this.run, () => undefined, omission);
  }

  /** For a step that has got its result. */
  offer(number: number): void {
    const step = this.steps[number - 1];
    if (step && !this.#finder) this.#waits.offer(step);
  }

  /** Has the step's result delivered, whether or not the function waits for it. */
  watch(step: LiveStep, how: "read" | "peek" = "read"): void {
    if (step.deliveredAs === 0 && step.watch !== "read") step.watch = how;
    this.offer(step.entry?.number ?? 0);
  }

  /** Ends the retries of an effect. */
  giveUp(step: LiveStep): void {
    step.isGivenUp = true;
    if (step.kind === "effect" && !this.#finder) this.run.review(step);
  }

  /** For `step.cancel`. It needs no record, because a replay calls it again. */
  withdraw(step: LiveStep): void {
    if (!this.#mayAct()) return;
    step.isWithdrawn = true;
    this.#undoing.withdrawn.add(step);
    if (this.mayAttempt(step)) this.run.review(step);
  }

  /** Undoing waits for these steps, so each must be about to end. */
  beginUndoing(steps: readonly LiveStep[], error: string): void {
    const children = new Set<number>();
    for (const step of steps) {
      this.watch(step);
      this.giveUp(step);
      if (step.kind === "child" && step.entry && step.deliveredAs === 0) {
        children.add(step.entry.number);
      }
    }
    const { journal } = this.run;
    // A child may take long to undo itself.
    if (journal.isStrict && steps.some(({ kind, entry }) => kind === "child" && !entry?.outcome)) {
      this.stopEffects();
    }
    if (steps.length === 0 || this.#finder) return;
    if (this.hasRules8 && this.#hasFailed && this.#mayDecide && !journal.undoneAt) {
      const place = { deliveries: this.#position, steps: this.steps.length, timeReads: 0 };
      journal.fix({ undoneAt: { ...place, error: shorten(error) } });
    }
    journal.beginUndoing(error, [...children]);
  }

  /** For the steps that a function has given up when it returns or restarts. */
  stopGivenUp(steps: readonly LiveStep[]): void {
    for (const step of steps) {
      this.watch(step);
      this.giveUp(step);
    }
    const children = steps.flatMap(({ kind, entry }) =>
      (kind === "child" && entry && (!entry.outcome || entry.outcome.held) ? entry.number : []));
    if (!this.#finder) this.run.journal.giveUp(children);
  }

  /** For a child that has undone itself. An earlier SDK may have recorded its undo step. */
  skipsUndo({ entry }: LiveStep): boolean {
    if (!entry?.outcome?.undone) return false;
    const { journal } = this.run;
    const [skipped, child] = [this.steps.length, entry.number];
    const isOpen = !this.#finder && skipped >= this.#recordedSteps;
    if (isOpen && !journal.skipped.has(`${skipped} ${child}`)) journal.fix({ skipped, child });
    return journal.skipped.has(`${skipped} ${child}`);
  }

  /** Recorded cleanup steps must repeat, so the journal says after which one undoing began. */
  isCancelledByNow(): boolean {
    const { journal } = this.run;
    if (this.#mayDecide && journal.isCancelRequested && journal.undoneFrom === undefined) {
      journal.fix({ undoneFrom: this.steps.length });
    }
    return journal.undoneFrom === this.steps.length;
  }

  checkNotInStep(action: string): void {
    const attempt = currentScope()?.attempt;
    if (!attempt) return;
    const error = new Error(`the function of a step cannot ${action}`);
    attempt.misuse(error);
    throw error;
  }

  /** No forward step may begin once undoing has. In a strict run, none gets a retry either. */
  stopEffects(): void {
    for (const step of this.steps) {
      if (this.run.journal.isStrict && this.mayAttempt(step)) this.giveUp(step);
      if (!step.entry?.isLimited || !this.mayAttempt(step)) continue;
      step.mustNotBegin = true;
      this.run.review(step);
    }
  }

  /** A bug outweighs any other ending. */
  stick(text: string, repair?: Repair): void {
    if (this.ending?.kind !== "stuck") this.ending = { kind: "stuck", text, repair };
    this.#isOver = true;
  }

  /** Ignores whatever the function still does. */
  drop(): void {
    this.stick("the run is no longer live");
  }

  /** For the function. */
  readTime(): number {
    const { nowMs } = this;
    this.#timeReads++;
    return nowMs;
  }

  random(): number {
    this.randomsAfter.set(this.#position, this.#randoms + 1);
    return randomOf(this.run.seed, this.#randoms++);
  }

  log(text: string): void {
    const isNew = currentScope()?.attempt || (this.#isLogging && !this.#isOver);
    if (isNew) this.run.log.info(`${this.run.label}: ${text}`);
  }

  mayAttempt({ entry }: LiveStep): boolean {
    return !this.#finder && entry !== undefined && !entry.outcome;
  }

  /** For what a correct program rarely does. A real worker only logs it, and a simulation fails. */
  suspect(what: string, isLikely = true): void {
    const { label, log, code } = this.run;
    const text = `${label} ${what} (${code.location})`;
    log.warn(`troupe: ${text}`);
    if (isLikely) code.probe?.fail(text);
  }

  setProgress(text: string): void {
    if (this.#mayAct()) this.progress = text;
  }

  /** For the function. */
  start(plan: Plan, isShielded = currentScope()?.isShielded ?? false): LiveStep {
    const mayAct = this.#mayAct();
    if (mayAct && plan.effect) this.#noteAction(plan.effect, false);
    if (mayAct) this.#passResumePoints();
    const isDeadline = plan.request.do === "sleep" && plan.request.name === DEADLINE;
    if (mayAct && (isShielded || !this.#isStopping) && !this.#failAgain()) {
      const step = this.record(plan, isShielded);
      if (!isDeadline) this.#isInShield = isShielded;
      if (!isDeadline) currentScope()?.noteStep?.();
      if (step.kind === "child" && step.entry && this.run.journal.isStrict) this.#undoing.own(step);
      if (!this.#finder && !isDeadline) this.run.code.probe?.noteStart(step);
      return step;
    }
    const step = new LiveStep(this, plan, isShielded);
    step.isCancelled = mayAct;
    this.hasRefusedStep ||= mayAct && !step.isPassive;
    this.#hasLostWork ||= mayAct && !isDeadline;
    if (mayAct && this.#cancellations > 0) this.#reportSkipped(step);
    return step;
  }

  /** Adds a step to the journal, or compares it with the one there. */
  record(plan: Plan, isShielded: boolean): LiveStep {
    const { journal } = this.run;
    const { request, effect } = plan;
    let entry = journal.steps[this.steps.length];
    if (!entry && !this.#finder) {
      const members = isShielded ? `${plan.members},"shielded":true` : plan.members;
      entry = journal.start(request, members, this.run.clockMs(), !!effect?.options.limit);
    }
    const known = entry?.request;
    const isSame = known?.do === request.do && (known.name ?? "") === request.name &&
      (known.type ?? "") === (request.type ?? "") && (known.key ?? "") === (request.key ?? "");
    const isComparable = !effect || entry?.isHashed;
    if (!entry || !isSame || (isComparable && (known.check ?? "") !== (request.check ?? ""))) {
      const change = isSame ? "now has other arguments" : `is now ${describeRequest(request)}`;
      const label = `step ${this.steps.length + 1}${known ? ` (${describeRequest(known)})` : ""}`;
      const error = new Error(this.#divergence(`${label} ${change}`));
      this.stick(describe(error, this.run.code.location));
      return new LiveStep(this, plan, isShielded);
    }
    const step = new LiveStep(this, plan, isShielded, entry);
    this.#failures.noteStep(this.#position);
    this.#timeReads = 0;
    step.cause = this.#cause;
    this.steps.push(step);
    this.#skipOmittedSteps();
    if (effect && this.mayAttempt(step)) this.run.review(step);
    else this.#forgetAction(effect);
    return step;
  }

  /** They keep their numbers. As shielded steps, they hold up no cancellation. */
  #skipOmittedSteps(): void {
    for (let plan; (plan = this.#omission?.steps.get(this.steps.length + 1));) {
      this.steps.push(new LiveStep(this, plan, true, this.run.journal.steps[this.steps.length]));
    }
  }

  /** `options` are those of `undoOptions`. */
  addUndo(step: LiveStep, kind: "undo" | "cleanup", args: unknown[], options: EffectOptions): void {
    let plan: Plan;
    try {
      plan = this.#planUndo(step, kind, args, options);
    } catch (error) {
      if (!this.hasRules8) throw error;
      // A function that caught this would go on with a step that nothing undoes.
      if (this.#mayAct() && !this.#undoInstead()) {
        this.stick(describe(error, this.run.code.location));
      }
      return;
    }
    if (!this.#mayAct()) return;
    if (plan.effect) this.#noteAction(plan.effect, true);
    if (step.entry) this.#undoing.add(step, plan, kind === "cleanup");
  }

  #planUndo(
    step: LiveStep, kind: "undo" | "cleanup", [first, ...rest]: unknown[], options: EffectOptions,
  ): Plan {
    if (step.isPassive) throw new TypeError(`${step.label} has nothing to undo`);
    if (this.hasRules8 && step.kind === "child" && kind === "undo" && step.entry) {
      throw new TypeError("a child undoes itself; move this undo step into the child");
    }
    const name = `${kind} ${step.plan.effect?.name ?? step.plan.request.name}`;
    return typeof first !== "function" && typeof rest[0] === "string"
      ? planMessage(this.run.code, "call", first as Actor, rest[0], String(rest[1]), rest[2])
      : planStep(name, first, rest, options, this.nextPlace, () => "null");
  }

  resultOf(step: LiveStep): Promise<unknown> {
    return this.#wait([step], (_, ended) => this.#read(ended));
  }

  /** Like `resultOf`, but under rules 8 the caller decides whether the value is received. */
  memberOf(step: LiveStep, { stops, arrived }: Group): Promise<unknown> {
    const read = (_: number, ended: LiveStep): unknown => {
      const value = this.#read(ended, !this.hasRules8);
      if (this.hasRules8) arrived.push(ended);
      return value;
    };
    return this.#wait([step], read, { stops });
  }

  /** Like `resultOf`, but it counts neither as a wait nor as receiving the value. */
  observe(step: LiveStep): Promise<unknown> {
    const { isAwaited } = step;
    const result =
      this.#wait([step], (_, ended) => this.#read(ended, false), { isShielded: false });
    step.isAwaited = isAwaited || step.hasThrown;
    return result;
  }

  race(steps: readonly LiveStep[]): Promise<number> {
    return this.#wait(steps, (index, winner) => ((winner.hasWon = true), index), { isRace: true });
  }

  within(step: LiveStep, ms: number): Promise<unknown> {
    // A cancellation that does not reach the step must not end the wait through its deadline.
    const isShielded = currentScope()?.isShielded || (this.hasRules8 && step.isShielded);
    const deadline = this.start(planSleep(ms, DEADLINE), isShielded);
    const read = (index: number, ended: LiveStep): unknown => {
      if (index > 0) throw timeoutOf(step.label, ms);
      return ended.kind === "effect" ? this.#read(ended) ?? null : this.#read(ended);
    };
    return this.#wait([step, deadline], read).finally(() => this.#abandon(deadline));
  }

  async shielded(scope: () => unknown): Promise<unknown> {
    if (typeof scope !== "function") throw new TypeError("w.shielded needs a function");
    if (!this.#mayAct()) return never();
    const shield = { position: this.#position, hasStep: false };
    const outer = currentScope();
    const noteStep = (): void => {
      if (!shield.hasStep) outer?.noteStep?.();
      shield.hasStep = true;
    };
    this.#shields.add(shield);
    try {
      return await origin.run({ ...this.#scope, isShielded: true, noteStep }, scope);
    } finally {
      this.#shields.delete(shield);
    }
  }

  restart(input: string): void {
    if (!this.#mayAct()) return;
    this.#passResumePoints();
    const isExposed = !currentScope()?.isShielded;
    if (this.#isStopping && isExposed) return this.throwCancelled();
    this.#isRestartExposed = isExposed;
    if (!isExposed) this.#shields.clear(); // Its promise never settles, but the shield has ended.
    this.#finish({ kind: "restart", text: input });
  }

  /** Returns only if it has stopped the function instead. */
  throwCancelled(): void {
    if (this.#countCancellation()) throw this.unseen.newCancellation();
  }

  /** The decoded result of a delivered step. If the type no longer reads it, the run is stuck. */
  decode(step: LiveStep): unknown {
    const { text = "", unreadable } = step.entry?.outcome ?? {};
    try {
      if (unreadable) throw new InvalidValue(unreadable);
      return step.plan.decode(text, step.entry?.isHashed ?? false);
    } catch (error) {
      return this.#stickAtResult(step, describe(error, this.run.code.location));
    }
  }

  #stickAtResult({ label }: LiveStep, why: string): Promise<never> {
    if (!this.#undoInstead()) this.stick(`the result of ${label} cannot be read: ${why}`);
    return never();
  }

  #noteAction(effect: Effect, isUndo: boolean): void {
    this.actions++;
    if (this.#finder) return this.#finder(effect, isUndo);
    this.openEffects.set(effect.index, effect);
    this.run.code.probe?.noteAction(effect);
  }

  /** A run that passes its growing history to each step must not keep all those copies. */
  #forgetAction(effect: Effect | undefined): void {
    if (!effect) return;
    this.openEffects.delete(effect.index);
    effect.args = undefined;
  }

  #begin(): boolean {
    const { code, journal } = this.run;
    const { params } = code.type.message("start", "api");
    const { isFresh } = journal;
    this.#hasBegun = true;
    this.#isLogging = !this.#finder && (isFresh || this.#isLastAfterResume());
    if (isFresh) journal.fix({ cancellation: "strict" });
    let input: unknown;
    try {
      if (journal.input.unreadable) throw new Error(journal.input.unreadable);
      if (isFresh) this.#admit(params, journal.input.text);
      input = params.decodeStrictly(journal.input.text);
    } catch (error) {
      // The nodes check only the types, and no new code can repair a bad input.
      if (isFresh && error instanceof InvalidValue) {
        this.ending = { kind: "failed", text: `the input is invalid: ${error.message}` };
      } else {
        this.stick(`the input cannot be read: ${describe(error, code.location)}`);
      }
      return false;
    }
    if (!this.#finder) journal.recordResume();
    this.#skipOmittedSteps();
    driver.current = this;
    // No run sees what another has put into an AsyncLocalStorage with `enterWith`.
    new AsyncResource("troupe")
      .runInAsyncScope(() => void origin.run(this.#scope, () => this.#runFunction(input)));
    return true;
  }

  /** Validates a client's value. If that makes defaults that are not constant, records them. */
  #admit(codec: Codec, text: string, record?: number): void {
    const value = codec.decodeMessage(parseJson(text));
    if (!codec.generates) return;
    const completed = codec.encode(value);
    if (completed !== text) this.run.journal.fix({ record, text: completed });
  }

  async #runFunction(input: unknown): Promise<void> {
    const { type, run } = this.run.code;
    try {
      const result = await run(this.#scope.workflow, input);
      if (!this.#mayAct()) return;
      const schema = type.parts.result;
      const text = schema ? resultCodec(schema).encode(result) : "null";
      this.#reportBranches();
      this.#finish({ kind: "completed", text });
    } catch (thrown) {
      if (!this.#mayAct()) return;
      const error = causeOf(thrown);
      const repair = this.#failures.describe(thrown, failsRun(error));
      if (failsRun(error)) return this.#finish({ kind: "failed", text: error.message, repair });
      if (this.#undoInstead()) return;
      const { journal } = this.run;
      const timeReads = this.#timeReads;
      if (timeReads > 0 && !this.#finder) journal.fix({ timeReads });
      if (error instanceof StepTimeout) {
        return this.stick(`${error.message}, and nothing has caught that StepTimeout; to undo ` +
          `the run, catch it and throw a Reject (${this.run.code.location})`, repair);
      }
      if (!isFromStep(error)) return this.#stickAtBug(error, repair);
      const [, details] = splitDetails(sources.get(error)?.entry?.outcome?.text);
      this.stick(error.message + details, repair);
    }
  }

  #hasReached(place: Place, timeReads = Infinity): boolean {
    return hasReached({ deliveries: this.#position, steps: this.steps.length, timeReads }, place);
  }

  /**
   * A resumed function continues in the middle of a slice, where no delivery can tell it of a
   * cancellation.
   */
  #passResumePoints(): void {
    for (const point of this.run.journal.resumePoints) {
      if (!this.#hasReached(point)) return;
      this.#mustUndo ||= !this.hasRules8 && (point.undoes || (point.stops && !this.#isStopping));
      if (point.stops) this.#stop();
    }
  }

  /** For a function that cannot go on. Returns false unless it was cancelled while it was stuck. */
  #undoInstead(): boolean {
    const undoes = !this.#isOver && this.#isUndoneIfStuck();
    if (undoes) this.#finish(cancelledEnding());
    return undoes;
  }

  /** Changed code must not go on where undoing has begun. Returns whether it has stopped that. */
  #failAgain(): boolean {
    const { undoneAt } = this.run.journal;
    if (this.#isOver || !undoneAt || !this.#hasReached(undoneAt)) return false;
    this.#finish({ kind: "failed", text: undoneAt.error });
    return true;
  }

  /** Under rules 8, only until a step starts, which is in a shield and may move money. */
  #isUndoneIfStuck(): boolean {
    return this.run.journal.resumePoints.some((point) => point.undoes && this.#hasReached(point) &&
      (!this.hasRules8 || point.steps === this.steps.length));
  }

  #stickAtBug(error: unknown, repair: Repair): void {
    const { journal, code } = this.run;
    const text = describe(error, code.location);
    const steps = this.steps.length;
    const isNew = !this.#finder && steps === journal.steps.length;
    if (isNew && steps > (journal.bug?.steps ?? 0)) {
      journal.fix({ bug: { text: shorten(text), steps } });
    }
    this.stick(text + detailsOf(error), repair);
  }

  /** The language does not show that a step starts while an exception is on its way out. */
  #divergence(difference: string): string {
    const { bug, steps } = this.run.journal;
    if (bug?.steps !== steps.length) return divergence(difference);
    return `${divergence(difference)}. The run was first stuck on ${bug.text}. If a finally or ` +
      "catch block took that step after this error, the cleanup has run: terminate the run and " +
      "start another, and prefer step.cleanup, which a bug does not trigger";
  }

  /** For a step that starts after a RunCancelled, and so is probably a cleanup. */
  #reportSkipped({ isPassive, plan }: LiveStep): void {
    if (this.#hasSkipped || !this.#isLogging || isPassive) return;
    this.#hasSkipped = true;
    const { log, label, code } = this.run;
    log.warn(`troupe: ${label} was cancelled, so it skips ${describeRequest(plan.request)}; to ` +
      "clean up, put the step in w.shielded(() => …), or use step.cleanup " +
      `(${locationIn(new Error().stack) ?? code.location})`);
  }

  #finish(ending: Ending): void {
    if (this.#omission) {
      this.ending = ending;
      this.#isOver = true;
      return;
    }
    if (ending.kind !== "failed" && this.#failAgain()) return;
    this.#passResumePoints();
    const { hasRules8, isStrict } = this.run.journal;
    // Only under the rule "stop" may a function answer its cancellation with a result.
    const isCut = this.#cancellations > 0 && !hasRules8 ? isStrict : this.#mustUndo;
    if (isCut && ending.kind === "completed") return this.#finish(cancelledEnding());
    const [uncaught] = this.#uncaught.values();
    // A failure or cancellation may have kept the function from its `catch`.
    this.#hasFailed = ending.kind === "failed";
    if (uncaught && !this.#hasFailed) {
      return hasRules8 && this.#undoInstead() ? undefined : this.stick(uncaught);
    }
    this.#takers.noteEnd();
    this.#isOver = true;
    for (const wait of this.#waits.all) this.#waits.remove(wait);
    // Undoing waits for what it must. The engine reports a failure that is never delivered.
    if (hasRules8) this.#inFlight.clear();
    if (hasRules8 && (!this.#hasFailed || this.#cancellations > 0)) {
      this.#decision = this.#decide(ending);
      if (this.#cancellations > 0 && !this.#hasFailed) driver.pause();
      return;
    }
    const mustUndo = ending.kind === "failed" ||
      (ending.kind === "completed" && this.#cancellations > 0);
    if (mustUndo) this.#undoing.undo(ending);
    else this.#undoing.cleanUp(ending, this.#isExposed());
  }

  /** Runtimes differ in what they show of a branch, so the journal has the verdict. */
  *#decide(ending: Ending): Generator<void, void> {
    const { journal } = this.run;
    const after = this.steps.length;
    const isOpen = journal.verdict?.after !== after && this.#mayDecide;
    if (isOpen && (yield* this.#wasCancelledInShield())) return this.stick(STOPPED_IN_SHIELD);
    if (this.#hasFailed) return this.#undoing.undo(ending);
    if (isOpen && (this.#cancellations > 0 || this.unseen.hasLateResults)) {
      journal.fix({ verdict: yield* this.unseen.judge(this, ending) });
    }
    const { isCancelled, givenUp = [], kept = [] }: Verdict = journal.verdict?.after === after
      ? journal.verdict : { after, isCancelled: this.#cancellations > 0 };
    if (isCancelled) return this.#undoing.undo(cancelledEnding());
    for (const number of givenUp) (this.steps[number - 1] as LiveStep).isUnseen = true;
    this.#undoing.kept = kept.map((number) => this.steps[number - 1] as LiveStep);
    this.#undoing.cleanUp(ending, this.#isExposed());
  }

  /** Whether a shield has ended only because a RunCancelled has reached it, as in a promise. */
  *#wasCancelledInShield(): Generator<void, boolean> {
    if (this.#cancellations === 0 || !this.steps.some((step) => step.isShielded)) return false;
    const replica = yield* rehearse(this);
    const open = new Set([...this.#shields].map(({ position }) => position));
    return replica.hasStalled && replica.#mustStickInShield &&
      [...replica.#shields].some(({ position }) => !open.has(position));
  }

  /** Whether a cancellation undoes the function, which has returned or restarted. */
  #isExposed(): boolean {
    const { stops, isStrict, isUndoRequested, isUndoDemanded, undoneFrom } = this.run.journal;
    if (!(this.#undoing instanceof EarlierUndoing)) {
      return isUndoDemanded || undoneFrom !== undefined || this.#isRestartExposed;
    }
    // In a replay, a child that was pending at this point may have ended.
    const isDemanded = isStrict && (isUndoRequested || undoneFrom !== undefined);
    return stops && (this.#cancellations > 0 || isDemanded ||
      this.#hasLostWork || (this.#undoing.hasUndoSteps && !this.#isInShield));
  }

  #reportBranches(): void {
    if (!this.#isLogging) return;
    const { all } = this.#waits;
    this.#hasReturned = true;
    this.#reportUnread();
    if (all.size > 0) this.run.code.probe?.noteLeftovers(this, [...all], this.#stepsBeforeSlice);
  }

  #reportUnread(): void {
    for (const { message } of this.#unread.values()) {
      this.run.log.warn(
        `troupe: ${this.run.label} has returned without awaiting a branch that failed: ${message}`);
    }
    this.#unread.clear();
  }

  #noteRejection(reason: unknown, promise: Promise<unknown>): void {
    if (this.#finder) return;
    const error = causeOf(reason);
    this.unseen.noteError(error, promise);
    // The earlier engine had only the other rule, and let a function catch any error later.
    const mayBeCaught = !this.run.journal.stops || isDeclared(error);
    if (isFromStep(error)) {
      // The function may await that branch only days later.
      watchHandlers(promise, () => this.#unread.delete(promise));
      this.#unread.set(promise, error);
      if (this.#hasReturned) this.#reportUnread();
    } else if (mayBeCaught && (!this.#isOver || this.#hasFailed)) {
      const { log, label, code } = this.run;
      const text = describe(error, code.location) + detailsOf(error);
      watchHandlers(promise, () => this.#uncaught.delete(promise));
      this.#uncaught.set(promise, text);
      log.warn(`troupe: ${label} has yet to await a branch that threw ${text}`);
    } else if (!this.run.journal.isUndoRequested) {
      const advice = this.#isOver ? "" : "a branch threw before it was awaited (if that is " +
        "expected, throw a Reject or your own class of Error): ";
      this.stick(advice + describe(error, this.run.code.location) + detailsOf(error));
      this.run.wake();
    }
  }

  /** Whether the caller may start and await steps. */
  #mayAct(): boolean {
    this.checkNotInStep("start or await steps; move them out of it");
    if (!this.#isOver && driver.current !== this) {
      this.#stickAtForeignAwait();
      this.run.wake();
    }
    return !this.#isOver;
  }

  #stickAtForeignAwait(): void {
    const [uncaught] = this.#uncaught.values();
    if (uncaught) return this.stick(uncaught);
    const { location = this.run.code.type.name } = this.run.code;
    const line = locationIn(this.#resource?.stack) ?? locationIn(new Error().stack) ?? location;
    this.stick("the workflow awaits something that is not a step; do I/O in w.step, and wait " +
      `with w.sleep (${line})`);
  }

  /** A step that the function no longer needs is merely uncertain. */
  #stickAtFaultyStep(): void {
    const { faulty, isUndoRequested, isCancelRequested, stops } = this.run.journal;
    if (this.#isOver || this.#finder) return;
    if (this.hasRules8 ? this.#isUndoneIfStuck() : isUndoRequested) return;
    const isStopping = isCancelRequested && stops;
    const steps = [...faulty].flatMap(({ number }) => this.steps[number - 1] ?? [])
      .filter(({ isTroubled, deliveredAs, isWithdrawn, isShielded }) =>
        isTroubled && deliveredAs === 0 && !isWithdrawn && (isShielded || !isStopping));
    const [first] = steps;
    if (!first) return;
    const { threw, text } = first.entry?.outcome ?? {};
    const problem = first.entry?.isUnknown ? "an unknown outcome" : "a bug";
    this.stick(`${first.label} has ${threw ? "not succeeded" : problem}: ${text}`,
      this.#failures.withUnread(steps));
  }

  #stickBehindJournal(): void {
    this.#isBehindJournal ||= !this.#isOver;
    const missing = this.run.journal.steps[this.steps.length];
    const step = missing && `step ${missing.number} (${describeRequest(missing.request)})`;
    this.stick(this.#divergence(`it did not reach ${step}`));
  }

  #wait<T>(
    given: readonly LiveStep[],
    read: (index: number, step: LiveStep) => T,
    { stops, isRace = false, isShielded = currentScope()?.isShielded ?? false }:
      { stops?: (() => void)[]; isRace?: boolean; isShielded?: boolean } = {},
  ): Promise<T> {
    if (!this.#mayAct()) return never();
    if (given.some((step) => step.execution !== this)) {
      throw new TypeError("the step belongs to another run; keep no step in a shared variable");
    }
    const steps = given.map((step) => this.#renewed(step));
    return new Promise((resolve, reject) => {
      const end = (index: number): void => {
        try {
          resolve(read(index, steps[index] as LiveStep));
        } catch (error) {
          // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors -- rethrown
          reject(error);
        }
      };
      let first: LiveStep | undefined;
      for (const step of steps) {
        step.isAwaited = true;
        if (step !== this.#cause) this.unseen.noteWait(step);
        if (step.kind === "signal") this.#takers.noteWait(step);
        const hasEnded = (isRace ? step.endedAs : step.deliveredAs) > 0 && !step.isCancelled;
        if (hasEnded && step.endedAs < (first?.endedAs ?? Infinity)) first = step;
      }
      if (first) return end(steps.indexOf(first));
      // If nothing awaits it yet, Deno reports the rejection in the context of this call.
      const fail = (error: unknown): void => origin.run(this.#scope, reject, error);
      const wait = { steps, isRace, isShielded, settle: resolve, resolve: end, reject: fail };
      this.#waits.add(wait);
      stops?.push(() => this.#waits.remove(wait));
    });
  }

  #renewed(given: LiveStep): LiveStep {
    const step = given.successor ?? given;
    if (!step.isAbandoned || step.isCancelled) return step;
    return (given.successor = this.start(step.plan, step.isShielded));
  }

  #read(step: LiveStep, isReceived = true): unknown {
    this.#hasLostWork ||= this.#isStopping && step.kind === "child" && !step.isShielded &&
      (step.entry?.outcome?.order ?? 0) > this.run.journal.cancelOrder;
    if (step.entry?.outcome?.state === "completed") {
      step.isRead ||= isReceived;
      return this.decode(step);
    }
    const mismatch = mismatchOf(step.entry?.rejection, step.plan.effect?.options.rejects);
    if (mismatch && step.isRejected) return this.#stickAtResult(step, mismatch);
    step.isAwaited = step.hasThrown = true;
    const error = this.#errorOf(step);
    sources.set(error, step);
    if (this.#isLogging) this.run.code.probe?.noteFailure(step, error);
    throw this.#failures.noteError(error, step);
  }

  #errorOf({ entry, plan, label, isWithdrawn, isTroubled, failureMessage }: LiveStep): Error {
    const { state, text = "" } = entry?.outcome ?? {};
    if (state === "failed" && !isTroubled) {
      return errorOf(failureMessage, entry?.rejection, plan.effect?.options.rejects);
    }
    if (state === "abandoned" && isWithdrawn) {
      return new StepFailed(`${label} was cancelled before it began`);
    }
    return new StepUncertain(`${label} has an unknown outcome: ${splitDetails(text)[0]}`);
  }

  #abandon({ entry }: LiveStep): void {
    if (!entry || this.#finder || this.ending?.kind === "stuck") return;
    this.run.journal.end(entry, { state: "abandoned", text: "" }, this.run.clockMs());
  }

  /**
   * Only once a later step has started. Until then, `resume` may void the delivery that has made
   * them lose.
   */
  #abandonLosers(): void {
    if (this.steps.length === this.#stepsBeforeSlice) return;
    this.#stepsBeforeSlice = this.steps.length;
    if (this.#waits.losers.size === 0) return;
    for (const step of this.#waits.losers) {
      if (step.waits.size > 0 || step.deliveredAs > 0) continue;
      step.isAbandoned = true;
      this.#abandon(step);
    }
    this.#waits.losers.clear();
  }

  /** Returns false if the function has had too many, and is stopped instead. */
  #countCancellation(): boolean {
    if (this.#cancellations++ < CANCELLATIONS_MAX) return true;
    this.#finish(cancelledEnding());
    return false;
  }

  #throwCancellations(): boolean {
    const { cancelled } = this.#waits;
    if (cancelled.size === 0 || this.#inFlight.size > 0 || this.#omission) return false;
    if (this.#mustStickInShield && [...cancelled].some((wait) => wait.isShielded)) {
      this.stick(STOPPED_IN_SHIELD);
      return false;
    }
    if (!this.#countCancellation()) return false;
    this.#waits.reject(cancelled, () => this.unseen.newCancellation());
    return this.#enterSlice("cancellation");
  }

  #enterSlice(cause: LiveStep["cause"]): true {
    this.#cause = cause;
    driver.current = this;
    return true;
  }

  /** The slice after the last delivery did not get far, if the run was stuck in it. */
  #isLastAfterResume(): boolean {
    const { journal } = this.run;
    return this.#position === journal.deliveries.length && journal.first("resume") !== undefined;
  }

  /** Begins a slice that runs none of the function's code, or returns false if none is needed. */
  #examineLosers(): boolean {
    if (this.#finder || this.races.pending === 0) return false;
    const recorded = this.run.journal.deliveries[this.#position];
    const { notice, step } = recorded
      ? { notice: recorded.notice, step: this.steps[(recorded.step ?? 0) - 1] }
      : this.#waits.earliest(this.run.journal) ?? {};
    if (step && !notice) return this.#examineWaits(step);
    if (!notice || !step || this.#takers.takerOf(notice)) return false;
    void this.#takers.choose(notice, step, recorded !== undefined);
    return true;
  }

  #examineWaits(step: LiveStep): boolean {
    if (!this.hasRules8 || !canTrace() || !this.races.lastLoser()) return false;
    if (!step.isWork || step.waits.size === 0 || step === this.#examined) return false;
    this.#examined = step;
    void this.#takers.loserOf(step)
      .then((loser) => loser && this.unseen.noteLateResult(step, loser));
    return true;
  }

  /** Returns false if there is nothing to deliver. */
  #recordDelivery(): boolean {
    const { journal } = this.run;
    if (!this.#isOver && this.#waits.all.size === 0) this.#stickAtForeignAwait();
    else if (this.steps.length < this.#recordedSteps) this.#stickBehindJournal();
    else if (journal.faulty.size > 0) this.#stickAtFaultyStep();
    const chosen = !this.ending && !this.#finder && this.#choose();
    if (!chosen) return false;
    this.#lastOrder = Math.max(this.#lastOrder, chosen.order);
    const { step, notice, error } = chosen;
    // Such a failure can still be repaired, or reported as a dead letter. An undo step that makes
    // the run stuck must be read, because a repair voids no peek.
    const isUnread = step && !notice && step.watch !== "read" &&
      (!step.undoes || step.isRejected) && !this.#isHidden(step) &&
      step.entry?.outcome?.state !== "completed" && [...step.waits].every((wait) => wait.isRace);
    const timeMs = Math.max(this.nowMs, chosen.timeMs);
    const isPeek = isUnread || undefined;
    journal.deliver({ timeMs, step: step?.entry?.number, notice, isPeek }, error);
    return true;
  }

  /** The function must not react to trouble, so a cancellation takes its place. */
  #isHidden(step: LiveStep): boolean {
    return this.hasRules8 && this.#isStopping && !this.#isOver && step.isTroubled;
  }

  #choose(): Candidate | undefined {
    const { journal } = this.run;
    const notice = journal.first("resume") ?? journal.first("near_limit");
    if (notice) return { order: 0, timeMs: notice.timeMs, notice };
    const first = this.#waits.earliest(journal);
    if (first?.notice) first.step = this.#takers.takerOf(first.notice) ?? first.step;
    const cancel = journal.first("cancel");
    const hasTrouble = journal.hasRules8 && journal.faulty.size > 0; // See `#isHidden`.
    const isDue = cancel && !this.#isOver &&
      (journal.stops || this.#waits.isInterruptible) &&
      (hasTrouble || cancel.order < Math.max(this.#lastOrder, first?.order ?? Infinity));
    if (isDue) return { order: cancel.order, timeMs: cancel.timeMs, notice: cancel };
    const error = first?.step && first.notice && this.#problemOf(first.step, first.notice);
    return error ? { ...first, timeMs: 0, step: undefined, error } : first;
  }

  /** The nodes check only a signal's types. One that breaks another rule is taken by no step. */
  #problemOf({ plan: { request: { name } } }: LiveStep, signal: Notice): string | undefined {
    const { code, log, label } = this.run;
    // Other code may read such a signal, so the step takes it, and the run is stuck.
    if (signal.unreadable) return undefined;
    try {
      this.#admit(code.type.message(name, "api").params, signal.text, signal.record);
      return undefined;
    } catch (error) {
      const text = shorten(describe(error, code.location));
      log.warn(`troupe: ${label} has dropped an invalid signal: ${text}`);
      return text;
    }
  }

  /** Returns true if it has begun a slice. */
  #deliver(delivery: Delivery, isRecorded: boolean): boolean {
    const { timeMs, step: number, notice, isPeek = false, isVoid } = delivery;
    const step = number === undefined ? undefined : this.steps[number - 1];
    this.#takers.noteDelivery(notice, step);
    this.#randoms = this.#omission?.randomsAfter.get(this.#position - 1) ?? this.#randoms;
    if (isVoid) return false;
    this.#timeMs = timeMs;
    this.#timeReads = 0;
    const isNew = !isRecorded || this.#isLastAfterResume();
    if (number === undefined) {
      this.shouldRestart ||= notice?.kind === "near_limit";
      if (notice?.kind !== "cancel") return false;
      this.#isLogging = isNew && !this.#finder;
      if (this.run.journal.stops) return this.#stop();
      this.#waits.reject(this.#waits.all, () => new Interrupted());
      return this.#enterSlice("cancellation");
    }
    if (!step) {
      if (!this.#isOver && this.#waits.all.size === 0) this.#stickAtForeignAwait();
      else this.#stickBehindJournal();
      return false;
    }
    if (this.#omission?.results.has(number)) return false;
    this.#isLogging = isNew && !this.#finder;
    const { state, order = 0 } = step.entry?.outcome ?? {};
    this.#lastOrder = Math.max(this.#lastOrder, order);
    step.endedAs ||= this.#position;
    if (!isPeek || step.watch === "peek") step.watch = undefined;
    if (!isPeek) {
      step.deliveredAs = this.#position;
      step.stepsAtDelivery = this.steps.length;
      this.#forgetAction(step.plan.effect);
      const isCut = this.#inFlight.delete(step) && (state === "abandoned" || state === "uncertain");
      if (isCut || this.#isHidden(step)) this.#waits.cancel(step);
    }
    if (step.isCancelled || step.waits.size === 0) return false;
    this.#waits.resolve(step, isPeek);
    return this.#enterSlice(step);
  }

  /** Delivers a cancellation under the rule "stop" or "strict". */
  #stop(): false {
    if (this.#isStopping) return false;
    this.#isStopping = true;
    for (const step of this.steps) {
      if (step.isShielded || step.deliveredAs > 0 || step.kind === "send") continue;
      if (step.isPassive) {
        this.#waits.cancel(step);
        this.#abandon(step);
      } else {
        this.#inFlight.add(step);
        this.watch(step);
        this.giveUp(step);
      }
    }
    return false;
  }
}
