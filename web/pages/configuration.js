// One configuration: its content, listeners and history.
import { linkTo } from "../address.js";
import { configurations } from "../api.js";
import { showDifference } from "../comparison.js";
import { ask, confirm } from "../dialog.js";
import { t } from "../language.js";
import { button, date, h, long, notice, pager, table, tag } from "../page.js";
import { session } from "../session.js";
import { editConfiguration, restore, throwAway, unpublished } from "./editor.js";
import { filtersOf } from "./filters.js";

/** @typedef {import("../api.js").Configuration} Configuration */

const HISTORY_SIZE = 20;
/** @type {Record<string, [string, import("../language.js").TextKey]>} */
const OPERATIONS = {
  I: ["good", "history.created"],
  U: ["plain", "history.changed"],
  D: ["bad", "history.removed"],
};

/**
 * @param {Configuration} c
 * @param {any} row
 * @param {any} now
 * @param {boolean} mayWrite
 */
async function showVersion(c, row, now, mayWrite) {
  const old = await configurations.version(c, row.id);
  const when = date(Date.parse(old.lastModifiedTime));
  return ask({
    title: t("version.title", { id: row.id, dataId: c.dataId }),
    action: mayWrite ? t("version.restore") : t("close"),
    body: [
      h("p", { class: "dim" }, t("version.compared", { when })),
      showDifference(old.content ?? "", now ? now.content : ""),
    ],
    done: mayWrite ? undefined : "",
    act: (_, submission) => (mayWrite ? restore(c, old, now, submission) : undefined),
  });
}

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
  /**
   * @param {any} row
   * @param {any} now
   */
  const historyRow = (row, now) => {
    const [kind, key] = OPERATIONS[row.opType.trim()] ?? ["plain", "history.changed"];
    return {
      cells: [
        row.id,
        tag(kind, t(key)),
        date(Date.parse(row.lastModifiedTime)),
        long(row.srcUser ?? ""),
        row.srcIp ?? "",
        button(t("compare"), () => showVersion(c, row, now, mayWrite).then(refresh), {
          key: `version ${row.id}`,
        }),
      ],
    };
  };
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
      table(
        t("history"),
        [
          t("history.version"),
          t("history.what"),
          t("history.when"),
          t("history.by"),
          t("history.from"),
          t("actions"),
        ],
        history.pageItems.map((/** @type {any} */ row) => historyRow(row, now)),
        t("history.none"),
      ),
      pager(filters.page, HISTORY_SIZE, history.totalCount, filters.go),
      listenersTable(listeners),
    ],
  };
}
