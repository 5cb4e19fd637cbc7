// Ends one execution after its function has ended. It stops the work that must not go on, waits for
// it, and then takes the undo and cleanup steps one at a time, in reverse order. Work that nothing
// undoes becomes a dead letter.

import { shorten } from "../../values/json.js";
import { cancelledEnding, type Ending } from "./ending.js";
import { NAMED_STEPS_MAX } from "./journal.js";
import { planSleep, planUndoOfChild } from "./plans.js";
import { repairOf } from "./repairs.js";
import type { LiveStep, Plan, RunInfo } from "./step.js";

/** The execution, as its undoing sees it. */
export interface UndoingHost {
  readonly run: RunInfo;
  readonly steps: readonly LiveStep[];
  readonly ending: Ending | undefined;
  readonly hasRules8: boolean;
  readonly hasRefusedStep: boolean;
  readonly unseen: { isLate(step: LiveStep): boolean };
  record(plan: Plan, isShielded: boolean): LiveStep;
  watch(step: LiveStep, how: "read" | "peek"): void;
  decode(step: LiveStep): unknown;
  beginUndoing(steps: readonly LiveStep[], error: string): void;
  stopEffects(): void;
  stopGivenUp(steps: readonly LiveStep[]): void;
  skipsUndo(step: LiveStep): boolean;
  isCancelledByNow(): boolean;
}

/** The engine ends this sleep once nothing runs that the undo steps could overtake. */
const STOPPING = "stopping";

export interface Undo {
  undone: LiveStep;
  index: number;
  /** Absent for the undo steps inside an owned child. */
  plan?: Plan;
  isCleanup: boolean;
}

/** Also while the step is pending. */
export function mayNeedUndo({ entry }: LiveStep): boolean {
  const { state, mayHaveRun = false } = entry?.outcome ?? {};
  return state === "failed" ? mayHaveRun : state !== "abandoned";
}

/** If no undo step begins, `retry` must also repeat the effects that are stopped for undoing. */
export function withDropped(ending: Ending, stopped: readonly LiveStep[]): Ending {
  if (!ending.repair?.steps.length) return ending;
  const dropped = stopped.flatMap(({ kind, entry, isWithdrawn }) =>
    (kind === "effect" && entry?.attempts === 0 && !isWithdrawn ? entry.number : []));
  const steps = [...new Set([...ending.repair.steps, ...dropped])].slice(0, NAMED_STEPS_MAX);
  return { ...ending, repair: { ...ending.repair, steps } };
}

/** Makes a step that has ended a dead letter, unless it is one. */
export function reportStep({ entry, label, execution }: LiveStep, what: string): void {
  if (!entry || entry.isReported) return;
  const { run, nowMs } = execution;
  const text = shorten(`${label} ${what}`);
  run.log.warn(`troupe: ${run.label}: ${text}`);
  run.journal.deliver({ timeMs: nowMs, step: entry.number, isPeek: true }, text);
}

/** For a step that has ended, if it may have left work that nothing undoes. */
function reportUnreceived(step: LiveStep): void {
  const { state, held } = step.entry?.outcome ?? {};
  if (!step.isWork || step.undoSteps > 0 || held) return;
  if (state === "completed") {
    reportStep(step, "was cancelled but has completed, and has no undo step");
  } else if (state === "uncertain" && step.deliveredAs > 0) {
    reportStep(step, "may have taken effect, and has no undo step");
  }
}

/** After a cancellation, each step is delivered, so the engine takes its failure for read. */
function reportUnreadFailure(step: LiveStep, cancelOrder: number): void {
  const { state, order = 0, text = "" } = step.entry?.outcome ?? {};
  if (state !== "failed" && state !== "uncertain") return;
  if (!step.isWork || step.isShielded || step.deliveredAs === 0) return;
  // A cancellation is meant to fail children, and to end retries.
  const isStopped = order > cancelOrder && (state === "uncertain" || step.kind === "child");
  if (step.isAwaited || step.isWithdrawn || isStopped) return;
  reportStep(step, `has failed, and the workflow has ended without reading that: ${text}`);
}

