// The live runs of one worker. Shares the worker's capacity among their attempts, and drops idle
// runs. Independent of HTTP.

import type { Clock } from "../clock.js";
import type { Logger } from "../handler/log.js";
import type { RunTurn } from "../handler/protocol.js";
import { driver } from "../workflow/live/driver.js";
import type { LiveCode } from "../workflow/live/execution.js";
import { LiveRun, type RunHost } from "../workflow/live/run.js";
import { RENEW_MS } from "./lease-list.js";

export interface RunsHost {
  readonly clock: Clock;
  readonly log: Logger;
  /** Asks for a call of `flush`, after pending promise rejections have been reported. */
  schedule(): void;
  /** `abandon` is for an append that cannot be sent. */
  finish(turnId: string, append: string, abandon?: () => void): void;
  /** The turn whose code is running, or "". */
  readonly blame: (turnId: string) => void;
  /** Calls `abortAttempts` if the worker's leases have ended. */
  checkLease(): void;
}

const RELEASE = '{"release":true}';
/** A run that cannot start an attempt for this long is offered to other workers. */
const STARVED_TICKS = 5000 / RENEW_MS;
/**
 * The engine keeps a run with its owner for 5 s after an append has committed. So one that needs a
 * turn, and gets none for this long, has another owner or no longer exists.
 */
const IDLE_TICKS = 10_000 / RENEW_MS;
const IDLE_RUNS_MAX = 10_000;
const IDLE_BYTES_MAX = 128 * 1024 * 1024;

export class LiveRuns implements RunHost {
  readonly clock: Clock;
  readonly log: Logger;
  /** From their grant to their end. */
  attempts = 0;
  /** The runs that have code to run. */
  readonly driven = new Set<LiveRun>();
  readonly #host: RunsHost;
  /** By type and key. The one that has had no turn for the longest is first. */
  readonly #runs = new Map<string, LiveRun>();
  /** By the ID of the turn that they hold. */
  readonly #holders = new Map<string, LiveRun>();
  readonly #busy = new Set<LiveRun>();
  /** Those that may have an append. */
  readonly #settled = new Set<LiveRun>();
  readonly #starved = new Set<LiveRun>();
  #alone: { turn: RunTurn; code: LiveCode }[] = [];
  #aloneNow: LiveRun | undefined;

  constructor(host: RunsHost) {
    this.#host = host;
    this.clock = host.clock;
    this.log = host.log;
  }

  /** Some run holds a turn, or needs one. */
  get isBusy(): boolean {
    return this.#busy.size > 0;
  }

