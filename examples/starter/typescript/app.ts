// A small shop. The declarations give the types of the handlers, and of every call to them.
import { actor, App, attempt, Reject, StepTimeout, workflow } from "troupe";
import * as z from "zod";

export const HOUR_MS = 3_600_000;

export const app = new App("starter");

/** Each key, such as "tea", has its own stored state and handles one command at a time. */
export const Stock = actor("Stock", {
  state: z.object({ free: z.int() }),
  api: { add: { params: z.object({ count: z.int() }), result: z.int() } },
  internal: { take: {} }, // Workflows and actors can call it, but clients cannot.
  queries: { available: { result: z.int() } },
});

app.actor(Stock, {
  add(c, { count }) {
    if (count < 1) throw new Reject("count must be at least 1");
    c.state.free += count;
    return c.state.free;
  },
  take(c) {
    if (c.state.free === 0) throw new Reject(`${c.key} is sold out`);
    c.state.free -= 1;
  },
  available: (c) => c.state.free,
});

export const Order = workflow("Order", {
  input: z.object({ item: z.string() }),
  signals: { confirm: z.object({ address: z.string() }) },
  result: z.string(),
});

/** A step may repeat after a crash. Pass its key to a real service, which can ignore repeats. */
function ship(item: string, address: string): string {
  console.log("shipping", { item, idempotencyKey: attempt().key });
  return `shipped ${item} to ${address}`;
}

// After a crash this runs again with its steps' recorded results, so I/O belongs in a step.
app.workflow(Order, async (w, { item }) => {
  await w.call(Stock, item, "take").undo(Stock, item, "add", { count: 1 });
  try {
    const { address } = await w.signal("confirm").within(24 * HOUR_MS);
    // Shipping cannot be undone, so a cancellation must not interrupt it.
    return await w.shielded(() => w.step("ship", ship, item, address));
  } catch (error) {
    // A Reject fails the run, and the undo step above then returns the item.
    throw error instanceof StepTimeout ? new Reject("not confirmed") : error;
  }
});
