// An invoice that charges a card once, although the request may be sent repeatedly.

import { App, attempt, workflow } from "troupe";
import * as z from "zod";

export const app = new App("billing");

/** Your client of the payment service. */
export const gateway: {
  /** Returns whether the charge was approved, and throws if there is no response. */
  charge(invoice: string, cents: number, idempotencyKey: string): Promise<boolean>;
} = { charge: () => Promise.reject(new Error("not implemented")) };

export const Invoice = workflow("Invoice", {
  input: z.object({ cents: z.int() }),
  result: z.string(),
});

const charge = (invoice: string, cents: number) => gateway.charge(invoice, cents, attempt().key);

app.workflow(Invoice, async (w, { cents }) => {
  const approved = await w.step("charge", charge, w.key, cents);
  return approved ? "paid" : "declined";
});
