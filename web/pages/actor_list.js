// The actors of one app with their fields, and a form to filter them or to open one by its key.
import { linkTo } from "../address.js";
import { actors, Rejection } from "../api.js";
import { formatExact, Literal } from "../exact_json.js";
import { t } from "../language.js";
import { h, long, notice, number, replace, table } from "../page.js";
import { session } from "../session.js";
import { timesIn, withTimes } from "../times.js";
import { actorLink } from "./apps.js";
import { inBothForms, shortJson } from "./values.js";

/** @typedef {Map<string, import("../api.js").ActorType>} Types */
/** @typedef {{key: string, state: Record<string, any> | null}} Listed */
/**
 * @typedef {{type: string, rows: Listed[], next: string | null, isFiltered: boolean, searched?:
 * number} | {rejected: string}} Found
 */

/** Keeps the permits of the limits that the steps of workflows name. */
const LIMIT_TYPE = "troupe_limit";
const PAGE_SIZE = 20;
/** The server cannot filter by a field without an index, so the console reads this many actors. */
const SEARCHED_MAX = 200;
/** Such a search reads much, so refreshing the page does not repeat it within this time. */
const SEARCH_REUSED_MS = 30000;
const COLUMNS_MAX = 6;
const TEXT_MAX = 2000;
const SHOWN_STATUSES = new Set([400, 404, 422]);

/** @param {any} value */
const textOf = (value) => (typeof value === "string" ? value : formatExact(value));

/** @param {any} value */
const hasMembers = (value) =>
  value !== null && typeof value === "object" && !(value instanceof Literal);

/**
 * Whether a value contains the text at any depth. The names of fields do not count.
 * @param {any} value
 * @param {string} text in lower case
 * @returns {boolean}
 */
const contains = (value, text) =>
  hasMembers(value)
    ? Object.values(value).some((member) => contains(member, text))
    : textOf(value).toLowerCase().includes(text);

/** @param {any} value */
function fieldCell(value) {
  if (value === null || value === undefined) return h("span", { class: "dim" }, "–");
  return hasMembers(value) ? shortJson(value) : long(textOf(value).slice(0, TEXT_MAX));
}

/**
 * @param {string} app
 * @param {import("../page.js").Context} context
 * @param {ReturnType<typeof import("./filters.js").filtersOf>} filters
 */
