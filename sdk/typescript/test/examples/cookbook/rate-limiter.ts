// A token bucket for each key, which needs no timer.

import { actor, App } from "troupe";
import * as z from "zod";

export const app = new App("limits");

const CAPACITY = 10;
const REFILL_MS = 6000; // of one token

export const Bucket = actor("Bucket", {
  state: z.object({ fullAt: z.date() }),
  api: { admit: { result: z.int() } },
  expiryMs: CAPACITY * REFILL_MS,
});

app.actor(Bucket, {
  admit(c) {
    const fullAt = Math.max(+c.state.fullAt, +c.now) + REFILL_MS;
    const waitMs = fullAt - +c.now - CAPACITY * REFILL_MS;
    if (waitMs > 0) return waitMs;
    c.state.fullAt = new Date(fullAt);
    return 0;
  },
});
