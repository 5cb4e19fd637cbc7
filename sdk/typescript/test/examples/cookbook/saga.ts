// An order that takes stock and then credit, and returns the stock if the credit is missing.

import { actor, App, Reject, workflow } from "troupe";
import * as z from "zod";

export const app = new App("orders", { shards: 4 });

const change = { params: z.object({ amount: z.int().min(0) }) };
export const Balance = actor("Balance", {
  state: z.object({ left: z.int() }),
  api: { add: change },
  internal: { take: change },
});
export const Order = workflow("Order", {
  input: z.object({ item: z.string(), buyer: z.string(), price: z.int().min(0) }),
});

app.actor(Balance, {
  add(c, { amount }) {
    c.state.left += amount;
  },
  take(c, { amount }) {
    if (amount > c.state.left) throw new Reject("not enough");
    c.state.left -= amount;
  },
});
app.workflow(Order, async (w, { item, buyer, price }) => {
  const take = (key: string, amount: number) =>
    w.call(Balance, key, "take", { amount }).undo(Balance, key, "add", { amount });
  await take(`stock:${item}`, 1);
  await take(`credit:${buyer}`, price);
});
