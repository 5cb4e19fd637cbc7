// Says which schema gives the times in each value of a workflow's run.
import { timesIn } from "../times.js";

/** @typedef {Map<string, import("../api.js").ActorType>} Types */
/** @typedef {import("../times.js").Times} Times */
/** @typedef {{message?: Times, result?: Times}} StepTimes */

/** The name of a call that awaits another run. */
export const AWAITS_RUN = "troupe_run_result";

/**
 * Empty for an internal handler, which the OpenAPI document leaves out.
 * @param {Types} types
 * @param {string} type
 * @param {string} name
 * @returns {StepTimes}
 */
const handlerTimes = (types, type, name) =>
  types.get(type)?.handlers.find((handler) => handler.name === name)?.times ?? {};

/**
 * The `message` is the run's input.
 * @param {Types} types
 * @param {string} type
 */
export function runTimes(types, type) {
  const status = handlerTimes(types, type, "status").result;
  return {
    message: handlerTimes(types, type, "start").message,
    progress: timesIn(status, "progress"),
    result: timesIn(status, "result"),
  };
}

/**
 * @param {Types} types
 * @param {string} type of the run
 * @param {import("./run_steps.js").Step} step
 * @returns {StepTimes}
 */
export function stepTimes(types, type, { kind, name, target }) {
  if (kind === "signal") return { result: handlerTimes(types, type, name).message };
  if (kind === "effect") {
    const all = types.get(type)?.times.effects;
    return { message: timesIn(all, `${name}.request`), result: timesIn(all, `${name}.result`) };
  }
  const [receiver] = target.split("/");
  const isRun = kind === "child" || name === AWAITS_RUN;
  return isRun ? runTimes(types, receiver) : handlerTimes(types, receiver, name);
}
