// A price list that is too large for an actor's fields, and is read and changed in pages.

import { actor, App } from "troupe";
import * as z from "zod";

export const app = new App("prices");

const PAGE_ROWS = 100;

const item = z.string();
const cents = z.int();
const after = item.optional();
export const PriceList = actor("PriceList", {
  tables: { prices: { value: cents } },
  api: {
    setPrice: { params: z.object({ item, cents }) },
    raiseAll: { params: z.object({ cents, after }) },
  },
  queries: {
    getPrice: { params: z.object({ item }), result: cents.optional() },
    browse: { params: z.object({ after }), result: z.array(z.tuple([item, cents])) },
  },
});

app.actor(PriceList, {
  setPrice: (c, { item, cents }) => c.tables.prices.put(item, cents),
  getPrice: (c, { item }) => c.tables.prices.get(item),
  browse: (c, { after }) => c.tables.prices.scan({ after, limit: PAGE_ROWS }),
  async raiseAll(c, { cents, after }) {
    const batch = await c.tables.prices.scan({ after, limit: PAGE_ROWS });
    for (const [item, price] of batch) c.tables.prices.put(item, price + cents);
    const last = batch[PAGE_ROWS - 1];
    if (last) c.send(PriceList, c.key, "raiseAll", { cents, after: last[0] });
  },
});
