// Runs the user's code for live runs, one slice at a time. A slice wakes something, and lasts
// until no promise callback is left to run. It never waits for I/O, so a workflow's function that
// continues outside its own slice has awaited something that is no step.

import { AsyncResource, createHook } from "node:async_hooks";
import { origin } from "../../worker/rejections.js";
import type { Races } from "./races.js";

export interface Job {
  /** The turn to blame if a slice blocks the event loop. */
  readonly turnId: string;
  /** It runs to its end, so that the order of jobs does not depend on real time. */
  readonly isSimulated: boolean;
  /** Begins a slice, or returns false if there is nothing to do. */
  next(): boolean;
}

/** A step, as `Promise.race`, `Promise.any` and `Promise.all` see it. */
export abstract class Contender {
  /** Adds to `stops` how to stop waiting. */
  abstract contend(stops: (() => void)[]): Promise<unknown>;
  /** Likewise. These stops also take back that its value was received. */
  abstract join(stops: (() => void)[]): Promise<unknown>;
}

/** After this long, the event loop and the next job get their turn. */
const BUSY_MS_MAX = 5;
const HARMLESS = new Set(["PROMISE", "TickObject", "Microtask", "WRITEWRAP", "troupe"]);

/** Finds the line at which a function starts a timer or I/O, in case it then awaits that. */
const hook = createHook({
  init(_, type) {
    if (HARMLESS.has(type)) return;
    const scope = origin.getStore();
    if (scope && "noteResource" in scope) scope.noteResource?.();
  },
});

type Combinator = (this: PromiseConstructor, values: Iterable<unknown>) => Promise<unknown>;
const combinators = Promise as unknown as Record<"race" | "any" | "all", Combinator>;
let native = { race: combinators.race, any: combinators.any, all: combinators.all };

/** The language tells a loser nothing, so a signal that has lost would still be taken. */
function stoppingLosers(name: "race" | "any"): Combinator {
  return function (values) {
    const stops: (() => void)[] = [];
    function* contenders(): Iterable<unknown> {
      const all = [...values];
      const races = all.some((value) => value instanceof Promise) && driver.current?.races;
      for (const value of all) {
        if (!(value instanceof Contender)) yield races ? races.enter(value, stops) : value;
        // As late as the others.
        else yield races ? value.contend(stops).then() : value.contend(stops);
      }
    }
    const winner = native[name].call(this, contenders());
    return stops.length > 0 ? winner.finally(() => stops.forEach((stop) => stop())) : winner;
  };
}

/** After a rejection, the other steps would count as received, although nothing sees them. */
const all: Combinator = function (values) {
  if (!driver.current?.hasRules8) return native.all.call(this, values);
  const stops: (() => void)[] = [];
  function* members(): Iterable<unknown> {
    for (const value of values) yield value instanceof Contender ? value.join(stops) : value;
  }
  const results = native.all.call(this, members());
  if (stops.length === 0) return results;
  return results.catch((error: unknown) => {
    stops.forEach((stop) => stop());
    throw error;
  });
};

const replacements = { race: stoppingLosers("race"), any: stoppingLosers("any"), all };

/** Only slices see these changes. */
function observe(isOn: boolean): void {
  if (isOn) native = { race: combinators.race, any: combinators.any, all: combinators.all };
  Object.assign(combinators, isOn ? replacements : native);
  if (isOn) hook.enable();
  else hook.disable();
}

/** There is one, because all workers of a process share its queue of promise callbacks. */
class Driver {
  /** What may run in this slice. */
  current: { readonly races: Races; readonly hasRules8: boolean } | undefined;
  /** With the function that learns which turn is running. */
  readonly #jobs = new Map<Job, (turnId: string) => void>();
  /** No job sees what another has put into an AsyncLocalStorage. */
  readonly #root = new AsyncResource("troupe");
  #isStarted = false;
  #job: Job | undefined;
  #blame: ((turnId: string) => void) | undefined;
  #deadline = 0;
  #isPausing = false;

  get isIdle(): boolean {
    return !this.#isStarted;
  }

  add(job: Job, blame: (turnId: string) => void): void {
    this.#jobs.set(job, blame);
    if (this.#isStarted) return;
    this.#isStarted = true;
    this.#root.runInAsyncScope(() => queueMicrotask(() => process.nextTick(this.#open)));
  }

  /** The event loop gets a turn after this slice, before which Node.js reports its rejections. */
  pause(): void {
    this.#isPausing = true;
  }

  readonly #open = (): void => {
    observe(true);
    this.#isPausing = false;
    this.#deadline = performance.now() + BUSY_MS_MAX;
    this.#proceed();
  };

  /** A tick that a promise callback asks for runs after all promise callbacks. */
  readonly #whenQuiet = (): void => process.nextTick(this.#proceed);

  readonly #proceed = (): void => {
    this.current = undefined;
    while (!this.#isPausing && (this.#job?.isSimulated || performance.now() < this.#deadline)) {
      if (!this.#job) {
        const [first] = this.#jobs;
        if (!first) break;
        [this.#job, this.#blame] = first;
        this.#blame(this.#job.turnId);
      }
      if (this.#job.next()) return queueMicrotask(this.#whenQuiet);
      this.#leaveJob();
    }
    const [job, blame] = [this.#job, this.#blame];
    this.#leaveJob();
    if (job && blame) this.#jobs.set(job, blame);
    observe(false);
    this.#isStarted = this.#jobs.size > 0;
    if (this.#isStarted) setImmediate(this.#open);
  };

  #leaveJob(): void {
    if (this.#job) this.#jobs.delete(this.#job);
    this.#blame?.("");
    this.#job = this.#blame = undefined;
  }
}

export const driver = /* @__PURE__ */ new Driver();
