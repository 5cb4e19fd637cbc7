// The building blocks of pages: elements, tables, tags and dates. Strings become text nodes only.
import { locale, t } from "./language.js";

/**
 * @typedef {string | number | Node | null | undefined | false | any[]} Child lists of children, too
 */
/**
 * A page for console.js: `frame` is called once, and `show` whenever `load` returns new data.
 * What `show` returns goes into a region, which follows the frame unless the frame contains it.
 * @typedef {object} Page
 * @property {string} title
 * @property {string} [app] whose shards `load` reads, so that it fails during a resharding
 * @property {(region: HTMLElement) => Child[]} frame
 * @property {() => Promise<any>} load
 * @property {(data: any) => Child} show
 * @property {(data: any) => number | null} [refreshMs] until the next load; null for the default
 * @property {(finding: import("./health.js").Finding) => boolean} [concerns] selects the findings
 *   that are listed below the heading, whether or not `load` succeeds. With it, `show` may also
 *   use the verdict's status and nodes
 * @property {(finding: import("./health.js").Finding) => boolean} [isSecondary] selects those of
 *   them that are listed at the end instead, so that they do not push the page out of view
 * @property {() => Child} [summary] shown above those findings, and again when the verdict changes
 * @property {() => void} [close] called when the page is left
 */
/** @typedef {{namespace: string, query: URLSearchParams, refresh: () => void}} Context */

/**
 * @param {Child[]} children
 * @returns {(string | Node)[]}
 */
export function nodesOf(children) {
  /** @type {(string | Node)[]} */
  const all = [];
  for (const child of children) {
    if (Array.isArray(child)) all.push(...nodesOf(child));
    else if (typeof child === "number") all.push(String(child));
    else if (child) all.push(child);
  }
  return all;
}

/**
 * h("td", {class: "number"}, "3", element, …): an element; properties that begin with on are
 * listeners.
 * @template {keyof HTMLElementTagNameMap} Name
 * @param {Name} name
 * @param {Record<string, any>} [properties]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[Name]}
 */
export function h(name, properties = {}, ...children) {
  const element = document.createElement(name);
  for (const [key, value] of Object.entries(properties)) {
    if (value === undefined || value === null || value === false) continue;
    if (key.startsWith("on")) element.addEventListener(key.slice(2), value);
    else if (key !== "value") element.setAttribute(key, value === true ? "" : String(value));
  }
  element.append(...nodesOf(children));
  // A select's value can be set only after its options exist.
  if ("value" in properties && "value" in element) element.value = properties.value;
  return element;
}

/**
 * Returns a function that finds the node which is then at this one's position in the region.
 * @param {Node} region
 * @param {Node | null} node
 * @returns {() => Node | undefined}
 */
function successorOf(region, node) {
  if (node === region) return () => region;
  const parent = node?.parentNode;
  if (!parent || !region.contains(parent)) return () => undefined;
  const at = Array.prototype.indexOf.call(parent.childNodes, node);
  const nextParent = successorOf(region, parent);
  return () => nextParent()?.childNodes[at];
}

/**
 * Returns a function that selects the same text again, if it is still at its position.
 * @param {HTMLElement} region
 */
function noteSelection(region) {
  const selection = getSelection();
  if (!selection?.rangeCount || selection.isCollapsed) return () => {};
  const old = selection.getRangeAt(0);
  const [text, { startOffset, endOffset }] = [old.toString(), old];
  const ends = [old.startContainer, old.endContainer].map((node) => successorOf(region, node));
  /** @param {Node} node */
  const lengthOf = (node) => (node instanceof Text ? node.length : node.childNodes.length);
  return () => {
    const [start, end] = ends.map((find) => find());
    if (!start || !end || lengthOf(start) < startOffset || lengthOf(end) < endOffset) return;
    const range = new Range();
    range.setStart(start, startOffset);
    range.setEnd(end, endOffset);
    if (range.toString() === text) selection.setBaseAndExtent(start, startOffset, end, endOffset);
  };
}

/**
 * Returns a function that focuses the element with the same `data-focus`, or else an equal one at
 * the same position.
 * @param {HTMLElement} region
 */
