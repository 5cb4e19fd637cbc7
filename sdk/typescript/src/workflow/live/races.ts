// The promises that one execution has passed to `Promise.race` or `Promise.any`. An async function
// with a unique name awaits each, so the awaiters of a wait show which of them it leads to.

import { type Frame, watchHandlers } from "./awaiters.js";

export interface Entrant {
  readonly promise: Promise<unknown>;
  /** What its races wait for instead. */
  readonly proxy: Promise<unknown>;
  openRaces: number;
  /** How many steps had started when its last race ended. */
  stepsAtLoss: number;
  /** It has ended with a value, and so did not run only for its side effects. */
  hasValue: boolean;
  /** It has ended during a race, or something other than a race has awaited it. */
  isSeen: boolean;
}

type NoteEnd = (loser: Entrant, error: unknown) => void;

export class Races {
  /** Both have only pending promises. */
  readonly #byName = new Map<string | null, Entrant>();
  readonly #byPromise = new Map<unknown, Entrant>();
  /** In the order in which their races ended. Some have since settled, or entered another race. */
  readonly #losers: Entrant[] = [];
  readonly #countSteps: () => number;
  readonly #noteEnd: NoteEnd;
  #entrants = 0;

  /** `noteEnd` learns of each loser that ends without having been awaited again. */
  constructor(countSteps: () => number, noteEnd: NoteEnd) {
    this.#countSteps = countSteps;
    this.#noteEnd = noteEnd;
  }

  get pending(): number {
    return this.#byName.size;
  }

  /** Of the pending promises that no race waits for, the one that lost last. */
  lastLoser(): Entrant | undefined {
    const losers = this.#losers;
    for (let last; (last = losers.at(-1)) && !this.#isLoser(last);) losers.pop();
    return losers.at(-1);
  }

  /** Delays any value equally, so the winner stays the same. `stops` run after the race. */
  enter(value: unknown, stops: (() => void)[]): Promise<unknown> {
    const entrant = this.#byPromise.get(value) ?? this.#add(Promise.resolve(value));
    entrant.openRaces++;
    stops.push(() => {
      entrant.openRaces--;
      entrant.stepsAtLoss = this.#countSteps();
      if (this.#isLoser(entrant)) this.#losers.push(entrant);
    });
    return entrant.proxy;
  }

  among(awaiters: Frame[]): Entrant[] {
    return awaiters.flatMap((frame) => this.#byName.get(frame.getFunctionName()) ?? []);
  }

  #isLoser({ promise, openRaces }: Entrant): boolean {
    return openRaces === 0 && this.#byPromise.has(promise);
  }

  #add(promise: Promise<unknown>): Entrant {
    const name = `race entrant ${++this.#entrants}`;
    const follow = async (): Promise<unknown> => {
      let value: unknown;
      let thrown: unknown;
      try {
        return (value = await promise);
      } catch (error) {
        thrown = error;
        throw error;
      } finally {
        entrant.isSeen ||= entrant.openRaces > 0;
        if (!entrant.isSeen) this.#noteEnd(entrant, thrown);
        entrant.hasValue = value !== undefined;
        this.#byName.delete(name);
        this.#byPromise.delete(promise);
      }
    };
    Object.defineProperty(follow, "name", { value: name });
    const entrant: Entrant =
      { promise, proxy: follow(), openRaces: 0, stepsAtLoss: 0, hasValue: false, isSeen: false };
    watchHandlers(promise, () => (entrant.isSeen = true));
    this.#byName.set(name, entrant);
    this.#byPromise.set(promise, entrant);
    return entrant;
  }
}
