// Finds what keeps an unfinished run from going on: a pause, a missing worker, or a stuck child.
import { linkTo } from "../address.js";
import { actors, apps, Rejection, runs } from "../api.js";
import { t } from "../language.js";
import { h, notice } from "../page.js";
import { session } from "../session.js";
import { actorLink, pausedCount } from "./apps.js";
import { AWAITS_RUN } from "./run_times.js";
import { errorSummary } from "./values.js";

/** @typedef {import("../api.js").Actor} Actor */
/** @typedef {{run: Actor, error: string}} StuckRun */
/** @typedef {{key: import("../language.js").TextKey, values?: {version: number}}} Obstacle */

/**
 * @param {string} app
 * @param {string} address "type/key"
 * @returns {Actor}
 */
export function actorAt(app, address) {
  const [type, ...key] = address.split("/");
  return { app, type, key: key.join("/") };
}

/**
 * Undefined if the request is rejected. A permission may cover only some runs, or their statuses.
 * @template T
 * @param {Promise<T>} request
 */
export const unlessRejected = (request) =>
  request.catch((failure) => {
    if (failure instanceof Rejection) return undefined;
    throw failure;
  });

/**
 * Searches the runs that this one waits for, and then theirs.
 * @param {string} app
 * @param {any} status
 * @param {number} requestsMax
 * @returns {Promise<StuckRun | undefined>}
 */
export async function findStuckRun(app, status, requestsMax) {
  /** @param {{phase: string, waiting_for: import("./run_steps.js").Step[]}} of */
  const awaited = ({ phase, waiting_for: waits }) =>
    (phase === "running" ? waits : [])
      .filter(({ kind, name }) => kind === "child" || name === AWAITS_RUN)
      .map(({ target }) => actorAt(app, target));
  const queue = awaited(status);
  for (let at = 0; at < Math.min(queue.length, requestsMax); at++) {
    const found = await unlessRejected(runs.status(queue[at]));
    if (found?.phase === "stuck") return { run: queue[at], error: found.error };
    if (found) queue.push(...awaited(found));
  }
  return undefined;
}

/** @param {StuckRun} stuck */
export const stuckRunText = ({ run, error }) => [
  t("run.awaitsStuck"),
  " ",
  actorLink(run.app, run, "run"),
  errorSummary(error),
];

/**
 * @param {string} name
 * @param {string} [tenant]
 */
const findApp = async (name, tenant) =>
  (await unlessRejected(apps.list(tenant)))?.find((app) => app.name === name);

/**
 * What holds up all runs of a type, or one of them. Only administrators may read that.
 * @param {{app: string, type: string, key?: string}} runOrType
 * @param {number} [version] of the run
 * @returns {Promise<Obstacle[]>}
 */
export async function findObstacles({ app: name, type, key }, version) {
  const whole = session.isAdministrator && (await findApp(name));
  if (!whole) return [];
  const inspected =
    key && ("tenant_count" in whole || pausedCount(whole) > 0)
      ? await unlessRejected(actors.inspect({ app: name, type, key }))
      : undefined;
  const app = inspected?.tenant ? await findApp(name, inspected.tenant) : whole;
  // The totals of all tenants say nothing about one of them.
  const own = app && !("tenant_count" in app) ? app : {};
  /** @param {string | null} wanted */
  const isPaused = (wanted) =>
    own.paused_types?.some((/** @type {any} */ pause) => pause.type === wanted);
  /** @param {any} worker */
  const fits = (worker) => worker.version === whole.version || worker.version === version;
  /** @type {(Obstacle | false | undefined)[]} */
  const all = [
    own.stopped && { key: "run.appStopped" },
    isPaused(null) && { key: "run.appPaused" },
    isPaused(type) && { key: "run.typePaused" },
    inspected?.pause && { key: "run.paused" },
    whole.workers &&
      !whole.problem &&
      !whole.workers.some(fits) && { key: "run.noWorker", values: { version: whole.version } },
  ];
  return all.flatMap((obstacle) => obstacle || []);
}

/**
 * @param {string} app
 * @param {Obstacle[]} obstacles
 */
export const obstacleNotices = (app, obstacles) =>
  obstacles.map(({ key, values }) =>
    notice([t(key, values), " ", h("a", { href: linkTo("app", [app]) }, t("run.openApp"))]),
  );
