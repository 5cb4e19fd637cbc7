// upgrade_app.py in JavaScript.
import { actor, App, attempt, Reject, workflow } from "troupe";
import { z } from "zod";

const Ledger = actor("ledger", {
  state: z.object({ count: z.int() }),
  api: { add: { params: z.object({ by: z.int() }), result: z.int() } },
});
const Trip = workflow("trip", { signals: { go: z.object({ ok: z.boolean() }) } });

const act = (run, step) => {
  const { key, number } = attempt();
  process.stdout.write(`attempt ${run} ${step} ${key}\n`);
  if (step === "charge" && number === 1) throw new Error("no response");
};

const app = new App("trips", { version: Number(process.env.APP_VERSION), shards: 2 });
app.actor(Ledger, {
  add(c, { by }) {
    if (by < 0) throw new Reject("negative");
    c.state.count += by;
    return c.state.count;
  },
});
app.workflow(Trip, async (w) => {
  const limit = { name: "seats", max: 2 };
  await w.options({ limit }).step("reserve", act, w.key, "reserve").undo(act, w.key, "release");
  await w.options({ limit, retryDelayMinMs: 20 }).step("charge", act, w.key, "charge");
  if (!(await w.signal("go")).ok) throw new Reject("not approved");
  await w.call(Ledger, w.key, "add", { by: 10 });
  await w.options({ limit }).step("mail", act, w.key, "mail");
}, { cancellation: "strict" }); // The released SDK needs this option.
await app.run();
