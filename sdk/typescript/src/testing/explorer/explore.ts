// Runs a test for each plan that the simulator generates or shrinks.

import { checkOptions } from "../../declarations/actor.js";
import { messageOf } from "../../errors.js";
import { locationIn } from "../../handler/location.js";
import type { App } from "../../worker/app.js";
import { isAssertion, Nondeterminism, WorkflowMistake } from "../simulation/probe.js";
import type { SimulationOptions } from "../simulation/simulation.js";
import { Simulator, SimulatorError } from "../simulation/simulator.js";
import { Broken, FoundBySimulator, Misuse, StillThrowing, Trial } from "./trial.js";

export interface ExploreOptions extends Omit<SimulationOptions, "seed"> {
  /** The number of runs. Default: 1,000. */
  seeds?: number;
  /** Default: 1. */
  firstSeed?: number;
  /** The most actions in one plan, up to 10,000. Default: 50. */
  actions?: number;
  /** A run does not wait for later timers. Default: 90 days. */
  horizonMs?: number;
  /** After the plan, a run waits for this many timers of each actor. Default: 30. */
  timerRuns?: number;
  /** The most handlers and attempts in one run. Default: 5,000. */
  handlersMax?: number;
  /** Also allows a handler that still throws at the end. */
  allowDeadLetters?: boolean;
  allowStuckWorkflows?: boolean;
  /** Receives the file NAME-SEED.plan. Default: the current one. */
  directory?: string;
}

interface Reply {
  trial?: { seed: number };
  report?: string;
}

const SEARCH_OPTIONS = ["seeds", "firstSeed", "actions", "nodes", "horizonMs", "timerRuns",
  "handlersMax", "allowDeadLetters", "allowStuckWorkflows", "directory"] as const;
const SIMULATION_OPTIONS = ["now", "simulator", "logger", "ioTimeoutMs", "busyMsMax"] as const;

/** `what` has no keys or values, so that shrinking recognizes the failure. */
function verdictOf(error: unknown): object {
  const detail = messageOf(error);
  if (error instanceof FoundBySimulator) return {};
  if (error instanceof Misuse || error instanceof SimulatorError) return { misuse: detail };
  if (error instanceof Broken) return { what: `breaks ${JSON.stringify(error.check)}`, detail };
  if (error instanceof StillThrowing) return { what: `keeps retrying ${error.handler}`, detail };
  if (error instanceof Nondeterminism) return { what: "has a workflow that cannot replay", detail };
  if (error instanceof WorkflowMistake) return { what: "has a mistake in a workflow", detail };
  const location = error instanceof Error && locationIn(error.stack);
  const name = error instanceof Error ? error.name : "a value";
  const what = isAssertion(error) ? "fails an assertion" : `throws ${name}`;
  return { what: location ? `${what} (${location})` : what, detail };
}

async function runTrial(trial: Trial, test: (t: Trial) => unknown): Promise<object> {
  const { simulation, simulation: { world } } = trial;
  try {
    await test(trial);
    if (!trial.hasRun) throw new Misuse("the test must await t.run()");
  } catch (error) {
    world.fail(error);
  }
  await simulation.close();
  return { log: world.log, ...world.failure && verdictOf(world.failure.error) };
}

/**
 * Calls `test` once for each seed, with generated calls and faults. If a run fails, this shortens
 * and saves its plan, and throws an error with its timeline. TROUPE_PLAN repeats such a plan.
 */
export async function explore(
  name: string, app: App, test: (t: Trial) => Promise<void>, options: ExploreOptions = {},
): Promise<void> {
  checkOptions(options, [...SEARCH_OPTIONS, ...SIMULATION_OPTIONS], `the exploration ${name}`);
  const search = Object.fromEntries(SEARCH_OPTIONS.map((option) => {
    const value = options[option];
    if (typeof value === "number" && !(Number.isSafeInteger(value) && value >= 0)) {
      throw new RangeError(`${option} must be a whole number from 0, not ${value}`);
    }
    return [option.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), value];
  }));
  const { nodes, now, logger, ioTimeoutMs, busyMsMax } = options;
  const simulator = new Simulator(options.simulator);
  try {
    const plan = process.env.TROUPE_PLAN;
    let reply = await simulator.ask<Reply>({ do: "explore", name, plan, ...search });
    while (reply.trial) {
      const { seed } = reply.trial;
      const trial =
        await Trial.start(app, simulator, { seed, nodes, now, logger, ioTimeoutMs, busyMsMax });
      trial.allowsDeadLetters = options.allowDeadLetters ?? false;
      reply = await simulator.ask<Reply>({ do: "verdict", ...await runTrial(trial, test) });
    }
    if (reply.report !== undefined) throw new Error(reply.report.trimEnd());
  } finally {
    await simulator.close();
  }
}
