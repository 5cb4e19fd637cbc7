// Handles to one actor or one workflow run.

import { pause } from "../clock.js";
import {
  checkOptions, type Actor, type ActorDeclaration, type Args, type EventOut, type Given, type Names,
  type ResultOut,
} from "../declarations/actor.js";
import type {
  InputIn, OutcomeOut, RunDeclaration, Signals, Status,
} from "../declarations/workflow.js";
import { TroupeError } from "../errors.js";
import { errorTypeOf, startCall } from "../tracing.js";
import { type Awaited, guard } from "./guard.js";
import type { Goal, Network } from "./network.js";
import type { Reply, RequestOptions, Transport } from "./transport.js";

export interface CallOptions extends RequestOptions {
  /** Calls with the same key take effect once. Without one, a call's own retries do. */
  idempotencyKey?: string;
  /** A W3C trace context. With OpenTelemetry, it replaces the active span as the parent. */
  traceparent?: string;
}

export interface StartOptions extends CallOptions {
  /**
   * Begins a new run if the key's earlier run has ended. If an unfinished run ends without reading
   * a signal that came with this option, that signal starts the next run. While an effect of the
   * old run is pending, the start is rejected with the reason `run_exists`. An unfinished child
   * keeps its key, which makes the new run stuck.
   */
  reuseKey?: boolean;
}

type Reusing = StartOptions & { reuseKey: true };

export interface WatchOptions {
  /** From `read` or an event. Default: the moment at which the iteration starts. */
  cursor?: string;
  /** Ends the iteration. */
  signal?: AbortSignal;
}

/** A value, and the position in the actor's events from which to watch for later changes. */
export interface Observed<T> {
  value: T;
  cursor: string;
}

const POLL_MS = 10_000;
const STATUS_PAUSE_MS = 250;
/** After a timeout, for finding out its cause. */
const EXPLAIN_MS = 1000;
const CALL_OPTIONS = ["idempotencyKey", "traceparent", "timeoutMs", "signal"];

/** As a header has it, with U+FFFD for an unpaired surrogate. */
function headerValue(text: string, name: string): string {
  if (text === "" || text !== text.trim() || /\p{Cc}/u.test(text)) {
    throw new TypeError(`${name} is empty, or has control characters or spaces at its ends`);
  }
  return text.replace(/\p{Surrogate}/gu, "\uFFFD");
}

export class ActorRef<D extends ActorDeclaration> {
  readonly #transport: Transport;
  readonly #address: Awaited;
  readonly #path: string;
  readonly #callPath: string;
  readonly #query: Record<string, string>;

  /** @internal */
  constructor(transport: Transport, base: string, readonly type: Actor<D>, readonly key: string) {
    if (typeof key !== "string" || key === "") {
      throw new TypeError(`the key of a ${type.name} must be a string that is not empty`);
    }
    if (/\p{Surrogate}/u.test(key)) {
      throw new TypeError(`the key of a ${type.name} has an unpaired surrogate`);
    }
    // URL parsers remove these from a path.
    const isDots = key === "." || key === "..";
    this.#transport = transport;
    this.#address = { endpoints: transport.endpoints, base, type: type.name, key };
    this.#callPath = `${base}/${type.name}/${encodeURIComponent(key)}`;
    this.#path = isDots ? `${base}/${type.name}/-` : this.#callPath;
    this.#query = isDots ? { key } : {};
  }

  /** Runs a command or query, and returns its result. A rejection has the code `refused`. */
  call<N extends Names<D, "api" | "queries">>(
    name: N, ...args: Args<D, N, [options?: CallOptions]>
  ): Promise<ResultOut<D, N>>;
  async call(name: string, params?: unknown, options?: CallOptions): Promise<unknown> {
    return (await this.request(name, params, options)).value;
  }

  /**
   * Returns once the command is stored, without waiting for its handler. An exception there is
   * retried, and a rejection becomes a dead letter.
   */
  send<N extends Names<D, "api">>(
    name: N, ...args: Args<D, N, [options?: CallOptions]>
  ): Promise<void>;
  async send(name: string, params?: unknown, options: CallOptions = {}): Promise<void> {
    this.type.message(name, "api");
    await this.#post(name, params, options, { Prefer: "respond-async" });
  }

  /** Runs a query, and also returns the cursor from which `watch` misses no event. */
  read<N extends Names<D, "queries">>(
    name: N, ...args: Args<D, N, [options?: RequestOptions]>
  ): Promise<Observed<ResultOut<D, N>>>;
  read(name: string, params?: unknown, options?: RequestOptions): Promise<Observed<unknown>> {
    return this.request(name, params, options);
  }

