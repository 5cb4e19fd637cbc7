// The TypeScript worker of bench/workers, with the same actors as app.py.

import { setTimeout as sleep } from "node:timers/promises";
import { actor, App } from "troupe";
import * as z from "zod";

const Counter = actor("counter", {
  state: z.object({ total: z.int() }),
  api: { increment: { params: z.object({ by: z.int() }), result: z.int() } },
});

const Sleeper = actor("sleeper", {
  api: { wait: { params: z.object({ ms: z.int() }), result: z.int() } },
});

const app = new App("bench");

app.actor(Counter, {
  increment: (c, { by }) => (c.state.total += by),
});

app.actor(Sleeper, {
  async wait(c, { ms }) {
    if (c.attempt === 1) await sleep(ms);
    return c.attempt;
  },
});

await app.run();
