// A trip reserves a flight and a hotel, waits for an approval, and charges a card.

import { App, attempt, Reject, StepTimeout, workflow } from "troupe";
import type { Trial } from "troupe/testing";
import * as z from "zod";

export const Trip = workflow("Trip", {
  input: z.object({ guest: z.string(), cents: z.int() }),
  signals: { approve: z.object({ ok: z.boolean() }) },
  result: z.string(),
});

/** An external service, which ignores a key that it has seen or undone. */
export const agency = {
  held: new Map<string, string>(),
  seen: new Set<string>(),
  hold(key: string, what: string): void {
    if (!this.seen.has(key)) this.held.set(key, what);
    this.seen.add(key);
  },
  release(key: string): void {
    this.seen.add(key);
    this.held.delete(key);
  },
};

const hold = (what: string) => agency.hold(attempt().key, what);
const release = () => agency.release(attempt().undoneKey);

export const app = new App("trips");

app.workflow(Trip, async (w) => {
  const flight = w.step("flight", hold, `${w.key} flight`);
  const hotel = w.step("hotel", hold, `${w.key} hotel`);
  await Promise.all([flight.undo(release), hotel.undo(release)]);
  try {
    const answer = await w.signal("approve").within(48 * 3_600_000);
    if (!answer.ok) throw new Reject("not approved");
  } catch (error) {
    throw error instanceof StepTimeout ? new Reject("not approved") : error;
  }
  await w.step("charge", hold, `${w.key} charge`).undo(release);
  await w.step("mail", () => undefined);
  return "booked";
});

export async function trial(t: Trial): Promise<void> {
  const keys = ["t1", "t2"];
  agency.held.clear();
  agency.seen.clear();
  t.mayCall(Trip, keys, "start", { guest: "Ann", cents: 500 });
  t.mayCall(Trip, keys, "approve", () => ({ ok: t.number(0, 3) > 0 }));
  t.mayCall(Trip, keys, "cancel");
  for (const step of ["flight", "hotel", "charge"]) t.mayFail(step);
  await t.run();
  for (const key of keys) {
    const { phase } = await t.client.workflow(Trip, key).status();
    const held = [...agency.held.values()].filter((what) => what.startsWith(key));
    t.check("all or nothing", held.length === (phase === "completed" ? 3 : 0), held.join());
  }
}
