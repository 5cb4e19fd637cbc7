// The promises that one execution has passed to `Promise.race` or `Promise.any`. An async function
// with a unique name awaits each, so the awaiters of a wait show which of them it leads to.

import type { Frame } from "./awaiters.js";

export interface Entrant {
  readonly promise: Promise<unknown>;
  /** What its races wait for instead. */
  readonly proxy: Promise<unknown>;
  openRaces: number;
  /** It has ended without a value or with an error, so it ran for its side effects. */
  isVoid: boolean;
}

export class Races {
  /** Both have only pending promises. */
  readonly #byName = new Map<string | null, Entrant>();
  readonly #byPromise = new Map<unknown, Entrant>();
  #entrants = 0;

  get pending(): number {
    return this.#byName.size;
  }

  /** Delays any value equally, so the winner stays the same. `stops` run after the race. */
  enter(value: unknown, stops: (() => void)[]): Promise<unknown> {
    const promise = Promise.resolve(value);
    const entrant = this.#byPromise.get(promise) ?? this.#add(promise);
    entrant.openRaces++;
    stops.push(() => entrant.openRaces--);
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
        entrant.isVoid = value === undefined;
        this.#byName.delete(name);
        this.#byPromise.delete(promise);
      }
    };
    Object.defineProperty(follow, "name", { value: name });
    const entrant: Entrant = { promise, proxy: follow(), openRaces: 0, isVoid: false };
    this.#byName.set(name, entrant);
    this.#byPromise.set(promise, entrant);
    return entrant;
  }
}
