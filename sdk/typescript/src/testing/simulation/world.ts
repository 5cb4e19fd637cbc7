// The event loop of one simulation. It runs one task at a time, each until the code that it has
// woken waits again. Virtual time passes only when no task is left, and the test waits for it.

import { AsyncResource } from "node:async_hooks";
import type { Goal } from "../../client/network.js";
import { never } from "../../workflow/code.js";
import { driver } from "../../workflow/live/driver.js";
import { currentActivity, immediate, type Activities } from "./activities.js";
import type { HttpRequest, Line, Progress, Simulator, SimulatorEvent } from "./simulator.js";

type Task = () => void;

/** The test or a worker, as the owner of timers and requests. */
export class Process {
  state: "running" | "paused" | "ended" = "running";
  /** The tasks that wait for the end of its pause. */
  held: Task[] = [];

  constructor(readonly name: string, readonly world: World) {}

  post(task: Task): void {
    this.world.post(() => {
      if (this.state === "running") task();
      else if (this.state === "paused") this.held.push(task);
    });
  }

  /** Returns the function that cancels the timer. */
  after(ms: number, task: Task, mayWait?: () => boolean): () => void {
    let isCancelled = false;
    const fire = (): void => this.post(() => void (isCancelled || task()));
    const cancel = this.world.after(ms, fire, mayWait);
    return () => {
      isCancelled = true;
      cancel();
    };
  }
}

export interface Condition {
  /** Without one, the wait is for a response, and the clock must not jump. */
  readonly goal?: Goal;
  /** It ends the wait. */
  readonly isMet?: () => boolean;
  /** The simulator decides when it has taken too long. */
  readonly isPlan?: boolean;
}

export interface Wait extends Condition {
  /** Only the test's waits let time pass. */
  readonly isOfTest: boolean;
  readonly sinceMs: number;
  isOver: boolean;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

export interface WorldHost {
  readonly activities: Activities;
  /** See the option `busyMsMax`. */
  readonly busyMsMax: number;
  /** The error for a wait that cannot end. */
  explain(wait: Wait, reason: string): Promise<Error>;
  onEvent(event: SimulatorEvent): void;
}

/** The start of 2200. */
export const TIME_MS_MAX = 7_258_118_400_000;
const STRIDE_MS = 10_000;
/** A wait for which nothing is due gets this part of `busyMsMax`. */
const AIMLESS_SHARE = 1 / 12;

export class World {
  /** The monotonic clock. */
  nowMs: number;
  /** The time of day, which also jumps. */
  timeMs: number;
  /** When a handler, an attempt or a workflow's function last ran. */
  activeMs = 0;
  /** Work that the cluster cannot see, and that no jump may pass. */
  chores = 0;
  /** Lines of the timeline that the simulator does not have yet. */
  readonly log: Line[] = [];
  /** By actor: the handler whose last attempt has thrown and is retried, and its error. */
  readonly throwing = new Map<string, { handler: string; problem: string }>();
  /** The first error that has ended the simulation. */
  failure: { error: unknown; isThrown: boolean } | undefined;
  readonly test: Process = new Process("test", this);
  readonly #simulator: Simulator;
  readonly #host: WorldHost;
  /** Its tasks see nothing that their causes have put into an AsyncLocalStorage. */
  readonly #root = new AsyncResource("troupe");
  readonly #waits = new Set<Wait>();
  readonly #timers = new Set<{ dueMs: number; task: Task; mayWait?: () => boolean }>();
  readonly #inFlight = new Map<number, (event: SimulatorEvent) => void>();
  readonly #tasks: Task[] = [];
  readonly #unsent: { client: string; request: HttpRequest; send: () => number | undefined }[] = [];
  readonly #cancelled: number[] = [];
  readonly #closed: string[] = [];
  #requests = 0;
  #jumpedMs: number;
  #isIdle = false;
  #isClosed = false;
  #command: Promise<unknown> | undefined;
  #loop: Promise<void> | undefined;

  constructor(simulator: Simulator, start: Progress, host: WorldHost) {
    this.#simulator = simulator;
    this.#host = host;
    this.nowMs = this.#jumpedMs = start.now_ms;
    this.timeMs = start.time_ms;
  }

  get current(): Process {
    const process = currentActivity()?.process;
    return process instanceof Process && process.world === this ? process : this.test;
  }

