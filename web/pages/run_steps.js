// The steps of a workflow's run, on a timeline.
import { linkTo } from "../address.js";
import { parseExact } from "../exact_json.js";
import { t } from "../language.js";
import { date, duration, h, long, number, table, tag } from "../page.js";
import { actorAt } from "./run_obstacles.js";
import { stepTimes } from "./run_times.js";
import { lookOf, stateTag, stepName } from "./runs.js";
import { valueCell } from "./values.js";

/**
 * @typedef {object} Step
 * @property {number} number
 * @property {string} kind
 * @property {string} name
 * @property {string} target "type/key", or empty
 * @property {string} state
 * @property {number} started_ms
 * @property {number?} ended_ms
 * @property {number?} due_ms
 * @property {string?} arguments JSON
 * @property {string?} result JSON
 * @property {string} error
 * @property {boolean} truncated
 * @property {string} [work] what has become of it, such as "undone" or "kept"
 * @property {number} [undoes] the number of an earlier step
 * @property {number} [cleans_up] likewise
 * @property {boolean} [isRetriedByLeader] set by the console for a C++ effect that has failed
 */

/** @type {Map<string | undefined, [string, import("../language.js").TextKey]>} */
const WORK = new Map([
  ["undone", ["good", "step.undone"]],
  ["undo_unfinished", ["warn", "step.undoUnfinished"]],
  ["cleaned_up", ["good", "step.cleanedUp"]],
  ["kept", ["warn", "step.kept"]],
  ["in_child", ["plain", "step.inChild"]],
]);

/** @param {Step} step */
function workOf({ state, work, undoes, cleans_up: cleansUp }) {
  const earlier = undoes ?? cleansUp;
  if (earlier) {
    const text = t(undoes ? "step.undoes" : "step.cleansUp", { number: number(earlier) });
    return h("div", { class: "work dim" }, text);
  }
  const [look, key] = WORK.get(work) ?? [];
  // Such a step may have had no effect that could be kept.
  const isUnknown = work === "kept" && state !== "completed";
  const text = key && t(isUnknown ? "step.notUndone" : key);
  return look && text && h("div", { class: "work" }, tag(look, text));
}

/**
 * @param {string} app
 * @param {import("./run_times.js").Types} types
 * @param {Step} step
 */
function targetLink(app, types, { target, number: at }) {
  const { type, key } = actorAt(app, target);
  const href = linkTo(types.get(type)?.isWorkflow ? "run" : "actor", [app, type, key]);
  return target && h("a", { href, class: "mono", "data-focus": `step ${at}` }, long(target));
}

/**
 * Nothing for a missing value, or a struct without fields.
 * @param {string?} json
 * @param {import("../times.js").Times} [times]
 */
const valueOf = (json, times) => json && json !== "{}" && valueCell(parseExact(json), times);

/**
 * @param {Step} step
 * @param {import("../times.js").Times} [times] of its result
 */
const outcomeOf = ({ number: at, kind, state, result, error, truncated, due_ms: due }, times) => [
  valueOf(result, times),
  error && h("div", { class: "why stack", tabindex: "0", "data-focus": `error ${at}` }, error),
  state === "pending" &&
    due &&
    h(
      "span",
      { class: "dim" },
      t(kind === "effect" ? "step.next" : "step.due", { time: date(due) }),
    ),
  truncated && h("div", { class: "dim" }, t("step.truncated")),
];

/**
 * @param {import("../api.js").Actor} run
 * @param {import("./run_times.js").Types} types
 * @param {Step[]} steps
 * @param {number} start of the run
 * @param {number} now where the bars of pending steps end
 */
export function stepsTable({ app, type }, types, steps, start, now) {
  /** @param {Step} step */
  const endOf = (step) => (step.state === "pending" ? now : step.ended_ms);
  const first = Math.min(...steps.map((step) => step.started_ms));
  const last = Math.max(...steps.map((step) => endOf(step) ?? step.started_ms));
  /** @param {number} ms */
  const percent = (ms) => `${(100 * ms) / Math.max(1, last - first)}%`;

  /** @param {Step} step */
  const row = (step) => {
    const end = endOf(step);
    const times = stepTimes(types, type, step);
    const bar = h("span", { class: lookOf(step.state) });
    bar.style.left = percent(step.started_ms - first);
    bar.style.width = percent((end ?? step.started_ms) - step.started_ms);
    return {
      cells: [
        number(step.number),
        [
          stepName(step),
          targetLink(app, types, step),
          h("div", { class: "dim" }, valueOf(step.arguments, times.message)),
        ],
        [stateTag(step.state), workOf(step)],
        h(
          "div",
          { title: date(step.started_ms) },
          h("div", { class: "track", "aria-hidden": "true" }, bar),
          h("span", { class: "dim" }, `+${duration(step.started_ms - start)}`),
        ),
        end === null ? "" : duration(end - step.started_ms),
        outcomeOf(step, times.result),
      ],
    };
  };
  const heads = [
    `#${t("step.number")}`,
    t("step"),
    t("state"),
    t("step.timeline"),
    `#${t("duration")}`,
    t("run.result"),
  ];
  return h("div", { class: "steps" }, table(t("steps"), heads, steps.map(row), t("steps.none")));
}
