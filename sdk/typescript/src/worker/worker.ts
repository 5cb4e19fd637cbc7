// A worker's loop: asks for turns, runs them, and returns their results in batches.
// It holds at most `concurrency` turns and attempts of live runs, plus the turns of responses that
// were already on their way.

import { type Clock, pause } from "../clock.js";
import {
  CHECK_NODES, CONNECTION_OPTIONS, type ConnectionOptions, endpointsOf,
} from "../connection.js";
import { checkOptions } from "../declarations/actor.js";
import { messageOf } from "../errors.js";
import { escapingLogger, type Logger } from "../handler/log.js";
import { SDK_LEVEL, type ExchangeResponse } from "../handler/protocol.js";
import { RowCache } from "../handler/row-cache.js";
import { needsLiveRuns } from "../workflow/code.js";
import { check } from "./checks.js";
import { guardClients } from "./client-use.js";
import type { Connection } from "./http.js";
import { type LeaseList, partOf, RENEW_MS } from "./lease-list.js";
import { FatalError, Link, olderCluster, Rejection, TooLarge } from "./link.js";
import { LiveRuns } from "./live-runs.js";
import { type Finished, finishedMember, Outbox } from "./outbox.js";
import { type Platform, realPlatform } from "./platform.js";
import type { Registration } from "./registration.js";
import { listOfTypes, type ServedTypes } from "./served-types.js";
import { TableReads } from "./table-reads.js";
import { TurnRun, type Implementation, type TurnHost } from "./turn.js";

export interface WorkerOptions extends ConnectionOptions {
  /** The most handlers and actions that run at once, from 1 to 8,192. Default: 4,096. */
  concurrency?: number;
  /** The most bytes of states and messages that it holds at once, as stored. Default: 16 MiB. */
  maxBytes?: number;
  /** How long a stop waits for running handlers. Default: 10,000. */
  graceMs?: number;
  /** It goes on serving the runs of its version after another has become active. */
  keepRuns?: boolean;
  /** It serves only these, such as `[Cart, Render]` or their names. Default: all. */
  types?: ServedTypes;
  /**
   * Default: `console`. Records quote users' text, so each further line starts with `|`, and other
   * control characters are escaped.
   */
  logger?: Logger;
  /** Stops the worker gracefully, also while it is still looking for a node. */
  signal?: AbortSignal;
}

/** @internal */
export interface Program extends Registration {
  name: string;
  version: number;
  shards?: number;
  shardPerTenant?: boolean;
  types: ReadonlyMap<string, Implementation>;
}

interface Request {
  node: Connection;
  capacity: number;
  /** It waits for turns, if only for those of the worker's own runs. */
  isPoll: boolean;
  batch: Finished[];
}

const WAIT_MS = 1000;
const LEAVE_WAIT_MS = 5000;
const CAPACITY_MAX = 256;
const LISTED_MAX = 16_384;
const RENEWALS_MAX = 3;
const FORBIDDEN_PAUSE_MS = 2000;
/** The nodes give the turns of a worker that is silent for this long to another. */
const SILENCE_MS = 8000;
/** Before a warning, because a proxy's next node may work. */
const PROXY_FAILURES_MIN = 3;
const WARNING_MS = 30_000;
/** After running handlers for this long, results are sent before further turns start. */
const SLICE_MS = 5;

