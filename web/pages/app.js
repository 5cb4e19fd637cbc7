// One app: finding its actors, resolving what is stuck, and pausing, resuming or starting it.
import { activityGraphs, loadActivity, missingNodesNote } from "../activity.js";
import { keepInAddress, linkTo } from "../address.js";
import { apps } from "../api.js";
import { confirm } from "../dialog.js";
import { graphCards } from "../graph.js";
import { t } from "../language.js";
import { loadOverview } from "../overview.js";
import { button, card, date, h, long, notice, number, place, replace, table } from "../page.js";
import { session } from "../session.js";
import { actorList } from "./actor_list.js";
import { appPauses, bulkButtons, effectsTable, pausedSection } from "./app_operations.js";
import { tenantList } from "./app_tenants.js";
import { workerCards, workersSection } from "./app_workers.js";
import { actorLink, pausedCount, scopeName, workName } from "./apps.js";
import { filtersOf } from "./filters.js";
import { groupsIn } from "./findings.js";
import { topGroupsOf, topGroupsSection } from "./group_lists.js";
import { useOf } from "./group_use.js";
import { loadReplicas, viewOf } from "./group_view.js";
import { listApps, reshardingNotice } from "./resharding.js";
import { runCounter, workflowsTable } from "./runs.js";
import { timesSwitch, valueCell } from "./values.js";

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
  app.resharding && reshardingNotice(app.resharding),
  app.restore_unfinished
    ? notice(t("app.restoringWhy"), true)
    : app.problem && notice(app.problem, true),
  (app.stopped || app.stopped_tenants > 0) &&
    !app.restore_unfinished &&
    notice([
      app.stopped
        ? `${t("app.stoppedWhy")} `
        : `${t("tenants.stoppedWhy", { count: number(app.stopped_tenants) })} `,
      button(
        t("app.start"),
        () =>
          confirm(
            t("app.startTitle", { app: scopeName(app) }),
            t("app.startWhy"),
            t("app.start"),
            () => apps.start(app),
          ).then(refresh),
        { quiet: false },
      ),
    ]),
  !app.resharding && !app.restore_unfinished && appPauses(app, refresh),
  h(
    "div",
    { class: "cards" },
    "tenant_count" in app && card(t("tenants"), number(app.tenant_count)),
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
        h("a", { href: linkTo("map", [], { of: app.name }) }, number(app.shard_count)),
      ),
  ),
];

/**
 * @param {import("../api.js").Scope} app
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
      actorLink(app.name, letter.actor),
      valueCell(letter.value),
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
 * The quota and the channels of a tenant. Null if no node reports its group.
 * @param {string} name of that group
 */
