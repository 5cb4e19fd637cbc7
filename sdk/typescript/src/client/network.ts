// What a client needs from its surroundings. A simulation replaces it.

import { type Fetch, type FetchOptions, fetchTrusting } from "../authority.js";
import { type Clock, realClock } from "../clock.js";
import { isInBrowser } from "../connection.js";
import type { Status } from "../declarations/workflow.js";
import { provingFailures } from "./not-sent.js";

/** Something that may take days to happen. */
export interface Goal {
  /** Such as "the result of Trip/t1". */
  readonly what: string;
  readonly deadline: number;
  /** Only for a run's result. */
  readonly run?: { status(): Promise<Status<unknown>> };
  /** The last that the client has seen. */
  status?: Status<unknown>;
}

/** The node's own timeout should come first, since its error says more. */
export const NETWORK_ALLOWANCE_MS = 500;

/** For a request that several waits of one process share. */
export interface Channel {
  /** Runs the task once the code that is ready to run has done so. */
  soon(task: () => void): void;
  /** Returns the function that cancels the timer. */
  after(ms: number, task: () => void): () => void;
  /** `receive` gets a successful response as it arrives. Any other is returned. */
  stream(
    url: string, options: FetchOptions, receive: (text: string) => void,
  ): Promise<{ status: number; body: string } | undefined>;
}

export interface Network {
  readonly clock: Clock;
  readonly fetch: Fetch;
  /** A browser opens only six HTTP/1.1 connections to a host. */
  readonly hasFewConnections?: boolean;
  /** Not in a simulation, because the IDs of spans are random. */
  readonly mayTrace?: boolean;
  /** Not in a simulation, which must also cover forwarding. */
  readonly seeksLeader?: boolean;
  random(): number;
  newKey(): string;
  /** In milliseconds. Unlike the clock, it advances while the machine sleeps. */
  timeOfDay(): number;
  channel(): Channel;
  /** For the current wait, an outcome that arrives through a channel. */
  follow<T>(outcome: Promise<T>): Promise<T>;
  /** Surrounds each request, and each series of requests for one goal. */
  wait<T>(body: () => Promise<T>, goal?: Goal): Promise<T>;
}

function newKey(): string {
  const words = crypto.getRandomValues(new Uint32Array(4));
  return Array.from(words, (word) => word.toString(16).padStart(8, "0")).join("");
}

type Soon = (task: () => void) => unknown;
const host = globalThis as { process?: { versions?: { node?: string } }; setImmediate?: Soon };

/**
 * In Node.js, this also waits for the other sockets that are ready. A browser's timers would delay
 * the task by milliseconds.
 */
const soon: Soon =
  (host.process?.versions?.node ? host.setImmediate : undefined) ??
  ((task) => Promise.resolve().then(task));

function channelOf(send: Fetch): Channel {
  return {
    soon: (task) => void soon(task),
    after: (ms, task) => realClock.after(ms, task),
    async stream(url, options, receive) {
      // For `location /actors/v1/`, nginx redirects a batch, and fetch would follow with a GET.
      const response = await send(url, { ...options, redirect: "manual" });
      if (!response.ok) return { status: response.status, body: await response.text() };
      // Some implementations of fetch have no streams.
      const reader = (response.body as ReadableStream<Uint8Array> | null)?.getReader();
      if (!reader) return void receive(await response.text());
      const decoder = new TextDecoder();
      for (let part = await reader.read(); !part.done; part = await reader.read()) {
        receive(decoder.decode(part.value, { stream: true }));
      }
      return undefined;
    },
  };
}

/** `authority` is the path of a CA file. */
export function realNetwork(authority: string | undefined): Network {
  const fetch = provingFailures(fetchTrusting(authority));
  const channel = channelOf(fetch);
  return {
    clock: realClock,
    fetch,
    hasFewConnections: isInBrowser(),
    mayTrace: true,
    seeksLeader: true,
    random: () => Math.random(),
    newKey,
    timeOfDay: () => Date.now(),
    channel: () => channel,
    follow: (outcome) => outcome,
    wait: (body) => body(),
  };
}