export class Worker {
  #stopped = Promise.resolve();
  readonly #program: Program;
  readonly #platform: Platform;
  readonly #clock: Clock;
  readonly #link: Link;
  readonly #reads: TableReads;
  readonly #log: Logger;
  readonly #concurrency: number;
  readonly #graceMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #host: TurnHost;
  readonly #leases: LeaseList;
  /** Every turn that has arrived and not ended, including those in the next two. */
  #turns = new Map<string, TurnRun>();
  #ready: TurnRun[] = [];
  #alone: TurnRun[] = [];
  #aloneNow: TurnRun | undefined;
  readonly #outbox = new Outbox();
  readonly #runs: LiveRuns;
  readonly #keepsRuns: boolean;
  /** The requests in flight, apart from the renewals. */
  readonly #requests = new Set<Request>();
  /** The nodes of the renewals in flight. One may hang behind a proxy, so there can be several. */
  readonly #renewals = new Set<{ node: Connection }>();
  #ticks = 0;
  /** When the event loop last had its turn to renew, and the lease thread's ticks then. */
  #awake = { ms: Infinity, ticks: 0 };
  #failures = 0;
  #warnedAt = -Infinity;
  #isConnected = true;
  /** Only while it stands by. */
  #activeVersion: number | undefined;
  #isPausing = false;
  #isScheduled = false;
  #isStopping = false;
  /** Otherwise it is only superseded, and waits for its handlers without a limit. */
  #isToldToStop = false;
  /** It starts no further request, except to leave. */
  #isClosed = false;
  #isRemoved = false;
  #failure: Error | undefined;
  #cancelRenewal: (() => void) | undefined;
  #cancelPause: (() => void) | undefined;
  #onStop: (() => void) | undefined;
  #onIdle: (() => void) | undefined;

