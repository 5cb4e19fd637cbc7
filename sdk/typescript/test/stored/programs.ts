// Programs whose runs the SDK of 0.6.0 has recorded in runs.json. They run on both SDKs.

import { actor, App, Reject, workflow, type WorkflowContext } from "troupe";
import * as z from "zod";

export const DAY_MS = 86_400_000;
export const Job = workflow("Job", { signals: { go: z.object({}) }, result: z.unknown() });
const Stock = actor("Stock", { api: { take: {} } });
type Context = WorkflowContext<typeof Job.parts>;

function act(text: string): string {
  if (text.startsWith("bad ")) throw new Reject("declined");
  if (text.startsWith("lost ")) throw new Error("no response");
  return text;
}

const step = (w: Context, text: string, undo: string) => w.step(text, act, text).undo(act, undo);

/** Each begins after the signal `go`. Those in CANCELLED are cancelled an hour later. */
export const PROGRAMS: Record<string, (w: Context) => Promise<unknown>> = {
  async rejectedUndo(w) {
    await step(w, "charge", "refund");
    await step(w, "ship", "bad recall");
    throw new Reject("returned");
  },
  async rejectedCleanup(w) {
    return await w.step("lock", act, "lock").cleanup(act, "bad unlock");
  },
  async undoOnChild(w) {
    await w.child(Job, "payment", {}).undoOptions().undo(act, "second refund");
    await w.child(Job, "plain", {}).undoOptions().undo(act, "apology");
    throw new Reject("no stock");
  },
  async lostRace(w) {
    const charge = step(w, "charge", "refund");
    return await w.race([w.step("invoice", act, "invoice"), charge, w.child(Job, "parcel", {})]);
  },
  async uncertain(w) {
    await w.options({ retries: 0 }).step("charge", act, "lost charge").undo(act, "refund");
  },
  async faultyHandler(w) {
    await step(w, "charge", "refund");
    return await w.call(Stock, "nut", "take").catch((error: Error) => error.name);
  },
  async caughtCancellation(w) {
    await step(w, "charge", "refund");
    return await w.sleep(DAY_MS).catch((error: Error) => error.name);
  },
  async refusedStep(w) {
    await step(w, "charge", "refund");
    await w.shielded(() => w.sleep(DAY_MS));
    void w.step("mail", act, "mail");
  },
};
export const CANCELLED = ["caughtCancellation", "refusedStep"];

const CHILDREN: typeof PROGRAMS = {
  payment: async (w) => await step(w, "charge", "refund"),
  parcel: async (w) => await w.sleep(DAY_MS),
};

export function appWith(options: object): App {
  return new App("stored", options)
    .actor(Stock, { take: () => void act("lost count") })
    .workflow(Job, async (w) => {
      const program = PROGRAMS[w.key];
      if (program) await w.signal("go");
      return await (program ?? CHILDREN[w.key])?.(w) ?? null;
    });
}
