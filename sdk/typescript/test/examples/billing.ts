// A subscription charges once a month, until it is stopped or a charge is declined.

import { App, attempt, StepFailed, workflow } from "troupe";
import type { Trial } from "troupe/testing";
import * as z from "zod";

export const MONTH_MS = 30 * 86_400_000;

export const Subscription = workflow("Subscription", {
  input: z.object({ months: z.int() }),
  signals: { stop: z.object({}) },
  result: z.int(),
});

/** The customers of the bank's charges, by their idempotency keys. */
export const charges = new Map<string, string>();
const charge = (customer: string) => void charges.set(attempt().key, customer);

export const app = new App("billing", { workflowRetentionMs: 24 * MONTH_MS });

app.workflow(Subscription, async (w, { months }) => {
  let paid = 0;
  while (paid < months) {
    try {
      await w.step("charge", charge, w.key);
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      break;
    }
    paid++;
    const { name } = await w.race({ stop: w.signal("stop"), month: w.sleep(MONTH_MS) });
    if (name === "stop") break;
  }
  return paid;
});

export async function trial(t: Trial): Promise<void> {
  const customers = ["ann", "bo"];
  charges.clear();
  t.mayCall(Subscription, customers, "start", { months: 2 });
  t.mayCall(Subscription, customers, "stop");
  t.mayFail("charge");
  await t.run();
  for (const customer of customers) {
    const { result } = await t.client.workflow(Subscription, customer).status();
    const count = [...charges.values()].filter((one) => one === customer).length;
    t.check("one charge for each paid month", count === (result ?? 0), `${customer}: ${count}`);
  }
}
