// The steps of a workflow's run, on a timeline.
import { linkTo } from "../address.js";
import { parseExact } from "../exact_json.js";
import { t } from "../language.js";
import { date, duration, h, long, number, table } from "../page.js";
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
 * @property {boolean} [isRetriedByLeader] set by the console for a C++ effect that has failed
 */

/**
 * @param {string} app
 * @param {Step} step
 */
function targetLink(app, { kind, target, number: at }) {
  const [type, ...key] = target.split("/");
  const href = linkTo(kind === "child" ? "run" : "actor", [app, type, key.join("/")]);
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
          targetLink(app, step),
          h("div", { class: "dim" }, valueOf(step.arguments, times.message)),
        ],
        stateTag(step.state),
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
