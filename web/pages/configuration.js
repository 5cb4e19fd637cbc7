// One configuration: its content, listeners and history.
import { linkTo } from "../address.js";
import { configurations } from "../api.js";
import { confirm } from "../dialog.js";
import { t } from "../language.js";
import { button, date, h, long, notice, pager, table } from "../page.js";
import { session } from "../session.js";
import { HISTORY_SIZE, historyTable } from "./configuration_history.js";
import { editConfiguration, throwAway, unpublished } from "./editor.js";
import { filtersOf } from "./filters.js";

/** @typedef {import("../api.js").Configuration} Configuration */

/**
 * @param {Configuration} c
 * @param {any} now
 * @param {() => void} refresh
 */
function draftNotice(c, now, refresh) {
  if (!unpublished(c)) return null;
  return h(
    "p",
    { class: "notice bar" },
    h("span", {}, t("draft.there")),
    button(t("draft.goOn"), () => editConfiguration(c, now).then(refresh), { quiet: false }),
    button(t("draft.drop"), () =>
      confirm(
        t("draft.dropTitle"),
        t("draft.dropWhy"),
        t("draft.drop"),
        async () => throwAway(c),
        true,
      ).then(refresh),
    ),
  );
}

/**
 * @param {Configuration} c
 * @param {any} now
 * @param {boolean} mayWrite
 * @param {() => void} refresh
 */
function content(c, now, mayWrite, refresh) {
  const details = [
    t("config.typeIs", { type: now.type || "text" }),
    now.desc,
    now.configTags && t("config.tagsAre", { tags: now.configTags }),
    t("config.changed", { when: date(now.modifyTime) }),
    `MD5 ${now.md5}`,
  ];
  return [
    h(
      "p",
      { class: "bar small" },
      mayWrite &&
        button(t("edit"), () => editConfiguration(c, now).then(refresh), { quiet: false }),
      mayWrite &&
        button(t("remove"), () =>
          confirm(
            t("config.removeTitle", { dataId: c.dataId }),
            t("config.removeWhy"),
            t("remove"),
            () => configurations.remove(c, now.md5),
            true,
          ).then(refresh),
        ),
    ),
    h(
      "ul",
      { class: "details" },
      details.filter(Boolean).map((text) => h("li", {}, text)),
    ),
    h("pre", { class: "content", tabindex: "0", "aria-label": t("config.content") }, now.content),
  ];
}

/** @param {Record<string, string>} found */
const listenersTable = (found) => [
  h("h2", {}, t("listeners")),
  table(
    t("listeners"),
    [t("listeners.address"), t("listeners.has")],
    Object.entries(found).map(([address, md5]) => ({ cells: [address, long(md5)] })),
    t("listeners.none"),
  ),
];

/**
 * @param {string[]} parts
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function configurationPage([namespace, group, dataId], context) {
  const filters = filtersOf(context);
  /** @type {any} the current version, cached while the history equals `seen`: it may be large */
  let now = null;
  let seen = "";
  const refresh = () => {
    seen = "";
    context.refresh();
  };
  const c = { namespace, group, dataId };
  const mayWrite = session.may("w", { namespace, group, name: `config/${dataId}` });
  return {
    title: dataId,
    frame: () => [
      h(
        "p",
        { class: "crumbs" },
        h(
          "a",
          { href: linkTo("configs", [], namespace === "public" ? {} : { namespace }) },
          t("configs"),
        ),
        ` / ${group}`,
      ),
      h("h1", {}, dataId),
    ],
    load: async () => {
      const [history, listeners] = await Promise.all([
        configurations.history(c, filters.page, HISTORY_SIZE),
        configurations.listeners(c),
      ]);
      const text = JSON.stringify(history);
      if (text !== seen) now = await configurations.get(c);
      seen = text;
      return { now, history, listeners, draft: Boolean(unpublished(c)) };
    },
    show: ({ history, listeners }) => [
      draftNotice(c, now ?? { content: "", md5: "" }, refresh),
      now ? content(c, now, mayWrite, refresh) : notice(t("config.none")),
      h("h2", {}, t("history")),
      historyTable({ c, now, page: filters.page, mayWrite, refresh }, history.pageItems),
      pager(filters.page, HISTORY_SIZE, history.totalCount, filters.go),
      listenersTable(listeners),
    ],
  };
}
