// Real requests with a virtual clock, so that no attempt times out on a slow machine.

import type { TestContext } from "node:test";
import { Client, type ClientOptions } from "troupe/client";
import type { Fetch } from "#lib/authority.js";
import { type Channel, type Network, realNetwork } from "#lib/client/network.js";
import type { Clock } from "#lib/clock.js";

const real = realNetwork(undefined);

/** Time stands still during a request, and otherwise jumps to the next timer. */
export class VirtualNetwork implements Network {
  nowMs = 0;
  readonly #timers = new Set<{ dueMs: number; task: () => void }>();
  #busy = 0;

  /** Time ends with the test, so that the retries of a failed one do not keep the process alive. */
  constructor(t: TestContext) {
    t.after(() => void this.#busy++);
  }

  readonly clock: Clock = {
    now: () => this.nowMs,
    after: (ms, task) => {
      const timer = { dueMs: this.nowMs + ms, task };
      this.#timers.add(timer);
      setImmediate(this.#jump);
      return () => void this.#timers.delete(timer);
    },
  };

  readonly fetch: Fetch = async (url, options) => {
    this.#busy++;
    try {
      const response = await real.fetch(url, options);
      const text = await response.text();
      return Object.assign(response, { text: () => Promise.resolve(text) });
    } finally {
      this.#busy--;
      setImmediate(this.#jump);
    }
  };

  readonly #channel: Channel = {
    soon: (task) => {
      this.#busy++;
      real.channel().soon(() => {
        task();
        this.#busy--;
        setImmediate(this.#jump);
      });
    },
    after: (ms, task) => this.clock.after(ms, task),
    stream: (...args) => {
      this.#busy++;
      return real.channel().stream(...args).finally(() => {
        this.#busy--;
        setImmediate(this.#jump);
      });
    },
  };

  readonly channel = () => this.#channel;
  readonly follow: Network["follow"] = (outcome) => outcome;
  readonly timeOfDay = () => this.nowMs;
  readonly random = () => real.random();
  readonly newKey = () => real.newKey();
  readonly wait: Network["wait"] = (body) => body();

  readonly #jump = (): void => {
    const [timer] = [...this.#timers].sort((a, b) => a.dueMs - b.dueMs);
    if (!timer || this.#busy > 0) return;
    this.#timers.delete(timer);
    this.nowMs = Math.max(this.nowMs, timer.dueMs);
    timer.task();
    setImmediate(this.#jump);
  };
}

export function clientOf(t: TestContext, options: ClientOptions): Client {
  return new Client("a", options, new VirtualNetwork(t));
}