  private constructor(program: Program, options: WorkerOptions, platform: Platform) {
    const known = [
      ...CONNECTION_OPTIONS, "concurrency", "maxBytes", "graceMs", "keepRuns", "logger", "signal",
      "types",
    ];
    checkOptions(options, known, `the worker of ${program.name}`);
    const { concurrency = 4096, maxBytes, graceMs = 10_000, signal } = options;
    const logger = escapingLogger(options.logger);
    if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > 8192) {
      throw new RangeError(`concurrency must be from 1 to 8,192, not ${concurrency}`);
    }
    if (maxBytes !== undefined &&
        !(Number.isInteger(maxBytes) && maxBytes >= 2 ** 10 && maxBytes <= 2 ** 40)) {
      throw new RangeError(`maxBytes must be an integer from 1 KiB to 1 TiB, not ${maxBytes}`);
    }
    if (!(graceMs >= 0 && graceMs < 2 ** 31)) {
      throw new RangeError(`graceMs must be from 0 to 24 days, not ${graceMs}`);
    }
    const types = listOfTypes(options.types, program.types);
    this.#program = program;
    this.#platform = platform;
    this.#clock = platform.clock;
    this.#leases = platform.newLeaseList();
    this.#keepsRuns = Boolean(options.keepRuns && program.hasWorkflows);
    this.#link = new Link(program, { ...options, keepRuns: this.#keepsRuns, types }, platform,
      (text) => logger.warn(`troupe: ${text}`));
    this.#reads = new TableReads(this.#link, platform, logger);
    this.#log = logger;
    this.#concurrency = concurrency;
    this.#graceMs = graceMs;
    guardClients();
    this.#host = {
      app: { base: `/actors/v1/${program.name}`, endpoints: endpointsOf(options) },
      types: program.types,
      version: program.version,
      clock: platform.clock,
      mayTrace: platform.mayTrace,
      log: logger,
      read: this.#reads.read,
      rowCache: new RowCache(),
      finish: (run, results) => this.#finish(run, results),
    };
    this.#runs = new LiveRuns({
      log: logger,
      clock: platform.clock,
      schedule: () => this.#schedule(),
      finish: (id, append, abandon) => this.#outbox.addAppend(id, append, abandon),
      blame: (id) => void (this.#leases.starting = id),
      checkLease: () => this.#checkLease(),
    });
    this.#signal = signal;
    this.#isStopping = this.#isToldToStop = signal?.aborted ?? false;
    signal?.addEventListener("abort", this.#beginStop);
  }

  /** @internal Resolves when it has registered, or was stopped before that. */
  static async start(
    program: Program, options: WorkerOptions, platform = realPlatform,
  ): Promise<Worker> {
    const worker = new Worker(program, options, platform);
    let isRegistered = false;
    try {
      isRegistered = await worker.#register() && worker.#checkEngine();
    } finally {
      if (isRegistered) worker.#stopped = worker.#serve();
      else worker.#close();
    }
    return worker;
  }

  /** Settles when the worker has stopped. Rejects if the cluster no longer accepts it. */
  get stopped(): Promise<void> {
    return this.#stopped;
  }

  /** Takes no more work, lets running handlers end, and returns their results. */
  stop(): Promise<void> {
    this.#beginStop();
    return this.#stopped;
  }

  async #register(): Promise<boolean> {
    this.#onStop = () => this.#link.close();
    let rejection: Rejection | undefined;
    while (!this.#isStopping) {
      const { node } = this.#link;
      try {
        await this.#link.register(node);
        this.#failures = 0;
        return !this.#isStopping;
      } catch (error) {
        if (error instanceof FatalError) throw error;
        if (error instanceof Rejection) rejection = error;
        if (rejection && (this.#failures + 1) % this.#link.nodeCount === 0) throw rejection;
        if (!this.#isStopping) await pause(this.#clock, this.#noteFailure(node, error));
      }
    }
    return false;
  }

  /** Throws if an option needs live runs, and this version has none. */
  #checkEngine(): true {
    const { name, version, hasWorkflows } = this.#program;
    if ((this.#host.hasLiveRuns = this.#link.hasLiveRuns)) return true;
    if (this.#keepsRuns) throw needsLiveRuns("keepRuns");
    if (hasWorkflows) {
      this.#log.info(`troupe: version ${version} of ${name} keeps the earlier workflow engine; ` +
        "raise the version to get live runs");
    }
    return true;
  }

  async #serve(): Promise<void> {
    let stopServing: (() => Promise<unknown>) | undefined;
    try {
      this.#log.info(`troupe: serving ${this.#program.name}, version ${this.#program.version}`);
      stopServing = this.#platform.serve(this.#leases, this.#log, this.#program);
      this.#awaitRenewal();
      this.#leases.replace(this.#link.destination, []);
      this.#schedule();
      await new Promise<void>((resolve) => (this.#onStop = resolve));
      if (!this.#isRemoved) await this.#drain();
      if (!this.#isRemoved) await this.#leave();
      if (this.#failure) throw this.#failure;
    } finally {
      this.#cancelRenewal?.();
      this.#cancelPause?.();
      this.#close();
      await stopServing?.();
    }
  }

  #close(): void {
    this.#isClosed = true;
    this.#signal?.removeEventListener("abort", this.#beginStop);
    this.#reads.close();
    this.#link.close();
  }

  /** Returns the pause before the next request: none until every node has failed. */
  #noteFailure(node: Connection, error: unknown): number {
    this.#link.leave(node);
    const now = this.#clock.now();
    const isFromProxy = /HTTP 5\d\d/.test(messageOf(error));
    const failuresMin = Math.max(this.#link.nodeCount, isFromProxy ? PROXY_FAILURES_MIN : 0);
    if (++this.#failures >= failuresMin && now >= this.#warnedAt + WARNING_MS) {
      [this.#warnedAt, this.#isConnected] = [now, false];
      const advice = error instanceof Rejection ? "" : `; ${CHECK_NODES}`;
      this.#log.warn(`troupe: no node serves this worker, which keeps trying${advice}. ` +
        `${node.endpoint}: ${messageOf(error)}`);
    }
    const rounds = Math.floor(this.#failures / this.#link.nodeCount);
    if (error instanceof Rejection && rounds > 1) return FORBIDDEN_PAUSE_MS;
    return Math.min(250, 20 * (2 ** Math.max(0, rounds - 1) - 1));
  }

  readonly #beginStop = (): void => {
    this.#isStopping = this.#isToldToStop = true;
    this.#onStop?.();
  };

  async #drain(): Promise<void> {
    for (const run of this.#turns.values()) run.endEarly();
    for (const run of this.#alone.splice(0)) this.#finish(run, "");
    this.#runs.releaseAlone();
    // A newer request for work makes the waiting one return. Closing that could lose its results.
    if (this.#polls(1) > 0) void this.#exchange(1, 0);
    let cancelGrace: (() => void) | undefined;
    await new Promise<void>((resolve) => {
      this.#onStop = () => void (cancelGrace ??= this.#clock.after(this.#graceMs, resolve));
      if (this.#isToldToStop) this.#onStop();
      this.#onIdle = resolve;
      this.#schedule();
    });
    this.#onStop = undefined;
    cancelGrace?.();
    this.#isClosed = true;
    if (this.#turns.size > 0) {
      const [first] = this.#turns.values();
      this.#log.warn(`troupe: handlers did not end within ${this.#graceMs} ms, and will run ` +
        `again: ${this.#turns.size}, such as ${first?.label}`);
    }
    for (const run of this.#turns.values()) this.#finish(run, run.abort("the worker is stopping"));
    const working = this.#runs.abandon("the worker is stopping");
    if (working) {
      this.#log.warn(`troupe: steps did not end within ${this.#graceMs} ms, such as of ${working}`);
    }
  }

  async #leave(): Promise<void> {
    // Behind a proxy, one endpoint stands for several nodes.
    for (let failures = 0; failures < Math.max(3, this.#link.nodeCount);) {
      const { node } = this.#link;
      const batch = this.#outbox.take();
      const isLast = this.#outbox.waiting.length === 0;
      try {
        const members = `${finishedMember(batch)},"leaving":${isLast}`;
        await this.#link.exchange(node, members, LEAVE_WAIT_MS);
        if (isLast) return;
      } catch (error) {
        // Without these results, their messages are handled again.
        failures++;
        this.#link.leave(node);
        this.#putBack(batch, error);
      }
    }
  }

  #putBack(batch: Finished[], error: unknown): void {
    const problem = error instanceof TooLarge && this.#outbox.shrink(batch);
    if (problem) this.#log.error(`troupe: a handler failed: ${problem}`);
    this.#outbox.putBack(batch);
  }

  #finish(run: TurnRun, results: string): void {
    const { id } = run.turn;
    if (!this.#turns.delete(id)) return;
    if (run === this.#aloneNow) this.#aloneNow = undefined;
    this.#outbox.add(id, results, run.firstLength);
    this.#schedule();
  }

  /** Steps after pending I/O, so that results share a request. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#platform.defer(() => this.#runReady());
    // Promises settle between the two, so async handlers that do no I/O are in time.
    this.#platform.defer(() => {
      this.#isScheduled = false;
      this.#request();
      if (this.#ready.length > 0) this.#schedule();
    });
  }

  #runReady(): void {
    const began = this.#clock.now();
    let started = 0;
    for (let now = began; now - began < SLICE_MS; now = this.#clock.now()) {
      const run = this.#ready[started];
      if (!run) break;
      started++;
      this.#leases.starting = run.turn.id;
      run.start(now);
    }
    this.#leases.starting = "";
    this.#ready = this.#ready.slice(started);
  }

  /** How many requests wait at the current node with at least this capacity. */
  #polls(least: number): number {
    let count = 0;
    for (const { node, isPoll, capacity } of this.#requests) {
      count += +(isPoll && capacity >= least && node === this.#link.node);
    }
    return count;
  }

  /** Sends whichever request is due. */
  #request(): void {
    if (this.#isClosed) return;
    const runs = this.#runs;
    const isExclusive = this.#isStopping || this.#alone.length > 0 || this.#aloneNow !== undefined;
    runs.flush(this.#concurrency - this.#turns.size, isExclusive);
    const isQuiet = !runs.isBusy && this.#requests.size === 0;
    if (this.#isStopping && this.#turns.size === 0 && isQuiet) return this.#onIdle?.();
    let inFlight = 0;
    for (const { node } of this.#requests) inFlight += +(node === this.#link.node);
    if (this.#isPausing || inFlight >= 2) return;
    const aloneId = this.#alone[0]?.turn.id ?? runs.aloneId;
    const takesWork = !isExclusive && !runs.hasAlone && this.#ready.length === 0;
    const unused = this.#concurrency - this.#turns.size - runs.attempts;
    const free = Math.min(CAPACITY_MAX, unused) - runs.driven.size;
    const capacity = takesWork ? Math.max(0, free) : 0;
    // A full worker still validates starts, or each would wait for it in vain.
    const checks = takesWork && this.#link.hasLiveRuns && Boolean(this.#program.checked);
    const isPoll = capacity > 0 || runs.isBusy || checks;
    if (this.#outbox.waiting.length > 0 || (isPoll && this.#polls(Math.min(capacity, 1)) === 0)) {
      void this.#exchange(capacity, isPoll ? WAIT_MS : 0);
    } else if (aloneId !== undefined && this.#turns.size === this.#alone.length && isQuiet) {
      void this.#exchange(0, 0, aloneId);
    }
  }

  async #exchange(capacity: number, waitMs: number, aloneId?: string): Promise<void> {
    const batch = this.#outbox.take();
    const request = { node: this.#link.node, capacity, isPoll: capacity > 0 || waitMs > 0, batch };
    if (this.#outbox.waiting.length > 0) this.#schedule();
    let members = `,"capacity":${capacity},"wait_ms":${waitMs}${finishedMember(batch)}`;
    if (aloneId !== undefined) members += `,"alone":${JSON.stringify(aloneId)}`;
    if (capacity === 0 && waitMs > 0) members += ',"own_runs":true';
    if (this.#keepsRuns) members += ',"keep_runs":true';
    this.#requests.add(request);
    try {
      this.#receive(await this.#link.exchange(request.node, members, waitMs));
      if (batch.length > 0) this.#outbox.grow();
      if (aloneId !== undefined) this.#startAlone(aloneId);
    } catch (error) {
      this.#putBack(batch, error);
      this.#handleFailure(request.node, error);
    }
    this.#requests.delete(request);
    this.#schedule();
  }

  #startAlone(id: string): void {
    const [first] = this.#alone;
    if (first?.turn.id !== id) return this.#runs.startAlone(id);
    this.#aloneNow = this.#alone.shift();
    this.#ready.push(first);
  }

  /** Also those of results, which may take long to arrive. */
  #heldIds(): string[] {
    const results = [this.#outbox.waiting, ...[...this.#requests].map((one) => one.batch)].flat();
    return [...this.#turns.keys(), ...this.#runs.turnIds, ...results.map((one) => one.id)]
      .slice(0, LISTED_MAX);
  }

  #noteAwake(): void {
    this.#awake = { ms: this.#clock.now(), ticks: this.#leases.ticks };
  }

  #awaitRenewal(): void {
    this.#noteAwake();
    this.#cancelRenewal = this.#clock.after(RENEW_MS, () => this.#renew(), () =>
      this.#turns.size === 0 && !this.#runs.isBusy && this.#outbox.waiting.length === 0 &&
      [...this.#requests].every(({ batch }) => batch.length === 0));
  }

  /** After a pause of the whole process, another worker may have repeated or undone its steps. */
  #checkLease(): void {
    const absentMs = this.#clock.now() - this.#awake.ms;
    if (absentMs <= SILENCE_MS) return;
    const pausedMs = absentMs - RENEW_MS * (this.#leases.ticks - this.#awake.ticks);
    if (pausedMs <= SILENCE_MS) return;
    this.#noteAwake();
    const working = this.#runs.abortAttempts("the worker was paused, and has lost the run");
    if (!working) return;
    this.#log.warn(`troupe: this worker was paused for ${Math.round(pausedMs)} ms, and has ` +
      `aborted its steps, such as of ${working}`);
  }

  #renew(): void {
    this.#checkLease();
    this.#awaitRenewal();
    // Once a Map is in V8's old generation, its later tables keep ended turns alive until a full
    // collection. A new one saves 15% of the CPU time of a quick handler.
    this.#turns = new Map(this.#turns);
    if (this.#failures === 0) this.#runs.tick();
    const { node, destination } = this.#link;
    const running = this.#heldIds();
    this.#leases.replace(destination, running);
    const isNeeded = running.length > 0 || node.receiving > 0;
    const inFlight = [...this.#renewals].filter((one) => one.node === node).length;
    if (!isNeeded || inFlight === RENEWALS_MAX || this.#isPausing) return;
    const renewal = { node };
    this.#renewals.add(renewal);
    const listed = JSON.stringify(partOf(running, this.#ticks++));
    void this.#link.exchange(node, `,"running":${listed}`, 0)
      .then((response) => this.#receive(response))
      .catch((error: unknown) => this.#handleFailure(node, error))
      .finally(() => {
        this.#renewals.delete(renewal);
        this.#schedule();
      });
  }

  #handleFailure(node: Connection, error: unknown): void {
    if (this.#isClosed) return;
    let pauseMs = RENEW_MS;
    if (!(error instanceof FatalError)) {
      pauseMs = this.#noteFailure(node, error);
    } else if (error.code === "superseded") {
      this.#retire(error.message);
    } else if (error.code === "unknown_group") {
      this.#idle(error.message);
    } else {
      this.#failure ??= error;
      this.#beginStop();
    }
    if (pauseMs === 0 || this.#isPausing) return;
    this.#isPausing = true;
    this.#cancelPause = this.#clock.after(pauseMs, () => {
      this.#isPausing = false;
      this.#schedule();
    });
  }

  /** If it exited instead, a supervisor would restart it, and so create the removed app again. */
  #idle(reason: string): void {
    this.#log.warn(`troupe: idle until it is stopped: ${reason}`);
    this.#isClosed = this.#isRemoved = true;
    for (const run of this.#turns.values()) run.abort("the app was removed");
    this.#turns.clear();
    this.#runs.abandon("the app was removed");
    this.#outbox.waiting = [];
    this.#onIdle?.();
  }

  #retire(reason: string): void {
    if (this.#isStopping) return;
    this.#log.info(`troupe: stopping when its handlers have ended, because ${reason}`);
    this.#isStopping = true;
    this.#onStop?.();
  }

  #receive(response: ExchangeResponse): void {
    const { turns, cancel, problems, superseded_by: newer, active_version: active } = response;
    this.#checkLease();
    if (!this.#isConnected) this.#log.info("troupe: connected again");
    [this.#failures, this.#isConnected] = [0, true];
    if (active !== undefined && active !== this.#activeVersion) {
      this.#log.info(`troupe: standing by, because version ${active} is active`);
    }
    if (active !== undefined || turns.length > 0) this.#activeVersion = active;
    if (active !== undefined && active < this.#program.version && !this.#keepsRuns) {
      this.#runs.leaveAfterAttempts();
    }
    for (const problem of problems ?? []) this.#log.error(`troupe: ${problem}`);
    for (const id of cancel ?? []) this.#cancel(id);
    if (newer !== undefined && !this.#keepsRuns) {
      this.#retire(`version ${newer} of ${this.#program.name} is active`);
    }
    for (const turn of turns) {
      const code = this.#program.types.get(turn.type);
      if (!code) throw new FatalError("internal", `got a turn of the unknown type ${turn.type}`);
      if ("run" in turn) {
        const [first] = turn.run.records ?? [];
        if (first?.kind === "start" && (first.level ?? 0) < SDK_LEVEL) throw olderCluster();
        if (code.workflow) this.#runs.accept(turn, code.workflow, !this.#isStopping);
        continue;
      }
      if (turn.items[0]?.kind === "check") {
        this.#outbox.add(turn.id, check(code, turn.items[0]), Infinity);
        continue;
      }
      const run = new TurnRun(turn, code, this.#host);
      this.#turns.set(turn.id, run);
      if (this.#isStopping) this.#finish(run, "");
      else (turn.alone ? this.#alone : this.#ready).push(run);
    }
    if (turns.length > 0 && !this.#leases.append(turns.map((turn) => turn.id))) {
      this.#leases.replace(this.#link.destination, this.#heldIds());
    }
  }

  #cancel(id: string): void {
    const run = this.#turns.get(id);
    if (!run) return this.#runs.cancel(id);
    this.#log.warn(`troupe: ${run.label} has timed out, or another worker has finished it`);
    this.#turns.delete(id);
    this.#alone = this.#alone.filter((other) => other !== run);
    if (run === this.#aloneNow) this.#aloneNow = undefined;
    run.abort("the handler timed out, or another worker has finished it");
  }
}
