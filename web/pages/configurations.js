// The configurations of a namespace that the user may read.
import { linkTo } from "../address.js";
import { configurations, Rejection } from "../api.js";
import { t } from "../language.js";
import { button, h, long, pager, table } from "../page.js";
import { readableConfigurations, writesIn } from "../rights.js";
import { session } from "../session.js";
import { createConfiguration } from "./editor.js";
import { filtersOf } from "./filters.js";
import { firstConfiguration } from "./first_steps.js";
import { transferButtons } from "./transfer.js";

/**
 * @typedef {{namespace: string, dataId: string, group: string, text: string, page: number, size:
 * number}} Query
 */

const PAGE_SIZE = 50;
/** Per permission, for users who may not list the whole namespace. */
const READABLE_MAX = 500;

/** @param {string} part */
const anywhere = (part) => part && `*${part}*`;

/**
 * A user with access to only some configurations gets those, with one search per permission.
 * @param {Query} query
 */
async function listReadable(query) {
  const searches = readableConfigurations(session.who?.permissions ?? [], query.namespace);
  const found = await Promise.all(
    searches.map((search) =>
      configurations.list({ ...query, ...search, page: 1, size: READABLE_MAX }),
    ),
  );
  /** @type {Map<string, any>} */
  const all = new Map(found.flatMap((data) => data.pageItems).map((item) => [item.id, item]));
  const wanted = [...all.values()].filter(
    (item) => item.dataId.includes(query.dataId) && item.group.includes(query.group),
  );
  return {
    totalCount: wanted.length,
    pageItems: wanted.slice((query.page - 1) * query.size, query.page * query.size),
  };
}

/** @param {Query} query */
async function list(query) {
  try {
    return await configurations.list({
      ...query,
      dataId: anywhere(query.dataId),
      group: anywhere(query.group),
    });
  } catch (error) {
    if (error instanceof Rejection && error.forbidden) return listReadable(query);
    throw error;
  }
}

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function configurationsPage(_, context) {
  const { namespace, refresh } = context;
  const filters = filtersOf(context);
  const mayCreate = session.isAdministrator || writesIn(session.who?.permissions ?? [], namespace);
  const imported = h("div", { class: "imported", role: "status" });
  /** @param {any} c */
  const row = (c) => ({
    cells: [
      h(
        "a",
        {
          href: linkTo("config", [namespace, c.group, c.dataId]),
          "data-focus": `${c.group} ${c.dataId}`,
        },
        long(c.dataId),
      ),
      long(c.group),
      c.type || "text",
    ],
  });
  return {
    title: t("configs"),
    frame: () => [
      h("h1", {}, t("configs")),
      h(
        "div",
        { class: "bar" },
        filters.text(t("configs.dataId"), "dataId"),
        filters.text(t("configs.group"), "group"),
        filters.text(t("configs.text"), "text"),
        mayCreate &&
          button(t("config.new"), () => createConfiguration(namespace).then(refresh), {
            quiet: false,
          }),
        transferButtons(namespace, imported, refresh),
      ),
      imported,
    ],
    load: async () => {
      const query = {
        namespace,
        dataId: filters.value("dataId"),
        group: filters.value("group"),
        text: filters.value("text"),
        page: filters.page,
        size: PAGE_SIZE,
      };
      const data = await list(query);
      // Drop what the page does not show, so that it is not compared: contents may be megabytes.
      return {
        isSearch: Boolean(query.dataId || query.group || query.text),
        total: data.totalCount,
        items: data.pageItems.map((/** @type {any} */ { dataId, group, type }) => ({
          dataId,
          group,
          type,
        })),
      };
    },
    show: (data) => [
      table(
        t("configs"),
        [t("config.dataId"), t("config.group"), t("config.type")],
        data.items.map(row),
        data.isSearch ? t("configs.notFound") : firstConfiguration(namespace),
      ),
      pager(filters.page, PAGE_SIZE, data.total, filters.go),
    ],
  };
}
