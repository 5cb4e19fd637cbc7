// plain.py as a JavaScript worker, written against fef180a7.
import assert from "node:assert";
import { actor, App, Reject, workflow } from "troupe";
import { z } from "zod";

const day = 86_400_000;
const Book = actor("book", {
  state: z.object({ opened: z.map(z.int(), z.date()).optional() }),
  tables: { lines: { key: "int", value: z.string() } },
  shardSeparator: ":",
  api: { write: { params: z.object({ text: z.string() }) } },
  queries: { show: { result: z.string() } },
});
const Journey = workflow("journey", { progress: z.int(), signals: { go: z.object({ ok: z.boolean() }) }, result: z.string(), shardSeparator: ":" });

class Declined extends Reject {
  fee = 7;
}

function act(what) {
  console.error(`STEP ${what}`);
  if (what === "card") throw new Declined("declined");
  return what;
}

const app = new App("tsruns", { version: 2, shards: 2, workflowRetentionMs: 3650 * day });
app.actor(Book, {
  async write(c, { text }) {
    c.state.opened = new Map([[1, new Date(day)]]);
    c.tables.lines.put(await c.tables.lines.count(), text);
  },
  async show(c) {
    assert.equal(c.state.opened.get(1).getTime(), day);
    return (await c.tables.lines.scan({})).map(([, text]) => text).join();
  },
});
app.workflow(Journey, async (w) => {
  const rate = w.options({ limit: { name: "mail", max: 5, perMs: 1000 } });
  const mail = (names) => Promise.all(names.map((to) => rate.step("mail", act, to)));
  await w.options({ atMostOnce: true }).step("reserve", act, "seat").undo(act, "late-release");
  const done = await mail(["a", "b"]);
  await w.options({ rejects: [Declined] }).step("charge", act, "card").catch((error) => done.push(error.fee));
  w.setProgress(3);
  await w.call(Book, w.key, "write", { text: "held" });
  if (!(await w.race({ go: w.signal("go"), late: w.sleep(3000 * day) })).value.ok) throw new Reject("not approved");
  done.push(...(await mail(["late-c", "late-d"])));
  await w.call(Book, w.key, "write", { text: "paid" });
  return done.join();
});
await app.run();
