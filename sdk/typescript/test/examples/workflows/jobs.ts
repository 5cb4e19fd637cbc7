// The order, the subscription and the batch job of docs/concepts/workflows.md.

import { App, attempt, Reject, StepFailed, StepTimeout, workflow } from "troupe";
import * as z from "zod";

interface Keys { idempotencyKey: string; cancels?: string | undefined }

/** Your client of the services. */
export const services: { post: (request: string, keys: Keys) => Promise<string> } = {
  post: () => Promise.reject(new Error("not implemented")),
};

const post = (request: string, keys: Keys): Promise<string> => services.post(request, keys);
const send = (request: string): Promise<string> => post(request, { idempotencyKey: attempt().key });
const ship = (customer: string, to: string): Promise<string> => send(`ship ${customer} ${to}`);
const mail = (customer: string, text: string): Promise<string> => send(`mail ${customer} ${text}`);
const extend = (customer: string): Promise<string> => send(`extend ${customer}`);

export const app = new App("shop");
const DAY_MS = 86_400_000;

async function charge(customer: string, cents: number): Promise<void> {
  const response = await post(`charge ${customer} ${cents}`, { idempotencyKey: attempt().key });
  if (response === "declined") throw new Reject("the card was declined");
}

async function refund(customer: string): Promise<void> {
  await post(`refund ${customer}`, { idempotencyKey: attempt().key, cancels: attempt().undoneKey });
}

export const Order = workflow("Order", {
  input: z.object({ customer: z.string(), cents: z.int() }),
  signals: { confirm: z.object({ address: z.string() }) },
  result: z.string(),
});

app.workflow(Order, async (w, { customer, cents }) => {
  await w.step("charge", charge, customer, cents).undo(refund, customer);
  const confirmed = await w.signal("confirm").within(DAY_MS).catch((error: unknown) => {
    throw error instanceof StepTimeout ? new Reject("not confirmed") : error;
  });
  return w.shielded(async () => { // A parcel cannot be taken back.
    const tracking = await w.step("ship", ship, customer, confirmed.address);
    void w.step("mail", mail, customer, tracking); // Not awaited, so it cannot fail the order.
    return tracking;
  });
});

export const Subscription = workflow("Subscription", { input: z.object({ customer: z.string() }) });

app.workflow(Subscription, async (w, { customer }) => {
  while (!w.shouldRestart) {
    await w.shielded(async () => { // A month that is paid for is also granted.
      await w.step("charge", charge, customer, 900);
      await w.step("extend", extend, customer);
    });
    await w.sleep(30 * DAY_MS);
  }
  return w.restart({ customer });
});

export const Invoice = workflow("Invoice", { input: z.object({ customer: z.string() }) });
export const Billing = workflow("Billing", {
  input: z.object({ customers: z.array(z.string()) }),
  result: z.array(z.string()),
});

app.workflow(Invoice, async (w, { customer }) => {
  const limit = { name: "bank", max: 10 };
  await w.options({ limit }).step("charge", charge, customer, 900).undo(refund, customer);
  await w.step("mail", mail, customer, "invoice");
});

app.workflow(Billing, async (w, { customers }) => {
  const children = customers.map((customer) =>
    ({ customer, child: w.child(Invoice, `${w.key}-${customer}`, { customer }) }));
  const unpaid: string[] = [];
  for (const { customer, child } of children) {
    try {
      await child;
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      unpaid.push(customer);
    }
  }
  return unpaid;
});
