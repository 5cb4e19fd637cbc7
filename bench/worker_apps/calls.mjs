// calls.mjs PROJECT ADDRESS CLIENTS SECONDS: the call rate of one TypeScript client. Checks every
// result. It uses the SDK that is installed in the folder PROJECT.

import { createRequire } from "node:module";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const WARMUP_MS = 2000;
const KEYS_PER_CLIENT = 4;
const [project = "", endpoints, clients, seconds] = process.argv.slice(2);

const sdk = createRequire(resolve(project, "package.json")).resolve("troupe/client");
/** @type {typeof import("troupe/client")} */
const { actor, Client } = await import(pathToFileURL(sdk).href);
/** @type {typeof import("zod")} */
const z = await import(new URL("index.js", pathToFileURL(createRequire(sdk).resolve("zod"))).href);

const Counter = actor("counter", {
  api: { increment: { params: z.object({ by: z.int() }), result: z.int() } },
});
const client = new Client("bench", { endpoints });
let [calls, isOver] = [0, false];

/** @param {number} number @returns {Promise<void>} */
async function loop(number) {
  /** @type {Map<string, number>} */
  const totals = new Map();
  for (; !isOver; calls++) {
    const key = `${number}x${calls % KEYS_PER_CLIENT}`;
    const total = await client.ref(Counter, key).call("increment", { by: 1 });
    if (total !== (totals.get(key) ?? total - 1) + 1) {
      throw new Error(`key ${key} returned ${total} after ${totals.get(key)}`);
    }
    totals.set(key, total);
  }
}

const loops = Promise.all(Array.from({ length: Number(clients) }, (_, number) => loop(number)));
await sleep(WARMUP_MS);
const [first, beganMs, usedBefore] = [calls, performance.now(), process.cpuUsage()];
await sleep(1000 * Number(seconds));
const [measured, tookMs] = [calls - first, performance.now() - beganMs];
const { user, system } = process.cpuUsage(usedBefore);
isOver = true;
await loops;
console.log(JSON.stringify({
  requests: calls,
  per_second: 1000 * measured / tookMs,
  client_cpu_us: (user + system) / Math.max(measured, 1),
}));
