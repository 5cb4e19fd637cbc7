// Chooses the step that takes a signal: the oldest, except that a branch that has lost its race
// yields to a step that has started since. It cannot be denied the signal, because it may set a
// flag that the function reads. The choice is recorded, so no replay depends on what is found here.
//
// Bun does not show which branch a wait belongs to. While a loser is pending there, every step from
// before its loss yields.

import { awaitersOf, watchHandlers } from "./awaiters.js";
import type { Notice } from "./journal.js";
import type { Entrant, Races } from "./races.js";
import type { LiveStep } from "./step.js";
import type { Waits } from "./waits.js";

/** The function may await a loser again, so this many are examined again for each signal. */
const RECENT_MAX = 4;
export const canTrace = (): boolean => !process.versions.bun;

type Report = (what: string, isLikely: boolean) => void;

function swallowed({ label }: LiveStep): string {
  return `waits for a signal that ${label} has already taken, in a branch that had lost its ` +
    "race; start that branch once and pass the same promise to each race, or use w.race";
}

export class SignalTakers {
  readonly #races: Races;
  readonly #waits: Waits;
  readonly #report: Report;
  /** The latest losers, by the signal's name. */
  readonly #recent = new Map<string, LiveStep[]>();
  /** Losers that have taken the latest signal of a name, and that nothing has awaited since. */
  readonly #unread = new Map<string, { step: LiveStep; entrant: Entrant; isMissed?: true }>();
  #choice: { signal: Notice; step: LiveStep; entrant?: Entrant } | undefined;
  #hasWarned = false;

  constructor(races: Races, waits: Waits, report: Report) {
    this.#races = races;
    this.#waits = waits;
    this.#report = report;
  }

  /** Undefined until `choose` was called for the next delivery. */
  takerOf(signal: Notice | undefined): LiveStep | undefined {
    return this.#choice?.signal === signal ? this.#choice?.step : undefined;
  }

  /** Takes one slice. `first` is the recorded step, or else the one that is next in line. */
  async choose(signal: Notice, first: LiveStep, isRecorded: boolean): Promise<void> {
    const entrant = await this.loserOf(first);
    const hasRivals = this.#waits.takers(first.plan.request.name).all.size > 1;
    if (!canTrace() && hasRivals && this.#races.lastLoser() && !isRecorded && !this.#hasWarned) {
      this.#hasWarned = true;
      this.#report("has several waits for a signal, and on Bun cannot tell which has lost a " +
        "race, so those from before that race yield; race signals with w.race", false);
    }
    const [step] = entrant && !isRecorded ? await this.#firstAwaited(first, entrant) : [];
    this.#choice = step ? { signal, step }
      : { signal, step: first, entrant: canTrace() ? entrant : undefined };
  }

  noteDelivery(notice: Notice | undefined, taker: LiveStep | undefined): void {
    const { signal, step, entrant } = this.#choice ?? {};
    this.#choice = undefined;
    if (notice && taker) this.#unread.delete(taker.plan.request.name);
    if (signal !== notice || !step?.entry?.outcome || !entrant) return;
    watchHandlers(entrant.promise, () => {
      const { name } = step.plan.request;
      if (this.#unread.get(name)?.step === step) this.#unread.delete(name);
    });
    this.#unread.set(step.plan.request.name, { step, entrant });
  }

  noteWait(step: LiveStep): void {
    const { name } = step.plan.request;
    const unread = this.#unread.get(name);
    if (unread?.step === step) {
      this.#unread.delete(name);
    } else if (unread?.entrant.hasValue && !unread.isMissed && step.deliveredAs === 0) {
      unread.isMissed = true;
      this.#report(swallowed(unread.step), false);
    }
  }

  /** Only now is it known that the function has waited in vain, and never awaits the loser. */
  noteEnd(): void {
    for (const { step, isMissed } of this.#unread.values()) {
      if (isMissed) this.#report(swallowed(step), true);
    }
  }

  /** In an array, because a promise would await the step. */
  async #firstAwaited(oldest: LiveStep, { stepsAtLoss }: Entrant): Promise<[LiveStep?]> {
    const { name } = oldest.plan.request;
    const { all, eligible } = this.#waits.takers(name);
    const recent = this.#recent.get(name) ?? [];
    this.#recent.set(name, recent);
    const mayTake = async (step: LiveStep): Promise<boolean> =>
      all.has(step) && (step.entry?.number ?? 0) > stepsAtLoss && !await this.loserOf(step);
    for (const step of recent) if (await mayTake(step)) return [step];
    for (const step of eligible) {
      if (await mayTake(step)) return [step];
      eligible.delete(step);
      if (recent.push(step) > RECENT_MAX) recent.shift();
    }
    return [];
  }

  /** Undefined unless all waits for the step lead only to races that have ended. */
  async loserOf({ waits, entry }: LiveStep): Promise<Entrant | undefined> {
    if (!canTrace()) {
      const last = this.#races.lastLoser();
      return last && (entry?.number ?? 0) <= last.stepsAtLoss ? last : undefined;
    }
    let loser: Entrant | undefined;
    for (const { settle } of [...waits].reverse()) {
      loser = this.#races.among(await awaitersOf(settle)).find((one) => one.openRaces === 0);
      if (!loser) break;
    }
    return loser;
  }
}
