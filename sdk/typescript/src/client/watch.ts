// One watch. It polls, which retries and reports errors, and joins the client's stream once a poll
// has succeeded. So a watch that is denied, failing or behind does not disturb the others.

import { pause } from "../clock.js";
import { errorOf } from "../connection.js";
import { TroupeError } from "../errors.js";
import type { Batches, Result, Sendable } from "./batches.js";
import type { Network } from "./network.js";
import { type Destination, type Page, Streams, type Subscription } from "./streams.js";

/** Many watches end within this time, and then never change the stream. */
const FIRST_WAIT_MS = 250;
/** A node's default. A watch that gets as many is behind. */
const PAGE_EVENTS = 100;
/** After a stream has dropped a watch at once. */
const REJOIN_PAUSE_MS = 500;

/** What the watches of one client share. */
export class Watcher {
  readonly streams: Streams;
  #round: Promise<void> | undefined;

  constructor(readonly network: Network, readonly batches: Batches) {
    this.streams = new Streams(network);
  }

  /** Repeated polls go together, so that an unavailable shard holds only one connection. */
  async inRound<T>(send: () => Promise<T>): Promise<T> {
    await this.#round;
    const sent = send();
    const round = this.#round = Promise.allSettled([this.#round, sent]).then(() => {
      if (this.#round === round) this.#round = undefined;
    });
    return sent;
  }
}

export interface WatchRequest {
  /** Of the events, with the key in it, even if that is "." or "..". */
  path: string;
  prefer: string | undefined;
  cursor: string | undefined;
  signal: AbortSignal | undefined;
  /** Makes attempts until one succeeds, on the watch's own route if `attempt` returns a number. */
  poll(cursor: string | undefined, attempts: Watch): Promise<Page>;
}

export class Watch {
  readonly #watcher: Watcher;
  readonly #request: WatchRequest;
  readonly #members: string;
  #cursor: string | undefined;
  #subscription: Subscription | undefined;
  #destination: Destination | undefined;
  #attempts = 0;

  constructor(watcher: Watcher, request: WatchRequest) {
    this.#watcher = watcher;
    this.#request = request;
    this.#members = JSON.stringify({ path: request.path, prefer: request.prefer }).slice(1, -1);
    this.#cursor = request.cursor;
  }

  /** At least one event. */
  async next(): Promise<Page["events"]> {
    for (;;) {
      this.#request.signal?.throwIfAborted();
      this.#attempts = 0;
      const page = await this.#fromStream() ?? await this.#request.poll(this.#cursor, this);
      this.#cursor = page.cursor;
      if (page.events.length > 0) return page.events;
    }
  }

  close(): void {
    this.#subscription?.end();
  }

  /** Returns a successful result, or else the time that is left to use the watch's own route. */
  async attempt(endpoint: string, token: string, timeoutMs: number): Promise<Result | number> {
    const { batches, streams, network: { hasFewConnections } } = this.#watcher;
    if (!batches.isAcceptedBy(endpoint) || !streams.isAcceptedBy(endpoint)) return timeoutMs;
    const waitMs = hasFewConnections ? 0 : FIRST_WAIT_MS;
    const members = `"watch":"poll",${this.#members},"wait_ms":${waitMs},` +
      `"cursor":${JSON.stringify(this.#cursor ?? null)}`;
    const line: Sendable =
      { members, waitMs, signal: this.#request.signal, lane: undefined, positions: undefined };
    const send = (): Promise<Result | TroupeError> =>
      batches.send(line, endpoint, token, timeoutMs);
    const isRepeat = this.#attempts++ > 0;
    const result = await (isRepeat && hasFewConnections ? this.#watcher.inRound(send) : send());
    // The node may not know the line's members.
    if (result instanceof TroupeError || result.status === 400) return timeoutMs;
    if (result.status >= 300) throw errorOf(result.status, JSON.stringify(result.body), token);
    if ((result.body as Page).events.length < PAGE_EVENTS) this.#destination = { endpoint, token };
    return result;
  }

  async #fromStream(): Promise<Page | undefined> {
    const [{ streams, network }, { signal }] = [this.#watcher, this.#request];
    if (this.#destination && this.#cursor !== undefined) {
      this.#subscription = streams.subscribe(this.#members, this.#cursor, this.#destination);
      this.#destination = undefined;
    }
    const subscription = this.#subscription;
    const page = await subscription?.next(signal);
    if (!subscription || page) return page;
    this.#subscription = undefined;
    this.#cursor = subscription.cursor;
    signal?.throwIfAborted();
    if (!subscription.hasPage) await pause(network.clock, REJOIN_PAUSE_MS, signal);
    return undefined;
  }
}
