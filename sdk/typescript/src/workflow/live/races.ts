// The promises that one execution has passed to `Promise.race` or `Promise.any`. An async function
// with a unique name awaits each, so the awaiters of a wait show which of them it leads to.

import type { Frame } from "./awaiters.js";

export interface Entrant {
  readonly promise: Promise<unknown>;
  /** What its races wait for instead. */
  readonly proxy: Promise<unknown>;
  openRaces: number;
  /** How many steps had started when its last race ended. */
  stepsAtLoss: number;
  /** It has ended with a value, and so did not run only for its side effects. */
  hasValue: boolean;
}

export class Races {
  /** Both have only pending promises. */
  readonly #byName = new Map<string | null, Entrant>();
  readonly #byPromise = new Map<unknown, Entrant>();
  readonly #countSteps: () => number;
  #entrants = 0;

  constructor(countSteps: () => number) {
    this.#countSteps = countSteps;
  }

  get pending(): number {
    return this.#byName.size;
  }

  /** Delays any value equally, so the winner stays the same. `stops` run after the race. */
  enter(value: unknown, stops: (() => void)[]): Promise<unknown> {
    const promise = Promise.resolve(value);
    const entrant = this.#byPromise.get(promise) ?? this.#add(promise);
    entrant.openRaces++;
    stops.push(() => {
      entrant.openRaces--;
      entrant.stepsAtLoss = this.#countSteps();
    });
    return entrant.proxy;
  }

  among(awaiters: Frame[]): Entrant[] {
    return awaiters.flatMap((frame) => this.#byName.get(frame.getFunctionName()) ?? []);
  }

  #add(promise: Promise<unknown>): Entrant {
    const name = `race entrant ${++this.#entrants}`;
    const follow = async (): Promise<unknown> => {
      let value: unknown;
      try {
        return (value = await promise);
      } finally {
        entrant.hasValue = value !== undefined;
        this.#byName.delete(name);
        this.#byPromise.delete(promise);
      }
    };
    Object.defineProperty(follow, "name", { value: name });
    const entrant = { promise, proxy: follow(), openRaces: 0, stepsAtLoss: 0, hasValue: false };
    this.#byName.set(name, entrant);
    this.#byPromise.set(promise, entrant);
    return entrant;
  }
}
