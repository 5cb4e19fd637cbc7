// The dialogs with which an administrator acts on one run, or on all runs that match a filter.
import { runs } from "../api.js";
import { ask } from "../dialog.js";
import { t } from "../language.js";
import { button, date, h, long, notice, number } from "../page.js";

/** @typedef {import("../api.js").RunOperation} RunOperation */
/** @typedef {import("../api.js").RunFilter} RunFilter */
/** @typedef {import("../language.js").TextKey} TextKey */

/**
 * The label, the explanation, and the phases of the runs that accept it.
 * @type {Record<RunOperation, [TextKey, TextKey, string[]]>}
 */
const OPERATIONS = {
  resume: ["actor.resume", "run.resumeWhy", ["running", "stuck"]],
  retry: ["run.retry", "run.retryWhy", ["failed"]],
  "retry-now": ["run.retryNow", "run.retryNowWhy", ["running"]],
  cancel: ["runs.cancel", "run.cancelWhy", ["running", "stuck"]],
  terminate: ["run.terminate", "run.terminateWhy", ["running", "stuck"]],
  delete: ["run.delete", "run.deleteWhy", ["running", "stuck", "completed", "failed"]],
};

/**
 * @param {RunOperation[]} operations
 * @param {string | undefined} phase
 */
const fitting = (operations, phase) =>
  operations.filter((how) => !phase || OPERATIONS[how][2].includes(phase));

/** @param {RunOperation} how */
const dialogOf = (how) => ({
  action: t(OPERATIONS[how][0]),
  cancel: t("close"),
  danger: !["resume", "retry", "retry-now"].includes(how),
});

/**
 * @param {import("../api.js").Actor} run
 * @param {RunOperation} how
 * @param {() => void} refresh
 */
export function operationButton({ app, type, key }, how, refresh) {
  const [label, why] = OPERATIONS[how];
  const open = () =>
    ask({
      ...dialogOf(how),
      title: t("run.operationTitle", { operation: t(label), key }),
      body: h("p", {}, t(why)),
      act: () => runs.operate(app, how, { type, key }),
    });
  return button(t(label), () => open().then(refresh));
}

/**
 * @param {import("../api.js").Actor} run
 * @param {string} phase
 * @param {() => void} refresh
 */
export const operationButtons = (run, phase, refresh) =>
  fitting(["retry", "terminate", "delete"], phase).map((how) => operationButton(run, how, refresh));

/**
 * @param {string} type
 * @param {RunFilter} filter
 */
function describeFilter(type, filter) {
  /** @type {[TextKey, string | undefined][]} */
  const parts = [
    ["actor.type", type],
    ["run.phase", filter.phase && t(/** @type {TextKey} */ (`run.${filter.phase}`))],
    ["runs.prefix", filter.prefix],
    ["version", filter.version],
    ["runs.startedAfter", filter.started_after_ms && date(Number(filter.started_after_ms))],
    ["runs.startedBefore", filter.started_before_ms && date(Number(filter.started_before_ms))],
  ];
  return h(
    "ul",
    {},
    parts.map(([label, value]) => value && h("li", {}, t(label), ": ", h("b", {}, long(value)))),
  );
}

/**
 * Goes through the pages of matching runs until the last one, or until the dialog is closed.
 * @param {string} app
 * @param {string} type
 * @param {RunOperation} how
 * @param {RunFilter} filter
 * @param {(outcome: import("../page.js").Child) => void} report gets the totals after each page
 */
function askForAll(app, type, how, filter, report) {
  const progress = h("p", { role: "status" });
  const selection = Object.keys(filter).length > 0 ? filter : { all: "true" };
  /** @type {Map<string, {count: number, key: string}>} by reason */
  const failures = new Map();
  let count = 0;
  /** @type {string?} */
  let from = null;
  let isClosed = false;

  const act = async () => {
    do {
      const page = await runs.operate(app, how, { type, ...selection, from });
      count += page.count;
      for (const { message, count: more, key } of page.failures) {
        const known = failures.get(message) ?? { count: 0, key };
        failures.set(message, { ...known, count: known.count + more });
      }
      progress.textContent = t("runs.changed", { count: number(count) });
      report([
        notice(progress.textContent),
        [...failures].map(([reason, failed]) =>
          notice(t("runs.unchanged", { ...failed, count: number(failed.count), reason }), true),
        ),
      ]);
      if (page.interrupted) throw new Error(t("runs.interrupted"));
      from = page.next;
    } while (from && !isClosed);
  };
  const [label, why] = OPERATIONS[how];
  return ask({
    ...dialogOf(how),
    title: t("runs.operationTitle", { operation: t(label) }),
    body: [describeFilter(type, filter), h("p", {}, t(why)), progress],
    act,
    closing: () => (isClosed = true),
  });
}

/**
 * @param {string} app
 * @param {string} type
 * @param {RunFilter} filter
 * @param {(outcome: import("../page.js").Child) => void} report
 * @param {boolean} offersRetryNow it is last, so that no button moves when a pause begins or ends
 */
export const bulkRunButtons = (app, type, filter, report, offersRetryNow) =>
  h(
    "div",
    { class: "bar bulk" },
    h("span", { class: "dim" }, t("runs.allMatching")),
    fitting(["resume", "retry", "cancel", "terminate", "delete"], filter.phase).map((how) =>
      button(t(OPERATIONS[how][0]), () => askForAll(app, type, how, filter, report)),
    ),
    offersRetryNow &&
      button(t("run.retryNow"), () => askForAll(app, type, "retry-now", filter, report)),
  );
