// The cache of rows, against a model of a node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Page, Turn } from "#lib/handler/protocol.js";
import { CachedReader, RowCache } from "#lib/handler/row-cache.js";

type Read = Record<"do" | "type" | "key" | "table" | "stamp", string> &
  { row?: number; since?: string };

const KEYS = [0, 1, 2, 3];
/** By stamp and key. The string is too large for the cache. */
const STATES: unknown[][] =
  [[1, -0, null], [1, undefined, 2n ** 60n], [2, "x".repeat(200_000), null, 3], [undefined, -0]];

/** Each actor and table adds its name to the values. */
function respond({ type, key, table, stamp, row, since }: Read): Page {
  const [rows, known = rows] = [STATES[Number(stamp)]!, STATES[Number(since)]];
  const keys = row === undefined
    ? KEYS : [row, ...KEYS.filter((one) => one !== row && rows[one] !== known[one])];
  const found = keys.filter((one) => since || rows[one] !== undefined).map((one) =>
    (rows[one] === undefined ? [one] : [one, { parts: [type, key, table, rows[one]] }]));
  return { count: 0, rows: found as Page["rows"], more: false };
}

async function checkTurns(cache: RowCache, listsChanges: boolean): Promise<void> {
  let seed = 1;
  const below = (count: number) => (seed = (seed * 48_271) % 2_147_483_647) % count;
  const name = () => (below(4) ? "a" : "b");
  const verbs = new Set<string>();
  const send = async (request: string): Promise<Page> => {
    for (let pauses = below(9); pauses > 0; pauses--) await Promise.resolve();
    const [read, fault] = [JSON.parse(request) as Read, below(12)];
    const page = respond(read);
    verbs.add(read.do);
    if (fault === 0) throw new Error("stale");
    return fault === 1 && read.since ? { ...page, rows: page.rows.slice(0, 1), more: true } : page;
  };
  const runTurn = async (): Promise<void> => {
    const turn = { type: name(), key: name(), stamp: `${below(4)}`, lists_changes: listsChanges };
    const items = [{ kind: below(2) ? "call" : "query" }];
    const reader = new CachedReader(cache, { ...turn, items } as Turn, send);
    for (let reads = 0; reads < 5; reads++) {
      const [table, row] = [name(), below(6) ? below(4) : undefined];
      const value = row === undefined
        ? (await reader.page(table, { do: "scan" })).rows[0]?.[1] : await reader.value(table, row);
      assert.deepEqual(value, respond({ ...turn, do: "", table, row }).rows[0]?.[1]);
      (value as { parts: unknown[] } | undefined)?.parts.push("changed by a handler");
    }
  };
  await Promise.all([1, 2, 3].map(async () => {
    for (let turns = 0; turns < 200; turns++) {
      await runTurn().catch((error: Error) => assert.equal(error.message, "stale"));
    }
  }));
  assert.equal(verbs.has("changes"), listsChanges);
}

test("concurrent turns each read the rows of their stamp", async () => {
  await checkTurns(new RowCache(), true);
  await checkTurns(new RowCache(10_000), true);
  await checkTurns(new RowCache(), false);
});

test("a turn needs one request after a change, and otherwise none", async () => {
  const [cache, verbs] = [new RowCache(), [] as string[]];
  const readerAt = (stamp: string, kind = "call") =>
    new CachedReader(cache, { stamp, lists_changes: true, items: [{ kind }] } as Turn, (text) => {
      const read = JSON.parse(text) as Read;
      const page = respond(read);
      verbs.push(read.do);
      return Promise.resolve(page);
    });
  const verbsOf = async (reader: CachedReader) => {
    for (const key of KEYS) await reader.value("t", key);
    await reader.page("t", { do: "scan" });
    return verbs.splice(0).join();
  };
  const slow = readerAt("0", "query");
  assert.equal(await verbsOf(slow), "get,get,get,get,scan");
  await assert.rejects(verbsOf(readerAt("9"))); // A request that fails must not block the next.
  assert.equal(await verbsOf(readerAt("1")), "changes,scan");
  assert.equal(await verbsOf(slow), "get,get,get,get");
  const commands = readerAt("1");
  assert.equal(await verbsOf(commands), "");
  assert.equal(await verbsOf(readerAt("0", "query")), "changes"); // It takes the view back.
  assert.equal(await verbsOf(commands), "changes");
});

test("a cached key does not keep the text that it was cut from", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const turn = { stamp: "1", items: [{ kind: "call" }] } as Turn;
  const reader = new CachedReader(new RowCache(), turn, () =>
    Promise.resolve({ count: 0, rows: [], more: false }));
  collect();
  const before = process.memoryUsage().heapUsed;
  for (let texts = 0; texts < 64; texts++) {
    await reader.value("t", String(texts).padEnd(1 << 19, "x").slice(0, 20));
  }
  collect();
  assert.ok(process.memoryUsage().heapUsed - before < 8 << 20);
  await reader.value("t", "a"); // Keeps the cache alive until here.
});

test("the cache is bounded, and keeps what is used", () => {
  const [cache, row] = [new RowCache(), "x".repeat(1 << 16)];
  const keys = Array.from({ length: 1000 }, (_, key) => String(key));
  for (const key of keys) {
    cache.set(key, row);
    assert.ok(cache.get("0"));
  }
  const kept = keys.reverse().filter((key) => cache.get(key)).length;
  assert.ok(kept > 100 && kept < 256, String(kept));
});
