// The app in virtual time, with generated calls and faults.

import assert from "node:assert/strict";
import { test } from "node:test";
import { explore, Simulation } from "troupe/testing";
import { app, MONTH_MS } from "../src/app.js";
import { Board, FREE_CARDS, Subscription, User } from "../src/types.js";

const options = { seeds: 20, horizonMs: 2 * MONTH_MS, directory: "build" };

test("sharing keeps boards and users consistent", () => explore("sharing", app, async (t) => {
  const guests = ["bo", "cy"];
  await t.client.ref(Board, "ann").call("addCard", { title: "first" });
  t.mayCall(Board, ["ann"], "addCard", { title: "another" });
  t.mayCall(Board, ["ann"], "share", () => ({ user: t.pick(guests) }));
  t.mayCall(Board, ["ann"], "unshare", () => ({ user: t.pick(guests) }));
  t.mayCall(Board, ["ann"], "editCard", () => ({ id: 1, changes: { assignee: t.pick(guests) } }));
  t.always(Board, "within the free plan", (board) => board.cards.length <= FREE_CARDS);
  t.always(Board, "only members have cards", (board) =>
    board.cards.every(({ assignee }) => assignee === null || board.guests.includes(assignee)));
  await t.run();
  const board = await t.state(Board, "ann");
  for (const user of guests) {
    const { boards } = await t.state(User, user);
    t.check("listed if shared", boards.includes("ann") === board.guests.includes(user), user);
  }
}, options));

test("every charge pays for one month", () => explore("billing", app, async (t) => {
  const charges = new Set<string>();
  t.stub("charge", async ({ key }) => {
    charges.add(key);
    await t.sleep(2000); // Virtual time, in which a cancellation may arrive.
  });
  t.mayFail("charge");
  t.mayCall(Board, ["ann"], "subscribe", { cents: 900 });
  t.mayCall(Subscription, ["ann/1", "ann/2"], "cancel");
  await t.run();
  const { billing, monthsPaid } = await t.state(Board, "ann");
  t.check("a month for each charge", monthsPaid === charges.size);
  const runs = [...(await t.actors(Subscription)).values()];
  const running = runs.filter(({ phase }) => phase === "running").length;
  t.check("one run while billing is on", running === (billing === "off" ? 0 : 1));
}, options));

test("a subscription renews, and its last month outlasts a cancellation", async (t) => {
  const sim = await Simulation.start(app);
  t.after(() => sim.close());
  sim.stub("charge", () => {});
  const board = sim.client.ref(Board, "ann");
  await board.call("subscribe", { cents: 900 });
  await sim.advance(2.5 * MONTH_MS);
  const run = sim.client.workflow(Subscription, "ann/1");
  await run.cancel();
  await assert.rejects(run.result(), /the run was cancelled/);
  for (let i = 0; i <= FREE_CARDS; i++) await board.call("addCard", { title: "paid" });
  await sim.advance(MONTH_MS);
  await assert.rejects(board.call("addCard", { title: "unpaid" }), { code: "refused" });
  assert.equal((await board.call("show")).monthsPaid, 3);
});
