// An invoice that charges a card once, although the request may be sent repeatedly.

import { App, workflow } from "troupe";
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

app.workflow(Invoice, async (w, { cents }) => {
  const approved = await w.run("charge", ({ key }) => gateway.charge(w.key, cents, key));
  return approved ? "paid" : "declined";
}, { cancellation: "stop" });
