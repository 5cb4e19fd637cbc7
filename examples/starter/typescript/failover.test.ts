// The app on three real nodes and a worker, with free ports and temporary data.
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "troupe/testing";
import { Order, Stock } from "./app.js";

test("an order survives the loss of the leader and the worker", async (t) => {
  const cluster = await TestCluster.start();
  t.after(() => cluster.stop());
  const worker = await cluster.startWorker(new URL("worker.js", import.meta.url));
  const client = cluster.client("starter");
  const tea = client.ref(Stock, "tea");
  await tea.call("add", { count: 5 });
  const run = client.workflow(Order, "o1");
  await run.start({ item: "tea" });
  await tea.waitUntil("available", (count) => count === 4);

  await (await cluster.leader("starter")).kill();
  await worker.restart();

  await run.signal("confirm", { address: "Oslo" });
  assert.equal(await run.result(), "shipped tea to Oslo");
  assert.equal(await tea.call("available"), 4); // The new worker did not take a second item.
});
