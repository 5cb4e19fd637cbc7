// Finds the steps of a run whose attempts fail, and whether their pauses can be ended.
import { actors, apps, Rejection, runs } from "../api.js";
import { formatExact, parseExact } from "../exact_json.js";
import { t } from "../language.js";
import { number } from "../page.js";
import { session } from "../session.js";

/** @typedef {import("../api.js").Actor} Actor */
/** @typedef {import("./run_steps.js").Step} Step */

/** Each costs a request. */
const DESCRIBED_EFFECTS_MAX = 20;
/** For each run of a list. As other effects end, one that keeps failing becomes the oldest. */
const EXAMINED_STEPS_MAX = 5;
/** The error of a pending step may instead name the limit that it waits for. */
const FAILED_ATTEMPT = /^attempt \d+ /;

/**
 * The attempts of a C++ run's effects are not in its journal: only its shard's leader knows them.
 * @param {Actor} run
 * @param {Step[]} steps
 */
export async function addEffectAttempts(run, steps) {
  const pending = steps.filter((s) => s.kind === "effect" && s.state === "pending" && !s.error);
  if (pending.length === 0 || !session.isAdministrator) return;
  const inspected = await actors.inspect(run);
  const scope = { name: run.app, tenant: inspected?.tenant };
  /** @type {any[]} */
  const work = inspected?.pending ?? [];
  const effects = work.filter(({ kind }) => kind === "effect").slice(0, DESCRIBED_EFFECTS_MAX);
  const describe = async (/** @type {any} */ { id, name, value }) => {
    const at = pending.findIndex(
      (step) =>
        step.name === name &&
        (!step.arguments || formatExact(parseExact(step.arguments)) === formatExact(value)),
    );
    if (at < 0) return;
    const [step] = pending.splice(at, 1);
    const [found] = (await apps.effects(scope, String(id), 1)).items;
    if (String(found?.id) !== String(id) || !found.last_error) return;
    step.error = t("step.attempts", { count: number(found.attempts), error: found.last_error });
    step.isRetriedByLeader = true;
  };
  await Promise.all(effects.map(describe));
}

/**
 * @param {any} status
 * @returns {Pick<Step, "number" | "due_ms">[]} one that pauses between attempts is due
 */
const awaitedEffects = ({ phase, waiting_for: waits }) =>
  phase === "running" ? waits.filter((/** @type {Step} */ step) => step.kind === "effect") : [];

/**
 * A pending step whose last attempt has failed, even if the next attempt has begun.
 * @param {Actor} run
 * @param {any} status
 * @returns {Promise<Step | undefined>}
 */
export async function findFailingStep(run, status) {
  const effects = awaitedEffects(status);
  const first = effects.find((step) => step.due_ms) ?? effects[0];
  if (!first) return undefined;
  try {
    /** @type {{steps: Step[]}} */
    const { steps } = await runs.steps(run, first.number, EXAMINED_STEPS_MAX);
    const failing = steps.find((s) => s.state === "pending" && FAILED_ATTEMPT.test(s.error));
    if (failing) return failing;
    await addEffectAttempts(run, steps);
    return steps.find((step) => step.isRetriedByLeader);
  } catch (failure) {
    // A permission may cover a run's status but not its steps.
    if (failure instanceof Rejection) return undefined;
    throw failure;
  }
}

/**
 * Whether the user can end a pause between attempts in one of these runs.
 * @param {any[]} statuses
 * @param {Step[]} steps of those runs, after `addEffectAttempts`
 */
export function canRetryNow(statuses, steps) {
  const isPausing =
    statuses.flatMap(awaitedEffects).some((step) => step.due_ms) ||
    steps.some((step) => step.isRetriedByLeader);
  return isPausing && session.isAdministrator;
}
