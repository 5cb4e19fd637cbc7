// One run of a workflow: its status, what it waits for, its controls and its steps.
import { linkTo } from "../address.js";
import { Rejection, runs } from "../api.js";
import { parseExact } from "../exact_json.js";
import { t } from "../language.js";
import { card, date, duration, h, notice, number } from "../page.js";
import { ACTORS } from "../rights.js";
import { session } from "../session.js";
import { actorLink } from "./apps.js";
import { filtersOf } from "./filters.js";
import { addEffectAttempts, canRetryNow, findFailingStep } from "./run_attempts.js";
import { runControls, signalButton } from "./run_controls.js";
import {
  actorAt,
  findObstacles,
  findStuckRun,
  obstacleNotices,
  stuckRunText,
} from "./run_obstacles.js";
import { operationButton } from "./run_operations.js";
import { stepsTable } from "./run_steps.js";
import { crumbsOf, describeWorkflow, errorSource, stateTag, stepName } from "./runs.js";
import { errorSummary, timesSwitch, valueLines } from "./values.js";

/** Each costs a request. */
const SEARCHED_RUNS_MAX = 10;

/**
 * The present, rounded so that the page of a run that has waited long is rarely rendered again.
 * @param {number} since the run's latest activity
 */
function roundedNow(since) {
  const elapsed = Math.max(0, Date.now() - since);
  return since + elapsed - (elapsed % (elapsed < 60_000 ? 1000 : 60_000));
}

/**
 * @param {string} label
 * @param {string} id
 * @param {import("../page.js").Child} text
 */
const valueOf = (label, id, text) =>
  h(
    "div",
    {},
    h("h2", {}, label),
    h("pre", { class: "content", id, tabindex: "0", "data-focus": id }, text),
  );

/**
 * For a step that is on another page.
 * @param {import("../api.js").Actor} run
 * @param {import("./run_steps.js").Step} step
 */
const failingStepNotice = ({ app, type, key }, step) =>
  notice([
    h(
      "a",
      { href: linkTo("run", [app, type, key], { from: String(step.number) }) },
      t("run.failingStep", { number: number(step.number) }),
    ),
    " ",
    stepName(step),
    errorSummary(step.error),
  ]);

/**
 * @param {import("../api.js").Actor} run
 * @param {any} data
 * @param {import("../page.js").Child} retryNow the button, if it applies
 */
const summaryOf = (run, { status, page, now, obstacles, stuck, failing }, retryNow) => [
  h(
    "div",
    { class: "cards" },
    card(t("run.phase"), stateTag(status.phase)),
    card(t("duration"), duration((status.ended_ms ?? now) - status.started_ms)),
    card(t("steps"), number(status.steps)),
    card(t("run.queued"), number(status.queued_signals)),
    card(t("version"), number(status.version)),
  ),
  status.error &&
    notice([errorSource(run.app, page.error_from), status.error], status.phase === "failed"),
  obstacleNotices(run.app, obstacles),
  stuck && notice(stuckRunText(stuck)),
  failing && failingStepNotice(run, failing),
  status.undone && notice(t("run.undone")),
  status.cancel_requested && !status.ended_ms && notice(t("run.cancelRequested")),
  status.waiting_for.length > 0 &&
    h(
      "p",
      { class: "bar small waits" },
      h("b", {}, status.phase === "running" ? t("run.waitingFor") : t("run.repeats")),
      status.waiting_for.map((/** @type {any} */ step) =>
        h("span", {}, stepName(step), " ", h("span", { class: "dim" }, date(step.due_ms))),
      ),
      retryNow,
    ),
];

