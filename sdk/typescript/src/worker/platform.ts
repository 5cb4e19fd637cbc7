// What a worker needs from its process. A simulation replaces it.

import { randomBytes } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { Worker as Thread } from "node:worker_threads";
import { type Clock, realClock } from "../clock.js";
import { OWN_FOLDER } from "../handler/location.js";
import type { Logger } from "../handler/log.js";
import { type Connection, Connections } from "./http.js";
import { LeaseList } from "./lease-list.js";
import { LEASE_SCRIPT } from "./lease-script.js";

export interface Platform {
  readonly clock: Clock;
  /** Not in a simulation, because the IDs of spans are random. */
  readonly mayTrace?: boolean;
  /** One that no other worker has. */
  newName(): string;
  newLeaseList(): LeaseList;
  connect(endpoint: string, authority: string | undefined): Connection;
  /** Runs a task after pending I/O and promise callbacks. */
  defer(task: () => void): void;
  /** The current handler waits for this response. */
  waitForCluster?<T>(response: Promise<T>): Promise<T>;
  /** The worker has registered. Returns the function to call when it has stopped. */
  serve(leases: LeaseList, log: Logger, app: { name: string; version: number }):
    () => Promise<unknown>;
}

export const realPlatform: Platform = {
  clock: realClock,
  mayTrace: true,
  newName: () => `${hostname().slice(0, 64)}.${process.pid}.${randomBytes(6).toString("hex")}`,
  newLeaseList: () => new LeaseList(),
  connect: (endpoint, authority) => new Connections(endpoint, authority),
  defer: (task) => void setImmediate(task),
  serve({ memory }, log, { name, version }) {
    const readyFile = process.env.TROUPE_READY_FILE;
    if (readyFile) {
      const draft = `${readyFile}.${this.newName()}`; // No reader sees it empty.
      writeFileSync(draft, JSON.stringify({ app: name, version }));
      renameSync(draft, readyFile);
    }
    const findsLine = process.env.TROUPE_BLOCKING_LINE === "1";
    const workerData = { memory, ownFolder: OWN_FOLDER, findsLine };
    const thread = new Thread(LEASE_SCRIPT, { eval: true, workerData, execArgv: [] });
    thread.on("error", (error: Error) => log.warn(
      `troupe: a handler that blocks for a second may run twice: ${error.message}`));
    return () => thread.terminate();
  },
};
