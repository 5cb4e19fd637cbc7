// Shows an app's values with their times as dates, and the button that shows the exact JSON.
import { formatExact } from "../exact_json.js";
import { t } from "../language.js";
import { button, h, long } from "../page.js";
import { withTimes } from "../times.js";

/** @typedef {import("../times.js").Times} Times */

const SHOWN_CHARACTERS = 2000;

/**
 * Renders a value that has times in both forms. The style sheet hides one, so `timesSwitch` also
 * applies to the parts of a page that are not rendered again, such as events.
 * @param {any} value
 * @param {Times | undefined} times
 * @param {(value: any) => import("../page.js").Child} render
 */
export function inBothForms(value, times, render) {
  const readable = withTimes(value, times);
  if (formatExact(readable) === formatExact(value)) return render(value);
  return [
    h("span", { class: "as-times" }, render(readable)),
    h("span", { class: "as-json" }, render(value)),
  ];
}

/** For a page's frame. It is visible only while the page has a value with times. */
export function timesSwitch() {
  const change = button(t("state.json"), () => {
    const showsJson = element.classList.toggle("shows-json");
    change.textContent = t(showsJson ? "state.times" : "state.json");
  });
  const element = h("div", { class: "times-switch small" }, change);
  return element;
}

/**
 * JSON for a table cell.
 * @param {any} value
 */
export function shortJson(value) {
  const text = formatExact(value);
  const shown = text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}…` : text;
  return h("span", { class: "mono" }, long(shown));
}

/**
 * @param {any} value
 * @param {Times} [times]
 */
export const valueCell = (value, times) => inBothForms(value, times, shortJson);

/**
 * An error's first line. Further lines have its causes and stack.
 * @param {string} error
 */
export const errorSummary = (error) => long(error.replace(/\n[^]*/, ""));

/**
 * The content of a `pre` element.
 * @param {any} value
 * @param {Times} [times]
 */
export const valueLines = (value, times) =>
  inBothForms(value, times, (form) => formatExact(form, "  "));
