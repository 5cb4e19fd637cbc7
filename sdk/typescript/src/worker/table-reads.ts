// Sends the reads of a worker's tables to the nodes, many in one request. The running handlers
// bound the reads that wait.

import { pause } from "../clock.js";
import { messageOf } from "../errors.js";
import type { Logger } from "../handler/log.js";
import type { ReadResult } from "../handler/protocol.js";
import { FatalError, type Link } from "./link.js";
import type { Platform } from "./platform.js";

interface PendingRead {
  readonly text: string;
  readonly resolve: (result: ReadResult) => void;
}

const READS_MAX = 64;
const CHARACTERS_MAX = 128 * 1024;
const REQUESTS_MAX = 4;
const FAILURES_MAX = 6;

export class TableReads {
  readonly #link: Link;
  readonly #platform: Platform;
  readonly #log: Logger;
  readonly #waiting: PendingRead[] = [];
  #requests = 0;
  #isClosed = false;

  constructor(link: Link, platform: Platform, log: Logger) {
    this.#link = link;
    this.#platform = platform;
    this.#log = log;
  }

  readonly read = (text: string): Promise<ReadResult> => {
    const result = new Promise<ReadResult>((resolve) => {
      if (this.#waiting.push({ text, resolve }) === 1) this.#platform.defer(() => this.#start());
    });
    return this.#platform.waitForCluster?.(result) ?? result;
  };

  close(): void {
    this.#isClosed = true;
  }

  #start(): void {
    while (this.#waiting.length > 0 && this.#requests < REQUESTS_MAX) {
      let [count, size] = [0, 0];
      for (const { text } of this.#waiting) {
        if (++count === READS_MAX || (size += text.length) > CHARACTERS_MAX) break;
      }
      const batch = this.#waiting.splice(0, count);
      this.#requests++;
      void this.#send(batch).finally(() => {
        for (const { resolve } of batch) resolve({ stale: true });
        this.#requests--;
        this.#start();
      });
    }
  }

  async #send(batch: readonly PendingRead[]): Promise<void> {
    for (let failures = 0; batch.length > 0 && !this.#isClosed;) {
      try {
        const results = await this.#link.read(failures, batch.map(({ text }) => text));
        const rest = batch.filter(({ resolve }, index) => {
          const result = results[index];
          if (!result || "again" in result) return true;
          resolve(result);
          return false;
        });
        if (rest.length === batch.length) throw new Error("no replica has them");
        batch = rest;
      } catch (error) {
        if (error instanceof FatalError && error.code === "invalid_argument") {
          for (const { resolve } of batch) resolve({ error: error.message });
          return;
        }
        if (++failures === FAILURES_MAX) {
          return this.#log.warn("troupe: handlers run again, because no node returns their " +
            `rows: ${messageOf(error)}`);
        }
        await pause(this.#platform.clock, 50 * (2 ** (failures - 1) - 1));
      }
    }
  }
}
