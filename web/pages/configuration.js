// One configuration: its content, beta release, listeners and history.
import { linkTo } from "../address.js";
import { configurations, Rejection } from "../api.js";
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
 * @param {boolean} hasBeta
 * @param {boolean} mayWrite
 * @param {() => void} refresh
 */
function content(c, now, hasBeta, mayWrite, refresh) {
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
            t("config.removeWhy") + (hasBeta ? ` ${t("beta.removedToo")}` : ""),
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

/**
 * A node that may be behind still serves the rest of the page, but rejects this read.
 * @param {Configuration} c
 */
const readBeta = (c) =>
  configurations.beta(c).catch((failure) => {
    if (failure instanceof Rejection && failure.status >= 500) return "unknown";
    throw failure;
  });

/** @param {any} beta null if there is none, or "unknown" */
function betaNotice(beta) {
  if (beta === "unknown") return notice(t("beta.unknown"));
  return beta && notice(long(t("beta.there", { addresses: beta.betaIps.replace(/, */g, ", ") })));
}

/** @param {any} beta */
const betaContent = (beta) => [
  h("h2", {}, t("beta")),
  h("ul", { class: "details" }, h("li", {}, t("beta.why")), h("li", {}, `MD5 ${beta.md5}`)),
  h("pre", { class: "content", tabindex: "0", "aria-label": t("beta") }, beta.content),
];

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
      const [history, listeners, beta] = await Promise.all([
        configurations.history(c, filters.page, HISTORY_SIZE),
        configurations.listeners(c),
        readBeta(c),
      ]);
      const text = JSON.stringify(history);
      if (text !== seen) now = await configurations.get(c);
      seen = text;
      return { now, history, listeners, beta, draft: Boolean(unpublished(c)) };
    },
    show: ({ history, listeners, beta }) => [
      draftNotice(c, now ?? { content: "", md5: "" }, refresh),
      betaNotice(beta),
      now ? content(c, now, Boolean(beta?.md5), mayWrite, refresh) : notice(t("config.none")),
      beta?.md5 && betaContent(beta),
      h("h2", {}, t("history")),
      historyTable({ c, now, page: filters.page, mayWrite, refresh }, history.pageItems),
      pager(filters.page, HISTORY_SIZE, history.totalCount, filters.go),
      listenersTable(listeners),
    ],
  };
}