async function loadUse(name) {
  const group = viewOf(0, undefined, await loadReplicas(name))?.group;
  return group ? { quota: group.quota, channels: group.channels } : null;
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
  const tenant = query.get("tenant") || undefined;
  const scope = { name, tenant };
  const list = actorList(name, context, filters);
  const tenants = tenantList(name, context, filters);
  const belowList = h("section", { class: "operations" });
  /** @type {Awaited<ReturnType<typeof apps.describe>> | undefined} */
  let described;
  const counter = runCounter(name);
  /**
   * By type. A type whose runs cannot be counted is listed without numbers.
   * @param {string[]} types
   */
  const countRuns = (types) =>
    Promise.all(
      types.map((type) =>
        session.mayList(name, type, tenant ?? "")
          ? counter.count(type, { prefix: tenant }).catch(() => null)
          : null,
      ),
    );

  /**
   * Returns to the first page once a later one is empty.
   * @param {string} parameter holds the page's start
   * @param {typeof apps.effects} read
   * @returns {Promise<any>}
   */
  const readPage = async (parameter, read) => {
    const from = query.get(parameter);
    const page = await read(scope, from || "0", PAGE_SIZE);
    if (!from || page.items.length > 0 || !belowList.isConnected) return page;
    query.delete(parameter);
    keepInAddress({ [parameter]: "" });
    return read(scope, "0", PAGE_SIZE);
  };

  const load = async () => {
    if (!isAdministrator) {
      described = await apps.describe(name);
      const all = [...described.types.keys()];
      list.setTypes(all, described.types);
      const workflows = all.filter(list.isWorkflow);
      const [found, counts] = await Promise.all([list.load(), countRuns(workflows)]);
      return { workflows, found, counts };
    }
    const [all, activity, use] = await Promise.all([
      listApps(tenant),
      loadActivity(),
      tenant && loadUse(scopeName(scope)),
    ]);
    const app = all.find((each) => each.name === name);
    if (!app) return { isUnknown: true };
    if ("tenant_count" in app) {
      const top = loadOverview({ of: name, limit: 0 }).then(
        (overview) => topGroupsOf(overview, name),
        () => null,
      );
      return { app, workflows: [], tenants: await tenants.load(), top: await top };
    }
    const mayNotRespond = app.problem || app.resharding;
    if (!mayNotRespond && described?.types.size !== app.types.length) {
      described = await apps.describe(name);
    }
    list.setTypes(app.types, described?.types ?? new Map());
    if (mayNotRespond) return { app, use, workflows: [] };
    const workflows = app.types.filter(list.isWorkflow);
    const [found, counts, letters, effects, paused] = await Promise.all([
      list.load(),
      countRuns(workflows),
      readPage("letters", apps.deadLetters),
      app.effects > 0 && readPage("effects", apps.effects),
      pausedCount(app) > 0 && apps.paused(scope, PAGE_SIZE),
    ]);
    const missing = activity?.missing;
    return { app, use, workflows, found, counts, letters, effects, paused, missing };
  };

  /** @param {{items: any[], next: any}} letters */
  const deadLetters = ({ items, next }) => [
    items.length === 0
      ? h("p", { class: "dim" }, t("deadLetters.none"))
      : [
          h("h2", place("deadLetters"), t("deadLetters")),
          bulkButtons(scope, refresh),
          table(
            t("deadLetters"),
            ["#ID", t("kind"), t("actor"), t("value"), t("letter.reason"), t("actions")],
            items.map((letter) => letterRow(scope, letter, refresh)),
            "",
          ),
        ],
    filters.pageLinks("letters", next, "deadLetters"),
  ];

  /** @param {any} data */
  const sections = ({ app, top, workflows, counts, letters, effects, paused }) => [
    top && topGroupsSection(top),
    workflows.length > 0 && [
      h("h2", {}, t("workflows")),
      workflowsTable(name, workflows, counts, tenant),
    ],
    app && !tenant && [
      h("h2", {}, t("start.activity")),
      graphCards(Object.values(activityGraphs(name))),
      missingNodesNote(),
    ],
    letters && deadLetters(letters),
    paused && pausedSection(app, paused, refresh),
    effects && [
      h("h2", place("effects"), t("effects")),
      effectsTable(scope, effects.items, refresh),
      filters.pageLinks("effects", effects.next, "effects"),
    ],
    app?.workers && workersSection(app, list.pageOf),
  ];

  /** @param {any} data */
  const hasRuns = ({ app, workflows }) =>
    workflows.length > 0 || ("tenant_count" in app && app.workflow_runs.length > 0);

  return {
    title: scopeName(scope),
    app: name,
    frame: (region) => [
      timesSwitch(),
      h(
        "p",
        { class: "crumbs" },
        h("a", { href: linkTo("apps") }, t("apps")),
        tenant && [" / ", h("a", { href: linkTo("app", [name]) }, name)],
      ),
      h("h1", {}, scopeName(scope)),
      region,
      tenants.element,
      list.element,
      belowList,
    ],
    concerns: (finding) =>
      tenant
        ? groupsIn(finding).includes(scopeName(scope))
        : finding.app === name || groupsIn(finding).some((group) => group.split(":")[0] === name),
    load,
    show: (data) => {
      list.show(data.found);
      tenants.show(data.tenants);
      replace(belowList, !data.isUnknown && sections(data));
      if (data.isUnknown) return notice(t(tenant ? "tenant.unknown" : "app.unknown"), true);
      return [data.app && statusOf(data.app, hasRuns(data), refresh), data.use && useOf(data.use)];
    },
  };
}
