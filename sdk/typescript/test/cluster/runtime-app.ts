// A worker whose workflows use what differs between JavaScript runtimes.

import { AsyncLocalStorage } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { actor, App, Reject, workflow } from "troupe";
import * as z from "zod";

const app = new App("runtime");
const tenants = new AsyncLocalStorage<string>();
const hasInspector = () => (process as { moduleLoadList?: string[] }).moduleLoadList
  ?.includes("NativeModule inspector") ?? false;

const Seat = actor("Seat", { api: { hold: {} } });
const Booking = workflow("Booking", {});
const released: string[] = [];

app.actor(Seat, { hold() {} }).workflow(Booking, async (w) => {
  await w.call(Seat, "a1", "hold").undo((seat) => released.push(seat), "a1");
  throw new Reject("sold out");
});

app.workflow(workflow("Steps", { result: z.unknown() }), (w) => tenants.run("acme", async () => {
  const early = Promise.all([w.step("decline", () => Promise.reject(new Reject("no")))]);
  const bytes = await w.step("a", () => Buffer.from(tenants.getStore() ?? "")).cleanup(() => 1);
  await w.race({ soon: w.sleep(50), late: w.sleep(60_000) });
  await w.child(Booking, "b", {}).catch(() => undefined);
  // Blocks until the test has seen the lease thread's report.
  await w.step("block", () => readFileSync(0));
  const seen = await w.step("b", () => [released[0], hasInspector()]);
  return [bytes.toString(), await early.catch(() => "caught"), ...seen];
}));

const Races = workflow("Races", { result: z.unknown(), signals: { go: z.object({ n: z.int() }) } });

app.workflow(Races, async (w) => {
  const next = async () => (await w.signal("go")).n;
  for (let round = 0; round < 2; round++) await Promise.race([next(), w.sleep(1)]);
  for (const n of [1, 2]) w.send(Races, w.key, "go", { n });
  return Promise.race([Promise.all([next(), next()]), w.sleep(30_000)]);
});

const Stopped = workflow("Stopped", {});

app.workflow(Stopped, async (w) => {
  const race = w.race([w.sleep(60_000)]);
  await w.sleep(60_000);
  await race;
}).workflow(workflow("Stopping", { result: z.unknown() }), async (w) => {
  await w.detachedChild(Stopped, "s", {});
  await w.sleep(50);
  await w.workflow(Stopped, "s").cancel();
  await w.workflow(Stopped, "s").result().catch(() => undefined);
  return (await w.workflow(Stopped, "s").status()).error;
});

await app.run();
