// One app: finding its actors, resolving what is stuck, and starting it after a restore.
import { linkTo } from "../address.js";
import { actors, apps } from "../api.js";
import { confirm } from "../dialog.js";
import { t } from "../language.js";
import { button, card, date, h, long, notice, number, table } from "../page.js";
import { session } from "../session.js";
import { bulkButtons, effectsTable, pausedSection } from "./app_operations.js";
import { workerCards, workersSection } from "./app_workers.js";
import { actorLink, pausedCount, shortJson, workName } from "./apps.js";
import { filtersOf } from "./filters.js";
import { workflowsTable } from "./runs.js";

const PAGE_SIZE = 20;

/**
 * @param {any} app
 * @param {"running" | "stuck"} phase
 */
function runsCard(app, phase) {
  /** @type {Record<string, number>[]} */
  const versions = app.workflow_runs ?? [];
  const count = versions.reduce((sum, version) => sum + version[phase], 0);
  const isStuck = phase === "stuck";
  return card(t(isStuck ? "runs.stuck" : "runs.running"), number(count), isStuck && count > 0);
}

/**
 * @param {any} app
 * @param {boolean} hasWorkflows
 * @param {() => void} refresh
 */
const statusOf = (app, hasWorkflows, refresh) => [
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
    app.workers ? workerCards(app) : card(t("effects"), number(app.effects)),
    card(t("deadLetters"), number(app.dead_letters), app.dead_letters > 0),
    card(t("paused"), number(pausedCount(app)), pausedCount(app) > 0),
    hasWorkflows && [runsCard(app, "running"), runsCard(app, "stuck")],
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
  /** @type {Awaited<ReturnType<typeof apps.describe>> | undefined} */
  let described;
  /** @param {string} type */
  const isWorkflow = (type) => Boolean(described?.types.get(type)?.isWorkflow);
  /** @param {string} type */
  const pageOf = (type) => (isWorkflow(type) ? "run" : "actor");
  /** @param {SubmitEvent} event */
  const open = (event) => {
    event.preventDefault();
    if (types.value) location.hash = linkTo(pageOf(types.value), [name, types.value, typedKey()]);
  };

  /**
   * An SDK runs each step of a workflow in an actor that stores nothing and accepts no calls.
   * @param {string} type
   */
  const isStep = (type) =>
    type.endsWith("_step") &&
    isWorkflow(type.slice(0, -"_step".length)) &&
    described?.types.get(type)?.handlers.length === 0;

  /** @param {string[]} declared */
  const showTypes = (declared) => {
    const all = declared.filter((type) => !isStep(type));
    if ([...types.options].map((option) => option.value).join() === all.join()) return;
    types.replaceChildren(...all.map((type) => h("option", { value: type }, type)));
    const wanted = query.get("type") ?? "";
    if (all.includes(wanted)) types.value = wanted;
  };

  const findKeys = async () => {
    const [type, prefix] = [types.value, typedKey()];
    if (!type) return { type, prefix, keys: [], next: null };
    if (!session.mayList(name, type, prefix)) return null;
    const page = await actors.list(name, type, prefix, query.get("from"), PAGE_SIZE);
    return { type, prefix, ...page };
  };

  const load = async () => {
    if (!isAdministrator) {
      described = await apps.describe(name);
      const all = [...described.types.keys()];
      showTypes(all);
      return { workflows: all.filter(isWorkflow), found: await findKeys() };
    }
    const app = (await apps.list()).find((each) => each.name === name);
    if (!app) return { isUnknown: true };
    // An app with a problem may not respond to queries.
    if (!app.problem && described?.types.size !== app.types.length) {
      described = await apps.describe(name);
    }
    showTypes(app.types);
    if (app.problem) return { app, workflows: [] };
    const [found, letters, effects, paused] = await Promise.all([
      findKeys(),
      apps.deadLetters(name, query.get("letters") || "0", PAGE_SIZE),
      app.effects > 0 && apps.effects(name, query.get("effects") || "0", PAGE_SIZE),
      pausedCount(app) > 0 && apps.paused(name, PAGE_SIZE),
    ]);
    return { app, workflows: app.types.filter(isWorkflow), found, letters, effects, paused };
  };

  /** @param {{type: string, prefix: string, keys: string[], next: string | null}} found */
  const keysTable = ({ type, prefix, keys, next }) => [
    table(
      t("apps"),
      [t("actor")],
      keys.map((key) => ({ cells: [actorLink(name, { type, key }, pageOf(type))] })),
      t(prefix ? "actors.notFound" : "actors.none", { type }),
    ),
    filters.pageLinks("from", next),
  ];

  /** @param {any} data */
  const lists = ({ workflows, found, letters, effects, paused }) => [
    paused && pausedSection(name, paused, refresh),
    workflows.length > 0 && [h("h2", {}, t("workflows")), workflowsTable(name, workflows)],
    h("h2", {}, t("apps")),
    found ? keysTable(found) : h("p", { class: "dim" }, t("actors.notPermitted")),
    effects && [
      h("h2", {}, t("effects")),
      effectsTable(name, effects.items, refresh),
      filters.pageLinks("effects", effects.next),
    ],
    letters && [
      h("h2", {}, t("deadLetters")),
      letters.items.length > 0 && bulkButtons(name, refresh),
      table(
        t("deadLetters"),
        ["#ID", t("kind"), t("actor"), t("value"), t("letter.reason"), t("actions")],
        letters.items.map((/** @type {any} */ letter) => letterRow(name, letter, refresh)),
        t("deadLetters.none"),
      ),
      filters.pageLinks("letters", letters.next),
    ],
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
        filters.text(t("actor.keyOrPrefix"), "key", true),
        h("button", { type: "submit" }, t("actor.open")),
      ),
    ],
    concerns: (finding) => finding.app === name || finding.group?.split(":")[0] === name,
    load,
    show: (data) => {
      if (data.isUnknown) return notice(t("app.unknown"), true);
      const status = data.app && statusOf(data.app, data.workflows.length > 0, refresh);
      const workers = data.app?.workers && workersSection(data.app, pageOf);
      return [status, !data.app?.problem && lists(data), workers];
    },
  };
}
