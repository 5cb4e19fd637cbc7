// Types that take their shard from a part of the key.

import assert from "node:assert/strict";
import { test } from "node:test";
import { actor, App, workflow } from "troupe";
import { Simulation } from "troupe/testing";
import * as z from "zod";
import { registrationOf } from "#lib/worker/registration.js";

const Item = actor("Item", {
  state: z.object({ count: z.int() }),
  api: { add: { result: z.int() } },
  shardSeparator: "→",
});
const Order = workflow("Order", {
  input: z.object({ depth: z.int() }),
  result: z.int(),
  shardSeparator: "→",
});

test("only a valid, declared separator is registered", () => {
  const types = [Item, Order, actor("Plain", {})].map((type) => ({ type }));
  const { schema } = registrationOf(types as never, {});
  const { actors } = JSON.parse(schema) as { actors: Record<string, { shard_separator?: string }> };
  const separators = Object.values(actors).map((type) => type.shard_separator);
  assert.deepEqual(separators, ["→", "→", undefined]);
  for (const shardSeparator of ["", "\n", "→".repeat(6), "\ud800", null as never]) {
    assert.throws(() => actor("Other", { shardSeparator }), /shardSeparator/);
    assert.throws(() => workflow("Other", { shardSeparator }), /shardSeparator/);
  }
});

test("clients, children and calls reach the same actors", async (t) => {
  const app = new App("orders", { shards: 8 })
    .actor(Item, { add: (c) => ++c.state.count })
    .workflow(Order, async (w, { depth }) => depth === 0
      ? await w.call(Item, `${w.key.split("→")[0]}→item`, "add")
      : await w.child(Order, `${w.key}→${w.random()}`, { depth: depth - 1 }));
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  for (let number = 0; number < 8; number++) {
    assert.equal(await sim.client.ref(Item, `o${number}→item`).call("add"), 1);
    const run = sim.client.workflow(Order, `o${number}`);
    await run.start({ depth: 2 });
    assert.equal(await run.result(), 2);
  }
});
