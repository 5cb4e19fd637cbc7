// Decides what the function has received when it returns. JavaScript cannot end a branch that runs
// in the background or has lost a race, so such a branch still gets results and RunCancelled.
//
// The branch may have passed them on, as in a variable. So the function is *rehearsed*: a replica
// replays it without them. If that ends in the same way, the function has not received them.

import { RunCancelled } from "../../errors.js";
import { watchHandlers } from "./awaiters.js";
import type { Ending } from "./ending.js";
import type { Verdict } from "./journal.js";
import type { Entrant } from "./races.js";
import type { LiveStep, Plan } from "./step.js";
import { isGivenUp, mayNeedUndo } from "./undoing.js";

/** What a rehearsal lacks, besides each RunCancelled of a wait. Steps are given by number. */
export interface Omission {
  readonly results: ReadonlySet<number>;
  /** The steps that have started in reaction to any of this. */
  readonly steps: ReadonlyMap<number, Plan>;
  /** Those of the execution, so that the other branches draw the same numbers. */
  readonly randomsAfter: ReadonlyMap<number, number>;
}

/** The execution that is rehearsed. */
export interface Original<R extends Replica = Replica> {
  readonly steps: readonly LiveStep[];
  readonly randomsAfter: Omission["randomsAfter"];
  replicaWithout(omission: Omission): R;
}

/** The execution that rehearses it. */
export interface Replica {
  readonly steps: readonly LiveStep[];
  readonly ending: Ending | undefined;
  readonly cancellations: number;
  readonly hasStalled: boolean;
  next(): boolean;
}

/** The results that a branch has got after it had lost, and the steps that it has then started. */
interface LateWork {
  readonly steps: LiveStep[];
  /** It has gone on to a step that nothing undoes, such as a shipment after a payment. */
  isFinal: boolean;
  /** It has gone on after another wait, so a rehearsal stalls even if nothing else needs it. */
  hasGap: boolean;
}

/** If the function depends on some of its losers, this many are rehearsed one by one. */
const SINGLE_REHEARSALS_MAX = 20;

const numberOf = ({ entry }: LiveStep): number => entry?.number ?? 0;

function isFinal(step: LiveStep): boolean {
  return step.isWork && mayNeedUndo(step) && !step.hasUndo && !step.entry?.outcome?.held;
}

/** Groups the steps that have the same key, with those that have started in reaction to them. */
function lateWork(steps: readonly LiveStep[], keyOf: (step: LiveStep) => unknown): LateWork[] {
  const byKey = new Map<unknown, LateWork>();
  const byStep = new Map<unknown, LateWork>();
  for (const step of steps) {
    const key = keyOf(step);
    let work = byStep.get(step.cause);
    if (work) {
      work.isFinal ||= isFinal(step);
    } else if (key) {
      work = byKey.get(key) ?? { steps: [], isFinal: false, hasGap: false };
      byKey.set(key, work);
      work.hasGap ||= numberOf(step) > (work.steps[0]?.stepsAtDelivery ?? Infinity);
    }
    work?.steps.push(step);
    if (work) byStep.set(step, work);
  }
  return [...byKey.values()];
}

/** Yields after it has begun a slice. */
export function* rehearse<R extends Replica>(
  execution: Original<R>, late: readonly LateWork[] = [],
): Generator<void, R> {
  const results = new Set(late.flatMap(({ steps }) => steps.map(numberOf)));
  const steps = new Map<number, Plan>();
  for (const step of execution.steps) {
    if (step.cause === "cancellation" || (step.cause && results.has(numberOf(step.cause)))) {
      results.add(numberOf(step));
      steps.set(numberOf(step), step.plan);
    }
  }
  const { randomsAfter } = execution;
  const replica = execution.replicaWithout({ results, steps, randomsAfter });
  while (replica.next()) yield;
  return replica;
}

/**
 * Whether a step that has started after a late result has a closure as its action. That may have
 * captured the result, which no comparison of arguments would show.
 */
function mayHaveCaptured(
  { steps }: Original, replica: Replica, late: readonly LateWork[],
): boolean {
  const first = late.flatMap((work) => work.steps).filter(({ endedAs }) => endedAs > 0)
    .reduce((least, step) => Math.min(least, step.stepsAtDelivery), Infinity);
  return steps.some(({ plan }, index) =>
    index >= first && plan.effect?.action !== replica.steps[index]?.plan.effect?.action);
}