  /** The turns that it holds. */
  get turnIds(): string[] {
    return [...this.#holders.keys(), ...this.#alone.map(({ turn }) => turn.id)];
  }

  /** The turn that waits to run alone. */
  get aloneId(): string | undefined {
    return this.#alone[0]?.turn.id;
  }

  get hasAlone(): boolean {
    return this.#alone.length > 0 || this.#aloneNow !== undefined;
  }

  /** `takesNew`: the worker is not stopping. */
  accept(turn: RunTurn, code: LiveCode, takesNew: boolean): void {
    const name = `${turn.type}/${turn.key}`;
    const run = this.#runs.get(name);
    if (run) this.#holders.delete(run.turnId);
    if (turn.run.appends > 0 && run?.take(turn)) return this.#hold(name, run);
    if (run) this.#drop(run, "the run has another owner");
    if (turn.run.appends > 0 || !takesNew) this.#host.finish(turn.id, RELEASE);
    else if (turn.alone) this.#alone.push({ turn, code });
    else this.#own(turn, code);
  }

  startAlone(id: string): void {
    const [first] = this.#alone;
    if (first?.turn.id !== id) return;
    this.#alone.shift();
    // Their functions must not run beside it.
    for (const run of this.#runs.values()) if (!run.isBusy) this.#drop(run, "the run is idle");
    this.#aloneNow = this.#own(first.turn, first.code);
  }

  cancel(id: string): void {
    const run = this.#holders.get(id);
    if (run) this.#drop(run, "the run was terminated or deleted, or has another owner");
    this.#alone = this.#alone.filter(({ turn }) => turn.id !== id);
  }

  /** After an operator has gone back: the running attempts finish, and no others follow. */
  leaveAfterAttempts(): void {
    for (const run of this.#busy) run.mustRelease ||= run.hasAttempts;
  }

  /**
   * Finishes the turns that can be finished. `capacity` includes the attempts that it has. With
   * `releases`, runs start no further attempt, and are given up.
   */
  flush(capacity: number, releases: boolean): void {
    if (releases || this.hasAlone) {
      for (const run of this.#busy) {
        const isExempt = run === this.#aloneNow && !releases && this.#alone.length === 0;
        if (run.mustRelease || isExempt) continue;
        run.mustRelease = true;
        this.#settled.add(run);
      }
    }
    for (const run of this.#starved) {
      if (this.attempts >= capacity) break;
      this.#starved.delete(run);
      this.#append(run, capacity);
    }
    for (const run of this.#settled) this.#append(run, capacity);
    this.#settled.clear();
  }

  /** Call it every RENEW_MS while a node responds. */
  tick(): void {
    let count = 0;
    let bytes = 0;
    for (const run of [...this.#runs.values()].reverse()) {
      run.idleTicks++;
      if (run.turnId !== "") {
        if (run.idleTicks < STARVED_TICKS || run.isWorking) continue;
        run.mustRelease = true;
        this.settled(run);
      } else if (run.isBusy) {
        if (run.idleTicks > IDLE_TICKS) this.#drop(run, "the run gets no more turns");
      } else {
        bytes += run.bytes;
        const isExcess = ++count > IDLE_RUNS_MAX || bytes > IDLE_BYTES_MAX;
        if (isExcess || run.idleTicks > IDLE_TICKS) this.#drop(run, "the run is idle");
      }
    }
  }

  releaseAlone(): void {
    for (const { turn } of this.#alone.splice(0)) this.#host.finish(turn.id, RELEASE);
  }

  /** Aborts all attempts, and gives up all runs. Returns the label of one that was working. */
  abandon(reason: string): string | undefined {
    const working = [...this.#busy].find((run) => run.isWorking);
    this.releaseAlone();
    for (const run of this.#runs.values()) this.#abandon(run, reason);
    return working?.label;
  }

  /** Gives up the runs that have attempts, even unconfirmed ones. Returns the label of one. */
  abortAttempts(reason: string): string | undefined {
    const working = [...this.#busy].filter((run) => run.hasAttempts);
    for (const run of working) this.#abandon(run, reason);
    return working[0]?.label;
  }

  checkLease(): void {
    this.#host.checkLease();
  }

  drive(run: LiveRun): void {
    this.driven.add(run);
    driver.add(run, this.#host.blame);
  }

  settled(run: LiveRun): void {
    this.driven.delete(run);
    this.#settled.add(run);
    this.#host.schedule();
  }

  countAttempts(change: number): void {
    this.attempts += change;
  }

  #abandon(run: LiveRun, reason: string): void {
    const append = run.abandon(reason);
    if (append) this.#host.finish(run.turnId, append);
    this.#drop(run, reason);
  }

  #own(turn: RunTurn, code: LiveCode): LiveRun {
    const run = new LiveRun(code, turn, this);
    run.take(turn);
    this.#hold(`${turn.type}/${turn.key}`, run);
    return run;
  }

  #hold(name: string, run: LiveRun): void {
    this.#runs.delete(name);
    this.#runs.set(name, run);
    this.#holders.set(run.turnId, run);
    this.#busy.add(run);
  }

  #append(run: LiveRun, capacity: number): void {
    const append = run.append(capacity - this.attempts);
    if (append !== undefined) {
      this.#host.finish(run.turnId, append, () => this.#drop(run, "its records cannot be sent"));
      this.#holders.delete(run.turnId);
      run.turnId = "";
    }
    if (run.isStarved && this.attempts >= capacity) this.#starved.add(run);
    if (!run.isBusy) this.#rest(run);
  }

  #rest(run: LiveRun): void {
    this.#busy.delete(run);
    this.#starved.delete(run);
    if (run === this.#aloneNow) this.#aloneNow = undefined;
  }

  #drop(run: LiveRun, reason: string): void {
    const name = `${run.code.type.name}/${run.key}`;
    if (this.#runs.get(name) === run) this.#runs.delete(name);
    this.#holders.delete(run.turnId);
    run.turnId = "";
    if (this.#busy.has(run)) this.#host.schedule();
    this.#rest(run);
    run.drop(reason);
  }
}
