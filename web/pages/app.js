// One app: finding its actors, resolving what is stuck, and starting it after a restore.
import { linkTo } from "../address.js";
import { actors, apps } from "../api.js";
import { confirm } from "../dialog.js";
import { t } from "../language.js";
import { button, card, date, h, long, notice, number, table } from "../page.js";
import { session } from "../session.js";
import { bulkButtons, effectsTable, pausedSection } from "./app_operations.js";
import { actorLink, pausedCount, shortJson, workName } from "./apps.js";
import { filtersOf } from "./filters.js";

const PAGE_SIZE = 20;

/**
 * @param {any} app
 * @param {() => void} refresh
 */
const statusOf = (app, refresh) => [
  app.restore_unfinished
    ? notice(t("app.restoringWhy"), true)
    : app.problem && notice(app.problem, true),
  app.stopped &&
    !app.restore_unfinished &&
    notice([
      `${t("app.stoppedWhy")} `,
      button(
        t("app.start"),
        () =>
          confirm(t("app.startTitle", { app: app.name }), t("app.startWhy"), t("app.start"), () =>
            apps.start(app.name),
          ).then(refresh),
        { quiet: false },
      ),
    ]),
  h(
    "div",
    { class: "cards" },
    card(t("apps"), number(app.actors)),
    card(t("timers"), number(app.timers)),
    card(t("messages"), number(app.messages)),
    card(t("effects"), number(app.effects)),
    card(t("deadLetters"), number(app.dead_letters), app.dead_letters > 0),
    card(t("paused"), number(pausedCount(app)), pausedCount(app) > 0),
    card(t("version"), number(app.version)),
    app.shard_count > 1 &&
      card(
        t("shards.count"),
        h("a", { href: linkTo("shards", [], { name: `${app.name}:` }) }, number(app.shard_count)),
      ),
  ),
];

/**
 * @param {string} app
 * @param {any} letter
 * @param {() => void} refresh
 */
function letterRow(app, letter, refresh) {
  const id = String(letter.id);
  const retry = () =>
    confirm(t("letter.retryTitle", { id }), t("letter.retryWhy"), t("letter.retry"), () =>
      apps.resolve(app, "retry", id),
    ).then(refresh);
  const drop = () =>
    confirm(
      t("letter.dropTitle", { id }),
      t("key.removeWhy"),
      t("letter.drop"),
      () => apps.resolve(app, "drop", id),
      true,
    ).then(refresh);
  return {
    cells: [
      id,
      workName(letter),
      actorLink(app, letter.actor),
      shortJson(letter.value),
      [
        long(letter.reason.message),
        h("span", { class: "dim" }, `${letter.reason.code} · ${date(letter.failed_ms)}`),
      ],
      h(
        "div",
        { class: "bar small tight" },
        letter.can_retry
          ? button(t("letter.retry"), retry, { key: `retry ${id}` })
          : h("span", { class: "dim" }, t("letter.answered")),
        button(t("letter.drop"), drop, { key: `drop ${id}` }),
      ),
    ],
  };
}

/**
 * @param {string[]} parts
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function appPage([name = ""], context) {
  const { query, refresh } = context;
  const { isAdministrator } = session;
  const filters = filtersOf(context);
  const types = h("select", { name: "type", onchange: () => filters.set("type", types.value) });
  const typedKey = () => query.get("key") ?? "";
  /** @param {SubmitEvent} event */
  const open = (event) => {
    event.preventDefault();
    if (types.value) location.hash = linkTo("actor", [name, types.value, typedKey()]);
  };

  /**
   * Links to the first and the next page of a list.
   * @param {string} parameter
   * @param {string | null} next
   */
  const pages = (parameter, next) => {
    /**
     * @param {string} text
     * @param {string} from
     */
    const link = (text, from) => {
      const href = linkTo("app", [name], { ...Object.fromEntries(query), [parameter]: from });
      return h("a", { href, "data-focus": `${parameter} ${text}` }, text);
    };
    const links = [
      query.get(parameter) && link(t("page.first"), ""),
      next !== null && link(t("page.next"), next),
    ];
    return links.some(Boolean) && h("p", { class: "bar small" }, links);
  };

  /** @param {string[]} all */
  const showTypes = (all) => {
    if ([...types.options].map((option) => option.value).join() === all.join()) return;
    types.replaceChildren(...all.map((type) => h("option", { value: type }, type)));
    const wanted = query.get("type") ?? "";
    if (all.includes(wanted)) types.value = wanted;
  };

  const findKeys = async () => {
    const [type, prefix] = [types.value, typedKey()];
    if (!type) return { type, prefix, keys: [], next: null };
    const page = await actors.list(name, type, query.get("from") || prefix, PAGE_SIZE);
    const keys = page.keys.filter((key) => key.startsWith(prefix));
    return { type, prefix, keys, next: page.next?.startsWith(prefix) ? page.next : null };
  };

  const load = async () => {
    if (!isAdministrator) {
      showTypes([...(await apps.describe(name)).types.keys()]);
      return {};
    }
    const app = (await apps.list()).find((each) => each.name === name);
    if (!app) return { isUnknown: true };
    showTypes(app.types);
    // An app with a problem may not respond to queries.
    if (app.problem) return { app };
    const [found, letters, effects, paused] = await Promise.all([
      findKeys(),
      apps.deadLetters(name, query.get("letters") || "0", PAGE_SIZE),
      app.effects > 0 && apps.effects(name, query.get("effects") || "0", PAGE_SIZE),
      pausedCount(app) > 0 && apps.paused(name, PAGE_SIZE),
    ]);
    return { app, found, letters, effects, paused };
  };

  /** @param {any} data */
  const lists = ({ found: { type, prefix, keys, next }, letters, effects, paused }) => [
    paused && pausedSection(name, paused, refresh),
    h("h2", {}, t("apps")),
    table(
      t("apps"),
      [t("actor")],
      keys.map((/** @type {string} */ key) => ({ cells: [actorLink(name, { type, key })] })),
      t(prefix ? "actors.notFound" : "actors.none", { type }),
    ),
    pages("from", next),
    effects && [
      h("h2", {}, t("effects")),
      effectsTable(name, effects.items, refresh),
      pages("effects", effects.next === null ? null : String(effects.next)),
    ],
    h("h2", {}, t("deadLetters")),
    letters.items.length > 0 && bulkButtons(name, refresh),
    table(
      t("deadLetters"),
      ["#ID", t("kind"), t("actor"), t("value"), t("letter.reason"), t("actions")],
      letters.items.map((/** @type {any} */ letter) => letterRow(name, letter, refresh)),
      t("deadLetters.none"),
    ),
    pages("letters", letters.next === null ? null : String(letters.next)),
  ];

  return {
    title: name,
    frame: () => [
      h("p", { class: "crumbs" }, h("a", { href: linkTo("apps") }, t("apps"))),
      h("h1", {}, name),
      h(
        "form",
        { class: "bar", onsubmit: open },
        h("label", {}, t("actor.type"), types),
        filters.text(t(isAdministrator ? "actor.keyOrPrefix" : "actor.key"), "key", true),
        h("button", { type: "submit" }, t("actor.open")),
      ),
    ],
    concerns: (finding) => finding.app === name || finding.group?.split(":")[0] === name,
    load,
    show: (data) => {
      if (data.isUnknown) return notice(t("app.unknown"), true);
      if (!data.app) return h("p", { class: "dim" }, t("actors.notAdministrator"));
      return [statusOf(data.app, refresh), data.found && lists(data)];
    },
  };
}