export function actorList(app, { query }, filters) {
  /** @type {Types} */
  let described = new Map();
  const types = h("select", { name: "type", onchange: () => filters.set("type", types.value) });
  const conditions = h("span", { class: "conditions" });
  const results = h("div", { class: "actors" });
  const typedKey = () => query.get("key") ?? "";
  const tenant = query.get("tenant") ?? "";
  const prefix = () => (tenant.startsWith(typedKey()) ? tenant : typedKey());
  const indexes = () => described.get(types.value)?.indexes ?? [];
  /** @param {string} type */
  const isWorkflow = (type) => Boolean(described.get(type)?.isWorkflow);
  /** @param {string} type */
  const pageOf = (type) => (isWorkflow(type) ? "run" : "actor");
  /** A run's state includes its whole journal. */
  const hasFields = () =>
    !isWorkflow(types.value) && session.mayListStates(app, types.value, prefix());
  /** @param {import("../api.js").Index} index */
  const parameterOf = ({ field }) => `${types.value}.${field}`;

  /** @param {SubmitEvent} event */
  const open = (event) => {
    event.preventDefault();
    if (types.value) location.hash = linkTo(pageOf(types.value), [app, types.value, typedKey()]);
  };

  /**
   * An SDK runs each step of a workflow in an actor that stores nothing and accepts no calls.
   * @param {string} type
   */
  const isStep = (type) =>
    type.endsWith("_step") &&
    isWorkflow(type.slice(0, -"_step".length)) &&
    described.get(type)?.handlers.length === 0;

  /** @param {import("../api.js").Index} index */
  const conditionField = (index) => {
    const name = parameterOf(index);
    if (!index.choices) return filters.text(index.field, name);
    const choice = h(
      "select",
      { name, value: filters.value(name), onchange: () => filters.set(name, choice.value) },
      h("option", { value: "" }, t("runs.anyPhase")),
      index.choices.map((value) => h("option", { value }, value)),
    );
    return h("label", {}, index.field, choice);
  };

  /** Keeps the fields while they stay the same, because the user may be typing. */
  const showConditions = () => {
    const shown = JSON.stringify([types.value, indexes(), hasFields()]);
    if (conditions.dataset.shown === shown) return;
    conditions.dataset.shown = shown;
    replace(conditions, [
      indexes().map(conditionField),
      hasFields() && filters.text(t("actors.contains"), "text"),
    ]);
  };

  /** @type {{request: string, until: number, page: ReturnType<typeof actors.list>} | null} */
  let lastSearch = null;
  /**
   * @param {string} type
   * @param {Record<string, string>} where
   * @param {boolean} isSearch
   */
  const listPage = (type, where, isSearch) => {
    /** @param {boolean} states */
    const read = (states) =>
      actors.list(app, type, prefix(), query.get("from"), isSearch ? SEARCHED_MAX : PAGE_SIZE, {
        ...where,
        states: states || undefined,
      });
    if (!isSearch) return read(hasFields());
    const request = JSON.stringify([type, prefix(), query.get("from"), where]);
    if (lastSearch?.request !== request || performance.now() > lastSearch.until) {
      lastSearch = { request, until: performance.now() + SEARCH_REUSED_MS, page: read(true) };
      lastSearch.page.catch(() => (lastSearch = null));
    }
    return lastSearch.page;
  };

  /**
   * @param {string} type
   * @returns {Promise<Found>}
   */
  const search = async (type) => {
    const text = hasFields() ? filters.value("text").toLowerCase() : "";
    const wanted = indexes()
      .map((index) => [`where.${index.field}`, filters.value(parameterOf(index))])
      .filter(([, value]) => value !== "");
    const page = await listPage(type, Object.fromEntries(wanted), Boolean(text));
    const times = described.get(type)?.times.state;
    const rows = page.keys
      .map((key, at) => ({ key, state: page.states?.[at] ?? null }))
      .filter(({ state }) => !text || (state && contains([state, withTimes(state, times)], text)));
    return {
      type,
      rows: rows.slice(0, PAGE_SIZE),
      next: rows[PAGE_SIZE]?.key ?? page.next,
      isFiltered: Boolean(text) || wanted.length > 0,
      searched: text && page.next !== null && rows.length < PAGE_SIZE ? page.keys.length : 0,
    };
  };

  /** @param {Exclude<Found, {rejected: string}>} found */
  const tableOf = ({ type, rows, next, isFiltered, searched }) => {
    const present = new Set(rows.flatMap(({ state }) => Object.keys(state ?? {})));
    const indexed = indexes().map(({ field }) => field);
    const fields = [...new Set([...indexed.filter((field) => present.has(field)), ...present])];
    const columns = fields.slice(0, COLUMNS_MAX);
    const times = described.get(type)?.times.state;
    const none = typedKey() ? "actors.notFound" : "actors.none";
    return [
      table(
        t("apps"),
        [t("actor"), ...columns],
        rows.map(({ key, state }) => ({
          cells: [
            actorLink(app, { type, key }, pageOf(type)),
            ...columns.map((name) => inBothForms(state?.[name], timesIn(times, name), fieldCell)),
          ],
        })),
        t(isFiltered ? "actors.noMatch" : none, { type }),
      ),
      fields.length > columns.length && h("p", { class: "dim" }, t("actors.moreFields")),
      searched ? h("p", { class: "dim" }, t("actors.searched", { count: number(searched) })) : null,
      filters.pageLinks("from", next),
    ];
  };

  const element = h(
    "section",
    { hidden: true },
    h("h2", {}, t("apps")),
    h(
      "form",
      { class: "bar", onsubmit: open },
      h("label", {}, t("actor.type"), types),
      filters.text(t("actor.keyOrPrefix"), "key", true),
      h("button", { type: "submit" }, t("actor.open")),
      conditions,
    ),
    results,
  );

  return {
    element,
    isWorkflow,
    pageOf,
    /**
     * @param {string[]} declared
     * @param {Types} descriptions
     */
    setTypes(declared, descriptions) {
      described = descriptions;
      element.hidden = false;
      const all = declared.filter((type) => !isStep(type) && type !== LIMIT_TYPE);
      if ([...types.options].map((option) => option.value).join() !== all.join()) {
        types.replaceChildren(...all.map((type) => h("option", { value: type }, type)));
        const wanted = query.get("type") ?? "";
        if (all.includes(wanted)) types.value = wanted;
      }
      showConditions();
    },
    /** @returns {Promise<Found | null>} null if the user may not list these keys */
    async load() {
      const type = types.value;
      if (!type) return { type, rows: [], next: null, isFiltered: false };
      if (!session.mayList(app, type, prefix())) return null;
      try {
        return await search(type);
      } catch (failure) {
        // Such as a word for a numeric field, or an unknown tenant. The rest of the page stays.
        if (!(failure instanceof Rejection) || !SHOWN_STATUSES.has(failure.status)) throw failure;
        return { rejected: failure.message };
      }
    },
    /** @param {Found | null | undefined} found undefined if the app cannot be queried */
    show(found) {
      if (found === undefined) replace(results, null);
      else if (found === null) replace(results, h("p", { class: "dim" }, t("actors.notPermitted")));
      else replace(results, "rejected" in found ? notice(found.rejected, true) : tableOf(found));
    },
  };
}
