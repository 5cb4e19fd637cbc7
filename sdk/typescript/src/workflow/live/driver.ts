// Runs the user's code for live runs, one slice at a time. A slice wakes something, and lasts
// until no promise callback is left to run. It never waits for I/O, so a workflow's function that
// continues outside its own slice has awaited something that is no step.

import { AsyncResource, createHook } from "node:async_hooks";
import { origin } from "../../handler/origin.js";
import type { Races } from "./races.js";

export interface Job {
  /** The turn to blame if a slice blocks the event loop. */
  readonly turnId: string;
  /** It runs to its end, so that the order of jobs does not depend on real time. */
  readonly isSimulated: boolean;
  /** Begins a slice, or returns false if there is nothing to do. */
  next(): boolean;
}

/** A step, as `Promise.race`, `any`, `all` and `allSettled` see it. */
export abstract class Contender {
  /** The function has received its value. */
  isRead = false;
  abstract contend(group: Group): Promise<unknown>;
}

/** The waits of one combinator. */
export interface Group {
  /** Each ends one of them. */
  readonly stops: (() => void)[];
  /** The steps whose values it has got. Those that it passes on are received. */
  readonly arrived: Contender[];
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
type Combinators = Record<"race" | "any" | "all" | "allSettled", Combinator>;
const combinators = Promise as unknown as Combinators;
const copyOf = ({ race, any, all, allSettled }: Combinators): Combinators =>
  ({ race, any, all, allSettled });
let native = copyOf(combinators);

/** The language tells a loser nothing, so a signal that has lost would still be taken. */
function stoppingLosers(name: "race" | "any"): Combinator {
  return function (values) {
    const group: Group = { stops: [], arrived: [] };
    function* contenders(): Iterable<unknown> {
      const all = [...values];
      const races = all.some((value) => value instanceof Promise) && driver.current?.races;
      for (const value of all) {
        if (!(value instanceof Contender)) yield races ? races.enter(value, group.stops) : value;
        // As late as the others.
        else yield races ? value.contend(group).then() : value.contend(group);
      }
    }
    const winner = native[name].call(this, contenders());
    return group.stops.length + group.arrived.length === 0 ? winner : winner.finally(() => {
      for (const stop of group.stops) stop();
      if (group.arrived[0]) group.arrived[0].isRead = true;
    });
  };
}

/** The function receives the values of all its steps, or of none. */
function joining(name: "all" | "allSettled"): Combinator {
  return function (values) {
    if (!driver.current?.hasRules8) return native[name].call(this, values);
    const { races } = driver.current;
    const group: Group = { stops: [], arrived: [] };
    function* members(): Iterable<unknown> {
      for (const value of values) yield value instanceof Contender ? value.contend(group) : value;
    }
    const joined = native[name].call(this, members());
    if (group.stops.length + group.arrived.length === 0) return joined;
    return races.thenIfReceived(joined, () => {
      for (const step of group.arrived) step.isRead = true;
    }, () => {
      for (const stop of group.stops) stop();
    });
  };
}

const replacements: Combinators = {
  race: stoppingLosers("race"), any: stoppingLosers("any"),
  all: joining("all"), allSettled: joining("allSettled"),
};

/** Only slices see these changes. */
function observe(isOn: boolean): void {
  if (isOn) native = copyOf(combinators);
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
