// For runtime.test.ts: makes commands with keys, and prints the result or error code of each.

import { actor, Client, type TroupeError } from "troupe/client";
import * as z from "zod";

const Counter = actor("Counter", { api: { add: { result: z.int() } } });
const counter = new Client("a").ref(Counter, "a");
const outcomes = [];
for (const timeoutMs of process.argv.slice(2).map(Number)) {
  outcomes.push(await counter.call("add", {}, { timeoutMs, idempotencyKey: "k" })
    .catch((error: unknown) => (error as TroupeError).code));
}
console.log(JSON.stringify(outcomes));