  /** Yields every event in order, also across failovers, or throws `cursor_expired`. */
  async *watch({ cursor, signal }: WatchOptions = {}): AsyncGenerator<Observed<EventOut<D>>, void> {
    for await (const events of this.#pages(cursor, signal)) {
      for (const event of events) {
        if (signal?.aborted) return;
        yield { value: this.type.decodeEvent(event.value) as EventOut<D>, cursor: event.cursor };
      }
    }
  }

  /**
   * Yields a query's result now, and again after the actor's events. It may skip a brief state, but
   * never the last. Waits through outages.
   */
  follow<N extends Names<D, "queries">>(
    name: N, ...args: Args<D, N, [options?: Pick<WatchOptions, "signal">]>
  ): AsyncGenerator<ResultOut<D, N>, void>;
  async *follow(
    name: string, params?: unknown, { signal }: WatchOptions = {},
  ): AsyncGenerator<unknown, void> {
    this.type.message(name, "queries");
    if (this.type.event.type === "void") throw new TypeError(`${this.type.name} declares no event`);
    const read = () => this.request(name, params, { timeoutMs: Infinity, signal });
    while (!signal?.aborted) {
      let pages: AsyncGenerator<unknown, void> | undefined;
      try {
        const { value, cursor } = await read();
        yield value;
        pages = this.#pages(cursor, signal);
        while (!(await pages.next()).done) yield (await read()).value;
      } catch (error) {
        const hasExpired = error instanceof TroupeError && error.code === "cursor_expired";
        if (!hasExpired && !signal?.aborted) throw error;
      } finally {
        await pages?.return();
      }
    }
  }

  async *#pages(cursor?: string, signal?: AbortSignal): AsyncGenerator<Observed<unknown>[], void> {
    const goal = { what: `an event of ${this.type.name}/${this.key}`, deadline: Infinity };
    const watch = this.#transport.watch({
      path: `${this.#path}/events`,
      query: { ...this.#query, wait_ms: String(POLL_MS) },
      headers: this.type.event.headers,
      waitMs: POLL_MS,
      timeoutMs: Infinity,
      signal,
    }, `${this.#callPath}/events`, cursor);
    try {
      for (;;) yield await this.network.wait(() => watch.next(), goal);
    } catch (error) {
      if (!signal?.aborted) throw error;
    } finally {
      watch.close();
    }
  }

  /** Repeats a query until its result is accepted. May miss a brief state. */
  waitUntil<N extends Names<D, "queries">>(
    name: N,
    accept: (value: ResultOut<D, N>) => boolean,
    ...args: Args<D, N, [options?: RequestOptions]>
  ): Promise<ResultOut<D, N>>;
  async waitUntil(
    name: string,
    accept: (value: never) => boolean,
    params?: unknown,
    { timeoutMs = this.#transport.timeoutMs, signal }: RequestOptions = {},
  ): Promise<unknown> {
    this.type.message(name, "queries");
    const { clock } = this.network;
    const deadline = clock.now() + timeoutMs;
    return this.network.wait(async () => {
      for (let pauseMs = 10, leftMs = timeoutMs; leftMs > 0; pauseMs = Math.min(2 * pauseMs, 500)) {
        const { value } = await this.request(name, params, { timeoutMs: leftMs, signal });
        if (accept(value as never)) return value;
        await pause(clock, Math.min(pauseMs, deadline - clock.now()), signal);
        leftMs = deadline - clock.now();
      }
      throw this.timedOut(`gave no accepted ${name}`, timeoutMs);
    }, { what: `an accepted ${name} of ${this.type.name}/${this.key}`, deadline });
  }

  /** @internal */
  protected get network(): Network {
    return this.#transport.network;
  }

  /** @internal */
  protected timedOut(what: string, timeoutMs: number, why = ""): TroupeError {
    const actor = `${this.type.name}/${this.key}`;
    return new TroupeError("read_timed_out", `${actor} ${what} within ${timeoutMs} ms${why}`);
  }

  /** @internal */
  protected async request(
    name: string, params: unknown, options: CallOptions = {},
  ): Promise<Observed<unknown>> {
    const { kind, result } = this.type.message(name, "api", "queries");
    const checking = kind === "api" ? this.checkCommand() : undefined;
    if (checking) await checking;
    const { json, cursor } = await this.#post(name, params, options, { ...result.headers });
    return { value: this.type.decodeResult(name, json, (known) => result.decode(known)), cursor };
  }

  /** @internal */
  protected checkCommand(): Promise<void> | undefined {
    return guard.checkCommand?.(this.#address);
  }

  /** @internal A query that the node may hold for up to `seconds`. */
  protected async hold(
    name: string, seconds: number, options: RequestOptions,
  ): Promise<Observed<unknown> & { hasWaited: boolean }> {
    const { result } = this.type.message(name, "queries");
    const headers = { ...result.headers };
    if (seconds > 0) headers.Prefer = [`wait=${seconds}`, headers.Prefer ?? []].flat().join(", ");
    const { json, ...rest } = await this.#post(name, {}, options, headers, 1000 * seconds);
    return { value: result.decode(json), ...rest };
  }

  #post(
    name: string, params: unknown, options: CallOptions, headers: Record<string, string>,
    waitMs?: number,
  ): Promise<Reply> {
    const { kind, params: codec } = this.type.message(name, "api", "queries");
    const body = codec.encode(params ?? {});
    return this.postText(name, body, kind === "api", options, headers, waitMs);
  }

  /** @internal */
  protected postText(
    name: string, body: string, isCommand: boolean, options: CallOptions,
    headers: Record<string, string> = {}, waitMs?: number,
  ): Promise<Reply> {
    checkOptions(options, CALL_OPTIONS, name);
    const { idempotencyKey, traceparent, timeoutMs, signal } = options;
    // JavaScript callers may pass null for no key.
    const key = idempotencyKey ?? undefined;
    if (isCommand && key !== undefined) {
      headers["Idempotency-Key"] = headerValue(key, "idempotencyKey");
    }
    if (traceparent !== undefined) headers.traceparent = headerValue(traceparent, "traceparent");
    const span = this.network.mayTrace && startCall(this.type.name, name, this.key, headers);
    const reply = this.#transport.call({
      path: `${this.#path}/${name}`, callPath: `${this.#callPath}/${name}`, query: this.#query,
      body, headers, isCommand, waitMs, timeoutMs, signal,
    });
    if (span) reply.then(() => span.end(), (error) => span.end(errorTypeOf(error)));
    return reply;
  }
}