/**
 * @param {string[]} parts
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function runPage([app = "", type = "", ...rest], context) {
  const run = { app, type, key: rest.join("/") };
  const title = `${type}/${run.key}`;
  const filters = filtersOf(context);
  /**
   * @param {string} handler
   * @param {"r" | "w"} broad the permission that also suffices
   */
  const mayCall = (handler, broad = "w") =>
    session.may(broad, { namespace: ACTORS, group: app, name: title, action: `call:${handler}` });
  const mayRead = mayCall("status", "r") && mayCall("steps", "r");
  const asActor = () =>
    h(
      "a",
      { href: linkTo("actor", [app, type, run.key]), "data-focus": "actor" },
      t("run.asActor"),
    );
  /** @type {Awaited<ReturnType<typeof describeWorkflow>>} */
  let workflow;

  const load = async () => {
    if (!run.key) throw new Rejection(400, t("actor.noKey"));
    workflow ??= await describeWorkflow(app, type);
    if (!mayRead && workflow.signals.some(({ name }) => mayCall(name))) return null;
    const from = Math.max(1, Math.floor(Number(context.query.get("from"))) || 1);
    const [status, page] = await Promise.all([runs.status(run), runs.steps(run, from)]);
    if (!status.phase) return null;
    await addEffectAttempts(run, page.steps);
    const elsewhere = status.waiting_for.filter(
      (/** @type {any} */ step) => step.number < from || step.number >= from + page.steps.length,
    );
    const [failing, stuck, obstacles] = await Promise.all([
      findFailingStep(run, { ...status, waiting_for: elsewhere }),
      findStuckRun(app, status, SEARCHED_RUNS_MAX),
      status.ended_ms ? [] : findObstacles(run, status.version),
    ]);
    const offersRetryNow = canRetryNow([status], page.steps.concat(failing ?? []));
    const times = page.steps.map((/** @type {any} */ step) => step.ended_ms ?? step.started_ms);
    const latest = Math.max(status.ended_ms ?? status.started_ms, ...times);
    const now = status.ended_ms ? latest : roundedNow(latest);
    return { status, page, now, offersRetryNow, failing, stuck, obstacles };
  };

  /** @param {NonNullable<Awaited<ReturnType<typeof load>>>} data */
  const details = ({ status, page, now, offersRetryNow, ...causes }) => [
    h(
      "ul",
      { class: "details" },
      h("li", {}, `${t("run.started")} ${date(status.started_ms)}`),
      status.ended_ms && h("li", {}, `${t("run.ended")} ${date(status.ended_ms)}`),
      page.parent &&
        h("li", {}, t("run.parent"), " ", actorLink(app, actorAt(app, page.parent), "run")),
      session.isAdministrator && h("li", {}, asActor()),
    ),
    summaryOf(
      run,
      { status, page, now, ...causes },
      offersRetryNow && operationButton(run, "retry-now", context.refresh),
    ),
    runControls(run, { ...status, can_retry: page.can_retry }, workflow, mayCall, context.refresh),
    h("h2", {}, t("steps")),
    stepsTable(run, workflow.types, page.steps, status.started_ms, now),
    filters.pageLinks("from", page.next),
    h(
      "div",
      { class: "sides" },
      valueOf(
        t("run.input"),
        "input",
        page.input
          ? valueLines(parseExact(page.input), workflow.times.message)
          : t("step.truncated"),
      ),
      (status.progress ?? null) !== null &&
        valueOf(
          t("run.progress"),
          "progress",
          valueLines(status.progress, workflow.times.progress),
        ),
      status.result !== null &&
        valueOf(t("run.result"), "result", valueLines(status.result, workflow.times.result)),
    ),
  ];

  return {
    title,
    app,
    frame: (region) => {
      region.classList.add("run");
      return [timesSwitch(), crumbsOf(app, type), h("h1", { class: "exact" }, title)];
    },
    load,
    show: (data) => {
      if (data) return details(data);
      if (mayRead) return notice([t("run.none"), " ", mayCall("start") && asActor()]);
      const signal = signalButton(run, [], workflow, mayCall, context.refresh);
      return [notice(t("run.notReadable")), signal];
    },
  };
}
