// The script of a thread that renews the worker's leases while a handler blocks the event loop, and
// reports that. The nodes then give the worker no more turns.

import { writeSync } from "node:fs";
import { workerData } from "node:worker_threads";
import { locationIn } from "../handler/location.js";
import { Connections } from "./http.js";
import { LeaseList, partOf, RENEW_MS } from "./lease-list.js";

const REPORT_MS = 1000;

const { memory, ownFolder, findsLine } =
  workerData as { memory: SharedArrayBuffer; ownFolder?: string; findsLine: boolean };
const list = new LeaseList(memory);
let connections: Connections | undefined;
let place = "";

function renew(blockedMs: number): void {
  const held = list.read();
  if (!held || (held.ids.length === 0 && blockedMs < REPORT_MS)) return;
  const { endpoint, path, token, worker, registration } = held.destination;
  if (connections?.endpoint !== endpoint) {
    connections?.close();
    connections = undefined;
    try {
      connections = new Connections(endpoint, held.destination.authority);
    } catch {
      return; // The CA file is being replaced.
    }
  }
  const running = partOf(held.ids, blockedMs / RENEW_MS);
  const body = JSON.stringify({ worker, registration, running });
  const hints = new URLSearchParams({
    blocked_ms: String(blockedMs),
    blocked_at: place.slice(0, 200),
    blocked_turn: list.starting,
  });
  const query = blockedMs < REPORT_MS ? "" : (path.includes("?") ? "&" : "?") + hints.toString();
  // If this fails, the turns go to another worker.
  connections.send("POST", path + query, token, body, 8 * RENEW_MS).catch(() => undefined);
}

/** The inspector interrupts the main thread, and evaluates on top of its current stack. */
async function blockingLine(): Promise<string | undefined> {
  const session = new (process.getBuiltinModule("node:inspector").Session)();
  session.connectToMainThread();
  const stack = await new Promise<unknown>((resolve) => {
    session.post("Runtime.evaluate", { expression: "new Error().stack" },
      (error, reply) => resolve(error ?? reply.result.value));
  });
  session.disconnect();
  return locationIn(String(stack), ownFolder);
}

async function report(): Promise<void> {
  const line = findsLine ? await blockingLine().catch(() => undefined) : undefined;
  const advice = findsLine ? "" : "; to see the line, set TROUPE_BLOCKING_LINE=1";
  place = line ?? "";
  // The logger and `console` need the main thread, which may never return.
  writeSync(2, `troupe: the event loop has been blocked for a second${line ? ` (${line})` : ""}, ` +
    `so all actors of this worker wait; use async functions or a worker thread${advice}\n`);
}

let seen = 0;
let blockedMs = 0;
setInterval(() => {
  list.tick();
  blockedMs = list.revision === seen ? blockedMs + RENEW_MS : 0;
  seen = list.revision;
  if (blockedMs > 0) renew(blockedMs);
  else place = "";
  if (blockedMs === REPORT_MS) report().catch(() => undefined);
}, RENEW_MS);