export class WorkflowRef<W> extends ActorRef<RunDeclaration<W>> {
  #hasStarted = false;

  /**
   * Starts the run, and returns whether one has begun. A repeat with the same input returns false,
   * and another input is rejected. A cluster below feature level 8 says so only for `reuseKey`.
   */
  start(input: InputIn<W>, options: Reusing): Promise<boolean>;
  start(input: InputIn<W>, options?: StartOptions): Promise<boolean | undefined>;
  async start(input: InputIn<W>, options: StartOptions = {}): Promise<boolean | undefined> {
    return this.#start("", this.#encode("start", input), options);
  }

  async signal<N extends keyof Signals<W> & string>(
    name: N, value: Given<Signals<W>[N]>, options?: CallOptions,
  ): Promise<void> {
    await this.request(name, value, options);
  }

  /** Does `start` and `signal` in one request, and returns whether a run has begun. */
  startAndSignal<N extends keyof Signals<W> & string>(
    input: InputIn<W>, name: N, value: Given<Signals<W>[N]>, options: Reusing,
  ): Promise<boolean>;
  startAndSignal<N extends keyof Signals<W> & string>(
    input: InputIn<W>, name: N, value: Given<Signals<W>[N]>, options?: StartOptions,
  ): Promise<boolean | undefined>;
  async startAndSignal(
    input: unknown, name: string, value: unknown, options: StartOptions = {},
  ): Promise<boolean | undefined> {
    const body = `{"input":${this.#encode("start", input)},"signal":${this.#encode(name, value)}}`;
    return this.#start(`.${name}`, body, options);
  }

