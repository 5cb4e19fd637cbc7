// A booking holds a seat for a limited time, and buys it once it is paid.

import { actor, App, Reject, StepTimeout, workflow } from "troupe";
import type { Trial } from "troupe/testing";
import * as z from "zod";

const MINUTE_MS = 60_000;
const claim = { params: z.object({ guest: z.string() }) };

export const Seat = actor("Seat", {
  state: z.object({ guest: z.string(), isSold: z.boolean() }),
  internal: { hold: claim, sell: claim, release: claim, expire: {} },
});

export const Booking = workflow("Booking", { signals: { paid: z.object({}) } });

export const app = new App("theatre");

app.actor(Seat, {
  hold(c, { guest }) {
    if (c.state.guest) throw new Reject(`held by ${c.state.guest}`);
    c.state.guest = guest;
    c.setTimer("expiry", { afterMs: 10 * MINUTE_MS }, "expire");
  },
  sell(c, { guest }) {
    if (c.state.guest !== guest) throw new Reject("the hold has expired");
    c.state.isSold = true;
    c.cancelTimer("expiry");
  },
  release(c, { guest }) {
    if (c.state.guest === guest) c.destroy();
  },
  expire: (c) => c.destroy(),
});

app.workflow(Booking, async (w) => {
  const guest = w.key;
  await w.call(Seat, "a1", "hold", { guest }).undo(Seat, "a1", "release", { guest });
  try {
    await w.signal("paid").within(15 * MINUTE_MS);
  } catch (error) {
    throw error instanceof StepTimeout ? new Reject("not paid") : error;
  }
  await w.call(Seat, "a1", "sell", { guest });
});

export async function trial(t: Trial): Promise<void> {
  const guests = ["ann", "bo"];
  for (const name of ["start", "paid", "cancel"] as const) t.mayCall(Booking, guests, name);
  await t.run();
  const { guest: holder, isSold } = await t.state(Seat, "a1");
  for (const guest of guests) {
    const { phase } = await t.client.workflow(Booking, guest).status();
    t.check("a ticket is a seat", (phase === "completed") === (isSold && holder === guest), guest);
  }
}
