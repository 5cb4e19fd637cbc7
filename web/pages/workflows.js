// The workflows of all apps, with the unfinished runs of each version.
import { apps, runs } from "../api.js";
import { t } from "../language.js";
import { h, notice, number, place, table, tag, wordsOf } from "../page.js";
import { session } from "../session.js";
import { actorLink, appLink, isUnavailable } from "./apps.js";
import { listApps, reshardingBehind, reshardingNotice } from "./resharding.js";
import { workflowsTable } from "./runs.js";
import { errorSummary } from "./values.js";

/** Of each type. Its own page lists them all. */
const STUCK_SHOWN = 5;

/** @param {any} app */
const versionsTable = ({ workflow_runs: versions, version: active, workers }) =>
  table(
    t("runs.byVersion"),
    [t("version"), `#${t("runs.running")}`, `#${t("runs.stuck")}`, `#${t("workers")}`],
    versions.map((/** @type {any} */ { version, running, stuck }) => ({
      cells: [
        [version, " ", version === active && tag("good", t("runs.activeVersion"))],
        number(running),
        stuck > 0 ? tag("warn", number(stuck)) : "0",
        workers?.filter((/** @type {any} */ worker) => worker.version === version).length ?? "–",
      ],
    })),
    "",
  );

/**
 * @param {any} app
 * @param {string[]} types
 */
async function stuckRuns(app, types) {
  if ("tenant_count" in app) return []; // each tenant has its own list
  if (!app.workflow_runs?.some((/** @type {any} */ { stuck }) => stuck > 0)) return [];
  const pages = await Promise.all(
    types.map((type) => runs.list(app.name, type, { phase: "stuck", limit: STUCK_SHOWN })),
  );
  return pages.flatMap((page, at) => page.runs.map((run) => ({ ...run, type: types[at] })));
}

/**
 * @param {string} app
 * @param {any[]} stuck
 */
const stuckTable = (app, stuck) =>
  table(
    t("runs.stuck"),
    [t("runs"), t("runs.error")],
    stuck.map((run) => ({ cells: [actorLink(app, run, "run"), errorSummary(run.error)] })),
    "",
  );

/** @param {{app: any, types: string[], stuck?: any[], problem?: string}} found */
const appSection = ({ app, types, stuck = [], problem }) => [
  h("h2", {}, appLink(app.name)),
  app.resharding && reshardingNotice(app.resharding),
  problem && notice(problem, true),
  types.length > 0 && workflowsTable(app.name, types),
  stuck.length > 0 && [
    h("h3", place(`stuck ${app.name}`), t("runs.firstStuck")),
    stuckTable(app.name, stuck),
  ],
  app.workflow_runs?.length > 0 && [
    h("h3", place(`versions ${app.name}`), t("runs.byVersion")),
    versionsTable(app),
  ],
];

/** @returns {import("../page.js").Page} */
export function workflowsPage() {
  /** @type {Map<string, string[]>} by app and version */
  const known = new Map();
  /** @type {Set<string?>} the apps on the page */
  let listed = new Set();

  /** @param {any} app only its name, unless the user is an administrator */
  const describe = async (app) => {
    if (isUnavailable(app)) return { app, types: [], problem: app.problem };
    const id = JSON.stringify([app.name, app.version, app.types]);
    try {
      if (!known.has(id)) {
        const all = [...(await apps.describe(app.name)).types];
        known.set(
          id,
          all.filter(([, type]) => type.isWorkflow).map(([name]) => name),
        );
      }
      const types = known.get(id) ?? [];
      return { app, types, stuck: await stuckRuns(app, types) };
    } catch (failure) {
      const resharding = await reshardingBehind(app.name, failure);
      if (resharding) return { app: { ...app, resharding }, types: [] };
      return { app, types: [], problem: wordsOf(failure) };
    }
  };

  const load = async () => {
    const all = session.isAdministrator
      ? await listApps()
      : (await apps.names()).filter((name) => session.mayUse(name)).map((name) => ({ name }));
    const found = await Promise.all(all.map(describe));
    const shown = found.filter((one) => one.problem || one.app.resharding || one.types.length > 0);
    listed = new Set(shown.map(({ app }) => app.name));
    return shown;
  };

  return {
    title: t("workflows"),
    frame: () => [h("h1", {}, t("workflows"))],
    concerns: ({ kind, app }) =>
      kind.startsWith("workflow_") || kind === "effect_failing" || listed.has(app),
    load,
    show: (found) =>
      found.length > 0 ? found.map(appSection) : h("p", { class: "dim" }, t("workflows.none")),
  };
}
