// Prints runs.json. Run it with the SDK and the simulator of 0.6.0: copy the compiled files of this
// folder into that package, and set TROUPE_SIMULATOR.

import { Simulation } from "troupe/testing";
import type { RunTurn } from "#lib/handler/protocol.js";
import { LiveRun } from "#lib/workflow/live/run.js";
import { appWith, CANCELLED, DAY_MS, Job, PROGRAMS } from "./programs.js";

/** What the owners of a run have received and sent, from its second owner on. */
export interface Transcript {
  rule: string;
  key: string;
  exchanges: { turn: RunTurn; append?: { records: Record<string, unknown>[] } }[];
}

let current: Transcript | undefined;
// eslint-disable-next-line @typescript-eslint/unbound-method -- they are called with their `this`
const { take, append } = LiveRun.prototype;
LiveRun.prototype.take = function (turn) {
  if (this.key === current?.key) current.exchanges.push({ turn });
  return take.call(this, turn);
};
LiveRun.prototype.append = function (capacity) {
  const text = append.call(this, capacity);
  const last = this.key === current?.key && current.exchanges.at(-1);
  if (text && last) last.append = JSON.parse(text) as typeof last.append;
  return text;
};

const lines: string[] = [];
for (const rule of ["interrupt", "stop", "strict"]) {
  for (const key of Object.keys(PROGRAMS)) {
    const sim = await Simulation.start(appWith({ cancellation: rule }), { nodes: 1 });
    const run = sim.client.workflow(Job, key);
    await run.start({});
    await sim.advance(60_000);
    current = { rule, key, exchanges: [] };
    await run.signal("go", {});
    await sim.advance(DAY_MS / 24);
    if (CANCELLED.includes(key)) await run.cancel();
    await sim.advance(2 * DAY_MS);
    await sim.close();
    lines.push(JSON.stringify(current));
    current = undefined;
  }
}
console.log(`[\n${lines.join(",\n")}\n]`);
