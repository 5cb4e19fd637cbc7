// The server's apps of durable actors, and what the pages of one app and one actor share.
import { linkTo } from "../address.js";
import { apps } from "../api.js";
import { t } from "../language.js";
import { h, long, number, table, tag } from "../page.js";
import { session } from "../session.js";
import { firstApp } from "./first_steps.js";
import { listApps } from "./resharding.js";

/**
 * @param {string} app
 * @param {{type: string, key: string} | null} actor
 * @param {"actor" | "run"} [page]
 */
export const actorLink = (app, actor, page = "actor") =>
  actor &&
  h(
    "a",
    { href: linkTo(page, [app, actor.type, actor.key]), class: "mono" },
    long(`${actor.type}/${actor.key}`),
  );

/** @type {Record<string, import("../language.js").TextKey>} */
const KINDS = {
  timer: "work.timer",
  message: "work.message",
  effect: "work.effect",
  request: "work.request",
  response: "work.response",
  call: "step.call",
};

/** @param {any} item a timer, message or effect */
export const workName = (item) => [
  tag("plain", item.kind in KINDS ? t(KINDS[item.kind]) : item.kind),
  " ",
  h("span", { class: "mono" }, item.name),
  item.timer && h("div", { class: "dim" }, long(item.timer)),
];

/**
 * @param {any} app
 * @returns {number}
 */
export const pausedCount = (app) =>
  Object.values(app.paused ?? {}).reduce((sum, { count }) => sum + count, 0);

/**
 * The number of workers that have the active version; undefined unless it is a worker app.
 * @param {any} app
 * @returns {number | undefined}
 */
export const workerCount = (app) =>
  app.workers?.filter((/** @type {any} */ worker) => worker.version === app.version).length;

/**
 * Whether an operator has paused the whole app.
 * @param {any} app
 * @returns {boolean}
 */
export const isPaused = (app) =>
  (app.paused_types ?? []).some((/** @type {any} */ { type }) => type === null);

/**
 * Whether requests to the app would fail. One tenant's problem does not stop the others.
 * @param {any} app
 * @returns {boolean}
 */
export const isUnavailable = (app) =>
  Boolean(app.problem || app.resharding) && !("tenant_count" in app);

/** @param {any} app */
export function stateTag(app) {
  if (app.resharding) return tag("busy", t("app.resharding"));
  if (app.restore_unfinished) return tag("bad", t("app.restoring"));
  if (app.problem) return h("span", { class: "why", lang: "en" }, long(app.problem));
  if (app.stopped) return tag("warn", t("app.stopped"));
  if (isPaused(app)) return tag("warn", t("app.paused"));
  if (app.stopped_tenants > 0) {
    return tag("warn", t("tenants.stopped", { count: number(app.stopped_tenants) }));
  }
  if (workerCount(app) !== 0) return tag("good", t("app.running"));
  return tag(app.waiting_actors > 0 ? "warn" : "plain", t("app.noWorker"));
}

/** @param {import("../api.js").Scope} scope */
export const scopeName = ({ name, tenant }) => (tenant ? `${name}:${tenant}` : name);

/** @param {string} name */
export const appLink = (name) =>
  h("a", { href: linkTo("app", [name]), "data-focus": name }, long(name));

/** @param {any[]} all */
const appsTable = (all) =>
  table(
    t("apps"),
    [
      t("app"),
      t("state"),
      ...[t("version"), t("apps"), t("timers"), t("messages"), t("effects"), t("deadLetters")].map(
        (head) => `#${head}`,
      ),
      `#${t("workers")}`,
    ],
    all.map((app) => ({
      cells: [
        appLink(app.name),
        stateTag(app),
        ...[app.version, app.actors, app.timers, app.messages, app.effects].map(number),
        app.dead_letters > 0 ? tag("bad", number(app.dead_letters)) : "0",
        workerCount(app) ?? "–",
      ],
    })),
    firstApp(),
  );

/** @param {string[]} names */
const namesTable = (names) =>
  table(
    t("apps"),
    [t("app")],
    names.map((name) => ({ cells: [appLink(name)] })),
    t("apps.notPermitted"),
  );

/** @returns {import("../page.js").Page} */
export function appsPage() {
  const { isAdministrator } = session;
  return {
    title: t("apps"),
    frame: () => [h("h1", {}, t("apps"))],
    concerns: (finding) => finding.app !== null,
    load: async () =>
      isAdministrator ? listApps() : (await apps.names()).filter((name) => session.mayUse(name)),
    show: isAdministrator ? appsTable : namesTable,
  };
}
