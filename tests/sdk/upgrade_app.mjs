// upgrade_app.py in JavaScript.
import { actor, App, Reject, workflow } from "troupe";
import { z } from "zod";

const Ledger = actor("ledger", {
  state: z.object({ count: z.int() }),
  api: { add: { params: z.object({ by: z.int() }), result: z.int() } },
});
const Trip = workflow("trip", { signals: { go: z.object({ ok: z.boolean() }) } });

const act = (run, step) => ({ key, number }) => {
  process.stdout.write(`attempt ${run} ${step} ${key}\n`);
  if (step === "charge" && number === 1) throw new Error("no response");
};

const app = new App("trips", { shards: 2 });
app.actor(Ledger, {
  add(c, { by }) {
    if (by < 0) throw new Reject("negative");
    c.state.count += by;
    return c.state.count;
  },
});
app.workflow(Trip, async (w) => {
  const limit = { name: "seats", max: 2 };
  await w.run("reserve", act(w.key, "reserve"), { limit }).undo(act(w.key, "release"));
  await w.run("charge", act(w.key, "charge"), { limit, retryDelayMinMs: 20 });
  if (!(await w.signal("go")).ok) throw new Reject("not approved");
  await w.call(Ledger, w.key, "add", { by: 10 });
  void w.run("mail", act(w.key, "mail"), { limit });
}, { cancellation: "stop" });
await app.run();
