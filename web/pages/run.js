// One run of a workflow: its status, what it waits for, its controls and its steps.
import { linkTo } from "../address.js";
import { Rejection, runs } from "../api.js";
import { parseExact } from "../exact_json.js";
import { t } from "../language.js";
import { card, date, duration, h, notice, number } from "../page.js";
import { ACTORS } from "../rights.js";
import { session } from "../session.js";
import { filtersOf } from "./filters.js";
import { addEffectAttempts, canRetryNow } from "./run_attempts.js";
import { runControls } from "./run_controls.js";
import { operationButton } from "./run_operations.js";
import { stepsTable } from "./run_steps.js";
import { crumbsOf, describeWorkflow, stateTag, stepName } from "./runs.js";
import { timesSwitch, valueLines } from "./values.js";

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
 * @param {any} status
 * @param {number} now
 * @param {import("../page.js").Child} retryNow the button, if it applies
 */
const summaryOf = (status, now, retryNow) => [
  h(
    "div",
    { class: "cards" },
    card(t("run.phase"), stateTag(status.phase)),
    card(t("duration"), duration(now - status.started_ms)),
    card(t("steps"), number(status.steps)),
    card(t("run.queued"), number(status.queued_signals)),
    card(t("version"), number(status.version)),
  ),
  status.error && notice(status.error, status.phase === "failed"),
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
  const mayChange = session.may("w", { namespace: ACTORS, group: app, name: title });
  const actorLink = () =>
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
    const from = Math.max(1, Math.floor(Number(context.query.get("from"))) || 1);
    const [status, page] = await Promise.all([runs.status(run), runs.steps(run, from)]);
    if (!status.phase) return null;
    await addEffectAttempts(run, page.steps);
    const offersRetryNow = canRetryNow([status], page.steps);
    const times = page.steps.map((/** @type {any} */ step) => step.ended_ms ?? step.started_ms);
    const latest = Math.max(status.ended_ms ?? status.started_ms, ...times);
    return { status, page, now: status.ended_ms ? latest : roundedNow(latest), offersRetryNow };
  };

  /** @param {{status: any, page: any, now: number, offersRetryNow: boolean}} data */
  const details = ({ status, page, now, offersRetryNow }) => [
    h(
      "ul",
      { class: "details" },
      h("li", {}, `${t("run.started")} ${date(status.started_ms)}`),
      status.ended_ms && h("li", {}, `${t("run.ended")} ${date(status.ended_ms)}`),
      session.isAdministrator && h("li", {}, actorLink()),
    ),
    summaryOf(
      status,
      status.ended_ms ?? now,
      offersRetryNow && operationButton(run, "retry-now", context.refresh),
    ),
    mayChange && runControls(run, status, workflow, context.refresh),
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
    show: (data) => (data ? details(data) : notice([t("run.none"), " ", mayChange && actorLink()])),
  };
}
