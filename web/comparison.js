// Renders the differences between two versions of a configuration, making changed white space and
// invisible characters visible.
import { diff } from "./diff.js";
import { t } from "./language.js";
import { h, long } from "./page.js";

/** @typedef {import("./diff.js").Line} Line */
/** @typedef {Record<string, string>} Version `content` and details, named as in a publication */

/** @type {Record<string, import("./language.js").TextKey>} */
const DETAILS = {
  type: "config.type",
  desc: "config.description",
  config_tags: "config.tags",
  appName: "subscribers.app",
  use: "config.use",
  effect: "config.effect",
  schema: "config.schema",
  encryptedDataKey: "config.dataKey",
};
const CONTEXT_LINES = 3;
const SIGNS = { same: "  ", added: "+ ", removed: "- " };
const LINES = /[^\r\n]*(?:\r\n|\r|\n)|[^\r\n]+$/g;
// Spaces, tabs and carriage returns; then zero-width characters, bidirectional controls and other
// characters that look like a space.
const HIDDEN = /( +|\t|\r|[\p{Cc}\p{Cf}\p{Z}])/u;

/** @param {string} text of one kind, as HIDDEN finds it */
function marked(text) {
  if (text[0] === " ") {
    return h("span", { class: "blank", "data-marks": "·".repeat(text.length) }, text);
  }
  if (text === "\t") return h("span", { class: "blank", "data-marks": "→" }, text);
  const code = (text.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  // The character itself could change the direction of the following text.
  return h("span", { class: "odd", "data-marks": text === "\r" ? "␍" : `U+${code}` });
}

/** @param {Line} line */
function rowOf({ kind, line }) {
  const text = line.replace(/\n$/, "");
  if (kind === "same") return h("div", {}, SIGNS.same + text.replace(/\r$/, ""));
  const hasEnd = /[\r\n]$/.test(line);
  return h(
    "div",
    { class: kind },
    SIGNS[kind],
    text.split(HIDDEN).map((part, at) => (at % 2 === 1 ? marked(part) : part)),
    !hasEnd && h("span", { class: "odd", "data-marks": t("diff.noEnd") }),
  );
}

/**
 * The changed lines, with a few lines of context.
 * @param {string} before
 * @param {string} after
 */
function showDifference(before, after) {
  const lines = diff(before.match(LINES) ?? [], after.match(LINES) ?? []);
  const near = lines.map((_, at) =>
    lines
      .slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1)
      .some((line) => line.kind !== "same"),
  );
  if (!near.includes(true)) return h("p", { class: "dim" }, t("diff.sameContent"));
  /** @type {HTMLElement[]} */
  const rows = [];
  lines.forEach((line, at) => {
    if (near[at]) rows.push(rowOf(line));
    else if (at === 0 || near[at - 1]) rows.push(h("div", { class: "gap" }, "  …"));
  });
  return h("div", { class: "diff", role: "group", "aria-label": t("diff"), tabindex: "0" }, rows);
}

/**
 * The names of the details that differ.
 * @param {Version} before
 * @param {Version} after
 */
export const changedDetails = (before, after) =>
  Object.keys(DETAILS).filter((name) => before[name] !== after[name]);

/**
 * Those details, with their new values. A publication keeps the ones that it leaves out.
 * @param {Version} before
 * @param {Version} after
 */
export const detailsToSend = (before, after) =>
  Object.fromEntries(changedDetails(before, after).map((name) => [name, after[name]]));

/**
 * All that publishing `after` changes.
 * @param {Version} before
 * @param {Version} after
 */
export function showChanges(before, after) {
  const changed = changedDetails(before, after);
  if (changed.length === 0 && before.content === after.content) {
    return h("p", { class: "dim" }, t("diff.none"));
  }
  /** @param {string} value */
  const shown = (value) => value || t("diff.empty");
  return [
    showDifference(before.content, after.content),
    changed.map((name) =>
      h("p", {}, long(`${t(DETAILS[name])}: ${shown(before[name])} → ${shown(after[name])}`)),
    ),
  ];
}