/** The function has waited for the step or cancelled it, and does not know what it has done. */
export function isGivenUp(step: LiveStep): boolean {
  if (step.isUnseen) return true;
  if (!step.isWork || !(step.isAwaited || step.isWithdrawn) || step.isRead) return false;
  return step.hasThrown ? mayNeedUndo(step) : !step.hasWon;
}

/** For a step that has ended. The engine makes the run stuck if a child has left work. */
function isNeeded({ plan, undone }: Undo): boolean {
  const { held = false, leftWork = false } = undone.entry?.outcome ?? {};
  return plan ? mayNeedUndo(undone) : held || leftWork;
}

export class Undoing {
  /** A step has started after the function's end. */
  hasBegun = false;
  /** The steps that the function has cancelled or given up, until they need no report. */
  readonly withdrawn = new Set<LiveStep>();
  /** The steps of a branch that had lost its race, and on which other work may depend. */
  kept: LiveStep[] = [];
  protected readonly execution: UndoingHost;
  /** Those that have not started. */
  protected readonly registered = new Set<Undo>();
  /** Those of them that the ending calls for. The last is next. */
  protected due: Undo[] = [];
  /** The steps that must all end before the next one starts. */
  protected unfinished: LiveStep[] = [];
  protected ending: Ending | undefined;
  protected isFailing = false;
  /** A cancellation would still turn its cleaning up into undoing. */
  protected isExposed = false;
  /** It has decided whether to wait until nothing runs. */
  protected hasStopped = false;
  protected current: LiveStep | undefined;
  protected hasUndone = false;
  #hasStoppedEffects = false;
  #hasReportedRest = false;
  #hasReportedFailures = false;

  constructor(execution: UndoingHost) {
    this.execution = execution;
  }

  /** The members of the run's `end` or `restart`, each after a comma. */
  membersOf(kind: Ending["kind"] | undefined): string {
    if (kind === "failed") return this.hasUndone ? ',"undone":true' : "";
    const hasUndo = [...this.registered]
      .some((undo) => undo.plan && !undo.isCleanup && isNeeded(undo));
    return (hasUndo ? ',"has_undo":true' : "") +
      (this.execution.hasRefusedStep ? ',"refused":true' : "");
  }

  own(child: LiveStep): void {
    this.registered.add({ undone: child, index: 0, isCleanup: false });
  }

  add(undone: LiveStep, plan: Plan, isCleanup: boolean): void {
    this.registered.add({ undone, index: undone.undoSteps++, plan, isCleanup });
    undone.hasUndo ||= !isCleanup;
  }

  /** For a function that has failed, or must be undone. */
  undo(ending: Ending): void {
    const { execution } = this;
    this.isFailing = true;
    this.isExposed = this.hasStopped = false;
    this.due = [...this.registered];
    this.unfinished = this.due.map(({ undone }) => undone);
    this.ending = withDropped(ending, execution.steps.filter(({ deliveredAs }) => !deliveredAs));
    execution.beginUndoing(this.unfinished, ending.text);
    const mustWait = this.unfinished.some(({ kind, entry }) =>
      !entry?.outcome && (kind !== "effect" || entry?.attempts !== 0));
    if (mustWait) execution.stopEffects();
  }

  /** For a function that has returned or restarted. */
  cleanUp(ending: Ending, isExposed: boolean): void {
    const { execution } = this;
    this.ending = ending;
    this.isExposed = isExposed;
    this.unfinished = execution.steps.filter(isGivenUp);
    for (const step of this.unfinished) {
      step.isWithdrawn = true;
      this.withdrawn.add(step);
    }
    execution.stopGivenUp(this.unfinished);
    this.due = [...this.registered].filter((undo) => undo.isCleanup || isGivenUp(undo.undone));
    for (const { undone } of this.due) execution.watch(undone, "peek");
  }

