// Type tests: this file only has to compile. Each expected error fails the build if it is missing.

import { actor, App, Client, workflow } from "troupe";
import * as z from "zod";

type Equal<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2
  ? true
  : false;
declare function typeOf<A>(value: A): { is<B>(...proof: Equal<A, B> extends true ? [] : [0]): B };

const Order = actor("Order", {
  state: z.object({ phase: z.enum(["open", "paid"]), cents: z.int64(), due: z.date().optional() }),
  event: z.object({ phase: z.string() }),
  indexes: ["phase"],
  api: { place: { params: z.object({ item: z.string(), count: z.int().default(1) }) } },
  internal: { expire: {} },
  queries: { total: { result: z.int64() } },
  responses: { reserved: z.boolean(), named: z.string() },
});
const Stock = actor("Stock", {
  api: { reserve: { params: z.object({ count: z.int() }), result: z.boolean() } },
});
const Trip = workflow("Trip", {
  input: z.object({ guest: z.string() }),
  result: z.string(),
  signals: { approve: z.object({ ok: z.boolean() }) },
  progress: z.int(),
});

// @ts-expect-error The index is no field.
actor("Bad", { state: z.object({ a: z.string() }), indexes: ["b"] });

const app = new App("shop");

app.actor(Order, {
  place(c, params) {
    typeOf(params).is<{ item: string; count: number }>();
    typeOf(c.state.phase).is<"open" | "paid">();
    typeOf(c.state.due).is<Date | undefined>();
    c.request(Stock, "a", "reserve", { count: 1 }, { respondTo: "reserved" });
    c.setTimer("t", { afterMs: 1 }, "expire");
    c.send(Trip, "a", "start", { guest: "Ann" });
    c.send(Trip, "a", "approve", { ok: true });
    // @ts-expect-error That handler takes a string.
    c.request(Stock, "a", "reserve", { count: 1 }, { respondTo: "named" });
    // @ts-expect-error The params are required.
    c.send(Stock, "a", "reserve");
    // @ts-expect-error Misspelled field.
    c.send(Stock, "a", "reserve", { count: 1, cuont: 1 });
    // @ts-expect-error A query is no message.
    c.send(Order, "a", "total");
    // @ts-expect-error Another event type.
    c.publish({ phase: 1 });
  },
  expire: (c) => c.destroy(),
  total(c) {
    // @ts-expect-error A query cannot write.
    c.state.cents = 1n;
    return c.state.cents;
  },
  reserved(_, response) {
    if (response.ok) typeOf(response.value).is<boolean>();
    else typeOf(response.error.code).is<string>();
  },
  named() {},
});

app.actor(Stock, {
  reserve(c, { count }) {
    c.send(Order, "a", "expire");
    return count > 0;
  },
});
// @ts-expect-error A handler is missing.
app.actor(Stock, {});
// @ts-expect-error Another result type.
app.actor(Stock, { reserve: () => "yes" });

app.workflow(Trip, async (w, input) => {
  typeOf(input).is<{ guest: string }>();
  typeOf(await w.step("a", () => Promise.resolve({ id: 1 }))).is<{ id: number }>();
  typeOf(await w.call(Stock, "a", "reserve", { count: 1 })).is<boolean>();
  typeOf(await w.signal("approve").within(1)).is<{ ok: boolean }>();
  typeOf(await w.child(Trip, "b", input)).is<string>();
  typeOf(await w.step("d", () => 1).catch(() => "none")).is<number | string>();
  typeOf(await w.shielded(() => w.sleep(1))).is<null>();
  w.call(Stock, "a", "reserve", { count: 1 }).undo(Stock, "a", "reserve", { count: -1 });
  // @ts-expect-error The params of an undo call are required too.
  w.step("e", () => 1).undo(Stock, "a", "reserve");
  const reserve = (guest: string, nights = 1) => Promise.resolve({ guest, nights });
  typeOf((await w.step("f", reserve, "Ann", 2).undo(reserve, "Ann")).nights).is<number>();
  typeOf(await w.options({ result: z.date() }).step("g", () => new Date())).is<Date>();
  typeOf(await w.options({ rejects: [RangeError] }).step("h", () => {}).within(1)).is<null>();
  // @ts-expect-error Another argument type.
  w.step("i", reserve, 2);
  // @ts-expect-error An argument is missing.
  w.step("j", reserve, "Ann").cleanup(reserve);
  const child = w.child(Trip, "c", input);
  typeOf(await child.cleanup(reserve, "Ann").within(1)).is<string>();
  // @ts-expect-error An ordinary function does not get the attempt.
  child.cleanup(({ key }: { key: string }) => key);
  const first = await w.race({ answer: w.signal("approve"), room: w.step("k", reserve, "Ann") });
  if (first.name === "answer") typeOf(first.value).is<{ ok: boolean }>();
  typeOf(await w.call(Order, "a", "total")).is<bigint>();
  typeOf(await w.workflow(Trip, "b").result()).is<string>();
  await w.call(Trip, "b", "approve", { ok: true });
  // @ts-expect-error Another progress type.
  w.setProgress("half");
  // @ts-expect-error No such signal.
  w.signal("deny");
  return w.restart(input);
});

const client = new Client("shop");
const order = client.ref(Order, "a");
typeOf(await order.call("total")).is<bigint>();
typeOf(await order.call("place", { item: "nut" }, { idempotencyKey: "k" })).is<null>();
typeOf(await order.waitUntil("total", (cents) => cents > 0n)).is<bigint>();
for await (const { value } of order.watch()) typeOf(value).is<{ phase: string }>();
// @ts-expect-error Clients cannot send internal messages.
await order.call("expire");
client.keys(Order, { where: { phase: "paid" } });
client.keys(Trip, { where: { phase: "stuck" } });
// @ts-expect-error The field has no index.
client.keys(Order, { where: { cents: 1n } });
const trip = client.workflow(Trip, "a");
typeOf(await trip.result()).is<string>();
typeOf((await trip.status()).result).is<string | null>();
typeOf((await trip.status()).progress).is<number | null>();
typeOf((await trip.call("steps", { limit: 5 })).next).is<number | null>();
// @ts-expect-error Another input type.
await trip.start({ guest: 1 });
