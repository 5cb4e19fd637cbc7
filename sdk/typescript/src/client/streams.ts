// Carries the watches of a client over one request, which is replaced when they change. See
// docs/reference/http.md#batches. It neither retries nor reports errors: a subscription
// just ends, and its watch then polls.

import { Lines, parseLine } from "./batches.js";
import { type Channel, type Network, NETWORK_ALLOWANCE_MS } from "./network.js";

const WATCHES_MAX = 1024;
/** Of a request, and of the pages that wait for one consumer. In UTF-16 units. */
const SIZE_MAX = 256 << 10;
const TIMEOUT_MS = 2000;
/** A node sends each watch a page or an error at least this often. */
const SILENCE_MS_MAX = 11_000 + TIMEOUT_MS + NETWORK_ALLOWANCE_MS;
/** A request stays for this multiple of the time until its first pages, so that watches advance. */
const HOLD_FACTOR = 3;
const HOLD_MS_MAX = 500;
/** A stream that no consumer waits for must not keep the process alive. */
const UNUSED_MS_MAX = 1000;
const FAILURES_MAX = 2;
const FALLBACK_MS = 60_000;
const FALLBACK_MS_MAX = 3_600_000;

export interface Page {
  cursor: string;
  events: { value: unknown; cursor: string }[];
}

/** A node that has just served a watch, and the token that it has accepted. */
export interface Destination {
  readonly endpoint: string;
  readonly token: string;
}

export class Subscription {
  hasEnded = false;
  /** The stream has served it. */
  hasPage = false;
  readonly #stream: Stream;
  readonly #pages: [page: Page, size: number][] = [];
  #size = 0;
  #wake: (() => void) | undefined;

  /** `cursor` is that of the last page received. */
  constructor(stream: Stream, readonly members: string, public cursor: string) {
    this.#stream = stream;
  }

  /** A page with events, or undefined after the last. */
  async next(signal: AbortSignal | undefined): Promise<Page | undefined> {
    if (this.#pages.length === 0 && !this.hasEnded) {
      const end = (): void => this.end();
      signal?.addEventListener("abort", end);
      await this.#stream.waitFor(new Promise((resolve) => (this.#wake = resolve)));
      signal?.removeEventListener("abort", end);
    }
    const [page, size = 0] = this.#pages.shift() ?? [];
    this.#size -= size;
    return page;
  }

  receive(page: Page, size: number): void {
    if (this.#size > SIZE_MAX) return this.end();
    this.hasPage = true;
    this.cursor = page.cursor;
    if (page.events.length === 0) return;
    this.#pages.push([page, size]);
    this.#size += size;
    this.#wake?.();
  }

  end(): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#stream.remove(this);
    this.#wake?.();
  }
}

export class Streams {
  readonly open = new Set<Stream>();
  /** By endpoint: the requests in a row that were rejected, or held back by a proxy. */
  readonly #failures = new Map<string, { count: number; untilMs: number }>();

  constructor(readonly network: Network) {}

  isAcceptedBy(endpoint: string): boolean {
    const { count = 0, untilMs = 0 } = this.#failures.get(endpoint) ?? {};
    return count < FAILURES_MAX || this.network.clock.now() >= untilMs;
  }

  /** Moves the other watches of its stream to this destination too. */
  subscribe(members: string, cursor: string, to: Destination): Subscription {
    const channel = this.network.channel();
    const stream = [...this.open].find((one) => one.channel === channel && one.fits(members)) ??
      new Stream(this, channel, to);
    this.open.add(stream);
    return stream.add(members, cursor, to);
  }

  noteStart(endpoint: string): void {
    this.#failures.delete(endpoint);
  }

  noteFailure(endpoint: string): void {
    const count = (this.#failures.get(endpoint)?.count ?? 0) + 1;
    const ms = Math.min(FALLBACK_MS * 2 ** (count - FAILURES_MAX), FALLBACK_MS_MAX);
    this.#failures.set(endpoint, { count, untilMs: this.network.clock.now() + ms });
  }
}

class Stream {
  readonly #subscriptions = new Set<Subscription>();
  #size = 0;
  #destination: Destination;
  #request: StreamRequest | undefined;
  #isOutdated = false;
  /** The request may not be replaced yet, or its replacement is scheduled. */
  #isHeld = false;
  #waiting = 0;
  #cancelClosing: (() => void) | undefined;

  constructor(readonly owner: Streams, readonly channel: Channel, to: Destination) {
    this.#destination = to;
  }

  fits(members: string): boolean {
    return this.#subscriptions.size < WATCHES_MAX && this.#size + members.length <= SIZE_MAX;
  }

