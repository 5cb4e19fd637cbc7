// Rows that a handler changes in place.

import assert from "node:assert/strict";
import { test } from "node:test";
import { actor, App, type Context } from "troupe";
import * as z from "zod";
import { item, Turns } from "./turns.js";

const Card = z.object({ tags: z.array(z.int()), text: z.string().default("") });
const Deck = actor("Deck", { tables: { cards: { key: "int", value: Card } }, api: { act: {} } });
type Cards = Context<typeof Deck.declaration>["tables"]["cards"];

/** Of a handler whose table has the rows 0 to 39. A read returns up to four. */
async function writesOf(act: (cards: Cards) => Promise<unknown>, text = ""): Promise<string> {
  const turns = new Turns(new App("a").actor(Deck, {
    act: async (c) => void await act(c.tables.cards),
  }));
  turns.read = (request) => {
    const { row, start = row ?? 0 } = JSON.parse(request) as { row?: number; start?: number };
    const rows = [0, 1, 2, 3].map((n): [number, unknown] => [start + n, { tags: [], text }]);
    return Promise.resolve({ rows, count: 40, more: false });
  };
  const [result] = await turns.run("Deck", "k", [item("call", "act")], { stamp: "s" });
  const actions = result?.actions as { do: string; row?: number; value?: { tags: [] } }[];
  return result?.error ??
    actions.map((one) => [one.do, one.row ?? [], one.value?.tags ?? []].flat().join(" ")).join();
}

test("only the rows that are changed in place are stored", async () => {
  assert.equal(await writesOf(async (cards) => {
    await Promise.all([5, 6].map(async (tag) => (await cards.get(0))!.tags.push(tag)));
    for (const [, card] of (await cards.scan()).slice(0, 3)) card.tags.push(7);
    cards.erase(2);
    cards.erase(9);
    const card = { tags: [1] };
    cards.put(9, card);
    assert.equal((await cards.get(9))?.text, "");
    card.tags.push(2);
  }), "erase 2,erase 9,put 9 1 2,put 0 5 6 7,put 1 7");
  assert.match(await writesOf(async (cards) => (await cards.get(0))!.tags.push(0.5)), /tags/);
});

test("a change after a put fails if the object is also another row", async () => {
  const reusing = (changes: boolean) => writesOf(async (cards) => {
    const card = { tags: [7] };
    for (const key of [0, 1]) {
      if (changes) card.tags = [key];
      cards.put(key, card);
      await cards.get(key);
    }
  });
  assert.match(await reusing(true), /cards\[0\] has changed since its put/);
  assert.equal(await reusing(false), "put 0 7,put 1 7");
});

test("a read that an erase or clear has overtaken does not restore its row", async () => {
  for (const verb of ["erase", "clear"] as const) {
    assert.match(await writesOf(async (cards) => {
      const read = cards.get(0);
      cards[verb](0);
      (await read)!.tags.push(1);
    }), /^(erase 0|clear)$/);
  }
});

test("a long scan releases its unchanged rows, and a change of one then fails", async () => {
  const changing = (index: number) => writesOf(async (cards) => {
    const first = await cards.scan();
    first[0]![1].tags.push(1);
    for (let start = 4; start < 40; start += 4) await cards.scan({ start });
    first[index]![1].tags.push(2);
  }, "x".repeat(1_000_000));
  assert.equal(await changing(0), "put 0 1 2");
  assert.match(await changing(1), /get it again/);
});
