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
  /** It is known that nothing had awaited it before its first race. */
  readonly isNew: boolean;
}

type NoteEnd = (loser: Entrant, error: unknown) => void;

export class Races {
  /** Both have only pending promises. */
  readonly #byName = new Map<string | null, Entrant>();
  readonly #byPromise = new Map<unknown, Entrant>();
  /** In the order in which their races ended. Some have since settled, or entered another race. */
  readonly #losers: Entrant[] = [];
  /** Those of `thenIfReceived` that nothing has awaited. */
  readonly #unawaited = new WeakSet<object>();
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
    const entrant = this.#byPromise.get(value) ?? this.#add(value);
    entrant.openRaces++;
    stops.push(() => {
      entrant.openRaces--;
      entrant.stepsAtLoss = this.#countSteps();
      if (this.#isLoser(entrant)) this.#losers.push(entrant);
    });
    return entrant.proxy;
  }

  /** Like `then`, but a promise that has only lost races delays `receive` until it is awaited. */
  thenIfReceived<T>(source: Promise<T>, receive: () => void, fail: () => void): Promise<T> {
    const promise: Promise<T> = source.then((value) => {
      const entrant = this.#byPromise.get(promise);
      if (entrant?.isNew && entrant.openRaces === 0 && !entrant.isSeen) {
        watchHandlers(promise, receive);
      } else {
        receive();
      }
      return value;
    }, (error: unknown) => {
      fail();
      throw error;
    });
    this.#unawaited.add(promise);
    watchHandlers(promise, () => this.#unawaited.delete(promise));
    return promise;
  }

  among(awaiters: Frame[]): Entrant[] {
    return awaiters.flatMap((frame) => this.#byName.get(frame.getFunctionName()) ?? []);
  }

  #isLoser({ promise, openRaces }: Entrant): boolean {
    return openRaces === 0 && this.#byPromise.has(promise);
  }

  #add(given: unknown): Entrant {
    const isNew = this.#unawaited.has(given as object);
    const promise = Promise.resolve(given);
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
    const entrant: Entrant = {
      promise, proxy: follow(), openRaces: 0, stepsAtLoss: 0, hasValue: false, isSeen: false, isNew,
    };
    watchHandlers(promise, () => (entrant.isSeen = true));
    this.#byName.set(name, entrant);
    this.#byPromise.set(promise, entrant);
    return entrant;
  }
}
