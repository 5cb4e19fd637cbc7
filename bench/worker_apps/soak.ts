// The TypeScript app of bench/soak, with the same worker and client as soak.py.

import { setTimeout as sleep } from "node:timers/promises";
import { actor, App, attempt, Client, workflow } from "troupe";
import * as z from "zod";

const ACCOUNTS = 50;
const Receipt = actor("Receipt", {
  tables: { lines: { key: "int", value: z.string() } },
  internal: { write: {}, discard: {} },
});
const Account = actor("Account", {
  state: z.object({ orders: z.int() }),
  event: z.string(),
  api: { pay: { params: z.object({ order: z.int(), note: z.string() }), result: z.int() } },
});
const Ship = workflow("ship", { input: z.object({ order: z.int() }), result: z.int() });

const app = new App("soak_typescript",
  { shards: 2, idempotencyKeyTtlMs: 60_000, workflowRetentionMs: 60_000 });

app.actor(Receipt, {
  write(c) {
    c.tables.lines.put(1, "paid");
    c.setTimer("discard", { afterMs: 5000 }, "discard");
  },
  discard(c) {
    c.destroy();
  },
});

app.actor(Account, {
  pay(c, { order, note }) {
    c.publish(note);
    c.send(Receipt, String(order), "write");
    return ++c.state.orders;
  },
});

function addOne(value: number): number {
  if (value % 50 === 0 && attempt().number === 1) throw new Error("a planned failure");
  return value + 1;
}

app.workflow(Ship, async (w, { order }) => {
  const packed = await w.step("pack", addOne, order);
  await w.sleep(10);
  return await w.step("send", addOne, packed);
});

async function placeOrders(rate: number, note: string): Promise<never> {
  const client = new Client("soak_typescript", { timeoutMs: 60_000 });
  for (let order = 0; ; order++) {
    const due = sleep(1000 / rate);
    const paid = await client.ref(Account, String(order % ACCOUNTS)).call("pay", { order, note });
    const run = client.workflow(Ship, String(order));
    await run.start({ order });
    const shipped = await run.result();
    if (paid !== Math.floor(order / ACCOUNTS) + 1 || shipped !== order + 2) {
      throw new Error(`order ${order} returned ${paid} and ${shipped}`);
    }
    console.log("checked");
    await due;
  }
}

const [rate, eventBytes] = process.argv.slice(2).map(Number);
await (rate ? placeOrders(rate, "x".repeat(eventBytes)) : app.run());
