// The app on a simulated cluster. Its time is virtual, so a test need not wait for a day.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "troupe/testing";
import { app, HOUR_MS, Order, Stock } from "./app.js";

test("an unconfirmed order returns its item after a day", async (t) => {
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  const tea = sim.client.ref(Stock, "tea");
  await tea.call("add", { count: 5 });
  const run = sim.client.workflow(Order, "o1");
  await run.start({ item: "tea" });

  await sim.advance(23 * HOUR_MS);
  assert.equal(await tea.call("available"), 4);

  await sim.advance(2 * HOUR_MS);
  assert.equal(await tea.call("available"), 5);
  await assert.rejects(run.result(), { message: "not confirmed" });
});
