// A live table of events, newest first, filled by long polls. Independent of what is watched.
import { Rejection } from "./api.js";
import { t } from "./language.js";
import { button, h, nodesOf, notice, replace, table } from "./page.js";

const ROWS_MAX = 100;
const RETRY_MS = 1000;
const CURSOR_EXPIRED = 410;

/**
 * @typedef {object} Source
 * @property {(cursor: string | undefined, signal: AbortSignal) =>
 *   Promise<{cursor: string, events: any[]}>} poll without a cursor, returns the current one
 * @property {string} [from] the first cursor; by default the current one
 * @property {string[]} heads
 * @property {(event: any) => import("./page.js").Child[]} cellsOf
 * @property {string} empty
 */

/**
 * Polls until it is closed. A hidden tab pauses, because a browser has few connections per host.
 * @param {Source} source
 * @returns {{element: HTMLElement, close: () => void}}
 */
export function feedOf({ poll, from, heads, cellsOf, empty }) {
  const problem = h("div");
  const list = h("div");
  /** @type {{cells: import("./page.js").Child[]}[]} */
  let rows = [];
  let received = 0;
  let cursor = from;
  let polling = new AbortController();

  /** @param {import("./page.js").Child} content */
  const report = (content) => problem.replaceChildren(...nodesOf([content]));
  /** @param {any[]} events */
  const add = (events) => {
    if (events.length === 0 && list.hasChildNodes()) return;
    const added = events.slice(-ROWS_MAX).map((event) => ({ cells: cellsOf(event) }));
    rows = [...added.reverse(), ...rows].slice(0, ROWS_MAX);
    received += events.length;
    replace(list, [
      table(t("events"), heads, rows, empty),
      received > ROWS_MAX && h("p", { class: "dim" }, t("events.cut", { count: ROWS_MAX })),
    ]);
  };
  const skip = () => {
    cursor = undefined;
    report(notice(t("events.skipped")));
  };
  const restart = () => {
    skip();
    follow();
  };

  async function follow() {
    polling.abort();
    polling = new AbortController();
    const { signal } = polling;
    while (!signal.aborted && !document.hidden) {
      try {
        const page = await poll(cursor, signal);
        if (signal.aborted) return;
        cursor = page.cursor;
        add(page.events);
      } catch (failure) {
        if (signal.aborted) return;
        if (!(failure instanceof Rejection) || failure.status >= 500 || failure.status === 429) {
          await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
        } else if (failure.status === CURSOR_EXPIRED) {
          skip();
        } else {
          return report([notice(failure.message, true), button(t("events.restart"), restart)]);
        }
      }
    }
  }

  document.addEventListener("visibilitychange", follow);
  // Without a cursor, the table waits for the first response: only then is no event missed.
  if (from) add([]);
  follow();
  const close = () => {
    document.removeEventListener("visibilitychange", follow);
    polling.abort();
  };
  return { element: h("div", { class: "feed" }, problem, list), close };
}
