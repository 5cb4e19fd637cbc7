// Sends the calls that start together as one request. See docs/reference/http.md#batches. Its user
// decides about retries. It treats proxies as sdk/python/src/troupe/_client/batches.py describes.

import { ForeignError, responseError } from "../connection.js";
import type { TroupeError } from "../errors.js";
import { parseJson } from "../values/json.js";
import { type Lane, Lanes, type Position } from "./lanes.js";
import { type Channel, type Network, NETWORK_ALLOWANCE_MS } from "./network.js";
import { wasNotSent } from "./not-sent.js";

const CALLS_MAX = 512;
/** In UTF-16 units, each of which takes up to three bytes. */
const SIZE_MAX = 256 << 10;
/** How long an endpoint is remembered as unable to take batches, or to stream their results. */
const MEMORY_MS = 60_000;
/** A proxy may reject the route with a 5xx status, or in a way that a browser hides. */
const FAILURES_MAX = 3;

export interface Sendable {
  /** Of its line, except for the timeout and the lane. */
  readonly members: string;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
  readonly lane: Lane | undefined;
  /** Whose positions it needs, in an app with a group for each tenant. */
  readonly tenant?: string;
  /** Set when it is sent, if it has a lane and none. */
  positions: number[] | undefined;
}

/** A line of the response. */
export interface Result {
  index: number;
  status: number;
  cursor?: string;
  position?: Position;
  applied?: string;
  forwarded?: boolean;
  body?: unknown;
}

interface Entry {
  readonly call: Sendable;
  readonly timeoutMs: number;
  readonly resolve: (result: Result | TroupeError) => void;
  readonly reject: (error: unknown) => void;
  onAbort?: () => void;
  isOver: boolean;
}

/** What is known about an endpoint. */
interface Route {
  readonly endpoint: string;
  rejectsUntilMs: number;
  /** There, a slow call holds back the others' results, so each call goes alone. */
  buffersUntilMs: number;
  /** Until its first result. */
  failures: number | undefined;
  sizeMax: number;
}

export class Batches {
  readonly lanes: Lanes;
  readonly #network: Network;
  readonly #routes = new Map<string, Route>();
  readonly #open = new Set<Batch>();

  constructor(network: Network) {
    this.#network = network;
    this.lanes = new Lanes(network);
  }

  isAcceptedBy(endpoint: string): boolean {
    return !this.#lasts(this.#routeOf(endpoint).rejectsUntilMs);
  }

  /**
   * One attempt. Returns an error if the batch was rejected for its route or size; unless a node
   * did that, it may have run. Throws if the call has no result of its own.
   */
  send(
    call: Sendable, endpoint: string, token: string, timeoutMs: number,
  ): Promise<Result | TroupeError> {
    call.signal?.throwIfAborted();
    const batch = this.#batchFor(call, this.#routeOf(endpoint), token);
    return this.#network.follow(new Promise((resolve, reject) => {
      batch.add({ call, timeoutMs, resolve, reject, isOver: false });
    }));
  }

  #batchFor(call: Sendable, route: Route, token: string): Batch {
    const channel = this.#network.channel();
    // A held query would keep the connection of a whole batch of short calls.
    const isHeld = call.waitMs > 0;
    if (!this.#lasts(route.buffersUntilMs)) {
      for (const open of this.#open) {
        if (open.route === route && open.channel === channel && open.token === token &&
          open.isHeld === isHeld && open.hasSpaceFor(call)) return open;
      }
    }
    const batch = new Batch(route, channel, token, isHeld, this.lanes, this.#network);
    this.#open.add(batch);
    channel.soon(() => {
      this.#open.delete(batch);
      void batch.run();
    });
    return batch;
  }

  #routeOf(endpoint: string): Route {
    let route = this.#routes.get(endpoint);
    if (!route) {
      route = { endpoint, rejectsUntilMs: 0, buffersUntilMs: 0, failures: 0, sizeMax: SIZE_MAX };
      this.#routes.set(endpoint, route);
    }
    return route;
  }

  #lasts(untilMs: number): boolean {
    return untilMs !== 0 && this.#network.clock.now() < untilMs;
  }
}

/** A proxy may. A node does so only for large headers, of which a single call may have more. */
function rejectsRoute(status: number, error: TroupeError): boolean {
  if (!(error instanceof ForeignError)) return status === 431;
  return status === 501 || (status < 500 && status !== 408 && status !== 429);
}

class Batch {
  readonly #network: Network;
  readonly #controller = new AbortController();
  #entries: Entry[] = [];
  #size = 0;
  #waiting = 0;
  #isSent = false;
  readonly #received = new Lines();
  #firstResultMs: number | undefined;

  constructor(
    readonly route: Route, readonly channel: Channel, readonly token: string,
    readonly isHeld: boolean, readonly lanes: Lanes, network: Network,
  ) {
    this.#network = network;
  }

  hasSpaceFor({ members }: Sendable): boolean {
    return this.#entries.length < CALLS_MAX && this.#size + members.length <= this.route.sizeMax;
  }

  add(entry: Entry): void {
    const { signal, members } = entry.call;
    this.#entries.push(entry);
    this.#size += members.length;
    this.#waiting++;
    if (!signal) return;
    entry.onAbort = () => this.#abandon([entry], signal.reason);
    signal.addEventListener("abort", entry.onAbort);
  }