function noteFocus(region) {
  const active = document.activeElement;
  if (!(active instanceof HTMLElement) || !region.contains(active)) return () => {};
  const key = active.dataset.focus;
  const successor = successorOf(region, active);
  return () => {
    const found = key ? region.querySelector(`[data-focus="${CSS.escape(key)}"]`) : successor();
    if (found instanceof HTMLElement && (key || found.isEqualNode(active))) {
      found.focus({ preventScroll: true });
    }
  };
}

/**
 * Replaces a region's content and restores the focus, the selection, and the position of an
 * element with `data-scrolls`.
 * @param {HTMLElement} region
 * @param {Child} content
 */
export function replace(region, content) {
  const restoreFocus = noteFocus(region);
  const restoreSelection = noteSelection(region);
  const scrolled = region.querySelector("[data-scrolls]")?.scrollTop;
  region.replaceChildren(...nodesOf([content]));
  if (scrolled) region.querySelector("[data-scrolls]")?.scrollTo(0, scrolled);
  restoreFocus();
  restoreSelection();
}

/**
 * The attributes of an element to which a link with the parameter `at` can lead.
 * @param {string} name
 */
export const place = (name) => ({ "data-place": name, "data-focus": name, tabindex: "-1" });

/**
 * A text of any length: it wraps, is truncated after three lines, and has a full tooltip.
 * @param {string} text
 */
export const long = (text) =>
  text && h("span", { class: "long", title: text.length > 40 && text }, text);

/**
 * A table; a header that starts with "#" marks a numeric column. On a narrow screen, each row
 * becomes a block with its cells beside their headers.
 * @param {string} caption
 * @param {string[]} heads
 * @param {{cells: Child[], class?: string | false}[]} rows
 * @param {Child} empty
 */
export function table(caption, heads, rows, empty) {
  if (rows.length === 0) return h("div", { class: "scroll" }, h("div", { class: "empty" }, empty));
  const texts = heads.map((head) => head.replace("#", ""));
  /** @param {number} at */
  const kind = (at) => heads[at].startsWith("#") && "number";
  const head = h(
    "tr",
    { role: "row" },
    texts.map((text, at) => h("th", { scope: "col", role: "columnheader", class: kind(at) }, text)),
  );
  const body = rows.map((row) =>
    h(
      "tr",
      { role: "row", class: row.class },
      row.cells.map((cell, at) =>
        h("td", { role: "cell", class: kind(at), "data-head": texts[at] }, h("div", {}, cell)),
      ),
    ),
  );
  return h(
    "div",
    { class: "scroll" },
    h(
      "table",
      { role: "table", "aria-label": caption },
      h("thead", { role: "rowgroup" }, head),
      h("tbody", { role: "rowgroup" }, body),
    ),
  );
}

/**
 * @param {string} kind good, bad, warn, busy or plain
 * @param {string} text
 */
export const tag = (kind, text) => h("span", { class: `tag ${kind}` }, text);

/**
 * @param {string} label
 * @param {Child} value
 * @param {boolean} [bad]
 */
export const card = (label, value, bad) =>
  h(
    "div",
    { class: bad ? "card bad" : "card" },
    h("b", {}, value),
    h("span", { class: "dim" }, label),
  );

/**
 * @param {Child} text
 * @param {boolean} [bad]
 */
export const notice = (text, bad) =>
  h("p", { class: bad ? "notice bad" : "notice", role: bad && "alert" }, text);

/** @param {unknown} failure */
export const wordsOf = (failure) => (failure instanceof Error ? failure.message : String(failure));

/**
 * Shows an error on the page.
 * @param {unknown} failure
 */
function showFailure(failure) {
  document.querySelector(".failure")?.remove();
  document
    .querySelector("main h1")
    ?.after(h("p", { class: "notice bad failure", role: "alert" }, wordsOf(failure)));
}

/**
 * Ignores clicks until `act` has ended. To change something, `act` opens a dialog.
 * @param {string} text
 * @param {() => unknown} act
 * @param {{key?: string, quiet?: boolean, disabled?: boolean}} [options] `key` finds the button
 *   again after the page is rendered again
 */
