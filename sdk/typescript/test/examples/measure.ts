// Measures the simulation and the explorer on the examples. Its CPU times include the simulator.
//
//   node build/test/examples/measure.js speed | bugs | correct [NAME…]

import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { explore, Simulation } from "troupe/testing";
import * as billing from "./billing.js";
import { BUGS, plant, type Example } from "./planted.js";
import * as shop from "./shop.js";
import * as theatre from "./theatre.js";
import * as trips from "./trips.js";

/** Of this process and its children that have ended, on Linux. */
function cpuSeconds(): number {
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ")[1]!.split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

async function measure(name: string, body: () => Promise<string>): Promise<void> {
  if (names.length > 0 && !names.some((one) => name.includes(one))) return;
  const [began, cpu] = [performance.now(), cpuSeconds()];
  const outcome = await body();
  const seconds = (performance.now() - began) / 1000;
  console.log(`${name}: ${seconds.toFixed(2)} s, ${(cpuSeconds() - cpu).toFixed(2)} s of CPU; ` +
    outcome);
}

function search(name: string, { app, trial }: Example): Promise<string> {
  return explore(name, app, trial, { directory }).then(() => "1,000 seeds pass", String);
}

const [mode, ...names] = process.argv.slice(2);
const directory = await mkdtemp(join(tmpdir(), "troupe-"));
if (mode === "speed") {
  await measure("an unapproved trip", async () => {
    const sim = await Simulation.start(trips.app);
    const run = sim.client.workflow(trips.Trip, "t1");
    await run.start({ guest: "Ann", cents: 250_000 });
    sim.killWorker();
    await sim.killLeader();
    await sim.advance(49 * 3_600_000);
    return run.result().catch(String).finally(() => sim.close());
  });
  await measure("a year of billing", async () => {
    const sim = await Simulation.start(billing.app);
    for (let i = 0; i < 100; i++) {
      await sim.client.workflow(billing.Subscription, `c${i}`).start({ months: 12 });
    }
    await sim.advance(365 * 86_400_000);
    await sim.close();
    return `${billing.charges.size} charges`;
  });
} else if (mode === "bugs") {
  for (const name of Object.keys(BUGS) as (keyof typeof BUGS)[]) {
    await measure(name, async () => search(name, await plant(name)));
  }
} else if (mode === "correct") {
  for (const [name, example] of Object.entries({ shop, theatre, trips, billing })) {
    await measure(name, () => search(name, example));
  }
} else {
  throw new Error("usage: measure.js speed | bugs | correct [NAME…]");
}
await rm(directory, { recursive: true });