  async run(): Promise<void> {
    this.#entries = this.#entries.filter(({ isOver }) => !isOver);
    if (this.#entries.length === 0) return;
    this.#isSent = true;
    const timers = this.#startTimers();
    const headers: Record<string, string> = { "Content-Type": "application/x-ndjson" };
    if (this.token) headers.Authorization = `Bearer ${this.token}`;
    const { signal } = this.#controller;
    try {
      const failed = await this.channel.stream(`${this.route.endpoint}/actors/v1`,
        { method: "POST", headers, body: this.#encode(), signal },
        (text) => this.#receive(text));
      if (failed) return this.#rejected(failed.status, failed.body);
      if (this.#waiting > 0) throw new Error("the response has ended early");
    } catch (error) {
      if (!signal.aborted && !wasNotSent(error)) this.#noteFailure();
      for (const entry of this.#entries) this.#end(entry)?.reject(error);
    } finally {
      for (const cancel of timers) cancel();
    }
  }

  #encode(): string {
    const sentAt = new Map<number[], number>();
    const current = new Map<string, number[]>();
    let text = "";
    this.#entries.forEach(({ call, timeoutMs }, index) => {
      text += `{"timeout_ms":${timeoutMs},`;
      if (call.lane) {
        const { tenant = "" } = call;
        if (!current.has(tenant)) current.set(tenant, this.lanes.positions(tenant));
        call.positions ??= current.get(tenant) ?? [];
        const earlier = sentAt.get(call.positions);
        if (earlier === undefined) sentAt.set(call.positions, index);
        text += `"lane":"${call.lane.name}","sequence":${call.lane.sequence},` +
          `"positions":${earlier ?? JSON.stringify(call.positions)},`;
      }
      text += `${call.members}}\n`;
    });
    return text;
  }

  /** Most calls have the same timeout, and share a timer. */
  #startTimers(): (() => void)[] {
    const due = new Map<number, Entry[]>();
    for (const entry of this.#entries) {
      const ms = entry.timeoutMs + entry.call.waitMs + NETWORK_ALLOWANCE_MS;
      if (!due.get(ms)?.push(entry)) due.set(ms, [entry]);
    }
    return [...due].map(([ms, entries]) =>
      this.channel.after(ms, () => this.#abandon(entries, new Error("no response in time"))));
  }

  /** Undefined if it is over already. */
  #end(entry: Entry | undefined): Entry | undefined {
    if (!entry || entry.isOver) return undefined;
    entry.isOver = true;
    this.#waiting--;
    if (entry.onAbort) entry.call.signal?.removeEventListener("abort", entry.onAbort);
    return entry;
  }

  #abandon(entries: Entry[], reason: unknown): void {
    for (const entry of entries) this.#end(entry)?.reject(reason);
    if (this.#isSent && this.#waiting === 0) this.#controller.abort(reason);
  }

  #rejected(status: number, body: string): void {
    const { route } = this;
    const newError = (): TroupeError => responseError(status, body, this.token);
    const error = newError();
    if (!(status === 413 ? this.#entries.length > 1 : rejectsRoute(status, error))) {
      if (status >= 500 && error instanceof ForeignError) this.#noteFailure();
      for (const entry of this.#entries) this.#end(entry)?.reject(newError());
      return;
    }
    if (status === 413) route.sizeMax = Math.min(route.sizeMax, this.#size / 2);
    else this.#noteRejection();
    for (const entry of this.#entries) this.#end(entry)?.resolve(error);
  }

  #noteFailure(): void {
    const { route } = this;
    if (route.failures !== undefined && ++route.failures >= FAILURES_MAX) this.#noteRejection();
  }

  #noteRejection(): void {
    // Without positions, the call that next tries the route cannot run, so it can still fall back
    // to a key.
    this.lanes.forgetPositions();
    this.route.rejectsUntilMs = this.#network.clock.now() + MEMORY_MS;
  }

  #receive(text: string): void {
    const nowMs = this.#network.clock.now();
    for (const line of this.#received.add(text)) {
      const result = parseLine(line);
      if (typeof result.index === "number" && typeof result.status === "number") {
        this.#firstResultMs ??= nowMs;
        this.route.failures = undefined;
        this.#end(this.#entries[result.index])?.resolve(result as Result);
      } else if (nowMs - (this.#firstResultMs ?? -Infinity) < (result.streamed_ms ?? 0) / 4) {
        this.route.buffersUntilMs = nowMs + MEMORY_MS;
      }
    }
  }
}

/** Splits a response that arrives in parts. */
export class Lines {
  #incomplete = "";

  /** Returns the lines that are complete now. */
  add(text: string): string[] {
    const lines = text.split("\n");
    lines[0] = this.#incomplete + (lines[0] ?? "");
    this.#incomplete = lines.pop() ?? "";
    return lines;
  }
}

/** Empty if it is not a JSON object. */
export function parseLine(line: string): Partial<Result> & { streamed_ms?: number } {
  try {
    return (parseJson(line) as Result | null) ?? {};
  } catch {
    return {};
  }
}
