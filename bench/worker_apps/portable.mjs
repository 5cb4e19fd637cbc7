// The TypeScript SDK's worker of bench/targets, with the actors and the first workflow of
// portable.py. It is JavaScript because it also runs on released SDKs, whose types differ.

import process from "node:process";
import { actor, App, Reject, workflow } from "troupe";
import * as z from "zod";

const ROWS = 500;

const app = new App("bench", { shards: Number(process.env.BENCH_SHARDS) });
const counter = {
  state: z.object({ total: z.int() }),
  api: { increment: { params: z.object({ by: z.int() }), result: z.int() } },
};

app.actor(actor("counter", counter), { increment: (c, { by }) => (c.state.total += by) });

if (process.env.BENCH_TABLES === "1") {
  app.actor(actor("ledger", { ...counter, tables: { rows: { key: "int", value: z.int() } } }), {
    increment: async ({ state, tables: { rows } }, { by }) => {
      const total = (state.total += by);
      if (((await rows.get(total % ROWS)) ?? 0) !== Math.max(total - ROWS, 0)) {
        throw new Reject(`call ${total} read a stale row`);
      }
      rows.put(total % ROWS, total);
      return total;
    },
  });
}

/** @param {number} value @returns {number} */
const addOne = (value) => value + 1;
const input = z.object({ value: z.int(), steps: z.int() });

app.workflow(workflow("chain", { input, result: z.int() }), async (w, { value, steps }) => {
  for (let i = 0; i < steps; i++) value = await w.step("add_one", addOne, value);
  return value;
});

await app.run();