export class Unseen {
  /** Those that are not known to have ended a branch that nothing awaits. */
  readonly #cancellations = new Set<unknown>();
  /** The steps whose results have gone to a branch after it had lost. */
  readonly #late = new Map<LiveStep, Entrant>();
  /** The first such step of each loser. */
  readonly #firstLate = new Map<Entrant, LiveStep>();

  get hasLateResults(): boolean {
    return this.#late.size > 0;
  }

  /** Its result has gone to a branch that had lost, and that was not awaited again. */
  isLate(step: LiveStep): boolean {
    return this.#late.get(step)?.isSeen === false;
  }

  newCancellation(): RunCancelled {
    const error = new RunCancelled();
    this.#cancellations.add(error);
    return error;
  }

  /** The error has ended at this promise, which nothing has awaited so far. */
  noteError(error: unknown, promise: Promise<unknown>): void {
    if (!this.#cancellations.delete(error)) return;
    watchHandlers(promise, () => this.#cancellations.add(error));
  }

  noteLateResult(step: LiveStep, loser: Entrant): void {
    const first = this.#firstLate.get(loser);
    // A sleep or signal matters only if it shows that the branch has gone on.
    if (!step.isWork && !(first && numberOf(step) > first.stepsAtDelivery)) return;
    if (!first) this.#firstLate.set(loser, step);
    if (!this.#late.has(step)) this.#late.set(step, loser);
  }

  noteWait(step: LiveStep): void {
    this.#late.delete(step);
  }

  /** For a function that has returned or restarted. Yields after it has begun a slice. */
  *judge(execution: Original, ending: Ending): Generator<void, Verdict> {
    const after = execution.steps.length;
    const endsAlike = ({ ending: other }: Replica): boolean =>
      other?.kind === ending.kind && other.text === ending.text;
    if (this.#cancellations.size > 0) {
      const replica = yield* rehearse(execution);
      // With the same steps, no work was lost, even if the result differs.
      const isCancelled = replica.ending?.kind !== ending.kind || replica.cancellations > 0;
      if (isCancelled) return { after, isCancelled };
    }
    const all = lateWork(execution.steps, (step) => this.isLate(step) && this.#late.get(step));
    const open = new Set(all);
    /** Of the losers for which the function has waited by another way. */
    const shared = new Set<LiveStep>();
    let unused: LateWork[] = [];
    let givenUp: number[] = [];
    function* tryWithout(batch: LateWork[]): Generator<void, "unused" | "stalled" | "used"> {
      const replica = yield* rehearse(execution, [...unused, ...batch]);
      if (replica.hasStalled) return "stalled";
      if (!endsAlike(replica) || batch.some((one) => one.isFinal)) return "used";
      if (mayHaveCaptured(execution, replica, batch)) return "used";
      unused = [...unused, ...batch];
      // Such as the earlier members of a `Promise.all` that a late result has completed.
      givenUp = replica.steps.filter(isGivenUp).map(numberOf);
      return "unused";
    }
    const singles = all.slice(0, SINGLE_REHEARSALS_MAX).map((one) => [one]);
    for (const batch of [all.filter((one) => !one.isFinal), ...singles]) {
      if (!batch.some((one) => open.has(one))) continue;
      const found = yield* tryWithout(batch);
      const isShared = found === "stalled" && batch.length === 1 && !batch[0]?.hasGap;
      if (isShared) batch[0]?.steps.forEach((step) => shared.add(step));
      if (isShared || found === "unused") batch.forEach((one) => open.delete(one));
    }
    // The function may have needed only some of those results.
    const parts = lateWork([...shared], (step) => step).filter((one) => !one.isFinal);
    for (const part of parts.slice(0, SINGLE_REHEARSALS_MAX)) yield* tryWithout([part]);
    const stepsOf = (late: Iterable<LateWork>): LiveStep[] =>
      [...late].flatMap(({ steps }) => steps).filter(({ isWork }) => isWork);
    return {
      after,
      givenUp: [...new Set([...givenUp, ...stepsOf(unused).map(numberOf)])],
      kept: stepsOf(open).filter(({ isRead, hasWon }) => isRead || hasWon).map(numberOf),
    };
  }
}
