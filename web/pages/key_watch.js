// The changes of the keys with a prefix, as they happen.
import { keys } from "../api.js";
import { feedOf } from "../feed.js";
import { t } from "../language.js";
import { button, date, h, number, tag } from "../page.js";
import { keyCell, valueCell } from "./key_parts.js";

/** @type {Record<string, [string, import("../language.js").TextKey]>} */
const KINDS = {
  put: ["good", "watch.put"],
  delete: ["bad", "watch.delete"],
  expire: ["warn", "watch.expire"],
};

/** @param {any} change */
function cellsOf({ version, kind, key, value, expires_ms }) {
  const [colour, text] = KINDS[kind];
  return [
    tag(colour, t(text)),
    keyCell(key),
    value === null
      ? h("span", { class: "dim" }, t("watch.large"))
      : kind === "put" && valueCell(value),
    date(expires_ms),
    number(version),
  ];
}

/**
 * Watches only after a click, because the first watch makes the store record all changes.
 * @param {() => string} prefixOf
 */
export function keyWatch(prefixOf) {
  const element = h("section", { class: "panel", id: "watch" });
  /** @type {ReturnType<typeof feedOf> | null} */
  let feed = null;
  let prefix = "";

  const close = () => {
    feed?.close();
    feed = null;
    element.replaceChildren();
    toggle.textContent = t("watch.start");
  };
  const start = () => {
    close();
    prefix = prefixOf();
    feed = feedOf({
      poll: async (cursor, signal) => {
        const page = await keys.watch(prefix, cursor, signal);
        const events = page.events.flatMap((/** @type {any} */ { value: { version, changes } }) =>
          changes.map((/** @type {any} */ change) => ({ version, ...change })),
        );
        return { cursor: page.cursor, events };
      },
      heads: [t("history.what"), t("key"), t("value"), t("key.expires"), `#${t("version")}`],
      cellsOf,
      empty: t("watch.none"),
    });
    element.append(h("h2", {}, t(prefix ? "watch.prefix" : "watch.all", { prefix })), feed.element);
    toggle.textContent = t("watch.stop");
  };
  const toggle = button(t("watch.start"), () => (feed ? close() : start()));
  /** Moves a running watch to the current prefix. */
  const update = () => feed && prefix !== prefixOf() && start();
  return { toggle, element, update, close };
}
