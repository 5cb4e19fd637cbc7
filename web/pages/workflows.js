// The workflows of all apps, with the unfinished runs of each version.
import { apps } from "../api.js";
import { t } from "../language.js";
import { h, notice, number, table, tag, wordsOf } from "../page.js";
import { session } from "../session.js";
import { appLink } from "./apps.js";
import { workflowsTable } from "./runs.js";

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

/** @param {{app: any, types: string[], problem?: string}} found */
const appSection = ({ app, types, problem }) => [
  h("h2", {}, appLink(app.name)),
  problem ? notice(problem, true) : workflowsTable(app.name, types),
  app.workflow_runs?.length > 0 && [h("h3", {}, t("runs.byVersion")), versionsTable(app)],
];

/** @returns {import("../page.js").Page} */
export function workflowsPage() {
  /** @type {Map<string, string[]>} by app and version */
  const known = new Map();

  /** @param {any} app only its name, unless the user is an administrator */
  const describe = async (app) => {
    if (app.problem) return { app, types: [], problem: app.problem };
    const id = JSON.stringify([app.name, app.version, app.types]);
    try {
      if (!known.has(id)) {
        const all = [...(await apps.describe(app.name)).types];
        known.set(
          id,
          all.filter(([, type]) => type.isWorkflow).map(([name]) => name),
        );
      }
      return { app, types: known.get(id) ?? [] };
    } catch (failure) {
      return { app, types: [], problem: wordsOf(failure) };
    }
  };

  const load = async () => {
    const all = session.isAdministrator
      ? await apps.list()
      : (await apps.names()).filter((name) => session.mayUse(name)).map((name) => ({ name }));
    const found = await Promise.all(all.map(describe));
    return found.filter(({ types, problem }) => problem || types.length > 0);
  };

  return {
    title: t("workflows"),
    frame: () => [h("h1", {}, t("workflows"))],
    concerns: ({ kind }) => kind.startsWith("workflow_") || kind === "effect_failing",
    load,
    show: (found) =>
      found.length > 0 ? found.map(appSection) : h("p", { class: "dim" }, t("workflows.none")),
  };
}
