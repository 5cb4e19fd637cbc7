// Examples of `child`, `restart` and `shielded`; see docs/concepts/workflows.md.

import { App, workflow } from "troupe";
import * as z from "zod";

export const app = new App("patterns");

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

// Your clients of a carrier, a payment service and a bank.
const missing = (): Promise<never> => Promise.reject(new Error("not implemented"));
const ship: (item: string) => Promise<string> = missing;
const recall: (item: string) => Promise<void> = missing;
const bill: (month: number) => Promise<void> = missing;
const post: (account: string, cents: number) => Promise<void> = missing;

export const Parcel = workflow("Parcel", {
  input: z.object({ item: z.string() }),
  result: z.string(),
});
export const Order = workflow("Order", {
  input: z.object({ items: z.array(z.string()) }),
  result: z.array(z.string()),
});

app.workflow(Parcel, async (w, { item }) => {
  const tracking = await w.step("ship", ship, item).undo(recall, item);
  await w.sleep(2 * DAY_MS); // in transit
  return tracking;
});

app.workflow(Order, async (w, { items }) => {
  const children = items.map((item, n) => w.child(Parcel, `${w.key}-${n}`, { item }));
  return Promise.all(children);
});

export const Subscription = workflow("Subscription", { input: z.object({ month: z.int() }) });

app.workflow(Subscription, async (w, { month }) => {
  for (;;) {
    await w.step("bill", bill, month);
    await w.sleep(30 * DAY_MS);
    month += 1;
    if (month % 12 === 0 || w.shouldRestart) return w.restart({ month });
  }
});

export const Transfer = workflow("Transfer", {
  input: z.object({ payer: z.string(), payee: z.string(), cents: z.int() }),
  result: z.string(),
});

app.workflow(Transfer, async (w, { payer, payee, cents }) => {
  await w.sleep(HOUR_MS); // The payer can still cancel.
  await w.shielded(async () => {
    await w.step("debit", post, payer, -cents).undo(post, payer, cents);
    await w.sleep(DAY_MS); // clearing
    await w.step("credit", post, payee, cents);
  });
  return "transferred";
});
