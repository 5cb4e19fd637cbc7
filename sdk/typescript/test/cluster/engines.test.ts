// The earlier engine's scenarios on live runs, which a program gets when it raises its version.

import { afterEach, mock } from "node:test";
import type { App, TroupeError } from "troupe";
import { Simulation } from "troupe/testing";
import { WorkerProbe } from "#lib/testing/simulation/probe.js";
import { addScenarios, Flow, type Engine } from "../unit/scenarios.js";
import { useEarlierRule } from "./earlier-rule.js";

// As in production, without further replays.
mock.method(WorkerProbe.prototype, "review", () => false);

const open: Simulation[] = [];
afterEach(() => Promise.all(open.splice(0).map((sim) => sim.close())));

async function liveEngine(app: App): Promise<Engine> {
  const sim = await Simulation.start(app, { nodes: 1 });
  open.push(sim);
  const run = sim.client.workflow(Flow, "r");
  const drain = () => sim.advance(20_000, { settle: false });
  return {
    get log() {
      return sim.logs.filter((line) => !line.startsWith("troupe:"));
    },
    drain,
    call: (name, params = {}) => run.call(name as "start", params)
      .then((value) => ({ value }), (error: TroupeError) => ({ reject: error.message })),
    status: (key = "r") => drain().then(() => sim.client.workflow(Flow, key).status()),
    steps: (params = {}) => run.call("steps", params),
    passHour: () => sim.advance(3_600_000),
    deploy: (next) => sim.startWorker(next).then(drain),
  };
}

addScenarios(liveEngine, (t) => useEarlierRule(t, "interrupt", Flow));
