// The TypeScript worker of `bench/workers tables`, with the same actor as tables.py.

import { actor, App, Reject } from "troupe";
import * as z from "zod";

const Counter = actor("counter", {
  state: z.object({ total: z.int(), size: z.int() }),
  tables: { rows: { key: "int", value: z.string() } },
  api: {
    grow: { params: z.object({ count: z.int() }), result: z.int() },
    increment: { params: z.object({ by: z.int() }), result: z.int() },
  },
});

await new App("bench").actor(Counter, {
  grow({ state, tables: { rows } }, { count }) {
    for (let added = 0; added < count; added++) rows.put(state.size++, "".padStart(100));
    return rows.count();
  },
  async increment({ state, tables: { rows } }, { by }) {
    const key = ((state.total += by) * 7919) % state.size;
    if ((await rows.get(key)) === undefined) throw new Reject(`row ${key} is missing`);
    rows.put(key, String(state.total).padStart(100));
    return state.total;
  },
}).run();