  /** Returns the run's ending once there is nothing left to wait for. */
  proceed(): Ending | undefined {
    for (;;) {
      if (this.current?.watch) return undefined;
      if (this.current) this.settle(this.current);
      this.current = undefined;
      if (this.ending?.kind === "stuck") return this.ending;
      while (this.unfinished.length > 0) {
        if (this.unfinished.at(-1)?.watch) return undefined;
        this.unfinished.pop();
      }
      const next = this.advance();
      if (next !== "again") return next;
    }
  }

  /** While no step is unfinished. Returns as `proceed` does, unless it has moved on. */
  protected advance(): Ending | "again" | undefined {
    if (this.turnsToUndoing()) return "again";
    if (!this.hasStopped) {
      this.hasStopped = true;
      const due = this.due.filter(({ plan }) => this.isFailing || !plan);
      if (due.some(isNeeded)) this.start(planSleep(0, STOPPING));
      return "again";
    }
    const next = this.due.at(-1);
    if (!next) return this.ending;
    if (next.undone.watch) return undefined;
    this.due.pop();
    this.take(next);
    return this.execution.ending ?? "again";
  }

  protected turnsToUndoing(): boolean {
    const isCancelled = this.isExposed && this.execution.isCancelledByNow();
    if (isCancelled) this.undo(cancelledEnding());
    return isCancelled;
  }

  /** After the run's end. The engine itself reports a failure that was never delivered. */
  report(): void {
    for (const step of this.withdrawn) {
      if (!step.entry?.outcome) continue;
      this.withdrawn.delete(step);
      if (isGivenUp(step)) reportUnreceived(step);
    }
    for (const step of this.isFailing ? [] : this.kept.splice(0)) {
      reportStep(step, "has ended in a branch that had lost its race, and was not undone, " +
        "because other work may depend on it; await that branch, or make it a child");
    }
    const { cancelOrder } = this.execution.run.journal;
    if (cancelOrder > 0 && !this.isFailing && !this.#hasReportedFailures) {
      this.#hasReportedFailures = true;
      for (const step of this.execution.steps) reportUnreadFailure(step, cancelOrder);
    }
    if (!this.hasUndone || this.#hasReportedRest) return;
    this.#hasReportedRest = true;
    for (const step of this.execution.steps) {
      const isUncertain = step.entry?.outcome?.state === "uncertain";
      const isUnreceived =
        isUncertain ? !step.hasThrown : isGivenUp(step) || this.execution.unseen.isLate(step);
      if (isUnreceived) reportUnreceived(step);
    }
  }

  protected take(undo: Undo): void {
    const { undone, undone: { entry }, index, plan, isCleanup } = undo;
    this.registered.delete(undo);
    if (!plan) {
      this.hasUndone ||= this.isFailing && entry?.outcome?.undone === true;
      if (entry?.outcome?.held) this.start(planUndoOfChild(entry));
    } else if (mayNeedUndo(undone)) {
      // The undo action gets this result, so it must be readable.
      if (entry?.outcome?.state === "completed") this.execution.decode(undone);
      if (this.execution.ending) return;
      this.hasUndone ||= this.isFailing && !isCleanup;
      const link = entry && this.execution.hasRules8
        ? `,"${isCleanup ? "cleans_up" : "undoes"}":${entry.number}` : "";
      this.start({ ...plan, members: plan.members + link }).undoes = { step: undone, index };
    }
  }

  /** No forward step of a failing run may begin from now on, not even through `retry`. */
  protected start(plan: Plan): LiveStep {
    if (!this.hasBegun) this.ending &&= { ...this.ending, repair: undefined };
    if (this.isFailing && !this.#hasStoppedEffects) this.execution.stopEffects();
    this.#hasStoppedEffects = this.isFailing;
    this.hasBegun = true;
    this.current = this.execution.record(plan, true);
    const isRead = this.isFailing || this.execution.hasRules8;
    this.execution.watch(this.current, isRead ? "read" : "peek");
    return this.current;
  }

  protected settle(step: LiveStep): void {
    const { state, text, undone = false } = step.entry?.outcome ?? {};
    this.hasUndone ||= this.isFailing && undone;
    if (state === "completed") return;
    const repair = repairOf([step]);
    this.ending = { kind: "stuck", text: `${step.label} has not succeeded: ${text}`, repair };
  }
}