  #encode(handler: string, params: unknown): string {
    return this.type.message(handler, "api").params.encode(params ?? {});
  }

  async #start(
    suffix: string, body: string, { reuseKey, ...options }: StartOptions,
  ): Promise<boolean | undefined> {
    const name = `${reuseKey ? "start-again" : "start"}${suffix}`;
    const checking = this.checkCommand();
    if (checking) await checking;
    const { json } = await this.postText(name, body, true, options);
    this.#hasStarted = true;
    return (json as { started: boolean } | null)?.started;
  }

  async cancel(options?: CallOptions): Promise<void> {
    await this.request("cancel", {}, options);
  }

  /** Tries a stuck run again. */
  async resume(options?: CallOptions): Promise<void> {
    await this.request("resume", {}, options);
  }

  async status(options?: RequestOptions): Promise<Status<W>> {
    return (await this.request("status", {}, options)).value as Status<W>;
  }

  /**
   * Waits until the run has ended, by default without a timeout. A failed run throws `refused`
   * with its error, and a deleted one with the reason `run_not_found`.
   */
  async result({ timeoutMs = Infinity, signal }: RequestOptions = {}): Promise<OutcomeOut<W>> {
    const deadline = this.network.clock.now() + timeoutMs;
    const goal = { what: `the result of ${this.type.name}/${this.key}`, deadline, run: this };
    return this.network.wait(() => this.#result(goal, timeoutMs, signal), goal as Goal);
  }

  async #result(goal: Goal, timeoutMs: number, signal?: AbortSignal): Promise<OutcomeOut<W>> {
    const [{ clock }, { deadline }] = [this.network, goal];
    // A held query takes a connection, while a watch shares one.
    let holds = !this.network.hasFewConnections;
    let hasExisted = this.#hasStarted;
    for (let leftMs = timeoutMs; leftMs > 0; leftMs = deadline - clock.now()) {
      // A held query would not show that the run had existed meanwhile.
      const seconds = holds && hasExisted ? Math.floor(Math.min(leftMs, POLL_MS) / 1000) : 0;
      const read = await this.hold("status", seconds, { timeoutMs: leftMs, signal })
        .catch((error) => {
          // The last query may have had too little time.
          if (!goal.status || leftMs > EXPLAIN_MS || signal?.aborted) throw error;
        });
      if (!read) break;
      const { value, cursor, hasWaited } = read;
      const status = value as Status<W>;
      goal.status = value as Status<unknown>;
      if (status.phase === "completed") return status.result as OutcomeOut<W>;
      if (status.phase === "failed") {
        throw new TroupeError("refused", status.error, { reason: "run_failed" });
      }
      if (hasExisted && !status.phase) {
        const message = `${this.type.name}/${this.key} was deleted`;
        throw new TroupeError("refused", message, { reason: "run_not_found" });
      }
      const isNew = !hasExisted && status.phase !== "";
      hasExisted ||= isNew;
      if (hasWaited || (isNew && holds)) continue;
      const waitMs = Math.min(deadline - clock.now(), 6 * POLL_MS);
      const next = await this.#nextPhase(cursor, waitMs, signal);
      hasExisted ||= next === "event";
      holds ||= next === "forbidden";
    }
    throw this.timedOut("did not end", timeoutMs, await this.#explain(goal.status, signal));
  }

  async #explain(status: Status<unknown> | undefined, signal?: AbortSignal): Promise<string> {
    if (!status) return "";
    const state = `; it is ${status.phase || "not started"}`;
    if (status.error) return `${state}: ${status.error}`;
    const from = status.waiting_for.find(({ kind }) => kind === "effect")?.number;
    // The caller may lack the permission for this query.
    const page = from === undefined ? undefined
      : await this.request("steps", { from }, { timeoutMs: EXPLAIN_MS, signal }).catch(() => {});
    const { steps = [] } = (page?.value ?? {}) as { steps?: Record<string, string>[] };
    const failing = steps.find((step) => step.state === "pending" && step.error);
    if (failing) return `${state}, and waits for step ${failing.name}: ${failing.error}`;
    const [first] = status.waiting_for;
    return first ? `${state}, and waits for ${first.kind} ${first.name}`.trim() : state;
  }

  /** The caller may lack the permission to watch, which the status does not need. */
  async #nextPhase(
    cursor: string, waitMs: number, signal?: AbortSignal,
  ): Promise<"event" | "none" | "forbidden"> {
    const done = new AbortController();
    const abort = (): void => done.abort();
    const cancel = this.network.clock.after(waitMs, abort);
    signal?.addEventListener("abort", abort);
    try {
      signal?.throwIfAborted();
      for await (const { value } of this.watch({ cursor, signal: done.signal })) {
        if (!value.step) return "event";
      }
      return "none";
    } catch (error) {
      const code = error instanceof TroupeError ? error.code : "";
      if (code === "cursor_expired") return "none";
      if (code !== "forbidden") throw error;
      await pause(this.network.clock, STATUS_PAUSE_MS, done.signal);
      return "forbidden";
    } finally {
      cancel();
      signal?.removeEventListener("abort", abort);
    }
  }
}
