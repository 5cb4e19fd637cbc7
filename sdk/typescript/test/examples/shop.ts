// Orders reserve items from a stock, and mail a confirmation.

import { actor, App, Reject } from "troupe";
import type { Trial } from "troupe/testing";
import * as z from "zod";

const amount = z.object({ count: z.int().min(1) });

export const Stock = actor("Stock", {
  state: z.object({ free: z.int().default(5) }),
  internal: { take: { params: amount, result: z.int() }, giveBack: { params: amount } },
});

export const Order = actor("Order", {
  state: z.object({
    phase: z.enum(["new", "placed", "reserved", "failed", "cancelled"]), count: z.int(),
  }),
  api: { place: { params: amount }, cancel: {} },
  responses: { taken: z.int() },
});

/** The orders of the mail service's messages, by their idempotency keys. */
const mails = new Map<string, string>();

export const app = new App("shop", { shards: 2 });

app.actor(Stock, {
  take(c, { count }) {
    if (count > c.state.free) throw new Reject("sold out");
    return (c.state.free -= count);
  },
  giveBack: (c, { count }) => void (c.state.free += count),
});

app.actor(Order, {
  place(c, { count }) {
    if (c.state.phase !== "new") throw new Reject("already placed");
    c.state = { phase: "placed", count };
    c.request(Stock, "nut", "take", { count }, { respondTo: "taken" });
  },
  taken(c, { ok }) {
    if (c.state.phase === "cancelled") {
      if (ok) c.send(Stock, "nut", "giveBack", { count: c.state.count });
      return;
    }
    c.state.phase = ok ? "reserved" : "failed";
    if (ok) mails.set(c.idempotencyKey, c.key);
  },
  cancel(c) {
    if (c.state.phase === "reserved") c.send(Stock, "nut", "giveBack", { count: c.state.count });
    if (c.state.phase !== "new") c.state.phase = "cancelled";
  },
});

export async function trial(t: Trial): Promise<void> {
  const keys = ["o1", "o2", "o3"];
  mails.clear();
  t.mayCall(Order, keys, "place", () => ({ count: t.number(1, 4) }));
  t.mayCall(Order, keys, "cancel");
  t.always(Stock, "never negative", ({ free }) => free >= 0);
  await t.run();
  const reserved = [...(await t.actors(Order)).values()].filter((one) => one.phase === "reserved");
  const { free } = await t.state(Stock, "nut");
  t.check("nuts add up", reserved.reduce((sum, { count }) => sum + count, free) === 5);
  t.check("one mail for each order", new Set(mails.values()).size === mails.size);
}
