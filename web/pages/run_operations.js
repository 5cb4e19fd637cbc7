// The dialogs with which an administrator acts on one run, or on all runs that match a filter.
import { Failure, runs } from "../api.js";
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
 * @param {number?} [endedMs] of the run that the user sees. An unfinished run has nothing to
 *   compare, because it may restart itself at any time.
 */
export function operationButton(run, how, refresh, endedMs) {
  const { app, type, key } = run;
  const [label, why] = OPERATIONS[how];
  /**
   * The route has no condition, so this first looks whether the key has another run by now.
   * @param {FormData} _
   * @param {import("../api.js").Submission} submission
   */
  const act = async (_, submission) => {
    if (endedMs && !submission.isRepeat && (await runs.status(run)).ended_ms !== endedMs) {
      throw new Error(t("error.outdated"));
    }
    return runs.operate(app, how, { type, key }, submission);
  };
  const open = () =>
    ask({
      ...dialogOf(how),
      title: t("run.operationTitle", { operation: t(label), key }),
      body: h("p", {}, t(why)),
      act,
    });
  return button(t(label), () => open().then(refresh));
}

/**
 * @param {import("../api.js").Actor} run
 * @param {{phase: string, can_retry?: boolean, ended_ms: number?}} status
 * @param {() => void} refresh
 */
export const operationButtons = (run, { phase, can_retry: canRetry, ended_ms: endedMs }, refresh) =>
  fitting(["retry", "terminate", "delete"], phase)
    .filter((how) => how !== "retry" || canRetry)
    .map((how) => operationButton(run, how, refresh, endedMs));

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
 * @param {string} app
 * @param {string} type
 * @param {RunFilter} filter
 */
async function countAll(app, type, filter) {
  let page = await runs.count(app, type, filter);
  let { count } = page;
  while (page.hasMore) {
    page = await runs.count(app, type, { ...filter, from: page.next });
    count += page.count;
  }
  return count;
}

/**
 * Shows how many runs match, and then goes through their pages until the last one, or until the
 * user stops it.
 * @param {string} app
 * @param {string} type
 * @param {RunOperation} how
 * @param {RunFilter} filter
 * @param {(outcome: import("../page.js").Child) => void} report gets the totals after each page
 */
async function askForAll(app, type, how, filter, report) {
  let matching = await countAll(app, type, filter);
  const shownCount = h("b", {}, t("runs.matching", { count: number(matching) }));
  const progress = h("span", { role: "status" });
  const selection = Object.keys(filter).length > 0 ? filter : { all: "true" };
  const wanted = dialogOf(how);
  // A run accepts these two even if it has nothing to continue, and its reply is the same.
  const countText = how === "resume" || how === "retry-now" ? "runs.accepted" : "runs.changed";
  /** @type {Map<string, {count: number, key: string}>} by reason */
  const failures = new Map();
  let count = 0;
  /** @type {string?} */
  let from = null;
  let isStopped = false;
  const stop = button(t("runs.stop"), () => (isStopped = true));
  stop.dataset.stays = "";
  stop.hidden = true;

  /** Runs may have started while the dialog was open. */
  const checkCount = async () => {
    const shown = matching;
    matching = await countAll(app, type, filter);
    shownCount.textContent = t("runs.matching", { count: number(matching) });
    if (matching > shown) throw new Error(t("runs.moreMatch"));
  };
  /**
   * @param {FormData} _
   * @param {import("../api.js").Submission} submission
   */
  const act = async (_, submission) => {
    if (wanted.danger && !from && !submission.isRepeat) await checkCount();
    do {
      const page = await runs.operate(app, how, { type, ...selection, from }, submission);
      // A repeat counts the runs of an interrupted page again.
      if (page.interrupted) throw new Failure(t("runs.interrupted")).withUnknownOutcome();
      count += page.count;
      for (const { message, count: more, key } of page.failures) {
        const known = failures.get(message) ?? { count: 0, key };
        failures.set(message, { ...known, count: known.count + more });
      }
      from = page.next;
      stop.hidden = !from;
      progress.textContent = t(countText, { count: number(count) });
      report([
        notice([
          progress.textContent,
          submission.isRepeat && ` ${t("submit.uncounted")}`,
          from && ` ${t("runs.remain")}`,
        ]),
        [...failures].map(([reason, failed]) =>
          notice(t("runs.unchanged", { ...failed, count: number(failed.count), reason }), true),
        ),
      ]);
    } while (from && !isStopped);
  };
  const [label, why] = OPERATIONS[how];
  return ask({
    ...wanted,
    title: t("runs.operationTitle", { operation: t(label) }),
    done: "",
    body: [
      describeFilter(type, filter),
      h("p", {}, shownCount),
      h("p", {}, t(why)),
      h("p", { class: "small" }, progress, " ", stop),
    ],
    act,
  });
}

/**
 * @param {string} app
 * @param {string} type
 * @param {() => RunFilter} filterOf reads the fields, which may be ahead of the list
 * @param {(outcome: import("../page.js").Child) => void} report
 * @param {string | undefined} phase of the listed runs
 * @param {boolean} offersRetryNow it is last, so that no button moves when a pause begins or ends
 */
export function bulkRunButtons(app, type, filterOf, report, phase, offersRetryNow) {
  /** @param {RunOperation} how only a failed run can be retried, so no other is counted for that */
  const filterFor = (how) => (how === "retry" ? { phase: "failed", ...filterOf() } : filterOf());
  /** @param {RunOperation} how */
  const buttonFor = (how) =>
    button(t(OPERATIONS[how][0]), () => askForAll(app, type, how, filterFor(how), report));
  return h(
    "div",
    { class: "bar bulk" },
    h("span", { class: "dim" }, t("runs.allMatching")),
    fitting(["resume", "retry", "cancel", "terminate", "delete"], phase).map(buttonFor),
    offersRetryNow && buttonFor("retry-now"),
  );
}