  add(members: string, cursor: string, to: Destination): Subscription {
    const subscription = new Subscription(this, members, cursor);
    this.#subscriptions.add(subscription);
    this.#size += members.length;
    this.#destination = to;
    this.replaceRequest();
    return subscription;
  }

  remove(subscription: Subscription): void {
    this.#subscriptions.delete(subscription);
    this.#size -= subscription.members.length;
    if (this.#subscriptions.size > 0) return;
    this.owner.open.delete(this);
    this.#request?.stop();
    this.#cancelClosing?.();
  }

  waitFor(change: Promise<void>): Promise<void> {
    this.#waiting++;
    this.#cancelClosing?.();
    return this.owner.network.follow(change.then(() => {
      if (--this.#waiting > 0 || this.#subscriptions.size === 0) return;
      this.#cancelClosing = this.channel.after(UNUSED_MS_MAX, () => {
        for (const one of this.#subscriptions) one.end();
      });
    }));
  }

  replaceRequest(): void {
    this.#isOutdated = true;
    if (this.#isHeld) return;
    this.#isHeld = true;
    this.channel.soon(() => {
      this.#request?.stop();
      this.#isOutdated = false;
      if (this.#subscriptions.size === 0) return;
      this.#request = new StreamRequest(this, [...this.#subscriptions], this.#destination);
    });
  }

  release(): void {
    this.#isHeld = false;
    if (this.#isOutdated) this.replaceRequest();
  }
}

class StreamRequest {
  readonly #stream: Stream;
  readonly #lines: Subscription[];
  readonly #endpoint: string;
  readonly #controller = new AbortController();
  readonly #received = new Lines();
  /** The lines without a first result. */
  readonly #unserved: Set<number>;
  readonly #sentMs: number;
  #hasStarted = false;
  #isHolding = true;
  #cancelTimeout: () => void;
  #cancelHold: (() => void) | undefined;

  constructor(stream: Stream, lines: Subscription[], { endpoint, token }: Destination) {
    this.#stream = stream;
    this.#lines = lines;
    this.#endpoint = endpoint;
    this.#unserved = new Set(lines.keys());
    this.#sentMs = stream.owner.network.clock.now();
    const fail = (): void => this.#fail();
    this.#cancelTimeout = stream.channel.after(TIMEOUT_MS + NETWORK_ALLOWANCE_MS, fail);
    const headers: Record<string, string> = { "Content-Type": "application/x-ndjson" };
    if (token) headers.Authorization = `Bearer ${token}`;
    const body = lines.map(({ members, cursor }) =>
      `{"watch":"stream",${members},"cursor":${JSON.stringify(cursor)}}\n`).join("");
    stream.channel.stream(`${endpoint}/actors/v1?timeout_ms=${TIMEOUT_MS}`,
      { method: "POST", headers, body, signal: this.#controller.signal },
      (text) => this.#receive(text)).then(fail, fail);
  }

  stop(): void {
    this.#cancelTimeout();
    this.#cancelHold?.();
    this.#controller.abort();
  }

  #fail(): void {
    if (this.#controller.signal.aborted) return;
    this.stop();
    if (!this.#hasStarted) this.#stream.owner.noteFailure(this.#endpoint);
    for (const one of this.#lines) one.end();
    this.#release();
  }

  #release(): void {
    if (this.#isHolding) this.#stream.release();
    this.#isHolding = false;
  }

  #holdFor(ms: number): void {
    this.#cancelHold?.();
    this.#cancelHold = this.#stream.channel.after(Math.min(ms, HOLD_MS_MAX), () => this.#release());
  }

  #receive(text: string): void {
    for (const line of this.#received.add(text)) {
      if (this.#controller.signal.aborted) return;
      if (this.#hasStarted) {
        this.#deliver(line);
      } else if (line === "{}") {
        this.#hasStarted = true;
        this.#stream.owner.noteStart(this.#endpoint);
        this.#holdFor(HOLD_MS_MAX);
      } else {
        this.#fail();
      }
    }
    if (this.#controller.signal.aborted) return;
    this.#cancelTimeout();
    this.#cancelTimeout = this.#stream.channel.after(SILENCE_MS_MAX, () => this.#fail());
  }

  #deliver(line: string): void {
    const { index = -1, status, body } = parseLine(line);
    const subscription = this.#lines[index];
    // The last line, or else perhaps a page, whose events the next one would skip.
    if (!subscription) return this.#fail();
    if (this.#unserved.delete(index) && this.#unserved.size === 0) {
      this.#holdFor(HOLD_FACTOR * (this.#stream.owner.network.clock.now() - this.#sentMs));
    }
    if (status !== 200) subscription.end();
    else if (subscription.hasEnded) this.#stream.replaceRequest();
    else subscription.receive(body as Page, line.length);
  }
}
