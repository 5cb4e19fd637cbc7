// The handlers and attempts that have not ended. Virtual time stands still while one of them may be
// waiting for real I/O or a real timer, and passes while they wait for the simulation or the test.

import { AsyncLocalStorage, createHook } from "node:async_hooks";
import { performance } from "node:perf_hooks";
import timers from "node:timers";
import { locationIn } from "../../handler/location.js";
import { isThenable } from "../../worker/turn.js";
import { shared } from "../patches.js";

/** Node.js has no public way to read a timer's delay. */
type Timer = NodeJS.Timeout & { _idleTimeout?: number; _destroyed?: boolean };

/** The simulated process in which an activity runs. */
interface Owner {
  readonly world: { readonly timeMs: number; fail(error: unknown): void };
}

export class Activity {
  /** How many of its calls wait for the simulation. */
  virtualWaits = 0;
  /** Nothing real is known that could wake it. */
  isParked = false;
  hasEnded = false;
  hasStartedIo = false;
  /** Each with the stack of its creation. */
  readonly timers = new Map<Timer, Error>();

  constructor(readonly label: string, readonly process: Owner) {}
}

/** For the work that leaves no trace in the lists below. */
const GRACE_MS = 25;
const POLL_MS = 5;
/** The rest of a longer poll was no wait, but a breakpoint, a computation or a lack of CPU. */
const POLL_MS_MAX = 10;
const NO_IO = new Set(["PROMISE", "TickObject", "Microtask", "Immediate", "troupe", "WRITEWRAP",
  "RANDOMBYTESREQUEST", "PIPEWRAP", "TTYWRAP", "SIGNALWRAP"]);
/** A request on an open connection creates no resource of its own. */
const OPEN_IO = /Socket|TLS|UDP|Req|Process|Http2/;

// A test may replace these with fake timers later.
const { setImmediate, setTimeout, clearTimeout } = timers;
const storage = new AsyncLocalStorage<Activity | undefined>();
/** The timers of all simulations in this process. */
let polls = 0;

export function immediate(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

export function currentActivity(): Activity | undefined {
  const activity = storage.getStore();
  return activity?.hasEnded ? undefined : activity;
}

const hook = createHook({
  init(_, type, __, resource) {
    const activity = currentActivity();
    if (!activity) return;
    activity.isParked = false;
    if (type === "Timeout") activity.timers.set(resource as Timer, new Error());
    else if (!NO_IO.has(type)) activity.hasStartedIo = true;
  },
});

export const watchActivities = shared(() => {
  hook.enable();
  return [() => void hook.disable()];
});

/** Calls `done` when the body has returned or thrown, at once if it is synchronous. */
export function observing(
  body: () => unknown, done: (outcome: { value: unknown } | { error: unknown }) => void,
): unknown {
  const succeed = (value: unknown): unknown => (done({ value }), value);
  const fail = (error: unknown): never => {
    done({ error });
    throw error;
  };
  let returned: unknown;
  try {
    returned = body();
  } catch (error) {
    fail(error);
  }
  return isThenable(returned) ? Promise.resolve(returned).then(succeed, fail) : succeed(returned);
}

export class Activities {
  readonly #pending = new Set<Activity>();
  readonly #limitMs: number;
  #onEnd: (() => void) | undefined;

  constructor(limitMs: number) {
    this.#limitMs = limitMs;
  }

  get isWorking(): boolean {
    return this.#pending.size > 0 && this.#working().length > 0;
  }

  get labels(): string[] {
    return [...this.#pending].map(({ label }) => label);
  }

  run(label: string, process: Owner, body: () => unknown): unknown {
    const activity = new Activity(label, process);
    this.#pending.add(activity);
    return storage.run(activity, observing, body, () => {
      activity.hasEnded = true;
      this.#pending.delete(activity);
      this.#onEnd?.();
    });
  }

  /** Forgets those of a killed process, unless their I/O is still in progress. */
  forget(process: Owner): void {
    for (const one of this.#pending) {
      if (one.process === process && (one.isParked || one.virtualWaits > 0)) {
        this.#pending.delete(one);
      }
    }
  }

  /** Waits in real time until none is working. Throws if one takes too long. */
  async finish(): Promise<void> {
    let waitedMs = 0;
    for (let count = this.#pending.size; this.isWorking; count = this.#pending.size) {
      const began = performance.now();
      await this.#poll();
      waitedMs += Math.min(performance.now() - began, POLL_MS_MAX);
      if (this.#pending.size < count) waitedMs = 0;
      if (waitedMs < GRACE_MS) continue;
      const resources = process.getActiveResourcesInfo();
      const hasIo = resources.some((name) => OPEN_IO.test(name));
      const hasTimers = resources.filter((name) => name === "Timeout").length > polls;
      for (const activity of this.#working()) {
        if (!hasIo && !activity.hasStartedIo) this.#checkTimers(activity);
        activity.isParked = !hasIo && !hasTimers && !activity.hasStartedIo;
        if (activity.isParked || waitedMs < this.#limitMs) continue;
        throw new Error(`${activity.label} has waited for ${this.#limitMs} ms of real time. If ` +
          "it waits for the test or its signal, pass that promise to sim.until; otherwise " +
          "replace its I/O, or raise the option ioTimeoutMs");
      }
    }
  }

  #working(): Activity[] {
    return [...this.#pending].filter((one) => !one.isParked && one.virtualWaits === 0);
  }

  async #poll(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    polls++;
    await new Promise<void>((resolve) => (timer = setTimeout(this.#onEnd = resolve, POLL_MS)));
    clearTimeout(timer);
    polls--;
    this.#onEnd = undefined;
    await immediate();
  }

  #checkTimers({ label, timers: own }: Activity): void {
    const live = [...own].filter(([timer]) => timer.hasRef() && !timer._destroyed);
    const shortestMs = Math.min(...live.map(([timer]) => timer._idleTimeout ?? 0));
    if (live.length === 0 || shortestMs <= this.#limitMs) return;
    throw new Error(`${label} waits for a real timer of ${shortestMs} ms; replace it, and wait ` +
      `with sim.sleep (${locationIn(live[0]?.[1].stack) ?? "in a library"})`);
  }
}
