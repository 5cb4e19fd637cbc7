// A queue whose jobs return unless their consumer finishes them in time.

import { actor, App } from "troupe";
import * as z from "zod";

export const app = new App("jobs");

const Job = z.object({ id: z.int(), task: z.string() });
export const Queue = actor("Queue", {
  state: z.object({ submitted: z.int() }),
  tables: { waiting: { key: "int", value: z.string() } },
  api: {
    submit: { params: Job.pick({ task: true }), result: z.int() },
    claim: { result: Job.nullable() },
    finish: { params: Job.pick({ id: true }) },
  },
  internal: { requeue: { params: Job } },
});

app.actor(Queue, {
  submit(c, { task }) {
    c.tables.waiting.put(++c.state.submitted, task);
    return c.state.submitted;
  },
  async claim(c) {
    const [oldest] = await c.tables.waiting.scan({ limit: 1 });
    if (!oldest) return null;
    const [id, task] = oldest;
    c.tables.waiting.erase(id);
    c.setTimer(String(id), { afterMs: 5 * 60_000 }, "requeue", { id, task });
    return { id, task };
  },
  finish(c, { id }) {
    c.cancelTimer(String(id));
    c.tables.waiting.erase(id); // in case it was requeued
  },
  requeue: (c, { id, task }) => c.tables.waiting.put(id, task),
});
