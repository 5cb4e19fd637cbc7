// What a client needs from its surroundings. A simulation replaces it.

import { type Fetch, fetchTrusting } from "../authority.js";
import { type Clock, realClock } from "../clock.js";
import type { Status } from "../workflow.js";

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

export interface Network {
  readonly clock: Clock;
  readonly fetch: Fetch;
  random(): number;
  newKey(): string;
  /** Surrounds each request, and each series of requests for one goal. */
  wait<T>(body: () => Promise<T>, goal?: Goal): Promise<T>;
}

function newKey(): string {
  const { crypto } = globalThis as { crypto?: { getRandomValues(into: Uint32Array): Uint32Array } };
  // Node.js 18 has no global `crypto`. A key must be unique, but is no secret.
  const words = crypto?.getRandomValues(new Uint32Array(4)) ??
    Uint32Array.from({ length: 4 }, () => Math.random() * 2 ** 32);
  return Array.from(words, (word) => word.toString(16).padStart(8, "0")).join("");
}

/** `authority` is the path of a CA file. */
export function realNetwork(authority: string | undefined): Network {
  return {
    clock: realClock,
    fetch: fetchTrusting(authority),
    random: () => Math.random(),
    newKey,
    wait: (body) => body(),
  };
}