  detached<T>(body: () => T): T {
    return this.#root.runInAsyncScope(body);
  }

  post(task: Task): void {
    this.#tasks.push(task);
  }

  after(ms: number, task: Task, mayWait?: () => boolean): () => void {
    const timer = { dueMs: this.nowMs + Math.ceil(ms), task, mayWait };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }

  /** `done` also gets each part of a stream. Returns the function that cancels the request. */
  request(from: Process, request: HttpRequest, done: (event: SimulatorEvent) => void): () => void {
    let id: number | undefined;
    let isCancelled = false;
    const send = (): number | undefined => {
      if (isCancelled || from.state === "ended") return undefined;
      id = ++this.#requests;
      this.#inFlight.set(id, (event) => from.post(() => void (isCancelled || done(event))));
      return id;
    };
    this.#unsent.push({ client: from.name, request, send });
    return () => {
      isCancelled = true;
      if (id !== undefined && this.#inFlight.delete(id)) this.#cancelled.push(id);
    };
  }

  end(process: Process): void {
    if (process.state === "ended") return;
    process.state = "ended";
    process.held = [];
    this.#closed.push(process.name);
    this.#host.activities.forget(process);
  }

  /** Lets time pass until `body` has ended, or else until the condition is met. */
  wait<T>(condition: Condition, body?: (wait: Wait) => Promise<T>): Promise<T> {
    const activity = currentActivity();
    if (activity) activity.virtualWaits++;
    const ended = new Promise<unknown>((resolve, reject) => {
      const end = (settle: (value: unknown) => void) => (value: unknown): void => {
        if (activity && this.#waits.has(wait)) activity.virtualWaits--;
        wait.isOver = true;
        this.#waits.delete(wait);
        settle(value);
      };
      const wait: Wait = {
        ...condition, isOfTest: this.current === this.test, sinceMs: this.nowMs, isOver: false,
        resolve: end(resolve), reject: end(reject),
      };
      if (!wait.isOfTest && (this.failure || this.#isClosed)) return;
      this.check();
      this.#waits.add(wait);
      (body?.(wait) ?? never()).then(wait.resolve, wait.reject);
      this.#loop ??= this.detached(() => this.#run());
    });
    return ended as Promise<T>;
  }

  /** Sends a command that takes no virtual time. */
  async command<T>(command: object): Promise<T> {
    this.check();
    const reply = this.#simulator.ask<T>(command);
    this.#command = reply.catch(() => undefined);
    return reply;
  }

  /** Throws if the simulation has ended. */
  check(): void {
    if (this.failure) {
      this.failure.isThrown = true;
      throw this.failure.error;
    }
    if (this.#isClosed) throw new Error("the simulation is closed");
  }

  /** Ends the simulation. The test's waits and its later calls throw the error. */
  fail(error: unknown): void {
    if (this.failure || this.#isClosed) return;
    this.failure = { error, isThrown: false };
    for (const wait of this.#waits) {
      if (!wait.isOfTest) continue;
      this.failure.isThrown = true;
      wait.reject(error);
    }
  }

  /** Pending waits never end. Resolves when the simulator is free for another use. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#loop;
  }

  get #isOver(): boolean {
    return this.#isClosed || this.failure !== undefined;
  }

  async #run(): Promise<void> {
    try {
      for (await this.#quiet(); !this.#isOver;) {
        if (this.#tasks.length > 0 || this.#postDueTimers()) {
          for (const task of this.#tasks.splice(0)) {
            if (this.#isOver) break;
            task();
            await this.#quiet();
          }
        } else if (this.#endWaits()) {
          await this.#quiet();
        } else if ([...this.#waits].some((wait) => wait.isOfTest)) {
          await this.#pass();
        } else {
          break;
        }
      }
    } catch (error) {
      this.fail(error);
    }
    this.#loop = undefined;
  }

  async #quiet(): Promise<void> {
    const { activities } = this.#host;
    do {
      const command = this.#command;
      this.#command = undefined;
      if (command) await command;
      await immediate();
      if (driver.isIdle && activities.isWorking) await activities.finish();
    } while (!driver.isIdle || this.#command);
  }

  #postDueTimers(): boolean {
    const due = [...this.#timers].filter(({ dueMs }) => dueMs <= this.nowMs);
    for (const timer of due.sort((a, b) => a.dueMs - b.dueMs)) {
      this.#timers.delete(timer);
      timer.task();
    }
    return due.length > 0;
  }

  /** Returns true if it has ended one. */
  #endWaits(): boolean {
    const wasIdle = this.#isIdle;
    this.#isIdle = false;
    const met = [...this.#waits].filter((wait) => {
      try {
        return wait.isMet?.();
      } catch (error) {
        wait.reject(error);
        return true;
      }
    });
    for (const wait of met) wait.resolve(undefined);
    return met.length > 0 || this.#giveUp(wasIdle);
  }

  /** Ends a wait that cannot end otherwise, if there is one. */
  #giveUp(isIdle: boolean): boolean {
    const waits = [...this.#waits].filter((wait) => wait.isOfTest && !wait.isOver);
    if (waits.some((wait) => wait.isPlan)) return false;
    // The test is still doing something that may change the outcome.
    const bounded = waits.filter(({ goal }) => goal?.deadline !== Infinity);
    const candidates = bounded.length > 0 ? bounded : waits;
    // A watch may only be collecting events in the background.
    const isWatch = ({ goal, isMet }: Wait): boolean => !goal?.run && !isMet;
    const foreground = candidates.filter((wait) => !isWatch(wait));
    for (const wait of (foreground.length > 0 ? foreground : candidates).reverse()) {
      const reason = this.#hopeless(wait, bounded.length === 0, isIdle);
      if (!reason) continue;
      wait.isOver = true;
      void this.#host.explain(wait, reason).then(wait.reject, wait.reject);
      return true;
    }
    return false;
  }

  #hopeless({ goal, sinceMs }: Wait, isOpen: boolean, isIdle: boolean): string | undefined {
    const { busyMsMax } = this.#host;
    const busyMs = this.nowMs - (isOpen ? sinceMs : Math.max(sinceMs, this.#jumpedMs));
    const status = goal?.status;
    if (isOpen && isIdle) return "the app has nothing left to do";
    if (isOpen && status?.phase === "stuck") return "the run is stuck";
    const isDue = !isOpen || status?.waiting_for.some(({ kind }) => kind !== "signal");
    if (busyMs <= busyMsMax * (isDue ? 1 : AIMLESS_SHARE)) return undefined;
    const remedy = isOpen ? "call sim.advance first" : "wait for a shorter time";
    return `the app has been busy for ${Math.round(busyMs / 1000)} s, as with a timer or retry ` +
      `that repeats for ever; ${remedy}, or raise the option busyMsMax`;
  }

  async #pass(): Promise<void> {
    let [untilMs, untilTimeMs, isBusy] = [this.nowMs + STRIDE_MS, Infinity, this.chores > 0];
    for (const { dueMs, mayWait } of this.#timers) {
      if (dueMs < untilMs && !mayWait?.()) untilMs = dueMs;
    }
    for (const { goal, isOfTest, isOver } of this.#waits) {
      if (goal && goal.deadline > this.timeMs) untilTimeMs = Math.min(untilTimeMs, goal.deadline);
      else isBusy ||= isOfTest && !isOver;
    }
    if (this.timeMs >= TIME_MS_MAX) throw new RangeError("the simulation has reached 2200");
    // Their order must not depend on how quickly the test has continued.
    const unsent = this.#unsent.splice(0)
      .sort((a, b) => +(a.client > b.client) - +(a.client < b.client));
    const requests = unsent.map(({ client, request, send }) => ({ id: send(), client, ...request }))
      .filter(({ id }) => id !== undefined);
    const reply = await this.#simulator.ask<Progress>({
      do: "run", requests, cancel: this.#cancelled.splice(0), closed: this.#closed.splice(0),
      log: this.log.splice(0), until_ms: untilMs, busy: isBusy,
      until_time_ms: Math.ceil(Math.min(untilTimeMs, TIME_MS_MAX)),
      until_idle: untilTimeMs === Infinity,
    });
    if (reply.time_ms - this.timeMs > reply.now_ms - this.nowMs + 1) this.#jumpedMs = reply.now_ms;
    [this.nowMs, this.timeMs] = [reply.now_ms, reply.time_ms];
    for (const event of reply.events) {
      const done = this.#inFlight.get(event.id);
      if (event.kind !== "part") this.#inFlight.delete(event.id);
      if (event.kind === "idle") this.#isIdle = true;
      else if (event.id === undefined) this.post(() => this.#host.onEvent(event));
      else done?.(event);
    }
  }
}