export function button(text, act, { key = text, quiet = true, disabled = false } = {}) {
  let isActing = false;
  const click = async () => {
    if (isActing) return;
    isActing = true;
    document.querySelector(".failure")?.remove();
    try {
      await act();
    } catch (failure) {
      showFailure(failure);
    }
    isActing = false;
  };
  return h(
    "button",
    { type: "button", class: quiet && "quiet", "data-focus": key, disabled, onclick: click },
    text,
  );
}

/**
 * 1732566000000 → "25 Nov 2026, 20:20:00", in the reader's time zone.
 * @param {number | string} ms
 */
export function date(ms) {
  if (!ms) return "";
  return new Date(Number(ms)).toLocaleString(locale, { dateStyle: "medium", timeStyle: "medium" });
}

/**
 * The elapsed time, in coarse units so that the text rarely changes.
 * @param {number} ms
 */
export function ago(ms, now = Date.now()) {
  const seconds = Math.max(0, Math.round((now - ms) / 1000));
  if (seconds < 60) return t("ago.seconds", { count: seconds });
  if (seconds < 3600) return t("ago.minutes", { count: Math.floor(seconds / 60) });
  if (seconds < 48 * 3600) return t("ago.hours", { count: Math.floor(seconds / 3600) });
  return t("ago.days", { count: Math.floor(seconds / 86400) });
}

/**
 * 40 → "40 ms", 1250 → "1.2 s", 3720000 → "1 h 2 min"
 * @param {number} ms
 * @returns {string}
 */
export function duration(ms) {
  /** @type {[number, import("./language.js").TextKey][]} */
  const units = [
    [86_400_000, "duration.days"],
    [3_600_000, "duration.hours"],
    [60_000, "duration.minutes"],
    [1000, "duration.seconds"],
  ];
  if (ms < 1000) return t("duration.ms", { count: Math.max(0, ms) });
  if (ms < 60_000) return t("duration.seconds", { count: Math.floor(ms / 100) / 10 });
  const at = units.findIndex(([size]) => ms >= size);
  const [[size, unit], [smallerSize, smallerUnit]] = units.slice(at);
  const rest = Math.floor((ms % size) / smallerSize);
  const whole = t(unit, { count: Math.floor(ms / size) });
  return rest === 0 ? whole : `${whole} ${t(smallerUnit, { count: rest })}`;
}

/** @param {number} count */
export const number = (count) => count.toLocaleString(locale);

/**
 * 1536 → "1.5 KiB"
 * @param {number} count
 */
export function bytes(count) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let at = 0;
  while (count >= 1024 && at < units.length - 1) {
    count /= 1024;
    ++at;
  }
  return `${count.toLocaleString(locale, { maximumFractionDigits: 1 })} ${units[at]}`;
}

/**
 * @param {number} page
 * @param {number} size
 * @param {number} total
 * @param {(to: number) => void} go
 */
export function pager(page, size, total, go) {
  const last = Math.max(1, Math.ceil(total / size));
  if (last === 1 && page === 1) return null;
  /**
   * @param {number} to
   * @param {string} text
   */
  const step = (to, text) =>
    button(text, () => go(to), { disabled: to < 1 || to > last || to === page });
  return h(
    "nav",
    { class: "bar small", "aria-label": t("page.pages") },
    step(1, t("page.first")),
    step(Math.min(page - 1, last), t("page.previous")),
    step(page + 1, t("page.next")),
    step(last, t("page.last")),
    h("span", { class: "dim" }, t("page.of", { page, last, total: number(total) })),
  );
}

/**
 * A command to run elsewhere, with a button that copies it.
 * @param {string} text
 */
export function command(text) {
  const copy = button(
    t("copy"),
    async () => {
      await copyText(text);
      copy.textContent = t("copied");
    },
    { key: `copy ${text}` },
  );
  return h("div", { class: "command" }, h("pre", { tabindex: "0" }, text), copy);
}

/** @param {string} text */
async function copyText(text) {
  // Browsers offer the clipboard to pages from localhost and over TLS only.
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const field = h("textarea", { value: text });
  document.body.append(field);
  field.select();
  document.execCommand("copy");
  field.remove();
}
