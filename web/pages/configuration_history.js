// A configuration's history, and publishing one of its versions again. A version is what a change
// has published, whereas Nacos's row of an update or a removal holds what was there before.
import { configurations } from "../api.js";
import { detailsToSend, showChanges } from "../comparison.js";
import { ask } from "../dialog.js";
import { t } from "../language.js";
import { button, date, h, long, table, tag } from "../page.js";

/** @typedef {import("../api.js").Configuration} Configuration */
/** @typedef {import("../comparison.js").Version} Version */
/**
 * @typedef {object} Shown the page's state
 * @property {Configuration} c
 * @property {any} now the current configuration, or null if it was removed
 * @property {number} page of the history
 * @property {boolean} mayWrite
 * @property {() => void} refresh
 */

export const HISTORY_SIZE = 20;
/** @type {Record<string, [string, import("../language.js").TextKey]>} */
const OPERATIONS = {
  I: ["good", "history.created"],
  U: ["plain", "history.changed"],
  D: ["bad", "history.removed"],
};

/** @param {any} row */
const operationOf = (row) => row.opType.trim();

/**
 * @param {any} found a configuration, or a row together with its `extInfo`
 * @returns {Version}
 */
const versionOf = (found) => ({
  content: found.content ?? "",
  type: found.type ?? "",
  desc: found.desc ?? "",
  config_tags: found.configTags ?? found.config_tags ?? "",
  appName: found.appName ?? "",
  use: found.use ?? "",
  effect: found.effect ?? "",
  schema: found.schema ?? "",
  encryptedDataKey: found.encryptedDataKey ?? "",
});

/**
 * The next newer row, or null if the history no longer has this one.
 * @param {Configuration} c
 * @param {any} row
 * @param {number} page on which it was shown. New changes move it to later pages.
 */
async function rowAfter(c, row, page) {
  let newer = null;
  for (let at = Math.max(1, page - 1); ; ++at) {
    const { pageItems } = await configurations.history(c, at, HISTORY_SIZE);
    if (pageItems.length === 0) return null;
    for (const one of pageItems) {
      if (one.id === row.id) return newer;
      newer = one;
    }
  }
}

/**
 * What a change has published, or what it has removed.
 * @param {Shown} shown
 * @param {any} row which is not the current version
 */
async function readVersion({ c, page }, row) {
  const holder = operationOf(row) === "U" ? await rowAfter(c, row, page) : row;
  const found = holder && (await configurations.version(c, holder.id));
  if (!found) throw new Error(t("version.gone"));
  return versionOf({ ...found, ...JSON.parse(found.extInfo) });
}

/**
 * @param {Shown} shown
 * @param {any} row
 */
async function showVersion(shown, row) {
  const { c, now, mayWrite } = shown;
  const current = versionOf(now ?? {});
  const version = await readVersion(shown, row);
  const mayPublish = mayWrite && JSON.stringify(version) !== JSON.stringify(current);
  const { content, encryptedDataKey } = version;
  const details = { ...detailsToSend(current, version), encryptedDataKey };
  const when = date(Date.parse(row.lastModifiedTime));
  const about = operationOf(row) === "D" ? "version.removed" : "version.published";
  return ask({
    title: t("version.title", { id: row.id, dataId: c.dataId }),
    action: mayPublish ? t("version.restore") : t("close"),
    body: [h("p", { class: "dim" }, t(about, { when })), showChanges(current, version)],
    done: mayPublish ? t("version.restored", { id: row.id, dataId: c.dataId }) : "",
    act: async (_, submission) => {
      if (mayPublish) await configurations.publish(c, content, details, now?.md5 ?? "", submission);
    },
  });
}

/**
 * @param {Shown} shown
 * @param {any[]} rows one page, newest first
 */
export function historyTable(shown, rows) {
  /**
   * @param {any} row
   * @param {number} at
   */
  const cellsOf = (row, at) => {
    const [kind, key] = OPERATIONS[operationOf(row)];
    const isCurrent = shown.page === 1 && at === 0 && operationOf(row) !== "D";
    const compare = () => showVersion(shown, row).then(shown.refresh);
    return [
      row.id,
      tag(kind, t(key)),
      date(Date.parse(row.lastModifiedTime)),
      long(row.srcUser ?? ""),
      row.srcIp ?? "",
      isCurrent
        ? h("span", { class: "dim" }, t("history.current"))
        : button(t("compare"), compare, { key: `version ${row.id}` }),
    ];
  };
  return table(
    t("history"),
    [
      t("history.version"),
      t("history.what"),
      t("history.when"),
      t("history.by"),
      t("history.from"),
      t("actions"),
    ],
    rows.map((row, at) => ({ cells: cellsOf(row, at) })),
    t("history.none"),
  );
}
