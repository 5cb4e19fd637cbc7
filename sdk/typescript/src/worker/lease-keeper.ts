// Keeps a worker's leases while a handler blocks the event loop. A thread renews them, from a list
// in shared memory, whenever the event loop has stopped doing so. Sharing the list wakes no thread,
// so it costs almost nothing.

import { isMainThread, Worker, workerData } from "node:worker_threads";
import { Connections } from "./http.js";

export const RENEW_MS = 250;
const BYTES_MAX = 4 * 1024 * 1024;
const IDS_MAX = 16_000;
// The words before the text. REVISION is odd while the text is being replaced.
const [REVISION, LENGTH, TICKS] = [0, 1, 2];
const HEADER_BYTES = 12;

/** The first line of the text. Each further line is the ID of a turn. */
export interface Destination {
  endpoint: string;
  path: string;
  token: string;
  worker: string;
  registration: string;
}

export class LeaseKeeper {
  readonly #memory = new SharedArrayBuffer(HEADER_BYTES + BYTES_MAX);
  readonly #words = new Int32Array(this.#memory, 0, 3);
  readonly #text = Buffer.from(this.#memory, HEADER_BYTES);
  readonly #thread: Worker;
  #count = 0;

  constructor(onError: (error: Error) => void) {
    const data = { troupeLeases: this.#memory };
    this.#thread = new Worker(new URL(import.meta.url), { workerData: data, execArgv: [] });
    this.#thread.on("error", onError).unref();
  }

  /** Replaces the list, and shows that the event loop is alive. */
  replace(destination: Destination, ids: string[]): void {
    Atomics.add(this.#words, REVISION, 1);
    const length = this.#text.write([JSON.stringify(destination), ...ids].join("\n"));
    Atomics.store(this.#words, LENGTH, length);
    Atomics.add(this.#words, REVISION, 1);
    Atomics.add(this.#words, TICKS, 1);
    this.#count = ids.length;
  }

  /** Returns false if the list is full, and must be replaced. */
  append(ids: string[]): boolean {
    const length = Atomics.load(this.#words, LENGTH);
    const text = `\n${ids.join("\n")}`;
    this.#count += ids.length;
    if (length === 0 || this.#count > IDS_MAX || length + text.length > BYTES_MAX) return false;
    Atomics.store(this.#words, LENGTH, length + this.#text.write(text, length, "latin1"));
    return true;
  }

  async close(): Promise<void> {
    await this.#thread.terminate();
  }
}

function keepLeases(memory: SharedArrayBuffer): void {
  const words = new Int32Array(memory, 0, 3);
  let connections: Connections | undefined;
  let ticks = 0;
  setInterval(() => {
    const before = ticks;
    ticks = Atomics.load(words, TICKS);
    const revision = Atomics.load(words, REVISION);
    if (ticks !== before || revision % 2 !== 0) return;
    const text = Buffer.from(memory, HEADER_BYTES, Atomics.load(words, LENGTH)).toString();
    const [first = "", ...running] = text.split("\n");
    if (Atomics.load(words, REVISION) !== revision || running.length === 0) return;
    const { endpoint, path, token, worker, registration } = JSON.parse(first) as Destination;
    if (connections?.endpoint !== endpoint) {
      connections?.close();
      connections = new Connections(endpoint);
    }
    const body = JSON.stringify({ worker, registration, running });
    // If this fails, the turns go to another worker.
    connections.send("POST", path, token, body, 2 * RENEW_MS).catch(() => undefined);
  }, RENEW_MS);
}

const shared = (workerData as { troupeLeases?: SharedArrayBuffer } | null)?.troupeLeases;
if (!isMainThread && shared) keepLeases(shared);
