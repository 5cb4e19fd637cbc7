// The recipes of docs/cookbook, in virtual time.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { App } from "troupe";
import { Simulation } from "troupe/testing";
import * as v1 from "../examples/cookbook/crm-v1.js";
import * as v2 from "../examples/cookbook/crm-v2.js";
import * as billing from "../examples/cookbook/external-call.js";
import * as jobs from "../examples/cookbook/job-queue.js";
import * as shop from "../examples/cookbook/large-table.js";
import * as locks from "../examples/cookbook/lease.js";
import * as market from "../examples/cookbook/live-updates.js";
import * as limits from "../examples/cookbook/rate-limiter.js";
import * as lobby from "../examples/cookbook/recurring-job.js";
import * as saga from "../examples/cookbook/saga.js";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

async function simulate(t: TestContext, app: App): Promise<Simulation> {
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  return sim;
}

async function first<T>(count: number, events: AsyncIterable<{ value: T }>): Promise<T[]> {
  const values: T[] = [];
  for await (const { value } of events) if (values.push(value) === count) break;
  return values;
}

test("a saga returns the stock if the credit is missing", async (t) => {
  const sim = await simulate(t, saga.app);
  await sim.client.ref(saga.Balance, "stock:nut").call("add", { amount: 5 });
  await sim.client.ref(saga.Balance, "credit:ann").call("add", { amount: 100 });
  const runs = ["o1", "o2"].map((key) => sim.client.workflow(saga.Order, key));
  for (const run of runs) await run.start({ item: "nut", buyer: "ann", price: 70 });
  sim.killWorker();
  await sim.killLeader();
  await sim.advance(MINUTE_MS);
  const phases = await Promise.all(runs.map(async (run) => (await run.status()).phase));
  assert.deepEqual(phases.sort(), ["completed", "failed"]);
  assert.deepEqual(await sim.state(saga.Balance, "stock:nut"), { left: 4 });
  assert.deepEqual(await sim.state(saga.Balance, "credit:ann"), { left: 30 });
});

test("every attempt of a charge has one key", async (t) => {
  const keys: string[] = [];
  t.mock.method(billing.gateway, "charge", (_: string, cents: number, key: string) =>
    keys.push(key) === 1 ? Promise.reject(new Error("timeout")) : Promise.resolve(cents < 1000));
  const sim = await simulate(t, billing.app);
  const paid = sim.client.workflow(billing.Invoice, "i1");
  await paid.start({ cents: 500 });
  await sim.killLeader();
  await paid.start({ cents: 500 });
  assert.equal(await paid.result(), "paid");
  assert.ok(keys.length > 1);
  assert.equal(new Set(keys).size, 1);
  const declined = sim.client.workflow(billing.Invoice, "i2");
  await declined.start({ cents: 5000 });
  assert.equal(await declined.result(), "declined");
  assert.equal(new Set(keys).size, 2);
});

test("a bucket stays empty after a failover, and expires when full", async (t) => {
  const sim = await simulate(t, limits.app);
  const admit = () => sim.client.ref(limits.Bucket, "ann").call("admit");
  for (let token = 0; token < 10; token++) assert.equal(await admit(), 0);
  await sim.killLeader();
  const waitMs = await admit();
  assert.ok(waitMs > 0 && waitMs <= 6000);
  await sim.advance(waitMs);
  assert.equal(await admit(), 0);
  assert.ok((await admit()) > 0);
  await sim.advance(2 * MINUTE_MS);
  assert.equal((await sim.actors(limits.Bucket)).size, 0);
});

test("a lease ends unless it is renewed", async (t) => {
  const sim = await simulate(t, locks.app);
  const lock = sim.client.ref(locks.Lock, "printer");
  const acquire = (owner: string) => lock.call("acquire", { owner, leaseMs: MINUTE_MS });
  const token = await acquire("ann");
  await lock.call("renew", { token, leaseMs: 3 * MINUTE_MS });
  await sim.killLeader();
  await sim.advance(2 * MINUTE_MS);
  await assert.rejects(acquire("bo"), /held by ann/);
  await sim.advance(2 * MINUTE_MS);
  const later = await acquire("bo");
  assert.ok(later - token >= 4 * MINUTE_MS * 1000); // no restore sets the time back
  await assert.rejects(lock.call("release", { token }), /has ended/);
  await lock.call("release", { token: later });
  assert.deepEqual(await first(4, lock.watch({ cursor: "0-0-0" })), ["ann", "", "bo", ""]);
});

test("a watcher gets the bids after its read", async (t) => {
  const sim = await simulate(t, market.app);
  const auction = sim.client.ref(market.Auction, "vase");
  await auction.call("bid", { bidder: "ann", cents: 100 });
  const { value, cursor } = await auction.read("show");
  await assert.rejects(auction.call("bid", { bidder: "bo", cents: 100 }), /too low/);
  await auction.call("bid", { bidder: "bo", cents: 200 });
  await sim.killLeader();
  assert.deepEqual(value, { bidder: "ann", cents: 100 });
  assert.deepEqual(await first(1, auction.watch({ cursor })), [{ bidder: "bo", cents: 200 }]);
});

test("version 2 keeps the address of version 1", async (t) => {
  const sim = await simulate(t, v1.app);
  await sim.client.ref(v1.Customer, "ann").call("setEmail", { address: "old" });
  await sim.startWorker(v2.app);
  await sim.advance(MINUTE_MS);
  const ann = sim.client.ref(v2.Customer, "ann");
  assert.deepEqual(await ann.call("history"), ["old"]);
  await ann.call("setEmail", { address: "new" });
  assert.deepEqual(await ann.call("history"), ["old", "new"]);
});

test("a job runs once a day", async (t) => {
  const log = t.mock.method(console, "log", () => {});
  const sim = await simulate(t, lobby.app);
  await sim.advance(DAY_MS);
  await sim.killLeader();
  await sim.advance(2 * DAY_MS);
  assert.equal(log.mock.callCount(), 3);
});

test("each price is raised once despite a failover", async (t) => {
  const sim = await simulate(t, shop.app);
  const prices = sim.client.ref(shop.PriceList, "shop");
  const all = Array.from({ length: 250 }, (_, cents) => ({ item: `i${1000 + cents}`, cents }));
  await Promise.all(all.map((price) => prices.call("setPrice", price)));
  await prices.call("raiseAll", { cents: 10 });
  sim.killWorker();
  await sim.killLeader();
  await sim.advance(MINUTE_MS);
  const pages = [undefined, "i1099", "i1199"].map((after) => prices.call("browse", { after }));
  const raised = all.map(({ item, cents }) => [item, cents + 10]);
  assert.deepEqual((await Promise.all(pages)).flat(), raised);
  assert.equal(await prices.call("getPrice", { item: "i1249" }), 259);
  assert.equal(await prices.call("getPrice", { item: "other" }), undefined);
});

test("an unfinished job returns to its position", async (t) => {
  const sim = await simulate(t, jobs.app);
  const queue = sim.client.ref(jobs.Queue, "mail");
  const claim = async () => (await queue.call("claim"))?.task;
  for (const task of "abc") await queue.call("submit", { task });
  assert.deepEqual([await claim(), await claim()], ["a", "b"]);
  await queue.call("finish", { id: 2 });
  await sim.killLeader();
  await sim.advance(6 * MINUTE_MS);
  assert.deepEqual([await claim(), await claim(), await claim()], ["a", "c", undefined]);
});
