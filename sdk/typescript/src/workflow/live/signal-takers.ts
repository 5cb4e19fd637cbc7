// Chooses the step that takes a signal. A branch that has lost its race gets one only if nothing
// else waits for it. It cannot be denied the signal, because it may set a flag that the function
// reads. The choice is recorded, so no replay depends on what is found here.

import { awaitersOf, watchHandlers } from "./awaiters.js";
import type { Notice } from "./journal.js";
import type { Entrant, Races } from "./races.js";
import type { LiveStep } from "./step.js";
import type { Waits } from "./waits.js";

/** The function may await a loser again, so this many are examined again for each signal. */
const RECENT_MAX = 4;

export class SignalTakers {
  readonly #races: Races;
  readonly #waits: Waits;
  /** The latest losers, by the signal's name. */
  readonly #recent = new Map<string, LiveStep[]>();
  /** Losers that have taken a signal, and that nothing has awaited since. */
  readonly #unread = new Map<string, { step: LiveStep; entrant: Entrant }>();
  #choice: { signal: Notice; step: LiveStep; entrant?: Entrant } | undefined;

  constructor(races: Races, waits: Waits) {
    this.#races = races;
    this.#waits = waits;
  }

  /** Undefined until `choose` was called for the next delivery. */
  takerOf(signal: Notice | undefined): LiveStep | undefined {
    return this.#choice?.signal === signal ? this.#choice?.step : undefined;
  }

  /** Takes one slice. `first` is the recorded step, or else the one that is next in line. */
  async choose(signal: Notice, first: LiveStep, isRecorded: boolean): Promise<void> {
    const [step = first] = isRecorded ? [] : await this.#firstAwaited(first.plan.request.name);
    this.#choice = { signal, step, entrant: await this.#loserOf(step) };
  }

  noteDelivery(notice: Notice | undefined): void {
    const { signal, step, entrant } = this.#choice ?? {};
    this.#choice = undefined;
    if (signal !== notice || !step?.entry?.outcome || !entrant) return;
    watchHandlers(entrant.promise, () => this.noteWait(step));
    this.#unread.set(step.plan.request.name, { step, entrant });
  }

  noteWait(step: LiveStep): void {
    const { name } = step.plan.request;
    if (this.#unread.get(name)?.step === step) this.#unread.delete(name);
  }

  /** Takes one slice. Reports each unread signal that the function is waiting for again. */
  async findSwallowed(report: (taker: LiveStep) => void): Promise<void> {
    for (const [name, { step, entrant }] of this.#unread) {
      if (!entrant.isVoid && (await this.#firstAwaited(name)).length === 0) continue;
      this.#unread.delete(name);
      if (!entrant.isVoid) report(step);
    }
  }

  get mayHaveSwallowed(): boolean {
    return this.#unread.size > 0 &&
      [...this.#unread.keys()].some((name) => this.#waits.takers(name).first.size > 0);
  }

  /** In an array, because a promise would await the step. */
  async #firstAwaited(name: string): Promise<[LiveStep?]> {
    const { first, last } = this.#waits.takers(name);
    const recent = this.#recent.get(name) ?? [];
    this.#recent.set(name, recent);
    for (const step of recent) if (last.has(step) && !await this.#loserOf(step)) return [step];
    for (const step of first) {
      if (!await this.#loserOf(step)) return [step];
      first.delete(step);
      last.add(step);
      if (recent.push(step) > RECENT_MAX) recent.shift();
    }
    return [];
  }

  /** Undefined unless all waits for the step lead only to races that have ended. */
  async #loserOf({ waits }: LiveStep): Promise<Entrant | undefined> {
    let loser: Entrant | undefined;
    for (const { settle } of [...waits].reverse()) {
      loser = this.#races.among(await awaitersOf(settle)).find((one) => one.openRaces === 0);
      if (!loser) break;
    }
    return loser;
  }
}
