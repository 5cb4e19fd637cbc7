// Actors with tables, against simulated nodes.

import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test, type TestContext } from "node:test";
import { actor, App, Reject, retired, type Context, type Table } from "troupe";
import { explore, Simulation } from "troupe/testing";
import * as z from "zod";
import { item, Turns } from "../unit/turns.js";

/** Their order in UTF-16 differs. */
const KEYS = ["", "a", "ab", "b", "\uffff", "\u{1f600}"];
const Step = z.object({ verb: z.string(), key: z.string(), number: z.int() });
const Sheet = actor("Sheet", {
  tables: { cells: { value: z.int() } },
  api: { edit: { params: z.object({ steps: z.array(Step) }), result: z.array(z.string()) } },
});
const Ledger = actor("Ledger", {
  state: z.object({ total: z.int() }),
  tables: { balances: { key: "int", value: z.int() } },
  api: {
    deposit: { params: z.object({ from: z.int(), count: z.int().default(1) }) },
    close: {},
  },
  queries: { audit: { result: z.int() } },
});

async function simulate(t: TestContext, app: App): Promise<Simulation> {
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  return sim;
}

async function edit(table: Table<string, number>, steps: z.output<typeof Step>[], end: () => void) {
  const results: string[] = [];
  let isDestroyed = false;
  for (const { verb, key, number } of steps) {
    const [name = "", reverse] = verb.split(" ");
    if (verb === "reject") throw new Reject("no");
    isDestroyed ||= verb === "destroy";
    if (verb === "destroy") end();
    else if (verb === "put" && isDestroyed) assert.throws(() => table.put(key, number), /destroy/);
    else if (verb === "put") table.put(key, number);
    else if (verb === "erase" || verb === "clear") table[verb](key);
    else if (verb === "get" || verb === "count") results.push(String(await table[verb](key)));
    else {
      const options = { [name]: key, reverse: Boolean(reverse), limit: number || undefined };
      results.push(JSON.stringify(await table.scan(options)));
    }
  }
  return results;
}

function modelOf(rows: Map<string, number>): Table<string, number> {
  const place = (key: string) => KEYS.indexOf(key);
  return {
    put: (key, value) => void rows.set(key, value),
    erase: (key) => void rows.delete(key),
    clear: () => rows.clear(),
    get: (key) => Promise.resolve(rows.get(key)),
    count: () => Promise.resolve(rows.size),
    scan({ start = "", after, before, prefix = "", reverse, limit } = {}) {
      const found = [...rows].sort(([a], [b]) => place(a) - place(b)).filter(([key]) =>
        place(key) >= place(start) && key.startsWith(prefix) &&
        (after === undefined || place(key) > place(after)) &&
        (before === undefined || place(key) < place(before)));
      return Promise.resolve((reverse ? found.reverse() : found).slice(0, limit));
    },
  };
}

test("reads agree with a map across handlers and turns", async (t) => {
  const app = new App("sheets").actor(Sheet, {
    edit: (c, { steps }) => edit(c.tables.cells, steps, () => c.destroy()),
  });
  const sheet = (await simulate(t, app)).client.ref(Sheet, "a");
  const scans = ["start", "after", "before", "prefix"].flatMap((one) => [one, `${one} reverse`]);
  const verbs = [...Array<string>(14).fill("put"), "erase", "erase", "get", "get", "count", "count",
    "clear", "destroy", "reject", ...scans];
  let seed = 1;
  const below = (count: number) => (seed = (seed * 48_271) % 2_147_483_647) % count;
  const step = () =>
    ({ verb: verbs[below(verbs.length)]!, key: KEYS[below(6)]!, number: below(4) });
  let model = new Map<string, number>();
  for (let round = 0; round < 25; round++) {
    const calls = [1, 2, 3].map(() => Array.from({ length: 5 }, step));
    const results = await Promise.all(
      calls.map((steps) => sheet.call("edit", { steps }).catch(() => "rejected")));
    for (const [index, steps] of calls.entries()) {
      const changed = new Map(model);
      let isDestroyed = false;
      const table = modelOf(changed);
      const expected = await edit(table, steps, () => {
        isDestroyed = true;
        table.put = () => assert.fail("destroyed");
      }).catch(() => "rejected");
      assert.deepEqual(results[index], expected);
      if (expected !== "rejected") model = isDestroyed ? new Map<string, number>() : changed;
    }
  }
});

test("a query sees one state across pages, beside commands and a clear", async (t) => {
  const app = new App("ledgers", { shards: 2 }).actor(Ledger, {
    async deposit(c, { from, count }) {
      for (let key = from; key < from + count; key++) c.tables.balances.put(key, 1);
      c.state.total = await c.tables.balances.count();
    },
    close(c) {
      c.state.total = 0;
      c.tables.balances.clear();
    },
    async audit(c) {
      await sim.sleep(500);
      const rows = await c.tables.balances.scan({ reverse: true }).catch(() => undefined);
      if (!rows) return -1; // No caller may get this.
      assert.equal(rows.length, c.state.total);
      return rows[0]?.[0] ?? 0;
    },
  });
  const sim: Simulation = await simulate(t, app);
  const ledger = sim.client.ref(Ledger, "a");
  await ledger.call("deposit", { from: -100, count: 1200 });
  const before = ledger.call("audit");
  await ledger.call("deposit", { from: 1000, count: 300 });
  assert.equal(await before, 1099);
  await sim.killLeader();
  assert.equal(await ledger.call("audit"), 1299);
  // Otherwise the next audit would find its pages in the cache, and need no repeat.
  await ledger.call("deposit", { from: 1300, count: 1 });
  const repeated = ledger.call("audit");
  await ledger.call("close");
  assert.equal(await repeated, 0);
});

test("rows and fields agree under the faults of the explorer", async () => {
  const app = new App("ledgers").actor(Ledger, {
    async deposit({ state, tables: { balances } }, { from }) {
      state.total++;
      balances.put(from, (await balances.get(from) ?? 0) + 1);
    },
    close: () => undefined,
    async audit(c) {
      const rows = await c.tables.balances.scan();
      assert.equal(rows.reduce((sum, [, cents]) => sum + cents, 0), c.state.total);
      return c.state.total;
    },
  });
  await explore("ledger", app, async (t) => {
    t.mayCall(Ledger, ["a"], "deposit", () => ({ from: t.number(0, 2) }));
    t.mayCall(Ledger, ["a"], "audit");
    await t.run();
    await t.client.ref(Ledger, "a").call("audit");
  }, { seeds: 3, actions: 15, directory: tmpdir() });
});

test("a later version reads the retired fields of a row, and a put drops them", async (t) => {
  const api = { step: { result: z.string() } };
  const Old = actor("Chat", { tables: { lines: { value: z.object({ text: z.string() }) } }, api });
  const line = z.object({ text: retired(z.string()), words: z.int().default(0) });
  const New = actor("Chat", { tables: { lines: { value: line } }, api });
  const sim = await simulate(t, new App("chat").actor(Old, {
    step: (c) => (c.tables.lines.put("a", { text: "a b" }), ""),
  }));
  await sim.client.ref(Old, "a").call("step");
  await sim.startWorker(new App("chat", { version: 2 }).actor(New, {
    async step(c) {
      const row = (await c.tables.lines.get("a"))!;
      row.words ||= row.text!.split(" ").length;
      c.tables.lines.put("a", row);
      return `${row.text}:${row.words}`;
    },
  }));
  await sim.advance(60_000);
  assert.equal(await sim.client.ref(New, "a").call("step"), "a b:2");
  assert.equal(await sim.client.ref(New, "a").call("step"), ":2");
});

test("a misuse fails the handler", async () => {
  const Box = actor("Box", { tables: { rows: { value: z.int().min(0) } }, api: { act: {} } });
  type Action = (rows: Context<typeof Box.declaration>["tables"]["rows"]) => unknown;
  const cases: [Action, RegExp, "query"?][] = [
    [(rows) => void rows.count(), /has not awaited rows\.count\(\)/],
    [(rows) => {
      if (rows.get("a") !== undefined) throw new Reject("it exists");
    }, /has not awaited rows\.get\(\)/],
    [(rows) => rows.put("a", 1), /a query cannot change/, "query"],
    [(rows) => rows.put("a", -1), /Box\.tables\.rows/],
    [(rows) => rows.put("é".repeat(513), 1), /at most 1024 bytes/],
    // @ts-expect-error: the keys are strings.
    [(rows) => rows.erase(1), /must be a string/],
    [(rows) => rows.scan({ from: "a" } as object), /"from" is unknown/],
  ];
  for (const [action, text, kind] of cases) {
    const app = new App("a").actor(Box, { act: (c) => action(c.tables.rows) as undefined });
    const [result] = await new Turns(app).run("Box", "k", [item(kind ?? "call", "act")]);
    assert.match(result?.error ?? "", text);
  }
  assert.throws(() => actor("A", { tables: { rows: z.int() as never } }), /write { value/);
});
